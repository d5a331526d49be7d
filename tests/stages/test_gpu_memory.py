"""The real defaults at 1080p and 4K on the simulated device, with shapes but no data."""

import re
from dataclasses import replace
from fractions import Fraction
from functools import cache
from pathlib import Path

import av
import numpy as np
import pytest
import torch
from simulated_cuda import SimulatedCuda
from simulated_cuda.memory import buffer_of, tensors_in

import scenivid
from scenivid.engine import build as builder
from scenivid.engine.memory_budget import limit_compositors
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.plan import make_plan
from scenivid.imaging.trees import leaves
from scenivid.motion import raft
from scenivid.motion.handover import Handover
from scenivid.pixels import Clip
from scenivid.stages.batches import Batch
from scenivid.stages.formats import FrameFormat
from scenivid.styles.stylizer import make_stylizer
from scenivid.styles.translator.network import Translator

GB = 2**30
RESERVED = GB
"""What the driver, CUDA's context and the desktop take of a card."""
HD = (1080, 1920)
UHD = (2160, 3840)
CARDS = {1080: 4 * GB, 2160: 8 * GB}
"""The card that each shorter side must fit."""
CAPABILITIES = {"fp16": (7, 5), "bf16": (8, 6)}
DEFAULT = scenivid.StylizeSettings().style


@pytest.fixture(autouse=True)
def untrained_raft(monkeypatch):
    """Shapes need no weights, and every update after the second repeats it."""

    def load(name, device, *_, **__):
        return raft.Raft(name, raft._build(name).eval().requires_grad_(False).to(device))

    monkeypatch.setattr(raft, "load_raft", load)
    monkeypatch.setattr(raft, "_UPDATES", 2)
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")


def choose_style(style, device):
    """The settings and the stylizer for a built-in style or for "translator"."""
    if style != "translator":
        return scenivid.StylizeSettings(style=style), None
    card = scenivid.ModelCard(name=style, architecture=style)
    return scenivid.StylizeSettings("aozora"), make_stylizer(Translator(), card, device, "auto", smoothing=4)


def held_bytes(batch):
    tensors = tensors_in([*batch.tensors(), *leaves(batch.stage_states)])
    return sum(buffer.size for buffer in set(map(buffer_of, tensors)))


def build_chain(monkeypatch, cuda, style, size):
    plans = []
    monkeypatch.setattr(builder, "make_plan", lambda *facts: plans.append(make_plan(*facts)) or plans[-1])
    settings, model = choose_style(style, cuda.device)
    chain = builder.build(
        builder.Request(settings, size, cuda.device, np.uint16, model, model_cache=ModelCache())
    )
    return plans[0], chain


def worst_case(monkeypatch, style, size, card):
    """The plan, and the bytes of a 16-bit run if every stage is at its peak while all queues are full."""
    cuda = SimulatedCuda(monkeypatch, card - RESERVED, shapes_only=True)
    with cuda.use():
        plan, chain = build_chain(monkeypatch, cuda, style, size)
        weights, count = cuda.memory.live, chain.batch
        on_device = [stage for stage in chain.stages if stage.name != "composite"]
        for first in (0, count):  # the second batch has a history
            times = tuple(Fraction(first + index, 25) for index in range(count))
            source = Clip(np.zeros((count, 3, *size), np.uint16), times)
            batch = Batch(source, first, cuts=(False,) * count, handovers=(Handover(),) * count)
            total = weights
            for stage in on_device:
                cuda.memory.reset_peak()
                before = cuda.memory.live
                result = stage(batch)
                batch = replace(result, stage_states=(*result.stage_states, stage.state()))
                total += cuda.memory.peak - before + chain.queue_depth * held_bytes(batch)
    return plan, total + held_bytes(batch)


def test_the_default_at_4k_fits_8_gb(monkeypatch):
    plan, needed = worst_case(monkeypatch, DEFAULT, UHD, 8 * GB)
    assert needed <= plan.memory.for_batch(plan.batch) <= (8 * GB - RESERVED) / 2


