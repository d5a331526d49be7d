"""A hand in front of a head: its outline, the lines between its fingers, and its shadow.

The style has drawn and painted the hand, but finds no line between skin and skin. So lines are added only
over the face and the neck, and taper away where the style's own take over. A line between two fingers needs
both the landmarks and a filmed edge. Lengths are in head units, and a pair of thresholds is a ramp.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

import numpy as np

from scenivid.anime.faces.cel import Cel, edge_distance
from scenivid.anime.faces.palette import mix_line
from scenivid.imaging.filters import gaussian_blur, wide_blur
from scenivid.imaging.geometry import Array
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.head import FINE, Head
from scenivid.perception.hands.edges import FilmedEdges
from scenivid.perception.hands.hand import FINGER_RADIUS, FINGERS, Hand
from scenivid.perception.labels.label_map import Label, LabelMap

# Artwork.
_OUTLINE_WIDTH = 1.35  # in pens
_FINGER_WIDTH = 0.95
_SHADOW_FALL = np.array([[1, 0, 0.03], [0, 1, 0.11]])  # affine map from the hand to its shadow
_SHADOW = (0.82, 0.72, 0.72)  # a factor of RGB

# Where they are drawn.
_SHADED = (0.5, 0.9)  # the labels on which the shadow falls
_BESIDE_SIGMA = 0.05
_BESIDE = (0.15, 0.35)  # a blur of the face and the neck, and its level at the outline
_NEAR_SIGMA = 0.5
_NEAR = (0.03, 0.12)  # the same for the fingers
_FILMED_HAND = (0.3, 0.8)  # the slope of `FilmedEdges` across an outline
_FILMED_ARM = (1.2, 2.2)  # the same without landmarks
_AT_LANDMARKS = (-0.35, -0.2)  # the signed distance from their hand between those two
_OUTLINE_PX = 2  # within which that is measured, on the grid
_FILMED_FINGER = (0.7, 1.5)  # the slope across a line between fingers
_FINGER_REACH = 0.7  # how far such a line moves to a filmed edge, in `FINGER_RADIUS`
_FINGER_GAP = (0.5, 0.9)  # the distance from a nearer finger, whose line serves both, in the same
_FROM_KNUCKLE = (1.6, 3.2)  # the distance from a finger's base over which its line begins, in the same
_INSIDE = (0.7, 0.95)  # the blurred label within which the outline doesn't serve
_GRID_FADE = 0.3  # over this, all ends before the grid does


@contextmanager
def keep_hands(cel: Cel, head: Head, labels: LabelMap, hands: Sequence[Hand], level: float) -> Iterator[None]:
    """What the block draws on a cel in head coordinates lies behind the hands.

    Args:
        level: fades their lines and their shadow, as the face is lost.
    """
    if labels[Label.HAND].max() < 0.5:
        yield
        return
    grid = cel.through(labels.grid.view.matrix)
    outline = edge_distance(gaussian_blur(labels[Label.HAND], FINE))
    cover = grid.region(outline)
    with cel.protect(cover):
        yield
    fade = _fade_border(labels)
    behind = labels[Label.FACE, Label.FACIAL_HAIR, Label.NECK] * fade
    shadow = cel.through(_SHADOW_FALL).through(labels.grid.view.matrix).region(outline)
    shadow.erase(cover)
    cel.multiply(shadow * grid.image(ramp(behind + labels[Label.HAND], *_SHADED)), _SHADOW, level)

    pen = level * cel.pen * cel.line_width * labels.grid.unit * fade
    ink = replace(cover, values=np.zeros_like(cover.values))
    touching = [one for one in hands if one.touches(head)]
    for edge, widths in _find_lines(head, labels, touching, outline, behind):
        ink.add(grid.contour(edge, pen * widths))
    if (ink := ink.trim()).values.size:
        weights = labels[Label.HAND].ravel()
        skin = weights @ cel.read(labels.grid.view).reshape(-1, 3) / weights.sum()
        cel.paint(ink, mix_line(skin))


def _find_lines(
    head: Head, labels: LabelMap, hands: Sequence[Hand], outline: Array, behind: Array
) -> Iterator[tuple[Array, Array]]:
    """The signed distance from each line, and its width in pens."""
    unit = head.grid.unit
    edges = FilmedEdges(head)
    slopes = edges.rate(outline, _OUTLINE_PX)
    filmed = ramp(slopes, *_FILMED_ARM)
    near = ramp(wide_blur(behind, _NEAR_SIGMA * unit), *_NEAR)
    near *= ramp(gaussian_blur(labels[Label.HAND], _BESIDE_SIGMA * unit), *_INSIDE)
    for hand in hands:
        fingers = hand.measure_fingers(head.view)
        whole = np.maximum(fingers.max(0), hand.measure_palm(head.view))
        trust = hand.shown.level * ramp(whole / unit, *_AT_LANDMARKS)
        filmed = np.maximum(filmed, trust * ramp(slopes, *_FILMED_HAND))
        if (near * trust).any():
            for edge, pressure in _find_fingers(head, hand, fingers, edges):
                yield edge, _FINGER_WIDTH * hand.shown.level * near * pressure
    yield outline, _OUTLINE_WIDTH * filmed * ramp(gaussian_blur(behind, _BESIDE_SIGMA * unit), *_BESIDE)


def _find_fingers(
    head: Head, hand: Hand, fingers: Array, edges: FilmedEdges
) -> Iterator[tuple[Array, Array]]:
    """The signed distance from each finger's edge, and the pressure of the pen on it; the nearest first."""
    radius = FINGER_RADIUS * hand.palm / head.view.scale
    nearer = np.full_like(fingers[0], -np.inf)
    for index in np.argsort(hand.points[FINGERS[:, 1:], 2].mean(1), kind="stable"):
        edge = edges.attract(fingers[index], _FINGER_REACH * radius)
        base = head.to_head(hand.points[FINGERS[index, 0], :2])
        pressure = ramp(head.grid.distances(base, (radius / head.grid.unit,) * 2), *_FROM_KNUCKLE)
        pressure *= ramp(-nearer / radius, *_FINGER_GAP) * ramp(edges.rate(edge, radius / 2), *_FILMED_FINGER)
        yield edge, pressure
        nearer = np.maximum(nearer, edge)


def _fade_border(labels: LabelMap) -> Array:
    rows, columns = (
        ramp(np.minimum(steps, steps[::-1]), 0, _GRID_FADE * labels.grid.unit)
        for steps in (np.arange(side, dtype=np.float32) for side in labels[Label.HAND].shape)
    )
    return np.outer(rows, columns)
