"""Instant looks: the palette and tone of a picture on top of any style, without training.

Each shot gets one smooth map of colours, chosen at its first frame, so nothing can flicker. Only if the
picture changes within a shot (a fade, a dissolve) is a new map chosen, and the old one moves there slowly.
The map adds hardly any contrast to the painting, since flicker would grow with it.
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
    MOST_GAIN,
    Array,
    PaletteStats,
    ToneMap,
    identity_map,
    map_between,
    map_colours,
    measure_palette,
    reduced,
)
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper
from scenivid.video.reading.images.stills import read_image

if TYPE_CHECKING:
    from torch import Tensor


EASE = 16
"""Time constant, in frames, of a map that changes within a shot."""
_TURNED = 0.1
"""Change of the mean colour, in Oklab, since the shot began, from which a new map is chosen."""
_TURNING = 0.02
"""The same while the map still moves."""
_BLANK = 0.02
"""Contrast below which a frame is blank, and no map is chosen from it."""
_CELLS = 25
"""Samples along each side of the colour cube."""
_KEPT = 0.94
"""Gradient energy that the first frame may have after mapping, relative to before: a few hundredths are left
for the other frames of the shot."""
_GAIN = (0.5, MOST_GAIN)
"""Bounds of the bound on the growth of contrast."""
_LOOK_SIDE = 384
"""Longer side, in pixels, to which frames are shrunk to choose a map: colours survive it."""
_NEAR = 2e-4
"""Difference of two maps that is invisible: the map then stops moving."""
_STRIP = 64 * 1024
"""Pixels looked up at a time, about, so that they stay in the processor's cache."""


@dataclass(frozen=True, eq=False)
class PaletteState:
    """What is carried from frame to frame."""

    inner: StyleState
    """The style's own."""
    now: ToneMap
    cube: Array
    """`now` as a cube of colours."""
    goal: ToneMap
    seen: Array | None
    """Mean colour of the picture that decided, [3]; None while there was none."""

    def __post_init__(self) -> None:
        for part in (self, self.now, self.goal):  # what runs of earlier versions left holds tensors
            for name in (entry.name for entry in fields(part) if entry.name != "inner"):
                value = getattr(part, name)
                if value is not None and not isinstance(value, ToneMap | np.ndarray):
                    object.__setattr__(part, name, value.cpu().numpy())

    @property
    def left(self) -> float:
        """How far the map has to go."""
        now, goal = self.now, self.goal
        return float(np.abs(now.curve - goal.curve).max() + np.abs(now.shift - goal.shift).max())


class PaletteStylizer(StylizerWrapper):
    """A stylizer whose pictures take the palette and tone of another picture."""

    def __init__(self, style: Stylizer, palette: PaletteStats) -> None:
        super().__init__(style)
        self.palette, self.stateless = palette, False

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        assert state is None or isinstance(state, PaletteState), "a state of another style"
        painted, inner = self.stylizer.paint(rgb, cut, None if state is None else state.inner)
        shot = _looked_at(painted[:3], cut, state or _beginning(), self.palette)
        coloured = apply_cube(painted[:3], shot.cube)
        return np.concatenate([coloured, painted[3:]]), replace(shot, inner=inner)

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        assert state is None or isinstance(state, PaletteState), "a state of another stylizer"
        with torch.inference_mode():
            inner = None if state is None else state.inner
            painted, inner = self.stylizer.translate(image, cuts, inner, tile)
            shot, frames = state or _beginning(), []
            for frame, cut in zip(torch.split(painted.float(), 1), cuts, strict=True):
                small = _reduced(frame[:, :3], _LOOK_SIDE)[0].cpu().numpy()
                shot = _looked_at(small, cut, shot, self.palette)
                cube = torch.from_numpy(shot.cube).to(frame.device)
                place = (frame[:, :3].clamp(0, 1) * 2 - 1).permute(0, 2, 3, 1)[:, None]
                coloured = F.grid_sample(cube, place, align_corners=True)[:, :, 0]
                frames.append(torch.cat([coloured, frame[:, 3:]], 1))
            return torch.cat(frames), replace(shot, inner=inner)


class IdentityStylizer(Stylizer):
    """The style that changes nothing, for runs that only composite, take a palette or read paintings."""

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


