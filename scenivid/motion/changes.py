"""Finds small changes of high contrast: digits, subtitles, cursors and indicator lights.

The flow's confidence misses them, because it is computed at a low resolution. Here, each pixel of the source
is compared with a warped reference, such as the source's recursive mean:

    excess = |now − reference| − MISALIGNMENT · slack − factor · noise
    factor = NOISE_FACTOR + TURBULENCE · noise / MAX_NOISE

The slack excuses an edge that is slightly displaced. Within 3×3 pixels, the brighter image must then fall and
the darker one must rise; the slack is the smaller of these two steps. The noise is the mean difference in a
wide window, so it excuses grain, and surfaces that always differ, such as water. A sensitive comparison
leaves out the turbulence, and excuses only grain.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce

import numpy as np

from scenivid.imaging.fields import Field, box_filter, dilate, max_pool, resize_to, shrink, split
from scenivid.imaging.planes import Plane, Planes
from scenivid.imaging.pointwise import local_range, maximum, minimum, pointwise, where_less
from scenivid.imaging.ramps import ramp
from scenivid.motion.grain import MOST_NOISE

_HALVINGS = 2
"""Cells of 4×4 pixels are marked. Their neighbours are too, since styles draw around edges."""
_MISALIGNMENT = 0.6
"""Fraction of the slack that an error of the flow may explain. More would hide small text."""
_NOISE_FACTOR = 4.0
"""Multiples of the noise that are excused: 3.2 standard deviations of Gaussian grain."""
_TURBULENCE = 14.0
"""Further multiples where the whole window differs. Glints on water stand out far more than grain does."""
_MOST_EXCUSED = 84 / 255
"""Limit of both together, so that a subtitle shows at once, even on water."""
_NOISE_WINDOW = 21
"""Side, in cells, of the window for the noise. A line of text fills little of it."""
_MAX_NOISE = MOST_NOISE[0]
"""Largest difference, in [0, 1], that a cell adds to the noise, so that a change doesn't excuse itself."""
_EXCESS = (16 / 255, 32 / 255)
"""Excess from which a cell begins to count as changed, and counts in full. Codec artefacts stay below it."""


def find_changes(now: Sequence[Field], reference: Sequence[Field], sensitive: bool = False) -> Field:
    """Return 1 around changes and 0 elsewhere, at half size.

    Args:
        now, reference: luma in [0, 1], and chroma at half or full size. A further field is ignored.
    """
    size = now[0].shape[-2:]
    excesses = []
    for one, other in zip(*((image[0], *split(image[1])) for image in (now, reference)), strict=True):
        halvings = _HALVINGS if one.shape[-2:] == size else _HALVINGS - 1
        difference, unexplained = _compare(one, other)
        noise = box_filter(minimum(shrink(difference, halvings), _MAX_NOISE), _NOISE_WINDOW)
        excesses.append(max_pool(unexplained, 2**halvings) - _excused(noise, sensitive))
    cells = dilate(ramp(reduce(maximum, excesses), *_EXCESS), 3)
    height, width = (-(-side // 2) for side in size)
    return resize_to(cells, [2 * side for side in cells.shape[-2:]])[..., :height, :width]


def find_plane_changes(now: Planes, reference: Planes, sensitive: bool = False) -> Plane:
    """`find_changes` of two frames, [⌈H/2⌉, ⌈W/2⌉]."""
    return np.asarray(find_changes(now.to_fields(), reference.to_fields(), sensitive)[0])


def _excused(noise: Field, sensitive: bool) -> Field:
    if sensitive:
        return noise * _NOISE_FACTOR
    return minimum(noise * (_NOISE_FACTOR + _TURBULENCE / _MAX_NOISE * noise), _MOST_EXCUSED)


@pointwise
def _compare(one: Field, other: Field) -> tuple[Field, Field]:
    """The difference, and the part of it that no misalignment explains."""
    low, high = local_range(one)
    other_low, other_high = local_range(other)
    if_brighter = minimum(one - low, other_high - other)
    if_darker = minimum(high - one, other - other_low)
    difference = abs(one - other)
    return difference, difference - _MISALIGNMENT * where_less(other, one, if_brighter, if_darker)
