"""MediaPipe's models of faces and bodies, run without MediaPipe.

BlazeFace (Bazarevsky et al. 2019) and BlazePose's detector find faces and bodies, Face Mesh (Kartynnik et al.
2019) and the iris model (Ablavatski et al. 2020) place landmarks, and the selfie segmenter gives a matte.
Every image here is square float32 RGB in 0..1, and every position is a fraction of that square's side.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

Array = NDArray[Any]

FACE_SIDE, BODY_SIDE, MESH_SIDE, EYE_SIDE, MATTE_SIDE = 192, 224, 192, 64, 256
"""Input sizes of the models, in pixels."""


class PeopleModels:
    """The five models. An instance serves one thread; the compiled networks are shared."""

    def __init__(self, core: Any, folder: Path) -> None:
        """`core` is an `openvino.Core`, and `folder` holds the files of `weights.wheel.FACES`."""
        self._core, self._folder = core, folder
        self._requests: dict[str, Any] = {}
        # OpenVINO lacks one of the segmenter's operators. OpenCV can't open every path on Windows.
        segmenter = np.frombuffer((folder / "selfie_segmentation.tflite").read_bytes(), np.uint8)
        self._segmenter = cv2.dnn.readNetFromTFLite(segmenter)

    def faces(self, image: Array, threshold: float = 0.55) -> Array:
        """Detections, best first, with duplicates: [n, 5] of centre x, y, width, roll in radians, score."""
        boxes, logits = self._run("face_detection_full_range_sparse", image * 2 - 1)
        found, scores = _above(logits, threshold)
        boxes = boxes[0, found] / FACE_SIDE
        across = boxes[:, 6:8] - boxes[:, 4:6]  # from eye to eye
        roll = np.arctan2(across[:, 1], across[:, 0])
        return np.column_stack([boxes[:, :2] + _anchors(((48, 1),))[found], boxes[:, 2], roll, scores])

    def bodies(self, image: Array, threshold: float = 0.6) -> Array:
        """Detections, best first, with duplicates: [n, 5] of head x, y, hip x, y, and the body's radius."""
        boxes, logits = self._run("pose_detection", image * 2 - 1)
        found, _ = _above(logits, threshold)
        points = (
            boxes[0, found].reshape(-1, 6, 2) / BODY_SIDE + _anchors(((28, 2), (14, 2), (7, 6)))[found, None]
        )
        radius = np.linalg.norm(points[:, 3] - points[:, 2], axis=1)
        return np.column_stack([points[:, 0], points[:, 2], radius])

    def mesh(self, image: Array) -> tuple[Array, float]:
        """Landmarks [468, 3] of the upright face in the middle, and the logit of there being one."""
        points, presence = self._run("face_landmark", image)
        return points.reshape(468, 3) / MESH_SIDE, float(presence.ravel()[0])

    def eye(self, image: Array) -> Array:
        """[17, 2] for an eye whose outer corner is on the left.

        Rows 0 to 8 are the lower lid from the outer to the inner corner, 9 to 15 the upper lid in the same
        direction, and 16 is the centre of the iris.
        """
        contour, iris = self._run("iris_landmark", image)
        return np.asarray(np.vstack([contour.reshape(-1, 3)[:16], iris.reshape(-1, 3)[:1]])[:, :2] / EYE_SIDE)

    def matte(self, image: Array) -> Array:
        """The probability that a pixel shows a person, [256, 256]."""
        self._segmenter.setInput(np.ascontiguousarray(image.transpose(2, 0, 1)[None]))
        return np.array(self._segmenter.forward()).reshape(MATTE_SIDE, MATTE_SIDE)

    def _run(self, name: str, image: Array) -> list[Array]:
        if name not in self._requests:
            self._requests[name] = _compiled(
                self._core, self._folder / f"{name}.tflite"
            ).create_infer_request()
        return list(self._requests[name].infer(image[None]).to_tuple())


@cache
def _compiled(core: Any, path: Path) -> Any:
    """One thread and float32, so that landmarks don't depend on the number of cores."""
    settings = {"INFERENCE_PRECISION_HINT": "f32", "INFERENCE_NUM_THREADS": 1, "ENABLE_CPU_PINNING": False}
    return core.compile_model(core.read_model(path), "CPU", settings)


@cache
def _anchors(grids: tuple[tuple[int, int], ...]) -> Array:
    """Centres of an SSD's anchors, for grids given as (cells a side, anchors a cell)."""
    centres = [
        np.repeat((np.indices((side, side))[::-1].reshape(2, -1).T + 0.5) / side, count, axis=0)
        for side, count in grids
    ]
    return np.vstack(centres)


def _above(logits: Array, threshold: float) -> tuple[Array, Array]:
    """Indices and scores of the anchors whose score passes the threshold, best first."""
    scores = 1 / (1 + np.exp(-logits.ravel().clip(-30, 30)))
    found = np.flatnonzero(scores > threshold)
    found = found[np.argsort(-scores[found], kind="stable")]
    return found, scores[found]
