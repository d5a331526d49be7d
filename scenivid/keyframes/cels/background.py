"""Plans the background layer of each frame of a shot, with a handover wherever the plate changes."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path

import numpy as np

from scenivid.jit.kernels import ease
from scenivid.keyframes.cels.camera import find_background, fit_flow, hold_still, measure_travel, sample_grid
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.handover import plan_shares
from scenivid.keyframes.cels.keys import Keys
from scenivid.keyframes.cels.masks import grow
from scenivid.keyframes.cels.matching import measure_texture, register
from scenivid.keyframes.cels.plates import Plate, PlatePainter
from scenivid.keyframes.cels.spans import Span, follow_spans
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.rendering.cels.layout import Layer, Placement, expand_share
from scenivid.keyframes.rendering.cels.mesh import (
    Points,
    Texture,
    grid_nodes,
    mix,
    sample,
    sample_inside,
    view_through,
)
from scenivid.keyframes.rendering.correspondences import Mask
from scenivid.pixels import Bitmap

_HANDOVER_S = 0.6


@dataclass(frozen=True, eq=False)
class _SmallPlate:
    """A `Plate` at the planning size."""

    paint: Bitmap
    source: Bitmap
    """Brightened like the footage."""
    filmed: Bitmap
    box: Points


class Background:
    """The plates of a shot, numbered by their anchors, and the layer that shows them in each frame."""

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
        self._footage = footage
        self._folder = folder
        self._plate = lru_cache(3)(self._read_plate)
        painter = PlatePainter(footage, keys)

        def finish(span: Span, parent: Plate | None) -> Plate:
            plate = painter.paint(span, parent)
            save_plate(span.anchor, plate.paint)
            self._write_plate(span.anchor, plate)
            self._show(span)
            return plate

        first = Span(keys.frames[0], {keys.frames[0]: grid_nodes(footage.size)})
        advance(1)
        chains = [follow_spans(footage, keys.frames, first, direction, advance) for direction in (-1, 1)]
        successors = [next(chain, None) for chain in chains]
        root = finish(first, None)
        for span, chain in zip(successors, chains, strict=True):
            parent = root
            while span is not None:
                following = next(chain, None)
                parent = finish(span, parent)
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
        for number, grid in span.grids.items():
            self.layers[number] = Layer([Placement(span.anchor, hold_still(grid, self._footage.size))])
        if span.overlap:
            self._hand_over(span, previous, [self.layers[number].outgoing[0] for number in span.overlap])

    def _hand_over(self, span: Span, outgoing: list[Placement], incoming: list[Placement]) -> None:
        """Bend two plates towards each other through their overlap, and exchange them in its middle."""
        footage, frames, steps = self._footage, span.overlap, len(span.overlap) - 1
        before, after = self._view(outgoing[steps // 2]), self._view(incoming[steps // 2])
        weight = measure_texture(before) * find_background(footage, frames[steps // 2])
        nodes = grid_nodes(footage.size)
        shift = fit_flow(register(before, after), weight)[0] - nodes
        count = min(footage.count_frames(_HANDOVER_S), steps - 1)
        first = (steps + 1 - count) // 2
        pairs = []
        for index, number in enumerate(frames):
            progress = ease(index / steps)
            old = self._shift(outgoing[index], nodes - progress * shift)
            new = self._shift(incoming[index], nodes + (1 - progress) * shift)
            pairs.append((old, new))
            self.layers[number] = Layer([new if index >= first + count else old])
        window = slice(first, first + count)
        if span.is_relit or not count:
            shares = [np.full((1, 1), 255 * (index + 1) // (count + 1), np.uint8) for index in range(count)]
        else:
            drawings = [(self._view(old), self._view(new)) for old, new in pairs[window]]
            shares = plan_shares(footage, frames[window], drawings, None)
        for number, (old, new), share in zip(frames[window], pairs[window], shares, strict=True):
            self.layers[number] = Layer([old], [new], share)

    def _shift(self, placement: Placement, positions: Points) -> Placement:
        return replace(placement, points=sample_grid(placement.points, positions, self._footage.size))

    def _view(self, placement: Placement) -> Bitmap:
        plate = self._plate(placement.number)
        pixels = view_through(placement.points, Texture(plate.paint, plate.box), self._footage.size)
        return np.asarray(sample(plate.paint, pixels))

    def _write_plate(self, number: int, plate: Plate) -> None:
        paint = resize_image(plate.paint.image, plate.filmed.shape)
        filmed = grow(plate.filmed, -2).view(np.uint8)  # seams are feathered
        small = _SmallPlate(paint, self._footage.brighten(plate.source), filmed, plate.paint.box)
        np.savez(self._folder / f"plate-{number}.npz", **vars(small))

    def _read_plate(self, number: int) -> _SmallPlate:
        with np.load(self._folder / f"plate-{number}.npz") as arrays:
            return _SmallPlate(**arrays)
