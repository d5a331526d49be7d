"""`--like`: applies the palette and tone of a reference image on top of any style, without training.

Each shot gets one smooth colour map, fitted to its first frame, so nothing can flicker. Only if the colours
change within a shot, as in a fade or a dissolve, is a new map fitted, which the old one approaches slowly.
The map adds hardly any contrast, since flicker would grow with it. Known overlays aren't measured.

Maps work in Oklab. Lightness is matched by quantile. Chroma is matched in three overlapping bands of
lightness quantiles: shadows, midtones and highlights.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.jit.kernels import ease
from scenivid.imaging.letterbox import detect_bars, rgb_luma_sampler
from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.imaging.planes import Grey
from scenivid.imaging.tensors import resize_area
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import working_size
from scenivid.motion.handover import USUAL_INTERVAL_S, Handover
from scenivid.pixels import PlanarImage
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper
from scenivid.video.reading.images.stills import read_image

if TYPE_CHECKING:
    from torch import Tensor

Array = NDArray[Any]
"""An array of float32 or float64."""
LEVELS = 65
"""Number of lightness values, from 0 to 1, at which a `ToneMap` is sampled."""
_QUANTILES = 21
"""Number of lightness quantiles: one for every twentieth of the pixels."""
_BANDS = (1 / 6, 1 / 2, 5 / 6)
"""The quantiles at the centres of shadows, midtones and highlights."""
_SIDE = 160
"""Longer side, in pixels, to which images are downscaled first, which preserves their colours."""
MAX_GAIN = 2.2
"""Largest factor by which contrast may grow; more would amplify noise and flicker."""
_MIN_SLOPE = 0.2
"""Minimum slope of the lightness curve, so that no tones merge."""
_MIN_GAIN = 0.4
"""Minimum factor for the contrast of colours, so that they don't turn grey."""
_REGULARIZER = 6e-5
"""Added to the variance of colours, so that grey images can be mapped too."""
EASE = 16
"""Time constant, in frames, of a map that changes within a shot."""
_REFIT_CHANGE = 0.1
"""Change of the mean colour in Oklab, since the last fit, from which a new map is fitted."""
_REFIT_CHANGE_MOVING = 0.02
"""The same while the map is still moving."""
_BLANK = 0.02
"""Contrast below which a frame is blank, so that no map is fitted to it."""
_LEAST_FOOTAGE = 0.1
"""Share of a frame that its overlays must leave. With less, the whole frame is measured."""
_CELLS = 25
"""Samples along each side of the 3D LUT."""
_MAX_ENERGY = 0.94
"""Largest ratio of a fitted frame's gradient energy after mapping to that before. It leaves a few percent of
headroom for the other frames of the shot."""
_GAIN_RANGE = (0.5, MAX_GAIN)
"""The range in which the `gain` of `map_between` is searched."""
_FIT_SIDE = 384
"""Longer side, in pixels, to which frames are downscaled to fit a map, which preserves their colours."""
_CONVERGED = 2e-4
"""Difference between two maps that is invisible, at which the map stops moving."""
_STRIP = 64 * 1024
"""Approximate number of pixels looked up at a time, so that they stay in the processor's cache."""


@dataclass(frozen=True, eq=False)
class PaletteStats:
    """Colour statistics of one or more images."""

    light: Array
    """Lightness quantiles, from the darkest to the brightest."""
    colour: Array
    """Mean (a, b) of each band of lightness, [3, 2]."""
    covariance: Array
    """Covariance of (a, b) in each band, [3, 2, 2]."""


@dataclass(frozen=True, eq=False)
class ToneMap:
    """A smooth map of colours: L' = curve(L), (a, b)' = shift(L) + matrix(L) · (a, b)."""

    curve: Array
    """[LEVELS], non-decreasing."""
    shift: Array
    """[LEVELS, 2]."""
    matrix: Array
    """[LEVELS, 2, 2]."""

    def toward(self, other: ToneMap, fraction: float) -> ToneMap:
        """Interpolate between this map (0) and another (1)."""
        pairs = [(getattr(self, entry.name), getattr(other, entry.name)) for entry in fields(self)]
        return ToneMap(*(start + fraction * (end - start) for start, end in pairs))


