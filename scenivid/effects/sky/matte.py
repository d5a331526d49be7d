"""The sky's matte at full resolution. It is cut from the stylized frame, so it follows the drawing's shapes.

The segmenter only says which shapes are sky. Lines stay in front whatever it says, and near a line or the
sky's border, a pixel is sky only to the extent that it has the local sky colour. The exception is a sky with
clouds of high contrast, whose own outlines must go.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from functools import cached_property, reduce

import cv2
import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.cutting import keep_overlays
from scenivid.effects.sky.key import CHROMA_WEIGHT, SkyKey, find_key
from scenivid.effects.sky.shapes import keep_shapes
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import square_kernel, to_uint8
from scenivid.imaging.jit.kernels import clamp, kernel
from scenivid.imaging.placement import evaluate, mix, place, to_host, update
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range, clip, convolve, lerp, maximum, minimum, pointwise, where_less
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.imaging.row_band import RowBand
from scenivid.imaging.tensors import array_module
from scenivid.styles.tiling import round_up

_POSSIBLE = 0.35
"""Probability up to which the rows at the bottom of a frame aren't analysed."""
_GROUND_MARGIN = 1 / 20
"""Ground that is analysed below the sky, for its colour and its gaps; a fraction of the long side."""
_ROW_MULTIPLE = 8
"""Bands of rows are rounded up to this, so that they can be halved quickly."""
_LINE_RADIUS = 1 / 320
"""Half the width of the heaviest line that styles draw, as a fraction of the long side."""
_LINE_RADIUS_PX = 3
"""Its least value, since lines don't shrink with a small frame."""
_FLARE = 20.0
"""8-bit levels added to the surroundings of a line, so that noise in a dark sky makes none."""
_LINE_GAIN = 1.5
"""Opacity of a line for each unit of darkness. It is above 1 because ink isn't black."""
_INVISIBLE = 0.5 / 255
"""Share of foreground below which a pixel is all sky."""
_UNMIX_GAIN = 5.0
"""Unmixing fades in with this multiple of alpha, so that it leaves no step."""
_MAX_CHROMA = 0.3
"""Limit of the unmixed Cb and Cr, whose errors grow as the foreground's share falls."""
_SHEER_DISTANCE = (0.3, 0.08)
"""Colour distances from the old sky over which the foreground comes to count as a mix with it."""
_SHEER_PROBABILITY = (0.03, 0.4)
"""The same for the probability of sky. The segmenter doubts twigs, but rules out a pale wall."""
_OPEN_LINES = 0.5
"""Share of the line threshold below which open sky needs no look at full size. Reducing weakens a line."""
_OPEN_MARGIN = 3
"""Rows of the reduced frame."""


@dataclass(frozen=True, eq=False)
class SkyMatte:
    """The sky in the upper rows of a frame; the rows below have none."""

    alphas: tuple[Plane, Plane]
    """1 for sky, for luma and for chroma: [rows, W] and [rows / step, W / step], on the frame's device."""
    colour: Plane
    """The stylized sky as Y, Cb and Cr, continued over the whole frame, [3, h, w]."""
    drawn: Plane
    """The stylized frame from which it was cut, as RGB, [h, w, 3]."""

    def unmix(self, result: Canvas) -> None:
        """Give partly transparent pixels the foreground's own colour, so that the old sky leaves no fringe.

        It is solved from: result = alpha * sky + (1 - alpha) * foreground.
        """
        limits = (0.0, 1.0), (-_MAX_CHROMA, _MAX_CHROMA), (-_MAX_CHROMA, _MAX_CHROMA)
        skies = self.colour[:, self._small_edge(result)]
        for plane, alpha, sky, limit in zip(
            self._crop(result), self._edge_alphas, skies, limits, strict=True
        ):
            update(_unmix, plane, alpha, sky, limit)

    def show_through(self, result: Canvas, sky: Canvas, probability: Plane) -> None:
        """Change what is left of the old sky as the open sky changes, so that twigs stand in no halo.

        Args:
            sky: as for `insert`.
            probability: that of sky in the whole frame, [h, w].
        """
        small = self._small_edge(result)
        planes = self._crop(result)
        old = tuple(self.colour[:, small])
        left = tuple(to_host(resize(plane, old[0].shape)) for plane in planes)
        sheer = evaluate(_sheerness, probability[small], left, old)
        # Twigs keep their contrast in luma, but their tint is mostly the old sky's.
        for plane, before, after in zip(planes, (old[0], *left[1:]), self._crop(sky), strict=True):
            update(_shift, plane, before, after, sheer)

    def insert(self, result: Canvas, sky: Canvas) -> None:
        """Blend in a sky that covers the matte's rows."""
        assert sky.size == self.alphas[0].shape and sky.step == result.step
        top = self._edge.start
        result.luma[: top * sky.step] = sky.luma[: top * sky.step]
        result.chroma[:, :top] = sky.chroma[:, :top]
        for plane, new, alpha in zip(self._crop(result), self._crop(sky), self._edge_alphas, strict=True):
            update(mix, plane, new, alpha)

    @cached_property
    def _edge(self) -> RowBand:
        """The rows of the matte from its first foreground on, and at least the last ones."""
        coarse = self.alphas[1]
        lowest = to_host(array_module(coarse).amin(coarse, 1))
        count = len(lowest)
        first = min(np.flatnonzero(lowest < 1 - _INVISIBLE), default=count - 1)
        return RowBand(max(count - round_up(count - int(first), _ROW_MULTIPLE), 0), count, count)

    @property
    def _edge_alphas(self) -> list[Plane]:
        fine, coarse = map(self._edge.crop, self.alphas)
        return [fine, coarse, coarse]

    def _crop(self, canvas: Canvas) -> list[Plane]:
        """The edge's rows of Y, Cb and Cr."""
        fine, coarse = self.alphas
        return [self._edge.crop(canvas.luma[: len(fine)]), *self._edge.crop(canvas.chroma[:, : len(coarse)])]

    def _small_edge(self, result: Canvas) -> slice:
        """The nearest rows in the reduced frame."""
        scale = len(self.drawn) / result.chroma.shape[1]
        top = min(round(self._edge.start * scale), len(self.drawn) - 1)
        return slice(top, max(top + 1, round(self._edge.stop * scale)))


