"""The pretrained models of faces and hands, run with OpenVINO.

BlazeFace (Bazarevsky et al. 2019) finds faces, and Face Mesh (Kartynnik et al. 2019) and the iris model
(Ablavatski et al. 2020) place landmarks. Two more are used where they are installed. Face Landmarker follows
closed lids, closed lips and lopsided mouths more closely. YuNet (Wu et al. 2023) searches a whole frame in
one call, and also finds small faces and profiles. MediaPipe Hands (Zhang et al. 2020) finds palms and places
their landmarks, and Intel's face-reidentification-retail-0095 embeds faces. They are optional too.
Every image here is float32 RGB in 0..1, and every position is a fraction of its width and height.
"""

from __future__ import annotations

import tempfile
import threading
import zipfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from functools import cache, lru_cache
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

from scenivid.machine.compiled_models import compile_cached, identify_model
from scenivid.perception.recall import recall
from scenivid.weights.extras import EMBEDDING_GRAPH, EMBEDDING_WEIGHTS

Array = NDArray[Any]

# Input sizes of the models, in pixels.
FACE_SIDE = 192
MESH_SIDE = 192
EYE_SIDE = 64
EMBEDDING_SIDE = 128
PALM_SIDE = 192
HAND_SIDE = 224
_LANDMARKER_SIDE = 256

_HAND_DEPTH_SCALE = 0.4
"""MediaPipe's normalize_z: the hand model's depth is this share of that in pixels."""

YUNET_MULTIPLE = 32
"""YuNet takes any height and width that are multiples of this."""
_YUNET_STRIDES = (8, 16, 32)
_LANDMARKER_MEMBER = "face_landmarks_detector.tflite"
"""Face Landmarker's mesh model in its archive."""
_PALM = "palm_detection_full"
_HAND = "hand_landmark_full"
_KEPT_NETWORKS = 9
"""Compiled networks that outlast a run. These are those of one run, since each frame shape adds a YuNet."""
_ANCHORS = (np.indices((48, 48))[::-1].reshape(2, -1).T + 0.5) / 48
"""Centres of BlazeFace's anchors."""
_PALM_ANCHORS = np.vstack(
    [
        np.repeat((np.indices((cells, cells))[::-1].reshape(2, -1).T + 0.5) / cells, count, 0)
        for cells, count in ((24, 2), (12, 6))
    ]
)


