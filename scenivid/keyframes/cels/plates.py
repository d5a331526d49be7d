"""Paints a plate from the previous one, from the keyframes around it and by filling the gaps."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from functools import lru_cache

import numpy as np

from scenivid.keyframe_rendering.cels.layout import recolour
from scenivid.keyframe_rendering.cels.mesh import Points, Texture, to_xy
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.storage import tracking_size
from scenivid.keyframes.cels.camera import find_background, hold_still, sample_grid
from scenivid.keyframes.cels.footage import Footage, limit_detail
from scenivid.keyframes.cels.handover import fit_colours
from scenivid.keyframes.cels.inpainting import fill_smoothly, inpaint
from scenivid.keyframes.cels.keys import Keys
from scenivid.keyframes.cels.masks import grow, keep_touching
from scenivid.keyframes.cels.matching import match_exposure
from scenivid.keyframes.cels.mosaic import Mosaic, Patch, invert_grid
from scenivid.keyframes.cels.spans import Span, find_changes
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer
from scenivid.pixels import Bitmap

_HOLE_PX = 8
"""Distance from a figure within which a keyframe fills no gap, in case its cut has missed a line."""
_SURROUNDINGS_PX = 24
"""Distance from its figures, and from changes of the scene, within which each keyframe repaints the plate."""
_SAMPLING_S = 0.2
"""Time between the frames from which the filmed background is assembled."""
_INPAINTED_PX = 20
_MIN_SYNTHESIS_PX = 300
"""The depth to which a gap can continue the paint around it, and the least area to synthesize beyond."""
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
    """The filmed background, brightened like the footage."""
    filmed: Mask
    """Where any frame shows that."""
    depicted: Bitmap
    """The filmed background that the paint shows. It is older than `source` where paint is inherited."""
    changed: Mask
    """Where a keyframe has revised the previous plate, because the scene has changed."""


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
        step = self._footage.count_frames(_SAMPLING_S)
        numbers = {*range(span.anchor % step, len(self._footage), step), min(span.grids), max(span.grids)}
        source = self._assemble_source(
            span, mosaic.texture.box, {*numbers, *self._keys.frames}, self._footage.image
        )
        self._synthesize(mosaic, span, source.filled, nearest - nearest % _SYNTHESIZER_KEYFRAMES)
        if not mosaic.filled.any():  # the figures fill the frame
            mosaic.add(Patch(Texture.of_frame(painting, size), np.ones(size, np.bool_), mosaic.nodes))
        paint = replace(mosaic.texture, image=inpaint(mosaic.texture.image, ~mosaic.filled))
        depicted = source.texture.image
        if parent is not None and previous is not None and span.inherited is not None:
            older = Patch(Texture(parent.depicted, parent.paint.box), parent.filmed, previous.grid)
            depicted = _paste(depicted, *_view_filmed(older, paint.box, depicted))
        elif span.anchor in self._keys.frames:
            own = self._filmed_patch(nearest, self._keyframe_patch(nearest, span, mosaic, 0))
            depicted = _paste(depicted, *_view_filmed(own, paint.box, depicted))
        plate = Plate(
            paint, from_keyframes, source.texture.image, source.filled, depicted, np.zeros_like(source.filled)
        )
        is_patched = span.inherited is not None and span.anchor in self._keys.frames
        return self.revise(plate, span, span.anchor) if is_patched else plate

    def revise(self, plate: Plate, span: Span, number: int) -> Plate:
        """Repaint what has changed in the scene, and the figures' surroundings, from the keyframe of a frame.

        The latter brings their shadows and whatever its cut has missed, and removes the previous keyframe's.
        """
        box, keyframe = plate.paint.box, self._keys.frames.index(number)
        mosaic = Mosaic(box, to_xy(plate.paint.size) / (box[1] - box[0]))
        mosaic.texture.image[:] = plate.paint.image
        mosaic.filled |= plate.from_keyframes
        figures = np.zeros(mosaic.size, np.bool_)
        for index in keyframe - 1, keyframe:
            if (frame := self._keys.frames[index]) in span.grids:
                mask = Texture.of_frame(self._keys.cutout(index).painted, self._footage.size)
                figures |= mosaic.project(mask, self._grid_to_frame(span, frame, mosaic))
        patch = self._keyframe_patch(keyframe, span, mosaic, 0)
        current, seen = _view_filmed(self._filmed_patch(keyframe, patch), box, plate.depicted)
        changed = find_changes(current, plate.depicted, seen & plate.filmed)
        area = grow(figures | changed, _SURROUNDINGS_PX)
        mosaic.repaint(patch, area)
        source, depicted = (_paste(image, current, seen & area) for image in (plate.source, plate.depicted))
        return Plate(mosaic.texture, mosaic.filled, source, plate.filmed, depicted, changed)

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
            is_whole = frames[index] == span.anchor and span.inherited is None
            mosaic.add(
                self._keyframe_patch(index, span, mosaic, 0 if is_whole else _HOLE_PX), matched=not is_whole
            )
            if is_whole:
                mosaic.fixed |= mosaic.filled
            if previous is not None and index == shown[0] and span.inherited is None and not span.is_relit:
                _adopt_colours(mosaic, previous)
        if previous is not None:
            mosaic.add(previous, matched=True)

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
        return invert_grid(
            hold_still(span.grids[number], self._footage.size), self._footage.size, mosaic.nodes
        )

    def _keyframe_patch(self, keyframe: int, span: Span, mosaic: Mosaic, margin_px: int) -> Patch:
        """A keyframe's background, without a margin along its figures."""
        size = self._footage.size
        example = self._keys.example(keyframe)
        covered = (resize_image(example.valid.view(np.uint8), size) > 0) & ~self._footage.bars
        valid = grow(covered & ~self._keys.cutout(keyframe).painted, -margin_px)
        grid = self._grid_to_frame(span, self._keys.frames[keyframe], mosaic)
        return Patch(Texture.of_frame(example.painting, size), valid, grid)

    def _filmed_patch(self, keyframe: int, painted: Patch) -> Patch:
        """The source of a `_keyframe_patch`. The matte isn't used: it also covers cars that have no cel."""
        image = self._footage.image(self._keys.frames[keyframe])
        valid = painted.valid & ~grow(self._keys.cutout(keyframe).filmed, _HOLE_PX)
        return Patch(Texture.of_frame(image, self._footage.size), valid, painted.grid)

    def _assemble_source(
        self, span: Span, box: Points, numbers: Iterable[int], read: Callable[[int], Bitmap]
    ) -> Mosaic:
        """The filmed background without its subjects, each part from the frame nearest to the anchor."""
        footage, size = self._footage, self._footage.size
        mosaic = Mosaic(box, to_xy(read(0).shape) / to_xy(size))
        for number in sorted(
            span.grids.keys() & numbers, key=lambda number: (abs(number - span.anchor), number)
        ):
            valid = find_background(footage, number) > 0
            if number in self._keys.frames:  # what wasn't cut out is on the plate, whatever the matte says
                cutout = self._keys.cutout(self._keys.frames.index(number))
                valid |= ~keep_touching(~valid, cutout.filmed | footage.bars)
                valid &= ~grow(cutout.filmed, _HOLE_PX)
            grid = self._grid_to_frame(span, number, mosaic)
            if mosaic.gains_from(mosaic.project(Texture.of_frame(valid, size), grid)):
                mosaic.add(Patch(Texture.of_frame(read(number), size), valid, grid))
        mosaic.texture.image[:] = fill_smoothly(mosaic.texture.image, ~mosaic.filled)
        return mosaic

    def _synthesize(self, mosaic: Mosaic, span: Span, filmed: Mask, keyframe: int) -> None:
        """Fill wide gaps from the filmed background, in the manner of a keyframe."""
        deep = filmed & ~grow(mosaic.filled, _INPAINTED_PX)
        if (
            deep.sum() < _MIN_SYNTHESIS_PX
            or self._keys.replaces_scene
            or (synthesizer := self._synthesizer(keyframe)) is None
        ):
            return
        footage = self._footage
        source = self._assemble_source(span, mosaic.texture.box, footage.detailed, footage.detailed_image)
        gaps = grow(deep, _INPAINTED_PX) & ~mosaic.filled
        needed = grow(gaps, _SYNTHESIS_OVERLAP_PX) & source.filled
        ratio = tracking_size(*self._footage.size)[1] / self._footage.size[1]
        coarse = tuple(max(2, round(side * ratio)) for side in mosaic.size)
        mask = resize_image(grow(needed, _HOLE_PX).view(np.uint8), coarse) > 0
        paint = synthesizer.synthesize(source.texture.image, mask).paint
        mosaic.add(Patch(Texture(paint, mosaic.texture.box), needed, mosaic.nodes), matched=True)

    def _fit_synthesizer(self, keyframe: int) -> KeyframeSynthesizer | None:
        """Learn a keyframe's background; None if it has hardly any."""
        example, cutout = self._keys.example(keyframe), self._keys.cutout(keyframe)
        clear = ~grow(cutout.painted | cutout.filmed, _HOLE_PX)
        clear &= resize_image(example.valid.view(np.uint8), clear.shape) > 0
        if clear.sum() < _MIN_EXAMPLE_PX:
            return None
        source, painting = limit_detail(example.source), limit_detail(example.painting)
        valid = resize_image(clear.view(np.uint8), source.shape[:2])
        return KeyframeSynthesizer([ExamplePair(self._footage.brighten(source), painting, valid > 0)])


def _view_filmed(patch: Patch, box: Points, background: Bitmap) -> tuple[Bitmap, Mask]:
    """A filmed patch with the plane and the exposure of a plate's filmed background, and what it covers."""
    view = Mosaic(box, np.ones(2, np.float32))
    view.add(patch)
    return match_exposure(view.texture.image, background, view.filled)[0], view.filled


def _paste(image: Bitmap, other: Bitmap, mask: Mask) -> Bitmap:
    return np.where(mask[..., None], other, image)


def _adopt_colours(mosaic: Mosaic, previous: Patch) -> None:
    """Give a new plate the colours of the previous one."""
    before = Mosaic(mosaic.texture.box, np.ones(2, np.float32))
    before.add(previous)
    ours = resize_image(mosaic.texture.image, mosaic.size)
    colours = fit_colours(ours, before.texture.image, mosaic.filled & before.filled)
    mosaic.texture.image[:] = recolour(mosaic.texture.image, colours)