@pointwise
def _sheerness(probability: Field, drawn: tuple[Field, ...], sky: tuple[Field, ...]) -> Field:
    """1 where the drawing is mostly a mix with the old sky. Both are Y, Cb and Cr."""
    distance = sum(abs(one - other) for one, other in zip(drawn, sky, strict=True))
    return smoothstep(probability, *_SHEER_PROBABILITY) * smoothstep(distance, *_SHEER_DISTANCE)


@pointwise
def _shift(plane: Field, before: Field, after: Field, share: Field) -> Field:
    return plane + share * (after - before)


@pointwise
def _unmix(plane: Field, alpha: Field, sky: Field, limits: Range) -> Field:
    own = clip((plane - alpha * sky) / maximum(1 - alpha, _INVISIBLE), *limits)
    return lerp(plane, own, where_less(alpha, 1 - _INVISIBLE, minimum(_UNMIX_GAIN * alpha, 1), 0.0))


def sky_matte(scene: Scene, probability: Plane) -> SkyMatte | None:
    """Refine a probability of sky that has the size of `Scene.small`.

    Returns:
        None if no part of the frame is surely sky.
    """
    result = scene.result
    height = result.size[0]
    small_height, small_width = probability.shape
    analysed = _analysed_rows(probability)
    if not analysed:
        return None
    covered = math.ceil(analysed * height / small_height)
    # The key is enlarged in whole blocks of rows, so that it lies on the frame exactly.
    blocks = math.gcd(small_height, height // result.step)
    band = RowBand(0, math.ceil(analysed * blocks / small_height), blocks)
    levels = to_uint8(band.crop(result.luma))
    line_radius = max(_LINE_RADIUS_PX, max(result.size) * _LINE_RADIUS)
    without_lines = cv.morphologyEx(levels, cv2.MORPH_CLOSE, square_kernel(line_radius))
    filmed = to_uint8(scene.source.luma[:covered])

    def find_wires() -> Plane:
        without_wires = cv.morphologyEx(filmed, cv2.MORPH_CLOSE, square_kernel(line_radius / 2))
        return _darkest_lines(filmed, without_wires, analysed, small_width)

    drawn = result.read(size=(small_height, small_width))
    lines = _darkest_lines(levels[:covered], without_lines[:covered], analysed, small_width)
    key = find_key(
        filmed=scene.small[:analysed],
        drawn=drawn[:analysed],
        lines=lines,
        wires=find_wires,
        sky=probability[:analysed],
        side=max(probability.shape),
        from_rgb=result.from_rgb,
    )
    if key is None:
        return None

    last = int(np.flatnonzero(key.most.max(axis=1) > 0)[-1])
    reached = min(last + 2, analysed)  # interpolation spreads the last row into the next
    chroma_rows = reached * height // small_height // result.step
    rows = chroma_rows * result.step
    colour = _extend(key.colour, small_height)
    edge = RowBand(_count_open_rows(key, lines[:reached]) * blocks // small_height, band.stop, blocks)
    top = edge.rows(height).start
    alpha = array_module(result.luma).ones_like(result.luma[:rows])
    alpha[top:] = _cut_edge(result, without_lines[top:], key, colour, edge)[: rows - top]
    if scene.overlays is not None:
        keep_overlays(alpha, scene.source, scene.overlays)
    if scene.matte and scene.matte.selected:
        alpha *= place(1 - resize(scene.matte.selected.cels, result.size)[:rows], alpha)
    coarse_size = chroma_rows, result.chroma.shape[2]
    coarse = resize(alpha, coarse_size)
    if keep_shapes(alpha, coarse, scene.source, filmed[:rows]):
        coarse = resize(alpha, coarse_size)
    return SkyMatte((alpha, coarse), colour, drawn)


def _count_open_rows(key: SkyKey, lines: Plane) -> int:
    """The rows at the top that the key alone shows to be all sky, less a margin for its interpolation."""
    rows = np.s_[: len(lines)]
    is_open = (np.minimum(key.least, key.most)[rows] >= 1) & (lines < _OPEN_LINES * key.line_threshold[rows])
    return max(int(min(np.flatnonzero(~is_open.all(axis=1)), default=len(lines))) - _OPEN_MARGIN, 0)


def _cut_edge(result: Canvas, without_lines: Grey, key: SkyKey, colour: Plane, edge: RowBand) -> Plane:
    """The matte in some rows, at full resolution."""
    sky_luma, *sky_chroma = edge.crop(colour)
    tint = evaluate(_tint, *edge.crop(result.chroma), *sky_chroma)
    # Codecs smear chroma into the sky, which would leave a fringe.
    tint = evaluate(_erode, tint)
    bounds = _extend([key.opaque_from, key.slope, key.least, key.most, key.line_threshold], colour.shape[1])
    return evaluate(_alpha, edge.crop(result.luma), without_lines, tint, sky_luma, *edge.crop(bounds))


def _analysed_rows(probability: Plane) -> int:
    found = np.flatnonzero(probability.max(axis=1) > _POSSIBLE)
    if not len(found):
        return 0
    needed = int(found[-1]) + int(max(probability.shape) * _GROUND_MARGIN)
    return min(len(probability), round_up(needed, _ROW_MULTIPLE))


@kernel
def _darkest_lines(levels: Grey, without_lines: Grey, height: int, width: int) -> Plane:
    """The largest relative darkness in the area of each pixel of a reduced frame."""
    rows, columns = levels.shape
    darkest = np.zeros((height, width), np.float32)
    in_columns = np.empty(columns, np.float32)
    borders = np.arange(width + 1) * columns // width
    for y in range(height):
        in_columns[:] = 0.0
        for row in range(y * rows // height, max((y + 1) * rows // height, y * rows // height + 1)):
            for x in range(columns):
                around = np.float32(without_lines[row, x])
                darkness = (around - np.float32(levels[row, x])) / clamp(around + _FLARE, _FLARE, 255.0)
                in_columns[x] = max(in_columns[x], darkness)
        for x in range(width):
            for column in range(np.uintp(borders[x]), np.uintp(max(borders[x + 1], borders[x] + 1))):
                darkest[y, x] = max(darkest[y, x], in_columns[column])
    return darkest


def _extend(planes: Plane | list[Plane], height: int) -> Plane:
    """Stack planes, and repeat their last rows down to this height."""
    rows, width = planes[0].shape
    extended = np.empty((len(planes), height, width), np.float32)
    for plane, out in zip(planes, extended, strict=True):
        out[:rows] = plane
        out[rows:] = plane[-1]
    return extended


@pointwise
def _tint(blue: Field, red: Field, sky_blue: Field, sky_red: Field) -> Field:
    """The distance of the chroma from the sky's."""
    return CHROMA_WEIGHT * (abs(blue - sky_blue) + abs(red - sky_red))


@pointwise
def _erode(plane: Field) -> Field:
    """The least of each pixel and its four neighbours."""
    sides = (1.0, 0.0, 0.0), (0.0, 0.0, 1.0)
    neighbours = [convolve(plane, *taps) for side in sides for taps in ((side, (1.0,)), ((1.0,), side))]
    return reduce(minimum, neighbours, plane)


@pointwise
def _alpha(
    luma: Field,
    without_lines: Field,
    tint: Field,
    sky_luma: Field,
    opaque_from: Field,
    slope: Field,
    least: Field,
    most: Field,
    line_threshold: Field,
) -> Field:
    """The matte. `without_lines` is in 8-bit levels, and the last five are as in `SkyKey`."""
    darkness = (without_lines - 255 * luma) / minimum(without_lines + _FLARE, 255)
    line = clip(_LINE_GAIN * (darkness - line_threshold))
    # The colour under a line is judged, so that its soft edge darkens the new sky as it did the old.
    luma_distance = minimum(abs(without_lines * (1 / 255) - sky_luma), abs(luma - sky_luma))
    alike = (opaque_from - tint - luma_distance) * slope
    return minimum(maximum(alike, least), 1) * most * (1 - line)