class PeopleModels:
    """The detectors and the landmark models. Calls may be concurrent; the compiled networks are shared."""

    def __init__(self, core: Any, folder: Path, extras: Mapping[str, Path] | None = None) -> None:
        """`core` is an `openvino.Core`, `folder` holds `wheel.FACES`, and `extras` are its optional files."""
        self._core = core
        self.files = {
            "blazeface": folder / "face_detection_full_range_sparse.tflite",
            "face-mesh": folder / "face_landmark.tflite",
            "iris": folder / "iris_landmark.tflite",
            **(extras or {}),
        }
        """The path of each model that is installed."""
        self.has_yunet = "yunet" in self.files
        self.has_hands = _PALM in self.files and _HAND in self.files
        self.has_embedding = EMBEDDING_GRAPH.name in self.files and EMBEDDING_WEIGHTS.name in self.files
        self.mesh_side = _LANDMARKER_SIDE if "face-landmarker" in self.files else MESH_SIDE
        """The input size of the most accurate mesh model."""
        self._requests: dict[tuple[str, tuple[int, ...]], Any] = {}
        self._locks = {name: threading.Lock() for name in self.files}

    def faces(self, image: Array, threshold: float = 0.55) -> Array:
        """Detections before non-maximum suppression: [n, 5] of centre x, y, width, roll in radians, score."""
        boxes, anchors, scores = self._run_blazeface(image, threshold)
        # From the eyes to the mouth, since the eyes coincide in profile.
        down = boxes[:, 10:12] - (boxes[:, 4:6] + boxes[:, 6:8]) / 2
        roll = np.arctan2(-down[:, 0], down[:, 1])
        return np.column_stack([boxes[:, :2] + anchors, boxes[:, 2], roll, scores])

    def eye_pairs(self, image: Array, threshold: float) -> tuple[Array, Array]:
        """The eyes of the same detections, [n, 2, 2], and their scores. A hidden eye is guessed."""
        boxes, anchors, scores = self._run_blazeface(image, threshold)
        return boxes[:, 4:8].reshape(-1, 2, 2) + anchors[:, None], scores

    def yunet(self, image: Array, threshold: float = 0.6) -> tuple[Array, Array]:
        """YuNet's detections before non-maximum suppression: points, [n, 7, 2], and scores, [n].

        The points are the eyes, the tip of the nose, the corners of the mouth, and two corners of the box.
        """
        points, scores = self._recall("yunet", image, lambda: self._run_yunet(image, threshold), threshold)
        return points, scores

    def mesh(self, image: Array) -> tuple[Array, float]:
        """Landmarks of the upright face in a square image, and the logit that a face is present.

        The image's side, `MESH_SIDE` or `mesh_side`, selects the model. The landmarks are [468, 3].
        Face Landmarker appends five points for each iris, beginning with its centre.
        """
        name = "face-mesh" if len(image) == MESH_SIDE else "face-landmarker"
        points, presence, *_ = self._recall(name, image)
        return points.reshape(-1, 3) / len(image), float(presence.ravel()[0])

    def eye(self, image: Array) -> Array:
        """[17, 2] for an eye whose outer corner is on the left.

        Rows 0 to 8 are the lower lid from the outer to the inner corner, 9 to 15 the upper lid in the same
        direction, and 16 is the centre of the iris.
        """
        contour, iris = self._recall("iris", image)
        return np.asarray(np.vstack([contour.reshape(-1, 3)[:16], iris.reshape(-1, 3)[:1]])[:, :2] / EYE_SIDE)

    def embed(self, image: Array) -> Array:
        """The embedding of the aligned face in a square image, [256]."""
        (embedding,) = self._run(EMBEDDING_GRAPH.name, image.transpose(2, 0, 1)[::-1] * 255)
        return embedding.ravel()

    def palms(self, image: Array, threshold: float) -> tuple[Array, Array]:
        """Detections in a square image before non-maximum suppression: points, [n, 7, 2], and scores, [n].

        The points are the wrist, the knuckles from the index to the little finger, and two on the thumb.
        """
        boxes, found, scores = self._detect(_PALM, image, threshold)
        return boxes[:, 4:].reshape(-1, 7, 2) / PALM_SIDE + _PALM_ANCHORS[found, None], scores

    def hand(self, image: Array) -> tuple[Array, float]:
        """The landmarks of the upright hand in a square image, [21, 3], and the score that it is one."""
        points, score, *_ = self._recall(_HAND, image)
        return points.reshape(-1, 3) / (1, 1, _HAND_DEPTH_SCALE) / HAND_SIDE, float(score.ravel()[0])

    def _run_yunet(self, image: Array, threshold: float) -> tuple[Array, Array]:
        height, width = image.shape[:2]
        outputs = self._run("yunet", image.transpose(2, 0, 1)[::-1] * 255)
        points, scores = [], []
        for level, stride in enumerate(_YUNET_STRIDES):
            classes, objectness, boxes, marks = (one[0] for one in outputs[level :: len(_YUNET_STRIDES)])
            score = np.sqrt(classes * objectness).ravel()
            found = np.flatnonzero(score > threshold)
            cells = np.column_stack(np.divmod(found, width // stride)[::-1])
            centres = boxes[found, :2]
            radii = np.exp(boxes[found, 2:]) / 2
            offsets = np.hstack([marks[found], centres - radii, centres + radii]).reshape(-1, 7, 2)
            points.append((offsets + cells[:, None]) * stride / (width, height))
            scores.append(score[found])
        return np.concatenate(points), np.concatenate(scores)

    def _run_blazeface(self, image: Array, threshold: float) -> tuple[Array, Array, Array]:
        """Each detection's box and points relative to its anchor, that anchor, and its score."""
        boxes, found, scores = self._detect("blazeface", image * 2 - 1, threshold)
        return boxes / FACE_SIDE, _ANCHORS[found], scores

    def _detect(self, name: str, image: Array, threshold: float) -> list[Array]:
        """The box, the index and the score of each anchor that exceeds the threshold."""

        def select() -> list[Array]:
            boxes, logits = self._run(name, image)
            scores = _sigmoid(logits.ravel())
            found = np.flatnonzero(scores > threshold)
            return [boxes[0, found], found, scores[found]]

        return self._recall(name, image, select, threshold)

    def _recall(
        self, name: str, image: Array, run: Callable[[], Sequence[Array]] | None = None, threshold: float = 0
    ) -> list[Array]:
        """The outputs of a model, or what `run` selects from them by a threshold."""
        network = f"{_identify(self.files[name])} {threshold}"
        return recall(network, image, run or (lambda: self._run(name, image)))

    def _run(self, name: str, image: Array) -> list[Array]:
        key = name, image.shape
        with self._locks[name]:
            if key not in self._requests:
                names = [name, EMBEDDING_WEIGHTS.name] if name == EMBEDDING_GRAPH.name else [name]
                paths = tuple(self.files[one] for one in names)
                self._requests[key] = _compile(self._core, paths, image.shape).create_infer_request()
            return list(self._requests[key].infer(image[None]).to_tuple())


def release_networks() -> None:
    """Stop keeping the compiled networks, so that their memory is freed once nobody uses them."""
    _compile.cache_clear()


@cache
def _identify(path: Path) -> str:
    return identify_model([path, Path(__file__)])


def _sigmoid(logits: Array) -> Array:
    return np.asarray(1 / (1 + np.exp(-logits.clip(-30, 30))))


@lru_cache(_KEPT_NETWORKS)
def _compile(core: Any, paths: tuple[Path, ...], shape: tuple[int, ...]) -> Any:
    """Compile for one thread and float32, so that landmarks don't depend on the number of cores."""
    settings = {"INFERENCE_PRECISION_HINT": "f32", "INFERENCE_NUM_THREADS": 1, "ENABLE_CPU_PINNING": False}
    with ExitStack() as stack:

        def read() -> Any:
            if paths[0].suffix != ".task":
                model = core.read_model(*paths)
                model.reshape([1, *shape])
                return model
            # OpenVINO reads TFLite only from a file.
            folder = stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
            with zipfile.ZipFile(paths[0]) as archive:
                return core.read_model(archive.extract(_LANDMARKER_MEMBER, folder))

        return compile_cached(read, settings, [*paths, Path(__file__)], shape)
