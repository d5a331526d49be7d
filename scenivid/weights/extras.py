"""Optional files that accompany a wheel. Both the catalogue and `wheel.py`, which it imports, need them."""

from __future__ import annotations

from dataclasses import replace

from scenivid.weights.entry import PublishedWeights

FACE_LANDMARKER = PublishedWeights(
    "face-landmarker",
    "https://storage.googleapis.com/mediapipe-models/face_landmarker/face_landmarker/float16/1/"
    "face_landmarker.task",
    "face_landmarker.task",
    "64184e229b263107bc2b804c6625db1341ff2bb731874b0bcc2fe6544e0bc9ff",
    "Apache-2.0, Google",
    "more accurate expressions for --faces anime",
    commercial=True,
)
_YUNET_ON_GITHUB = PublishedWeights(
    "yunet",
    "https://github.com/opencv/opencv_zoo/raw/main/models/face_detection_yunet/face_detection_yunet_2023mar.onnx",
    "face_detection_yunet_2023mar.onnx",
    "8f2383e4dd3cfbb4553ea8718107fc0423210dc964f9f4280604804ed2552fa4",
    # MIT covers "all files in this directory", says its README.
    licence="MIT (OpenCV Zoo); trained on WIDER FACE, which has its own terms",
    commercial=True,
    about="YuNet: small faces and profiles for --faces anime, and `train data` with rules.faces = drop",
)
# The GitHub repository is archived, and its Git LFS quota runs out. OpenCV publishes the same file here.
YUNET = replace(
    _YUNET_ON_GITHUB,
    url=f"https://huggingface.co/opencv/face_detection_yunet/resolve/main/{_YUNET_ON_GITHUB.file}",
    alternative=_YUNET_ON_GITHUB,
)
EXTRAS = {extra.name: extra for extra in (FACE_LANDMARKER, YUNET)}
