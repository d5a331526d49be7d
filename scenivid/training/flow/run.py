"""`scenivid train flow`: torchvision's raft_small on synthetic layered motion over open photographs.

RAFT is Teed & Deng 2020; the sequence loss is theirs, weighted so that small motion counts as much
as large: what a video shows from frame to frame is mostly a few pixels.
"""

from __future__ import annotations

import copy
import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from torch import Tensor, nn
from torch.utils.data import default_collate, get_worker_info
from torchvision.models.optical_flow import raft_small
from torchvision.models.optical_flow.raft import CorrBlock
from torchvision.utils import flow_to_image

from scenivid.errors import CheckpointError
from scenivid.motion.raft import max_fields_at_once
from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.training.data.datasets import BatchStream
from scenivid.training.data.images import decode, read_each, scan
from scenivid.training.flow.motion import MotionRecipe, motion_pair
from scenivid.training.recipe import RunSettings, changeable, reducible
from scenivid.training.run.acceleration import MixedPrecision, Precision, compile_if
from scenivid.training.run.distributed import World, open_world
from scenivid.training.run.log import grid
from scenivid.training.run.loop import Progress, train
from scenivid.training.run.program import Stateful, set_learning_rate, update_ema, warmup_then_cosine
from scenivid.weights.torch_file import read_state

_log = logging.getLogger(__name__)
_MAX_GRADIENT_NORM = 1.0


@dataclass(frozen=True)
class Recipe:
    """Settings of one flow training."""

    program: Literal["flow"] = "flow"
    run: RunSettings = RunSettings()
    photos: Path = Path("data/open/photos")
    """Folder of photographs, searched at any depth."""
    motion: MotionRecipe = MotionRecipe()
    start: Path | None = None
    """A torchvision raft_small state dict to start from, .pt or .safetensors; none = from scratch."""
    batch: int = reducible(6)
    updates: int = 6
    """RAFT's flow update iterations per step."""
    gamma: float = 0.8
    """Weight of each iteration relative to the next one."""
    learning_rate: float = 4e-4
    warmup: int = 100
    """Steps of linear warm-up before the cosine decay."""
    weight_decay: float = 1e-5
    ema: float = 0.999
    """Decay of the exponential moving average of the weights, which is what is saved."""
    precision: Precision = "bf16"
    compile: bool = changeable(False)
    """Whether to apply torch.compile to the network."""
    workers: int = changeable(1)


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Train or resume, and write `out`/raft_small.safetensors (fp16, EMA weights).

    Raises:
        DataError: no usable photographs.
        CheckpointError: `recipe.start` doesn't fit raft_small.
    """
    images = load_photos(recipe.photos, recipe.motion)
    world = open_world()
    program = FlowProgram(replace(recipe, workers=0) if dry_run else recipe, images, world)
    count = f"{sum(parameter.numel() for parameter in program.net.parameters()):,}"
    _log.info("raft_small: %s parameters, %d photographs, %d steps", count, len(images), recipe.run.steps)
    weights = out / "raft_small.safetensors"
    if dry_run:
        program.stream.batch(0)
        return weights
    outcome = train(program, recipe, out, recipe.run, minutes=minutes, progress=progress, world=world)
    if world.rank == 0:
        export(program.ema, weights, steps=outcome.step, recipe=recipe)
    return weights


def export(net: nn.Module, path: Path, steps: int, recipe: Recipe) -> None:
    """Write raft_small's weights as fp16 safetensors with a model card in the header."""
    card = ModelCard(
        name="raft-small",
        architecture="raft_small",
        description="Optical flow: torchvision's raft_small, trained on synthetic layered motion.",
        licence="Apache-2.0",
        recipe=f"scenivid train flow, {steps} steps of {recipe.batch} pairs of {recipe.motion.width}x"
        f"{recipe.motion.height}, {recipe.updates} updates"
        + (f", begun from {recipe.start.name}" if recipe.start else ""),
    )
    save_checkpoint(path, net, card, torch.float16)


