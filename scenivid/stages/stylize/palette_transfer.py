"""`--like`: applies the palette and tone of a reference image on top of any style, without training.

Each shot gets one smooth colour map, fitted to its first frame, so nothing can flicker. Only if the colours
change within a shot, as in a fade or a dissolve, is a new map fitted, which the old one approaches slowly.
The map adds hardly any contrast, since flicker would grow with it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import TYPE_CHECKING

import cv2
import numpy as np

from scenivid.imaging.letterbox import detect_bars, rgb_luma_sampler
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.imaging.tensors import resize_area
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage
from scenivid.stages.stylize.palette import (
    MAX_GAIN,
    Array,
    PaletteStats,
    ToneMap,
    identity_map,
    limit_size,
    map_between,
    map_colours,
    measure_palette,
)
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper
from scenivid.video.reading.images.stills import read_image

if TYPE_CHECKING:
    from torch import Tensor


EASE = 16
"""Time constant, in frames, of a map that changes within a shot."""
_REFIT_CHANGE = 0.1
"""Change of the mean colour in Oklab, since the last fit, from which a new map is fitted."""
_REFIT_CHANGE_MOVING = 0.02
"""The same while the map is still moving."""
_BLANK = 0.02
"""Contrast below which a frame is blank, so that no map is fitted to it."""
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

    def __post_init__(self) -> None:
        for part in (self, self.now, self.goal):  # states saved by earlier versions hold tensors
            for name in (entry.name for entry in fields(part) if entry.name != "inner"):
                value = getattr(part, name)
                if value is not None and not isinstance(value, ToneMap | np.ndarray):
                    object.__setattr__(part, name, value.cpu().numpy())

    @property
    def distance(self) -> float:
        """The distance from the current map to `goal`."""
        now, goal = self.now, self.goal
        return float(np.abs(now.curve - goal.curve).max() + np.abs(now.shift - goal.shift).max())


class PaletteStylizer(StylizerWrapper):
    """Maps the colours of another stylizer's output to a reference palette."""

    def __init__(self, style: Stylizer, palette: PaletteStats) -> None:
        super().__init__(style)
        self.palette, self.stateless = palette, False

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        assert state is None or isinstance(state, PaletteState), "a state of another style"
        stylized, inner = self.stylizer.paint(rgb, cut, None if state is None else state.inner)
        shot = _update(stylized[:3], cut, state or _initial_state(), self.palette)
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
            for frame, cut in zip(torch.split(stylized.float(), 1), cuts, strict=True):
                small = _limit_tensor_size(frame[:, :3], _FIT_SIDE)[0].cpu().numpy()
                shot = _update(small, cut, shot, self.palette)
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


def _update(frame: PlanarImage, cut: bool, shot: PaletteState, palette: PaletteStats) -> PaletteState:
    """Advance the state by one stylized frame, [3, H, W], and fit a new map if the colours have changed."""
    lab = rgb_to_oklab(limit_size(frame, 64).clip(0, 1))
    mean, blank = lab.mean((1, 2)), float(lab[0].std()) < _BLANK
    if not bool(np.isfinite(mean).all()):
        return shot
    if cut:  # no state may cross a cut, since a worker may start there
        shot = _initial_state()
    seen = shot.seen
    threshold = _REFIT_CHANGE if shot.distance == 0 else _REFIT_CHANGE_MOVING
    if blank or (seen is not None and float(np.linalg.norm(mean - seen)) < threshold):
        return _ease(shot)
    goal = _fit(frame, palette)
    if cut:
        return PaletteState(None, goal, colour_cube(goal), goal, mean)
    return _ease(replace(shot, goal=goal, seen=mean))


def _fit(frame: PlanarImage, palette: PaletteStats) -> ToneMap:
    """Fit a map to a stylized frame, with the largest gain that stays within `_MAX_ENERGY`."""
    small = limit_size(frame.clip(0, 1), _FIT_SIDE)
    source, limit = measure_palette([small]), _MAX_ENERGY * _gradient_energy(small)
    low, high = _GAIN_RANGE
    tone = map_between(source, palette, high)
    if _gradient_energy(map_colours(small, tone)) <= limit:
        return tone
    for _ in range(6):
        middle = (low + high) / 2
        energy = _gradient_energy(map_colours(small, map_between(source, palette, middle)))
        low, high = (middle, high) if energy <= limit else (low, middle)
    return map_between(source, palette, low)


def _initial_state() -> PaletteState:
    identity = identity_map()
    return PaletteState(None, identity, colour_cube(identity), identity, None)


def _ease(shot: PaletteState) -> PaletteState:
    """Move the map one frame towards its goal."""
    now, goal = shot.now, shot.goal
    if shot.distance == 0:
        return shot
    now = goal if shot.distance < _CONVERGED else now.toward(goal, 1 / EASE)
    return replace(shot, now=now, cube=colour_cube(now))


def _limit_tensor_size(image: Tensor, side: int) -> Tensor:
    scale = side / max(image.shape[-2:])
    if scale >= 1:
        return image
    return resize_area(image, [max(1, round(length * scale)) for length in image.shape[-2:]])


def _gradient_energy(image: PlanarImage) -> float:
    """Mean squared gradient, to which warping errors and noise are proportional."""
    return float(np.square(np.diff(image, axis=2)).mean() + np.square(np.diff(image, axis=1)).mean())
