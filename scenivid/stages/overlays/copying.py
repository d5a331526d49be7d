"""Puts a frame's overlays in front of its result. This is the only place that copies them from the source.

Inside a face that is drawn, nothing is copied, whatever the matte says. `letters` redraws the lettering
and the other opaque strokes that the frame has there.

Elsewhere, the matte is wider than the strokes, so it also covers the lines that a style draws around them.
That rim gets the colour of the drawn background. Differences of colour are summed over luma, Cb and Cr.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import fill_outlines, gaussian_blur, masked_means, square_kernel
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.imaging.row_band import RowBand
from scenivid.imaging.windows import find_window
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.formats import convert_layout
from scenivid.stages.overlays.faces import map_features, map_protection
from scenivid.stages.overlays.inks import FaceRegion
from scenivid.stages.overlays.letters import redraw_overlays
from scenivid.stages.overlays.repainted import OldColours, replace_background
from scenivid.stages.overlays.tracking import Overlays
from scenivid.video.yuv import rgb_to_stored

Grade = Callable[[Canvas], None]
"""Changes the colours of a canvas in place."""

# Lengths are in pixels of the matte.
_REDUCTION = 4
_BACKGROUND_SIGMA = 1.5
"""The background's colour is taken at the size of the matte divided by this factor, within this sigma."""
_BACKGROUND = (30 / 255, 12 / 255)
"""Difference from the filmed background over which a pixel belongs to the rim."""
_WHITE = 0.9
_REPLACED = (40 / 255, 70 / 255)
"""Outlined letters of this luma aren't rim, even on white, until the backgrounds differ by this much."""
_OUTLINES = square_kernel(4)
"""How far from a stroke the rim is needed."""
_LEGIBLE = (0.3, 0.18)
"""The contrast of a stroke with the drawn background over which it comes to need a shadow."""
_SHADOW_SIGMA = 2.0
_SHADOW = (0.0, 0.3)
"""A blur of the strokes, and a ramp of the result that makes that shadow."""
_EDGE_REACH = 2
"""The distance within which a sharp edge is complete."""
_CONTEXT = 24
"""The surroundings in which strokes on a face are examined."""


def copy_overlays(
    source: Clip | StoredClip,
    result: Clip | StoredClip,
    overlays: Overlays,
    faces: Sequence[HeadPlace] = (),
    grade: Grade | None = None,
    old_colours: OldColours | None = None,
) -> Clip | StoredClip:
    """Return the result of one frame with its overlays.

    Args:
        overlays: their opacity isn't all 0.
        faces: those that are drawn.
        grade: is applied to what isn't certainly an overlay.
        old_colours: those that `--object` has painted over.
    """
    canvas, filmed = Canvas.of(result), read_like(source, result)
    if (protected := map_protection(faces, overlays)) is not None:
        shown = filmed
        if grade is not None:
            grade(shown := filmed.copy())
            shown.mix(filmed, np.divide(overlays.certain, 255, dtype=np.float32))
        _redraw_strokes(canvas, shown, overlays.opacity, protected, faces)
    for band in RowBand.around_each(overlays.opacity, canvas.size[0]):
        _copy_band(band, canvas, filmed, overlays, protected, grade, old_colours)
    return canvas.as_clip(result)


def _copy_band(
    band: RowBand,
    canvas: Canvas,
    filmed: Canvas,
    overlays: Overlays,
    protected: Plane | None,
    grade: Grade | None,
    old_colours: OldColours | None,
) -> None:
    opacity = band.crop(overlays.opacity) / np.float32(255)
    share = opacity if protected is None else opacity * (1 - band.crop(protected))
    drawn, filmed = band.crop_canvas(canvas), band.crop_canvas(filmed)
    shown = filmed
    if grade is not None:
        shown = filmed.copy()
        grade(shown)
    certain = band.crop(overlays.certain) / np.float32(255)
    if old_colours is not None and (matte := band.crop(old_colours.matte)).any():
        in_band = OldColours(matte, [band.crop(one) for one in old_colours.areas])
        is_painted = _copy_onto_paint(drawn, _ungrade(shown, filmed, certain), opacity, share, in_band)
        share = share * (1 - is_painted)
    rim = np.zeros((1, 1), np.float32)
    if overlays.on_card is None:
        rim, needed = _recolour_rim(shown, filmed, drawn, opacity)
        share = share * needed
    if grade is not None:
        shown.mix(filmed, resize(certain, shown.size) * (1 - rim))
    drawn.mix(shown, share)


def _ungrade(graded: Canvas, filmed: Canvas, certain: Plane) -> Canvas:
    """A copy in which only what isn't certainly an overlay has the colour grade."""
    shown = graded.copy()
    shown.mix(filmed, certain)
    return shown


