"""Draws what no keyframe shows: with the line art and the flat colours of `ink`, in a keyframe's paints.

The keyframe's own frame is drawn first. Its colours are clustered, separately for the background, skin, hair
and the rest of the figures, and each cluster takes the median of the painting there. That tolerates outlines
that the painting has displaced, which would turn a regression into grain.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

import cv2
import numpy as np

from scenivid.anime.drawing.exposure import Light, expose, meter
from scenivid.imaging.filters import gaussian_blur, masked_mean, square_kernel
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.layout import expand_share
from scenivid.keyframe_rendering.cels.mesh import mix
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframe_rendering.storage import rescale
from scenivid.pixels import Bitmap
from scenivid.styles.interface import Stylizer
from scenivid.styles.zoo import load_style

_CLUSTERS = (12, 7, 3, 3)
"""For the background, clothes and objects, skin, and hair."""
_SAMPLES = 3000
"""Pixels of each that are clustered."""
_MIN_SAMPLES = 60
_CHROMA_WEIGHT = 2.0
"""Weight of chroma in the distance between colours: shade changes the lightness of a surface, not its hue."""
_SAME_COLOUR = 5.0
"""Distance, in units of Lab, within which clusters blend."""
_UNKNOWN_WEIGHT = 2e-5
"""Weight of a pixel's own colour. A cluster of its layer has as much at a distance of about 25."""
_OTHER_LAYER = 2e-5
"""Weight of another layer's clusters. They apply where the matte is wrong."""
_SHADING = (0.7, 0.25)
"""Share of the filmed shading within a cluster that a painterly and a flat keyframe keep."""
_FLATNESS = (0.3, 0.6)
"""A ramp of the share of a painting's pixels that have no gradient, from painterly to flat."""
_FLAT_GRADIENT = 4
"""Range of a 3 × 3 neighbourhood, in 8-bit levels, up to which there is none."""
_LINE_CONTRAST = 30
"""Contrast of a painted outline, in 8-bit levels."""
_OUTLINED = (0.1, 0.4)
"""A ramp of the share of our lines that have a painted one nearby, over which ours become opaque."""
_PAINTERLY_INK = 0.35
"""Their opacity in a painting that isn't flat."""
_INK = (0.25, 0.6)
"""A ramp of the model's outline map."""
_BAND_ROWS = 16
"""Rows that are compared with all clusters at once, which bounds the memory."""
_SEAM_SIGMA = 12.0
"""Standard deviation, in pixels, over which a redrawn background takes on the colours of the plate."""


