"""MediaPipe's models of faces, run without MediaPipe.

BlazeFace (Bazarevsky et al. 2019) finds faces, and Face Mesh (Kartynnik et al. 2019) and the iris model
(Ablavatski et al. 2020) place landmarks. Face Landmarker replaces those two where it is installed: at the
same cost, it follows closed lids, closed lips and lopsided mouths more closely.
Every image here is square float32 RGB in 0..1, and every position is a fraction of that square's side.
"""

from __future__ import annotations

import tempfile
import threading
import zipfile
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

FACE_SIDE, MESH_SIDE, EYE_SIDE = 192, 192, 64
"""Input sizes of the models, in pixels."""
_LANDMARKER_SIDE, _LANDMARKER_MEMBER = 256, "face_landmarks_detector.tflite"
"""Face Landmarker's input size, and its mesh model in the archive."""
_ANCHORS = (np.indices((48, 48))[::-1].reshape(2, -1).T + 0.5) / 48
"""Centres of the detector's anchors."""


class PeopleModels:
    """The detector and the landmark models. Calls may be concurrent; the compiled networks are shared."""

    def __init__(self, core: Any, folder: Path, landmarker: Path | None = None) -> None:
        """`core` is an `openvino.Core`, `folder` holds `wheel.FACES`, and `landmarker` is its extra."""
        self._core, self._folder, self._landmarker = core, folder, landmarker
        self.mesh_side = _LANDMARKER_SIDE if landmarker else MESH_SIDE
        self._requests: dict[str, Any] = {}
        self._locks: dict[str, threading.Lock] = {}

    def faces(self, image: Array, threshold: float = 0.55) -> Array:
        """Detections before non-maximum suppression: [n, 5] of centre x, y, width, roll in radians, score."""
        boxes, logits = self._run("face_detection_full_range_sparse", image * 2 - 1)
        scores = 1 / (1 + np.exp(-logits.ravel().clip(-30, 30)))
        detected = np.flatnonzero(scores > threshold)
        boxes = boxes[0, detected] / FACE_SIDE
        across = boxes[:, 6:8] - boxes[:, 4:6]  # from eye to eye
        roll = np.arctan2(across[:, 1], across[:, 0])
        return np.column_stack([boxes[:, :2] + _ANCHORS[detected], boxes[:, 2], roll, scores[detected]])

    def mesh(self, image: Array) -> tuple[Array, float]:
        """Landmarks of the upright face in an image of `mesh_side`, and the logit that a face is present.

        They are [468, 3]. Face Landmarker appends five points for each iris, beginning with its centre.
        """
        points, presence, *_ = self._run("face_landmark", image, self._landmarker)
        return points.reshape(-1, 3) / self.mesh_side, float(presence.ravel()[0])

    def eye(self, image: Array) -> Array:
        """[17, 2] for an eye whose outer corner is on the left.

        Rows 0 to 8 are the lower lid from the outer to the inner corner, 9 to 15 the upper lid in the same
        direction, and 16 is the centre of the iris.
        """
        contour, iris = self._run("iris_landmark", image)
        return np.asarray(np.vstack([contour.reshape(-1, 3)[:16], iris.reshape(-1, 3)[:1]])[:, :2] / EYE_SIDE)

    def _run(self, name: str, image: Array, path: Path | None = None) -> list[Array]:
        with self._locks.setdefault(name, threading.Lock()):
            if name not in self._requests:
                model = _compile(self._core, path or self._folder / f"{name}.tflite")
                self._requests[name] = model.create_infer_request()
            return list(self._requests[name].infer(image[None]).to_tuple())


@cache
def _compile(core: Any, path: Path) -> Any:
    """Compile for one thread and float32, so that landmarks don't depend on the number of cores."""
    settings = {"INFERENCE_PRECISION_HINT": "f32", "INFERENCE_NUM_THREADS": 1, "ENABLE_CPU_PINNING": False}
    if path.suffix != ".task":
        return core.compile_model(core.read_model(path), "CPU", settings)
    # OpenVINO reads TFLite only from a file.
    with zipfile.ZipFile(path) as archive, tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        return core.compile_model(
            core.read_model(archive.extract(_LANDMARKER_MEMBER, folder)), "CPU", settings
        )
