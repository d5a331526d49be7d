"""Runs ONNX networks with limits on time and memory, and so that Ctrl-C interrupts them.

An ONNX file is a program, which may loop forever or exhaust the memory. onnxruntime ignores Python's signals,
so it runs in its own thread, and the waiting thread cancels it. Without onnxruntime, OpenVINO runs them.
"""

from __future__ import annotations

import logging
import math
import sys
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future, wait
from functools import cache
from importlib.util import find_spec
from pathlib import Path
from typing import Any, TypeVar

from numpy.typing import NDArray

from scenivid.errors import CheckpointError, DependencyError, first_line
from scenivid.machine.cores import available_cores
from scenivid.machine.devices import available_memory
from scenivid.machine.lazy import torch
from scenivid.machine.nvidia import onnxruntime_requirement
from scenivid.machine.paths import CACHE_PARTS
from scenivid.styles.onnx.openvino_session import PROVIDER, OpenVinoSession

_CPU = "CPUExecutionProvider"
_CUDA = "CUDAExecutionProvider"
_TENSORRT = "TensorrtExecutionProvider"
_CPU_PROVIDERS = ("DmlExecutionProvider", "OpenVINOExecutionProvider")
"""Tried for the device "cpu": DirectML serves GPUs that torch can't use. Both need special builds."""
_REQUIRED_PROVIDER = {
    "cuda": (_CUDA, "onnxruntime-gpu"),
    "mps": ("CoreMLExecutionProvider", "onnxruntime"),
    "xpu": ("OpenVINOExecutionProvider", "onnxruntime-openvino"),
}
"""The execution provider that each device type needs, and its package; these packages exclude each other."""


def device_type(device: torch.device | str) -> str:
    """'cuda' for 'cuda:1', without importing PyTorch."""
    return str(device).partition(":")[0]


def providers_for(device: torch.device | str, available: Sequence[str], tensorrt: bool = False) -> list[str]:
    """The `available` execution providers to try: TensorRT if requested, the device's, then the CPU's."""
    for_device = (
        _CPU_PROVIDERS
        if device_type(device) == "cpu"
        else _REQUIRED_PROVIDER.get(device_type(device), ())[:1]
    )
    providers = (*([_TENSORRT] if tensorrt else []), *for_device)
    return [*(name for name in providers if name in available), _CPU]


def describe_provider(name: str, device: torch.device | str, active: Sequence[str]) -> str:
    """Name the first of the `active` providers. If it isn't the device's, say which package to install."""
    required, package = _REQUIRED_PROVIDER.get(device_type(device), (active[0], ""))
    text = f"{name}: {active[0]} {'on the CPU' if PROVIDER in active else 'of ONNX Runtime'}"
    if required in active:
        return text
    if required == _CUDA:
        package = onnxruntime_requirement(torch.version.cuda)
    advice = f"pip uninstall onnxruntime, then pip install {package}"
    return f"{text}, because {required} is not available: {advice}"


def provider_options(name: str, device: torch.device | str) -> dict[str, str]:
    """Options that select the device: by default a provider takes the first GPU, and OpenVINO the CPU."""
    index = str(device).partition(":")[2]
    options = {"device_id": index} if index and name in (_CUDA, _TENSORRT) else {}
    if name == _TENSORRT:  # its engines are cached, since compiling takes minutes for each frame size
        folder = CACHE_PARTS["tensorrt"].folder
        folder.mkdir(parents=True, exist_ok=True)
        options |= {"trt_engine_cache_enable": "True", "trt_engine_cache_path": str(folder)}
    if name == "OpenVINOExecutionProvider" and device_type(device) == "xpu":
        options["device_type"] = f"GPU.{index}" if index else "GPU"
    return options


OPEN_TIMEOUT_S = 60.0
"""Time limit for opening a network, and for running it on one test image."""
FRAME_TIMEOUT_S = 600.0
"""Time limit for one inference call, and for opening a network with TensorRT."""
MAX_UPSCALE = 8
"""Maximum ratio of the output's sides to the input's."""
_MAX_INPUT_VALUES = 3 * 7680 * 4320
"""Limit on an input of fixed size, an 8K frame, since the test image is allocated in that size."""
_MEMORY_FRACTION = 0.8
"""Fraction of the free memory that all ONNX networks of this process may use together."""
_CANCEL_GRACE_S = 1.0
_POLL_S = 0.2
"""Interval between checks for Ctrl-C and for the time limit."""
_log = logging.getLogger(__name__)
T = TypeVar("T")


def open_session(path: Path, device: torch.device | str, tensorrt: bool = False) -> Any:
    """Open a session, on the GPU if `device` is one and onnxruntime was built for it.

    Args:
        tensorrt: compile the network with TensorRT, if its libraries are installed.

    Raises:
        DependencyError: neither onnxruntime nor OpenVINO is installed.
        CheckpointError: no usable ONNX file, or one that takes too long to open.
    """
    if not path.is_file():
        raise CheckpointError(f"no such file: {path}")
    child, limit_s = None, FRAME_TIMEOUT_S if tensorrt else OPEN_TIMEOUT_S
    if find_spec("onnxruntime") is None:
        if tensorrt or find_spec("openvino") is None:
            package = onnxruntime_requirement(torch.version.cuda) if tensorrt else "onnxruntime"
            raise DependencyError(f"{path.name} needs ONNX Runtime here: pip install {package}")
        child = OpenVinoSession(path, int(available_memory() * _MEMORY_FRACTION))

    def build() -> Any:
        session: Any = child or _open_onnxruntime(path, device, tensorrt)
        for entry in (*session.get_inputs(), *session.get_outputs()):  # raises for a damaged name
            _ = entry.name, entry.type, entry.shape
        for entry in session.get_inputs():
            if (
                math.prod(side for side in entry.shape if isinstance(side, int) and side > 0)
                > _MAX_INPUT_VALUES
            ):
                raise ValueError(f"its input {entry.shape} is too large")
        _ = session.get_modelmeta().custom_metadata_map
        return session

    try:
        return _with_timeout(build, child.cancel if child else lambda: None, limit_s)
    except TimeoutError as exc:
        raise CheckpointError(f"{path} took more than {limit_s:.0f} s to open, so it is not used") from exc
    except Exception as exc:  # onnxruntime's errors share no narrower class
        advice = "; if it works elsewhere, pip install onnxruntime" if child else ""
        raise CheckpointError(f"{path} is not a usable ONNX file ({first_line(exc, 160)}){advice}") from exc


