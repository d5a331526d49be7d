"""Runs the self-test of `scenivid doctor --gpu`, and formats its results as text for a bug report.

The checks run in a worker process, which is replaced after a failure: a driver can crash or hang its process,
and after some CUDA errors every later call fails too.
"""

from __future__ import annotations

import gc
import platform
import tempfile
import time
import traceback
from collections.abc import Generator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from importlib.metadata import version
from pathlib import Path
from typing import Literal

from scenivid.cli.bench.measure import describe_machine
from scenivid.cli.doctor.gpu_checks import Check, CheckFailed, CheckIncomplete
from scenivid.cluster.pool import Task, WorkerContext, WorkerPool
from scenivid.cluster.processes import ProcessProvider
from scenivid.errors import Cancelled, ConfigError, DependencyError, first_line
from scenivid.machine.devices import describe_unusable_gpu, is_cpu, resolve_device
from scenivid.machine.lazy import torch
from scenivid.machine.nvidia import torch_install_command
from scenivid.machine.processor import Processor

Status = Literal["passed", "FAILED", "incomplete", "not run"]
_NO_GPU = (
    "no GPU was found: this test needs an NVIDIA GPU. If there is one, install or update its driver until"
    " nvidia-smi lists it, and check that CUDA_VISIBLE_DEVICES doesn't hide it"
)
_TIMEOUT_S = 600.0
"""A check that takes longer is assumed to hang. The first one may download weights and compile kernels."""
_ERROR_CHARACTERS = 400
"""Enough for the sizes in PyTorch's out-of-memory message."""
_PACKAGE = Path(__file__).parents[2]


@dataclass(frozen=True)
class CheckResult:
    """The outcome of one check."""

    name: str
    status: Status
    details: Sequence[str]
    seconds: float | None = None
    """Wall-clock time; None if the check didn't reach its end."""
    peak_bytes: int = 0
    """The most GPU memory that tensors occupied. The CUDA context and PyTorch's cache come on top."""

    def __str__(self) -> str:
        heading = f"{self.name}: {self.status}"
        if self.seconds is not None:
            heading += f" ({self.seconds:.1f} s, peak GPU memory {self.peak_bytes / 2**20:.0f} MiB)"
        return "\n    ".join([heading, *self.details])


def describe_system() -> dict[str, str]:
    """Describe the GPU that `--device auto` selects, with the machine and the software.

    Raises:
        ConfigError: there is no usable GPU. The message says what to do.
    """
    if is_cpu("auto") or (device := resolve_device("auto")).type != "cuda":
        raise ConfigError(describe_unusable_gpu() or _NO_GPU)
    software = f"{version('scenivid')}, Python {platform.python_version()}, {platform.platform()}"
    machine = describe_machine(device)
    machine["processor"] = Processor(machine["processor"], machine.pop("instructions"))
    return {"scenivid": software} | {name: str(value) for name, value in machine.items()}


def run_gpu_checks(checks: Sequence[Check]) -> Generator[CheckResult, None, None]:
    """Run the checks in a temporary folder. A failure prevents only those that need its output."""
    passed: set[str] = set()
    with tempfile.TemporaryDirectory(prefix="scenivid-") as folder, ExitStack() as stack:
        pool = stack.enter_context(_open_worker())
        for check in checks:
            if check.needs is not None and check.needs not in passed:
                yield CheckResult(check.name, "not run", [f"it needs the output of {check.needs}"])
                continue
            try:
                result = pool.submit(Task(_run_check, (check, Path(folder)), check.name)).result(_TIMEOUT_S)
            except TimeoutError:
                result = CheckResult(check.name, "FAILED", [f"it was stopped after {_TIMEOUT_S:g} s"])
            if result.status == "passed":
                passed.add(check.name)
            elif result.status == "FAILED":
                stack.close()
                pool = stack.enter_context(_open_worker())
            yield result


def _open_worker() -> WorkerPool:
    return WorkerPool(ProcessProvider(1, "cuda:0"))


def _run_check(context: WorkerContext, check: Check, folder: Path) -> CheckResult:
    if context.is_retry:  # a second attempt could hide the crash
        return CheckResult(check.name, "FAILED", ["its process crashed, or the system killed it"])
    try:
        return _measure(check, folder)
    except Cancelled:
        raise
    except (DependencyError, ModuleNotFoundError) as error:
        advice = f"this installs all that the test needs: {torch_install_command('train')}"
        return CheckResult(check.name, "not run", [first_line(error, _ERROR_CHARACTERS), advice])
    except Exception as error:  # any error is a result of the test
        return CheckResult(check.name, "FAILED", _describe_error(error))


def _measure(check: Check, folder: Path) -> CheckResult:
    gc.collect()  # the tensors of earlier checks must not count
    torch.cuda.reset_peak_memory_stats()
    bytes_before = torch.cuda.memory_allocated()
    started = time.perf_counter()
    status: Status
    try:
        status, details = "passed", check.run(folder)
    except CheckIncomplete as outcome:
        status, details = "incomplete", list(outcome.args)
    except CheckFailed as outcome:
        status, details = "FAILED", list(outcome.args)
    torch.cuda.synchronize()  # kernels report their errors asynchronously
    peak_bytes = torch.cuda.max_memory_allocated()
    if peak_bytes <= bytes_before:
        status, details = "FAILED", ["it did not use the GPU", *details]
    return CheckResult(check.name, status, details, time.perf_counter() - started, peak_bytes)


def _describe_error(error: BaseException) -> list[str]:
    """Return the messages of an error and its causes, each with the last line of scenivid that it passed."""
    lines = [f"{type(error).__name__}: {first_line(error, _ERROR_CHARACTERS)}"]
    for frame in reversed(traceback.extract_tb(error.__traceback__)):
        if (path := Path(frame.filename)).is_relative_to(_PACKAGE):
            lines.append(f"at {path.relative_to(_PACKAGE).as_posix()}:{frame.lineno}")
            break
    return lines + (_describe_error(error.__cause__) if error.__cause__ else [])
