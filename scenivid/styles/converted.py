"""A PyTorch module converted to OpenVINO, for networks that have no graph of their own."""

from __future__ import annotations

import copy
import threading
import warnings
from typing import Any

import torch
from torch import Tensor, nn

from scenivid.errors import DependencyError
from scenivid.machine.cores import Threads
from scenivid.machine.openvino_import import core, cpu_settings, import_openvino


class OpenVinoModule:
    """A network in OpenVINO, for one frame of one size at a time; safe to call from several threads."""

    def __init__(
        self, network: nn.Module, size: tuple[int, int], threads: Threads, dtype: torch.dtype
    ) -> None:
        try:
            openvino = import_openvino()
        except ImportError as exc:
            raise DependencyError(
                '--engine openvino needs OpenVINO: pip install "scenivid[openvino]"'
            ) from exc
        plain = copy.deepcopy(network).float().eval()
        with warnings.catch_warnings(), torch.inference_mode():
            warnings.simplefilter("ignore")  # of the tracer, about what it takes for constants
            example = torch.rand(1, 3, 64, 64)
            plain(example)  # fills caches of constants: the tracer runs it twice and compares the graphs
            model = openvino.convert_model(plain, example_input=example)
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
