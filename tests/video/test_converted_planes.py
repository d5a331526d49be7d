"""HDR, 10-bit SDR and LUTs reach the stages as planes, which equal those of the route through RGB."""

from __future__ import annotations

from fractions import Fraction
from types import SimpleNamespace

import av
import cv2
import make_clips
import numpy as np
import pytest
from small_runs import Stop
from video_infos import video_info

from scenivid.engine import StylizeSettings, session, stylize
from scenivid.pixels import Clip, convert_depth
from scenivid.stages.shots import SegmentLengths
from scenivid.video.colour_tags import output_tags
from scenivid.video.filters import left_siting_filter
from scenivid.video.info import ColorInfo
from scenivid.video.reading.clips import frames_to_clips, frames_to_sdr_clips, frames_to_stored_clips
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.reader import VideoReader
from scenivid.video.rgb import plane_view
from scenivid.video.tonemap import tonemap, tonemap_reversibly
from scenivid.video.writing.encoding.frames import FrameConverter
from scenivid.video.yuv import rgb_to_stored

HDR = ["smpte2084", "arib-std-b67"]
WIDTH, HEIGHT = 256, 48


def describe(transfer, bits=10, full_range=False):
    names = ("bt2020nc", full_range, "bt2020") if transfer in HDR else ("bt709", full_range, "bt709")
    return video_info(width=WIDTH, height=HEIGHT, bit_depth=bits, color=ColorInfo(*names, transfer, True))


