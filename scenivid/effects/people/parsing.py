"""Where the people of a frame are, and which part of them each pixel shows.

The parser looks at the whole frame to find people, then at a crop around each. Its probabilities are kept on
one grid that covers everyone, and are filtered along the optical flow. Positions are in square pixels.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import combinations

import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.geometry import Array, View, compose, invert, warp_affine
from scenivid.effects.people.history import Warp, filter_into
from scenivid.imaging.filters import fast_blur, gradient, ramps, square
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import halve, resize
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.people_parser import BACKGROUND, CLOTHES, GLASSES

Parser = Callable[[Array], Array]
"""From RGB, [h, w, 3], to the probabilities of `people_parser`'s classes, [7, h/2, w/2]."""

_LARGE_INPUTS = (320, 320), (384, 256), (224, 384), (480, 192)
_SMALL_INPUTS = (192, 192), (288, 128)
"""Heights and widths for the parser. Each is compiled and kept, so there are few."""
_GRID_AREA, _MOST_CROPS, _MOST_FIGURES = 140_000, 4, 24  # these bound the work per frame
_MIN_HEIGHT, _MIN_AREA = 0.1, 12  # of a figure: a fraction of the frame's shorter side; pixels of the grid
_SEARCH_INTERVAL = 6, 12  # frames between two searches of the whole frame, without and with people in view
_TOLERATED = 0.3, 0.12, 0.07, 0.04
"""The mean `_change` of the figures up to which a frame is not observed, by the frames skipped before it."""
_SLOWEST = 0.12  # weight of an observation where the image has not changed
_FADE, _CLEAR, _ROUNDING = 0.25, 0.01, 0.4  # opacity per frame; what counts as none; in steps of the fade
_TRACE, _JOINED, _FOUND = 0.1, 0.35, 0.45  # probabilities at which a figure is followed, connected and found
_SURE, _SURE_OF_CLOTHES, _SURE_OF_LIMB, _ALL_CLOTHES, _LIMB = 0.86, 0.93, 0.8, 0.97, 0.05  # see `_opacity`
_KNOWN_BONUS, _KNOWN_HEIGHT = 0.14, 0.3  # hysteresis of a shown figure's certainty and height
_WHOLE_FRAME, _SAME_FIGURE, _GRID_FITS, _CROP_FITS = 0.75, 0.6, 0.995, 0.97  # shares of a box's area
_GRID_WASTE, _CROP_WASTE, _MERGE_WASTE, _GRID_ZOOM = 1.8, 1.4, 1.05, (0.9, 1.25)  # tolerated ratios
_MARGIN, _GRID_MARGIN, _LEAST_MARGIN = 0.1, 0.06, 0.01  # of a box's side, and of the frame's
_FULL_LENGTH, _LARGE_SHARE, _LARGE_AREA = 1.8, 0.4, 150**2  # which figures get a second and a large crop
_SAME_EXPOSURE, _BLACK, _NOISE_FLOOR, _MISALIGNED_PX = 0.025, 0.01, 0.35, 0.25  # what `_change` overlooks
_CHANGE, _REVISED, _REVISED_WEIGHT = (0.02, 0.09), (0.45, 0.9), 0.7  # ramps of luma and of probability
_ALIASING, _FINE, _COARSE = 0.55, 0.8, 1.5  # standard deviations of blurs, in pixels
_EDGE_TRUST, _ABSENT, _NO_COLOUR, _OTHER_COLOUR, _COLOUR_GAIN = 0.05, 0.3, 0.7, 0.1, 100  # see `_snap`


@dataclass(frozen=True, eq=False)
class Parts:
    """The people as they were last observed, and how they have moved since. Images are float32 on `grid`."""

    grid: View
    probabilities: Array
    """The probability of each of the parser's classes, [7, h, w]."""
    luma: Array
    """The source, filtered like `probabilities`. Where it differs from a new frame, the history is stale."""
    opacity: Array
    """1 on and around figures that are surely people, and less while they fade in or out."""
    crops: tuple[View, ...]
    """The regions of the frame that were given to the parser."""
    observations: int = 1
    skipped: int = 0
    """Frames since the observation."""
    warp: Warp | None = None
    """From the current frame to the observed one; None if they are the same."""

    @cached_property
    def person(self) -> Array:
        """The probability of any part of a person."""
        return np.asarray(1 - self.probabilities[BACKGROUND])

    @cached_property
    def fading(self) -> bool:
        """Whether a figure is fading in or out."""
        return bool(cv.inRange(self.opacity, _CLEAR, 1 - _CLEAR)[self.person > 0.5].any())

    @property
    def current_grid(self) -> View:
        """The grid of `current`."""
        return self.grid if self.warp is None else self.warp.grid

    def current(self, plane: Array) -> Array:
        """A plane of the observed frame, moved onto the current one."""
        return plane if self.warp is None else self.warp.fetch(plane)


