"""Reference renders of anime faces. Run this file, with eval/ in PYTHONPATH, to renew them."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from actors import Actor, Studio
from face_rig import FaceRig

PATH = Path(__file__).with_suffix(".png")
POSES = [
    {},
    {"skin": (0.33, 0.21, 0.16), "smile": 1, "gaze": 0.08},
    {"skin": (0.72, 0.5, 0.36), "yaw": 0.3, "jaw": 0.2},
    {"wears": "beard"},
    {"pout": 1, "opened": (1, 0.3)},
    {"yaw": 0.65},
    {"yaw": -1.0},
    {"unit": 16},
]


def render():
    """The poses side by side, uint8 RGB."""
    images = []
    with pytest.MonkeyPatch.context() as monkeypatch:
        studio = Studio(monkeypatch, (180, 140))
        for pose in POSES:
            FaceRig(studio.parser, studio)(
                scene := studio.scene(Actor(70, 64, **{"unit": 48} | pose), cut=True)
            )
            images.append(scene.result.read())
    return np.uint8(np.rint(np.hstack(images) * 255))


if __name__ == "__main__":
    cv2.imwrite(str(PATH), render()[..., ::-1], [cv2.IMWRITE_PNG_COMPRESSION, 9])
