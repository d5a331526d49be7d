"""The steps of a drawing in their order. In video, `history.stabilize` runs between the two."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from typing import Any

from scenivid.anime.drawing.background import paint_background, sharpen_background
from scenivid.anime.drawing.colours import Drawing, Reduced
from scenivid.anime.drawing.exposure import Light, expose, meter
from scenivid.anime.drawing.figures import FigureLight, find_people, meter_figures
from scenivid.anime.drawing.flats import fill
from scenivid.anime.drawing.hair import find_locks
from scenivid.anime.drawing.layers import PLAIN, Layers, find_layers, measure_focus
from scenivid.anime.drawing.likeness import Heads, keep_features, keep_heads, spare_indistinct
from scenivid.anime.drawing.paints import Paints
from scenivid.anime.drawing.pen import draw_strokes, outline_alpha, press_pen
from scenivid.anime.drawing.pencil import find_pencil_lines
from scenivid.anime.drawing.regions import find_regions
from scenivid.anime.drawing.sketch import make_sketch
from scenivid.anime.drawing.surfaces import Surfaces, find_surfaces
from scenivid.anime.drawing.tone import set_tone
from scenivid.imaging.fields import Field, Value, join, split

REFERENCE_SIDE = 720
"""The shorter side, in pixels, for which the lengths of a drawing are given."""
_MIN_SCALE = 0.75
_MAX_SCALE = 1.5
"""Limits of the factor on those lengths. A small frame keeps legible lines, and a large one gets finer
ones."""


@dataclass(frozen=True)
class DrawingOptions:
    """How frames are drawn."""

    amount: float = 1.0
    """How far colours are exposed, flattened and lit, 0..1."""
    line_width: float = 1.0
    """Factor on the width of all strokes."""
    scale: float = _MIN_SCALE
    """From `scale_for`."""
    real_faces: bool = False
    """Whether a drawing with layers keeps the filmed features, since no anime face will cover them."""

    @property
    def pen_width(self) -> float:
        return self.scale * self.line_width


@dataclass(frozen=True, eq=False)
class Analysis:
    """Everything from which a frame is drawn."""

    drawing: Drawing
    """The model's colours, with the sketch as their outline map."""
    image: Reduced
    surfaces: Surfaces
    pencil: Field | None = None
    """The thin lines of a background."""
    people: Value = 1.0
    """As in `FigureLight`."""


def scale_for(size: Sequence[int]) -> float:
    """The factor on lengths with which a drawing keeps its proportions at this inference size."""
    return min(max(min(size) / REFERENCE_SIDE, _MIN_SCALE), _MAX_SCALE)


def analyse(
    drawing: Drawing,
    light: Light,
    options: DrawingOptions,
    matte: Field | None = None,
    source: Field | None = None,
    heads: Heads | None = None,
    people: Value = 1.0,
) -> Analysis:
    """Analyse a model's output.

    Args:
        matte: subjects, skin and hair, at any size; None draws no layers.
        source: the luma of the model's input, whose blur the background's lines avoid.
        heads: where anime faces will be drawn, and where they won't.
        people: their matte, at any size. By default, all subjects are people.
    """
    image = Reduced.of(drawing)
    layers = PLAIN if matte is None else find_layers(image, matte)
    focus = 1.0 if source is None else measure_focus(source, image.line)
    locks = None if matte is None else find_locks(image, layers.hair)
    kinds = None if matte is None or isinstance(people, float) else join(people, split(matte)[0] - people)
    sketch = make_sketch(drawing.line, image, layers, locks.strands if locks else 0.0, kinds)
    pen = press_pen(sketch, image.luma, focus, layers, options.pen_width)
    regions = find_regions(image, layers)
    surfaces = find_surfaces(image, regions, layers, sketch.grain, pen, light.side, options.scale)
    drawing = replace(drawing, line=sketch.line)
    if matte is None or locks is None:
        return Analysis(drawing, image, surfaces)
    people = find_people(split(matte)[0], people)
    figures = meter_figures(image, layers, people, options.scale)
    surfaces = replace(surfaces, shadow=surfaces.shadow + locks.shade, figures=figures)
    surfaces, edges = paint_background(surfaces, image, regions, sketch.along, focus, layers)
    if source is None:
        return Analysis(drawing, image, surfaces, people=people)
    luma = drawing.luma
    cels = layers.cel
    if options.real_faces:
        surfaces, cels = spare_indistinct(surfaces, image.hue, focus)
        luma, surfaces = keep_features(luma, surfaces, source, focus, light, options.amount)
    elif heads is not None:
        luma, surfaces = keep_heads(luma, surfaces, heads, source, focus, light, options.amount)
    pencil = find_pencil_lines(source, edges, cels, options.line_width)
    return Analysis(replace(drawing, luma=luma), image, surfaces, pencil, people)


def draw(
    analysis: Analysis,
    light: Light,
    options: DrawingOptions,
    size: Sequence[int],
    alpha: Field | None = None,
    paints: Paints | None = None,
) -> Drawing:
    """Fill the colours, and draw the strokes at the height and width `size`.

    `alpha` has that size too, and gets a stroke along its border.
    """
    surfaces = analysis.surfaces
    skin = None if paints is None else (paints.skin.opacity, paints.skin.colour)
    figures = FigureLight.of(surfaces.figures, analysis.people, skin)
    luma, chroma = fill(analysis.drawing, analysis.image, surfaces, light, figures, options.amount, paints)
    strokes = draw_strokes(analysis.drawing.line, surfaces.pen, options.pen_width, size, analysis.pencil)
    is_upscaled = size[0] > luma.shape[-2]  # upscaling sharpens too
    if analysis.pencil is not None and not is_upscaled:
        luma = sharpen_background(luma, Layers.of(surfaces.mattes))
    if alpha is not None:
        strokes = outline_alpha(strokes, alpha, options.pen_width * size[0] / luma.shape[-2])
    return Drawing(luma, chroma, strokes)


def draw_images(model: Callable[[Any], Field], rgb: Field, amount: float) -> Field:
    """Expose, stylize and draw single images, without layers. `model` returns RGB and an outline map."""
    if not amount:
        return model(rgb)
    light = meter(rgb).light
    styled = model(set_tone(expose(rgb, light, amount), light.levels.weaken(amount)))
    if styled.shape[-3] == 3:
        return styled
    options = DrawingOptions(amount)
    return draw(analyse(Drawing.from_rgb(styled), light, options), light, options, rgb.shape[-2:]).to_rgb()
