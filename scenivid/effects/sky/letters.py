"""Tells the letters and logos in a sky from bits of cloud.

Their outline is equally sharp all round, whereas a cloud's varies, and letters are upright and form rows.
Birds, kites, signs and lamp posts often pass the same test, and are kept likewise.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep

Values = NDArray[Any]
"""One for each shape, [n]."""


@dataclass(frozen=True)
class _Weights:
    """The log-odds of a title per unit of each feature. The first five were fitted to titles on 60 skies."""

    evenness: float = 11.8
    """The outline's edges relative to the strongest nearby."""
    prominence: float = 1.7
    """The logarithm of its edges relative to the sky's."""
    length: float = 1.0
    """The logarithm of its length, in long sides of the frame."""
    tallness: float = 2.4
    """The logarithm of height over width."""
    lightness: float = 10.8
    """The mean luma."""
    softness: float = -6.0
    solidity: float = 3.0
    """Whether it is sharp and has a plain inside, as a logo does."""
    bias: float = -17.2


@dataclass(frozen=True)
class _Features:
    """How features are measured, and the limits that keep any one from deciding alone."""

    nearby: float = 1 / 160
    """The radius for evenness, as a fraction of the long side."""
    most_prominence: float = 3
    most_length: float = -1.0
    tallness: Range = (-1.2, 0.7)
    least_lightness: float = 0.6
    soft: Range = (0.88, 0.66)
    """The share of a shape's contrast that its edge spans."""
    plain_below: float = 0.1
    """The same share for a plain pixel."""
    solid: Range = (0.2, 0.4)
    """The share of plain pixels in the bounding box."""


@dataclass(frozen=True)
class _Words:
    """What a shape gains from letters beside it, so that a word stays whole. Lengths are their heights."""

    most_letters: int = 200
    """Limits the time in foliage."""
    likely: Range = (0.0, 2.0)
    """The log-odds of such a letter."""
    widest_gap: float = 3
    baseline_offset: float = 0.7
    tallest: float = 1.8
    gain: float = 1.8
    """Log-odds for each neighbour."""
    most_neighbours: float = 2.5


_WEIGHTS = _Weights()
_FEATURES = _Features()
_WORDS = _Words()
_KEPT = (2.2, 3.0)
"""Log-odds over which a shape fades in. They are high, because a kept bit of cloud would flicker."""


@dataclass(frozen=True, eq=False)
class Evidence:
    """A part of the source. Planes are [h, w], and differences of colour are in 8-bit levels."""

    luma: Plane
    edges: Grey
    texture: Plane
    """The mean of the edges in the sky nearby."""
    contrast: Plane
    """The largest difference from that sky nearby."""


@dataclass(frozen=True, eq=False)
class Pixels:
    """Some pixels of numbered shapes. They are few, so a list is much faster than whole planes."""

    indices: NDArray[np.intp]
    """Into the flattened plane."""
    shapes: NDArray[np.intp]
    """The shape of each."""
    counts: Values

    @classmethod
    def of(cls, mask: NDArray[np.bool_], labels: NDArray[np.int32], count: int) -> Pixels:
        """The pixels of a mask, whose labels are below `count`."""
        indices = np.flatnonzero(mask)
        shapes = labels.take(indices).astype(np.intp)
        return cls(indices, shapes, np.bincount(shapes, minlength=count))

    def read(self, plane: NDArray[Any]) -> NDArray[Any]:
        """A plane's value at each pixel."""
        return plane.take(self.indices)

    def means(self, values: NDArray[Any]) -> Values:
        """Average the pixels' values for each shape; 0 if it has none."""
        return np.asarray(np.bincount(self.shapes, values, len(self.counts)) / np.maximum(self.counts, 1))

    def paint(self, values: Values, size: tuple[int, ...]) -> Plane:
        """A plane in which each pixel has its shape's value, and the rest 0."""
        plane = np.zeros(size, np.float32)
        plane.ravel()[self.indices] = values.take(self.shapes)
        return plane

    def span(self, coordinates: NDArray[np.intp]) -> tuple[Values, Values]:
        """The middle and the length of each shape, given the pixels' rows or columns."""
        last = np.zeros(len(self.counts), np.intp)
        np.maximum.at(last, self.shapes, coordinates)
        first = last.copy()
        np.minimum.at(first, self.shapes, coordinates)
        return (first + last) / 2, last - first + 1


def find_letters(mask: NDArray[np.bool_], evidence: Evidence, side: int) -> Plane:
    """Return 1 on those shapes of a mask that belong to titles, in a frame whose long side is `side`."""
    count, labels = cv.connectedComponents(mask.view(np.uint8))
    body = Pixels.of(mask, labels, count)
    outline = Pixels.of(mask.view(np.uint8) > cv.erode(mask.view(np.uint8), None), labels, count)
    (y, height), (x, width) = map(body.span, np.divmod(body.indices, mask.shape[1]))
    scores = _score(body, outline, width, height, evidence, side)
    return body.paint(smoothstep(scores + _support(scores, x, y, width, height), *_KEPT), mask.shape)


def _score(
    body: Pixels, outline: Pixels, width: Values, height: Values, evidence: Evidence, side: int
) -> Values:
    edges = outline.read(evidence.edges)
    strongest = outline.read(cv.dilate(evidence.edges, square_kernel(side * _FEATURES.nearby)))
    prominence = np.log(outline.means(edges / (outline.read(evidence.texture) + 1)) + 0.01)
    softness = smoothstep(outline.means(edges / outline.read(evidence.contrast)), *_FEATURES.soft)
    is_plain = body.read(evidence.edges) < _FEATURES.plain_below * body.read(evidence.contrast)
    plain_share = body.means(is_plain) * body.counts / (width * height + 1)
    return np.asarray(
        _WEIGHTS.evenness * outline.means(edges / (strongest + 1e-3))
        + _WEIGHTS.prominence * np.minimum(prominence, _FEATURES.most_prominence)
        + _WEIGHTS.length * np.minimum(np.log(outline.counts / side + 1e-4), _FEATURES.most_length)
        + _WEIGHTS.tallness * np.log((height + 1) / (width + 1)).clip(*_FEATURES.tallness)
        + _WEIGHTS.lightness * np.maximum(body.means(body.read(evidence.luma)), _FEATURES.least_lightness)
        + _WEIGHTS.softness * softness
        + _WEIGHTS.solidity * smoothstep(plain_share, *_FEATURES.solid) * (1 - softness)
        + _WEIGHTS.bias
    )


def _support(scores: Values, x: Values, y: Values, width: Values, height: Values) -> Values:
    letters = np.argsort(-scores, kind="stable")[: _WORDS.most_letters]
    letters = letters[scores[letters] > min(_WORDS.likely)]
    gaps = np.abs(x[:, None] - x[letters]) - (width[:, None] + width[letters]) / 2
    beside = gaps < _WORDS.widest_gap * height[letters]
    beside &= np.abs(y[:, None] - y[letters]) < _WORDS.baseline_offset * height[letters]
    beside &= height[:, None] < _WORDS.tallest * height[letters]
    beside[letters, np.arange(len(letters))] = False
    neighbours = beside @ smoothstep(scores[letters], *_WORDS.likely)
    return np.asarray(_WORDS.gain * np.minimum(neighbours, _WORDS.most_neighbours))
