"""Stand-ins for a user's painting of a face, in the three manners that keyframe_faces.py measures."""

from __future__ import annotations

from pathlib import Path

import cv2
import numpy as np

import scenivid
from scenivid.imaging.geometry import Array, map_points
from scenivid.keyframes.faces.capture import to_canvas
from scenivid.perception.faces.detection import search_frame
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.landmarks import locate, mesh_view, with_eyes
from scenivid.perception.faces.tracking import FaceTracker
from scenivid.perception.people import PeopleModels

MANNERS = ("strokes", "watercolor", "proportions")
STROKE_BGR = (235, 60, 20)
STROKES = np.array(
    [
        [(-0.68, 0.42), (-0.38, 0.45)],
        [(-0.66, 0.62), (-0.4, 0.63)],
        [(0.68, 0.42), (0.38, 0.45)],
        [(0.66, 0.62), (0.4, 0.63)],
    ]
)
"""The ends of the strokes on the cheeks, in head coordinates."""
_STROKE_WIDTH = 0.06  # in head units


def find_face(models: PeopleModels, bgr: Array) -> Face:
    """The largest face in one image, without any filtering over time."""
    canvas = to_canvas(bgr[..., ::-1])
    tracks = FaceTracker(models, canvas, None, 1.0).follow([], search_frame(models, canvas, 0))
    if not tracks:
        raise SystemExit("the first frame of each clip must show a face")
    return tracks[0].face


def follow_face(models: PeopleModels, bgr: Array, near: Face) -> Face:
    """The unfiltered landmarks of the face near another."""
    canvas = to_canvas(bgr[..., ::-1])
    return with_eyes(models, canvas, locate(models, canvas, mesh_view(near), precise=True)[0])


def paint(frame: Array, face: Face, manner: str, folder: Path) -> Array:
    """Paint a frame, BGR. The stylized frames are kept in `folder`."""
    style = "watercolor" if manner == "watercolor" else "anime"
    if not (stylized := folder / f"{style}.png").exists():
        cv2.imwrite(str(folder / "frame.png"), frame)
        scenivid.stylize(folder / "frame.png", stylized, scenivid.StylizeSettings(style=style))
    painting = np.asarray(cv2.imread(str(stylized)))
    if manner == "strokes":
        ends = np.rint(map_points(face.matrix, STROKES)).astype(np.int32)
        cv2.polylines(painting, list(ends), False, STROKE_BGR, round(_STROKE_WIDTH * face.unit), cv2.LINE_AA)
    return _change_proportions(painting, face) if manner == "proportions" else painting


def _change_proportions(painting: Array, face: Face) -> Array:
    """Enlarge and lower the eyes, shrink and raise the mouth, and narrow the chin, as image generators do."""
    changes = [  # centre, radius, magnification and shift, in head units
        (face.lids[0].mean(0), 0.42, 1.35, (-0.02, 0.05)),
        (face.lids[1].mean(0), 0.42, 1.35, (0.02, 0.05)),
        (face.mesh[13], 0.5, 0.8, (0.02, -0.08)),
        (face.mesh[152], 0.7, 0.85, (0, -0.05)),
    ]
    pixels = np.indices(painting.shape[:2])[::-1].transpose(1, 2, 0).astype(np.float32)
    origins = pixels.copy()
    for centre, radius, scale, shift in changes:
        offset = pixels - map_points(face.matrix, centre + shift)
        weight = np.exp(-(offset**2).sum(2, keepdims=True) / (radius * face.unit) ** 2)
        origins += weight * (offset * (1 / scale - 1) - face.matrix[:, :2] @ shift)
    return cv2.remap(painting, origins[..., 0], origins[..., 1], cv2.INTER_CUBIC, None, cv2.BORDER_REFLECT)
