"""OpenVINO for lite networks that it can't build from their weights, such as the first release's."""

from __future__ import annotations

import copy
import threading
import warnings
from dataclasses import replace
from importlib.util import find_spec
from typing import Any

import torch
from torch import Tensor, nn

from scenivid.errors import ConfigError, DependencyError
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings, openvino_lean
from scenivid.styles.stylizer import LiteStylizer, Stylizer

ENGINES = ("auto", "torch", "openvino", "onnx")
"""'onnx' is what earlier versions had beside OpenVINO; it means 'auto'."""


def in_engine(style: Stylizer, wanted: str, size: tuple[int, int], threads: Threads) -> tuple[Stylizer, str]:
    """The style run by an engine, and the engine's name; 'own' for what has no choice.

    Args:
        style: on the CPU.
        wanted: one of `ENGINES`.
        size: height and width at which frames are painted.
        threads: frames at once, and threads for each.

    Raises:
        ConfigError: no such engine, or none but torch for this kind of style.
        DependencyError: the engine asked for isn't installed.
    """
    if wanted not in ENGINES:
        raise ConfigError(f"engine must be one of {', '.join(ENGINES)}, got {wanted!r}")
    if not isinstance(style, LiteStylizer):
        if wanted in ("openvino", "onnx"):
            raise ConfigError(
                f"--engine {wanted} applies only to lite styles, and {style.card.name} is not one"
            )
        return style, "own"
    if wanted == "torch" or (wanted != "openvino" and find_spec("openvino") is None):
        return style, "torch"
    rows, columns = (-(-side // style.multiple) * style.multiple for side in size)
    return replace(style, run=Converted(style.network, (rows, columns), threads, style.dtype)), "openvino"


class Converted:
    """A network in OpenVINO, for one frame of one size at a time; safe to call from several threads."""

    def __init__(
        self, network: nn.Module, size: tuple[int, int], threads: Threads, dtype: torch.dtype
    ) -> None:
        try:
            openvino = openvino_lean()
        except ImportError as exc:
            raise DependencyError(
                '--engine openvino needs OpenVINO: pip install "scenivid[openvino]"'
            ) from exc
        plain = copy.deepcopy(network).float().eval()
        with warnings.catch_warnings(), torch.inference_mode():
            warnings.simplefilter("ignore")  # of the tracer, about what it takes for constants
            model = openvino.convert_model(plain, example_input=torch.rand(1, 3, 64, 64))
        model.reshape([1, 3, *size])
        settings = cpu_settings(dtype == torch.bfloat16, threads)
        self._compiled: Any = core().compile_model(model, "CPU", settings)
        self._local = threading.local()

    def __call__(self, image: Tensor) -> Tensor:
        """[1, 3, H, W] in [0, 1] to [1, C, H, W], float32."""
        if not hasattr(self._local, "request"):
            self._local.request = self._compiled.create_infer_request()
        request = self._local.request
        request.input_tensors[0].data[:] = image.numpy()
        request.infer()
        return torch.from_numpy(request.output_tensors[0].data.copy())
