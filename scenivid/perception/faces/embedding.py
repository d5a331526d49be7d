"""Face recognition within one video. An embedding is biometric data, so it never leaves the job."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.face import EYE_CORNERS, Face
from scenivid.perception.people import EMBEDDING_SIDE, PeopleModels

_NOSE_AND_MOUTH = [4, 61, 291]
"""The mesh points at the tip of the nose and at the corners of the mouth."""
_TEMPLATE = np.array([(0.316, 0.462), (0.683, 0.462), (0.500, 0.641), (0.349, 0.825), (0.653, 0.825)])
"""Where the model expects the eyes and those points, in fractions of its input."""
_CLEAR = (10.0, 15.0)
"""A ramp of the length of the model's output: from sunglasses or a false detection to a sharp, open face."""
_LEAST_CLARITY = 0.05


def crop_face(face: Face, source: Canvas) -> Array:
    """A face with landmarks as the model expects it, in uint8 RGB."""
    return np.asarray(np.rint(255 * _align(face).read(source).clip(0, 1)), np.uint8)


def embed_crop(models: PeopleModels, pixels: Array) -> Array:
    """Embed the result of `crop_face` together with its mirror image, [256]. Compare two by their cosine.

    The length is 1 for a clear view, and less for one in which the model finds little of a face.
    """
    crop = pixels / np.float32(255)
    views = np.array([models.embed(crop), models.embed(crop[:, ::-1])])
    clarity = max(ramp(float(np.linalg.norm(views, axis=1).mean()), *_CLEAR), _LEAST_CLARITY)
    return np.asarray(clarity * views.sum(0) / np.linalg.norm(views.sum(0)))


def _align(face: Face) -> View:
    """The least-squares similarity from the template to the face. Complex numbers make it a linear fit."""
    points = np.vstack([face.points[EYE_CORNERS].mean(1), face.points[_NOSE_AND_MOUTH]])
    template = (_TEMPLATE * EMBEDDING_SIDE - 0.5) @ (1, 1j)
    turn, shift = np.polyfit(template, points[:, :2] @ (1, 1j), 1)
    matrix = np.array([[turn.real, -turn.imag, shift.real], [turn.imag, turn.real, shift.imag]])
    return View(matrix, (EMBEDDING_SIDE, EMBEDDING_SIDE))
