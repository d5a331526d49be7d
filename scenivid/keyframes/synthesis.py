"""Example-based synthesis: renders frames that were not painted in the style of some painted keyframes.

A `ColourRegressor` predicts lines and colours from the source. Its residual on a keyframe has two parts:
strokes that the user added, which stay where they were painted, and faint brush texture, which is copied in
patches from similar areas. As in StyleBlit (Sýkora et al. 2019), the frame is divided into cells around
jittered seeds, from coarse to fine, and each cell takes the patch around the best match of its seed. The
guide channels are colours and edges at two scales, and the position (Jamriška et al. 2019).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.correspondences import Correspondences, Mask, sample_points
from scenivid.keyframe_rendering.flow import figure_mask
from scenivid.keyframe_rendering.redraw import (
    NEUTRAL_TEXTURE,
    OPAQUE_LABEL,
    Exemplar,
    add_brush_texture,
    context_box,
)
from scenivid.keyframe_rendering.regression import EDGE_FEATURE, ColourRegressor, pixel_features
from scenivid.keyframe_rendering.storage import tracking_size
from scenivid.keyframes.frame import resize_image
from scenivid.pixels import Bitmap

_Indices = NDArray[np.intp]
_TRAINING_PIXELS = 30_000
"""Pixels of all keyframes together that the regressor is fitted to."""
_FLAT_WEIGHT = 0.15
"""Sampling weight of a training pixel in a flat area, compared with up to 2 on an edge."""
_MAX_TEXTURE = 4.0
"""Limit of the brush texture, as a multiple of its median magnitude. Larger residuals are parts of lines."""
_SHARPENING = 0.2
"""Unsharp masking of the regressor's targets: a prediction averages, which would weaken lines."""
_STROKE_RESIDUAL = 50
"""Residual in any channel, in 8-bit levels, from which paint counts as a stroke that the user added."""
_MIN_STROKE_PIXELS = 24
_OPAQUE_DISTANCE = 30
"""Distance from a stroke's median colour within which a pixel has that colour."""
_OPAQUE_FRACTION = 0.7
"""Fraction of such pixels from which the stroke is opaque."""
_LEVELS = ((48, 0.0), (24, 1.5), (12, 3.0))
"""For each level, the side of the cells in pixels, and the penalty that makes larger patches preferred."""
_GUIDE_SIGMAS = 1.0, 5.0
"""Standard deviations, in pixels, of the fine and the coarse blur of the guide channels."""
_GUIDE_WEIGHTS = np.repeat(np.array([1.0, 0.7, 0.5, 0.25, 6.0], np.float32), [3, 3, 1, 1, 2])
"""Weights of fine and coarse colour, fine and coarse edges (in Lab units), and position (in frame widths)."""
_APPEARANCE = slice(8)
"""The guide channels that measure the error of a patch: all but the position."""
_SEARCH_STRIDE_PX = 2
_SEARCH_BATCH = 512
"""Seeds that are matched at a time, which bounds memory."""
_MAX_ERROR = 1000.0
"""Error of a pixel whose patch reaches beyond the keyframe."""


@dataclass(frozen=True, eq=False)
class ExamplePair:
    """A source frame and its painting, aligned and of one size."""

    source: Bitmap
    """RGB, [H, W, 3]."""
    painting: Bitmap
    """RGB, or premultiplied RGBA."""
    valid: Mask
    """Where the painting covers the frame, [H, W]."""


