"""A small per-pixel network that predicts a painted keyframe's colours from the source around each pixel.

It is fitted to one keyframe, or a few, in a fraction of a second. The loss is robust, so strokes that nothing
in the source explains are ignored and don't reappear on similar areas.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise, product

import cv2
import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.pixels import Bitmap

CONTEXT_PX = 16
"""Distance beyond which the source hardly affects a prediction."""
EDGE_FEATURE = 16
"""Index of the feature that holds the gradient magnitude of fine edges, 0 to 2."""
_LINE_CONTRASTS = 1.0, 4.0
"""Contrasts, in 8-bit levels, at which line features saturate: people draw faint lines as dark as strong."""
_HIDDEN_WIDTHS = 48, 32
_MAX_STEPS = 500
_BATCH = 384
_LEARNING_RATE = 0.02
_SAMPLES_PER_STEP = 56
"""Sets the number of steps, since small images need fewer."""
_CHARBONNIER_EPSILON = 0.03
"""Error, as a fraction of the value range, beyond which the loss grows linearly."""
_CHROMA_NOISE = 0.03
"""Noise added to the colour features while fitting, about 2 units of Lab. Without it, the network amplifies
the source's compression noise into coloured speckles."""
_CHROMA = slice(1, 5)
_BAND_PIXELS = 2**19
"""Pixels whose features are in memory at a time, so that large frames need little more memory."""
_CHUNK_PIXELS = 2**12
"""Pixels per matrix product, so that the activations stay in the processor's cache."""


def pixel_features(image: Bitmap, mask: Mask) -> Plane:
    """Compute the network's inputs for the masked pixels of an RGB image, [n, 18], roughly within -2 to 2."""
    luma, *chroma = (np.asarray(p, np.float32) for p in cv2.split(cv2.cvtColor(image, cv2.COLOR_RGB2YCrCb)))
    blurs = [luma]
    for sigma in (1.0, 1.25, 1.9, 3.1):  # cumulatively 1, 1.6, 2.5 and 4 pixels
        side = 2 * round(2.5 * sigma) + 1
        blurs.append(np.asarray(cv2.GaussianBlur(blurs[-1], (side, side), sigma)))
    blurs.append(np.asarray(cv2.blur(blurs[-1], (17, 17))))
    pixels = np.flatnonzero(mask)
    levels = [plane.take(pixels) for plane in blurs]
    bands = [fine - coarse for fine, coarse in pairwise(levels)]
    rows = np.empty((18, len(pixels)), np.float32)
    rows[0] = levels[1] / 64 - 2
    for row, (side, plane) in zip(rows[_CHROMA], product((3, 9), chroma), strict=True):
        row[:] = cv2.blur(plane, (side, side)).take(pixels) / 16 - 8
    responses = [*zip(bands, (16, 12, 12, 12, 24), strict=True), *product(bands[1:4], _LINE_CONTRASTS)]
    for plane in (blurs[1], blurs[3]):
        dx, dy = (cv2.Sobel(plane, -1, *axis).take(pixels) for axis in ((1, 0), (0, 1)))
        responses.append((np.sqrt(dx * dx + dy * dy), 80))
    for row, (values, scale) in zip(rows[_CHROMA.stop :], responses, strict=True):
        np.tanh(values / np.float32(scale), out=row)
    rows[EDGE_FEATURE:] *= 2
    return rows.T


@dataclass(frozen=True, eq=False)
class ColourRegressor:
    """A multilayer perceptron that predicts a pixel's painted colour from the source around it."""

    layers: tuple[Plane, ...]
    """Weights of each layer, [inputs + 1, outputs]; the last row is the bias."""
    bounds: Plane
    """Minimum and maximum of each feature in the keyframes, [2, 18]. Inputs are clamped to this range."""

    @classmethod
    def fit(cls, features: Plane, colours: Plane) -> ColourRegressor:
        """Fit features, [n, 18], to colours, [n, channels], 0 to 255, by seeded Adam (Kingma & Ba 2015)."""
        rng, targets = np.random.default_rng(0), colours / np.float32(255) - np.float32(0.5)
        sizes = list(pairwise((features.shape[1], *_HIDDEN_WIDTHS, targets.shape[1])))
        ends = np.cumsum([(inputs + 1) * outputs for inputs, outputs in sizes])
        weights, gradient, momentum, variance = np.zeros((4, ends[-1]), np.float32)
        features = np.ascontiguousarray(features)
        layers, grads = (
            [part.reshape(-1, size[1]) for part, size in zip(np.split(flat, ends[:-1]), sizes, strict=True)]
            for flat in (weights, gradient)
        )
        for layer in layers[:-1]:
            layer[:-1] = rng.normal(0, len(layer) ** -0.5, layer[:-1].shape)
        steps = min(_MAX_STEPS, max(100, len(features) // _SAMPLES_PER_STEP))
        noise = _CHROMA_NOISE * rng.standard_normal((steps + _BATCH, 4), np.float32)
        epsilon = np.float32(_CHARBONNIER_EPSILON**2)
        for step in range(steps):
            indices = rng.integers(0, len(features), _BATCH)
            batch = features[indices]
            batch[:, _CHROMA] += noise[step : step + _BATCH]
            *inputs, output = _activations(layers, batch)
            error = output - targets[indices]
            error /= np.sqrt(np.square(error).sum(axis=1, keepdims=True) + epsilon) * _BATCH
            for layer, grad, x in zip(layers[::-1], grads[::-1], inputs[::-1], strict=True):
                grad[:-1], grad[-1] = x.T @ error, error.sum(axis=0)
                error = (error @ layer[:-1].T) * (x > 0)
            momentum += 0.1 * (gradient - momentum)
            variance += 0.01 * (np.square(gradient) - variance)
            rate = _LEARNING_RATE * min(1, (step + 1) / 20) * (1 - step / steps)
            weights -= rate * momentum / (np.sqrt(variance) + 1e-8)
        return cls(tuple(layers), np.stack([features.min(axis=0), features.max(axis=0)]))

    def predict(self, image: Bitmap, mask: Mask) -> Plane:
        """Predict the paint for the masked pixels of an RGB image, [n, channels], 0 to 255."""
        output, done = np.empty((np.count_nonzero(mask), self.layers[-1].shape[1]), np.float32), 0
        rows = max(_BAND_PIXELS // mask.shape[1], 8 * CONTEXT_PX)
        for top in range(0, len(mask), rows):
            begin = max(0, top - 2 * CONTEXT_PX)
            band = np.zeros_like(mask[begin : top + rows + 2 * CONTEXT_PX])
            band[top - begin : top - begin + rows] = mask[top : top + rows]
            features = pixel_features(image[begin : begin + len(band)], band)
            np.clip(features, *self.bounds, out=features)
            for first in range(0, len(features), _CHUNK_PIXELS):
                chunk = _activations(self.layers, features[first : first + _CHUNK_PIXELS])[-1]
                output[done : done + len(chunk)] = chunk
                done += len(chunk)
        return np.asarray(np.clip(255 * output + 127.5, 0, 255), np.float32)


def _activations(layers: Sequence[Plane], features: Plane) -> list[Plane]:
    """Run the network, and return the input of each layer followed by the output of the last."""
    activations = [features]
    for layer in layers:
        x = activations[-1] @ layer[:-1]
        x += layer[-1]
        activations.append(x if layer is layers[-1] else np.maximum(x, 0, out=x))
    return activations
