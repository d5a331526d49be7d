"""Turns the takes of a role into a layer for each frame, with in-betweens that hide changes of keyframe.

Around a change, the two drawings are registered with each other and bent until they meet. Each takes on its
share of that bend, and of the other's colours, gradually from its own keyframe on.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.jit.kernels import ease
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.layout import SAME_COLOURS, Layer, Placement, recolour
from scenivid.keyframe_rendering.cels.mesh import Points, Texture, mix, sample_inside
from scenivid.keyframes.cels.figures import Figure
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.handover import fit_colours, plan_shares
from scenivid.keyframes.cels.keyframe_choice import FigureRole, Take
from scenivid.keyframes.cels.lattice import Material
from scenivid.keyframes.cels.masks import grow
from scenivid.keyframes.cels.matching import (
    measure_match,
    measure_texture,
    register,
    squared_length,
)
from scenivid.keyframes.cels.sightings import FACE_LEVEL
from scenivid.keyframes.cels.tracking import Track, surround
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_HANDOVER_S = 0.4
_BEND_STEPS = 3
"""Registrations of the two drawings in the middle of a handover."""
_MATERIAL = Material(stiffness=0.15, head_stiffness=2.0)
_ALIKE_WEIGHT = 5.0
"""Additional weight of the flow where it makes the drawings agree. Elsewhere, a close fit only distorts."""
_ALIKE_SIGMA = 4.0
"""Standard deviation, in pixels, over which they must agree."""
_FLOW_SLACK_PX = 1.5
"""Disagreement of the flows between the two drawings at which their weight is halved."""

_Vertices = list[Points]
"""The vertices of each figure of a take."""


@dataclass(frozen=True, eq=False)
class _Drawing:
    """A take over the background of a frame, at the planning size."""

    image: Bitmap
    alpha: Plane
    heads: Plane


def draw_role(
    footage: Footage, role: FigureRole, frames: range, backdrop: Callable[[int], Bitmap]
) -> list[Layer]:
    """Return a role's layer in each frame of its interval; `backdrop` gives a frame's painted background."""
    changes = (np.flatnonzero(np.diff(role.chosen)) + 1).tolist()
    placements = [
        [[_place(footage, track, number) for track in take] for number in frames]
        if index in role.chosen
        else []
        for index, take in enumerate(role.takes)
    ]
    layers = [Layer(placements[take][row]) for row, take in enumerate(role.chosen)]
    # A drawing is unbent at its keyframe, or else halfway between two changes.
    rests = [0, *((before + after) // 2 for before, after in pairwise(changes)), len(frames) - 1]
    for change, (begin, end) in zip(changes, pairwise(rests), strict=False):
        pair = role.chosen[change - 1 : change + 1]
        takes = [role.takes[take] for take in pair]
        tracked = [[placements[take][row] for take in pair] for row in range(begin, end + 1)]
        handover = _Handover(footage, takes, tracked, frames[begin : end + 1], backdrop)
        layers[begin : end + 1] = handover.plan(change - begin)
    return layers


def _place(footage: Footage, track: Track, number: int) -> Placement:
    figure, vertices = track.figure, track.vertices[number]
    openings = (
        one.measure_opening(footage.image(number), figure.lattice.rest, vertices) for one in figure.mouths
    )
    return Placement(figure.number, vertices, mouths=[one.tolist() for one in openings if one is not None])


class _Handover:
    """One change of keyframe, with the frames over which the two drawings bend."""

    def __init__(
        self,
        footage: Footage,
        takes: Sequence[Take],
        tracked: Sequence[Sequence[Sequence[Placement]]],
        frames: range,
        backdrop: Callable[[int], Bitmap],
    ) -> None:
        """`tracked` holds the placements of the outgoing and of the incoming take in each frame."""
        self._footage = footage
        self._figures = [[track.figure for track in take] for take in takes]
        self._tracked = tracked
        self._frames = frames
        self._backdrop = backdrop

    def plan(self, change: int) -> list[Layer]:
        """Return the layer of each frame; `change` is the index of the incoming take's first."""
        last = len(self._frames) - 1
        reach = min(self._footage.count_frames(_HANDOVER_S) // 2, (change - 1) // 2, (last - change - 1) // 2)
        window = range(change - reach, change + reach + 1)
        if not window:
            return [Layer(pair[index >= change]) for index, pair in enumerate(self._tracked)]
        bends = self._bend_window(window)
        colours = self._match_colours(change, bends[change])
        pairs = []
        for index in range(last + 1):
            nearest = min(max(index, window[0]), window[-1])
            bent = ease(ramp(index, 0, window[0])), ease(ramp(index, last, window[-1]))
            tinted = index / last, 1 - index / last
            pairs.append(
                [
                    self._adjust(index, side, bends[nearest][side], bent[side], colours[side], tinted[side])
                    for side in (0, 1)
                ]
            )
        layers = [Layer(pair[index >= change]) for index, pair in enumerate(pairs)]
        drawings = [[self._draw(index, side, pairs[index][side]) for side in (0, 1)] for index in window]
        faces = np.maximum(*(drawing.heads for drawing in drawings[reach])) > FACE_LEVEL
        images = [(outgoing.image, incoming.image) for outgoing, incoming in drawings]
        shares = plan_shares(
            self._footage, self._frames[window.start : window.stop], images, faces, joins_shapes=True
        )
        for index, share in zip(window, shares, strict=True):
            layers[index] = Layer(pairs[index][0], pairs[index][1], share)
        return layers

    def _adjust(
        self, index: int, side: int, bends: _Vertices, bent: float, colours: Plane, tinted: float
    ) -> list[Placement]:
        matrix = SAME_COLOURS + np.float32(tinted) * (colours - SAME_COLOURS)
        return [
            replace(placement, points=placement.points + np.float32(bent) * bend, colours=matrix)
            for placement, bend in zip(self._tracked[index][side], bends, strict=True)
        ]

    def _bent(self, index: int, bends: Sequence[_Vertices]) -> list[list[Placement]]:
        return [self._adjust(index, side, bends[side], 1, SAME_COLOURS, 0) for side in (0, 1)]

    def _bend_window(self, window: range) -> dict[int, list[_Vertices]]:
        """The displacements of both takes' vertices in each frame of the handover."""
        middle = window[len(window) // 2]
        bends = {middle: [[np.zeros_like(one.points) for one in side] for side in self._tracked[middle]]}
        for _ in range(_BEND_STEPS):
            bends[middle] = self._bend(middle, bends[middle])
        ends = {end: self._bend(end, bends[middle]) for end in {window[0], window[-1]} - {middle}}
        for index in set(window) - {middle}:
            end = window[0] if index < middle else window[-1]
            share = np.float32((index - middle) / (end - middle))
            bends[index] = [
                [inner + share * (outer - inner) for inner, outer in zip(*side, strict=True)]
                for side in zip(bends[middle], ends[end], strict=True)
            ]
        return bends

    def _bend(self, index: int, bends: list[_Vertices]) -> list[_Vertices]:
        """Bend both drawings further towards each other. The one nearer to its keyframe bends less."""
        if not all(self._figures):
            return bends
        placements = self._bent(index, bends)
        window, box = surround(
            np.vstack([one.points for side in placements for one in side]), self._footage.size
        )
        drawings = [self._draw(index, side, placements[side]) for side in (0, 1)]
        images = [np.ascontiguousarray(drawing.image[window]) for drawing in drawings]
        flows = register(images[0], images[1]), register(images[1], images[0])
        progress = index / (len(self._frames) - 1)
        result = []
        for side, share in enumerate((progress, 1 - progress)):
            miss = squared_length(flows[side] + displace(flows[1 - side], flows[side]))
            slack = _FLOW_SLACK_PX**2 + 0.1 * squared_length(flows[side])
            weight = measure_texture(images[side]) * drawings[side].alpha[window] * slack / (slack + miss)
            match = measure_match(displace(images[1 - side], flows[side]), images[side])
            weight *= 1 + _ALIKE_WEIGHT * np.square(np.square(gaussian_blur(match, _ALIKE_SIGMA)))
            flow = Texture(flows[side] * np.float32(share), box)
            moved = []
            for figure, placement, tracked in zip(
                self._figures[side], placements[side], self._tracked[index][side], strict=True
            ):
                targets, weights = figure.lattice.gather(placement.points, flow, weight)
                vertices = figure.lattice.fit(placement.points, targets, weights, _MATERIAL)
                moved.append(vertices - tracked.points)
            result.append(moved)
        return result

    def _match_colours(self, index: int, bends: list[_Vertices]) -> tuple[Plane, Plane]:
        """The transform from each drawing's colours to the other's."""
        first, second = (self._draw(index, side, one) for side, one in enumerate(self._bent(index, bends)))
        common = grow(np.minimum(first.alpha, second.alpha) > 0.9, -2)
        return fit_colours(first.image, second.image, common), fit_colours(second.image, first.image, common)

    def _draw(self, index: int, side: int, placements: Sequence[Placement]) -> _Drawing:
        return _draw(self._figures[side], placements, self._backdrop(self._frames[index]))


def _draw(figures: Sequence[Figure], placements: Sequence[Placement], image: Bitmap) -> _Drawing:
    size = image.shape[0], image.shape[1]
    coverage, heads = np.zeros((2, *size), np.float32)
    for figure, placement in zip(figures, placements, strict=True):
        pixels = figure.cel.map_to(placement.points, Texture.of_frame(image, size))
        alpha = sample_inside(figure.cel.alpha, pixels) / np.float32(255)
        image = mix(image, recolour(sample_inside(figure.cel.paint.image, pixels), placement.colours), alpha)
        coverage = np.maximum(coverage, alpha)
        heads = np.maximum(heads, alpha * sample_inside(figure.masks, pixels)[..., 2] / np.float32(255))
    return _Drawing(image, coverage, heads)
