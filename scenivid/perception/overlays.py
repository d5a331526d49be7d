"""Finds burnt-in captions, emoji and logos in an image. weights/overlay_matte.md is the model card."""

from __future__ import annotations

import math
import threading
from collections.abc import Callable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.machine.compiled_models import compile_cached
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import cpu_settings, import_openvino
from scenivid.perception import overlay_layers, segmenter
from scenivid.perception.overlay_layers import LEVELS, find_overlays
from scenivid.perception.segmenter import Graph, Image, read_weights, require_openvino
from scenivid.perception.segmenter_network import SegmenterOperations

if TYPE_CHECKING:
    import torch

WEIGHTS = Path(__file__).parents[1] / "weights" / "overlay_matte.safetensors"
_LARGEST_AREA = 960 * 540
"""Pixels up to which a frame is examined at its own size."""

OverlayNetwork = Callable[[Image], Image]
"""From sRGB in 0..1, [3, h, w] of any size, to the probability that a pixel is part of an overlay, [h, w]."""


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width at which a frame is examined. A frame is never enlarged."""
    scale = min(math.sqrt(_LARGEST_AREA / (height * width)), 1)
    return max(round(scale * height), 1), max(round(scale * width), 1)


@cache
def overlay_network() -> OverlayNetwork:
    """The network on the CPU. Deterministic, one thread per call; calls may be concurrent.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """
    return CompiledOverlayNetwork(WEIGHTS)


def cuda_overlay_network(device: torch.device | str) -> OverlayNetwork:
    """The same network on a GPU. It isn't kept, so its memory is freed with the run."""
    from scenivid.perception.segmenter_tensors import CudaNetwork

    network = CudaNetwork(WEIGHTS, device)

    def find(rgb: Image) -> Image:
        image = np.empty((3, *_padded_size(rgb)), np.float32)
        _write_input(rgb, image)
        return _join_blocks(network.run(_probabilities, image), rgb)

    return find


class CompiledOverlayNetwork:
    """An `OverlayNetwork` that runs these weights with OpenVINO. It keeps the buffers of the latest size."""

    def __init__(self, weights: Path) -> None:
        require_openvino("Keeping captions")
        self._weights = weights
        self._arrays = read_weights(weights)
        self._requests: dict[tuple[int, int], Any] = {}
        self._lock = threading.Lock()

    def __call__(self, rgb: Image) -> Image:
        size = _padded_size(rgb)
        with self._lock:
            if size not in self._requests:
                self._requests = {size: self._compile(size).create_infer_request()}
            request = self._requests[size]
            _write_input(rgb, request.get_input_tensor().data[0])
            return _join_blocks(request.infer(share_outputs=True)[0][0], rgb)

    def _compile(self, size: tuple[int, int]) -> Any:
        def build() -> Any:
            openvino = import_openvino()
            image = openvino.opset13.parameter([1, 3, *size], np.float32)
            return openvino.Model([_probabilities(Graph(self._arrays), image)], [image], "overlays")

        files = [
            self._weights,
            *(Path(one) for one in (__file__, overlay_layers.__file__, segmenter.__file__)),
        ]
        return compile_cached(build, cpu_settings(bf16=False, threads=Threads(1, 1, 1)), files, size)


def _probabilities(op: SegmenterOperations, image: Any) -> Any:
    return op.sigmoid(find_overlays(op, image))


def _padded_size(rgb: Image) -> tuple[int, int]:
    _, h, w = rgb.shape
    return h + -h % LEVELS[-1], w + -w % LEVELS[-1]


def _write_input(rgb: Image, image: Image) -> None:
    """Fill `image` with `rgb` in -1..1, and repeat its last row and column."""
    _, h, w = rgb.shape
    np.multiply(rgb, 2, out=image[:, :h, :w])
    image[:, :h, w:] = image[:, :h, w - 1 : w]
    image[:, h:] = image[:, h - 1 : h]
    image -= 1


def _join_blocks(blocks: Image, rgb: Image) -> Image:
    """Interleave the four planes of `find_overlays`, and remove the padding."""
    _, h, w = rgb.shape
    joined = np.empty((h, w), np.float32)
    for (row, column), plane in zip(np.ndindex(2, 2), blocks, strict=True):
        pixels = joined[row::2, column::2]
        pixels[:] = plane[: pixels.shape[0], : pixels.shape[1]]
    return joined
