"""Loads the scene model of a run at its first call, so that footage without a subject never pays for it."""

from __future__ import annotations

import threading
from collections.abc import Callable
from functools import lru_cache
from pathlib import Path

from scenivid.perception.recall import recall_probabilities
from scenivid.perception.scene_encoder import load_encoder
from scenivid.perception.scene_model import (
    SceneModel,
    cuda_scene_model,
    identify_scene_model,
    load_scene_model,
)
from scenivid.perception.segmenter import Image


class _LazyScene:
    def __init__(self, load: Callable[[], SceneModel]) -> None:
        self._load = load
        self._model: SceneModel | None = None
        self._lock = threading.Lock()

    def __call__(self, rgb: Image) -> Image:
        with self._lock:
            self._model = self._model or self._load()
        return self._model(rgb)


@lru_cache(1)
def open_scene_model(encoder: Path, allow_bf16: bool = False) -> SceneModel:
    """The model on the CPU, which is kept for later runs. `encoder` is the file of DINOv2-small."""
    model = _LazyScene(lambda: load_scene_model(encoder, allow_bf16))
    identity = f"{identify_scene_model(encoder)} {allow_bf16}"
    return lambda rgb: recall_probabilities(identity, rgb, lambda: [model(rgb)])[0]


def open_cuda_scene_model(encoder: Path, device: str) -> SceneModel:
    """The same on a GPU. It isn't kept, so its memory is freed with the run."""
    return _LazyScene(lambda: cuda_scene_model(load_encoder(weights=encoder), device))
