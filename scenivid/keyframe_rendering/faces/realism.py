"""Expressions for a realistic painting, whose features have the filmed shapes.

Drawn lids and teeth would look pasted on there, so it takes them from the video, along with its creases.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, compose, sample_at, warp_affine
from scenivid.imaging.planes import cv
from scenivid.keyframe_rendering.correspondences import warp
from scenivid.keyframe_rendering.faces.patch import Patch, blend
from scenivid.keyframe_rendering.faces.pose import GRID
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframe_rendering.redraw import detect_change, grow_mask
from scenivid.keyframe_rendering.regression import ColourRegressor
from scenivid.keyframe_rendering.storage import rescale
from scenivid.motion.dis import Dis, Effort
from scenivid.perception.faces.face import EYE_RINGS, LIPS, Face
from scenivid.perception.faces.head import FINE_GRID
from scenivid.pixels import Bitmap

_BAND = (1.0, 4.0)  # a difference of Gaussians that keeps lids and irises, in pixels of the fine grid
_CORRELATION = 0.7  # with the frame in that band: watercolour eyes have over 0.8, and anime eyes under 0.4
_MARGIN = 0.12  # around the eyes and the lips
_DIS = Dis(Effort.BRISK)
_FLOW_PX = 128  # the side to which a face is resized for it
_FLOW_SIGMA = 2.5  # a blur of its flow, in those pixels, so that strokes don't wrinkle
_LARGEST_ERROR = 0.08  # of the mesh; more flow is a change of content
_CREASE_SIGMA = 0.014  # a blur that removes pores and noise, in head units
_BLACK = 12.0  # 8-bit levels that are added before a division
_NOISE = 0.03  # a smaller relative change of brightness is ignored
_GAINS = (0.1, 1.35)  # limits of that change; more would bleach a painted line


def is_realistic(painting: Bitmap, frame: Bitmap, face: Face) -> bool:
    """Whether both painted eyes have the light and shade of the filmed ones. The images are RGB."""
    matrix = compose(face.matrix, FINE_GRID.view.matrix)
    greys = (
        warp_affine(to_grey(one), matrix, FINE_GRID.view.size).astype(np.float32) for one in (painting, frame)
    )
    bands = np.array([gaussian_blur(grey, _BAND[0]) - gaussian_blur(grey, _BAND[1]) for grey in greys])
    eyes = (bands[:, FINE_GRID.zone(ring, margin=_MARGIN) > 0.5] for ring in face.mesh[EYE_RINGS])
    return all(
        one @ other > _CORRELATION * np.linalg.norm(one) * np.linalg.norm(other) for one, other in eyes
    )


def refine_positions(positions: Array, source: Bitmap, image: Bitmap, patch: Patch) -> Array:
    """Correct the mesh's small errors by the optical flow straight to the keyframe, which can't drift.

    Args:
        positions: in the keyframe's `source`, of each pixel of `image`, which is the frame on `patch`.
    """
    size = (_FLOW_PX, _FLOW_PX)
    now, before = (rescale(to_grey(one), size) for one in (image, sample_at(source, positions)))
    height, width = patch.view.size
    limit = _LARGEST_ERROR / patch.view.scale
    flow = (_DIS.between(now, before) * np.array([width, height], np.float32) / _FLOW_PX).clip(-limit, limit)
    offset = np.stack(cv.split(cv.resize(gaussian_blur(flow, _FLOW_SIGMA), (width, height))))
    return np.asarray(cv.merge([warp(plane, offset) for plane in cv.split(positions)]))


def transfer_expression(
    paint: Bitmap, expected: Bitmap, image: Bitmap, patch: Patch, face: Face, model: ColourRegressor
) -> Bitmap:
    """Shade warped paint by an expression ratio image (Liu et al. 2001), and redraw changed eyes and lips.

    Args:
        expected: the keyframe's source, warped as `paint` is.
        image: the frame on the same patch.
    """
    sigma = _CREASE_SIGMA / patch.view.scale
    now, before = (
        gaussian_blur(to_grey(one).astype(np.float32), sigma) + _BLACK for one in (image, expected)
    )
    ratio = now / before
    gain = (ratio - (ratio - 1).clip(-_NOISE, _NOISE)).clip(*_GAINS)
    shaded: Bitmap = cv.multiply(paint, cv.merge([gain, gain, gain, np.ones_like(gain)]), dtype=cv2.CV_8U)
    features = patch.from_grid(GRID.zone(*face.mesh[EYE_RINGS], face.mesh[LIPS], margin=_MARGIN / 2))
    weight = features * gaussian_blur(grow_mask(detect_change(image, expected)), 1.5) / 255
    redrawn = shaded.copy()
    if (changed := weight > 0.02).any():
        redrawn[changed, :3] = model.predict(image, changed)[:, :3]
    return blend(shaded, redrawn, weight)