class FlowProgram:
    """The `Program` that trains raft_small."""

    def __init__(self, recipe: Recipe, images: Sequence[NDArray[np.uint8]], world: World) -> None:
        self.recipe, self.world = recipe, world
        torch.manual_seed(recipe.run.seed)
        self.device = self.world.device
        self.mixed = MixedPrecision(self.device, recipe.precision)
        self.net = raft_small(weights=None, corr_block=_Float32Correlation(num_levels=4, radius=3))
        if recipe.start is not None:
            try:
                self.net.load_state_dict(read_state(recipe.start))
            except RuntimeError as exc:
                raise CheckpointError(
                    f"start: {recipe.start} is not a torchvision raft_small state dict ({exc})"
                ) from exc
        self.net.to(self.device, memory_format=torch.channels_last).train()
        self.ema = copy.deepcopy(self.net).requires_grad_(False)
        compile_if(self.net, recipe.compile)
        self.optimizer = torch.optim.AdamW(
            self.net.parameters(),
            lr=recipe.learning_rate,
            weight_decay=recipe.weight_decay,
            fused=self.device.type == "cuda" or None,
        )
        self._scenes = _SceneDataset(list(images), recipe.motion, recipe.run.seed)
        self.stream = BatchStream({"scene": self._scenes}, recipe.batch, recipe.workers, world)

    def state(self) -> Mapping[str, Stateful]:
        return {"net": self.net, "ema": self.ema, "optimizer": self.optimizer, **self.mixed.state()}

    def step(self, index: int) -> Mapping[str, Tensor | float]:
        """One optimiser step; reports loss, end-point error and the error of zero flow, in pixels."""
        recipe = self.recipe
        rate = recipe.learning_rate * warmup_then_cosine(index, recipe.run.steps, recipe.warmup, floor=0.01)
        set_learning_rate(self.optimizer, rate)
        scenes = self.stream.batch(index)["scene"]
        first, second, flow = (part.to(self.device, non_blocking=True) for part in scenes)
        with self.mixed.cast():
            estimates = estimate_flow(self.net, first, second, recipe.updates)
        loss = sequence_loss([estimate.float() for estimate in estimates], flow, recipe.gamma)
        self.optimizer.zero_grad(set_to_none=True)
        self.mixed.scale(loss).backward()  # type: ignore[no-untyped-call]
        self.mixed.step(self.optimizer, _MAX_GRADIENT_NORM, self.world.average_gradients)
        self.mixed.update()
        update_ema(self.ema, self.net, min(recipe.ema, (1 + index) / (10 + index)))
        error = (estimates[-1].detach().float() - flow).norm(dim=1).mean()
        metrics = {"loss": loss.detach(), "epe": error, "epe_zero": flow.norm(dim=1).mean()}
        return self.world.mean_metrics(metrics) | {"learning_rate": rate}

    def samples(self) -> Tensor | None:
        """Return a grid with rows of first frames, true flow and estimated flow."""
        held_out = replace(self._scenes, seed=-1 - self.recipe.run.seed)
        first, second, flow = default_collate([held_out[i] for i in range(4)])
        self.ema.eval()
        with torch.no_grad():
            estimate = estimate_flow(self.ema, first.to(self.device), second.to(self.device), 12)[-1].cpu()
        return grid([first, flow_to_image(flow) / 255, flow_to_image(estimate) / 255])


def estimate_flow(net: nn.Module, first: Tensor, second: Tensor, updates: int) -> list[Tensor]:
    """Return RAFT's flow after each update, [N, 2, H, W] in pixels, for frames [N, 3, H, W] in [0, 1].

    Large batches are split, which doesn't change the result: raft_small has no batch normalisation.
    """
    count = max_fields_at_once(first)
    pairs = zip(torch.split(first * 2 - 1, count), torch.split(second * 2 - 1, count), strict=True)
    parts = [net(*pair, num_flow_updates=updates) for pair in pairs]
    return [torch.cat(update) for update in zip(*parts, strict=True)]


def sequence_loss(estimates: Sequence[Tensor], flow: Tensor, gamma: float) -> Tensor:
    """Σ_k γ^(K−1−k) · mean over samples of L1_k / (1 + 0.3·|flow|), RAFT's equation 7 made scale-aware.

    Args:
        estimates: K tensors [N, 2, H, W], pixels, from the first iteration to the last.
        flow: [N, 2, H, W], pixels.
    """
    weight = 1 / (1 + 0.3 * flow.norm(dim=1).mean((1, 2)))
    last = len(estimates) - 1
    total = flow.new_zeros(())
    for k, estimate in enumerate(estimates):
        total = total + gamma ** (last - k) * ((estimate - flow).abs().mean((1, 2, 3)) * weight).mean()
    return total


def load_photos(folder: Path, motion: MotionRecipe) -> list[NDArray[np.uint8]]:
    """All photographs below `folder` that are large enough, reduced to about 720 pixels wide.

    Raises:
        DataError: there are none.
    """
    images = []
    for photo in read_each(scan(folder, motion.height), decode):
        image = np.asarray(photo)
        scale = 720 / max(image.shape[:2])
        if scale < 1:
            image = cv2.resize(image, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
        images.append(np.ascontiguousarray(image, np.uint8))
    return images


@dataclass(frozen=True, eq=False)
class _SceneDataset:
    """Two frames [3, H, W] in [0, 1] and their flow [2, H, W] in pixels; item i depends on (seed, i)."""

    images: list[NDArray[np.uint8]]
    motion: MotionRecipe
    seed: int

    def __getitem__(self, index: int) -> list[Tensor]:
        if get_worker_info() is not None:
            cv2.setNumThreads(1)
        pair = motion_pair(self.images, self.motion, np.random.default_rng((self.seed % 2**32, index)))
        return [torch.from_numpy(part).permute(2, 0, 1) for part in pair]


class _Float32Correlation(CorrBlock):  # type: ignore[misc]
    """Correlates in float32, as inference does: sums over all channels can overflow float16."""

    def build_pyramid(self, fmap1: Tensor, fmap2: Tensor) -> None:
        with torch.autocast(fmap1.device.type, enabled=False):
            super().build_pyramid(fmap1.float(), fmap2.float())
