"""A phone's HLG is recognized, and gets a tone curve of its own in every command."""

from __future__ import annotations

import struct
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from small_runs import Stop
from video_infos import video_info

from scenivid import FlickerSettings, evaluate_flicker, stylize
from scenivid.engine import session
from scenivid.exports.compare import compare
from scenivid.pixels import Clip
from scenivid.stages.shots import SegmentLengths
from scenivid.video import describe
from scenivid.video.info import ColorInfo
from scenivid.video.open import open_video, probe
from scenivid.video.tonemap import restore_hdr, tonemap, tonemap_reversibly

HLG, PQ, BT2020 = 18, 16, 9
PHONE = video_info(
    bit_depth=10, color=ColorInfo("bt2020nc", False, "bt2020", "arib-std-b67", True, tone_map="phone")
)
APPLE = {"com.apple.quicktime.make": "Apple"}
AMBIENT_SEI = bytes([0, 0, 0, 1, 6, 148, 8]) + struct.pack(">IHH", 3_140_000, 15635, 16450) + b"\x80"
PHONE_WHITE = 172
STANDARD_WHITE = 228


def write_wall(path, tags=(), transfer=HLG, sei=b""):
    """A grey of 75 % signal, which is HLG's reference white."""
    frame = av.VideoFrame.from_ndarray(np.full((48, 64, 3), 191, np.uint8), "rgb24")
    with av.open(str(path), "w", options={"movflags": "use_metadata_tags"}) as file:
        file.metadata.update(tags)
        stream = file.add_stream(
            "libx264", 10, {"tune": "zerolatency"}, width=64, height=48, pix_fmt="yuv420p10le"
        )
        context = stream.codec_context
        context.color_trc, context.color_primaries, context.colorspace = transfer, BT2020, BT2020
        for frame.pts in range(10):
            for encoded in stream.encode(frame):
                packet = av.Packet(sei + bytes(encoded))
                for name in ("stream", "time_base", "pts", "dts", "is_keyframe"):
                    setattr(packet, name, getattr(encoded, name))
                file.mux(packet)
    return path


def read_levels(path):
    with open_video(path) as reader:
        return np.concatenate([clip.array for clip in reader.sdr_clips(4)])


def as_clip(signal):
    return Clip(np.rint(signal * 65535).astype(np.uint16)[None], (Fraction(0),))


def test_greys_lie_between_the_export_of_apple_and_bt2446():
    signal = np.tile([0, 0.25, 0.5, 0.65, 0.75, 0.85, 0.9, 1], (3, 1, 1))
    greys = tonemap(as_clip(signal), PHONE).array
    assert (greys >= [0, 52, 97, 126, 153, 186, 204, 255]).all()
    assert (greys <= [0, 59, 108, 143, 175, 210, 226, 255]).all()


def test_the_kernel_follows_the_formulas_and_these_are_reversible():
    rng = np.random.default_rng(0)
    clip = as_clip(rng.random((1, 64, 64)) * rng.uniform(0.6, 1, (3, 64, 64)))
    mapped, residuals = tonemap_reversibly(clip, PHONE)
    assert np.abs(tonemap(clip, PHONE).array - mapped.array / 257).max() < 1.5
    codes = np.abs(restore_hdr(mapped, residuals, PHONE).array.astype(int) - clip.array) / 64  # of 10 bits
    assert codes.max() < 1


@pytest.mark.parametrize(
    ("metadata", "curve"),
    [
        ({"tags": APPLE}, "phone"),
        ({"tags": {"com.android.version": "15"}}, "phone"),
        ({"sei": AMBIENT_SEI}, "phone"),
        ({}, "standard"),
        ({"tags": {"com.apple.quicktime.make": "FUJIFILM"}}, "standard"),
        ({"tags": APPLE, "transfer": PQ}, "standard"),
    ],
)
def test_only_hlg_with_the_metadata_of_a_phone_gets_its_curve(tmp_path, metadata, curve):
    assert probe(write_wall(tmp_path / "in.mov", **metadata)).color.tone_map == curve


@pytest.mark.parametrize(
    ("tags", "tone_map", "level"),
    [(APPLE, "auto", PHONE_WHITE), ({}, "phone", PHONE_WHITE), (APPLE, "standard", STANDARD_WHITE)],
)
def test_stylize_compare_and_eval_agree(tmp_path, tags, tone_map, level):
    source = write_wall(tmp_path / "in.mov", tags)
    result = stylize(source, tmp_path / "out.mp4", style="none", tone_map=tone_map).output
    compare(source, result, tmp_path / "both.mp4", tone_map=tone_map)
    np.testing.assert_allclose(read_levels(tmp_path / "both.mp4"), level, atol=3)
    settings = FlickerSettings(perceptual=False, max_frames=2, tone_map=tone_map)
    assert evaluate_flicker(source, result, settings=settings).value("ssim") > 0.999


def test_an_hdr_result_without_metadata_is_compared_with_the_curve_of_its_source(tmp_path):
    compare(write_wall(tmp_path / "in.mov", APPLE), write_wall(tmp_path / "kept.mov"), tmp_path / "both.mp4")
    np.testing.assert_allclose(read_levels(tmp_path / "both.mp4"), PHONE_WHITE, atol=3)


@pytest.mark.parametrize(("recognized", "level"), [(True, PHONE_WHITE), (False, STANDARD_WHITE)])
def test_a_stopped_run_keeps_its_curve(tmp_path, monkeypatch, recognized, level):
    paths = write_wall(tmp_path / "in.mov", APPLE), tmp_path / "out.mp4"
    monkeypatch.setattr(session, "segment_lengths", lambda _: SegmentLengths(4))

    def stop(done, _):
        if done > 5:
            raise Stop

    with monkeypatch.context() as earlier, pytest.raises(Stop):
        earlier.setattr(describe, "_has_phone_metadata", lambda *_: recognized)
        stylize(*paths, style="none", resume=True, progress=stop)
    np.testing.assert_allclose(read_levels(stylize(*paths, style="none", resume=True).output), level, atol=3)


@pytest.mark.slow
def test_the_clouds_of_an_iphone_original_are_not_overexposed(shared, tmp_path):
    assert probe(shared("phone/church-dusk.mp4")).color.tone_map == "phone"
    result = stylize(shared("phone/roofs-clouds.mov"), tmp_path / "out.mp4", size="360p").output
    rgb = np.moveaxis(read_levels(result)[-1], 0, 2) / np.float32(255)
    assert (cv2.cvtColor(rgb, cv2.COLOR_RGB2Lab)[..., 0] > 92).mean() <= 0.2


@pytest.mark.parametrize("name", ["out.mp4", "frames"])
@pytest.mark.parametrize(
    ("tags", "chosen", "other"),
    [(APPLE, "the curve for phones", "standard"), ({}, "the standard curve", "phone")],
)
def test_the_note_on_hlg_names_its_curve_and_the_other_one(tmp_path, name, tags, chosen, other):
    notes = stylize(write_wall(tmp_path / "in.mov", tags), tmp_path / name, style="none").notes
    assert any(chosen in note and f"use --tone-map {other}" in note for note in notes)