@dataclass(frozen=True, eq=False)
class Palette:
    """How a keyframe paints what was filmed."""

    light: Light
    """The keyframe's exposure. It holds for all frames, so that the paints don't change."""
    centres: Plane
    """The clusters of the drawn source, [n, 3]."""
    layers: Plane
    """The layer of each, one-hot and weighted by its size, [n, 4]."""
    paints: Plane
    """8-bit RGB, [n, 3]."""
    shading: float
    line_colour: Plane
    line_opacity: float

    @classmethod
    def learn(cls, source: Bitmap, painting: Bitmap, matte: Bitmap) -> Palette:
        """Learn from a frame and its painting, of one size; `matte` is as in `Layout`."""
        light = meter(_to_planes(source)).light
        colours, lines = _draw(source, light)
        layers = _split_layers(matte, colours)
        features = _to_features(colours)
        centres, members, paints = [], [], []
        for layer, count in enumerate(_CLUSTERS):
            pixels = np.flatnonzero(
                (cv.erode(layers[..., layer], square_kernel(2)) > 0.6) & (lines < _INK[0])
            )
            if len(pixels) < _MIN_SAMPLES:
                if layer:
                    continue
                pixels = np.arange(lines.size)
            pixels = pixels[:: -(-len(pixels) // _SAMPLES)]
            cv2.setRNGSeed(0)
            criteria = cv2.TERM_CRITERIA_MAX_ITER, 12, 0
            _, labels, means = cv.kmeans(
                features.reshape(-1, 3)[pixels], count, None, criteria, 1, cv2.KMEANS_PP_CENTERS
            )
            for label in np.unique(labels):
                own = pixels[labels.ravel() == label]
                centres.append(means[label])
                members.append(np.eye(len(_CLUSTERS))[layer] * np.sqrt(len(own) / len(pixels)))
                paints.append(_find_typical(painting.reshape(-1, 3)[own]))
        grey = to_grey(painting)
        painted_lines = cv.morphologyEx(grey, cv2.MORPH_BLACKHAT, square_kernel(2))
        outlined = (cv.dilate(painted_lines, square_kernel(3)) > _LINE_CONTRAST)[lines > _INK[1]]
        darkest = painting[painted_lines >= max(np.percentile(painted_lines, 99.5), 1)]
        flatness = ramp(
            np.mean(cv.morphologyEx(grey, cv2.MORPH_GRADIENT, square_kernel(1)) <= _FLAT_GRADIENT), *_FLATNESS
        )
        return cls(
            light,
            centres=np.array(centres, np.float32),
            layers=np.array(members, np.float32),
            paints=np.array(paints, np.float32),
            shading=_SHADING[0] + flatness * (_SHADING[1] - _SHADING[0]),
            line_colour=np.asarray(
                np.percentile(darkest, 25, axis=0) if len(darkest) else (0, 0, 0), np.float32
            ),
            line_opacity=ramp(outlined.mean(), *_OUTLINED)
            * (_PAINTERLY_INK + (1 - _PAINTERLY_INK) * flatness)
            if len(outlined)
            else 0.0,
        )

    def redraw(self, source: Bitmap, plate: Bitmap, missing: Bitmap, matte: Bitmap) -> Bitmap:
        """Draw the missing parts of a frame over its plate; `missing` and `matte` are as in `Layout`."""
        colours, lines = _draw(source, self.light)
        layers, under = _split_layers(matte, colours), rescale(plate, source.shape[:2]).copy()
        figures, scene = cv.split(expand_share(missing, source.shape))
        # A figure's outline lies partly beyond its matte.
        outlined = np.maximum(
            1 - layers[..., 0], cv.dilate(1 - layers[..., 0], square_kernel(2)) * ramp(lines, *_INK)
        )
        share = np.maximum(scene, figures * outlined)
        if not share.any():
            return plate
        left, top, width, height = cv.boundingRect(
            cv.dilate((share > 0).view(np.uint8), square_kernel(_SEAM_SIGMA))
        )
        window = np.s_[top : top + height, left : left + width]
        weight, layers = share[window], layers[window]
        background = layers[..., 0]
        bands = range(0, height, _BAND_ROWS)
        paint = np.vstack(
            [
                self._paint(*(one[row : row + _BAND_ROWS] for one in (colours[window], layers)))
                for row in bands
            ]
        )
        seam = masked_mean(under[window] - paint, background * (1 - weight) + np.float32(1e-4), _SEAM_SIGMA)
        paint += seam * background[..., None]
        ink = self.line_opacity * ramp(lines[window], *_INK)
        paint += ink[..., None] * (self.line_colour - paint)
        under[window] = cv.convertScaleAbs(paint.clip(0))
        return mix(plate, rescale(under, plate.shape[:2]), cv.resize(share, plate.shape[1::-1]))

    def _paint(self, colours: Plane, layers: Plane) -> Plane:
        features = _to_features(colours).reshape(-1, 3)
        distances = (
            (features**2).sum(1, keepdims=True) - 2 * features @ self.centres.T + (self.centres**2).sum(1)
        )
        closeness = np.float32(_SAME_COLOUR**2) / (distances.clip(0) + np.float32(_SAME_COLOUR**2))
        weights = (
            closeness**2
            * closeness
            * ((layers.reshape(-1, len(_CLUSTERS)) + np.float32(_OTHER_LAYER)) @ self.layers.T)
        )
        known = weights.sum(1, keepdims=True)
        weights /= known
        shade = (features[:, 0] - weights @ self.centres[:, 0]) * np.float32(2.55 * self.shading)
        # What the keyframe doesn't show, such as the skin of someone who enters later, keeps its own colour.
        own = 255 * colours.reshape(-1, 3)
        paint = own + known / (known + np.float32(_UNKNOWN_WEIGHT)) * (
            weights @ self.paints + shade[:, None] - own
        )
        return np.asarray(paint.reshape(colours.shape))


@cache
def _load_ink() -> Stylizer:
    return load_style("ink", precision="fp32", plain=True)


def _to_planes(image: Bitmap) -> Plane:
    return np.ascontiguousarray(np.moveaxis(image, 2, 0), np.float32) / np.float32(255)


def _draw(image: Bitmap, light: Light) -> tuple[Plane, Plane]:
    """The model's smooth colours, RGB in 0..1, [h, w, 3], and its outline map."""
    planes, _ = _load_ink().paint(np.asarray(expose(_to_planes(image), light, 1.0)), True, None)
    return cv.merge(list(planes[:3])), planes[3]


def _to_features(colours: Plane) -> Plane:
    return np.asarray(
        cv.cvtColor(colours, cv2.COLOR_RGB2Lab) * np.array([1, _CHROMA_WEIGHT, _CHROMA_WEIGHT], np.float32)
    )


def _split_layers(matte: Bitmap, colours: Plane) -> Plane:
    """The share of each layer, [h, w, 4], with the matte's borders moved onto the edges of the colours."""
    height, width = colours.shape[:2]
    guide = np.moveaxis(cv.pyrDown(colours), 2, 0)
    masks = _to_planes(rescale(matte, (guide.shape[1], guide.shape[2])))
    snapped = joint_bilateral(masks, guide, guide, 2)
    subjects, skin, hair = (
        ramp(cv.resize(gaussian_blur(one, 0.6), (width, height)), 0.35, 0.65) for one in snapped
    )
    return np.dstack([1 - subjects, (subjects - skin - hair).clip(0), skin * subjects, hair * subjects])


def _find_typical(colours: Bitmap) -> Plane:
    """The colour that is nearest to the median of some, [n, 3], so it is one that the painting has."""
    return np.asarray(colours[np.abs(colours - np.median(colours, axis=0)).sum(1).argmin()], np.float32)