def _open_onnxruntime(path: Path, device: torch.device | str, tensorrt: bool) -> Any:
    import onnxruntime

    onnxruntime.disable_telemetry_events()  # official builds for Windows have them on
    _limit_memory()
    options = onnxruntime.SessionOptions()
    options.log_severity_level = 4
    options.intra_op_num_threads = torch.get_num_threads() if "torch" in sys.modules else available_cores()
    options.add_session_config_entry("session.use_env_allocators", "1")
    providers = providers_for(device, onnxruntime.get_available_providers(), tensorrt)
    return _with_providers(onnxruntime, path, options, providers, device)


def _with_providers(
    onnxruntime: Any, path: Path, options: Any, providers: Sequence[str], device: torch.device | str
) -> Any:
    """Create a session with the first provider that accepts the network; the last one is the CPU."""
    for index, name in enumerate(providers):
        reason = "its libraries are missing or of another version"
        try:
            # By default, ONNX Runtime falls back to the CPU and prints that on the standard output.
            session = onnxruntime.InferenceSession(
                str(path),
                options,
                providers=list(providers[index:]),
                provider_options=[provider_options(provider, device) for provider in providers[index:]],
                enable_fallback=0,
            )
        except Exception as exc:  # onnxruntime's errors share no narrower class
            if index == len(providers) - 1:
                raise
            reason = first_line(exc, 160)
        else:
            if name in session.get_providers():
                return session
        _log.warning("%s can't run %s (%s): trying the next execution provider", name, path.name, reason)
    raise AssertionError("the CPU provider returns or raises")


def run_session(
    session: Any, array: NDArray[Any], name: str, limit_s: float = FRAME_TIMEOUT_S
) -> NDArray[Any]:
    """Run a single-input session on `array`, and return its first output.

    Raises:
        CheckpointError: the network rejects the input, exceeds `limit_s`, or runs out of memory.
    """
    options: Any = None
    if PROVIDER not in session.get_providers():
        import onnxruntime

        options = onnxruntime.RunOptions()
        options.log_severity_level = 4

    def call() -> NDArray[Any]:
        feed = {session.get_inputs()[0].name: array}
        result: NDArray[Any] = session.run([session.get_outputs()[0].name], feed, options)[0]
        return result

    def cancel() -> None:
        options.terminate = True

    shape = list(array.shape)
    if session.get_providers()[0] == _TENSORRT:
        limit_s = FRAME_TIMEOUT_S  # it compiles during the first call
    try:
        return _with_timeout(call, session.cancel if options is None else cancel, limit_s)
    except TimeoutError as exc:
        raise CheckpointError(f"{name} took more than {limit_s:.0f} s for a frame of shape {shape}") from exc
    except Exception as exc:  # onnxruntime's errors share no narrower class
        reason = first_line(exc, 160)
        if "memory" in str(exc).lower() or isinstance(exc, MemoryError):
            reason = "it needs more memory than is available: use --tile or a smaller --inference-size"
        raise CheckpointError(f"{name} rejected a frame of shape {shape} ({reason})") from exc


def check_output_size(output: tuple[int, ...], height: int, width: int, name: str) -> None:
    """Raise a CheckpointError if `output`, a height and width, is empty or far larger than the input."""
    if min(output) < 1 or output[0] > MAX_UPSCALE * height or output[1] > MAX_UPSCALE * width:
        raise CheckpointError(
            f"{name} is not an image-to-image network: for {height} x {width} pixels it returns "
            f"{' x '.join(map(str, output))} (at most {MAX_UPSCALE} times as many in each direction)"
        )


@cache
def _limit_memory() -> None:
    """Give all ONNX networks of this process one CPU arena, limited to most of the currently free memory."""
    import onnxruntime as ort

    limit = int(available_memory() * _MEMORY_FRACTION)
    info = ort.OrtMemoryInfo("Cpu", ort.OrtAllocatorType.ORT_ARENA_ALLOCATOR, 0, ort.OrtMemType.DEFAULT)
    ort.create_and_register_allocator(info, ort.OrtArenaCfg({"max_mem": limit, "arena_extend_strategy": 1}))


def _with_timeout(call: Callable[[], T], cancel: Callable[[], None], limit_s: float) -> T:
    """Run `call` in a thread. After `limit_s`, call `cancel` and raise TimeoutError; Ctrl-C also cancels."""
    future: Future[T] = Future()

    def run() -> None:
        try:
            future.set_result(call())
        except BaseException as error:  # re-raised in the waiting thread
            future.set_exception(error)

    threading.Thread(target=run, name="scenivid-onnx", daemon=True).start()
    remaining_s = limit_s
    try:
        while not wait([future], _POLL_S).done:
            remaining_s -= _POLL_S
            if remaining_s <= 0:
                raise TimeoutError
    except BaseException:
        cancel()
        wait([future], _CANCEL_GRACE_S)
        raise
    return future.result()
