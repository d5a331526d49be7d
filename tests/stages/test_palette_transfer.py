"""--like: an image's palette and tone on top of any style, constant within a shot."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image
from scenes import pan, texture
from small_runs import IDENTITY, read, run
from torch import Tensor

from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.engine import stylize
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.errors import InputError
from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.similarity.palettes import palette_distance
from scenivid.stages.stylize.palette_transfer import (
    EASE,
    Array,
    IdentityStylizer,
    PaletteStylizer,
    apply_cube,
    colour_cube,
    identity_map,
    map_between,
    map_colours,
    measure_palette,
    read_palette,
)

SHOT = 5


def evening(seed: int = 5) -> Tensor:
    """An image in dark blue and orange, [1, 3, 60, 90]."""
    light = texture(60, 90, seed).mean(1, keepdim=True)
    return torch.cat([0.15 + 0.8 * light**2, 0.1 + 0.5 * light**2, 0.35 - 0.2 * light], 1)


@pytest.fixture
def picture(tmp_path: Path) -> Path:
    return saved(evening(), tmp_path / "evening.png")


@pytest.fixture
def footage(tmp_path: Path) -> Path:
    """Two panning shots of different colours, as an image sequence."""
    first, second = pan(SHOT, 64, 80, 2, seed=1), pan(SHOT, 64, 80, 3, seed=2)
    second = 0.25 + 0.7 * second * torch.tensor([0.6, 1.0, 0.8])[:, None, None]
    (tmp_path / "frames").mkdir()
    for index, frame in enumerate(torch.cat([first * 0.6, second])):
        saved(frame[None], tmp_path / "frames" / f"{index:03d}.png")
    return tmp_path / "frames"


def saved(image: Tensor, path: Path) -> Path:
    pixels = (image[0].clamp(0, 1) * 255).round().byte().permute(1, 2, 0).numpy()
    Image.fromarray(pixels).save(path)
    return path


def array(image: Tensor) -> Array:
    """[1, 3, H, W] as an array, [3, H, W]."""
    return image[0].contiguous().numpy()


def test_arrays_and_tensors_have_one_oklab() -> None:
    image = texture(60, 90)
    np.testing.assert_allclose(rgb_to_oklab(array(image)), array(rgb_to_oklab(image)), atol=1e-5)


def test_the_map_brings_a_palette_to_another() -> None:
    source, target = texture(60, 90), evening()
    before = palette_distance([source], [target])
    tone = map_between(measure_palette([array(source)]), measure_palette([array(target)]))
    mapped = torch.from_numpy(map_colours(array(source), tone))[None]
    assert palette_distance([mapped], [target]) < 0.25 * before
    assert palette_distance([target], [target]) == 0


def test_the_map_of_a_palette_to_itself_changes_little() -> None:
    image = array(0.1 + 0.8 * texture(60, 90))
    mapped = map_colours(image, map_between(measure_palette([image]), measure_palette([image])))
    assert np.abs(mapped - image).mean() < 0.02
    np.testing.assert_allclose(map_colours(image, identity_map()), image, atol=1e-3)


def test_brighter_stays_brighter() -> None:
    grey = np.tile(np.linspace(0, 1, 256, dtype=np.float32), (3, 1, 1))
    tone = map_between(measure_palette([array(texture(60, 90))]), measure_palette([array(evening())]))
    assert (np.diff(map_colours(grey, tone).mean(0)) >= -1e-4).all()


@pytest.mark.parametrize("level", [0.0, 0.5, 1.0])
def test_flat_images_make_finite_maps(level: float) -> None:
    flat, other = np.full((3, 40, 60), level, np.float32), array(evening())
    for one, two in ((flat, other), (other, flat), (flat, flat)):
        assert np.isfinite(
            map_colours(one, map_between(measure_palette([one]), measure_palette([two])))
        ).all()


def test_the_cube_of_colours_is_near_the_map() -> None:
    image = array(texture(60, 90))
    tone = map_between(measure_palette([image]), measure_palette([array(evening())]))
    apart = np.abs(apply_cube(image, colour_cube(tone)) - map_colours(image, tone))
    assert apart.mean() < 2e-3 and apart.max() < 0.02


def test_arrays_and_tensors_give_the_same_images() -> None:
    frames, palette = pan(6, 64, 96, 3), measure_palette([array(evening())])
    cuts = [index % 3 == 0 for index in range(6)]
    whole, _ = PaletteStylizer(IdentityStylizer(), palette).translate(frames, cuts, None, None)
    painter, state = PaletteStylizer(IdentityStylizer(), palette), None
    for frame, cut, wanted in zip(torch.split(frames, 1), cuts, whole, strict=True):
        made, state = painter.paint(array(frame), cut, state)
        np.testing.assert_allclose(made, wanted.numpy(), atol=1e-5)


@pytest.mark.parametrize("on_tensors", [False, True])
def test_the_colour_of_an_overlay_neither_shapes_the_map_nor_renews_it(on_tensors):
    style = PaletteStylizer(IdentityStylizer(), measure_palette([array(evening())]))
    banner = np.zeros((128, 192), np.uint8)
    banner[80:] = 255

    def map_footage(colours, mask):
        frames = texture(64, 96).repeat(len(colours), 1, 1, 1)
        frames[:, :, 40:] = torch.tensor(colours)[..., None, None]
        if on_tensors:
            mapped, _ = style.with_overlays([mask] * 2).translate(frames, [True, False], None, None)
            return mapped.numpy()[:, :, :40]
        first, state = style.with_overlays([mask]).paint(frames[0].numpy(), True, None)
        second, _ = style.with_overlays([mask]).paint(frames[1].numpy(), False, state)
        return np.stack([first, second])[:, :, :40]

    black, red, white = (0.0, 0.0, 0.0), (0.9, 0.1, 0.1), (1.0, 1.0, 1.0)
    assert np.abs(map_footage([black, black], None) - map_footage([red, white], None)).mean() > 0.02
    np.testing.assert_allclose(
        map_footage([black, black], banner), map_footage([red, white], banner), atol=1e-5
    )


def test_a_frame_that_is_all_overlay_is_measured_whole():
    style = PaletteStylizer(IdentityStylizer(), measure_palette([array(evening())]))
    image, card = array(texture(64, 96)), np.full((64, 96), 255, np.uint8)
    mapped, _ = style.with_overlays([card]).paint(image, True, None)
    np.testing.assert_array_equal(mapped, style.paint(image, True, None)[0])


def test_apples_gpus_can_look_colours_up(monkeypatch: pytest.MonkeyPatch) -> None:
    sample = torch.nn.functional.grid_sample

    def without_borders(*values: Tensor, padding_mode: str = "zeros", **options: bool) -> Tensor:
        assert padding_mode != "border"  # before torch 2.13 they have none
        return sample(*values, **options)

    monkeypatch.setattr(torch.nn.functional, "grid_sample", without_borders)
    white, style = (
        torch.ones(1, 3, 8, 8),
        PaletteStylizer(IdentityStylizer(), measure_palette([array(evening())])),
    )
    assert style.translate(white, [True], None, None)[0].min() > 0.1  # at the edge of the LUT


def test_a_shot_has_one_map_whatever_moves_in_it() -> None:
    style, frames = (
        PaletteStylizer(IdentityStylizer(), measure_palette([array(evening())])),
        pan(6, 64, 96, 3),
    )
    whole, _ = style.translate(frames, [True] + [False] * 5, None, None)
    state, single = None, []
    for index, frame in enumerate(torch.split(frames, 1)):
        styled, state = style.translate(frame, [index == 0], state, None)
        single.append(styled)
    assert torch.equal(torch.cat(single), whole)
    same = whole[0, :, :, 3:], whole[1, :, :, :-3]
    assert torch.equal(*same)  # a point keeps its colour


def test_a_fade_moves_the_map_slowly() -> None:
    style = PaletteStylizer(IdentityStylizer(), measure_palette([array(evening())]))
    scene = texture(32, 48)
    levels = [0.0] * 3 + [(index + 1) / 10 for index in range(10)] + [1.0] * (10 * EASE)
    frames = torch.cat([scene * level for level in levels])
    styled, _ = style.translate(frames, [True] + [False] * (len(levels) - 1), None, None)
    steps = styled.mean((1, 2, 3)).diff().abs()
    assert steps.max() < 0.15
    assert steps[-1] < 1e-6  # it has arrived
    whole, _ = style.translate(scene, [True], None, None)
    assert (styled[-1:] - whole).abs().max() < 0.02


def test_no_flicker_is_added_and_the_palette_is_nearer(footage: Path, picture: Path, style: str) -> None:
    settings = replace(IDENTITY, style=style, codec=None, overwrite=True)
    results = {}
    for name, liked in (("plain", None), ("like", picture)):
        output = footage.with_name(f"{name}.mkv")
        stylize(footage, output, replace(settings, like=liked, codec="ffv1"))
        report = evaluate_flicker(
            footage, output, settings=FlickerSettings(device="cpu", perceptual=False, download=False)
        )
        row = next(row for row in report.rows if row.key == "e_warp")
        pixels, _ = read(output)
        frames = list(torch.split(pixels.float() / 255, 1))
        results[name] = row.values["output"], palette_distance(frames, [evening()])
    assert results["like"][0] < 1.02 * results["plain"][0]
    assert results["like"][1] < 0.5 * results["plain"][1]


@pytest.mark.parametrize("lossy", [False, True], ids=["rgb", "yuv"])
def test_without_a_style_the_source_takes_the_palette(footage: Path, picture: Path, lossy: bool) -> None:
    settings = replace(IDENTITY, codec="h264" if lossy else "ffv1")
    source, _ = run(footage, "none.mkv", settings)
    liked, _ = run(footage, "like.mkv", replace(settings, like=picture))
    half, _ = run(footage, "half.mkv", replace(settings, like=picture, strength=0.5))
    target = [evening()]
    before, after, between = (
        palette_distance(list(torch.split(pixels.float() / 255, 1)), target)
        for pixels in (source, liked, half)
    )
    assert after < 0.65 * before and after < between < before


def test_a_changed_reference_changes_the_result(footage: Path, picture: Path) -> None:
    settings = replace(IDENTITY, like=picture)
    before = Fingerprint.of(footage, settings, None)
    assert not before.differences(Fingerprint.of(footage, settings, None))
    saved(evening(9), picture)
    assert "like was" in before.differences(Fingerprint.of(footage, settings, None))[0]


def test_a_batch_takes_a_palette(footage: Path, picture: Path, tmp_path: Path) -> None:
    clips = tmp_path / "clips"
    clips.mkdir()
    footage.rename(clips / "a")
    results = list(run_jobs(find_jobs(clips, tmp_path / "out", replace(IDENTITY, codec=None, like=picture))))
    assert [result.status for result in results] == ["done"]


def test_an_unreadable_reference_is_one_clear_error(tmp_path: Path, footage: Path) -> None:
    (tmp_path / "text.png").write_text("no picture")
    for name, says in (("text.png", "not a readable image"), ("none.png", "no such file")):
        with pytest.raises(InputError, match=says):
            read_palette(tmp_path / name)
        with pytest.raises(InputError, match=says):
            stylize(footage, tmp_path / "out.mkv", replace(IDENTITY, like=tmp_path / name))
    assert not (tmp_path / "out.mkv").exists()


def test_grey_images_make_grey_results() -> None:
    grey = texture(40, 60).mean(1, keepdim=True).expand(-1, 3, -1, -1)
    style = PaletteStylizer(IdentityStylizer(), measure_palette([array(grey)]))
    styled, _ = style.translate(texture(64, 96), [True], None, None)
    spread = np.asarray(styled.amax(1) - styled.amin(1))
    source = texture(64, 96)
    assert spread.mean() < 0.45 * float((source.amax(1) - source.amin(1)).mean())