@dataclass(frozen=True, eq=False)
class PaletteState:
    """The state of a `PaletteStylizer` between frames."""

    inner: StyleState
    """The state of the wrapped stylizer."""
    now: ToneMap
    cube: Array
    """The current map, `now`, as a 3D LUT."""
    goal: ToneMap
    seen: Array | None
    """Mean Oklab colour of the frame to which `goal` was fitted, [3]; None before the first fit."""
    handed_over: float = 0.0
    """The share of the map that the next frame replaces with its own, in a transition."""

    @property
    def distance(self) -> float:
        """The distance from the current map to `goal`."""
        now, goal = self.now, self.goal
        return float(np.abs(now.curve - goal.curve).max() + np.abs(now.shift - goal.shift).max())


class PaletteStylizer(StylizerWrapper):
    """Maps the colours of another stylizer's output to a reference palette."""

    def __init__(self, style: Stylizer, palette: PaletteStats, overlays: Sequence[Grey | None] = ()) -> None:
        """`overlays` has a mask of any size for each frame of a call, or is empty if none are known."""
        super().__init__(style)
        self.palette, self.stateless = palette, False
        self._overlays = overlays

    def with_overlays(self, overlays: Sequence[Grey | None]) -> PaletteStylizer:
        """The same stylizer for one call, whose frames have these overlays."""
        return PaletteStylizer(self.stylizer, self.palette, overlays)

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        assert state is None or isinstance(state, PaletteState), "a state of another style"
        stylized, inner = self.stylizer.paint(rgb, cut, None if state is None else state.inner)
        (overlays,) = self._overlays or [None]
        shot = _update(stylized[:3], overlays, cut, state or _initial_state(), self.palette)
        coloured = apply_cube(stylized[:3], shot.cube)
        return np.concatenate([coloured, stylized[3:]]), replace(shot, inner=inner)

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        assert state is None or isinstance(state, PaletteState), "a state of another stylizer"
        with torch.inference_mode():
            inner = None if state is None else state.inner
            stylized, inner = self.stylizer.translate(image, cuts, inner, tile)
            shot, frames = state or _initial_state(), []
            size = working_size(stylized.shape[2], stylized.shape[3], _FIT_SIDE)
            masks = self._overlays or [None] * len(cuts)
            for frame, overlays, cut in zip(torch.split(stylized.float(), 1), masks, cuts, strict=True):
                small = resize_area(frame[:, :3], size)[0].cpu().numpy()
                shot = _update(small, overlays, cut, shot, self.palette)
                cube = torch.from_numpy(shot.cube).to(frame.device)
                position = (frame[:, :3].clamp(0, 1) * 2 - 1).permute(0, 2, 3, 1)[:, None]
                coloured = F.grid_sample(cube, position, align_corners=True)[:, :, 0]
                frames.append(torch.cat([coloured, frame[:, 3:]], 1))
            return torch.cat(frames), replace(shot, inner=inner)


class IdentityStylizer(Stylizer):
    """Changes nothing; for runs that only composite, apply a palette, or get stylized frames elsewhere."""

    card = ModelCard(name="none", architecture="none")
    radius, bytes_per_pixel = 0, 24.0

    def __init__(self, stateless: bool = False) -> None:
        self.stateless = stateless

    def for_size(self, *arguments: object, **keywords: object) -> Stylizer:
        return self

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        return image, None

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        return rgb, None


def read_palette(path: Path) -> PaletteStats:
    """Measure the palette of an image file, without its bars or margins. Raises InputError if unreadable."""
    planes = np.moveaxis(read_image(path), 2, 0)[:3]
    rows, columns = detect_bars(rgb_luma_sampler(planes)).content((planes.shape[1], planes.shape[2]))
    return measure_palette([planes[:, rows, columns] / np.float32(np.iinfo(planes.dtype).max)])


