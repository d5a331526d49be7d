"""Paints a plate from the previous one, from the keyframes around it and, for the rest, by synthesis."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import lru_cache

import cv2
import numpy as np

from scenivid.imaging.filters import fast_blur
from scenivid.imaging.planes import cv
from scenivid.keyframes.cels.camera import find_background, sample_grid
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.handover import fit_colours
from scenivid.keyframes.cels.keys import Keys
from scenivid.keyframes.cels.masks import grow, keep_touching
from scenivid.keyframes.cels.mosaic import Mosaic, Patch, invert_grid
from scenivid.keyframes.cels.spans import Span
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.rendering.cels.layout import recolour
from scenivid.keyframes.rendering.cels.mesh import Points, Texture, mix, to_xy
from scenivid.keyframes.rendering.correspondences import Mask
from scenivid.keyframes.rendering.storage import tracking_size
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer
from scenivid.pixels import Bitmap

_HOLE_PX = 8
"""Distance from a figure within which other keyframes paint the plate, in case the cut has missed a line."""
_CEL_PX = 4
"""The distance within which the keyframe's own paint is never used."""
_REMNANT_LEVELS = 14
"""Difference from the paint beyond, in 8-bit levels, from which paint between the two is the figure's."""
_SAMPLING_S = 0.2
"""Time between the frames from which the filmed background is assembled."""
_MIN_SYNTHESIS_PX = 300
"""Area from which a gap is synthesized instead of being filled smoothly."""
_MIN_EXAMPLE_PX = 1200
"""Area of background from which synthesis can be learned."""
_SYNTHESIS_OVERLAP_PX = 32
"""Margin around a gap that is synthesized too, by which the seam is matched."""
_SYNTHESIZER_KEYFRAMES = 6
"""Consecutive keyframes that share one synthesizer, which is slow to fit."""
_MAX_EXTENT = 1.5
"""Frames by which a plate may reach beyond each side of its anchor."""


@dataclass(frozen=True, eq=False)
class Plate:
    """A painted background. The masks have the planning size."""

    paint: Texture
    from_keyframes: Mask
    """Where the paint isn't synthesized."""
    source: Bitmap
    """The filmed background."""
    filmed: Mask
    """Where any frame shows that."""


