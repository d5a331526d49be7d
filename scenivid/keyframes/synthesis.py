"""Draws frames that nobody painted in the manner of some painted keyframes.

Lines and colours are predicted from the source (`Regression`). What remains of a keyframe is of two kinds:
faint brush marks, which are copied from the areas that look most alike (`pieces`), and the painter's own
additions, which stay where they were painted.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.pieces import PatchSource, guide_channels, match_patches
from scenivid.keyframes.rendering.correspondences import Mask, at_places
from scenivid.keyframes.rendering.figure import figures
from scenivid.keyframes.rendering.redraw import COVERING, NO_MARKS, Exemplar, with_marks
from scenivid.keyframes.rendering.regression import REACH, SLOPE, Regression, features
from scenivid.keyframes.rendering.storage import tracking_size
from scenivid.pixels import Bitmap

_SAMPLES = 30_000
"""Pixels of all keyframes together that the regression is fitted to."""
_FLAT = 0.15
"""Weight of a pixel on a flat area among those, compared with up to 2 on an edge."""
_MARKS = 4.0
"""Strongest brush mark, as a multiple of the median. Larger residuals are pieces of lines."""
_SHARPER = 0.2
"""Unsharp masking of what the regression is fitted to: a prediction averages, which would weaken lines."""
_ADDED = 50
"""Residual in any channel, of 255, from which paint counts as the painter's own addition."""
_SMALLEST = 24
"""Least area of such an addition, in pixels."""
_ONE_COLOUR = 30, 0.7
"""Distance from its median colour, and the share of an addition within it, for it to be a covering stroke."""


@dataclass(frozen=True, eq=False)
class ExamplePair:
    """A painting over its frame."""

    before: Bitmap
    """The frame, RGB, as large as the painting."""
    painting: Bitmap
    """See `Exemplar.paint`."""
    known: Mask
    """Where the painting covers the frame."""


