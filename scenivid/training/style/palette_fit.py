"""Fits the LUT that gives a finished drawing the palette of example images.

The LUT follows deflickering, so its slope multiplies whatever drift the drawing has left. Many mappings give
the same palette, and that of optimal transport is steep; flattening it afterwards mixes the palette to grey.
The palette is therefore fitted by gradient descent, with the predicted drift as a constraint.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from math import exp

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.styles.pyramid.lut import LutModule
from scenivid.training.style import palette_losses as losses
from scenivid.training.style.colour_statistics import tint
from scenivid.training.style.filters import Array
from scenivid.training.style.palette_samples import ColourBatch, ColourSampler

_STEPS = 200
_LEARNING_RATES = {3: 0.02, 5: 0.015, 9: 0.01}
"""By the nodes on each axis of the lattices whose sum is the LUT. Coarse ones move the unseen colours too."""
_SIDE = max(_LEARNING_RATES)
_IDENTITY_LUT = torch.from_numpy(np.indices((_SIDE,) * 3, np.float32)).flip(0)[None] / (_SIDE - 1)
_NODES = _IDENTITY_LUT.movedim(1, -1)
_NODES_OKLAB = losses.to_oklab(_NODES)
_DIRECTIONS = 12
"""Of the sliced distance, in each step."""
_WEIGHTS = {
    "distribution": 2.6,
    "accent": 1.2,
    "teacher": 1.0,
    "nearest": 0.55,
    "tone": 1.6,
    "hue": 10.0,
    "vivid": 30.0,
    "green": 4.0,
    "white": 0.6,
    "line": 0.3,
    "shade": 0.15,
    "contrast": 0.8,
    "skin": 120.0,
    "curvature": 0.45,
    "gamut": 3.0,
}
_MAX_DRIFT = 0.9
"""Limit of `predict_drift`. A higher one gives a more vivid palette."""
_INITIAL_MULTIPLIER = 0.02
"""The Lagrange multiplier of that limit. It ends near this value for most examples."""
_MULTIPLIER_RATE = 0.15
"""Largest change of its logarithm in one step."""


def fit_palette(
    drawings: Sequence[Array],
    examples: Sequence[Array],
    *,
    targets: Sequence[Array] | None = None,
    line: Array | None = None,
    skin: float = 1.0,
    seed: int = 0,
    limits_drift: bool = True,
) -> LutModule:
    """Return a LUT that gives drawings the palette of the examples of similar brightness.

    Args:
        drawings, examples: sRGB in [0, 1], [3, h, w].
        targets: a teacher's result for each drawing, at the same size. They then decide each colour, which
            the examples only pull towards the nearest of theirs.
        line: the colour of the examples' outlines, [3, 1, 1], which the darkest tones take.
        skin: how far skin tones are protected, 0..1. In a monochrome style only their lightness is.
        limits_drift: whether to keep the factor by which the LUT multiplies drift below `_MAX_DRIFT`.
    """
    random = np.random.default_rng(seed)
    sampler = ColourSampler(drawings, examples, targets, random)
    line_lab = None if line is None else losses.to_oklab(torch.from_numpy(line))
    levels = {side: torch.zeros(1, 3, side, side, side, requires_grad=True) for side in _LEARNING_RATES}
    optimizer = torch.optim.Adam([{"params": levels[side], "lr": _LEARNING_RATES[side]} for side in levels])
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1.0, 0.0, _STEPS)
    multiplier = _INITIAL_MULTIPLIER
    for _ in range(_STEPS):
        lut = _sum_levels(list(levels.values()))
        terms, predict_drift = _evaluate(lut, sampler.sample(), line_lab, skin, sampler.colourfulness, random)
        loss = sum((_WEIGHTS[name] * terms[name] for name in terms), lut.new_zeros(()))
        if limits_drift:
            drift = predict_drift()
            loss = multiplier * drift + loss
            multiplier *= exp(_MULTIPLIER_RATE * min(drift.item() - _MAX_DRIFT, 1))
        optimizer.zero_grad()
        torch.autograd.backward(loss)
        optimizer.step()
        schedule.step()
    lab = rgb_to_oklab(_sum_levels(list(levels.values())).detach().clamp(0, 1).reshape(3, 1, -1).numpy())
    # The fit leaves traces of rare colours, which a monochrome style can't have.
    lab[1:] += (1 - sampler.colourfulness) * (tint(sampler.example_oklab, lab[0]) - lab[1:])
    return LutModule.of(to_gamut(lab).T.reshape(_SIDE, _SIDE, _SIDE, 3))


def _evaluate(
    lut: Tensor,
    batch: ColourBatch,
    line: Tensor | None,
    skin: float,
    colourfulness: float,
    random: np.random.Generator,
) -> tuple[dict[str, Tensor], Callable[[], Tensor]]:
    """Return the losses by their names in `_WEIGHTS`, and a function that predicts the drift."""
    excess = lut - lut.clamp(0, 1)
    grade = partial(_look_up, lut - excess.detach())  # a clipped node keeps its gradient
    outputs = grade(batch.inputs)
    gains = losses.contrast_gains(batch.inputs, outputs)
    before, after = losses.to_oklab(batch.inputs), losses.to_oklab(outputs)
    skins = losses.to_oklab(batch.skin), losses.to_oklab(grade(batch.skin))
    steady = grade(batch.drifting)
    terms = _palette_terms(before, after, batch, random) | {
        "tone": F.mse_loss(after[:, 0], before[:, 0]),
        "hue": colourfulness * losses.hue_loss(before, after),
        "vivid": colourfulness * losses.vivid_loss(_NODES_OKLAB, losses.to_oklab(grade(_NODES))),
        "green": colourfulness * losses.green_loss(before, after),
        "white": losses.white_loss(grade),
        "line": losses.line_loss(before, after, line),
        "shade": losses.shade_loss(grade, batch.drifting, steady),
        "contrast": (1 - gains).relu().square().mean(),
        "skin": skin * (losses.skin_tone_loss(*skins) + colourfulness * losses.skin_warmth_loss(*skins)),
        "curvature": torch.stack([lut.diff(2, axis).square().mean() for axis in (2, 3, 4)]).sum(),
        "gamut": excess.square().mean(),
    }

    def predict_drift() -> Tensor:
        drifted = grade(batch.drifting + batch.changes)
        return losses.predict_drift(batch.changes, drifted - steady, gains)

    return terms, predict_drift


def _palette_terms(
    before: Tensor, after: Tensor, batch: ColourBatch, random: np.random.Generator
) -> dict[str, Tensor]:
    """The losses that move the inputs, given in Oklab before and after the grade, towards the palette."""
    examples = losses.to_oklab(batch.examples)
    features, palette = losses.palette_features(after), losses.palette_features(examples)
    terms = {
        "nearest": losses.nearest_distance(features, palette),
        "accent": losses.accent_loss(before, after, examples),
    }
    if batch.targets is None:
        directions = torch.from_numpy(random.standard_normal((_DIRECTIONS, features.shape[1]), np.float32))
        return terms | {"distribution": losses.sliced_distance(features, palette, directions)}
    targets = losses.palette_features(losses.to_oklab(batch.targets))
    return terms | {"teacher": losses.mean_distance(features[: len(targets)], targets)}


def _sum_levels(levels: Sequence[Tensor]) -> Tensor:
    """Add lattices of changes to the identity LUT. All are [1, 3, blue, green, red]."""
    lut = _IDENTITY_LUT
    for level in levels:
        lut = lut + F.interpolate(level, _SIDE, mode="trilinear", align_corners=True)
    return lut


def _look_up(lut: Tensor, rgb: Tensor) -> Tensor:
    """Map sRGB colours, [..., 3], through a result of `_sum_levels`."""
    grid = (2 * rgb - 1).reshape(1, 1, 1, -1, 3)
    mapped = F.grid_sample(lut, grid, padding_mode="border", align_corners=True)
    return mapped.reshape(3, -1).T.reshape(rgb.shape)
