"""Copies a frame's source through the matte of its overlays.

The matte is wider than the strokes, so it also covers the lines that a style draws around them. Where the
background has a quite different colour in the result, as under a painted sky, that rim is left out.
Differences of colour are summed over luma, Cb and Cr.
"""

from __future__ import annotations

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import masked_means
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.imaging.row_band import RowBand
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.formats import convert_layout
from scenivid.video.yuv import rgb_to_stored

_REDUCTION = 4
_BACKGROUND_SIGMA = 1.5
"""The background's colour is taken at the size of the matte divided by this factor, within this sigma."""
_REPLACED = (40 / 255, 70 / 255)
"""Difference between the two backgrounds over which a rim would show."""
_BACKGROUND = (30 / 255, 12 / 255)
"""Difference from the filmed background over which a pixel belongs to the rim."""


def copy_overlays(source: Clip | StoredClip, result: Clip | StoredClip, opacity: Grey) -> Clip | StoredClip:
    """Return the result of one frame with its overlays as filmed. `opacity` has any size, and isn't all 0."""
    canvas = Canvas.of(result)
    band = RowBand.around(opacity, canvas.size[0])
    filmed, drawn = band.crop_canvas(_read_like(source, result)), band.crop_canvas(canvas)
    drawn.mix(filmed, _remove_rim(band.crop(opacity) / np.float32(255), filmed, drawn))
    return canvas.as_clip(result)


def _read_like(source: Clip | StoredClip, result: Clip | StoredClip) -> Canvas:
    """The source in the format of the result. A GPU takes RGB, and may return YUV."""
    if isinstance(result, Clip):
        return Canvas.of(source)
    stored = source if isinstance(source, StoredClip) else rgb_to_stored(source)
    return Canvas.of(convert_layout(stored, result.layout))


def _remove_rim(share: Plane, filmed: Canvas, drawn: Canvas) -> Plane:
    size = tuple(-(-side // _REDUCTION) for side in share.shape)
    covered = resize(share, size) > 0
    before, after = (
        masked_means(_read_planes(one, size), np.asarray(~covered, np.float32), _BACKGROUND_SIGMA)
        for one in (filmed, drawn)
    )
    replaced = ramp(_measure_distance(before, after), *_REPLACED)
    if not replaced[covered].any():
        return share
    background = [resize(plane, filmed.size) for plane in before]
    rim = ramp(_measure_distance(_read_planes(filmed, filmed.size), background), *_BACKGROUND)
    return np.asarray(resize(share, filmed.size) * (1 - rim * resize(replaced, filmed.size)))


def _read_planes(canvas: Canvas, size: tuple[int, ...]) -> list[Plane]:
    return [resize(plane, size) for plane in (canvas.luma, *canvas.chroma)]


def _measure_distance(one: list[Plane], other: list[Plane]) -> Plane:
    return np.asarray(sum(map(cv.absdiff, one, other)))
