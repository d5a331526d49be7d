"""Runs ONNX networks in bounded time and memory, and so that Ctrl-C ends them.

Such a file is a program: it may loop for ever or ask for more memory than there is. onnxruntime never looks
at Python's signals, so it runs in a thread of its own, and whoever waits for it tells it to end.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Sequence
from functools import cache
from pathlib import Path
from typing import Any, TypeVar

import torch
from numpy.typing import NDArray

from scenivid.errors import CheckpointError, DependencyError
from scenivid.machine.devices import free_memory
from scenivid.machine.nvidia import onnxruntime_requirement
from scenivid.machine.paths import cache_dir

_CPU = "CPUExecutionProvider"
_CUDA = "CUDAExecutionProvider"
_TENSORRT = "TensorrtExecutionProvider"
_BY_DEVICE = {
    "cuda": (_CUDA,),
    "mps": ("CoreMLExecutionProvider",),
    "xpu": ("OpenVINOExecutionProvider",),
    "cpu": ("DmlExecutionProvider", "OpenVINOExecutionProvider"),
}
"""DirectML serves GPUs that torch doesn't know; it and OpenVINO come only with builds installed for them."""
_REQUIRED_PROVIDER = {
    "cuda": (_CUDA, "onnxruntime-gpu"),
    "mps": ("CoreMLExecutionProvider", "onnxruntime"),
    "xpu": ("OpenVINOExecutionProvider", "onnxruntime-openvino"),
}
"""What is wanted of a device at least, and the package that has it; only one of these can be installed."""


def providers_for(device: torch.device, available: Sequence[str], tensorrt: bool = False) -> list[str]:
    """Names of providers in the order in which they are tried; the CPU's is the last.

    Args:
        device: where the frames are.
        available: what this build of ONNX Runtime says it has.
        tensorrt: try it first.
    """
    wanted = (*([_TENSORRT] if tensorrt else []), *_BY_DEVICE.get(device.type, ()))
    return [*(name for name in wanted if name in available), _CPU]


def describe_provider(name: str, device: torch.device, running: Sequence[str]) -> str:
    """Which provider runs the network `name`; and where that isn't the device asked for, what would change
    it.

    Args:
        running: the session's providers, in their order.
    """
    wanted, package = _REQUIRED_PROVIDER.get(device.type, (running[0], ""))
    text = f"{name}: {running[0]} of ONNX Runtime"
    if wanted in running:
        return text
    if wanted == _CUDA:
        package = onnxruntime_requirement(torch.version.cuda)
    return f"{text}, because {wanted} is not available: pip uninstall onnxruntime, then pip install {package}"


def provider_options(name: str, device: torch.device) -> dict[str, str]:
    """Options that select the device: by default a provider takes the first card, and OpenVINO the CPU."""
    if name in (_CUDA, _TENSORRT):
        chosen = {} if device.index is None else {"device_id": str(device.index)}
        return {**chosen, **_tensorrt_cache_options()} if name == _TENSORRT else chosen
    if name == "OpenVINOExecutionProvider" and device.type == "xpu":
        return {"device_type": "GPU" if device.index is None else f"GPU.{device.index}"}
    return {}


def _tensorrt_cache_options() -> dict[str, str]:
    """Where TensorRT keeps what it has compiled, which takes it minutes for each size of frames."""
    place = cache_dir() / "tensorrt"
    place.mkdir(parents=True, exist_ok=True)
    return {"trt_engine_cache_enable": "True", "trt_engine_cache_path": str(place)}


OPEN_TIMEOUT_S = 60.0
"""Seconds that a network may take to open, and for one test picture."""
FRAME_TIMEOUT_S = 600.0
"""Seconds that a network may take for one call, and to open with TensorRT."""
MAX_UPSCALE = 8
"""Ratio of the output's sides to the input's, at most."""
_MEMORY_FRACTION = 0.8
"""Share of the free memory that all ONNX networks of this process may use together."""
_CANCEL_GRACE_S = 1.0
"""Seconds that a cancelled call gets to end."""
_POLL_S = 0.2
"""Seconds between two checks for Ctrl-C and for the time limit."""
_log = logging.getLogger(__name__)
T = TypeVar("T")


def open_session(path: Path, device: torch.device, tensorrt: bool = False) -> Any:
    """An onnxruntime session; on the GPU if `device` is one and onnxruntime was built for it.

    Args:
        tensorrt: compile the network with it, where its libraries are here.

    Raises:
        DependencyError: onnxruntime isn't installed.
        CheckpointError: no usable ONNX file, or one that takes too long to open.
    """
    try:
        import onnxruntime
    except ImportError as exc:
        raise DependencyError('ONNX styles need onnxruntime: pip install "scenivid[onnx]"') from exc
    if not path.is_file():
        raise CheckpointError(f"no such file: {path}")
    onnxruntime.disable_telemetry_events()  # official builds for Windows have them on
    _limit_memory()
    options = onnxruntime.SessionOptions()
    options.log_severity_level = 4
    options.intra_op_num_threads = torch.get_num_threads()
    options.add_session_config_entry("session.use_env_allocators", "1")
    wanted = providers_for(device, onnxruntime.get_available_providers(), tensorrt)
    limit_s = FRAME_TIMEOUT_S if tensorrt else OPEN_TIMEOUT_S

    def build() -> Any:
        session = _with_providers(onnxruntime, path, options, wanted, device)
        for entry in (*session.get_inputs(), *session.get_outputs()):  # a damaged name shows here
            _ = entry.name, entry.type, entry.shape
        _ = session.get_modelmeta().custom_metadata_map
        return session

    try:
        return _with_timeout(build, lambda: None, limit_s)
    except TimeoutError as exc:
        raise CheckpointError(f"{path} took more than {limit_s:.0f} s to open, so it is not used") from exc
    except Exception as exc:  # onnxruntime's errors share no narrower class
        raise CheckpointError(f"{path} is not a usable ONNX file ({_first_line(exc)})") from exc


