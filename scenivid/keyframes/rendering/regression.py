"""A small per-pixel network that predicts a painted keyframe's colours from the source around each pixel.

It is fitted to one keyframe, or a few, in a fraction of a second. The loss is robust, so strokes that nothing
in the source explains are ignored and don't reappear on similar areas.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise, product

import cv2
import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.keyframes.rendering.correspondences import Mask
from scenivid.pixels import Bitmap

REACH = 16
"""Distance in pixels beyond which the source hardly affects a prediction."""
SLOPE = 16
"""The feature that holds the steepness of fine edges, 0 to 2."""
_FAINT = 1.0, 4.0
"""Contrasts, of 255, from which a line counts fully: painters draw faint lines as black as strong ones."""
_HIDDEN = 48, 32
_STEPS, _BATCH, _RATE = 500, 384, 0.02
_PER_STEP = 56
"""Samples for each step: small images need fewer steps."""
_ROBUST = 0.03
"""Error, as a share of the value range, beyond which the loss grows linearly."""
_CHROMA_NOISE = 0.03
"""Noise added to the colour features while fitting, about 2 units of Lab. Without it, the network amplifies
the source's compression noise into coloured speckles."""
_CHROMA = slice(1, 5)
_BAND = 2**19
"""Pixels whose features are held at a time, so that large frames need little more memory."""
_AT_ONCE = 2**12
"""Pixels per matrix product, so that the activations stay in the processor's cache."""


def features(picture: Bitmap, where: Mask) -> Plane:
    """What the network sees of some pixels of an RGB image, [n, 18], each roughly within -2 to 2."""
    lab = cv2.cvtColor(picture, cv2.COLOR_RGB2YCrCb)
    light, *colours = (np.asarray(plane, np.float32) for plane in cv2.split(lab))
    blurs = [light]
    for sigma in (1.0, 1.25, 1.9, 3.1):  # together 1, 1.6, 2.5 and 4 pixels
        side = 2 * round(2.5 * sigma) + 1
        blurs.append(np.asarray(cv2.GaussianBlur(blurs[-1], (side, side), sigma)))
    blurs.append(np.asarray(cv2.blur(blurs[-1], (17, 17))))
    at = np.flatnonzero(where)
    levels = [plane.take(at) for plane in blurs]
    bands = [fine - coarse for fine, coarse in pairwise(levels)]
    rows = np.empty((18, len(at)), np.float32)
    rows[0] = levels[1] / 64 - 2
    for row, (side, plane) in zip(rows[_CHROMA], product((3, 9), colours), strict=True):
        row[:] = cv2.blur(plane, (side, side)).take(at) / 16 - 8
    scaled = [*zip(bands, (16, 12, 12, 12, 24), strict=True), *product(bands[1:4], _FAINT)]
    for plane in (blurs[1], blurs[3]):
        along, down = (cv2.Sobel(plane, -1, *way).take(at) for way in ((1, 0), (0, 1)))
        scaled.append((np.sqrt(along * along + down * down), 80))
    for row, (values, scale) in zip(rows[_CHROMA.stop :], scaled, strict=True):
        np.tanh(values / np.float32(scale), out=row)
    rows[SLOPE:] *= 2
    return rows.T


@dataclass(frozen=True, eq=False)
class Regression:
    """A multilayer perceptron from `features` to colours."""

    layers: tuple[Plane, ...]
    """Weights of each layer, [inputs + 1, outputs]; the last row is the bias."""
    bounds: Plane
    """Lowest and highest value of each feature in the keyframes, [2, 18]: the network doesn't extrapolate."""

    @classmethod
    def fitted(cls, seen: Plane, colours: Plane) -> Regression:
        """Fit by Adam (Kingma & Ba 2015), with a fixed seed.

        Args:
            seen: `features` of some pixels, [n, 18].
            colours: their paint, [n, channels], 0 to 255.
        """
        random, aim = np.random.default_rng(0), colours / np.float32(255) - np.float32(0.5)
        sizes = list(pairwise((seen.shape[1], *_HIDDEN, aim.shape[1])))
        ends = np.cumsum([(inputs + 1) * outputs for inputs, outputs in sizes])
        values, gradient, mean, power = np.zeros((4, ends[-1]), np.float32)
        seen = np.ascontiguousarray(seen)
        layers, slopes = (
            [part.reshape(-1, size[1]) for part, size in zip(np.split(flat, ends[:-1]), sizes, strict=True)]
            for flat in (values, gradient)
        )
        for layer in layers[:-1]:
            layer[:-1] = random.normal(0, len(layer) ** -0.5, layer[:-1].shape)
        steps = min(_STEPS, max(100, len(seen) // _PER_STEP))
        noise = _CHROMA_NOISE * random.standard_normal((steps + _BATCH, 4), np.float32)
        for step in range(steps):
            some = random.integers(0, len(seen), _BATCH)
            batch = seen[some]
            batch[:, _CHROMA] += noise[step : step + _BATCH]
            *inputs, made = _activations(layers, batch)
            error = made - aim[some]
            error /= np.sqrt(np.square(error).sum(axis=1, keepdims=True) + np.float32(_ROBUST**2)) * _BATCH
            for layer, slope, given in zip(layers[::-1], slopes[::-1], inputs[::-1], strict=True):
                slope[:-1], slope[-1] = given.T @ error, error.sum(axis=0)
                error = (error @ layer[:-1].T) * (given > 0)
            mean += 0.1 * (gradient - mean)
            power += 0.01 * (np.square(gradient) - power)
            rate = _RATE * min(1, (step + 1) / 20) * (1 - step / steps)
            values -= rate * mean / (np.sqrt(power) + 1e-8)
        return cls(tuple(layers), np.stack([seen.min(axis=0), seen.max(axis=0)]))

    def paint(self, picture: Bitmap, where: Mask) -> Plane:
        """Colours for some pixels of an RGB image, [n, channels], 0 to 255."""
        made, done = np.empty((np.count_nonzero(where), self.layers[-1].shape[1]), np.float32), 0
        rows = max(_BAND // where.shape[1], 8 * REACH)
        for top in range(0, len(where), rows):
            begin = max(0, top - 2 * REACH)
            band = np.zeros_like(where[begin : top + rows + 2 * REACH])
            band[top - begin : top - begin + rows] = where[top : top + rows]
            seen = features(picture[begin : begin + len(band)], band)
            np.clip(seen, *self.bounds, out=seen)
            for first in range(0, len(seen), _AT_ONCE):
                part = _activations(self.layers, seen[first : first + _AT_ONCE])[-1]
                made[done : done + len(part)] = part
                done += len(part)
        return np.asarray(np.clip(255 * made + 127.5, 0, 255), np.float32)


def _activations(layers: tuple[Plane, ...] | list[Plane], seen: Plane) -> list[Plane]:
    """The input of each layer, and the output of the last."""
    found = [seen]
    for layer in layers:
        made = found[-1] @ layer[:-1]
        made += layer[-1]
        found.append(made if layer is layers[-1] else np.maximum(made, 0, out=made))
    return found
