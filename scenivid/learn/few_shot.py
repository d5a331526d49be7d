"""Few-shot training: from a few frames and their paintings, a network learns to paint similar ones.

Crops of a single pair are enough (few-shot patch-based training, Texler et al. 2020): a small network that
sees little of the picture at a time can't memorise it, only learn how each thing in it is painted. It starts
from the embedded style whose results on the frames are nearest to the paintings.
"""

from __future__ import annotations

import copy
import logging
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass

import numpy as np
import torch
from torch import Tensor, nn

from scenivid.ink import DEFAULT_INK, inked
from scenivid.learn.pair import Pair
from scenivid.machine.devices import resolve_device
from scenivid.pixels import Bitmap, pad, to_float, unpad
from scenivid.styles.card import ModelCard
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.legacy.lite.network import Lite
from scenivid.styles.places import earlier_editions
from scenivid.styles.zoo import embedded, find
from scenivid.training.losses.lite import inner, reconstruction
from scenivid.training.run.program import update_ema
from scenivid.training.run.random_state import generator

_log = logging.getLogger(__name__)
Tell = Callable[[float, float], None]
"""Called with the seconds spent and the seconds allowed."""


@dataclass(frozen=True)
class FewShot:
    """Settings of few-shot training."""

    crop: int = 128
    batch: int = 4
    learning_rate: float = 1.5e-3
    ema: float = 0.99
    clip: float = 0.5
    light: float = 0.04
    """Standard deviation of random brightness changes, so that brightness isn't learnt as part of the
    look."""
    noise: float = 0.01
    """Standard deviation of added noise, so that compression artefacts aren't painted."""
    edges: float = 1.0
    """Weight of edges, relative to pixels."""
    sharpness: float = 1.5
    """Weight of being as sharp as the painting, regardless of where its strokes are."""
    settle: float = 0.3
    """Share of the time, at the end, over which the learning rate falls."""
    look_every: int = 100
    """Steps between two checks whether the loss still falls."""
    gain: float = 0.015
    """Relative drop of the loss between two checks, below which the final phase begins."""
    seed: int = 0
    least_steps: int = 10
    """Steps that are taken even if the time is up, as on a busy machine."""


@dataclass(frozen=True, eq=False)
class Start:
    """A style to begin with."""

    name: str
    net: Lite
    ink: float
    card: ModelCard


def start_named(name: str) -> Start | None:
    """A style to start from, at full strength; None if it isn't a lite network."""
    net, card = load_checkpoint(find(name))
    if not isinstance(net, Lite):
        return None
    return Start(name, net.at(1.0).float(), DEFAULT_INK if card.ink is None else card.ink, card)


def nearest_style(pairs: Sequence[Pair]) -> Start:
    """The embedded style whose result on the frames is nearest to the paintings."""
    starts = [
        start for name in (*embedded(), *earlier_editions()) if (start := start_named(name)) is not None
    ]
    return min(starts, key=lambda start: sum(error_of(start.net, start.ink, pair) for pair in pairs[:3]))


def error_of(net: Lite, ink: float, pair: Pair) -> float:
    """Mean absolute difference between what a network paints and the painting, in [0, 1]."""
    return float((painted_by(net, ink, pair) - _tensor([pair.after])).abs().mean())


@torch.no_grad()
def painted_by(net: Lite, ink: float, pair: Pair) -> Tensor:
    """What a network paints of a pair's frame, [1, 3, H, W] in [0, 1]."""
    padded, added = pad(_tensor([pair.before]), Lite.multiple)
    return unpad(inked(net.eval()(padded), ink), added).clamp(0, 1)


