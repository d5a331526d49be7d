"""Every training program on the simulated CUDA device: steps, resuming, and running out of memory."""

from __future__ import annotations

import gc
from contextlib import nullcontext

import pytest
import torch
from PIL import Image
from simulated_cuda.limits import AMPERE
from simulated_cuda.training import TrainingCuda
from small_photos import make_photos
from torchvision.models.optical_flow import raft_small
from toy_translator import TINY

from scenivid.cli import main
from scenivid.machine.nvidia import TURING
from scenivid.training.flow.run import estimate_flow
from scenivid.training.pairs.program import read_manifest
from scenivid.training.pairs.segmenters import DeepLabSegmenter
from scenivid.training.programs import program_of
from scenivid.training.recipe import load_recipe
from scenivid.training.run import distributed
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint
from scenivid.training.run.saved_recipe import differences, to_dict
from scenivid.training.stylegan.discriminator import Discriminator
from scenivid.training.stylegan.network import Generator, StyleGAN2Params
from scenivid.training.stylegan.ops import ModulatedConv2d

GAN = "images=photos gan.batch=2 gan.precision=bf16 gan.augment=ada realism.every=0 workers=0"
RECIPES = {
    "stylegan": f"{GAN} network.size=32 network.channel_multiplier=0.015625 network.style_dim=8"
    " network.mapping_layers=2",
    "finetune": f"{GAN} source=gan.pt gan.trained_blocks=1 gan.frozen_d_layers=1 constraints.patches=2"
    " constraints.encoder=efficientnet constraints.perceptual_network=encoder",
    "pairs": "stylegan.source=gan.pt stylegan.target=gan.pt folder=pairs photo.photos=photos photo.size=32"
    " candidates=8 batch=8 segmenter=clusters selection.false_accept=0.9 selection.min_classes=1",
    "translator": f"{' '.join(TINY)} photos=photos paintings=photos pairs=pairs device=auto precision=bf16",
    "style": "photos=photos teacher=cel images=1 views=1 size=48 crop=48 batch=2 heads=1 adversarial_from=0",
    "lite": "photos=photos network.widths=[16,16,16] network.middle_dilations=[1] pairs.views=1 pairs.size=64"
    " crop=64 batch=2 workers=0",
    "flow": "photos=large motion.height=128 motion.width=128 motion.layers=1 batch=2 updates=2 workers=0",
    "segmenter": 'sources=[{folder="large"}] sizes=[[64,64]] widths=[8,8,8,8,8] batch=2 precision=bf16'
    ' frozen=["block"]',
}
"""Tiny recipes. They ask for bf16, as the presets for GPUs do, which becomes fp16 before Ampere."""