def parse(
    parser: Parser, source: Canvas, motion: PlaneMotion | None, before: Parts | None, frames: int
) -> Parts | None:
    """The people in a frame that is `frames` frames into its shot; None if there are none.

    The parser runs only when the flow no longer explains the frame, and at least in every fifth frame.

    Args:
        source: the frame, with square pixels.
        motion: as in `Scene`.
    """
    frame = np.array([0, 0, *source.size[::-1]], float)
    boxes, new = [], []
    if before is not None:
        boxes = _boxes(before.current_grid, before.current(before.person * before.opacity)[::2, ::2] > _TRACE)
    searched = before is not None and any(
        _area(crop.extent) > _WHOLE_FRAME * _area(frame) for crop in before.crops
    )
    if frames % _SEARCH_INTERVAL[before is not None] == 0 and not searched:
        new = [
            box
            for box in _search(parser, source)
            if not any(_overlap(box, one) > _SAME_FIGURE for one in boxes)
        ]
    if not (boxes := [_padded(box, frame, _MARGIN) for box in boxes + new]):
        return None
    grid = _grid(_union(boxes), frame, before.current_grid if before else None)
    luma = grid.read_luma(source)
    if before is None:
        crops = _crops(boxes, frame, ())
        seen = _observe(parser, source, crops, grid)
        if frames == 0:  # Photographs have no history to average with, so they get a mirrored second look.
            seen = (seen + _observe(parser, source, crops, grid, mirror=True)) / 2
        seen = _snap(seen, grid.read(source))
        opacity = _opacity(seen, np.zeros_like(luma), grid, frame, 1.0 if frames == 0 else _FADE)
        return Parts(grid, seen, luma, opacity, crops) if opacity.any() else None

    flow = None if motion is None else motion.flow
    warp = Warp.of(grid, before.current_grid, flow, source.size).then(before.warp).refine(luma, before.luma)
    past, inside = warp.fetch(before.luma), warp.fetch(before.person)[::2, ::2] > 0.5
    ratios = ((luma[::2, ::2] + _BLACK) / (past[::2, ::2] + _BLACK))[inside][::7]
    exposure = float(np.median(ratios)) if ratios.size else 1.0
    exposure = exposure if abs(exposure - 1) > _SAME_EXPOSURE else 1.0
    change = _change(luma, past * exposure)
    changes = change[: len(inside), : inside.shape[1]][inside[: len(change), : change.shape[1]]]
    stale = changes.mean() if changes.size else 1.0
    stable = exposure == 1 and not new and not before.fading
    if stable and before.skipped < len(_TOLERATED) and stale < _TOLERATED[before.skipped]:
        return replace(before, skipped=before.skipped + 1, warp=warp)

    crops = _crops(boxes, frame, before.crops)
    seen = _snap(_observe(parser, source, crops, grid), grid.read(source))
    probabilities = warp.carry(before.probabilities).clip(0, 1)
    past = warp.carry(before.luma[None]) * np.float32(exposure)
    # A region about which the parser has changed its mind altogether is followed faster.
    differs = np.maximum(*(abs(seen[part] - probabilities[part]) for part in (BACKGROUND, GLASSES)))
    differs = fast_blur(resize(differs, change.shape), _COARSE)
    weight = np.maximum(np.maximum(change, _REVISED_WEIGHT * ramps(differs, *_REVISED)), _SLOWEST)
    weight = resize(weight, grid.size)
    filter_into(past, luma[None], weight)
    filter_into(probabilities, seen, weight)
    opacity = _opacity(probabilities, warp.fetch(before.opacity), grid, frame, _FADE)
    parts = Parts(grid, probabilities, past[0], opacity, crops, before.observations + 1)
    return parts if opacity.any() else None


def _change(now: Array, past: Array) -> Array:
    """At half the size: 0 where the history explains the frame up to noise and misalignment, else up to 1."""
    now, past = halve(now), halve(past)
    error = fast_blur(abs(now - past) - _MISALIGNED_PX * gradient(past), _FINE) / (now + _NOISE_FLOOR)
    return fast_blur(cv.dilate(ramps(error, *_CHANGE), square(1)), _FINE)


