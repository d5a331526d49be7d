"""What a dry run says of memory is what a step then takes."""

from __future__ import annotations

import copy
import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from types import ModuleType

import cv2
import numpy as np
import pytest
import torch
from accelerate.state import AcceleratorState
from allocated import measured
from torch import nn

from scenivid.similarity import perceptual, semantic
from scenivid.similarity.dino import untrained_dino
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.styles.lite.network import LiteParams
from scenivid.training.data.augment import Augment
from scenivid.training.finetune import run as finetune
from scenivid.training.lite import run as lite
from scenivid.training.lite.recipe import LiteLossWeights
from scenivid.training.pairs import segmenters
from scenivid.training.recipe import load_recipe
from scenivid.training.run.distributed import World
from scenivid.training.run.memory import peak_bytes
from scenivid.training.stylegan import run as stylegan
from scenivid.training.stylegan.discriminator import Discriminator
from scenivid.training.stylegan.gan import Gan, GanSettings
from scenivid.training.stylegan.network import Generator, StyleGAN2Params
from scenivid.training.stylegan.realism import RealismSettings
from scenivid.training.translator import program
from scenivid.training.translator import run as translator_plan
from scenivid.training.translator.program import TranslatorProgram
from scenivid.training.translator.recipe import Recipe, open_sets

pytestmark = pytest.mark.slow
CPU = torch.device("cpu")


def untrained(device: torch.device, weights: Path | None = None) -> EfficientNetLite0:
    return EfficientNetLite0().requires_grad_(False).eval().to(device)


@pytest.fixture(scope="module")
def data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("data")
    for side in ("photos", "paintings", "pairs/source", "pairs/target"):
        (folder / side).mkdir(parents=True)
        for number in range(2):
            pixels = np.random.default_rng(number).integers(0, 256, (96, 96, 3), dtype=np.uint8)
            cv2.imwrite(str(folder / side / f"{number}.png"), pixels)
    return folder


@pytest.fixture(autouse=True)
def _fresh_accelerator() -> Iterator[None]:
    """Accelerate keeps one state a process; other tests want theirs."""
    AcceleratorState._reset_state(True)
    yield
    AcceleratorState._reset_state(True)


def test_copies_of_networks_go_with_what_they_are_copies_of() -> None:
    def run() -> None:
        net = nn.Linear(64, 64)
        twin = copy.deepcopy(net)
        (net.weight + twin.weight + copy.deepcopy(net.weight)).sum().backward()

    for _ in range(20):  # what is freed twice may not show at once
        assert peak_bytes(run, CPU) >= 3 * 4 * 64 * 64


def test_a_vision_transformer_of_timm_is_built_without_data() -> None:
    assert peak_bytes(untrained_dino, CPU) > 4 * 21e6  # its weights


def translator(data: Path, *more: str) -> Recipe:
    settings = [f"{name}={data / name}" for name in ("photos", "paintings", "pairs")]
    settings += ["batch=2", "workers=0", "device=cpu", "translator.width=8", "translator.blocks=5"]
    settings += ["discriminator_width=8", "contrast.width=64", "contrast.places=64"]
    settings += ["weights.temporal=1.0", "weights.features=0", "weights.perceptual=0"]
    return load_recipe(Recipe, None, [*settings, *more])


GAN = StyleGAN2Params(32, 1 / 64, 8, 2)
LITE = lite.Recipe(
    network=LiteParams((16, 16, 16), (0, 0), (1,), (0, 0), 16), weights=LiteLossWeights(perceptual=0.0),
    crop=256, batch=2, moved=1, precision="fp32",
)  # fmt: skip