def _with_providers(
    onnxruntime: Any, path: Path, options: Any, wanted: Sequence[str], device: torch.device
) -> Any:
    """A session with the first provider that takes the network; the last is the CPU, which takes all."""
    for at, name in enumerate(wanted):
        reason = "its libraries are missing or of another version"
        try:
            # Left to itself, ONNX Runtime goes back to the CPU and says so on the standard output.
            session = onnxruntime.InferenceSession(
                str(path),
                options,
                providers=list(wanted[at:]),
                provider_options=[provider_options(each, device) for each in wanted[at:]],
                enable_fallback=0,
            )
        except Exception as exc:  # onnxruntime's errors share no narrower class
            if at == len(wanted) - 1:
                raise
            reason = _first_line(exc)
        else:
            if name in session.get_providers():
                return session
        _log.warning("%s can't run %s (%s): trying the next execution provider", name, path.name, reason)
    raise AssertionError("the CPU is always wanted")


def run_session(
    session: Any, array: NDArray[Any], name: str, limit_s: float = FRAME_TIMEOUT_S
) -> NDArray[Any]:
    """The first output for `array` as the only input.

    Raises:
        CheckpointError: the network refuses, takes more than `limit_s`, or more memory than there is.
    """
    import onnxruntime

    options = onnxruntime.RunOptions()
    options.log_severity_level = 4

    def call() -> NDArray[Any]:
        result: NDArray[Any] = session.run(
            [session.get_outputs()[0].name], {session.get_inputs()[0].name: array}, options
        )[0]
        return result

    def end() -> None:
        options.terminate = True

    shape = list(array.shape)
    if session.get_providers()[0] == _TENSORRT:
        limit_s = FRAME_TIMEOUT_S  # it compiles during the first call
    try:
        return _with_timeout(call, end, limit_s)
    except TimeoutError as exc:
        raise CheckpointError(f"{name} took more than {limit_s:.0f} s for a frame of shape {shape}") from exc
    except Exception as exc:  # onnxruntime's errors share no narrower class
        reason = _first_line(exc)
        if "memory" in str(exc).lower() or isinstance(exc, MemoryError):
            reason = "it needs more memory than is available: use --tile or a smaller --paint"
        raise CheckpointError(f"{name} rejected a frame of shape {shape} ({reason})") from exc


def check_output_size(output: tuple[int, ...], height: int, width: int, name: str) -> None:
    """Refuse outputs that are empty or absurdly large for an input of height × width.

    Args:
        output: height and width of the network's output.

    Raises:
        CheckpointError: they are.
    """
    if min(output) < 1 or output[0] > MAX_UPSCALE * height or output[1] > MAX_UPSCALE * width:
        raise CheckpointError(
            f"{name} is not an image-to-image network: for {height} x {width} pixels it returns "
            f"{' x '.join(map(str, output))} (at most {MAX_UPSCALE} times as many in each direction)"
        )


@cache
def _limit_memory() -> None:
    """Give all ONNX networks of this process one CPU arena, not larger than most of what is free now."""
    import onnxruntime as ort

    limit = int(free_memory(torch.device("cpu")) * _MEMORY_FRACTION)
    info = ort.OrtMemoryInfo("Cpu", ort.OrtAllocatorType.ORT_ARENA_ALLOCATOR, 0, ort.OrtMemType.DEFAULT)
    ort.create_and_register_allocator(info, ort.OrtArenaCfg({"max_mem": limit, "arena_extend_strategy": 1}))


def _with_timeout(call: Callable[[], T], end: Callable[[], None], limit_s: float) -> T:
    """What `call` returns or raises; after `limit_s`, or when this thread is interrupted, `end` is called.

    Raises:
        TimeoutError: it took longer.
    """
    results: list[T] = []
    errors: list[BaseException] = []
    ended = threading.Event()

    def run() -> None:
        try:
            results.append(call())
        except BaseException as error:  # it belongs to the thread that waits
            errors.append(error)
        finally:
            ended.set()

    threading.Thread(target=run, name="scenivid-onnx", daemon=True).start()
    left = limit_s
    try:
        while not ended.wait(_POLL_S):
            left -= _POLL_S
            if left <= 0:
                raise TimeoutError
    except BaseException:
        end()
        ended.wait(_CANCEL_GRACE_S)
        raise
    if errors:
        raise errors[0]
    return results[0]


def _first_line(exc: Exception) -> str:
    return (str(exc).strip().splitlines() or [type(exc).__name__])[0][:160]
