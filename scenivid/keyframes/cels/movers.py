"""Corrects the matte of a keyframe by motion, which is what decides whether something belongs on a cel.

The frame is compared with some around it, once the background's motion has been removed. Parallax leaves
motion too, so an area only counts if it moves with a nearby figure, or much faster than the camera. Water
doesn't count, because no flow explains it over a longer time.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from scenivid.imaging.filters import gaussian_blur, masked_mean
from scenivid.imaging.planes import Plane
from scenivid.keyframe_rendering.cels.mesh import Texture, sample, view_through
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.camera import find_background, fit_flow, measure_travel
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.masks import grow, keep_touching, remove_specks
from scenivid.keyframes.cels.matching import measure_mismatch, register, squared_length
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_SPANS_S = (0.2, 0.7)
"""Times, before and after a keyframe, of the frames with which it is compared."""
_MIN_MOTION_PX = 1.5
_FIT_ERROR = 0.25
"""Motion, as a fraction of the camera's, that a stiff fit may leave in the background."""
_MIN_GAIN = 6.0
"""Mismatch, in 8-bit levels, that one motion must remove from the other's."""
_MAX_REMAINDER = 0.4
"""Fraction of that mismatch that may remain."""
_FIGURE_SIGMA = 12.0
"""Standard deviation, in pixels, over which a figure's motion is continued to what it holds."""
_SAME_MOTION = 0.7
"""Difference from that motion, as a fraction of an area's own, up to which it moves with the figure."""
_MAX_PARALLAX = 1.5
"""Motion that depth may explain, as a multiple of the camera's."""
_PARTING = 1.0
"""Relative motion of two heads, in their widths, from which each person gets a cel."""
_CLEARLY_NEARER = 0.4
"""Ratio of the distances from two heads' motions up to which a pixel moves with the first."""
_MAX_CARRIED_S = 2.5
"""Longest time over which chained flow still finds the same object."""
_RIM_PX = 2.5
"""Half the width of the background that optical flow drags along with a figure."""
_MIN_PART_PX = 40
_GAP_PX = 5
"""Radius of the flat gaps that are closed between moving edges."""


@dataclass(frozen=True, eq=False)
class Movers:
    """What motion says about a frame outside its certain figures."""

    moving: Mask
    """What a figure holds, or what moves by itself, such as a car or a person whom the parser has missed."""
    still: Mask
    """What stays with the background while a nearby figure moves."""


def find_movers(footage: Footage, number: int, figures: Mask) -> Movers:
    """Examine a frame, in which `figures` marks what is certainly part of one."""
    offsets = [sign * footage.count_frames(span_s) for span_s in _SPANS_S for sign in (-1, 1)]
    others = {min(max(number + offset, 0), len(footage) - 1) for offset in offsets} - {number}
    votes = np.zeros((3, *footage.size), np.uint8)
    for other in sorted(others):
        votes += _compare(footage, number, other, figures)
    held, free, still = votes
    moving = keep_touching(grow(held > still, _GAP_PX), figures) & (held > still)
    moving |= remove_specks(_close(free >= min(2, max(len(others), 1))))
    moving = _close(moving | figures) & grow(moving, _GAP_PX) & ~grow(figures, 2)
    moving = keep_touching(moving, grow(moving, -_RIM_PX) | ~grow(figures, 2 * _GAP_PX))
    moving = grow(remove_specks(moving, _MIN_PART_PX), _RIM_PX + 0.5) & _close(moving | figures)
    return Movers(moving, _close(still > held + free) & ~moving & ~figures)


def mark_people(footage: Footage, number: int, figure: Mask, heads: Sequence[Mask]) -> Bitmap | None:
    """Number the pixels of a figure that clearly move with one of its heads; None unless the heads part."""
    if len(heads) < 2:
        return None
    span = footage.count_frames(_SPANS_S[-1])
    paths = np.concatenate(
        [footage.flow(number, min(max(number + step, 0), len(footage) - 1)) for step in (-span, span)],
        axis=2,
    )
    motions = np.array([np.median(paths[head], axis=0) for head in heads])
    apart = np.linalg.norm(motions[:, None] - motions, axis=2) > _PARTING * np.sqrt(
        np.mean([head.sum() for head in heads])
    )
    if not apart.any():
        return None
    groups = (~apart).argmax(1)  # the first head that each stays with
    distances = np.linalg.norm(paths[:, :, None] - motions, axis=3)
    nearest = groups[distances.argmin(2)]
    others = np.where(groups != nearest[..., None], distances, np.inf).min(2)
    markers = np.zeros(footage.size, np.uint8)
    for group in np.unique(groups):
        own = np.any([head for head, one in zip(heads, groups, strict=True) if one == group], axis=0)
        is_clear = figure & (nearest == group) & (distances.min(2) < _CLEARLY_NEARER * others)
        markers[own | grow(is_clear, -_GAP_PX)] = group + 1
    return markers


def carry_mask(footage: Footage, mask: Mask, start: int, number: int) -> Mask:
    """Move a mask from one frame to another, and keep the part whose content has arrived unchanged."""
    if abs(start - number) > footage.count_frames(_MAX_CARRIED_S):
        return np.zeros_like(mask)
    image, path = footage.image(number), footage.flow(number, start)
    residual = register(image, displace(footage.image(start), path), Effort.SPARSE)
    path = residual + displace(path, residual)
    is_same = measure_mismatch(image, displace(footage.image(start), path)) < _MIN_GAIN
    return _close((displace(mask.view(np.uint8), path) > 0) & is_same)


def _compare(footage: Footage, number: int, other: int, figures: Mask) -> Mask:
    """What moves with a figure, what moves by itself, and what stays with the background, [3, h, w]."""
    image, size = footage.image(number), footage.size
    texture = Texture.of_frame(footage.image(other), size)
    weight = footage.confidence(number) * find_background(footage, number)
    grid, _ = fit_flow(register(image, texture.image, Effort.ROUGH), weight)
    pixels = view_through(grid, texture, size)
    steady = sample(texture.image, pixels)
    flow = register(image, steady)
    carried = masked_mean(flow, footage.confidence(number) * grow(figures, -2), _FIGURE_SIGMA)
    unmoved, own, with_figure = (
        gaussian_blur(measure_mismatch(image, one), 1.5)
        for one in (steady, displace(steady, flow), displace(steady, carried))
    )
    speed = np.sqrt(squared_length(flow))
    is_inside = ((pixels >= 0) & (pixels < size[::-1])).all(2)
    # The flow also explains a background that a figure is about to cover, by squeezing it.
    is_visible = is_inside & ~grow(sample(footage.subjects(other), pixels) > 0.5, 2)
    camera_px = measure_travel(grid, size)
    moves = _explains(own, unmoved) & (speed > _MIN_MOTION_PX + _FIT_ERROR * camera_px) & is_visible
    return np.stack(
        [
            moves & (squared_length(flow - carried) < (_SAME_MOTION * speed) ** 2),
            moves
            & (speed > 2 * _MIN_MOTION_PX + _MAX_PARALLAX * camera_px)
            & (unmoved - own > 2 * _MIN_GAIN),
            _explains(unmoved, with_figure) & is_inside,
        ]
    )


def _explains(better: Plane, worse: Plane) -> Mask:
    return np.asarray((worse - better > _MIN_GAIN) & (better < _MAX_REMAINDER * worse))


def _close(mask: Mask) -> Mask:
    return grow(grow(mask, _GAP_PX), -_GAP_PX)