def read_palette(picture: Path) -> PaletteStats:
    """The palette of a picture in a file, without its bars or margins.

    Raises:
        InputError: it can't be read.
    """
    planes = np.moveaxis(read_image(picture), 2, 0)[:3]
    rows, columns = detect_bars(rgb_luma_sampler(planes)).content((planes.shape[1], planes.shape[2]))
    return measure_palette([planes[:, rows, columns] / np.float32(np.iinfo(planes.dtype).max)])


def colour_cube(tone: ToneMap) -> Array:
    """A map at evenly spaced colours, float32, [1, 3, B, G, R]."""
    side = np.linspace(0, 1, _CELLS, dtype=np.float32)
    blue, green, red = np.meshgrid(side, side, side, indexing="ij")
    mapped = map_colours(np.stack([red, green, blue]).reshape(3, _CELLS, -1), tone)
    return mapped.reshape(1, 3, _CELLS, _CELLS, _CELLS)


def apply_cube(image: PlanarImage, cube: Array) -> PlanarImage:
    """Colours of [3, H, W] in [0, 1], looked up between the cube's, linearly."""
    table = np.ascontiguousarray(np.moveaxis(cube[0], 0, 3).reshape(_CELLS * _CELLS, _CELLS, 3))
    found = np.empty(image.shape, np.float32)
    _, height, width = image.shape
    rows = max(1, _STRIP // width)
    for top in range(0, height, rows):
        red, green, blue = image[:, top : top + rows].clip(0, 1) * np.float32(_CELLS - 1)
        below = np.minimum(np.floor(blue), _CELLS - 2)
        place = green + below * _CELLS  # the slices of the cube lie one below the other
        one = cv2.remap(table, red, place, cv2.INTER_LINEAR)
        other = cv2.remap(table, red, place + _CELLS, cv2.INTER_LINEAR)
        mixed = one + (blue - below)[..., None] * (other - one)
        found[:, top : top + rows] = np.moveaxis(mixed, 2, 0)
    return found


def _looked_at(frame: PlanarImage, cut: bool, shot: PaletteState, palette: PaletteStats) -> PaletteState:
    """The map for a painted frame, [3, H, W]: the shot's, or on its way to another."""
    lab = rgb_to_oklab(reduced(frame, 64).clip(0, 1))
    mean, blank = lab.mean((1, 2)), float(lab[0].std()) < _BLANK
    if not bool(np.isfinite(mean).all()):
        return shot
    if cut:  # nothing is remembered across a cut: a run may begin there
        shot = _beginning()
    seen = shot.seen
    turned = _TURNED if shot.left == 0 else _TURNING
    if blank or (seen is not None and float(np.linalg.norm(mean - seen)) < turned):
        return _eased(shot)
    goal = _decided(frame, palette)
    if cut:
        return PaletteState(None, goal, colour_cube(goal), goal, mean)
    return _eased(replace(shot, goal=goal, seen=mean))


def _decided(frame: PlanarImage, palette: PaletteStats) -> ToneMap:
    """The map from a painted picture's palette: as much contrast as its gradients may keep."""
    small = reduced(frame.clip(0, 1), _LOOK_SIDE)
    own, most = measure_palette([small]), _KEPT * _steepness(small)
    low, high = _GAIN
    tone = map_between(own, palette, high)
    if _steepness(map_colours(small, tone)) <= most:
        return tone
    for _ in range(6):
        middle = (low + high) / 2
        steep = _steepness(map_colours(small, map_between(own, palette, middle)))
        low, high = (middle, high) if steep <= most else (low, middle)
    return map_between(own, palette, low)


def _beginning() -> PaletteState:
    flat = identity_map()
    return PaletteState(None, flat, colour_cube(flat), flat, None)


def _eased(shot: PaletteState) -> PaletteState:
    """A step on the way to the goal; the last one arrives."""
    now, goal = shot.now, shot.goal
    if shot.left == 0:
        return shot
    now = goal if shot.left < _NEAR else now.toward(goal, 1 / EASE)
    return replace(shot, now=now, cube=colour_cube(now))


def _reduced(image: Tensor, side: int) -> Tensor:
    scale = side / max(image.shape[-2:])
    if scale >= 1:
        return image
    return resize_area(image, [max(1, round(length * scale)) for length in image.shape[-2:]])


def _steepness(image: PlanarImage) -> float:
    """Mean squared gradient: errors of warping and noise grow and shrink with it."""
    return float(np.square(np.diff(image, axis=2)).mean() + np.square(np.diff(image, axis=1)).mean())
