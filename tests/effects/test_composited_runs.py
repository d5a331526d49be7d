"""Compositing in whole runs: presets, masks, both pipelines, resume and workers."""

import json
import shutil
from dataclasses import replace
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
import torch
from landscapes import as_bytes, landscape
from small_runs import FRAMES, Stop, random_settings, read, run

from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.effects.outcomes import Outcomes
from scenivid.effects.settings import Effects
from scenivid.effects.sky.layer import NO_SKY
from scenivid.effects.textures.parameters import TEXTURES
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.engine.build import Request, build
from scenivid.engine.run import fingerprint_of
from scenivid.errors import InputError
from scenivid.imaging.canvas import Canvas
from scenivid.keyframes.prepare import keyframe_settings
from scenivid.pixels import Clip, Layout, StoredClip
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import SegmentLengths
from scenivid.styles import paths, zoo
from scenivid.video.open import open_video


def write(path, frames, rate=25):
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", rate=rate, pix_fmt="yuv420p")
        stream.codec_context.height, stream.codec_context.width = frames[0].shape[:2]
        for rgb in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(np.ascontiguousarray(rgb), "rgb24")))
        file.mux(stream.encode())
    return path


@pytest.fixture
def pans(tmp_path):
    """Two shots that pan over different landscapes."""
    shots = [as_bytes(landscape(96, 320, seed, skyline)) for seed, skyline in ((0, 0.7), (1, 0.25))]
    return write(tmp_path / "pans.mkv", [shot[:, 7 * i : 7 * i + 160] for shot in shots for i in range(9)])


@pytest.mark.parametrize("kind", ["stored", "full range", np.uint8, np.uint16])
def test_a_canvas_changes_only_what_is_drawn(kind):
    rng, pts = np.random.default_rng(0), (Fraction(0),)
    if isinstance(kind, str):
        planes = rng.integers(0, 256, (1, 20, 30), np.uint8), rng.integers(0, 256, (1, 2, 10, 15), np.uint8)
        clip = StoredClip(*planes, Layout("smpte170m", kind != "stored"), pts)
    else:
        clip = Clip(rng.integers(0, np.iinfo(kind).max, (1, 3, 20, 30), kind), pts)
    canvas = Canvas.of(clip)
    canvas.over(
        (3, 11, 14, 20), np.tile(np.float32([0.8, 0.3, 0.1]), (9, 11, 1)), np.ones((9, 11), np.float32)
    )
    after = canvas.as_clip(clip)
    assert np.abs(Canvas.of(after).read((5, 13, 11, 17)) - (0.8, 0.3, 0.1)).max() < 0.01
    for name in ("luma", "chroma") if isinstance(kind, str) else ("array",):
        assert np.array_equal(getattr(after, name)[..., :5, :], getattr(clip, name)[..., :5, :])


def test_presets_give_defaults_that_options_override():
    assert not StylizeSettings("aozora").effects
    assert StylizeSettings(style="Anime").effects == Effects("auto", 0.5, 1.0)
    assert not StylizeSettings(style="anime", sky="keep", glow=0, faces="keep").effects
    assert StylizeSettings(style="night", sky="DAY").effects.sky == "day"
    assert zoo.find("dusk") == zoo.find("aozora") == paths.find_local("dusk")


def test_a_users_style_keeps_a_name_that_a_preset_has_now(tmp_path, style, monkeypatch):
    monkeypatch.setattr(paths.paths, "data_dir", lambda: tmp_path)
    (tmp_path / "models").mkdir()
    own = shutil.copy(style, tmp_path / "models" / "dusk.safetensors")
    assert zoo.find("dusk") == paths.find_local("dusk") == own
    assert not StylizeSettings(style="dusk").effects


def test_a_run_is_not_resumed_under_another_preset_with_the_same_weights(clip):
    plain, dusk, spelled_out = (
        fingerprint_of(clip, StylizeSettings(**{"style": "aozora"} | options))
        for options in ({}, {"style": "dusk"}, {"sky": "dusk", "glow": 0.6})
    )
    assert any("sky" in change for change in plain.differences(dusk))
    assert not dusk.differences(spelled_out)


