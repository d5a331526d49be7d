"""The sky's matte at full resolution. It is cut from the stylized frame, so it follows the drawing's shapes.

The segmenter only says which shapes are sky. Lines stay in front whatever it says, and near a line or the
sky's border, a pixel is sky only to the extent that it has the local sky colour. The exception is a sky with
clouds of high contrast, whose own outlines must go.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.key import CHROMA_WEIGHT, find_key
from scenivid.effects.sky.titles import keep_titles
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import Field
from scenivid.imaging.filters import square_kernel, to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import clip, maximum, minimum, pointwise
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.imaging.row_band import RowBand
from scenivid.imaging.rows import resized_row, resizer
from scenivid.jit.kernels import clamp, kernel, lerp

_POSSIBLE = 0.35
"""Probability up to which the rows at the bottom of a frame aren't analysed."""
_GROUND_MARGIN = 1 / 20
"""Ground that is analysed below the sky, for its colour and its gaps; a fraction of the long side."""
_ROW_MULTIPLE = 8
"""The analysed rows are rounded up to this, so that they can be halved quickly."""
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
_CROSS = cv.getStructuringElement(cv2.MORPH_CROSS, (3, 3))


@dataclass(frozen=True, eq=False)
class SkyMatte:
    """The sky in the upper rows of a frame; the rows below have none."""

    alphas: tuple[Plane, Plane]
    """1 for sky, at the resolution of luma and of chroma: [rows, W] and [rows / step, W / step]."""
    colour: Plane
    """The stylized sky as Y, Cb and Cr, continued over the whole frame, [3, h, w]."""
    drawn: Plane
    """The stylized frame from which it was cut, as RGB, [h, w, 3]."""

    def unmix(self, result: Canvas) -> None:
        """Give partly transparent pixels the foreground's own colour, so that the old sky leaves no fringe.

        It is solved from: result = alpha * sky + (1 - alpha) * foreground.
        """
        fine, coarse = self.alphas
        _unmix(result.luma, fine, self.colour[:1], 0.0, 1.0)
        for plane, sky in zip(result.chroma, self.colour[1:], strict=True):
            _unmix(plane, coarse, sky[None], -_MAX_CHROMA, _MAX_CHROMA)

    def show_through(self, result: Canvas, sky: Canvas, probability: Plane) -> None:
        """Change what is left of the old sky as the open sky changes, so that twigs stand in no halo.

        Args:
            sky: as for `insert`.
            probability: that of sky in the whole frame, [h, w].
        """
        coarse = self.alphas[1]
        edge = np.flatnonzero(coarse.min(axis=1) < 1 - _INVISIBLE)
        if not len(edge):
            return
        # The new sky covers the rows above in full.
        scale = len(probability) / result.chroma.shape[1]
        top = int(edge[0] * scale)
        small = np.s_[top : max(top + 1, round(len(coarse) * scale))]
        band = RowBand(min(round(top / scale), int(edge[0])), len(coarse), len(coarse))
        new = [band.crop(plane)[None] for plane in (sky.luma, *sky.chroma)]
        planes = [band.crop(result.luma[: sky.size[0]]), *band.crop(result.chroma[:, : len(coarse)])]
        old = tuple(self.colour[:, None, small])
        left = tuple(resize(plane, old[0].shape[1:])[None] for plane in planes)
        sheer = _sheerness(left, old, probability[None, small])
        # Twigs keep their contrast in luma, but their tint is mostly the old sky's.
        for plane, before, after in zip(planes, (old[0], *left[1:]), new, strict=True):
            plane[:] = _shift(plane[None], before, after, sheer)[0]

    def insert(self, result: Canvas, sky: Canvas) -> None:
        """Blend in a sky that covers the matte's rows."""
        fine, coarse = self.alphas
        assert sky.size == fine.shape and sky.step == result.step
        _insert(result.luma, sky.luma, fine)
        for plane, new in zip(result.chroma, sky.chroma, strict=True):
            _insert(plane, new, coarse)


