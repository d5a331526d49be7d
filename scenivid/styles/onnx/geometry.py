"""Finds the input sizes that an ONNX network accepts, and where its output lies on its input.

Along each axis, output = scale * (input - border). Upscalers have a scale above 1, and convolutions without
padding lose a border. Outputs for several sizes give both numbers; at a fixed size, only the content does.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import cache

import cv2
import numpy as np

from scenivid.errors import CheckpointError
from scenivid.styles.onnx.arrays import Images, resize, to_grey
from scenivid.styles.onnx.probing import PROBE_SIDE, Probe, draw_chart
from scenivid.styles.tiling import round_up

Size = tuple[int, int]
InputSize = tuple[int | None, int | None]
"""The height and width of a network's input; None for a dynamic axis."""
_Measure = Callable[[Size], Size | None]
"""`Probe.output_size`, with a cache."""
_MULTIPLES = (1, 32, 64, 96, 128, 160, 192, 224, 256, 512)
"""The multiples that are tried, in pixels: up to nine halvings, and strides or windows of 3, 5 and 7."""
_SMALL_SIDES = (32, 128)
"""Sides, in pixels, that are tried first, so that an enormous output is refused before it fills memory."""
_MIN_OUTPUT = 0.25
"""Smallest ratio of the output's sides to the input's. Classifiers and encoders return less."""
_EDGE_SIGMA = 1.5
"""Blur of the edge maps, in pixels, with which a drawn line matches the edge that it follows."""
_MIN_MATCH = 0.4
"""Correlation of edges below which the output can't be located on the input."""
_MATCH_MARGIN = 0.05
"""Gain in correlation that it takes to prefer an uneven border to the usual, even one."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Border:
    """The pixels of the input that the output lacks on each side; negative where it has more."""

    top: int = 0
    bottom: int = 0
    left: int = 0
    right: int = 0

    @property
    def lost(self) -> Size:
        """The number of rows and columns that `pad` adds."""
        return max(self.top, 0) + max(self.bottom, 0), max(self.left, 0) + max(self.right, 0)

    def pad(self, image: Images) -> Images:
        """Add what the network will lose, by reflection."""
        sides = np.maximum([(0, 0), (0, 0), (self.top, self.bottom), (self.left, self.right)], 0)
        return np.pad(image, sides, "reflect") if sides.any() else image

    def align(self, output: Images, height: int, width: int) -> Images:
        """Scale and crop the output for an input of this size, so that it lies on the unpadded image."""
        output = resize(output, height - self.top - self.bottom, width - self.left - self.right)
        output = output[..., max(-self.top, 0) :, max(-self.left, 0) :]
        return output[..., : height - self.lost[0], : width - self.lost[1]]


@dataclass(frozen=True)
class Geometry:
    """The sizes that a network takes, in pixels, and the border that it loses."""

    size: InputSize
    multiple: int
    """A dynamic side must be a multiple of this."""
    minimum: int = 1
    """The smallest dynamic side that is known to work."""
    border: Border = Border()

    def input_size(self, height: int, width: int) -> Size:
        """Return the fixed input size; on a dynamic axis, the next side that the network accepts."""
        height, width = (round_up(max(side, self.minimum), self.multiple) for side in (height, width))
        return self.size[0] or height, self.size[1] or width

    @property
    def probe_size(self) -> Size:
        return self.input_size(PROBE_SIDE, PROBE_SIDE)


def detect_geometry(probe: Probe, size: InputSize) -> Geometry:
    """Probe a network whose file declares an input of `size`.

    Raises:
        CheckpointError: it accepts none of the sizes, or its output is far larger or smaller than its input.
    """
    measure = cache(probe.output_size)
    declared = Geometry(size, probe.options.multiple)
    small = (side for side in _SMALL_SIDES if measure(declared.input_size(side, side)))
    minimum = next(small, PROBE_SIDE)
    candidates = [
        Geometry(size, math.lcm(declared.multiple, multiple), minimum if minimum > _SMALL_SIDES[0] else 1)
        for multiple in _MULTIPLES
    ]
    for geometry in candidates:
        if scale := _measure_scale(measure, geometry):
            return replace(geometry, border=_find_border(probe, geometry.probe_size, scale))

    fixed = next((one for one in candidates if measure(one.probe_size)), declared).probe_size
    try:
        border = _find_border(probe, fixed, None)  # if no size works, this reports the reason
    except CheckpointError as exc:
        if fixed == size or exc.__cause__ is None:
            raise
        raise CheckpointError(f"{exc}, and all other sizes tried: export it with a fixed input size") from exc
    if fixed != size:
        message = "%s: no rule for its input sizes was found, so it gets tiles of %d x %d pixels"
        _log.warning(message, probe.name, *fixed)
    return Geometry(fixed, declared.multiple, border=border)


def _measure_scale(measure: _Measure, geometry: Geometry) -> float | None:
    """The scale, if the output grows evenly when the input grows by `geometry.multiple`; otherwise None."""
    base = geometry.probe_size
    if (first := measure(base)) is None:
        return None
    scales = set()
    for down, across in (1, 2), (2, 1):
        size = geometry.input_size(base[0] + down * geometry.multiple, base[1] + across * geometry.multiple)
        if (output := measure(size)) is None:
            return None
        dynamic = (axis for axis in (0, 1) if size[axis] != base[axis])
        scales |= {(output[axis] - first[axis]) / (size[axis] - base[axis]) for axis in dynamic}
        if len(scales) != 1 or min(scales) <= 0:
            return None
    return scales.pop()


def _find_border(probe: Probe, size: Size, scale: float | None) -> Border:
    """Locate the output for a chart on that chart. If the `scale` is unknown, the plausible ones compete."""
    chart = draw_chart(*size)
    output = probe.run(chart)
    height, width = output.shape[2:]
    ratios = height / size[0], width / size[1]
    if min(ratios) < _MIN_OUTPUT:
        raise CheckpointError(
            f"{probe.name} is not an image-to-image network: for an input of {list(size)} it returns "
            f"{[height, width]}"
        )
    whole = math.ceil(max(ratios))
    if ratios[0] == ratios[1] == (scale or whole):
        return Border()
    scales = [scale] if scale else range(max(whole - 1, 1), whole + 2)
    extents = [(round(height / one), round(width / one)) for one in scales]
    if scale is None:
        extents.insert(0, size)  # it may only resize
    matches = [_locate(resize(output, *extent), chart) for extent in extents]
    score, border = max(matches, key=lambda match: match[0])
    if score >= _MIN_MATCH:
        return border
    message = "%s: its output has another size and can't be located on its input; it is assumed to be centred"
    _log.warning(message, probe.name)
    return matches[0][1]


def _locate(output: Images, chart: Images) -> tuple[float, Border]:
    """Return the correlation of the edges of two images of one scale, and the border that it implies."""
    rows = chart.shape[2] - output.shape[2]
    columns = chart.shape[3] - output.shape[3]
    extra_rows = max(-rows, 0)
    extra_columns = max(-columns, 0)
    reference = np.pad(_edges(chart), ((extra_rows, extra_rows), (extra_columns, extra_columns)))
    edges = _edges(output)
    scores = cv2.matchTemplate(reference, edges, cv2.TM_CCOEFF_NORMED)
    if not edges.any():  # OpenCV lets a blank template match everywhere
        scores[:] = 0
    y, x = abs(rows) // 2, abs(columns) // 2
    if scores.max() > max(scores[y, x] + _MATCH_MARGIN, _MIN_MATCH):
        y, x = map(int, np.unravel_index(scores.argmax(), scores.shape))
    top = y - extra_rows
    left = x - extra_columns
    return float(scores[y, x]), Border(top, rows - top, left, columns - left)


def _edges(image: Images) -> Images:
    """The blurred gradient magnitude of the first image, [H, W]; styles keep edges better than tones."""
    luma = np.nan_to_num(to_grey(image)[0, 0], posinf=0, neginf=0)
    magnitude = np.hypot(cv2.Sobel(luma, cv2.CV_32F, 1, 0), cv2.Sobel(luma, cv2.CV_32F, 0, 1))
    return np.asarray(cv2.GaussianBlur(magnitude, (0, 0), _EDGE_SIGMA))
