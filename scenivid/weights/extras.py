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
    is_face_model=True,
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
    is_face_model=True,
)
# The GitHub repository is archived, and its Git LFS quota runs out. OpenCV publishes the same file here.
YUNET = replace(
    _YUNET_ON_GITHUB,
    url=f"https://huggingface.co/opencv/face_detection_yunet/resolve/main/{_YUNET_ON_GITHUB.file}",
    alternative=_YUNET_ON_GITHUB,
)
_OPEN_MODEL_ZOO = "https://storage.openvinotoolkit.org/repositories/open_model_zoo/2023.0/models_bin/1"
_REIDENTIFICATION = "face-reidentification-retail-0095"
EMBEDDING_GRAPH = PublishedWeights(
    "face-embedding-graph",
    f"{_OPEN_MODEL_ZOO}/{_REIDENTIFICATION}/FP16/{_REIDENTIFICATION}.xml",
    f"{_REIDENTIFICATION}.xml",
    "ce53d2c9c08c0bd1c1660fb8a5b6d0e3e4ec19eb92f1036d2d83a85e83082dce",
    licence="Apache-2.0, Intel",
    commercial=True,
    about=f"{_REIDENTIFICATION}: face recognition, which gives a person one character in all shots",
    is_face_model=True,
)
EMBEDDING_WEIGHTS = replace(
    EMBEDDING_GRAPH,
    name="face-embedding-weights",
    url=f"{_OPEN_MODEL_ZOO}/{_REIDENTIFICATION}/FP16/{_REIDENTIFICATION}.bin",
    file=f"{_REIDENTIFICATION}.bin",
    sha256="241229ca3d206321868d46ce74a3c0b06c49cea58db7dc70b2e842ff287545d1",
    about=f"The weights of {_REIDENTIFICATION}",
)
FACE_EMBEDDING = (EMBEDDING_GRAPH, EMBEDDING_WEIGHTS)
"""OpenVINO stores a model as two files."""
DINO = PublishedWeights(
    "dino",
    "https://huggingface.co/facebook/dinov2-small/resolve/main/model.safetensors",
    "dinov2-small.safetensors",
    "ae1e99fcefd534ed978cdeb8326f08030c96e28b7a81ffcbc98a857c84d14be1",
    licence="Apache-2.0 (Meta)",
    commercial=True,
    about="DINOv2-small: the scene model of `anime`; also for fine-tuning, pair selection and a metric",
    is_face_model=True,
)
EXTRAS = {extra.name: extra for extra in (FACE_LANDMARKER, YUNET, *FACE_EMBEDDING, DINO)}
