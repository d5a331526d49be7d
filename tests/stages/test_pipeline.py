"""Threads between stages: order, bounds, errors, and nothing left running."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterator

import pytest

from scenivid.stages.pipeline import Stage, Step, Stopwatch, run_stages


class _Step(Stage):
    """Adds one; may fail, wait, or work on several parts at once."""

    def __init__(self, work: Callable[[int], int] = lambda part: part + 1, workers: int = 1) -> None:
        self.name, self.workers, self._work = "stylize", workers, work

    def __call__(self, part: int) -> int:
        return self._work(part)


@pytest.mark.parametrize("serial", [False, True])
@pytest.mark.parametrize("workers", [1, 3])
def test_results_keep_their_order(serial: bool, workers: int) -> None:
    stages = [_Step(workers=workers), _Step(), _Step(workers=workers)]
    with run_stages(range(50), stages, Stopwatch(), serial=serial) as results:
        assert list(results) == list(range(3, 53))


def test_a_fast_source_waits_for_a_slow_consumer() -> None:
    taken = 0

    def source() -> Iterator[int]:
        nonlocal taken
        for number in range(1000):
            taken += 1
            yield number

    with run_stages(source(), [_Step(), _Step(workers=2)], Stopwatch()) as results:
        next(results)
        threading.Event().wait(0.05)
        assert taken < 20


def test_stages_share_threads_except_for_the_last():
    def sign(part):
        return [*part, threading.current_thread()]

    with run_stages([[]], [_Step(sign) for _ in range(6)], Stopwatch(), stages_per_thread=3) as results:
        (threads,) = results
    assert [threads.index(one) for one in threads] == [0, 0, 0, 3, 3, 5]


def test_an_error_in_a_shared_thread_follows_the_earlier_results():
    stages = [_Step(), _Step(lambda part: 6 // (3 - part)), _Step(), _Step()]
    with run_stages(range(9), stages, Stopwatch(), stages_per_thread=3) as results:
        assert [next(results), next(results)] == [5, 8]
        with pytest.raises(ZeroDivisionError):
            next(results)


def test_max_active_limits_the_parts_in_progress() -> None:
    begun: list[int] = []
    most = 0

    def work(part: int) -> int:
        nonlocal most
        begun.append(part)
        most = max(most, len(begun))
        threading.Event().wait(0.002)
        begun.pop()
        return part

    stages = [_Step(work), _Step(work, workers=3), _Step(work)]
    with run_stages(range(30), stages, Stopwatch(), max_active=2) as results:
        assert list(results) == list(range(30))
    assert most == 2


@pytest.mark.parametrize("serial", [False, True])
@pytest.mark.parametrize("workers", [1, 2])
def test_an_error_comes_after_the_results_before_it_and_joins_all(serial: bool, workers: int) -> None:
    def fail(part: int) -> int:
        if part == 5:
            raise ValueError("five")
        return part

    before = set(threading.enumerate())
    got = []
    with (
        pytest.raises(ValueError, match="five"),
        run_stages(
            range(50), [_Step(), _Step(fail, workers), _Step()], Stopwatch(), serial=serial
        ) as results,
    ):
        for part in results:
            got.append(part)
    assert got == [2, 3, 4, 5][: len(got)] and len(got) >= 3
    assert set(threading.enumerate()) <= before


def test_leaving_early_stops_everything_and_closes_the_source() -> None:
    closed = False

    def source() -> Iterator[int]:
        nonlocal closed
        try:
            yield from range(10**9)
        finally:
            closed = True

    before = set(threading.enumerate())
    with run_stages(source(), [_Step(), _Step(workers=2), _Step()], Stopwatch()) as results:
        next(results)
    assert closed and set(threading.enumerate()) <= before


def test_unordered_steps_overlap_around_an_ordered_one():
    seen = []

    def meet(barrier):
        return Step(lambda part: (barrier.wait(30), part)[1])

    stage = _Step(workers=2)
    record = Step(lambda part: seen.append(part) or part, ordered=True)
    stage.steps = lambda: [meet(threading.Barrier(2)), record, meet(threading.Barrier(2))]
    with run_stages(range(8), [stage], Stopwatch()) as results:
        assert list(results) == seen == list(range(8))


def test_a_stage_is_limited_by_its_slowest_step_for_each_worker():
    stage = _Step(workers=4)
    stage.steps = lambda: [Step(abs), Step(abs, ordered=True)]
    watch = Stopwatch(iter([0, 8, 8, 11]).__next__)
    with run_stages([1], [stage], watch, serial=True) as results:
        list(results)
    assert (watch.seconds()["stylize"], watch.per_worker("stylize")) == (11, 3)
