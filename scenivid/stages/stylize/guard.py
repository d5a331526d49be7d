"""`--guard`: the source is blended back in where the model hallucinates, such as foliage in the sky.

Thumbnails of the source and the stylized frame are compared a few times a second. Sky and vegetation are
recognised without a network: sky is smooth, bright and not green, and vegetation is green and textured. This
works for landscapes in daylight; a region that is neither never counts as an error. The mask rises within a
few frames and falls more slowly, so that it doesn't flicker. It is reset at a cut.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np

from scenivid.imaging.colour import LUMA_709
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import smoothstep
from scenivid.pixels import PlanarImage
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage

CHECK_INTERVAL = 3
"""Frames from one comparison to the next, counted from the start of a shot."""
_SHORT_SIDE = 144
"""Shorter side of the thumbnails, in pixels."""
_WINDOW = 9
"""Side of the neighbourhood whose texture is measured, in pixels of a thumbnail."""
_ERROR_RANGE = 0.35, 0.6
"""Mean disagreement of a neighbourhood at which the mask starts to rise, and at which it is full."""
_RISE = 0.3
"""Fraction of its distance to the last comparison that a rising mask covers in a frame."""
_FALL = 0.1
"""The same for a falling mask."""
_MAX_SOURCE = 0.9
"""Weight of the source where the mask is full, so that a little of the style always remains."""
_EMPTY = 0.02
"""A mask whose maximum is below this is ignored, which saves the blending."""


@dataclass(frozen=True, eq=False)
class GuardState:
    """The guard's state within a shot. The arrays have the size of the thumbnails."""

    seen: Plane
    """The result of the last comparison."""
    mask: Plane
    """`seen`, smoothed over time."""
    age: int
    """Frames since the start of the shot."""


class Guard(Stage):
    """Blend the source into the regions that the model got wrong."""

    name = "guard"
    provides = "guarded"
    needs = ("stylized",)

    def __init__(self, backend: Backend[Any]) -> None:
        self._backend, size = backend, backend.format.inference_size
        scale = min(1.0, _SHORT_SIDE / min(size))
        self._thumbnail_size = max(1, round(size[0] * scale)), max(1, round(size[1] * scale))
        self._state: GuardState | None = None

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        masks: list[Plane | None] = []
        thumbnails: list[tuple[PlanarImage, PlanarImage]] = []
        for index, cut in enumerate(part.cuts):
            self._state = None if cut else self._state
            if index in part.failed:
                masks.append(None)
                continue
            if self._state is None or (self._state.age + 1) % CHECK_INTERVAL == 0:
                thumbnails = thumbnails or self._backend.thumbnails(part, self._thumbnail_size)
                errors = disagreement(*thumbnails[index])
            else:
                errors = self._state.seen
            self._state = update_guard(self._state, errors)
            masks.append(mask_at(self._state, self._backend.format.inference_size))
        done: Part = self._backend.blend_source(part, masks)
        return with_state(done, self)


def update_guard(state: GuardState | None, errors: Plane) -> GuardState:
    """Move the mask one frame towards a result of `disagreement`. A state of None starts a shot."""
    if state is None:
        return GuardState(errors, errors, 0)
    rate = np.where(errors > state.mask, np.float32(_RISE), np.float32(_FALL))
    return GuardState(errors, (state.mask + rate * (errors - state.mask)).astype(np.float32), state.age + 1)


def mask_at(state: GuardState, size: tuple[int, int]) -> Plane | None:
    """The weight of the source at each pixel, [H, W]; None if it is negligible everywhere."""
    if float(state.mask.max()) < _EMPTY:
        return None
    mask = cv2.resize(state.mask, (size[1], size[0]), interpolation=cv2.INTER_LINEAR)
    return np.asarray(mask * np.float32(_MAX_SOURCE), np.float32)


def disagreement(source: PlanarImage, stylized: PlanarImage) -> Plane:
    """Compare two RGB thumbnails, [3, h, w]. Returns 0 (no error, or unknown) to 1 (an error), [h, w].

    Vegetation or strong texture in place of a smooth sky is an error, and so is sky in place of vegetation.
    A style is free to remove texture and to change the palette.
    """
    sky, vegetation, texture = _classify(source)
    new_sky, new_vegetation, new_texture = _classify(stylized)
    busy = smoothstep(new_texture, 0.04, 0.07) * smoothstep(new_texture / (texture + 0.005), 2.0, 3.5)
    errors = np.maximum(sky * np.maximum(new_vegetation, busy), vegetation * new_sky)
    return smoothstep(_local_mean(errors), *_ERROR_RANGE)


def _classify(image: PlanarImage) -> tuple[Plane, Plane, Plane]:
    """Return scores for sky and vegetation, 0 to 1, and the texture: the local mean of the luma gradient."""
    red, green, blue = image
    luma = LUMA_709[0] * red + LUMA_709[1] * green + LUMA_709[2] * blue
    dx, dy = np.diff(luma, axis=1, append=luma[:, -1:]), np.diff(luma, axis=0, append=luma[-1:])
    mean, texture = _local_mean(luma), _local_mean(0.5 * (np.abs(dx) + np.abs(dy)))
    greenness = _local_mean(green - 0.5 * (red + blue), 5) / (0.2 + mean)
    height = np.linspace(1, 0, len(luma), dtype=np.float32)[:, None]
    sky = smoothstep(texture, 0.03, 0.015) * smoothstep(mean, 0.3, 0.42) * smoothstep(greenness, 0.06, 0.02)
    vegetation = smoothstep(greenness, 0.025, 0.07) * smoothstep(texture, 0.008, 0.02)
    return sky * np.clip(0.35 + 1.3 * height, 0, 1), vegetation, texture


def _local_mean(plane: Plane, side: int = _WINDOW) -> Plane:
    return np.asarray(cv2.blur(plane.astype(np.float32), (side, side)), np.float32)
