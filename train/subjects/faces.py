"""Separate the face and its features from other skin in a label map, with YuNet and MediaPipe's face mesh."""

from __future__ import annotations

import tempfile
import zipfile
from dataclasses import dataclass, replace
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.geometry import rotation
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import Inference, core, cpu_settings
from scenivid.perception.faces.face import BROW_BOTTOMS, BROW_TOPS, LIP_BOTTOM, LIP_TOP, OUTWARDS, Face
from scenivid.perception.faces.landmarks import with_mesh_eyes
from subjects.labels import FACE_LABELS, PERSON_LABELS, Label, grow

_POSSIBLE = 0.35
"""YuNet's score from which skin can't be labelled as "not a face"."""
_CERTAIN = 0.7
"""YuNet's score from which a detection on a person is labelled as a face."""
_MESH_SIDE = 256
"""The mesh model's input size in pixels."""
_MESH_FROM = 20
"""Width of a face in pixels below which the mesh is no better than the box."""
_MIN_PRESENCE = 3.0
"""The mesh model's logit from which it places the features well."""
_MAX_YAW = 0.85
"""In radians. Beyond it, the mesh misses the profile."""
_FAR_EYE_YAW = 0.6
"""The same from which the nose may hide the far eye."""
_SHUT = 0.09
_OPEN = 0.17
"""Limits of `Face.openings`. Between them, an eye may be either."""
_LASHES = 0.05
"""How far an eye's label reaches beyond its lids, in head units."""
_NEAR_KEYPOINT = 0.22
"""The distance from YuNet's points within which the features lie, in sizes of the face."""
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
    landmarks: Face | None
    """Where they can be trusted."""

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
                face = FoundFace(centre, extent, np.array(keypoints), is_certain, None)
                faces.append(self._fit(rgb, face) if is_certain and extent[0] >= _MESH_FROM else face)
        return faces

    def _fit(self, rgb: np.ndarray, face: FoundFace) -> FoundFace:
        right, down = face.keypoints[3:].mean(0) - face.keypoints[:2].mean(0)
        side = 1.45 * face.extent.max()
        matrix = rotation(np.arctan2(-right, down)) @ square_around(np.zeros(2), side, _MESH_SIDE)
        matrix[:, 2] += face.centre
        points, presence, *_ = self._mesh(crop(rgb, matrix, _MESH_SIDE) / np.float32(255))
        points = points.reshape(-1, 3)[:468]
        places = (points[:, :2] - 0.5) @ matrix[:, :2].T + matrix[:, 2]
        landmarks = with_mesh_eyes(np.column_stack([places, points[:, 2] * side / _MESH_SIDE]))
        is_trusted = presence.item() > _MIN_PRESENCE and abs(landmarks.yaw) < _MAX_YAW
        return replace(face, landmarks=landmarks) if is_trusted else face


def label_faces(label: np.ndarray, faces: list[FoundFace], behind_lens: Label = Label.ANY_SKIN) -> None:
    """Change the skin of each face in `label` to `FACE`, with an undecided band towards neck and ears.

    Args:
        behind_lens: the label of an eye under `GLASSES`, which may be clear or dark.
    """
    for face in faces:
        features, sure, possible = _zones(face, label.shape)
        if face.is_certain:
            label[sure & (label == Label.SKIN)] = Label.FACE
            label[features & (label == Label.BODY)] = Label.FACE_OR_COVER
            # A little "hair" or "clothes" among the features is a brow, an eye or the mouth.
            stray = features & np.isin(label, (Label.BACKGROUND, Label.HAIR, Label.CLOTHES))
            if face.landmarks is not None and stray.sum() < 0.1 * features.sum():
                label[stray] = Label.FACE
        label[possible & (label == Label.SKIN)] = Label.SKIN_OR_FACE
        label[possible & (label == Label.BODY)] = Label.PERSON
        label[possible & ~sure & (label == Label.FACE_OR_COVER)] = Label.SKIN_OR_FACE
        facial = np.isin(label, [*FACE_LABELS, Label.SKIN_OR_FACE])
        if face.landmarks is not None:
            _label_features(label, facial, face.landmarks, behind_lens)
        else:
            points = hull(face.keypoints[:2], label.shape) | hull(face.keypoints[3:], label.shape)
            near = grow(points, _NEAR_KEYPOINT * face.side)
            label[facial & near & (label != behind_lens)] = Label.ANY_SKIN


def _label_features(label: np.ndarray, facial: np.ndarray, face: Face, behind_lens: Label) -> None:
    points = face.points[:, :2]
    lenses = label == Label.GLASSES
    label[facial & polygon(points[LIP_TOP + LIP_BOTTOM[::-1]], label.shape)] = Label.MOUTH
    for side, opening in enumerate(face.openings):
        brow = facial & polygon(points[BROW_TOPS[side] + BROW_BOTTOMS[side][::-1]], label.shape)
        eye = facial & grow(hull(face.eyes[side], label.shape), _LASHES * face.unit)
        label[brow & ~lenses] = Label.BROW
        label[eye] = (
            Label.SHUT_EYE if opening < _SHUT else Label.OPEN_EYE if opening > _OPEN else Label.ANY_EYE
        )
        label[eye & lenses] = behind_lens
        if OUTWARDS[side] * face.yaw > _FAR_EYE_YAW:
            label[eye | brow] = Label.ANY_SKIN


def locate_face(label: np.ndarray) -> tuple[np.ndarray, float]:
    """The centre and the size of the largest labelled face, in pixels."""
    _, _, stats, _ = cv2.connectedComponentsWithStats(np.isin(label, FACE_LABELS).astype(np.uint8))
    corner, extent = max(stats[1:], key=lambda row: row[cv2.CC_STAT_AREA])[:4].reshape(2, 2)
    return corner + extent / 2, float(np.sqrt(extent.prod()))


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
    if face.landmarks is None:
        angles = np.linspace(0, 2 * np.pi, 24)
        oval = np.column_stack([np.cos(angles), np.sin(angles)]) * face.extent / 2
        features = hull(face.keypoints, size)
        sure = hull(face.centre + 0.85 * oval, size) | grow(features, 0.18 * face.side)
        return features, sure, grow(sure, 0.2 * face.side)
    mesh = face.landmarks.points[:, :2]
    hairline = mesh[_FOREHEAD] + 0.2 * (mesh[_TOP] - mesh[_CHIN])
    sure = hull(np.vstack([mesh, hairline]), size)
    scalp = grow(hull(hairline, size), 0.25 * face.side)
    return hull(mesh[_FEATURES], size), sure, grow(sure, 0.04 * face.side) | scalp


def hull(points: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """The mask of the points' convex hull."""
    return polygon(cv2.convexHull(points.astype(np.float32)), size)


def polygon(outline: np.ndarray, size: tuple[int, ...]) -> np.ndarray:
    """The mask of a polygon."""
    return np.asarray(cv2.fillPoly(np.zeros(size, np.uint8), [np.rint(outline).astype(np.int32)], (1,)) > 0)
