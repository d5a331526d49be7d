"""Runs parts of the scene model with unquantized weights, as training needs them."""

from __future__ import annotations

from collections.abc import Mapping

from scenivid.machine.openvino_import import core
from scenivid.perception.scene_graph import Layers, SceneRequest, build_graph, compiler_settings
from scenivid.perception.segmenter import Image


class CompiledScene(SceneRequest):
    """Compiles `layers` with these arrays, without the cache.

    Args:
        layers: `scene_layers.classify`, or `encode` for the features.
        allow_bf16: compute in bf16 instead of float32 if the processor has it.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
    """

    def __init__(self, layers: Layers, arrays: Mapping[str, Image], allow_bf16: bool) -> None:
        settings = compiler_settings(allow_bf16)
        super().__init__(core().compile_model(build_graph(layers, arrays), "CPU", settings))
