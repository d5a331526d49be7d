"""Plans the background layer of each frame of a shot, with a handover wherever the plate changes."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from itertools import pairwise
from pathlib import Path

import numpy as np

from scenivid.imaging.jit.kernels import ease
from scenivid.keyframe_rendering.cels.layout import Layer, Placement, expand_share
from scenivid.keyframe_rendering.cels.mesh import (
    Points,
    Texture,
    grid_nodes,
    mix,
    sample,
    sample_inside,
    view_through,
)
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.camera import find_background, fit_flow, hold_still, measure_travel, sample_grid
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.handover import plan_shares
from scenivid.keyframes.cels.keys import Keys
from scenivid.keyframes.cels.masks import grow
from scenivid.keyframes.cels.matching import measure_texture, register
from scenivid.keyframes.cels.plates import Plate, PlatePainter
from scenivid.keyframes.cels.spans import Span, follow_spans
from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

_HANDOVER_S = 0.6
_OBJECT_MARGIN_PX = 8
"""Distance by which a painted object may exceed the filmed one."""
_Pairs = list[tuple[Placement, Placement]]
"""The outgoing and the incoming plate in each frame."""


@dataclass(frozen=True, eq=False)
class _SmallPlate:
    """A `Plate` at the planning size."""

    paint: Bitmap
    source: Bitmap
    filmed: Bitmap
    changed: Bitmap
    box: Points


class Background:
    """The plates of a shot, numbered by frames, and the layer that shows them in each frame."""

    def __init__(
        self,
        footage: Footage,
        keys: Keys,
        folder: Path,
        save_plate: Callable[[int, Texture], None],
        advance: Callable[[int], None],
    ) -> None:
        """`save_plate` receives each plate with its number, and `advance` counts of tracked frames."""
        self.layers: dict[int, Layer] = {}
        self.replaces_scene = keys.replaces_scene
        self._footage = footage
        self._folder = folder
        self._plate = lru_cache(3)(self._read_plate)
        painter = PlatePainter(footage, keys)

        def keep(number: int, plate: Plate) -> Plate:
            save_plate(number, plate.paint)
            self._write_plate(number, plate)
            return plate

        def finish(span: Span, parent: Plate | None) -> tuple[Plate, Plate]:
            """Return the span's plate as it begins and as it ends."""
            painted = plate = keep(span.anchor, painter.paint(span, parent))
            for number in span.passed:
                plate = keep(number, painter.revise(plate, span, number))
            self._show(span)
            return painted, plate

        first = Span(keys.frames[0], {keys.frames[0]: grid_nodes(footage.size)})
        advance(1)
        chains = [follow_spans(footage, keys.frames, first, direction, advance) for direction in (-1, 1)]
        successors = [next(chain, None) for chain in chains]
        for span, chain, parent in zip(successors, chains, finish(first, None), strict=True):
            while span is not None:
                following = next(chain, None)
                _, parent = finish(span, parent)
                span = following

    def view_paint(self, number: int) -> Bitmap:
        """Return the painted background of a frame at the planning size."""
        layer = self.layers[number]
        image = self._view(layer.outgoing[0])
        if layer.share is not None:
            image = mix(image, self._view(layer.incoming[0]), expand_share(layer.share, image.shape))
        return image

    def view_source(self, number: int) -> Iterator[tuple[Bitmap, Mask]]:
        """Yield the filmed background of each plate in a frame, and where it is known."""
        layer = self.layers[number]
        for placement in (*layer.outgoing, *layer.incoming):
            plate = self._plate(placement.number)
            pixels = view_through(placement.points, Texture(plate.source, plate.box), self._footage.size)
            yield sample(plate.source, pixels), sample_inside(plate.filmed, pixels) > 0

    def measure_travel(self, number: int) -> float:
        """Return how far the camera has moved a frame's background from its plate's anchor, in pixels."""
        return measure_travel(self.layers[number].outgoing[0].points, self._footage.size)

    def _show(self, span: Span) -> None:
        """Set the layers of a span's frames."""
        previous = [self.layers[number].outgoing[0] for number in span.overlap]
        versions = [span.anchor, *span.passed]
        for number, grid in span.grids.items():
            version = versions[bisect_right(span.passed, number)]
            self.layers[number] = Layer([Placement(version, hold_still(grid, self._footage.size))])
        if span.overlap:
            pairs = self._bend(
                span.overlap, previous, [self.layers[number].outgoing[0] for number in span.overlap]
            )
            self._hand_over(span.overlap, pairs, span.is_relit)
        for old, new in pairwise(versions):
            frames = range(old, new + 1)
            grids = [self.layers[number].outgoing[0].points for number in frames]
            self._hand_over(frames, [(Placement(old, grid), Placement(new, grid)) for grid in grids], False)

    def _bend(self, frames: Sequence[int], outgoing: list[Placement], incoming: list[Placement]) -> _Pairs:
        """Bend two plates towards each other through their overlap."""
        footage, steps = self._footage, len(frames) - 1
        before, after = self._view(outgoing[steps // 2]), self._view(incoming[steps // 2])
        weight = measure_texture(before) * find_background(footage, frames[steps // 2])
        nodes = grid_nodes(footage.size)
        shift = fit_flow(register(before, after), weight)[0] - nodes
        return [
            (self._shift(old, nodes - progress * shift), self._shift(new, nodes + (1 - progress) * shift))
            for old, new, progress in zip(
                outgoing, incoming, ease(np.linspace(0, 1, len(frames))), strict=True
            )
        ]

    def _hand_over(self, frames: Sequence[int], pairs: _Pairs, dissolves: bool) -> None:
        """Exchange two plates in the middle of some frames."""
        footage = self._footage
        count = min(footage.count_frames(_HANDOVER_S), len(frames) - 2)
        first = (len(frames) - count) // 2
        for index, (number, (old, new)) in enumerate(zip(frames, pairs, strict=True)):
            self.layers[number] = Layer([new if index >= first + count else old])
        window = slice(first, first + count)
        if dissolves or not count:
            shares = [np.full((1, 1), 255 * (index + 1) // (count + 1), np.uint8) for index in range(count)]
        else:
            drawings = [(self._view(old), self._view(new)) for old, new in pairs[window]]
            # An object that has moved changes at once, or parts of it would show in both places.
            moved = grow(self._view_changes(pairs[first + count // 2][1]), _OBJECT_MARGIN_PX)
            shares = plan_shares(footage, frames[window], drawings, moved, joins_shapes=False)
        for number, (old, new), share in zip(frames[window], pairs[window], shares, strict=True):
            self.layers[number] = Layer([old], [new], share)

    def _shift(self, placement: Placement, positions: Points) -> Placement:
        return replace(placement, points=sample_grid(placement.points, positions, self._footage.size))

    def _view(self, placement: Placement) -> Bitmap:
        plate = self._plate(placement.number)
        pixels = view_through(placement.points, Texture(plate.paint, plate.box), self._footage.size)
        return np.asarray(sample(plate.paint, pixels))

    def _view_changes(self, placement: Placement) -> Mask:
        plate = self._plate(placement.number)
        pixels = view_through(placement.points, Texture(plate.changed, plate.box), self._footage.size)
        return np.asarray(sample_inside(plate.changed, pixels) > 0)

    def _write_plate(self, number: int, plate: Plate) -> None:
        paint = resize_image(plate.paint.image, plate.filmed.shape)
        filmed = grow(plate.filmed, -2).view(np.uint8)  # seams are feathered
        small = _SmallPlate(paint, plate.source, filmed, plate.changed.view(np.uint8), plate.paint.box)
        np.savez(self._folder / f"plate-{number}.npz", **vars(small))

    def _read_plate(self, number: int) -> _SmallPlate:
        with np.load(self._folder / f"plate-{number}.npz") as arrays:
            return _SmallPlate(**arrays)