def test_fewer_effects_are_drawn_at_once_on_a_small_card():
    limits = [
        limit_compositors(FrameFormat(size, (540, 960)), free * GB) for size in (HD, UHD) for free in (3, 23)
    ]
    assert limits == [1, 14, 1, 3]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("style", "size", "card"),
    [
        *((style, HD, CARDS[1080]) for style in ("aozora", "cel", "gouache", "ink", "anime")),
        ("anime", UHD, CARDS[2160]),
        ("anime", HD, 12 * GB),
        ("translator", UHD, 80 * GB),
    ],
)
def test_the_estimate_is_a_close_upper_bound(monkeypatch, style, size, card):
    """The other built-in styles add only effects, whose memory is limited apart from this estimate."""
    plan, needed = worst_case(monkeypatch, style, size, card)
    assert needed <= plan.memory.for_batch(plan.batch) <= min(2 * needed, card - RESERVED)


def test_raft_stays_within_the_limits_of_cudnn_on_square_frames(monkeypatch):
    pairs, side = 16, raft.Raft.long_side
    cuda = SimulatedCuda(monkeypatch, shapes_only=True)
    with cuda.use():
        frames = torch.empty(pairs, 3, side, side, device=cuda.device)
        assert raft.load_raft("raft-small", cuda.device)(frames, frames).shape == (pairs, 2, side, side)


@pytest.fixture(scope="module")
def grey_video(tmp_path_factory):
    @cache
    def write(size):
        path = tmp_path_factory.mktemp("grey") / "in.mp4"
        with av.open(str(path), "w") as file:
            stream = file.add_stream("libx264", rate=25, options={"preset": "ultrafast"})
            stream.codec_context.height, stream.codec_context.width = size
            planes = np.full((size[0] * 3 // 2, size[1]), 128, np.uint8)
            for _ in range(2):
                file.mux(stream.encode(av.VideoFrame.from_ndarray(planes, "yuv420p")))
            file.mux(stream.encode())
        return path

    return write


@pytest.mark.slow
@pytest.mark.parametrize(
    ("style", "size", "precision", "flow"),
    [
        ("aozora", (1080, 1920), "fp16", "raft-small"),
        ("aozora", (3840, 2160), "bf16", "raft-large"),
        (DEFAULT, (1080, 1080), "bf16", "raft-large"),
        ("anime", (2160, 3840), "bf16", "raft-large"),
        ("anime", (1920, 1080), "fp16", "raft-large"),
        ("anime", (1080, 1080), "bf16", "raft-small"),
        ("translator", (1080, 1920), "bf16", "raft-large"),
        ("translator", (1920, 1080), "bf16", "raft-small"),
        ("translator", (2160, 2160), "fp16", "raft-small"),
    ],
)
def test_stylize_fits_a_small_card(monkeypatch, tmp_path, grey_video, style, size, precision, flow):
    """The cases cover every pair of a style, a shape, a shorter side, a precision and a flow."""
    cuda = SimulatedCuda(monkeypatch, CARDS[min(size)] - RESERVED, CAPABILITIES[precision], shapes_only=True)
    with cuda.use():
        settings, model = choose_style(style, cuda.device)
        options = {"stylizer": model, "flow": flow, "preset": "ultrafast", "encoder": "cpu"}
        report = scenivid.stylize(grey_video(size), tmp_path / "out.mp4", settings, **options)
    used = report.settings
    assert (report.frames, used["device"], used["precision"], used["flow"]) == (2, "cuda", precision, flow)
    assert used["decoder"].startswith("decord")
    assert not any("memory" in note for note in report.notes)


@pytest.mark.slow
@pytest.mark.parametrize("style", ["scene", "anime", "ink", "aozora", "translator"])
def test_the_manual_gives_the_estimate(monkeypatch, style):
    manual = (Path(__file__).parents[2] / "docs" / "installation.md").read_text("utf-8")
    row = re.search(rf"^\| [^|]*{style}[^|]*\| (\d.*) \|$", manual, re.MULTILINE)[1]
    cuda = SimulatedCuda(monkeypatch, shapes_only=True)
    with cuda.use():
        estimates = [build_chain(monkeypatch, cuda, style, size)[0].memory for size in (HD, UHD)]
    assert row == " | ".join(f"{one.for_batch(1) / GB:.1f} + {one.per_frame / GB:.1f}" for one in estimates)
