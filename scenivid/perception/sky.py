"""The built-in sky segmenter, run by OpenVINO. weights/sky_segmenter.md is its model card."""

from __future__ import annotations

import math
import threading
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray
from safetensors import SafetensorError
from safetensors.numpy import load_file

from scenivid.errors import CheckpointError, DependencyError
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings, openvino_lean
from scenivid.perception.sky_network import STRIDE, encode, locate, refine

Image = NDArray[np.float32]

WEIGHTS = Path(__file__).parents[1] / "weights" / "sky_segmenter.safetensors"
_AREA = 352 * 192
"""Pixels that the network sees, whatever the aspect ratio."""
_LONGEST = 512
"""Longest side of the network's input; more extreme aspect ratios are squeezed."""
_CONFIDENT = 0.9
"""Probability from which a pixel counts as certain sky."""
_MIN_AREA = 0.015
"""Fraction of the image that must be certain sky."""
_MIN_CERTAINTY = 0.7
"""Fraction of the predicted sky that must be certain. False skies are patchy and hesitant."""


class SkySegmenter:
    """Finds the sky in an image. Deterministic, float32, one thread per call; calls may be concurrent.

    Args:
        weights: a file written by `train/sky/train.py`; by default the built-in one.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """

    def __init__(self, weights: Path = WEIGHTS) -> None:
        try:
            core()
        except (ImportError, OSError, RuntimeError) as exc:
            raise DependencyError(f"Sky detection needs OpenVINO ({exc}): pip install openvino") from exc
        self._arrays = read_weights(weights)
        self._networks: dict[tuple[int, int], Any] = {}
        self._lock = threading.Lock()

    def __call__(self, rgb: Image) -> Image:
        """The probability of sky, float32 [h', w'] in 0..1, covering the whole image.

        Args:
            rgb: float32 sRGB in 0..1, [h, w, 3], of any size. (h', w') is `network_size(h, w)`.
        """
        height, width = size = network_size(*rgb.shape[:2])
        shrinks = rgb.shape[0] >= height and rgb.shape[1] >= width
        small = cv2.resize(
            rgb, (width, height), interpolation=cv2.INTER_AREA if shrinks else cv2.INTER_LINEAR
        )
        with self._lock:
            if size not in self._networks:
                self._networks[size] = self._compile(size).create_infer_request()
            probability: Image = self._networks[size].infer([small.clip(0, 1)[None] * 2 - 1])[0][0, 0]
        return probability

    def _compile(self, size: tuple[int, int]) -> Any:
        graph = Graph(self._arrays)
        pixels, image = graph.image(size)
        maps, half = encode(graph, image), graph.halve(image)
        features, coarse, _ = locate(graph, maps, half)
        logits = refine(graph, features, coarse, maps[0], half)
        return graph.compile(pixels, [graph.sigmoid(graph.double(logits))])


def has_sky(probability: Image) -> bool:
    """Whether an image surely has sky, given the result of `SkySegmenter`. In doubt, the answer is no."""
    certain = np.count_nonzero(probability > _CONFIDENT)
    predicted = np.count_nonzero(probability > 0.5)
    return bool(certain >= _MIN_AREA * probability.size and certain >= _MIN_CERTAINTY * predicted)


def network_size(height: int, width: int) -> tuple[int, int]:
    """The height and width at which an image is segmented: 192×352 for 16:9, 224×320 for 3:2."""
    scale = math.sqrt(_AREA / (height * width))
    rows, columns = (min(max(round(side * scale / STRIDE), 4) * STRIDE, _LONGEST) for side in (height, width))
    return rows, columns


def read_weights(path: Path) -> dict[str, Image]:
    """The float32 arrays `NAME.weight` and `NAME.bias`. An int8 weight is stored with its `NAME.scale`.

    Raises:
        CheckpointError: the file is missing or damaged.
    """
    try:
        arrays = {name: array.astype(np.float32) for name, array in load_file(path).items()}
    except (OSError, SafetensorError) as exc:
        raise CheckpointError(f"Can't read the sky segmenter's weights {path}: reinstall scenivid") from exc
    for name in [name for name in arrays if name.endswith(".scale")]:
        arrays[name.replace(".scale", ".weight")] *= arrays.pop(name)
    return arrays


class Graph:
    """`sky_network.Operations` on OpenVINO nodes, for a batch of one."""

    def __init__(self, arrays: Mapping[str, Image]) -> None:
        self._arrays = arrays
        self._op = openvino_lean().opset13

    def image(self, size: tuple[int, int]) -> tuple[Any, Any]:
        """An input [1, H, W, 3], and the same with the channels first."""
        pixels = self._op.parameter([1, *size, 3], np.float32)
        return pixels, self._op.transpose(pixels, np.array([0, 3, 1, 2]))

    def compile(self, pixels: Any, outputs: Sequence[Any]) -> Any:
        """The compiled model, in float32 on one thread."""
        model = openvino_lean().Model(list(outputs), [pixels], "sky")
        return core().compile_model(model, "CPU", cpu_settings(bf16=False, threads=Threads(1, 1, 1)))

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

    def concatenate(self, parts: Sequence[Any]) -> Any:
        return self._op.concat(list(parts), 1) if len(parts) > 1 else parts[0]

    def mean(self, x: Any) -> Any:
        return self._op.reduce_mean(x, np.array([2, 3]), keep_dims=True)

    def halve(self, x: Any) -> Any:
        return self._op.avg_pool(x, [2, 2], [0, 0], [0, 0], [2, 2], exclude_pad=True)

    def double(self, x: Any) -> Any:
        return self._op.interpolate(
            x, np.full(2, 2, np.float32), "linear_onnx", "scales", axes=np.array([2, 3])
        )

    def rows(self, x: Any) -> Any:
        height, width = x.shape[2], x.shape[3]
        ramp = np.linspace(-1, 1, height, dtype=np.float32)
        return self._op.constant(np.tile(ramp[:, None], (1, 1, 1, width)))

    def offset(self, x: Any, value: float) -> Any:
        return x + self._op.constant(np.float32(value))
