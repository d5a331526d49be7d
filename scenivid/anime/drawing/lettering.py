"""Restores the print on clothes and held things, which flat colours and ink erase.

Within the print, the drawing keeps its mean colour, and takes the fine detail of the source's luma and of
the model's chroma. Nothing changes where the source is plain, so a wrong matte at most shows a pattern or a
fold more exactly. Sigmas are in pixels at quarter resolution, for a `scale` of 1.
"""

from __future__ import annotations

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.layers import Layers
from scenivid.imaging.fields import Field, erode, gaussian_filter, join, resize_to, shrink, split
from scenivid.imaging.pointwise import clip, maximum, minimum, pointwise, stack
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.windows import FieldWindow

_Planes = tuple[Field, ...]
_DETAIL_SIGMA = 2.0
"""Shapes that are smaller than this come from the source."""
_MARK_SIGMA = 1.25
_MARKED = (0.012, 0.03)
"""The mean size of the detail within that sigma over which it changes from noise to marks."""
_CLOTHED = (0.1, 0.6)
"""The share of a pixel over which it counts as clothes or a thing. A held one is often only half a cel."""
_SILHOUETTE = 5
"""The side of the square by which a cel is eroded to keep its outline, at half resolution."""
_GAIN = (1.25, 2.0)
"""The limits of the factor on the detail. It grows with the light that the drawing has added."""
_FLARE = 0.1
"""Luma that keeps the ratio of two dark tones from being noise."""
_LEAST_WEIGHT = 1e-3
_MARGIN = 16
"""Around the matte, at half resolution. It exceeds the reach of both filters."""


def restore_print(
    drawing: Drawing, model_chroma: Field, source: Field, matte: Field, layers: Layers, scale: float
) -> Drawing:
    """Return a finished drawing with its print. Skin, hair and the background stay as they are.

    Args:
        model_chroma: the chroma before it was flattened, which has the style's colours.
        source: the luma of the source, at the size of the drawing's.
        matte: 1 on the print, at any size.
    """
    matte = resize_to(matte, layers.cel.shape[-2:])
    window = FieldWindow.around(matte, _MARGIN).for_double(source)
    part, model_chroma, source, matte = window.crop((drawing, model_chroma, source, matte))
    matte = matte * erode(_find_clothed(*window.crop(layers.mattes)), _SILHOUETTE)
    weight = shrink(matte) + _LEAST_WEIGHT
    lost_chroma = resize_to(model_chroma, part.chroma.shape[-2:]) - part.chroma
    planes = source, part.luma, *split(lost_chroma)
    filmed, drawn, *tints = _average(planes, weight, scale * _DETAIL_SIGMA)
    marks = gaussian_filter(shrink(_measure_detail(source, filmed), 2), scale * _MARK_SIGMA)
    cover = matte * resize_to(smoothstep(marks, *_MARKED), matte.shape[-2:])
    luma = _replace_detail(part.luma, source, filmed, drawn, cover)
    chroma = _add_colours(tuple(split(part.chroma)), tuple(split(lost_chroma)), tuple(tints), cover)
    line = _erase_ink(part.line, cover)
    return Drawing(
        window.paste(luma, drawing.luma),
        window.paste(chroma, drawing.chroma),
        window.paste(line, drawing.line),
    )


def _average(planes: _Planes, weight: Field, sigma: float) -> list[Field]:
    """Blur each plane with these weights, so that no colour from outside the print spreads into it."""
    reduced = (resize_to(shrink(one), weight.shape[-2:]) for one in planes)
    total, *sums = split(gaussian_filter(join(weight, *(weight * one for one in reduced)), sigma))
    return [one / total for one in sums]


@pointwise
def _find_clothed(cel: Field, skin: Field, hair: Field) -> Field:
    return smoothstep(cel - skin - hair, *_CLOTHED)


@pointwise
def _measure_detail(source: Field, filmed: Field) -> Field:
    return abs(source - filmed)


@pointwise
def _replace_detail(luma: Field, source: Field, filmed: Field, drawn: Field, cover: Field) -> Field:
    least, most = _GAIN
    gain = minimum(least * maximum((drawn + _FLARE) / (filmed + _FLARE), 1.0), most)
    return luma + cover * (clip(drawn + gain * (source - filmed)) - luma)


@pointwise
def _add_colours(chroma: _Planes, lost: _Planes, means: _Planes, cover: Field) -> Field:
    return stack(*(own + cover * (one - mean) for own, one, mean in zip(chroma, lost, means, strict=True)))


@pointwise
def _erase_ink(line: Field, cover: Field) -> Field:
    return line * (1 - cover)