@pytest.mark.parametrize("options", [{}, {"twos": True}])
def test_resume_and_workers_give_the_same_bytes(pans, tmp_path, segmenter, monkeypatch, options):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    settings = replace(random_settings(tmp_path), sky="night", glow=0.5, codec="ffv1", **options)
    assert not [note for note in _assert_resume_and_workers_agree(pans, tmp_path, settings) if "sky" in note]


@pytest.mark.parametrize("skies", [(), (0,), (1,)])
def test_an_effect_gets_a_note_only_if_no_part_of_the_run_applied_it(tmp_path, segmenter, monkeypatch, skies):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    shots = [as_bytes(landscape(96, 160, shot, 0.6 if shot in skies else -1)) for shot in (0, 1)]
    source = write(tmp_path / "in.mkv", [shots[0]] * 4 + [shots[1] if skies else shots[1] // 3] * 10)
    settings = StylizeSettings(style="none", sky="day", codec="ffv1")
    notes = _assert_resume_and_workers_agree(source, tmp_path, settings)
    assert notes.count(NO_SKY) == (not skies)
    assert NO_SKY not in stylize(source, tmp_path / "auto.mkv", replace(settings, sky="auto")).notes


def test_the_reason_with_the_highest_rank_is_given_unless_frames_are_unknown():
    first, second = Outcomes(), Outcomes()
    first.record("faces", (1, "too small"))
    second.record("faces", (0, "none found"))
    second.merge(json.loads(json.dumps(first.stored())))
    assert second.notes == ["too small"]
    second.merge(None)  # the journal of an earlier release
    assert second.notes == [] and second.stored() is None


def _assert_resume_and_workers_agree(pans, tmp_path, settings):
    whole, resumed, shared = (tmp_path / f"{name}.mkv" for name in ("whole", "resumed", "shared"))
    notes = stylize(pans, whole, settings).notes

    def stop(done, _):
        if done > 6:
            raise Stop

    with pytest.raises(Stop):
        stylize(pans, resumed, replace(settings, resume=True), stop)
    assert stylize(pans, resumed, replace(settings, resume=True)).notes == notes
    assert stylize_in_parts(pans, shared, settings, InlinePool()).notes == notes
    assert torch.equal(read(whole)[0], read(resumed)[0])
    assert torch.equal(read(whole)[0], read(shared)[0])
    return notes


def _by_backend(pans, settings, device, tensors):
    if tensors:  # as on a GPU; converting the module to OpenVINO would take seconds
        settings = replace(settings, engine="torch")
    chain = build(Request(settings, (96, 160), device, tensors=tensors))
    with (
        open_video(pans) as reader,
        chain.running(chain.parts(reader.clips(chain.batch)), Stopwatch()) as parts,
    ):
        return np.concatenate([part.result.array for part in parts]).astype(int)


def _by_planes_and_tensors(pans, settings, device):
    return [_by_backend(pans, settings, device, tensors) for tensors in (False, True)]


def test_the_tensor_pipeline_composites_like_the_planes(pans, segmenter, device):
    settings = StylizeSettings(style="none", sky="dusk", glow=0.5, batch=4)
    results = _by_planes_and_tensors(pans, settings, device)
    assert np.abs(results[0] - read(pans)[0].numpy()).mean() > 20
    assert np.abs(results[0] - results[1]).mean() < 0.5  # their optical flows differ slightly


def test_the_tensor_pipeline_lays_a_transparent_keyframe_over_its_style(pans, tmp_path, monkeypatch, device):
    monkeypatch.setattr("scenivid.keyframes.prepare.identify_face_models", lambda: None)
    layer = np.zeros((96, 160, 4), np.uint8)
    layer[70:80, 100:110] = 255
    cv2.imwrite(str(tmp_path / "dot.png"), layer)
    settings = StylizeSettings(style="none", glow=0.5, batch=4)
    painted = keyframe_settings(pans, f"{tmp_path / 'dot.png'}@0", settings, over="none")
    plain, result = (_by_backend(pans, one, device, True) for one in (settings, painted))
    changed = (plain != result).any(1)
    assert result[0, :, 75, 105].min() > 250 and not changed[:, :60].any() and not changed[9:].any()


def test_textures_give_the_same_bytes_when_resumed_shared_or_batched(pans, tmp_path, monkeypatch, device):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    style = tmp_path / "mixed.toml"
    style.write_text('base = "none"\n' + "".join(f"[textures.{name}]\n" for name in TEXTURES))
    settings = StylizeSettings(style=str(style), codec="ffv1", batch=4)
    _assert_resume_and_workers_agree(pans, tmp_path, settings)
    planes, tensors = _by_planes_and_tensors(pans, settings, device)
    assert np.abs(planes - read(pans)[0].numpy()).mean() > 20
    assert np.abs(planes - tensors).mean() < 1.5  # their optical flows differ slightly


def test_low_strength_fades_the_sky_out(pans, segmenter):
    settings = StylizeSettings(style="none", sky="night", codec="ffv1", duration=Fraction(1, 25))
    source = read(pans)[0][:1].float()
    changes = [
        (run(pans, f"{strength}.mkv", replace(settings, strength=strength))[0] - source).abs().mean().item()
        for strength in (0.05, 0.25, 1.0)
    ]
    assert changes[0] < 0.15 * changes[2]
    assert changes[1] == pytest.approx(0.5 * changes[2], rel=0.1)


def _wipes(count):
    """Masks of half the clip's size; mask i is white left of column 4 * i."""
    return [np.tile(np.uint8(255) * (np.arange(48) < 4 * i)[:, None], (32, 1, 3)) for i in range(count)]


@pytest.mark.parametrize("kind", ["image", "cutout", "sequence", "video"])
def test_a_mask_keeps_the_source_where_it_is_black(clip, tmp_path, kind):
    masks, start = _wipes(FRAMES), 4
    if kind == "video":
        mask = write(tmp_path / "mask.mkv", masks)
    elif kind == "sequence":
        (mask := tmp_path / "masks").mkdir()
        for number, image in enumerate(masks, 1):
            cv2.imwrite(str(mask / f"m{number}.png"), image)
    else:
        masks = [masks[6]] * FRAMES
        image = np.dstack([masks[0] // 9, masks[0][..., 0]]) if kind == "cutout" else masks[0]
        cv2.imwrite(str(mask := tmp_path / "mask.png"), image)
    settings = replace(random_settings(tmp_path), codec="ffv1", start=Fraction(150, 1000))
    source, styled = read(clip)[0][start:], run(clip, "styled.mkv", settings)[0]
    masked = run(clip, "masked.mkv", replace(settings, mask=mask))[0]
    plain = run(clip, "plain.mkv", replace(settings, style="none"))[0]
    assert len(masked) == len(source)
    assert not torch.equal(styled, plain)
    for index, image in enumerate(masks[start:]):
        edge = 2 * int((image[0, :, 0] > 0).sum())
        assert torch.equal(masked[index, ..., : edge - 4], styled[index, ..., : edge - 4])
        assert torch.equal(masked[index, ..., edge + 4 :], plain[index, ..., edge + 4 :])


@pytest.mark.parametrize(
    ("masks", "message"),
    [(_wipes(5), "has 5 frames, but 11 are needed"), ([np.zeros((48, 32, 3), np.uint8)], "aspect ratio")],
)
def test_a_mask_that_does_not_fit_is_refused_before_any_work(clip, tmp_path, style, masks, message):
    settings = StylizeSettings(style=style, mask=write(tmp_path / "mask.mkv", masks))
    with pytest.raises(InputError, match=message):
        stylize(clip, tmp_path / "out.mp4", settings, lambda *_: pytest.fail("a frame was made"))