class KeyframeSynthesizer:
    """The manner of some examples, which have the same size and number of channels."""

    def __init__(self, examples: Sequence[ExamplePair]) -> None:
        samples = [_samples(one, _SAMPLES // len(examples)) for one in examples]
        self.model = Regression.fitted(*map(np.concatenate, zip(*samples, strict=True)))
        self._small = tracking_size(*examples[0].known.shape)
        self._sources = [
            PatchSource(
                key,
                guide_channels(resize_image(one.before, self._small)),
                resize_image(one.known.view(np.uint8), self._small) > 0,
            )
            for key, one in enumerate(examples)
        ]
        self.artworks = [self._analysed(one) for one in examples]
        """The examples; where one doesn't cover its frame, it is completed."""

    def drawn(self, picture: Bitmap, where: Mask) -> Exemplar:
        """A frame as large as the examples, drawn where it is asked for; the rest is black.

        Args:
            where: at the size of stations.
        """
        height, width = picture.shape[:2]
        paint, guide = np.zeros_like(self.artworks[0].paint), np.zeros((height, width, 4), np.uint8)
        guide[..., 3] = NO_MARKS  # a frame that samples beyond the drawn area is redrawn there
        if not where.any():
            return Exemplar(paint, guide)
        places = match_patches(resize_image(picture, self._small), self._sources, where)
        asked = cv2.resize(where.view(np.uint8), (width, height), interpolation=cv2.INTER_NEAREST)
        row, column = np.nonzero(asked)
        down, along = height / self._small[0], width / self._small[1]
        small = (row / down).astype(np.intp), (column / along).astype(np.intp)
        there = column + np.rint(places.shift[0][small] * along), row + np.rint(places.shift[1][small] * down)
        marks = np.empty(len(row), np.uint8)
        for key, artwork in enumerate(self.artworks):
            if (mine := places.key[small] == key).any():
                assert artwork.guide is not None
                marks[mine] = at_places(artwork.guide, there[0][mine], there[1][mine], cv2.INTER_NEAREST)[
                    :, 3
                ]
        left, top, across, high = cv2.boundingRect(asked)
        box = np.s_[max(0, top - REACH) : top + high + REACH, max(0, left - REACH) : left + across + REACH]
        colours = with_marks(self.model.paint(picture[box], asked[box] > 0), marks)
        paint[row, column] = np.clip(colours + 0.5, 0, 255)
        guide[row, column] = np.column_stack([picture[row, column], marks])
        return Exemplar(paint, guide)

    def _analysed(self, example: ExamplePair) -> Exemplar:
        """An example with its brush marks and the painter's additions."""
        predicted = self.model.paint(example.before, np.ones_like(example.known)).reshape(
            example.painting.shape
        )
        paint = np.where(example.known[..., None], example.painting, predicted.astype(np.uint8))
        residual = np.subtract(paint, predicted, out=predicted)
        labels = _additions(paint, np.abs(residual) > _ADDED)
        marks = residual[..., :3].mean(axis=2)
        marks -= cv2.blur(marks, (15, 15))
        painted = paint[..., 3] > 127 if paint.shape[2] == 4 else example.known
        most = min(_MARKS * float(np.median(np.abs(marks[painted]))), NO_MARKS - 1) if painted.any() else 0
        marks[(labels > 0) | (cv2.dilate(labels, np.ones((13, 13), np.uint8)) >= COVERING)] = 0
        guide = np.dstack([example.before, np.rint(np.clip(marks, -most, most) + NO_MARKS).astype(np.uint8)])
        return Exemplar(paint, guide, labels if labels.any() else None)


def _samples(example: ExamplePair, count: int) -> tuple[Plane, Plane]:
    """Features and paint of some pixels. Edges are preferred: they are rare, and lines are drawn there."""
    random = np.random.default_rng(0)
    some = example.known & (random.random(example.known.shape, np.float32) < 5 * count / example.known.sum())
    seen = features(example.before, some)
    weight = seen[:, SLOPE].astype(np.float64) + _FLAT
    chosen = random.choice(len(seen), min(count, len(seen) // 3 + 1), p=weight / weight.sum())
    paint = example.painting
    if paint.shape[2] == 4:  # sunglasses would otherwise be learnt as the colour of eyes
        strokes = _additions(paint, paint > 0) >= COVERING
        paint = paint * (~strokes | (figures(paint[..., 3]) > 0))[..., None]
    sharp = (
        paint
        if paint.shape[2] == 4
        else cv2.addWeighted(paint, 1 + _SHARPER, cv2.blur(paint, (11, 11)), -_SHARPER, 0)
    )
    at = np.flatnonzero(some)[chosen]
    return seen[chosen], sharp.reshape(-1, paint.shape[2])[at].astype(np.float32)


def _additions(paint: Bitmap, unexplained: Mask) -> Bitmap:
    """`Exemplar.labels`: the largest solid areas of unexplained paint, each with its anti-aliased border."""
    square = np.ones((3, 3), np.uint8)
    solid = cv.morphologyEx(unexplained.any(axis=2).view(np.uint8), cv2.MORPH_OPEN, square)
    if paint.shape[2] == 4:  # on a transparent layer, even a thin line is an addition
        solid |= unexplained[..., 3] & (paint[..., 3] > 0)
    _, areas, boxes, _ = cv2.connectedComponentsWithStats(solid)
    labels = np.zeros(solid.shape, np.uint8)
    for label, area in enumerate(np.argsort(-boxes[1:, 4], kind="stable")[: COVERING - 1] + 1, 1):
        left, top, width, height, pixels = boxes[area]
        if pixels >= _SMALLEST:
            box = np.s_[top : top + height, left : left + width]
            mine = areas[box] == area
            colours = paint[box][mine]
            alike = np.abs(colours - np.median(colours, axis=0)).max(axis=1) < _ONE_COLOUR[0]
            labels[box][mine] = label + COVERING * (alike.mean() > _ONE_COLOUR[1])
    return np.asarray(cv2.dilate(labels, square), np.uint8)