def colour_field(spread=90):
    """10-bit planes from black to the peak; with the default spread, many colours are outside BT.709."""
    random = np.random.default_rng(0)
    luma = cv2.resize(random.uniform(64, 940, (6, 32)), (WIDTH, HEIGHT))
    chroma = random.uniform(512 - spread, 512 + spread, (2, 6, 32))
    return [luma, *(cv2.resize(plane, (WIDTH // 2, HEIGHT // 2)) for plane in chroma)]


def read(convert, planes, info, size=None):
    is_deep = info.bit_depth > 8
    frame = av.VideoFrame(WIDTH, HEIGHT, f"yuv420p{info.bit_depth}le" if is_deep else "yuv420p")
    for target, values in zip(frame.planes, planes, strict=True):
        plane_view(target, np.uint16 if is_deep else np.uint8)[:] = values * 2 ** (info.bit_depth - 10)
    frame = left_siting_filter()(frame)
    frame.pts, frame.time_base = 0, Fraction(1, 25)
    return next(convert(iter([frame]), info, 1, ReadDiagnostics(info.path), size))


def bicubic_weights(count, offset):
    """The matrix that doubles `count` samples with Keys' filter, a = -0.6; the border is repeated."""
    taps = np.arange(-2, count + 2)
    distance = np.abs(np.arange(2 * count)[:, None] / 2 - offset - taps).clip(0, 2)
    near, far = np.polyval([1.4, -2.4, 0, 1], distance), np.polyval([-0.6, 3, -4.8, 2.4], distance)
    return np.where(distance < 1, near, far) @ np.eye(count)[taps.clip(0, count - 1)]


def exact_rgb(planes, info):
    """BT.2020 in float64. At the gamut's edge, tone mapping would magnify swscale's rounding."""
    luma, *chroma = (np.floor(plane * 2 ** (info.bit_depth - 10)) for plane in planes)
    step, top = 2 ** (info.bit_depth - 8), 2**info.bit_depth - 1
    luma = luma / top if info.color.full_range else (luma / step - 16) / 219
    chroma = (np.array(chroma) - 128 * step) / (top if info.color.full_range else 224 * step)
    cb, cr = bicubic_weights(HEIGHT // 2, 0.25) @ chroma @ bicubic_weights(WIDTH // 2, 0).T
    red, blue = luma + 1.4746 * cr, luma + 1.8814 * cb
    rgb = np.array([[red, (luma - 0.2627 * red - 0.0593 * blue) / 0.678, blue]])
    return Clip(np.rint(rgb.clip(0, 1) * 65535).astype(np.uint16), (Fraction(0),))


def assert_close(actual, expected, most=3):
    error = np.abs(actual.astype(int) - expected)
    assert error.mean() < 0.3 and error.max() <= most


def assert_as_written(stored, rgb, info, most=3):
    """Compare planes with those that the writer makes of RGB."""
    (frame,) = FrameConverter(SimpleNamespace(pix_fmt="yuv420p"), output_tags(info.color, "yuv420p"))(rgb)
    for actual, plane in zip([stored.luma[0], *stored.chroma[0]], frame.planes, strict=True):
        assert_close(actual, plane_view(plane), most)


@pytest.mark.parametrize("transfer", HDR)
@pytest.mark.parametrize(("bits", "full_range"), [(8, False), (10, False), (10, True), (12, False)])
def test_each_kernel_is_within_three_levels_of_the_formulas(transfer, bits, full_range):
    info, planes = describe(transfer, bits, full_range), colour_field()
    hdr = exact_rgb(planes, info)
    expected = convert_depth(tonemap_reversibly(hdr, info)[0].array, np.uint8)
    assert_close(tonemap(hdr, info).array, expected)
    assert_close(read(frames_to_sdr_clips, planes, info).array, expected)
    assert_as_written(read(frames_to_stored_clips, planes, info), expected, info)


@pytest.mark.parametrize("transfer", HDR)
def test_random_colours_agree_with_the_formulas(transfer):
    info = describe(transfer)
    hdr = Clip(np.random.default_rng(0).integers(0, 65536, (1, 3, 500, 500), np.uint16), (Fraction(0),))
    actual = tonemap(hdr, info).array
    expected = convert_depth(tonemap_reversibly(hdr, info)[0].array, np.uint8)
    # In a nearly empty channel beside a full one, the reference itself is up to 7 levels from float64.
    is_unstable = (expected < 16) & (expected.max(axis=1) == 255)
    assert_close(actual[~is_unstable], expected[~is_unstable])
    assert_close(actual, expected, most=7)


@pytest.mark.parametrize("transfer", HDR)
def test_a_preview_from_rgb_shows_what_a_run_gets_from_planes(transfer):
    info, planes = describe(transfer), colour_field(20)
    preview = tonemap(read(frames_to_clips, planes, info), info)
    assert_close(read(frames_to_sdr_clips, planes, info).array, preview.array)


@pytest.mark.parametrize("transfer", HDR)
def test_a_sky_gradient_skips_no_level(transfer):
    sky = read(frames_to_stored_clips, [400 + np.arange(WIDTH), 545, 495], describe(transfer))
    assert set(np.diff(sky.luma[0, 0].astype(int))) == {0, 1}
    assert np.abs(np.diff(sky.chroma.astype(int))).max() <= 1


@pytest.mark.parametrize("size", [(32, 170), (33, 171), (72, 384)])
def test_hdr_is_scaled_before_it_is_tone_mapped(size):
    info, planes = describe(HDR[1]), colour_field(20)
    expected = tonemap(read(frames_to_clips, planes, info, size), info).array
    assert np.abs(read(frames_to_sdr_clips, planes, info, size).array.astype(int) - expected).mean() < 1


@pytest.mark.parametrize(
    ("full_range", "deep", "expected"),
    [(False, (940, 512, 67), [235, 128, 17]), (True, (1019, 512, 1023), [254, 128, 255])],
)
def test_10_bit_sdr_is_rounded_to_the_nearest_level(full_range, deep, expected):
    stored = read(frames_to_stored_clips, deep, describe("bt709", 10, full_range))
    assert [stored.luma[0, 0, 0], *stored.chroma[0, :, 0, 0]] == expected


@pytest.mark.parametrize("bits", [8, 10])
def test_rgb_becomes_the_planes_that_the_writer_makes(bits):
    info = describe("bt709", bits)
    clip = read(frames_to_clips, colour_field(), info)
    assert_as_written(rgb_to_stored(clip), convert_depth(clip.array, np.uint8), info, most=1)


@pytest.mark.slow
@pytest.mark.parametrize("began_on_planes", [True, False])
def test_a_stopped_hdr_run_continues_in_the_format_that_it_began_in(tmp_path, monkeypatch, began_on_planes):
    source = make_clips.hlg(tmp_path / "in.mp4").path
    settings = StylizeSettings("aozora", device="cpu", inference_size="full", resume=True)
    monkeypatch.setattr(session, "segment_lengths", lambda _: SegmentLengths(4))
    progress = []

    def stop(done, _):
        if done > 5:
            raise Stop

    with monkeypatch.context() as earlier:
        earlier.setattr(VideoReader, "stores", began_on_planes)
        whole = stylize(source, tmp_path / "whole.mp4", settings)
        with pytest.raises(Stop):
            stylize(source, tmp_path / "out.mp4", settings, progress=stop)
    resumed = stylize(source, tmp_path / "out.mp4", settings, progress=lambda done, _: progress.append(done))
    assert progress[0] >= 4
    assert ("converted_to" in resumed.settings) == began_on_planes
    assert resumed.output.read_bytes() == whole.output.read_bytes()