def learn_pairs(
    start: Start, pairs: Sequence[Pair], seconds: float, how: FewShot | None = None, tell: Tell | None = None
) -> tuple[Lite, int]:
    """Train until the loss stops falling, or the time is up.

    Args:
        pairs: sides of at least `how.crop`.
        seconds: at most, on the clock, unless `how.least_steps` take longer.

    Returns:
        The network, on the CPU, and how many steps it took.
    """
    how, began, device = how or FewShot(), time.monotonic(), resolve_device("auto")
    net = copy.deepcopy(start.net).to(device).to(memory_format=torch.channels_last)
    net.train().requires_grad_(True)
    kept = copy.deepcopy(net).requires_grad_(False)
    optimizer = torch.optim.AdamW(net.parameters(), how.learning_rate, betas=(0.9, 0.98))
    recent, before = list[Tensor](), float("inf")
    step, settling, end = 0, (1 - how.settle) * seconds, seconds
    while (spent := time.monotonic() - began) < end or (step < how.least_steps and end >= seconds):
        part = min(max(0.0, (spent - settling) / max(end - settling, 1e-6)), step / how.least_steps, 1.0)
        optimizer.param_groups[0]["lr"] = how.learning_rate * min(1.0, (step + 1) / 20) * (1 - 0.97 * part)
        loss = _loss(net, start.ink, pairs, how, step, device)
        optimizer.zero_grad(set_to_none=True)
        loss.backward()  # type: ignore[no-untyped-call]
        nn.utils.clip_grad_norm_(net.parameters(), how.clip)
        optimizer.step()
        step += 1
        update_ema(kept, net, min(how.ema, step / (step + 9)))
        recent.append(loss.detach())
        if len(recent) == how.look_every:
            now = float(torch.stack(recent).mean())
            _log.debug("step %d, %.0f s: loss %.4f", step, spent, now)
            if spent < settling and now > (1 - how.gain) * before:  # nothing gains: settle, and stop
                settling, end = spent, min(seconds, spent * (1 + how.settle))
            recent, before = [], min(now, before)
        if tell is not None:
            tell(spent, max(spent, end))
    return kept.cpu().eval(), step


def _loss(
    net: Lite, ink: float, pairs: Sequence[Pair], how: FewShot, step: int, device: torch.device
) -> Tensor:
    seen, wanted = (side.to(device) for side in _crops(pairs, how, step))
    result = inner(inked(net(seen.contiguous(memory_format=torch.channels_last)), ink))
    terms = reconstruction(result, inner(wanted))
    weights = {"pixel": 1.0, "edges": how.edges, "colour": 0.5, "sharpness": how.sharpness}
    return torch.stack([weight * terms[name] for name, weight in weights.items()]).sum()


def _crops(pairs: Sequence[Pair], how: FewShot, step: int) -> tuple[Tensor, Tensor]:
    """Crops of frames, a little lighter or darker and noisy, and of their paintings."""
    random = generator(how.seed, 51, step)
    sizes = torch.tensor([float(pair.before[..., 0].size) for pair in pairs])
    numbers = torch.multinomial(sizes, how.batch, True, generator=random).tolist()
    places = torch.rand(how.batch, 3, generator=random).tolist()
    before, after = [], []
    for number, (down, right, turn) in zip(numbers, places, strict=True):
        pair = pairs[number]
        top, left = (
            int(part * (side - how.crop + 1))
            for part, side in zip((down, right), pair.before.shape[:2], strict=True)
        )
        area = slice(top, top + how.crop), slice(left, left + how.crop)
        way = 1 if turn < 0.5 else -1
        before.append(pair.before[area][:, ::way])
        after.append(pair.after[area][:, ::way])
    seen = _tensor(before)
    light = 1 + how.light * torch.randn(how.batch, 1, 1, 1, generator=random)
    seen = seen * light + how.noise * torch.randn(seen.shape, generator=random)
    return seen.clamp(0, 1), _tensor(after)


def _tensor(pictures: Sequence[Bitmap]) -> Tensor:
    """[N, 3, H, W] in [0, 1]."""
    return to_float(torch.from_numpy(np.stack(pictures)).permute(0, 3, 1, 2))