@pytest.fixture(autouse=True)
def inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("scenivid.training.style.run._CALIBRATION_CROPS", 2)
    monkeypatch.setattr("scenivid.training.pairs.program._SHEET_PAIRS", 1)
    for name in ("pairs", "large"):
        (tmp_path / name).mkdir()
    for name, count in (("photos", 2), ("pairs/source", 8), ("pairs/target", 8)):
        make_photos(tmp_path / name, count)
    with Image.open("photos/0.png") as photo:
        large = photo.resize((160, 128))
    large.save("large/0.jpg")
    large.convert("L").point(lambda level: level // 128).save("large/0.png")
    torch.manual_seed(0)
    params = StyleGAN2Params(32, 1 / 64, 8, 2)
    torch.save({"g": Generator(params).state_dict(), "d": Discriminator(params).state_dict()}, "gan.pt")


@pytest.fixture
def out(tmp_path):
    return tmp_path / "out"


def settings_of(program, more=""):
    return f"{RECIPES[program]} run.steps=2 run.sample_every=0 run.tensorboard=false {more}".split()


def train(program, out, more="", **options):
    """Run a program, and return its checkpoint. The loop raises an error if a loss isn't finite."""
    module = program_of(program)
    assert module.run(load_recipe(module.Recipe, None, settings_of(program, more)), out, **options).exists()
    return read_checkpoint(out / CHECKPOINT)


def slow(*values):
    return pytest.param(*values, marks=pytest.mark.slow)


@pytest.mark.parametrize(
    "source",
    ["stylegan", slow("folder"), slow("painter segmenter=none"), slow("redraw segmenter=none")],
)
def test_pairs_are_generated_and_selected(source, out, monkeypatch):
    cuda = TrainingCuda(monkeypatch)
    with cuda.use():
        train("pairs", out, f"pairs={source}")
    assert cuda.memory.peak and len(read_manifest(out)) == 8


def test_deeplab_takes_images_from_the_host(monkeypatch):
    class Network(torch.nn.Conv2d):
        def forward(self, x):
            return {"out": super().forward(x)}

    with TrainingCuda(monkeypatch).use():
        labels, _ = DeepLabSegmenter(Network(3, 4, 1), 8, "cuda").label_pairs(*torch.rand(2, 1, 3, 8, 8))
        assert labels.is_cuda


OPTIONS = {
    "stylegan": "gan.augment=adaptive-diffaugment workers=1",
    "finetune": "realism.every=9 realism.images=2 realism.side=32",
    "translator": "generator=lite lite.brush=2 weights.features=1 features_side=32 weights.perceptual=1"
    " perceptual=efficientnet weights.pair_l1=1 pairs_first=1",
    "lite": "weights.adversarial=1 adversarial_from=0 paintings=photos weights.hdce=1 weights.style_nce=1",
}
"""The optional losses and metrics."""


@pytest.mark.parametrize("program", ["stylegan", "translator", *map(slow, ["flow", "lite"])])
def test_a_program_takes_steps_in_bf16(program, out, monkeypatch):
    cuda = TrainingCuda(monkeypatch, capability=AMPERE)
    with cuda.use():
        checkpoint = train(program, out)
    assert cuda.memory.peak and checkpoint["step"] == 2 and "scaler" not in checkpoint["state"]


@pytest.mark.slow
@pytest.mark.parametrize("program", [name for name in RECIPES if name != "pairs"])
def test_a_program_takes_steps_and_resumes_on_a_gpu_without_bf16(program, out, monkeypatch):
    monkeypatch.setattr("scenivid.training.run.acceleration._INITIAL_LOSS_SCALE", 1.0)  # skips no step
    cuda, options = TrainingCuda(monkeypatch, capability=TURING), OPTIONS.get(program, "")
    with cuda.use():
        assert train(program, out, options, minutes=1e-9)["step"] == 1
        checkpoint = train(program, out, f"{options} run.sample_every=2")
    assert cuda.memory.peak and checkpoint["step"] == 2 and any((out / "samples").iterdir())
    assert program == "style" or checkpoint["state"]["scaler"]["scale"] == 1  # `style` is always fp32


@pytest.mark.slow
def test_a_resumed_run_learns_what_an_uninterrupted_one_does(out, monkeypatch):
    with TrainingCuda(monkeypatch).use():
        train("translator", out / "a", minutes=0)
        resumed, uninterrupted = (train("translator", out / name)["state"]["g"] for name in "ab")
    torch.testing.assert_close(resumed, uninterrupted, rtol=0, atol=0)


@pytest.mark.slow
def test_a_run_moves_between_the_cpu_and_gpus_of_both_precisions(out):
    for step, capability in enumerate((None, TURING, AMPERE, None), 1):
        with (
            pytest.MonkeyPatch.context() as patch,
            TrainingCuda(patch, capability=capability).use() if capability else nullcontext(),
        ):
            checkpoint = train("translator", out, f"run.steps={step}")
        (group,) = checkpoint["state"]["adam_g"]["param_groups"]
        assert checkpoint["step"] == step and bool(group["fused"]) == bool(capability)


def test_the_translator_avoids_a_gpu_that_is_too_old(monkeypatch):
    monkeypatch.setattr(distributed, "why_unusable", lambda index: "it is too old")
    with TrainingCuda(monkeypatch).use():
        assert distributed.open_accelerator("auto").device.type == "cpu"


@pytest.mark.parametrize("style", [0.0, 2000.0])
def test_modulation_stays_in_the_range_of_fp16(style, monkeypatch):
    layer, x, w = ModulatedConv2d(4, 4, 3, 2, upsample=True), 100 * torch.randn(1, 4, 4, 4), torch.zeros(1, 2)
    torch.nn.init.constant_(layer.modulation.bias, style)
    expected = layer(x, w)
    with TrainingCuda(monkeypatch).use(), torch.autocast("cuda", torch.float16):
        result = layer.to("cuda")(x.to("cuda"), w.to("cuda")).float().cpu()
    torch.testing.assert_close(result, expected, rtol=0, atol=0.5)  # of values around 100


def test_a_large_batch_of_flow_stays_within_the_limit_of_cudnn(monkeypatch):
    cuda = TrainingCuda(monkeypatch, shapes_only=True)
    with cuda.use(), torch.no_grad():
        frames = torch.empty(256, 3, 128, 128, device=cuda.device)  # 65,536 blocks of 8 × 8 pixels
        (flow,) = estimate_flow(raft_small().to(cuda.device), frames, frames, 1)
    assert flow.shape == (256, 2, 128, 128)


def fail(capsys, *arguments):
    """Run a command that must run out of memory, and return its last line."""
    with pytest.raises(SystemExit, match="1"):
        main(list(arguments))
    line = capsys.readouterr().err.splitlines()[-1]
    assert "not enough free memory" in line
    return line


def fail_training(capsys, program, more=""):
    return fail(
        capsys, "train", program, "--out=out", *(f"--set={one}" for one in settings_of(program, more))
    )


@pytest.mark.parametrize("program", RECIPES)
def test_a_full_gpu_ends_with_a_setting_that_a_resumed_run_accepts(program, monkeypatch, capsys):
    with TrainingCuda(monkeypatch, capacity=0).use():
        advice = fail_training(capsys, program).partition("--set ")[2]
    recipe, smaller = (
        load_recipe(program_of(program).Recipe, None, settings_of(program, more)) for more in ("", advice)
    )
    assert not differences(smaller, to_dict(recipe)) and differences(recipe, to_dict(smaller))


def test_the_crop_is_named_if_the_batch_is_one(monkeypatch, capsys):
    with TrainingCuda(monkeypatch, capacity=0).use():
        assert "lower augment.size" in fail_training(capsys, "translator", "batch=1")


def test_styles_learn_says_how_to_use_the_cpu(short_learning, own_home, monkeypatch, capsys):
    with TrainingCuda(monkeypatch, capacity=0).use():
        line = fail(capsys, "styles", "learn", "--name=mine", "--pairs", "photos", "photos")
    assert "CUDA_VISIBLE_DEVICES=-1" in line


@pytest.mark.slow
def test_a_run_keeps_its_checkpoint_and_fits_with_the_advised_batch(out, monkeypatch, capsys):
    cuda = TrainingCuda(monkeypatch)
    with cuda.use():
        train("translator", out, "batch=8 run.steps=1")
        saved = (out / CHECKPOINT).read_bytes()
        cuda.memory.capacity = cuda.memory.peak * 3 // 4
        advice = fail_training(capsys, "translator", "batch=8").partition("--set ")[2]
        assert (out / CHECKPOINT).read_bytes() == saved
        gc.collect()  # in place of a new process
        assert train("translator", out, advice)["step"] == 2


def test_pairs_resume_with_a_smaller_batch(out):
    train("pairs", out, "pairs=folder segmenter=none batch=5", minutes=0)
    train("pairs", out, "pairs=folder segmenter=none batch=2")
    assert [record["index"] for record in read_manifest(out)] == list(range(8))
