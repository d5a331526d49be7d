"""Separate the face from other skin in a label map, with YuNet and MediaPipe's face mesh."""

from __future__ import annotations

import tempfile
import zipfile
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np

from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import Inference, core, cpu_settings
from subjects.labels import PERSON_LABELS, Label, grow

_POSSIBLE = 0.35
"""YuNet's score from which skin can't be labelled as "not a face"."""
_CERTAIN = 0.7
"""YuNet's score from which a detection on a person is labelled as a face."""
_MESH_SIDE = 256
"""The mesh model's input size in pixels."""
_MESH_FROM = 20
"""Width of a face in pixels below which the mesh is no better than the box."""
_MAX_TURN = 0.75
"""Sine of the yaw beyond which the mesh misses the profile."""
_OUTER_EYE_CORNERS = [33, 263]
_FEATURES = [105, 334, 263, 291, 17, 61, 33]
"""Mesh points around the brows, eyes and mouth."""
_FOREHEAD = [21, 54, 103, 67, 109, 10, 338, 297, 332, 284, 251]
"""The mesh's upper edge, which lies below the hairline."""
_TOP = 10
_CHIN = 152


@dataclass(frozen=True, eq=False)
class FoundFace:
    """A face in a photograph. Positions are x and y in pixels."""

    centre: np.ndarray
    extent: np.ndarray
    """Width and height of YuNet's box."""
    keypoints: np.ndarray
    """Eyes, nose and corners of the mouth, [5, 2]."""
    is_certain: bool
    mesh: np.ndarray | None
    """[468, 2], where it can be trusted."""

    @property
    def side(self) -> float:
        """The face's size in pixels."""
        return float(np.sqrt(self.extent.prod()))


class FaceFinder:
    """YuNet and the mesh model of Face Landmarker, loaded from their files."""

    def __init__(self, yunet: Path, landmarker: Path) -> None:
        self._yunet = cv2.FaceDetectorYN.create(str(yunet), "", (320, 320), _POSSIBLE)
        settings = cpu_settings(bf16=False, threads=Threads(1, 1, 1))
        with zipfile.ZipFile(landmarker) as archive, tempfile.TemporaryDirectory() as folder:
            model = core().read_model(archive.extract("face_landmarks_detector.tflite", folder))
            model.reshape([1, _MESH_SIDE, _MESH_SIDE, 3])
            self._mesh = Inference(core().compile_model(model, "CPU", settings))

    def __call__(self, rgb: np.ndarray, label: np.ndarray, scale: float) -> list[FoundFace]:
        """The faces on the people of `label`, searched for in the image resized by `scale`."""
        resized = cv2.resize(rgb[..., ::-1], None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
        self._yunet.setInputSize(resized.shape[1::-1])
        rows = self._yunet.detect(resized)[1]
        faces = []
        for row in [] if rows is None else rows:
            corner, extent, *keypoints = row[:-1].reshape(-1, 2) / scale
            centre = corner + extent / 2
            x, y = centre.clip(0, np.array(label.shape[::-1]) - 1).astype(int)
            if label[y, x] in PERSON_LABELS:
                is_certain = row[-1] > _CERTAIN
                mesh = self._fit(rgb, centre, extent) if is_certain and extent[0] >= _MESH_FROM else None
                faces.append(FoundFace(centre, extent, np.array(keypoints), is_certain, mesh))
        return faces

    def _fit(self, rgb: np.ndarray, centre: np.ndarray, extent: np.ndarray) -> np.ndarray | None:
        matrix = square_around(centre, 1.45 * extent.max(), _MESH_SIDE)
        points, presence, *_ = self._mesh(crop(rgb, matrix, _MESH_SIDE) / np.float32(255))
        points = points.reshape(-1, 3)[:468]
        across = np.subtract(*points[_OUTER_EYE_CORNERS])
        if presence.item() < 0 or abs(across[2]) > _MAX_TURN * np.linalg.norm(across):
            return None
        return np.asarray(points[:, :2] @ matrix[:, :2].T + matrix[:, 2])


def label_faces(label: np.ndarray, faces: list[FoundFace]) -> None:
    """Change the skin of each face in `label` to `FACE`, with an undecided band towards neck and ears."""
    for face in faces:
        features, sure, possible = _zones(face, label.shape)
        if face.is_certain:
            label[sure & np.isin(label, (Label.SKIN, Label.SKIN_OR_FACE))] = Label.FACE
            label[features & (label == Label.BODY)] = Label.FACE_OR_COVER
            # A little "hair" or "clothes" among the features is a brow, an eye or the mouth.
            stray = features & np.isin(label, (Label.BACKGROUND, Label.HAIR, Label.CLOTHES))
            if face.mesh is not None and stray.sum() < 0.1 * features.sum():
                label[stray] = Label.FACE
        label[possible & (label == Label.SKIN)] = Label.SKIN_OR_FACE
        label[possible & (label == Label.BODY)] = Label.PERSON
        label[possible & ~sure & (label == Label.FACE_OR_COVER)] = Label.SKIN_OR_FACE


def square_around(centre: np.ndarray, side: float, pixels: int) -> np.ndarray:
    """The affine map from a square of `pixels` to a square of `side` around `centre`."""
    step = side / pixels
    return np.column_stack([step * np.eye(2), centre - step * (pixels - 1) / 2])


def crop(image: np.ndarray, matrix: np.ndarray, pixels: int) -> np.ndarray:
    """Sample an image or a label map on `square_around`. Beyond the image, labels are unknown."""
    size = pixels, pixels
    if image.ndim == 2:
        flags = cv2.INTER_NEAREST | cv2.WARP_INVERSE_MAP
        return cv2.warpAffine(image, matrix, size, flags=flags, borderValue=(Label.UNKNOWN.value,))
    if matrix[0, 0] > 1.3:
        image = cv2.GaussianBlur(image, (0, 0), 0.35 * matrix[0, 0])
    flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
    return cv2.warpAffine(image, matrix, size, flags=flags, borderMode=cv2.BORDER_REPLICATE)


def _zones(face: FoundFace, size: tuple[int, ...]) -> tuple[np.ndarray, np.ndarray, np.ndarray]:
    """Masks of the features, of where skin is surely the face, and of where it may be."""
    if face.mesh is None:
        angles = np.linspace(0, 2 * np.pi, 24)
        oval = np.column_stack([np.cos(angles), np.sin(angles)]) * face.extent / 2
        features = _hull(face.keypoints, size)
        sure = _hull(face.centre + 0.85 * oval, size) | grow(features, 0.18 * face.side)
        return features, sure, grow(sure, 0.2 * face.side)
    hairline = face.mesh[_FOREHEAD] + 0.2 * (face.mesh[_TOP] - face.mesh[_CHIN])
    sure = _hull(np.vstack([face.mesh, hairline]), size)
    scalp = grow(_hull(hairline, size), 0.25 * face.side)
    return _hull(face.mesh[_FEATURES], size), sure, grow(sure, 0.04 * face.side) | scalp


def _hull(points: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    outline = cv2.convexHull(np.rint(points).astype(np.int32))
    return np.asarray(cv2.fillConvexPoly(np.zeros(size, np.uint8), outline, (1,)) > 0)