class KeyframeSynthesizer:
    """Synthesizes frames in the style of some example pairs, which have one size and number of channels."""

    def __init__(self, examples: Sequence[ExamplePair]) -> None:
        samples = [_training_pixels(example, _TRAINING_PIXELS // len(examples)) for example in examples]
        self.model = ColourRegressor.fit(*map(np.concatenate, zip(*samples, strict=True)))
        size = tracking_size(*examples[0].valid.shape)
        self._patch_sources = [
            PatchSource(
                resize_image(example.source, size), resize_image(example.valid.view(np.uint8), size) > 0
            )
            for example in examples
        ]
        self.exemplars = [self._decompose(example) for example in examples]
        """One for each example. Where a painting doesn't cover its frame, the regressor completes it."""

    def synthesize(self, image: Bitmap, mask: Mask) -> Exemplar:
        """Synthesize the masked part of a frame, and leave the rest black.

        Args:
            image: RGB, at the examples' scale.
            mask: at the reduced size at which optical flow is estimated.
        """
        height, width = image.shape[:2]
        paint = np.zeros((height, width, self.exemplars[0].paint.shape[2]), np.uint8)
        guide = np.zeros((height, width, 4), np.uint8)
        guide[..., 3] = NEUTRAL_TEXTURE  # a frame that samples beyond the masked part is redrawn there
        if not mask.any():
            return Exemplar(paint, guide)
        patches = match_patches(resize_image(image, mask.shape), self._patch_sources, mask)
        full_mask = cv2.resize(mask.view(np.uint8), (width, height), interpolation=cv2.INTER_NEAREST)
        y, x = np.nonzero(full_mask)
        scale_y, scale_x = height / mask.shape[0], width / mask.shape[1]
        small = (y / scale_y).astype(np.intp), (x / scale_x).astype(np.intp)
        from_x = x + np.rint(patches.offset[0][small] * scale_x)
        from_y = y + np.rint(patches.offset[1][small] * scale_y)
        texture = np.empty(len(y), np.uint8)
        for index, exemplar in enumerate(self.exemplars):
            if (uses := patches.index[small] == index).any():
                assert exemplar.guide is not None
                texture[uses] = sample_points(exemplar.guide, from_x[uses], from_y[uses], cv2.INTER_NEAREST)[
                    :, 3
                ]
        box = context_box(*cv2.boundingRect(full_mask))
        colours = add_brush_texture(self.model.predict(image[box], full_mask[box] > 0), texture)
        paint[y, x] = np.clip(colours + 0.5, 0, 255)
        guide[y, x] = np.column_stack([image[y, x], texture])
        return Exemplar(paint, guide)

    def _decompose(self, example: ExamplePair) -> Exemplar:
        """Split the paint that the source doesn't predict into brush texture and labelled strokes."""
        predicted = self.model.predict(example.source, np.ones_like(example.valid))
        predicted = predicted.reshape(example.painting.shape)
        paint = np.where(example.valid[..., None], example.painting, predicted.astype(np.uint8))
        residual = np.subtract(paint, predicted, out=predicted)
        labels = _label_strokes(paint, np.abs(residual) > _STROKE_RESIDUAL)
        texture = residual[..., :3].mean(axis=2)
        texture -= cv2.blur(texture, (15, 15))
        painted = paint[..., 3] > 127 if paint.shape[2] == 4 else example.valid
        median = float(np.median(np.abs(texture[painted]))) if painted.any() else 0
        limit = min(_MAX_TEXTURE * median, NEUTRAL_TEXTURE - 1)
        texture[(labels > 0) | (cv2.dilate(labels, square_kernel(6)) >= OPAQUE_LABEL)] = 0
        channel = np.rint(np.clip(texture, -limit, limit) + NEUTRAL_TEXTURE).astype(np.uint8)
        return Exemplar(paint, np.dstack([example.source, channel]), labels if labels.any() else None)


class PatchSource:
    """The colour, edge and position features of a keyframe's source, in which similar patches are found."""

    def __init__(self, image: Bitmap, valid: Mask) -> None:
        self.guide = _guide_channels(image)
        self.positions = _SEARCH_STRIDE_PX * _pixel_positions(valid[::_SEARCH_STRIDE_PX, ::_SEARCH_STRIDE_PX])


def match_patches(image: Bitmap, sources: Sequence[PatchSource], mask: Mask) -> Correspondences:
    """Map each masked pixel of an RGB image to a similar-looking position in one of the sources."""
    size, guide, rng = mask.shape, _guide_channels(image), np.random.default_rng(0)
    pixels, appearance = _pixel_positions(mask), guide[mask][:, _APPEARANCE]
    best_error = np.full(len(pixels), np.inf, np.float32)
    best_positions, best_indices = pixels.copy(), np.zeros(len(pixels), np.int16)
    for side, penalty in _LEVELS:
        all_seeds, cells = _voronoi_cells(pixels, size, side, rng)
        used, cells = np.unique(cells, return_inverse=True)
        seeds = all_seeds[used]
        matches, match_indices = _nearest_neighbours(guide[seeds[:, 1], seeds[:, 0]], sources)
        positions, indices = pixels + (matches - seeds)[cells], match_indices[cells]
        error = np.full(len(pixels), np.inf, np.float32)
        for index, source in enumerate(sources):
            height, width = source.guide.shape[:2]
            uses = (
                (indices == index) & (positions >= 0).all(axis=1) & (positions < (width, height)).all(axis=1)
            )
            patch = source.guide[positions[uses, 1], positions[uses, 0], _APPEARANCE]
            error[uses] = np.sqrt(np.square(patch - appearance[uses]).sum(axis=1))
        error = _smooth_error(error, mask) + np.float32(penalty)
        better = error < best_error
        best_error[better] = error[better]
        best_positions[better], best_indices[better] = positions[better], indices[better]
    offset, index_map = np.zeros((2, *size), np.float32), np.zeros(size, np.int16)
    offset[:, mask], index_map[mask] = (best_positions - pixels).T, best_indices
    return Correspondences(offset, index_map, np.zeros(size, np.bool_))


def _training_pixels(example: ExamplePair, count: int) -> tuple[Plane, Plane]:
    """Sample features and target colours. Edges are preferred: they are rare, and lines are drawn there."""
    rng = np.random.default_rng(0)
    pool = example.valid & (rng.random(example.valid.shape, np.float32) < 5 * count / example.valid.sum())
    features = pixel_features(example.source, pool)
    weight = features[:, EDGE_FEATURE].astype(np.float64) + _FLAT_WEIGHT
    chosen = rng.choice(len(features), min(count, len(features) // 3 + 1), p=weight / weight.sum())
    paint: Bitmap = example.painting
    if paint.shape[2] == 4:  # sunglasses would otherwise be learnt as the colour of eyes
        strokes = _label_strokes(paint, paint > 0) >= OPAQUE_LABEL
        paint = paint * (~strokes | (figure_mask(paint[..., 3]) > 0))[..., None]
    else:
        paint = cv.addWeighted(paint, 1 + _SHARPENING, cv2.blur(paint, (11, 11)), -_SHARPENING, 0)
    return features[chosen], paint[pool][chosen].astype(np.float32)


def _label_strokes(paint: Bitmap, unexplained: Mask) -> Bitmap:
    """Label the largest connected areas of paint that the source doesn't explain, [H, W]; 0 elsewhere."""
    solid = cv.morphologyEx(unexplained.any(axis=2).view(np.uint8), cv2.MORPH_OPEN, square_kernel(1))
    if paint.shape[2] == 4:  # on a transparent layer, even a thin line is a stroke
        solid |= unexplained[..., 3] & (paint[..., 3] > 0)
    _, components, stats, _ = cv2.connectedComponentsWithStats(solid)
    labels = np.zeros(solid.shape, np.uint8)
    for label, component in enumerate(np.argsort(-stats[1:, 4], kind="stable")[: OPAQUE_LABEL - 1] + 1, 1):
        left, top, width, height, area = stats[component]
        if area >= _MIN_STROKE_PIXELS:
            box = np.s_[top : top + height, left : left + width]
            stroke = components[box] == component
            colours = paint[box][stroke]
            uniform = np.abs(colours - np.median(colours, axis=0)).max(axis=1) < _OPAQUE_DISTANCE
            labels[box][stroke] = label + OPAQUE_LABEL * (uniform.mean() > _OPAQUE_FRACTION)
    return np.asarray(cv2.dilate(labels, square_kernel(1)), np.uint8)


def _guide_channels(image: Bitmap) -> Plane:
    """Compute the weighted channels by which the positions of an RGB image are matched, [h, w, 10]."""
    lab = cv2.cvtColor(image.astype(np.float32) / 255, cv2.COLOR_RGB2Lab)
    fine, coarse = (cv2.GaussianBlur(lab, (0, 0), sigma) for sigma in _GUIDE_SIGMAS)
    gradient = np.hypot(cv2.Sobel(fine[..., 0], -1, 1, 0), cv2.Sobel(fine[..., 0], -1, 0, 1))
    edges = [cv2.GaussianBlur(gradient, (0, 0), sigma) for sigma in _GUIDE_SIGMAS]
    y, x = np.indices(image.shape[:2], np.float32) / np.float32(image.shape[1])
    return np.asarray(np.dstack([fine, coarse, *edges, x, y]) * _GUIDE_WEIGHTS, np.float32)


def _pixel_positions(mask: Mask) -> _Indices:
    """Return (x, y) of each masked pixel, [n, 2]."""
    return np.stack(np.nonzero(mask)[::-1], axis=1)


def _voronoi_cells(
    pixels: _Indices, size: tuple[int, ...], side: int, rng: np.random.Generator
) -> tuple[_Indices, _Indices]:
    """Return seeds (x, y) on a jittered grid of spacing `side`, and each pixel's nearest seed."""
    height, width = size
    rows, columns = -(-height // side) + 1, -(-width // side) + 1
    seeds = np.stack(np.meshgrid(np.arange(columns), np.arange(rows)), axis=2) * float(side)
    seeds += rng.uniform(-0.3, 0.3, seeds.shape) * side
    seeds = np.clip(seeds, 0, (width - 1, height - 1)).astype(np.intp).reshape(-1, 2)
    column, row = ((pixels + side // 2) // side).T
    best_distance, nearest = np.full(len(pixels), np.iinfo(np.intp).max), np.zeros(len(pixels), np.intp)
    for dy, dx in product((-1, 0, 1), repeat=2):
        candidate = np.clip(row + dy, 0, rows - 1) * columns + np.clip(column + dx, 0, columns - 1)
        distance = np.square(seeds[candidate] - pixels).sum(axis=1)
        closer = distance < best_distance
        best_distance[closer], nearest[closer] = distance[closer], candidate[closer]
    return seeds, nearest


def _nearest_neighbours(queries: Plane, sources: Sequence[PatchSource]) -> tuple[_Indices, NDArray[np.int16]]:
    """Find the most similar position (x, y) in `sources`, and its source's index, for each feature vector."""
    positions, indices = np.zeros((len(queries), 2), np.intp), np.zeros(len(queries), np.int16)
    best_error = np.full(len(queries), np.inf, np.float32)
    for index, source in enumerate(sources):
        vectors = source.guide[source.positions[:, 1], source.positions[:, 0]]
        norms = np.square(vectors).sum(axis=1)
        for first in range(0, len(queries), _SEARCH_BATCH):
            batch = slice(first, first + _SEARCH_BATCH)
            distances = norms - 2 * queries[batch] @ vectors.T
            nearest = distances.argmin(axis=1)
            error = distances[np.arange(len(nearest)), nearest]
            closer = error < best_error[batch]
            best_error[batch][closer], indices[batch][closer] = error[closer], index
            positions[batch][closer] = source.positions[nearest[closer]]
    return positions, indices


def _smooth_error(error: Plane, mask: Mask) -> Plane:
    """Average the error of each masked pixel, [n], over the masked pixels in its 5 × 5 neighbourhood."""
    plane = np.zeros(mask.shape, np.float32)
    plane[mask] = np.minimum(error, np.float32(_MAX_ERROR))
    coverage = np.maximum(cv2.blur(mask.astype(np.float32), (5, 5)), 1e-6)
    return np.asarray((cv2.blur(plane, (5, 5)) / coverage)[mask], np.float32)
