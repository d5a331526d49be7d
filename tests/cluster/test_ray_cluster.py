"""Workers on a real Ray cluster of several nodes on this machine, if Ray is installed."""

from __future__ import annotations

import signal
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from scenivid.cluster.pool import Task, WorkerContext, WorkerPool
from scenivid.cluster.ray_workers import RayProvider

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore")]
ray = pytest.importorskip("ray")
ray.cloudpickle.register_pickle_by_value(sys.modules[__name__])  # nodes don't find the tests


@pytest.fixture
def cluster() -> Iterator[Any]:
    """A head without cores."""
    from ray.cluster_utils import Cluster

    cluster = Cluster(
        initialize_head=True,
        head_node_args={
            "num_cpus": 0,
            "include_dashboard": False,
            "_system_config": {"health_check_period_ms": 500, "health_check_failure_threshold": 4},
        },
    )
    yield cluster
    cluster.shutdown()


def _node() -> str:
    import ray  # not the one above, which can't travel

    return str(ray.get_runtime_context().get_node_id())


def _mark_and_wait(context: WorkerContext, mark: Path, end: Path) -> bool:
    """Create a file in `mark` that names this node, and wait until `end` exists."""
    (mark / _node()).touch()
    while not end.exists():
        context.send(0)
        time.sleep(0.05)
    return context.is_retry


def _until(done: Any) -> None:
    for _ in range(1200):
        if done():
            return
        time.sleep(0.05)
    raise AssertionError("a minute has passed")


def test_a_node_may_be_lost_and_another_come(cluster: Any, tmp_path: Path) -> None:
    nodes = {(node := cluster.add_node(num_cpus=1)).node_id: node for _ in range(2)}
    cluster.wait_for_nodes()
    marks = [tmp_path / name for name in "abc"]
    for mark in marks:
        mark.mkdir()
    before = signal.getsignal(signal.SIGTERM)
    with WorkerPool(RayProvider(cluster.address, "auto", "cpu", [], tmp_path)) as pool:
        assert pool.size == 2 and signal.getsignal(signal.SIGTERM) is before
        futures = [
            pool.submit(Task(_mark_and_wait, (mark, tmp_path / f"{mark.name}.end"), mark.name))
            for mark in marks
        ]
        _until(lambda: all(list(mark.iterdir()) for mark in marks[:2]))
        ours = ray.get_runtime_context().get_node_id()  # through which this program speaks to the others
        (first,) = marks[0].iterdir()
        lost, left = (1, 0) if first.name == ours else (0, 1)
        (at,) = marks[lost].iterdir()
        cluster.remove_node(nodes[at.name], allow_graceful=False)
        (tmp_path / f"{marks[left].name}.end").touch()  # the other node goes on, alone
        assert futures[left].result(60) is False
        _until(lambda: sum(len(list(mark.iterdir())) for mark in marks) == 3)
        cluster.add_node(num_cpus=1)
        _until(lambda: sum(len(list(mark.iterdir())) for mark in marks) == 4)
        for name in "abc":
            (tmp_path / f"{name}.end").touch()
        assert futures[lost].result(60) is True and futures[2].result(60) is False
