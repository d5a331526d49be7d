"""Optional files that accompany a wheel. Both the catalogue and `wheel.py`, which it imports, need them."""

from __future__ import annotations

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
EXTRAS = {FACE_LANDMARKER.name: FACE_LANDMARKER}