def _copy_onto_paint(
    drawn: Canvas, shown: Canvas, opacity: Plane, share: Plane, old_colours: OldColours
) -> Plane:
    """Copy the overlays on and beside painted things, and return where that is, at the size of `opacity`."""
    source, result = (np.array(_read_planes(one, one.size)) for one in (shown, drawn))
    if (repainted := replace_background(source, result, opacity, old_colours)) is None:
        return np.zeros_like(opacity)
    for plane, new in zip((shown.luma, *shown.chroma), repainted.image, strict=True):
        plane[:] = resize(new, plane.shape)
    is_painted = resize(repainted.is_painted, opacity.shape)
    needed = cv.dilate(resize(repainted.strokes, opacity.shape), _OUTLINES)
    drawn.mix(shown, share * needed * is_painted)
    return is_painted


def read_like(source: Clip | StoredClip, result: Clip | StoredClip) -> Canvas:
    """The source in the format of the result. A GPU takes RGB, and may return YUV."""
    if isinstance(result, Clip):
        return Canvas.of(source)
    stored = source if isinstance(source, StoredClip) else rgb_to_stored(source)
    return Canvas.of(convert_layout(stored, result.layout))


def _recolour_rim(shown: Canvas, filmed: Canvas, drawn: Canvas, opacity: Plane) -> tuple[Plane, Plane]:
    """Give the rim in `shown` the colour of the drawn background. Return it, and 1 near the strokes."""
    size = tuple(-(-side // _REDUCTION) for side in opacity.shape)
    uncovered = np.asarray(resize(opacity, size) == 0, np.float32)

    def read_background(canvas: Canvas) -> list[Plane]:
        return masked_means(_read_planes(canvas, size), uncovered, _BACKGROUND_SIGMA)

    before, after = read_background(filmed), read_background(drawn)
    copied = before if shown is filmed else read_background(shown)
    background = [resize(plane, filmed.size) for plane in before]
    rim = ramp(_measure_distance(_read_planes(filmed, filmed.size), background), *_BACKGROUND)
    if before[0].max() > _WHITE - _BACKGROUND[0]:
        is_fill = (fill_outlines((rim < 0.5).view(np.uint8)) > 0) & (filmed.luma > _WHITE)
        replaced = ramp(_measure_distance(before, after), *_REPLACED)
        rim[is_fill] *= resize(replaced, filmed.size)[is_fill]
    strokes = 1 - resize(rim, opacity.shape)
    shifts = [new - old for old, new in zip(copied, after, strict=True)]
    shadow = _find_shadow(resize(filmed.luma, opacity.shape), strokes, before[0], after[0])
    shifts[0] = resize(shifts[0], opacity.shape) * (1 - shadow)
    for plane, shift in zip((shown.luma, *shown.chroma), shifts, strict=True):
        plane += resize(rim, plane.shape) * resize(shift, plane.shape)
    return rim, cv.dilate(strokes, _OUTLINES)


def _find_shadow(luma: Plane, strokes: Plane, filmed: Plane, drawn: Plane) -> Plane:
    """1 where the rim keeps its luma, because its letters would be illegible on the drawn background."""
    lightest, darkest = cv.dilate(luma, _OUTLINES), cv.erode(luma, _OUTLINES)
    filmed, drawn = resize(filmed, luma.shape), resize(drawn, luma.shape)
    contrast = np.where(lightest - filmed > filmed - darkest, lightest - drawn, drawn - darkest)
    is_near = ramp(gaussian_blur(strokes, _SHADOW_SIGMA), *_SHADOW)
    return np.asarray(is_near * ramp(contrast, *_LEGIBLE))


def _redraw_strokes(
    canvas: Canvas, filmed: Canvas, opacity: Grey, protected: Plane, faces: Sequence[HeadPlace]
) -> None:
    """Draw the strokes that the source has under the protected part of a matte."""
    if not (on_faces := opacity * (protected > 0)).any():
        return
    spans = zip(find_window(on_faces, _CONTEXT), opacity.shape, canvas.size, strict=True)
    rows, columns = (
        slice(part.start * side // own, min(part.stop, own) * side // own) for part, own, side in spans
    )
    box = columns.start, rows.start, columns.stop, rows.stop
    planes = opacity, on_faces, map_features(faces, opacity.shape)
    matte, share, features = (cv.resize(plane, canvas.size[::-1])[rows, columns] for plane in planes)
    reach = round(_EDGE_REACH * max(canvas.size[0] / len(opacity), 1))
    strokes = redraw_overlays(FaceRegion(255 * filmed.read(box), matte > 0, features > 0, reach))
    canvas.over(box, strokes.rgb / np.float32(255), strokes.opacity * share / np.float32(255))


def _read_planes(canvas: Canvas, size: tuple[int, ...]) -> list[Plane]:
    return [resize(plane, size) for plane in (canvas.luma, *canvas.chroma)]


def _measure_distance(one: list[Plane], other: list[Plane]) -> Plane:
    return np.asarray(sum(map(cv.absdiff, one, other)))
