"""HDR that stays HDR, and log footage through a LUT."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import make_clips
import numpy as np
import pytest
import torch
from identity import read, smooth
from PIL import Image

from scenivid.engine import StylizeSettings, stylize
from scenivid.engine.stream import frames
from scenivid.errors import ConfigError, InputError, OutputError
from scenivid.pixels import Clip
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video, probe
from scenivid.video.tonemap import restore_hdr, tonemap, tonemap_reversibly

SETTINGS = StylizeSettings(style="none", device="cpu", hdr="keep")


def swapped(path: Path, begin: str = "") -> Path:
    """A LUT that exchanges red and blue."""
    rows = "".join(f"{b} {g} {r}\n" for b in (0, 1) for g in (0, 1) for r in (0, 1))
    path.write_bytes((begin + "LUT_3D_SIZE 2\r\n" + rows.replace("\n", "\r\n")).encode("utf-8"))
    return path


def make_levels(folder: Path) -> Path:
    """HDR10, graded on a display of 4000 cd/m²."""
    display = "G(13250,34500)B(7500,3000)R(34000,16000)WP(15635,16450)L(40000000,50)"
    params = f"log-level=none:pools=1:master-display={display}:max-cll=3900,640"
    return make_clips.write_clip(
        folder / "in.mp4", codec="libx265", pix_fmt="yuv420p10le", options={"x265-params": params},
        matrix=9, primaries=9, transfer=16,
    ).path  # fmt: skip


@pytest.mark.parametrize("maker", [make_clips.hdr10, make_clips.hlg])
def test_an_unstylized_frame_is_restored_to_hdr(tmp_path: Path, maker) -> None:  # type: ignore[no-untyped-def]
    info = probe(maker(tmp_path / "in.mp4").path)
    scene = (smooth(2, dtype=torch.uint16).to(torch.int32) * 3 // 4).to(torch.uint16)
    clip = Clip(scene, read(tmp_path / "in.mp4").pts[:2])
    mapped, lights = tonemap_reversibly(clip, info)
    back = restore_hdr(mapped, lights, info)
    codes = (back.pixels.int() - clip.pixels.int()).abs().float() / 64  # of 10 bits
    assert float(codes.mean()) < 0.5 and float(codes.quantile(0.99)) < 3


@pytest.mark.parametrize("has_drawn_faces", [False, True])
def test_filmed_highlights_do_not_show_in_a_drawn_face(tmp_path: Path, has_drawn_faces: bool) -> None:
    info = probe(make_clips.hlg(tmp_path / "in.mp4").path)
    filmed = np.full((1, 3, 64, 64), 30000, np.uint16)
    filmed[0, 0, 20:40, 28:36] = 62000  # a nose in red light
    conversion = ColourConversion(info, "keep")
    mapped = conversion.before(Clip(filmed, (info.start,)))
    drawn = np.empty_like(filmed)
    drawn[0] = np.reshape([44000, 34000, 28000], (3, 1, 1))
    result = conversion.after(Clip(drawn, mapped.pts), has_drawn_faces)
    assert isinstance(result, Clip)
    assert (np.ptp(result.array[0], (1, 2)).max() < 64) == has_drawn_faces


def test_stylized_white_does_not_glow(tmp_path: Path) -> None:
    """Where the source has no highlight, nothing becomes brighter than paper."""
    info = probe(make_clips.hdr10(tmp_path / "in.mp4").path)
    grey = torch.full((1, 3, 64, 64), 28000, dtype=torch.int32).to(torch.uint16)  # 50 cd/m²
    mapped, lights = tonemap_reversibly(Clip(grey, (info.start,)), info)
    stylized = Clip(torch.full_like(mapped.pixels.int(), 65535).to(torch.uint16), mapped.pts)
    assert int(restore_hdr(stylized, lights, info).pixels.int().max()) / 65535 < 0.585  # 203 cd/m² in PQ


@pytest.mark.parametrize(("output", "codec"), [("out.mp4", "hevc"), ("out.webm", "av1")])
def test_hdr_stays_hdr_if_it_is_asked_for(tmp_path: Path, output: str, codec: str) -> None:
    source = make_clips.hlg(tmp_path / "in.mp4").path
    report = stylize(source, tmp_path / output, SETTINGS)
    made, info = probe(tmp_path / output), probe(source)
    assert (made.codec, made.bit_depth, made.color) == (codec, 10, info.color)
    assert not any("tone-mapped" in note for note in report.notes)
    before, after = (read(path).pixels.float() / 64 for path in (source, tmp_path / output))
    assert float((before - after).abs().mean()) < 12  # of 1023: hard edges of colour, in 4:2:0


@pytest.mark.parametrize("output", ["out.mp4", "out.mov", "out.mkv", "out.webm"])
def test_levels_of_hdr10_stay_where_nothing_is_stylized(tmp_path: Path, output: str) -> None:
    stylize(make_levels(tmp_path), tmp_path / output, SETTINGS)
    levels = probe(tmp_path / output).side_data.levels
    assert levels is not None and levels.content == (3900, 640)
    assert levels.luminance == pytest.approx((0.005, 4000), rel=0.01)
    assert levels.primaries == pytest.approx((0.68, 0.32, 0.265, 0.69, 0.15, 0.06, 0.3127, 0.329), abs=1e-4)


def test_stylized_hdr_has_levels_that_hold_for_it(tmp_path: Path) -> None:
    Image.new("RGB", (64, 64), (90, 60, 40)).save(tmp_path / "like.png")
    stylize(make_levels(tmp_path), tmp_path / "out.mp4", replace(SETTINGS, like=tmp_path / "like.png"))
    levels = probe(tmp_path / "out.mp4").side_data.levels
    assert levels is not None and levels.luminance[1] <= 1000 and levels.content == (1000, 640)


def test_sdr_has_no_levels_of_hdr(tmp_path: Path) -> None:
    stylize(make_levels(tmp_path), tmp_path / "out.mp4", replace(SETTINGS, hdr="sdr"))
    assert probe(tmp_path / "out.mp4").side_data.levels is None


def test_what_cant_hold_hdr_says_so_before_any_work(tmp_path: Path) -> None:
    source = make_clips.hlg(tmp_path / "in.mp4").path
    with pytest.raises(OutputError, match="h264 can't store HDR: choose hevc or av1"):
        stylize(source, tmp_path / "out.mp4", replace(SETTINGS, codec="h264"))
    for output in ("out.gif", "out"):
        with pytest.raises((ConfigError, OutputError), match="can't store HDR"):
            stylize(source, tmp_path / output, SETTINGS)
    with pytest.raises(ConfigError, match="can't be combined"):
        stylize(source, tmp_path / "out.mp4", replace(SETTINGS, lut=swapped(tmp_path / "a.cube")))
    assert sorted(path.name for path in tmp_path.iterdir()) == ["a.cube", "in.mp4"]


def test_sdr_doesnt_mind(tmp_path: Path, clip: Path) -> None:
    stylize(clip, tmp_path / "out.mp4", SETTINGS)
    assert probe(tmp_path / "out.mp4").codec == "h264"


@pytest.mark.parametrize("begin", ["", "\ufeff", 'TITLE "Grün"\r\n'])
def test_a_lut_is_applied_before_stylization(tmp_path: Path, clip: Path, begin: str) -> None:
    lut = swapped(tmp_path / "it's [a] look: 1.cube", begin)
    stylize(clip, tmp_path / "out.mkv", replace(SETTINGS, hdr="sdr", codec="ffv1", lut=lut))
    before, after = read(clip).pixels.int(), read(tmp_path / "out.mkv").pixels.int()
    assert int((before.flip(1) - after).abs().max()) <= 1


def test_frames_for_programs_are_graded_too(tmp_path: Path, clip: Path) -> None:
    settings = replace(SETTINGS, hdr="sdr", lut=swapped(tmp_path / "a.cube"))
    actual = next(iter(frames(clip, settings))).pixels
    assert np.abs(actual[..., ::-1].astype(int) - read(clip).pixels[0].permute(1, 2, 0).numpy()).max() <= 1


def test_a_reader_shows_hdr_as_a_screen_does(tmp_path: Path) -> None:
    with open_video(make_clips.hlg(tmp_path / "in.mp4").path) as reader:
        shown, read_ = next(reader.sdr_clips(1)), next(reader.clips(1))
        assert np.abs(shown.array.astype(int) - tonemap(read_, reader.info).array).max() <= 3
        assert shown.array.dtype == np.uint8 and read_.array.dtype == np.uint16


def test_a_lut_makes_sdr_of_log_footage_tagged_as_hdr(tmp_path: Path) -> None:
    source = make_clips.hlg(tmp_path / "in.mp4").path
    stylize(source, tmp_path / "out.mp4", replace(SETTINGS, hdr="sdr", lut=swapped(tmp_path / "a.cube")))
    assert probe(tmp_path / "out.mp4").color.transfer == "bt709"


@pytest.mark.parametrize("text", ["", "words", "LUT_3D_SIZE 4\n0 0 0\n", "LUT_3D_SIZE 100000\n0 0 0\n"])
def test_an_invalid_lut_is_refused_in_one_line(tmp_path: Path, clip: Path, text: str) -> None:
    (tmp_path / "bad.cube").write_text(text)
    with open_video(clip) as reader, pytest.raises(InputError, match=r"bad\.cube") as caught:
        ColourConversion(reader.info, lut=tmp_path / "bad.cube")
    assert "\n" not in str(caught.value)
    with open_video(clip) as reader, pytest.raises(InputError, match="can't be read"):
        ColourConversion(reader.info, lut=tmp_path / "missing.cube")


def test_lights_of_frames_that_are_passed_over_are_forgotten(tmp_path: Path) -> None:
    info = probe(make_clips.hlg(tmp_path / "in.mp4").path)
    clips = [read(tmp_path / "in.mp4").part(index, index + 1) for index in range(4)]
    grade = ColourConversion(info, "keep")
    stylized = [grade.before(clip) for clip in clips]
    grade.forget(stylized[1])
    assert isinstance(after := grade.after(stylized[3]), Clip) and after.pixels.dtype is torch.uint16
    assert not grade._residuals
    assert np.asarray(after.pixels).shape == np.asarray(clips[3].pixels).shape