def _search(parser: Parser, source: Canvas) -> list[Array]:
    """Boxes of what may be people."""
    frame = np.array([0, 0, *source.size[::-1]], float)
    view = View.over(frame, _input_size(frame, _LARGE_INPUTS))
    person = 1 - parser(view.read(source))[BACKGROUND]
    boxes = _boxes(view, person > _FOUND)
    return [box for box in boxes if (box[2:] - box[:2]).max() >= _MIN_HEIGHT * min(source.size)]


def _observe(
    parser: Parser, source: Canvas, crops: tuple[View, ...], grid: View, mirror: bool = False
) -> Array:
    """The parser's probabilities on the grid. Outside the crops is background."""
    seen, total = np.zeros((7, *grid.size), np.float32), np.full(grid.size, 1e-6, np.float32)
    seen[BACKGROUND] = total
    for crop in crops:
        order = -1 if mirror else 1
        found = np.ascontiguousarray(parser(crop.read(source)[:, ::order])[:, :, ::order])
        rows, columns = found.shape[1:]
        to_crop = compose(invert(View.over(crop.extent, (rows, columns)).matrix), grid.matrix)
        # Where crops overlap, the one that has more context around a pixel counts more.
        trust = np.outer(*(np.hanning(side + 2)[1:-1] + _EDGE_TRUST for side in (rows, columns)))
        trust = warp_affine(trust.astype(np.float32), to_crop, grid.size, cv2.BORDER_CONSTANT)
        total += trust
        for plane, out in zip(found, seen, strict=True):
            cv.accumulateProduct(warp_affine(fast_blur(plane, _ALIASING), to_crop, grid.size), trust, out)
    return np.asarray(seen / total)