def measure_palette(images: Sequence[Array], overlays: Grey | None = None) -> PaletteStats:
    """Pool the colours of sRGB images, [3, H, W] in [0, 1], outside a mask, and compute their statistics."""
    lab = np.concatenate([_colours(image, overlays) for image in images]).astype(np.float64)
    lab = lab[np.argsort(lab[:, 0], kind="stable")]
    weights = _bands((np.arange(len(lab)) + 0.5) / len(lab))
    total = weights.sum(0)[:, None]
    colour = weights.T @ lab[:, 1:] / total
    deviations = lab[:, None, 1:] - colour
    covariance = np.einsum("pk,pki,pkj->kij", weights, deviations, deviations) / total[..., None]
    indices = np.rint(np.linspace(0, len(lab) - 1, _QUANTILES)).astype(int)
    return PaletteStats(lab[indices, 0], colour, covariance)


def identity_map() -> ToneMap:
    """The map that changes nothing."""
    return ToneMap(np.linspace(0, 1, LEVELS), np.zeros((LEVELS, 2)), np.tile(np.eye(2), (LEVELS, 1, 1)))


def map_between(source: PaletteStats, target: PaletteStats, gain: float = MAX_GAIN) -> ToneMap:
    """Map one palette to another: monotonically in lightness, and by optimal transport in chroma.

    `gain` is the largest factor by which the contrast of either may grow.
    """
    levels = np.linspace(0, 1, LEVELS)
    weights = _bands(np.interp(levels, _strictly_increasing(source.light), np.linspace(0, 1, _QUANTILES)))
    matrices = np.stack(
        [_transport(a, b, gain) for a, b in zip(source.covariance, target.covariance, strict=True)]
    )
    shifts = target.colour - (matrices @ source.colour[..., None])[..., 0]
    matrix = np.einsum("lk,kij->lij", weights, matrices)
    return ToneMap(_curve(source.light, target.light, levels, gain), weights @ shifts, matrix)


def map_colours(rgb: Array, tone: ToneMap) -> Array:
    """Apply a map exactly to sRGB in [0, 1], [3, H, W]."""
    light, a, b = rgb_to_oklab(rgb)
    position = light.clip(0, 1) * (LEVELS - 1)
    below = np.minimum(position, LEVELS - 2).astype(int)
    fraction = (position - below)[..., None]
    table = np.concatenate([tone.curve[:, None], tone.shift, tone.matrix.reshape(LEVELS, 4)], 1)
    values = np.moveaxis(table[below] * (1 - fraction) + table[below + 1] * fraction, -1, 0)
    mapped = values[0], values[1] + values[3] * a + values[4] * b, values[2] + values[5] * a + values[6] * b
    return np.asarray(to_gamut(np.stack(mapped)), np.float32)


def colour_cube(tone: ToneMap) -> Array:
    """Sample a map as a 3D LUT, float32, [1, 3, B, G, R]."""
    side = np.linspace(0, 1, _CELLS, dtype=np.float32)
    blue, green, red = np.meshgrid(side, side, side, indexing="ij")
    mapped = map_colours(np.stack([red, green, blue]).reshape(3, _CELLS, -1), tone)
    return mapped.reshape(1, 3, _CELLS, _CELLS, _CELLS)


