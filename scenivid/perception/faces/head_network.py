"""Runs the small networks that describe a whole head: the first stages of the encoder, and attention maps."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from functools import cache
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.machine.compiled_models import compile_cached, identify_model
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import cpu_settings, import_openvino
from scenivid.perception import segmenter, segmenter_network
from scenivid.perception.recall import recall
from scenivid.perception.segmenter import Graph, read_weights, require_openvino
from scenivid.perception.segmenter_network import SegmenterOperations, encode

ENCODER_STAGES = 5
"""The sixth stage would more than double the weights."""
_EMPTY = 1e-3  # added to the mean of an attention map before dividing by it


class HeadNetwork:
    """Deterministic, one thread per call; calls may be concurrent.

    Args:
        outputs: as in `predict`.
        side: of the input, in pixels.
        purpose: as in `Segmenter`, whose errors it raises too.
    """

    def __init__(self, weights: Path, outputs: Sequence[str], side: int, purpose: str) -> None:
        require_openvino(purpose)
        graph = Graph(read_weights(weights))

        def build() -> Any:
            openvino = import_openvino()
            image = openvino.opset13.parameter([1, 3, side, side], np.float32)
            return openvino.Model(predict(graph, image, outputs), [image], weights.stem)

        settings = cpu_settings(bf16=False, threads=Threads(1, 1, 1))
        sources = [Path(file) for file in (weights, __file__, segmenter.__file__, segmenter_network.__file__)]
        self._identity = identity = identify_model(sources, outputs, side)
        self._load = cache(lambda: compile_cached(build, settings, [], identity).create_infer_request())
        self._lock = threading.Lock()

    def __call__(self, image: Array) -> list[Array]:
        """A vector for each output, from a normalised image, [3, side, side]."""
        return recall(self._identity, image, lambda: self._infer(image))

    def _infer(self, image: Array) -> list[Array]:
        with self._lock:
            return [output.ravel() for output in self._load().infer([image[None]]).to_tuple()]


def predict(op: SegmenterOperations, image: Any, outputs: Sequence[str]) -> list[Any]:
    """The network, for OpenVINO and torch. Each named output, [N, C, 1, 1], has its own attention map."""
    colours = op.halve(op.halve(op.halve(op.halve(image))))
    encoded = encode(op, image, ENCODER_STAGES)[-1]
    features = op.relu6(op.convolve("features", op.concatenate([encoded, colours])))

    def pool(name: str) -> Any:
        attention = op.sigmoid(op.convolve(f"{name}_attention", features))
        return op.mean(attention * features) / op.offset(op.mean(attention), _EMPTY)

    return [op.convolve(name, pool(name)) for name in outputs]
