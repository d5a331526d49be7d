"""Inference with OpenVINO for the weights that `scenivid train segmenter` writes."""

from __future__ import annotations

import math
import threading
import zlib
from collections.abc import Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import Any

import numpy as np
from numpy.typing import NDArray
from safetensors import SafetensorError
from safetensors.numpy import load_file

from scenivid.errors import CheckpointError, DependencyError
from scenivid.machine.compiled_models import compile_cached, identify_model
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings, has_bf16, import_openvino
from scenivid.perception import segmenter_network
from scenivid.perception.segmenter_network import segment

Image = NDArray[np.float32]
_HEAD_AREA = 192 * 192
"""Pixels up to which an input is a crop of a fixed size. Whole frames are larger, and have any shape."""


class Segmenter:
    """A segmentation network. Deterministic, one thread per call; calls may be concurrent.

    Args:
        purpose: what the user asked for, as the subject of an error message.
        allow_bf16: compute in bf16 instead of float32 if the processor has it, which halves the time.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """

    def __init__(self, weights: Path, purpose: str, allow_bf16: bool = False) -> None:
        require_openvino(purpose)
        self._stored = _read_stored(weights)
        self._allow_bf16 = allow_bf16
        self._networks: dict[tuple[int, int], Any] = {}
        self._lock = threading.Lock()

    @cached_property
    def identity(self) -> str:
        """Names all that determines a result, besides the image."""
        sources = [Path(__file__), Path(segmenter_network.__file__)]
        checksums = [zlib.crc32(self._stored[name].data) for name in sorted(self._stored)]
        return identify_model(sources, checksums, self._allow_bf16)

    def __call__(self, rgb: Image) -> Image:
        """Probabilities: [K, h/2, w/2] for K classes, or [1, h, w] of class 1 if there are only two.

        Args:
            rgb: sRGB in 0..1, [h, w, 3] with multiples of `STRIDE`. Each size is compiled at its first use.
        """
        return self.predict(rgb)[0]

    def predict(self, rgb: Image) -> tuple[Image, float]:
        """The result of a call, and the probability that the image shows the recipe's `presence` classes."""
        size = rgb.shape[0], rgb.shape[1]
        with self._lock:
            request = self._request_for(size)
            outputs = request.infer([rgb.clip(0, 1)[None] * 2 - 1])
            if math.prod(size) > _HEAD_AREA:  # it runs on few frames, and other stages can use its buffers
                request.get_compiled_model().release_memory()
        return outputs[0][0], outputs[1].item()

    def _request_for(self, size: tuple[int, int]) -> Any:
        """Keep the networks for heads, and that for the latest frame shape; each takes about 50 MB."""
        if size not in self._networks:
            if math.prod(size) > _HEAD_AREA:
                self._networks = {
                    key: one for key, one in self._networks.items() if math.prod(key) <= _HEAD_AREA
                }
            self._networks[size] = self._compile(size).create_infer_request()
        return self._networks[size]

    def _compile(self, size: tuple[int, int]) -> Any:
        settings = cpu_settings(bf16=self._allow_bf16 and has_bf16(), threads=Threads(1, 1, 1))
        return compile_cached(
            lambda: Graph(_dequantize(self._stored)).build(size), settings, [], self.identity, size
        )


def require_openvino(purpose: str) -> None:
    """Raise a DependencyError, with `purpose` as its subject, if OpenVINO isn't installed or doesn't load."""
    try:
        core()
    except (ImportError, OSError, RuntimeError) as exc:
        raise DependencyError(f"{purpose} needs OpenVINO ({exc}): pip install openvino") from exc


def read_weights(path: Path) -> dict[str, Image]:
    """The float32 arrays `NAME.weight` and `NAME.bias`. An int8 weight is stored with its `NAME.scale`.

    Raises:
        CheckpointError: the file is missing or damaged.
    """
    return _dequantize(_read_stored(path))


def _read_stored(path: Path) -> dict[str, NDArray[Any]]:
    try:
        return load_file(path)
    except (OSError, SafetensorError) as exc:
        raise CheckpointError(f"Can't read the weights {path}: reinstall scenivid") from exc


def _dequantize(stored: Mapping[str, NDArray[Any]]) -> dict[str, Image]:
    arrays = {name: array.astype(np.float32) for name, array in stored.items()}
    for name in [name for name in arrays if name.endswith(".scale")]:
        arrays[name.replace(".scale", ".weight")] *= arrays.pop(name)
    return arrays


class Graph:
    """`segmenter_network.SegmenterOperations` on OpenVINO nodes, for a batch of one."""

    def __init__(self, arrays: Mapping[str, Image]) -> None:
        self._arrays = arrays
        self._op = import_openvino().opset13

    def build(self, size: tuple[int, int]) -> Any:
        """A model from RGB in -1..1, [1, H, W, 3], to `probabilities` and presence."""
        pixels = self._op.parameter([1, *size, 3], np.float32)
        image = self._op.transpose(pixels, np.array([0, 3, 1, 2]))
        logits, _, presence = segment(self, image)
        outputs = [self.probabilities(logits), self._op.sigmoid(presence)]
        return import_openvino().Model(outputs, [pixels], "segmenter")

    def probabilities(self, logits: Any) -> Any:
        """The probability of every class; with two classes, of class 1 alone and at twice the resolution."""
        if logits.shape[1] == 1:
            return self._op.sigmoid(self.upsample(logits))
        background = self._op.constant(np.zeros((1, 1, logits.shape[2], logits.shape[3]), np.float32))
        return self._op.softmax(self.concatenate([background, logits]), 1)

    def convolve(self, name: str, x: Any, stride: int = 1) -> Any:
        weight, bias = self._arrays[f"{name}.weight"], self._arrays[f"{name}.bias"]
        padding = [weight.shape[2] // 2] * 2
        geometry = [stride] * 2, padding, padding, [1, 1]
        if weight.shape[1] == 1:
            x = self._op.group_convolution(x, self._op.constant(weight[:, None]), *geometry)
        else:
            x = self._op.convolution(x, self._op.constant(weight), *geometry)
        return x + self._op.constant(bias.reshape(1, -1, 1, 1))

    def relu6(self, x: Any) -> Any:
        return self._op.clamp(x, 0.0, 6.0)

    def sigmoid(self, x: Any) -> Any:
        return self._op.sigmoid(x)

    def first_class(self, logits: Any) -> Any:
        if logits.shape[1] == 1:
            return self._op.sigmoid(logits)
        return self._op.gather(self.probabilities(logits), np.array([1]), 1)

    def concatenate(self, parts: Sequence[Any]) -> Any:
        return self._op.concat(list(parts), 1) if len(parts) > 1 else parts[0]

    def mean(self, x: Any) -> Any:
        return self._op.reduce_mean(x, np.array([2, 3]), keep_dims=True)

    def halve(self, x: Any) -> Any:
        return self._op.avg_pool(x, [2, 2], [0, 0], [0, 0], [2, 2], exclude_pad=True)

    def upsample(self, x: Any) -> Any:
        size = np.array([2 * x.shape[2], 2 * x.shape[3]])  # on ARM, "scales" runs in slow reference code
        return self._op.interpolate(x, size, "linear_onnx", "sizes", axes=np.array([2, 3]))

    def rows(self, x: Any) -> Any:
        height, width = x.shape[2], x.shape[3]
        ramp = np.linspace(-1, 1, height, dtype=np.float32)
        return self._op.constant(np.tile(ramp[:, None], (1, 1, 1, width)))

    def offset(self, x: Any, value: float) -> Any:
        return x + self._op.constant(np.float32(value))