def apply_cube(image: PlanarImage, cube: Array) -> PlanarImage:
    """Apply a 3D LUT to [3, H, W] in [0, 1], with trilinear interpolation."""
    lut = np.ascontiguousarray(np.moveaxis(cube[0], 0, 3).reshape(_CELLS * _CELLS, _CELLS, 3))
    out = np.empty(image.shape, np.float32)
    _, height, width = image.shape
    rows = max(1, _STRIP // width)
    for top in range(0, height, rows):
        red, green, blue = image[:, top : top + rows].clip(0, 1) * np.float32(_CELLS - 1)
        below = np.minimum(np.floor(blue), _CELLS - 2)
        position = green + below * _CELLS  # the cube's slices are stacked vertically
        lower = cv2.remap(lut, red, position, cv2.INTER_LINEAR)
        upper = cv2.remap(lut, red, position + _CELLS, cv2.INTER_LINEAR)
        mixed = lower + (blue - below)[..., None] * (upper - lower)
        out[:, top : top + rows] = np.moveaxis(mixed, 2, 0)
    return out


def hand_over_palette(state: StyleState | None, handover: Handover) -> StyleState | None:
    """The state with which to stylize a frame of a transition. That of another stylizer stays as it is."""
    if not isinstance(state, PaletteState):
        return state
    return replace(state, handed_over=handover.light_share(USUAL_INTERVAL_S))


def _update(
    frame: PlanarImage, overlays: Grey | None, cut: bool, shot: PaletteState, palette: PaletteStats
) -> PaletteState:
    """Advance the state by one stylized frame, [3, H, W], and fit a new map if the colours have changed."""
    lab = rgb_to_oklab(_limit_size(frame, 64).clip(0, 1))
    if not bool(np.isfinite(lab).all()):
        return shot
    lab = lab[:, _find_footage(lab, overlays)]
    mean, blank = lab.mean(1), float(lab[0].std()) < _BLANK
    if cut:  # no state may cross a cut, since a worker may start there
        shot = _initial_state()
    seen = shot.seen
    threshold = _REFIT_CHANGE if shot.distance == 0 else _REFIT_CHANGE_MOVING
    share, shot = shot.handed_over, replace(shot, handed_over=0.0)
    if blank or (not share and seen is not None and float(np.linalg.norm(mean - seen)) < threshold):
        return _approach_goal(shot)
    goal = _fit(frame, overlays, palette)
    if cut:
        return PaletteState(None, goal, colour_cube(goal), goal, mean)
    return _approach_goal(replace(shot, goal=goal, seen=mean), max(share, 1 / EASE))


def _fit(frame: PlanarImage, overlays: Grey | None, palette: PaletteStats) -> ToneMap:
    """Fit a map to a stylized frame, with the largest gain that stays within `_MAX_ENERGY`."""
    small = _limit_size(frame.clip(0, 1), _FIT_SIDE)
    source = measure_palette([small], overlays)
    is_footage = _find_footage(small, overlays)
    limit = _MAX_ENERGY * _gradient_energy(small, is_footage)
    low, high = _GAIN_RANGE
    tone = map_between(source, palette, high)
    if _gradient_energy(map_colours(small, tone), is_footage) <= limit:
        return tone
    for _ in range(6):
        middle = (low + high) / 2
        energy = _gradient_energy(map_colours(small, map_between(source, palette, middle)), is_footage)
        low, high = (middle, high) if energy <= limit else (low, middle)
    return map_between(source, palette, low)


def _initial_state() -> PaletteState:
    identity = identity_map()
    return PaletteState(None, identity, colour_cube(identity), identity, None)


def _approach_goal(shot: PaletteState, share: float = 1 / EASE) -> PaletteState:
    """Move the map one frame towards its goal."""
    now, goal = shot.now, shot.goal
    if shot.distance == 0:
        return shot
    now = goal if shot.distance < _CONVERGED else now.toward(goal, share)
    return replace(shot, now=now, cube=colour_cube(now))


def _gradient_energy(image: PlanarImage, is_footage: NDArray[np.bool_]) -> float:
    """Mean squared gradient within the footage, to which warping errors and noise are proportional."""
    across = np.diff(image, axis=2) * (is_footage[:, 1:] & is_footage[:, :-1])
    down = np.diff(image, axis=1) * (is_footage[1:] & is_footage[:-1])
    return float((np.square(across).mean() + np.square(down).mean()) / is_footage.mean())


def _colours(image: Array, overlays: Grey | None) -> Array:
    """The Oklab pixels of a downscaled copy, without the overlays, [P, 3]."""
    lab: Array = rgb_to_oklab(_limit_size(image, _SIDE))
    return lab[:, _find_footage(lab, overlays)].T


def _find_footage(image: Array, overlays: Grey | None) -> NDArray[np.bool_]:
    """The pixels of [3, h, w] that no overlay touches, [h, w]."""
    _, height, width = image.shape
    if overlays is not None:
        is_footage = np.asarray(cv2.resize(overlays, (width, height), interpolation=cv2.INTER_AREA) == 0)
        if is_footage.mean() >= _LEAST_FOOTAGE:
            return is_footage
    return np.ones((height, width), bool)


def _limit_size(image: Array, side: int) -> Array:
    """Downscale [3, H, W] by area averaging to a longer side of at most `side` pixels."""
    height, width = working_size(image.shape[1], image.shape[2], side)
    if (height, width) == image.shape[1:]:
        return image
    small = [cv2.resize(plane, (width, height), interpolation=cv2.INTER_AREA) for plane in image]
    return np.stack(small)


def _bands(quantile: Array) -> Array:
    """Weights of shadows, midtones and highlights for each quantile: [P] to [P, 3]; rows sum to 1."""
    weights = (1 - np.abs(quantile.clip(_BANDS[0], _BANDS[-1])[:, None] - np.array(_BANDS)) * 3).clip(min=0)
    weights = ease(weights)
    bands: Array = weights / weights.sum(1, keepdims=True)
    return bands


def _curve(source: Array, target: Array, levels: Array, gain: float) -> Array:
    """The quantile-matching curve of lightness, with bounded and smoothed slopes, and the target's mean."""
    matched = np.interp(levels, _strictly_increasing(source), target)
    slopes = (np.diff(matched) * (LEVELS - 1)).clip(_MIN_SLOPE, gain)
    inside = (levels[1:] > source[0]) & (levels[:-1] < source[-1])
    slopes = np.where(inside, slopes, min(gain, 1.0))  # outside, there are no such colours
    slopes = np.convolve(np.pad(slopes, 6, mode="edge"), np.ones(13) / 13, mode="valid")
    curve = np.concatenate([[0.0], slopes.cumsum() / (LEVELS - 1)])
    return _shoulder(curve + (target.mean() - np.interp(source, levels, curve).mean()))


def _shoulder(curve: Array, knee: float = 0.06) -> Array:
    """Compress values smoothly into [0, 1] instead of clipping them."""
    low = np.where(curve < knee, knee * np.exp((np.minimum(curve, knee) - knee) / knee), curve)
    high = 1 - knee * np.exp((1 - knee - np.maximum(low, 1 - knee)) / knee)
    return np.where(low > 1 - knee, high, low)


def _transport(source: Array, target: Array, gain: float) -> Array:
    """The linear map of least movement between two Gaussians (Monge–Kantorovich), with bounded gains."""
    regularizer = _REGULARIZER * np.eye(2)
    source, target = source + regularizer, target + regularizer
    root, inverse_root = _power(source, 0.5), _power(source, -0.5)
    values, vectors = np.linalg.eigh(inverse_root @ _power(root @ target @ root, 0.5) @ inverse_root)
    bounded: Array = (vectors * values.clip(_MIN_GAIN, gain)) @ vectors.T
    return bounded


def _power(matrix: Array, power: float) -> Array:
    values, vectors = np.linalg.eigh(matrix)
    result: Array = (vectors * values.clip(min=1e-9) ** power) @ vectors.T
    return result


def _strictly_increasing(values: Array) -> Array:
    """Make a sequence strictly increasing."""
    increasing: Array = np.maximum.accumulate(values) + 1e-5 * np.arange(len(values))
    return increasing
