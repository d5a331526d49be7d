"""The ComfyUI nodes without ComfyUI: a batch of images in, the engine's own output out."""

from __future__ import annotations

import importlib.util
import sys
from collections.abc import Sequence
from pathlib import Path
from types import ModuleType

import numpy as np
import pytest
import torch
from paintings import panned, repainted
from small_runs import read

import scenivid
from scenivid import StylizeSettings
from scenivid.options import OPTIONS

FOLDER = Path(__file__).resolve().parents[2] / "integrations" / "comfyui"


@pytest.fixture
def package(monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """The folder loaded as ComfyUI loads it: under a name of its own choosing."""
    spec = importlib.util.spec_from_file_location(
        "custom_scenivid", FOLDER / "__init__.py", submodule_search_locations=[str(FOLDER)]
    )
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    monkeypatch.setitem(sys.modules, "custom_scenivid", module)
    spec.loader.exec_module(module)
    for name in [name for name in sys.modules if name.startswith("custom_scenivid.")]:
        del sys.modules[name]
    return module


def _images(clip: Path) -> torch.Tensor:
    pixels, _ = read(clip)
    return pixels.permute(0, 2, 3, 1).float() / 255


def test_every_node_says_what_it_takes_and_gives(package: ModuleType) -> None:
    assert package.NODE_CLASS_MAPPINGS.keys() == package.NODE_DISPLAY_NAME_MAPPINGS.keys()
    for node in package.NODE_CLASS_MAPPINGS.values():
        inputs = node.INPUT_TYPES()["required"]
        assert inputs["images"] == ("IMAGE",) and "aozora" in inputs.get("style", [["aozora"]])[0]
        assert node.RETURN_TYPES == ("IMAGE",) and callable(getattr(node, node.FUNCTION))
        for name in inputs.keys() & {"strength", "consistency"}:
            span = getattr(StylizeSettings, name), OPTIONS[name].minimum, OPTIONS[name].maximum
            assert tuple(inputs[name][1][key] for key in ("default", "min", "max")) == span


def test_frames_are_the_engines_own_to_within_a_level(clip: Path, style: str, package: ModuleType) -> None:
    node = package.NODE_CLASS_MAPPINGS["ScenividStylizeFrames"]()
    images = _images(clip)
    (created,) = node.stylize(images, style, consistency=0.7, device="cpu")
    settings = StylizeSettings(style=style, device="cpu")
    expected = torch.stack(
        [torch.from_numpy(pixels).float() / 255 for pixels, _ in scenivid.frames(clip, settings)]
    )
    assert created.shape == images.shape and created.dtype == torch.float32
    assert float((created - expected).abs().max()) <= 1 / 255
    assert float((created - images).abs().max()) > 1 / 255


def test_images_are_stylized_independently(clip: Path, style: str, package: ModuleType) -> None:
    node = package.NODE_CLASS_MAPPINGS["ScenividStylizePictures"]()
    images = _images(clip)[:3]
    (created,) = node.stylize(images, style, device="cpu")
    (turned,) = node.stylize(images.flip(0), style, device="cpu")
    assert torch.equal(turned.flip(0), created)


def _painted(images: torch.Tensor, strengths: Sequence[float]) -> torch.Tensor:
    """Each image painted for itself, lighter or darker than the one before."""
    pictures = [repainted((255 * image).round().byte().numpy()) for image in images]
    lit = [strength * picture for strength, picture in zip(strengths, pictures, strict=True)]
    return torch.from_numpy(np.stack(lit).astype(np.float32) / 255)


def _flicker(images: torch.Tensor) -> float:
    return float(images.mean((1, 2, 3)).diff().abs().mean())


@pytest.mark.parametrize(("every", "side"), [(1, 192), (1, 96), (2, 192)])
def test_stylized_frames_are_deflickered(tmp_path: Path, package: ModuleType, every: int, side: int) -> None:
    node = package.NODE_CLASS_MAPPINGS["ScenividSteadyPainted"]()
    images = _images(panned(tmp_path / "film", 1, frames=10))
    painted = _painted(images, [1.0, 0.8] * 5)
    painted[2::4] *= 0.8  # so that every second one flickers, too
    sent = torch.nn.functional.interpolate(painted.movedim(3, 1), scale_factor=side / 192).movedim(1, 3)
    (created,) = node.steady(images, sent[::every], 1.0, painted_every=every, device="cpu")
    assert created.shape == images.shape and _flicker(created) < 0.5 * _flicker(painted)
    assert float((created - painted).abs().mean()) < 0.5 * float((images - painted).abs().mean())
    with pytest.raises(ValueError, match="painted_every to 10"):
        node.steady(images, painted[:1], 1.0, device="cpu")


def test_chosen_keyframes_are_propagated_through_the_video(
    tmp_path: Path, package: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    images = _images(panned(tmp_path / "film", 1, 2))
    (chosen,) = package.NODE_CLASS_MAPPINGS["ScenividChooseFrames"]().choose(images, 2)
    assert all(any(torch.equal(one, image) for image in images) for one in chosen) and len(chosen) == 2
    node = package.NODE_CLASS_MAPPINGS["ScenividPaintLike"]()
    (created,) = node.paint(images, _painted(chosen, [1.0, 1.0]), 0.7, minutes=0.1, device="cpu")
    wanted = _painted(images, [1.0] * len(images))
    assert created.shape == images.shape
    assert float((created - wanted).abs().mean()) < 0.5 * float((images - wanted).abs().mean())


@pytest.mark.slow
def test_a_redrawn_sheet_is_propagated_through_the_video(tmp_path, package, own_home):
    images = _images(panned(tmp_path / "film", 1, 2))
    maker = package.NODE_CLASS_MAPPINGS["ScenividMakeSheet"]()
    (sheet,) = maker.make(images, 2)
    node = package.NODE_CLASS_MAPPINGS["ScenividPaintLike"]()
    (created,) = node.paint(images, _painted(sheet, [1.0]), 0.7, device="cpu")
    wanted = _painted(images, [1.0] * len(images))
    assert scenivid.SHEET_PROMPTS["anime"] in maker.DESCRIPTION
    assert float((created - wanted).abs().mean()) < 0.5 * float((images - wanted).abs().mean())


def test_the_hosts_button_stops_the_node(
    clip: Path, style: str, package: ModuleType, monkeypatch: pytest.MonkeyPatch
) -> None:
    class Interrupted(Exception):
        pass

    def interrupted() -> None:
        raise Interrupted

    steps: list[int] = []
    management, utils = ModuleType("comfy.model_management"), ModuleType("comfy.utils")
    management.throw_exception_if_processing_interrupted = interrupted  # type: ignore[attr-defined]
    utils.ProgressBar = lambda total: type("Bar", (), {"update": steps.append})()  # type: ignore[attr-defined]
    for name, module in (
        ("comfy", ModuleType("comfy")),
        (management.__name__, management),
        ("comfy.utils", utils),
    ):
        monkeypatch.setitem(sys.modules, name, module)
    node = package.NODE_CLASS_MAPPINGS["ScenividStylizeFrames"]()
    with pytest.raises(Interrupted):
        node.stylize(_images(clip), style, consistency=0.0, device="cpu")
    assert not steps


def test_new_inputs_follow_those_of_saved_workflows(clip: Path, package: ModuleType) -> None:
    node = package.NODE_CLASS_MAPPINGS["ScenividStylizePictures"]()
    released = ["sky", "glow", "faces", "face_strength", "only", "mask", "line_width"]
    added = ["sky_seed", "sky_drift", "sky_detect", "layers", "exposure", "saturation"]
    assert list(node.INPUT_TYPES()["optional"])[: len(released + added)] == released + added
    images = _images(clip)[:1]
    (darker,) = node.stylize(images, "none", device="cpu", exposure=-1.0)  # not "unset", as it is for glow
    assert darker.mean() < 0.9 * images.mean()


def test_effects_and_masks_are_optional_inputs(clip: Path, package: ModuleType) -> None:
    node = package.NODE_CLASS_MAPPINGS["ScenividStylizePictures"]()
    inputs, images = node.INPUT_TYPES(), _images(clip)[:1]
    assert {"anime", "dusk", "night"} <= set(inputs["required"]["style"][0])
    defaults = {
        name: options["default"] if kind in ("FLOAT", "INT") else kind[0]
        for name, (kind, options) in inputs["optional"].items()
        if name != "mask"
    }
    (plain,) = node.stylize(images, "none", device="cpu", **defaults)
    assert torch.equal(plain, images)
    mask = torch.zeros(1, 64, 96)
    mask[..., :48] = 1
    (night,) = node.stylize(images, "none", device="cpu", mask=mask, **defaults | {"sky": "night"})
    assert torch.equal(night[:, :, 48:], images[:, :, 48:])
    assert night[:, :, :48].mean() < 0.7 * images[:, :, :48].mean()
