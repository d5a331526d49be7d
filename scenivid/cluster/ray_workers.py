"""Workers that are actors of a Ray cluster, each with its GPU and its loaded style.

Only tasks and messages travel; frames never do: source and output lie on storage that all nodes see under the
same path, which is checked before any work. When a node is lost, the others go on, and its workers are
replaced as soon as the cluster has room.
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
from scenivid.errors import Cancelled, ConfigError, DependencyError, ScenividError, count_noun
from scenivid.machine import cores

_PAUSE_S = 0.3
"""Seconds until `wait` returns without news."""
_GRACE_S = 1.2
"""Seconds that workers get to end before they are killed."""
_START_S = 180.0
"""Seconds that an actor may take to start: nodes that Ray hasn't used yet import everything first."""
_AGAIN_S = 30.0
"""After a node has turned out to be of no use, until another actor is asked for."""
_log = logging.getLogger(__name__)


class RayProvider:
    """`pool.WorkerProvider` on a cluster."""

    def __init__(
        self,
        address: str,
        size: int | Literal["auto"] = "auto",
        device: str = "auto",
        sources: Sequence[Path] = (),
        folder: Path | None = None,
    ) -> None:
        """Connect, start the workers, and make sure that they see what we see.

        Args:
            address: of the cluster's head ('auto' finds one on this machine), or 'local' to start one.
            size: how many workers; 'auto' is one for each GPU, or without any one for each node.
            device: as in the settings.
            sources: what will be read.
            folder: where results go.

        Raises:
            DependencyError: Ray isn't installed.
            ConfigError: the cluster can't be reached, or has no room for so many workers.
            OutputError: a node doesn't see a source, or can't write into the folder.
            Cancelled: stopped meanwhile.
        """
        self._ray: Any = _import_ray()
        self._woken = threading.Event()
        self._sources = [(path.absolute(), size_of(path)) for path in sources]
        self._folder = None if folder is None else folder.absolute()
        self._coming: PendingWorker | None = None
        self._not_before = 0.0
        own = {"include_dashboard": False, "num_cpus": max(2, cores.available_cores())}
        try:
            with _own_signals():
                self._ray.init(
                    address=address,  # None would take any cluster that RAY_ADDRESS or a file of Ray's names
                    log_to_driver=False,
                    configure_logging=False,
                    **(own if address == "local" else {}),
                )
        except Cancelled:
            raise
        except Exception as exc:  # that is what Ray raises when a node takes too long to start
            failed = "be started here" if address == "local" else f"be reached at {address}"
            raise ConfigError(f"no Ray cluster can {failed}: {exc}") from exc
        # Ray tells of a lost node on the standard output, which is the command's, and has no public switch.
        self._ray._private.worker._worker_logs_enabled = False
        candidates: list[PendingWorker] = []
        try:
            self._measure(address, size, device)
            for _ in range(self.size):
                candidates.append(self._candidate())
            self._ready = self._started(candidates)
        except BaseException:
            for one in candidates:
                one.drop()
            self._leave()
            raise

    def hire(self, number: int) -> Worker | None:
        """One of those that were started; in place of one that died a new one, once there is room."""
        while self._ready:
            if (ready := self._ready.pop()).alive:
                return ready
        if self._coming is None and time.monotonic() < self._not_before:
            return None
        try:
            self._coming = self._coming or self._candidate()
            worker = self._coming.worker()
        except ScenividError:
            self._coming, self._not_before = None, time.monotonic() + _AGAIN_S
            raise
        if worker is not None:
            self._coming = None
        return worker

    def wait(self, workers: Sequence[Worker]) -> None:
        """A moment: actors are asked for news."""
        running = _running(workers)
        if running and not self._woken.is_set():
            self._ray.wait(running, timeout=_PAUSE_S)
        else:
            self._woken.wait(_PAUSE_S)
        self._woken.clear()

    def wake(self) -> None:
        """End `wait`."""
        self._woken.set()

    def close(self, workers: Sequence[Worker]) -> None:
        """Give tasks a moment to tidy up, then end all actors."""
        running = _running(workers)
        if running:
            self._ray.wait(running, num_returns=len(running), timeout=_GRACE_S)
        for worker in [*workers, *self._ready]:
            worker.end(kill=True)
        if self._coming is not None:
            self._coming.drop()
        self._leave()

    def _leave(self) -> None:
        self._ray.shutdown()
        self._ray._private.worker._worker_logs_enabled = True

    def _measure(self, address: str, size: int | Literal["auto"], device: str) -> None:
        """How many workers, and what each gets."""
        alive = [node["Resources"] for node in self._ray.nodes() if node["Alive"]]
        nodes = [node for node in alive if node.get("CPU", 0) >= 1]  # heads are often given none
        gpus = int(sum(node.get("GPU", 0) for node in nodes)) if device in ("auto", "cuda") else 0
        room = int(sum(node["CPU"] for node in nodes))
        if size == "auto":
            size = gpus or (auto_worker_count("cpu") if address == "local" else len(nodes) or 1)
        if size > room or (gpus and size > gpus):
            raise ConfigError(
                f"the cluster has {count_noun(room, 'core')} and {count_noun(gpus, 'GPU')}, which is not "
                f"enough for {count_noun(size, 'worker')}"
            )
        self.size = size
        each_node = -(-size // len(nodes))
        threads = max(1, int(min(node["CPU"] for node in nodes)) // each_node)
        self._options = {
            "num_cpus": 1,
            "num_gpus": 1 if gpus else 0,
            "scheduling_strategy": "SPREAD",
            "runtime_env": {"env_vars": {"OMP_NUM_THREADS": str(threads)}},
        }

    def _started(self, candidates: Sequence[PendingWorker]) -> list[RayWorker]:
        """Those that start: where a node is lost meanwhile, the run begins with fewer."""
        ready: list[RayWorker] = []
        refused: list[ConfigError] = []
        for one in candidates:
            try:
                if (worker := one.worker(wait=True)) is not None:
                    ready.append(worker)
            except ConfigError as error:
                refused.append(error)
        if refused:
            if not ready:
                raise refused[0]
            _log.warning("%d of %d workers: %s", len(ready), len(candidates), refused[0])
            self._not_before = time.monotonic() + _AGAIN_S
        return ready

    def _candidate(self) -> PendingWorker:
        return PendingWorker(self._ray, self._options, self._sources, self._folder, _START_S)


@contextmanager
def _own_signals() -> Iterator[None]:
    """Within, `ray.init` may put its own handlers of SIGTERM in place of ours, as its documentation says.

    Raises:
        Cancelled: a SIGTERM came meanwhile, which Ray's handler answers with an exit status of 15.
    """
    numbers = [getattr(signal, name) for name in ("SIGTERM", "SIGBREAK") if hasattr(signal, name)]
    before = {number: signal.getsignal(number) for number in numbers}
    try:
        yield
    except SystemExit as exc:
        raise Cancelled("stopped by SIGTERM", 128 + signal.SIGTERM) from exc
    finally:
        if threading.current_thread() is threading.main_thread():
            for number, handler in before.items():
                signal.signal(number, handler if handler is not None else signal.SIG_DFL)


def _running(workers: Sequence[Worker]) -> list[Any]:
    return [each.running for each in workers if isinstance(each, RayWorker) and each.running is not None]


def _import_ray() -> Any:
    try:
        import ray
        import ray.exceptions
    except ImportError as exc:
        raise DependencyError('--ray needs Ray: pip install "scenivid[cluster]"') from exc
    return ray