@pointwise
def _sheerness(drawn: tuple[Field, ...], sky: tuple[Field, ...], probability: Field) -> Field:
    """1 where the drawing is mostly a mix with the old sky. Both are Y, Cb and Cr."""
    distance = sum(abs(one - other) for one, other in zip(drawn, sky, strict=True))
    return smoothstep(probability, *_SHEER_PROBABILITY) * smoothstep(distance, *_SHEER_DISTANCE)


@pointwise
def _shift(plane: Field, before: Field, after: Field, share: Field) -> Field:
    return plane + share * (after - before)


@kernel
def _unmix(plane: Plane, alpha: Plane, behind: Plane, low: float, high: float) -> None:
    skies = resizer(behind, len(plane), plane.shape[1])
    for y in range(len(alpha)):
        mixed = 0
        for x in range(alpha.shape[1]):
            mixed |= (alpha[y, x] > 0.0) & (alpha[y, x] < 1.0 - _INVISIBLE)
        if not mixed:
            continue
        sky = resized_row(skies, y)[0]
        row = plane[y]
        for x in range(alpha.shape[1]):
            share = alpha[y, x]
            own = clamp((row[x] - share * sky[x]) / max(1.0 - share, _INVISIBLE), low, high)
            row[x] = lerp(row[x], own, min(_UNMIX_GAIN * share, 1.0) if share < 1.0 - _INVISIBLE else 0.0)


@kernel
def _insert(plane: Plane, sky: Plane, alpha: Plane) -> None:
    for y in range(len(alpha)):
        row = plane[y]
        for x in range(alpha.shape[1]):
            row[x] = lerp(row[x], sky[y, x], alpha[y, x])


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
    cell = math.ceil(height / small_height)

    def find_wires() -> Plane:
        without_wires = cv.morphologyEx(filmed, cv2.MORPH_CLOSE, square_kernel(line_radius / 2))
        return _darkest_lines(filmed, without_wires, cell, (analysed, small_width))

    drawn = result.read(size=(small_height, small_width))
    key = find_key(
        filmed=scene.small[:analysed],
        drawn=drawn[:analysed],
        lines=_darkest_lines(levels[:covered], without_lines[:covered], cell, (analysed, small_width)),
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
    sky_luma, *sky_chroma = band.crop(colour)[:, None]
    tint = _tint(*band.crop(result.chroma)[:, None], *sky_chroma)[0]
    tint = cv.erode(tint, _CROSS)  # codecs smear chroma into the sky, which would leave a fringe
    bounds = [key.opaque_from, key.slope, key.least, key.most, key.line_threshold]
    fields = _extend(bounds, band.rows(small_height).stop)[:, None]
    inputs = band.crop(result.luma)[None], without_lines[None].astype(np.float32), tint[None]
    alpha = np.asarray(_alpha(*inputs, sky_luma, *fields))[0, :rows]
    keep_titles(alpha, scene.source, filmed[:rows])
    return SkyMatte((alpha, resize(alpha, (chroma_rows, tint.shape[1]))), colour, drawn)


def _analysed_rows(probability: Plane) -> int:
    found = np.flatnonzero(probability.max(axis=1) > _POSSIBLE)
    if not len(found):
        return 0
    needed = int(found[-1]) + int(max(probability.shape) * _GROUND_MARGIN)
    return min(len(probability), math.ceil(needed / _ROW_MULTIPLE) * _ROW_MULTIPLE)


def _darkest_lines(levels: Grey, without_lines: Grey, cell: int, size: tuple[int, int]) -> Plane:
    """The largest relative darkness in each square of `cell` pixels, at a reduced height and width."""
    darkness = cv.divide(without_lines - levels, cv.add(without_lines, _FLARE), scale=255)
    darkest = cv.dilate(darkness, np.ones((cell, cell)))
    return np.asarray(cv.resize(darkest, size[::-1]) / np.float32(255))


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
