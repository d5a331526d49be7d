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
from scenivid.effects.sky.key import CHROMA_WEIGHT, SkyKey, find_key
from scenivid.effects.sky.titles import keep_titles
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import square_kernel, to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import add_resized, resize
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
        size = max(1, round(len(probability) * sky.size[0] / result.size[0])), probability.shape[1]
        old = self.colour[:, : size[0]]
        new = sky.luma, *sky.chroma
        planes = [plane[: len(one)] for plane, one in zip((result.luma, *result.chroma), new, strict=True)]
        left = np.stack([resize(plane, size) for plane in planes])
        sheer = smoothstep(np.abs(left - old).sum(0), *_SHEER_DISTANCE)
        sheer *= smoothstep(probability[: size[0]], *_SHEER_PROBABILITY)
        # Twigs keep their contrast in luma, but their tint is mostly the old sky's.
        for plane, before, after in zip(planes, (old[0], *left[1:]), new, strict=True):
            plane += add_resized(after, -sheer * before, sheer)

    def insert(self, result: Canvas, sky: Canvas) -> None:
        """Blend in a sky that covers the matte's rows."""
        fine, coarse = self.alphas
        assert sky.size == fine.shape and sky.step == result.step
        _insert(result.luma, sky.luma, fine)
        for plane, new in zip(result.chroma, sky.chroma, strict=True):
            _insert(plane, new, coarse)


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
    levels = to_uint8(result.luma[: math.ceil(analysed * height / small_height)])
    line_radius = max(_LINE_RADIUS_PX, max(result.size) * _LINE_RADIUS)
    without_lines = cv.morphologyEx(levels, cv2.MORPH_CLOSE, square_kernel(line_radius))
    filmed = to_uint8(scene.source.luma[: len(levels)])
    without_wires = cv.morphologyEx(filmed, cv2.MORPH_CLOSE, square_kernel(line_radius / 2))
    cell = math.ceil(height / small_height)
    drawn = result.read(size=(small_height, small_width))
    key = find_key(
        filmed=scene.small[:analysed],
        drawn=drawn[:analysed],
        lines=_darkest_lines(levels, without_lines, cell, (analysed, small_width)),
        wires=_darkest_lines(filmed, without_wires, cell, (analysed, small_width)),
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
    # Codecs smear chroma into the sky, which would leave a fringe.
    tint = cv.erode(_tint(result.chroma, colour[1:], chroma_rows), _CROSS)
    fields = _extend(_pack(key), small_height)
    alpha = _alpha(result.luma[:rows], without_lines, tint[None], fields, height)
    keep_titles(alpha, scene.source)
    return SkyMatte((alpha, resize(alpha, tint.shape)), colour, drawn)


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


@kernel
def _tint(chroma: Plane, sky: Plane, rows: int) -> Plane:
    """The distance of the chroma from the sky's, in the upper rows."""
    _, height, width = chroma.shape
    out = np.empty((rows, width), np.float32)
    skies = resizer(sky, height, width)
    for y in range(rows):
        row = resized_row(skies, y)
        for x in range(width):
            blue = chroma[0, y, x] - row[0, x]
            red = chroma[1, y, x] - row[1, x]
            out[y, x] = CHROMA_WEIGHT * (abs(blue) + abs(red))
    return out


def _pack(key: SkyKey) -> list[Plane]:
    """The planes that `_alpha` resizes together."""
    return [key.colour[0], key.opaque_from, key.slope, key.least, key.most, key.line_threshold]


@kernel
def _alpha(luma: Plane, without_lines: Grey, tint: Plane, key: Plane, height: int) -> Plane:
    """The matte of the upper rows of a frame of this height; `key` is from `_pack`."""
    rows, width = luma.shape
    out = np.empty((rows, width), np.float32)
    tints = resizer(tint, rows, width)
    keys = resizer(key, height, width)
    for y in range(rows):
        row = resized_row(keys, y)  # unpacking it would hide from Numba that its parts are contiguous
        sky_luma = row[0]
        opaque_from = row[1]
        slope = row[2]
        least = row[3]
        most = row[4]
        line_threshold = row[5]
        chroma_distance = resized_row(tints, y)[0]
        for x in range(width):
            level = np.float32(without_lines[y, x])
            darkness = (level - 255.0 * luma[y, x]) / min(level + _FLARE, 255.0)
            line = clamp(_LINE_GAIN * (darkness - line_threshold[x]), 0.0, 1.0)
            # The colour under a line is judged, so that its soft edge darkens the new sky as it did the old.
            luma_distance = min(abs(level / 255.0 - sky_luma[x]), abs(luma[y, x] - sky_luma[x]))
            alike = (opaque_from[x] - chroma_distance[x] - luma_distance) * slope[x]
            out[y, x] = clamp(alike, least[x], 1.0) * most[x] * (1.0 - line)
    return out