def _snap(probabilities: Array, rgb: Array) -> Array:
    """Move borders onto the image's edges: a pixel in doubt goes to the class whose colour nearby it has."""
    size = max(len(rgb) // 4, 1), max(rgb.shape[1] // 4, 1)
    colours = np.sqrt(rgb + 2 * _BLACK, dtype=np.float32)
    small = resize(colours, size)
    for part, plane in enumerate(probabilities):
        if part == GLASSES or plane.max() < _ABSENT:  # lenses have the colours of what is behind them
            plane *= _NO_COLOUR
            continue
        weight = resize(plane, size) ** 4 + 1e-6
        mean = fast_blur(small * weight[..., None], _COARSE) / fast_blur(weight, _COARSE)[..., None]
        difference = colours - resize(mean.astype(np.float32), plane.shape)
        plane *= _OTHER_COLOUR + 1 / (1 + _COLOUR_GAIN * cv.transform(difference**2, np.ones((1, 3))))
    return np.asarray(probabilities / probabilities.sum(0))


def _opacity(probabilities: Array, before: Array, grid: View, frame: Array, step: float) -> Array:
    """Fade each figure in or out by `step`, according to whether it is surely a person."""
    person = 1 - probabilities[BACKGROUND, ::2, ::2]
    count, figures, stats, _ = cv.connectedComponentsWithStats((person > _JOINED).view(np.uint8))
    core = figures * (person > 0.5)
    areas, certainty, clothes, shown = (
        np.bincount(core.ravel(), None if one is None else one.ravel(), count) + 1e-6
        for one in (None, person, probabilities[CLOTHES, ::2, ::2], before[::2, ::2])
    )
    known = shown / areas > _TRACE
    # Bags and furniture pass for clothes, so a figure without skin or hair has to be more certain.
    least = np.where(clothes / certainty > _ALL_CLOTHES, _SURE_OF_CLOTHES, _SURE) - _KNOWN_BONUS * known
    length = stats[:, 2:4].max(1) * 2 * grid.scale / frame[2:].min()
    sure = (certainty / areas > least) & (length > _MIN_HEIGHT * np.where(known, _KNOWN_HEIGHT, 1))
    sure &= areas > _MIN_AREA
    # A hand or a leg that is cut off from a sure figure is too small to be judged alone.
    small = (areas > _MIN_AREA) & (areas < _LIMB * areas[1:].max(initial=0))
    sure |= sure[1:].any() & (certainty / areas > _SURE_OF_LIMB) & small
    was = np.ceil(shown / areas / _FADE - _ROUNDING) * _FADE
    opacities = (was + np.where(sure, step, -step)).clip(0, 1).astype(np.float32)
    opacities[0] = 0
    spread = cv.dilate(opacities[figures], square(13))
    return np.asarray(cv.resize(spread, grid.size[::-1], interpolation=cv2.INTER_NEAREST))


def _boxes(view: View, where: Array) -> list[Array]:
    """The connected regions of an image that covers a view, largest first, as boxes in the frame."""
    stats = cv.connectedComponentsWithStats(where.view(np.uint8))[2][1:]
    stats = stats[np.argsort(-stats[:, 4], kind="stable")[:_MOST_FIGURES]]
    corners = np.stack([stats[:, :2], stats[:, :2] + stats[:, 2:4]], 1)[stats[:, 4] >= _MIN_AREA / 2]
    return [view.to_frame(one / where.shape[::-1]).ravel() + 0.5 for one in corners]


def _grid(needed: Array, frame: Array, before: View | None) -> View:
    """A grid that covers a box. The previous one is kept while it fits, because resampling blurs."""
    fits = before is not None and _overlap(needed, before.extent) > _GRID_FITS
    if before and fits and _area(before.extent) < _GRID_WASTE * _area(needed):
        return before
    box = needed if before is None else _padded(needed, frame, _GRID_MARGIN)
    step = max(np.sqrt(_area(box) / _GRID_AREA), 1.0)
    if before is not None and _GRID_ZOOM[0] < before.scale / step < _GRID_ZOOM[1]:
        step = before.scale
    corner, end = np.floor(box[:2] / step + 1e-6), np.ceil(box[2:] / step - 1e-6)
    end = np.maximum(end, corner + 16)
    return View.over(np.concatenate([corner, end]) * step, (int(end[1] - corner[1]), int(end[0] - corner[0])))


def _crops(boxes: list[Array], frame: Array, before: tuple[View, ...]) -> tuple[View, ...]:
    """The parser's inputs. Neighbours share one, and a crop is kept while it fits, for stable results."""
    while len(boxes) > 1:
        pairs = list(combinations(range(len(boxes)), 2))
        wastes = [_area(_union([boxes[i], boxes[j]])) / (_area(boxes[i]) + _area(boxes[j])) for i, j in pairs]
        if min(wastes) > _MERGE_WASTE and len(boxes) <= _MOST_CROPS:
            break
        pair = pairs[int(np.argmin(wastes))]
        boxes = [box for i, box in enumerate(boxes) if i not in pair] + [_union([boxes[i] for i in pair])]
    left, top, right, bottom = max(boxes, key=_area)
    if bottom - top > _FULL_LENGTH * (right - left):  # A whole figure's head is too small in its crop.
        boxes = [*boxes, np.array([left, top, right, top + right - left])]
    crops, total = [], sum(map(_area, boxes))
    for box in boxes:
        fitting = (one for one in before if _overlap(box, one.extent) > _CROP_FITS)
        large = _area(box) > max(_LARGE_SHARE * total, _LARGE_AREA)
        size = _input_size(box, _LARGE_INPUTS if large else _SMALL_INPUTS)
        sides = np.minimum(((box[2:] - box[:2]) / size[::-1]).max() * np.array(size[::-1]), frame[2:])
        corner = np.clip((box[:2] + box[2:] - sides) / 2, 0, frame[2:] - sides)
        crop = View.over(np.concatenate([corner, corner + sides]), size)
        largest = _CROP_WASTE * _area(crop.extent)
        crops.append(next((one for one in fitting if _area(one.extent) < largest), crop))
    return tuple(crops)


def _input_size(box: Array, sizes: tuple[tuple[int, int], ...]) -> tuple[int, int]:
    aspect = (box[2] - box[0]) / (box[3] - box[1])
    return min(sizes, key=lambda size: abs(np.log(size[1] / size[0] / aspect)))


def _padded(box: Array, frame: Array, share: float) -> Array:
    margin = share * np.sqrt(_area(box)) + _LEAST_MARGIN * frame[2:].min()
    return np.asarray((box + margin * np.array([-1, -1, 1, 1])).clip(0, np.tile(frame[2:], 2)))


def _union(boxes: list[Array]) -> Array:
    return np.concatenate([np.min(boxes, 0)[:2], np.max(boxes, 0)[2:]])


def _area(box: Array) -> float:
    return float(np.maximum(box[2:] - box[:2], 0).prod())


def _overlap(box: Array, other: Array) -> float:
    """The fraction of `box` that lies in `other`."""
    common = np.concatenate([np.maximum(box, other)[:2], np.minimum(box, other)[2:]])
    return _area(common) / max(_area(box), 1e-6)