@pytest.mark.parametrize(
    ("module", "dry_run"),
    [
        (
            translator_plan,
            lambda data: translator_plan.run(translator(data, "augment.size=32"), data, dry_run=True),
        ),
        (
            stylegan,
            lambda data: stylegan.plan(
                stylegan.Recipe(images=data / "photos", network=GAN, realism=RealismSettings(every=0))
            ),
        ),
        (lite, lambda data: lite.plan(replace(LITE, photos=data / "photos"))),
    ],
    ids=["translator", "stylegan", "lite"],
)
def test_a_dry_run_logs_the_estimate(
    module: ModuleType, dry_run: Callable[[Path], object], data: Path,
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture,
) -> None:  # fmt: skip
    estimated: list[int] = []

    def noted(run: Callable[[], object], device: torch.device) -> int:
        estimated.append(peak_bytes(run, device))
        return estimated[-1]

    monkeypatch.setattr(module, "peak_bytes", noted)
    with caplog.at_level("INFO"):
        dry_run(data)
    (told,) = re.findall(r"memory: about ([\d.]+) GB", caplog.text)
    assert estimated[0] > 5e6 and float(told) * 1e9 == pytest.approx(estimated[0], abs=0.005e9)


@pytest.mark.parametrize(
    ("size", "precision", "within"), [(64, "fp32", 0.1), (32, "bf16", 0.2)]
)  # processors without bf16 take fifty times as long for it: small images
def test_a_translator_s_step_takes_what_was_estimated(
    data: Path, size: int, precision: str, within: float, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module in (program, perceptual):  # reading weights takes more than a toy step
        monkeypatch.setattr(module, "load_efficientnet", untrained)
    critic_settings = [
        "weights.features=1",
        "features_side=48",
        "weights.perceptual=1",
        "perceptual=efficientnet",
    ]
    recipe = translator(data, *critic_settings, f"augment.size={size}", f"precision={precision}")

    def run() -> None:
        with TranslatorProgram(recipe, open_sets(recipe)) as program:
            program.step(0)
            program.step(1)

    estimated = peak_bytes(lambda: translator_plan.simulate_step(recipe), CPU)
    assert estimated == pytest.approx(measured(run), rel=within)


def test_a_stylegan_s_step_takes_what_was_estimated() -> None:
    params = StyleGAN2Params(32, 1 / 32, 64, 2)
    settings = GanSettings(batch=2, precision="bf16")

    def run() -> None:
        trained = Gan(Generator(params), Discriminator(params), settings, 0, World(CPU))
        for _ in range(2):
            trained.discriminator_step(torch.rand(2, 3, 32, 32) * 2 - 1, 0)
            trained.generator_step(0)

    estimated = peak_bytes(
        lambda: stylegan.simulate_gan_step(params, settings, RealismSettings(every=0)), CPU
    )
    assert estimated == pytest.approx(measured(run), rel=0.2)


def test_a_fine_tuning_takes_what_was_estimated(data: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for module in (stylegan, semantic, segmenters):
        monkeypatch.setattr(module, "load_efficientnet", untrained)
    settings = ["gan.batch=2", "gan.trained_blocks=2", "gan.frozen_d_layers=1", "workers=0"]
    settings += ["gan.augment=diffaugment", "constraints.directional=1"]
    settings += [f"images={data / 'paintings'}", "gan.features=1", "gan.features_side=48"]
    settings += ["gan.precision=fp32", "realism.every=1", "realism.images=4"]
    settings += ["constraints.encoder=efficientnet", "constraints.perceptual_network=encoder"]
    settings += ["constraints.direction_images=4"]
    recipe = load_recipe(finetune.Recipe, None, settings)
    params = StyleGAN2Params(32, 1 / 16, 64, 2)

    def run() -> None:
        images = stylegan.open_images(recipe.images, Augment(32, 1.0, 1.0), 0, False)
        program = finetune.FinetuneProgram(
            recipe, Generator(params), Discriminator(params), images, World(CPU)
        )
        program.step(0)
        program.step(1)
        program.samples()

    estimated = peak_bytes(lambda: finetune.simulate_step(recipe, params), CPU)
    assert estimated == pytest.approx(measured(run), rel=0.1)
