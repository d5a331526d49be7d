"""The layers of the scene model as an OpenVINO graph."""

from __future__ import annotations

import threading
from collections.abc import Callable, Mapping
from typing import Any

import numpy as np

from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import cpu_settings, has_bf16, import_openvino
from scenivid.perception.scene_encoder import ZERO_POINT
from scenivid.perception.scene_layers import CELLS, EPSILON, HEAD_WIDTH, PATCH, SceneOperations
from scenivid.perception.segmenter import Graph, Image, require_openvino

Layers = Callable[[SceneOperations, Any], Any]
_SPATIAL_AXES = np.array([2, 3])
_QUANTIZED_GROUP = 128
"""Before 8-bit weights, OpenVINO may round the activations to 8 bits too, with a scale for this many."""


class SceneRequest:
    """Runs a compiled model on the CPU. Deterministic, one thread per call; calls may be concurrent.

    One compiled model serves inputs of all sizes, because each would hold its own copy of the weights.
    """

    def __init__(self, compiled: Any) -> None:
        self._request = compiled.create_infer_request()
        self._lock = threading.Lock()

    def __call__(self, rgb: Image) -> Image:
        """Apply the layers to sRGB in 0..1, [h, w, 3] with multiples of `PATCH`."""
        planes = as_planes(rgb)
        with self._lock:
            return np.asarray(self._request.infer([planes[None]])[0][0])


def compiler_settings(allow_bf16: bool) -> dict[str, Any]:
    """The configuration of OpenVINO: bf16 instead of float32 if it is allowed and the processor has it.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
    """
    require_openvino("The scene model")
    settings = cpu_settings(bf16=allow_bf16 and has_bf16(), threads=Threads(1, 1, 1))
    return settings | {"DYNAMIC_QUANTIZATION_GROUP_SIZE": _QUANTIZED_GROUP}


def build_graph(layers: Layers, arrays: Mapping[str, Image]) -> Any:
    """The `openvino.Model` of `layers`, for any height and width."""
    openvino = import_openvino()
    rgb = openvino.opset13.parameter([1, 3, -1, -1], np.float32)
    return openvino.Model([layers(SceneGraph(arrays), rgb)], [rgb], "scene")


def as_planes(rgb: Image) -> Image:
    """The input of either backend, [3, h, w]."""
    assert rgb.shape[0] % PATCH == rgb.shape[1] % PATCH == 0, f"{rgb.shape} has partial patches"
    return np.ascontiguousarray(rgb.clip(0, 1).transpose(2, 0, 1), np.float32)


class SceneGraph(Graph):
    """`scene_layers.SceneOperations` on OpenVINO nodes of any height and width."""

    def constant(self, name: str) -> Any:
        return self._op.constant(self._arrays[name])

    def embed(self, name: str, image: Any) -> Any:
        x = self._op.convolution(image, self.constant(f"{name}.weight"), [PATCH] * 2, [0, 0], [0, 0], [1, 1])
        return x + self._op.constant(self._arrays[f"{name}.bias"].reshape(1, -1, 1, 1))

    def resize(self, x: Any, like: Any) -> Any:
        size = self._op.gather(self._op.shape_of(like), _SPATIAL_AXES, 0)
        return self._op.interpolate(x, size, "cubic", "sizes", axes=_SPATIAL_AXES)

    def to_tokens(self, first: Any, x: Any) -> Any:
        flat = self._op.reshape(x, np.array([0, 0, -1]), special_zero=True)
        return self._op.concat([first, self._op.transpose(flat, np.array([0, 2, 1]))], 1)

    def to_map(self, tokens: Any, like: Any) -> Any:
        patches = self._op.variadic_split(tokens, 1, np.array([1, -1])).output(1)
        flat = self._op.transpose(patches, np.array([0, 2, 1]))
        return self._op.reshape(flat, self._op.shape_of(like), special_zero=False)

    def linear(self, name: str, tokens: Any) -> Any:
        product = self._op.matmul(tokens, self._weight(name), False, True)
        return product + self.constant(f"{name}.bias")

    def normalize(self, tokens: Any) -> Any:
        return self._op.mvn(tokens, np.array([2]), True, EPSILON, "inside_sqrt")

    def gelu(self, x: Any) -> Any:
        return self._op.gelu(x, "erf")

    def attend(self, query: Any, key: Any, value: Any) -> Any:
        width = query.get_output_partial_shape(0)[2].get_length()
        split, swap = np.array([0, 0, width // HEAD_WIDTH, HEAD_WIDTH]), np.array([0, 2, 1, 3])
        heads = [self._op.transpose(self._op.reshape(x, split, True), swap) for x in (query, key, value)]
        attended = self._op.transpose(self._op.scaled_dot_product_attention(*heads), swap)
        return self._op.reshape(attended, np.array([0, 0, width]), special_zero=True)

    def shuffle(self, x: Any) -> Any:
        return self._op.depth_to_space(x, "depth_first", CELLS)

    def softmax(self, logits: Any) -> Any:
        return self._op.softmax(logits, 1)

    def _weight(self, name: str) -> Any:
        """That of a linear layer. OpenVINO recognizes this form of an 8-bit weight, and keeps it small."""
        weight = self.constant(f"{name}.weight")
        if f"{name}.scale" not in self._arrays:
            return weight
        zero = self._op.constant(np.full_like(self._arrays[f"{name}.scale"], ZERO_POINT, np.uint8))
        levels = self._op.convert(weight, np.float32) - self._op.convert(zero, np.float32)
        return levels * self.constant(f"{name}.scale")
