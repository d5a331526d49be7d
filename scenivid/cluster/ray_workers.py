"""Workers that are actors of a Ray cluster, each with its own GPU and model cache.

Only tasks and messages are sent, never frames: the source and the output must be on storage that all nodes
see under the same path, which is checked before any work starts. When a node is lost, the others continue,
and its workers are replaced as soon as the cluster has capacity.
"""

from __future__ import annotations

import logging
import signal
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Literal

from scenivid.cluster.pool import Worker
from scenivid.cluster.processes import auto_worker_count
from scenivid.cluster.ray_actor import PendingWorker, RayWorker, size_of
from scenivid.errors import Cancelled, ConfigError, ScenividError, count_noun
from scenivid.machine import cores
from scenivid.machine.child_environment import thread_variables
from scenivid.machine.lazy import optional_import

_WAIT_TIMEOUT_S = 0.3
_GRACE_S = 1.2
"""Seconds that tasks get to clean up before their workers are killed."""
_START_TIMEOUT_S = 180.0
"""Seconds that an actor may take to start: a node that Ray hasn't used yet must import everything first."""
_RETRY_DELAY_S = 30.0
"""Seconds after an actor has failed to start before another one is requested."""
_log = logging.getLogger(__name__)


class RayProvider:
    """A `pool.WorkerProvider` of Ray actors."""

    def __init__(
        self, address: str, size: int | Literal["auto"], device: str, sources: Sequence[Path], folder: Path
    ) -> None:
        """Connect to the cluster, start the workers, and check that they see the same files as this machine.

        Args:
            address: that of the head node; 'auto' finds a cluster on this machine, and 'local' starts one.
            size: number of workers; 'auto' is one per GPU, or without any, one per node.
            device: the value of `--device`.
            sources, folder: the inputs and the output folder, which every node must see.

        Raises:
            DependencyError: Ray isn't installed.
            ConfigError: the cluster can't be reached, or is too small for that many workers.
            OutputError: a node doesn't see a source, or can't write into the folder.
            Cancelled: a signal arrived meanwhile.
        """
        self._ray: Any = _import_ray()
        self._wake_event = threading.Event()
        self._sources = [(path.absolute(), size_of(path)) for path in sources]
        self._folder = folder.absolute()
        self._pending: PendingWorker | None = None
        self._retry_at = 0.0
        local_options = {"include_dashboard": False, "num_cpus": max(2, cores.available_cores())}
        try:
            with _preserve_signal_handlers():
                self._ray.init(
                    address=address,  # None would take any cluster that RAY_ADDRESS or a file of Ray's names
                    log_to_driver=False,
                    configure_logging=False,
                    **(local_options if address == "local" else {}),
                )
        except Cancelled:
            raise
        except Exception as exc:  # Ray raises a plain Exception when a node takes too long to start
            action = "be started here" if address == "local" else f"be reached at {address}"
            raise ConfigError(f"no Ray cluster can {action}: {exc}") from exc
        # Ray reports a lost node on stdout, which belongs to the command, and has no public switch for that.
        self._ray._private.worker._worker_logs_enabled = False
        requested: list[PendingWorker] = []
        try:
            self._allocate_resources(address, size, device)
            for _ in range(self.size):
                requested.append(self._request_worker())
            self._ready = self._wait_for_start(requested)
        except BaseException:
            for pending in requested:
                pending.cancel()
            self._disconnect()
            raise

    def spawn(self, slot: int) -> Worker | None:
        """Return a worker that has started, or request a replacement; None until the cluster has one."""
        while self._ready:
            if (ready := self._ready.pop()).alive:
                return ready
        if self._pending is None and time.monotonic() < self._retry_at:
            return None
        try:
            self._pending = self._pending or self._request_worker()
            worker = self._pending.get()
        except ScenividError:
            self._pending, self._retry_at = None, time.monotonic() + _RETRY_DELAY_S
            raise
        if worker is not None:
            self._pending = None
        return worker

    def wait(self, workers: Sequence[Worker]) -> None:
        if (calls := _run_calls(workers)) and not self._wake_event.is_set():
            self._ray.wait(calls, timeout=_WAIT_TIMEOUT_S)
        else:
            self._wake_event.wait(_WAIT_TIMEOUT_S)
        self._wake_event.clear()

    def wake(self) -> None:
        self._wake_event.set()

    def close(self, workers: Sequence[Worker]) -> None:
        if calls := _run_calls(workers):
            self._ray.wait(calls, num_returns=len(calls), timeout=_GRACE_S)
        for worker in [*workers, *self._ready]:
            worker.stop(kill=True)
        if self._pending is not None:
            self._pending.cancel()
        self._disconnect()

    def _disconnect(self) -> None:
        self._ray.shutdown()
        self._ray._private.worker._worker_logs_enabled = True

    def _allocate_resources(self, address: str, size: int | Literal["auto"], device: str) -> None:
        """Set the number of workers, and the GPUs and threads that each of them gets."""
        alive = [node["Resources"] for node in self._ray.nodes() if node["Alive"]]
        nodes = [node for node in alive if node.get("CPU", 0) >= 1]  # head nodes often have none
        gpus = int(sum(node.get("GPU", 0) for node in nodes)) if device in ("auto", "cuda") else 0
        cpus = int(sum(node["CPU"] for node in nodes))
        if size == "auto":
            size = gpus or (auto_worker_count("cpu") if address == "local" else len(nodes) or 1)
        if size > cpus or (gpus and size > gpus):
            raise ConfigError(
                f"the cluster has {count_noun(cpus, 'core')} and {count_noun(gpus, 'GPU')}, which is not "
                f"enough for {count_noun(size, 'worker')}"
            )
        self.size = size
        workers_per_node = -(-size // len(nodes))
        threads = max(1, int(min(node["CPU"] for node in nodes)) // workers_per_node)
        self._options = {
            "num_cpus": 1,
            "num_gpus": 1 if gpus else 0,
            "scheduling_strategy": "SPREAD",
            "runtime_env": {"env_vars": thread_variables(threads)},
        }

    def _wait_for_start(self, requested: Sequence[PendingWorker]) -> list[RayWorker]:
        """Return the workers that start. If a node is lost meanwhile, the run begins with fewer."""
        ready: list[RayWorker] = []
        errors: list[ConfigError] = []
        for pending in requested:
            try:
                if (worker := pending.get(wait=True)) is not None:
                    ready.append(worker)
            except ConfigError as error:
                errors.append(error)
        if errors:
            if not ready:
                raise errors[0]
            _log.warning("%d of %d workers: %s", len(ready), len(requested), errors[0])
            self._retry_at = time.monotonic() + _RETRY_DELAY_S
        return ready

    def _request_worker(self) -> PendingWorker:
        return PendingWorker(self._ray, self._options, self._sources, self._folder, _START_TIMEOUT_S)


@contextmanager
def _preserve_signal_handlers() -> Iterator[None]:
    """Restore our SIGTERM handlers afterwards, since `ray.init` is documented to install its own.

    Raises:
        Cancelled: a SIGTERM arrived meanwhile, on which Ray's handler exits with the status 15.
    """
    numbers = [getattr(signal, name) for name in ("SIGTERM", "SIGBREAK") if hasattr(signal, name)]
    handlers = {number: signal.getsignal(number) for number in numbers}
    try:
        yield
    except SystemExit as exc:
        raise Cancelled("stopped by SIGTERM", 128 + signal.SIGTERM) from exc
    finally:
        if threading.current_thread() is threading.main_thread():
            for number, handler in handlers.items():
                signal.signal(number, handler if handler is not None else signal.SIG_DFL)


def _run_calls(workers: Sequence[Worker]) -> list[Any]:
    return [each.run_call for each in workers if isinstance(each, RayWorker) and each.run_call is not None]


def _import_ray() -> Any:
    with optional_import("--ray", "cluster"):
        import ray
        import ray.exceptions
    return ray