class PlatePainter:
    """Paints the plates of one shot."""

    def __init__(self, footage: Footage, keys: Keys) -> None:
        self._footage = footage
        self._keys = keys
        self._synthesizer = lru_cache(1)(self._fit_synthesizer)

    def paint(self, span: Span, parent: Plate | None) -> Plate:
        """Paint the plate of a span, given the previous one."""
        size, nearest = self._footage.size, self._keys.nearest(span.anchor)
        painting = self._keys.example(nearest).painting
        scale = to_xy(painting.shape) / to_xy(size)
        mosaic = Mosaic(self._find_extent(span, scale), scale)
        previous = None
        if parent is not None and span.to_parent is not None:
            previous = Patch(
                parent.paint, parent.from_keyframes, sample_grid(span.to_parent, mosaic.nodes, size)
            )
        self._add_keyframes(mosaic, span, previous)
        from_keyframes = mosaic.filled.copy()
        if parent is not None and previous is not None and span.inherited is not None:
            mosaic.add(replace(previous, valid=parent.filmed), matched=True)
        source = self._assemble_source(span, mosaic.texture.box)
        self._synthesize(mosaic, source, nearest - nearest % _SYNTHESIZER_KEYFRAMES)
        if not mosaic.filled.any():  # the figures fill the frame
            mosaic.add(Patch(Texture.of_frame(painting, size), np.ones(size, np.bool_), mosaic.nodes))
        mosaic.inpaint()
        return Plate(
            mosaic.texture, from_keyframes, resize_image(source.texture.image, mosaic.size), source.filled
        )

    def _add_keyframes(self, mosaic: Mosaic, span: Span, previous: Patch | None) -> None:
        """Add the keyframes in a span, the nearest first, and what the previous plate has of others."""
        frames = self._keys.frames
        shown = [index for index, frame in enumerate(frames) if frame in span.grids]
        shown.sort(key=lambda index: abs(frames[index] - span.anchor))
        if previous is not None and span.inherited is not None:
            mosaic.add(previous, matched=True)
            mosaic.filled &= ~mosaic.project(
                Texture.of_frame(~span.inherited, self._footage.size), mosaic.nodes
            )
        for index in shown:
            mosaic.add(self._keyframe_patch(index, span, mosaic), matched=True)
            if previous is not None and index == shown[0] and span.inherited is None and not span.is_relit:
                _adopt_colours(mosaic, previous)
        if previous is not None:
            mosaic.add(previous, matched=True)
        for index in dict.fromkeys((shown[0], min(shown), max(shown)) if shown else ()):
            mosaic.add(self._keyframe_patch(index, span, mosaic, margins=True), matched=True)

    def _find_extent(self, span: Span, scale: Points) -> Points:
        """The rectangle that a span's frames show, rounded outwards to whole pixels of the painting."""
        frame = to_xy(self._footage.size)
        low = np.min([grid.min((0, 1)) for grid in span.grids.values()], 0)
        high = np.max([grid.max((0, 1)) for grid in span.grids.values()], 0)
        low, high = np.clip([low, high], -_MAX_EXTENT * frame, (1 + _MAX_EXTENT) * frame) * scale
        return np.asarray([np.floor(low + 0.25), np.ceil(high - 0.25)] / scale, np.float32)

    def _grid_to_frame(self, span: Span, number: int, mosaic: Mosaic) -> Points:
        if number == span.anchor:
            return mosaic.nodes
        return invert_grid(span.grids[number], self._footage.size, mosaic.nodes)

    def _keyframe_patch(self, keyframe: int, span: Span, mosaic: Mosaic, margins: bool = False) -> Patch:
        """A keyframe's background. Its `margins`, along figures and the frame's border, are less reliable."""
        size = self._footage.size
        example = self._keys.example(keyframe)
        covered = (resize_image(example.valid.view(np.uint8), size) > 0) & ~self._footage.bars
        figures = self._keys.cutout(keyframe).painted
        if margins:
            painting = _clear_margin(example.painting, figures)
            valid = covered & ~grow(figures, _CEL_PX)
        else:
            painting = example.painting
            valid = grow(np.pad(covered & ~figures, 1), -_HOLE_PX)[1:-1, 1:-1]
        grid = self._grid_to_frame(span, self._keys.frames[keyframe], mosaic)
        return Patch(Texture.of_frame(painting, size), valid, grid)

    def _assemble_source(self, span: Span, box: Points) -> Mosaic:
        """The filmed background without its subjects, each part from the frame nearest to the anchor."""
        footage, size = self._footage, self._footage.size
        mosaic = Mosaic(box, to_xy(footage.detailed_image(span.anchor).shape) / to_xy(size))
        step = footage.count_frames(_SAMPLING_S)
        numbers = {number for number in span.grids if (number - span.anchor) % step == 0}
        numbers |= {min(span.grids), max(span.grids), *(span.grids.keys() & self._keys.frames)}
        for number in sorted(numbers, key=lambda number: (abs(number - span.anchor), number)):
            valid = find_background(footage, number) > 0
            if number in self._keys.frames:  # what wasn't cut out is on the plate, whatever the matte says
                cutout = self._keys.cutout(self._keys.frames.index(number))
                valid |= ~keep_touching(~valid, cutout.filmed | footage.bars)
                valid &= ~grow(cutout.filmed, _HOLE_PX)
            grid = self._grid_to_frame(span, number, mosaic)
            if mosaic.gains_from(mosaic.project(Texture.of_frame(valid, size), grid)):
                mosaic.add(Patch(Texture.of_frame(footage.detailed_image(number), size), valid, grid))
        mosaic.inpaint()
        return mosaic

    def _synthesize(self, mosaic: Mosaic, source: Mosaic, keyframe: int) -> None:
        """Fill what no keyframe shows from the filmed background, in the manner of a keyframe."""
        gaps = source.filled & ~mosaic.filled
        if (
            grow(gaps, -_CEL_PX).sum() < _MIN_SYNTHESIS_PX
            or (synthesizer := self._synthesizer(keyframe)) is None
        ):
            return
        needed = grow(gaps, _SYNTHESIS_OVERLAP_PX) & source.filled
        ratio = tracking_size(*self._footage.size)[1] / self._footage.size[1]
        coarse = tuple(max(2, round(side * ratio)) for side in mosaic.size)
        mask = resize_image(grow(needed, _CEL_PX).view(np.uint8), coarse) > 0
        paint = synthesizer.synthesize(self._footage.brighten(source.texture.image), mask).paint
        mosaic.add(Patch(Texture(paint, mosaic.texture.box), needed, mosaic.nodes), matched=True)

    def _fit_synthesizer(self, keyframe: int) -> KeyframeSynthesizer | None:
        """Learn a keyframe's background; None if it has hardly any."""
        source = self._footage.detailed_image(self._keys.frames[keyframe])
        example, cutout = self._keys.example(keyframe), self._keys.cutout(keyframe)
        clear = ~grow(cutout.painted | cutout.filmed, _HOLE_PX)
        clear &= resize_image(example.valid.view(np.uint8), clear.shape) > 0
        if clear.sum() < _MIN_EXAMPLE_PX:
            return None
        painting, valid = (
            resize_image(one, source.shape[:2]) for one in (example.painting, clear.view(np.uint8))
        )
        return KeyframeSynthesizer([ExamplePair(self._footage.brighten(source), painting, valid > 0)])


def _adopt_colours(mosaic: Mosaic, previous: Patch) -> None:
    """Give a new plate the colours of the previous one."""
    before = Mosaic(mosaic.texture.box, np.ones(2, np.float32))
    before.add(previous)
    ours = resize_image(mosaic.texture.image, mosaic.size)
    colours = fit_colours(ours, before.texture.image, mosaic.filled & before.filled)
    mosaic.texture.image[:] = recolour(mosaic.texture.image, colours)


def _clear_margin(painting: Bitmap, figures: Mask) -> Bitmap:
    """Remove what the cut has left of the figures' outlines: paint near them that is unlike that beyond."""
    hole = grow(figures, _HOLE_PX)
    if hole.all() or not hole.any():
        return painting
    small = resize_image(painting, hole.shape)
    _, nearest = cv.distanceTransformWithLabels(
        hole.view(np.uint8), cv2.DIST_L2, 3, labelType=cv2.DIST_LABEL_PIXEL
    )
    continued = fast_blur(small[~hole][nearest - 1], 0.8)
    differs = grow(hole & (cv.absdiff(small, continued).max(2) > _REMNANT_LEVELS), 1) & hole
    size = painting.shape[1::-1]
    return mix(painting, cv.resize(continued, size), cv.resize(differs.astype(np.float32), size))
