"""Progress: rate and time left of a file and of everything, as a value, a line, JSON."""

from __future__ import annotations

import json

import pytest

from scenivid.progress import Meter, ProgressState


class Clock:
    """Time that passes when a test says so."""

    def __init__(self) -> None:
        self.now = 100.0

    def __call__(self) -> float:
        return self.now


def _meter(files: int = 1) -> tuple[Clock, list[ProgressState], Meter]:
    clock, seen = Clock(), []  # type: Clock, list[State]
    return clock, seen, Meter(seen.append, files=files, clock=clock)


def test_rate_and_time_left_follow_from_what_was_done() -> None:
    clock, seen, meter = _meter()
    tell = meter.begin("a.mp4")
    for done in (10, 20, 30, 40):
        clock.now += 2
        tell(done, 100)
    assert (seen[-1].done, seen[-1].total, seen[-1].rate, seen[-1].eta_seconds) == (40, 100, 5.0, 12.0)
    meter.end()
    assert seen[-1].finished and seen[-1].eta_seconds == 0 and seen[-1].whole_eta_seconds == 0
    meter.end()
    assert len(seen) == 5


def test_the_rate_is_that_of_the_last_seconds() -> None:
    clock, seen, meter = _meter()
    tell = meter.begin("a.mp4")
    clock.now += 100  # loading
    tell(1, 1000)
    for done in range(2, 60):
        clock.now += 1
        tell(1 + 4 * (done - 1), 1000)
    assert seen[-1].rate == pytest.approx(4.0)


def test_the_overall_eta_includes_the_remaining_files() -> None:
    clock, seen, meter = _meter(files=3)
    tell = meter.begin("a.mp4", 1)
    clock.now += 1000  # loading
    for done in (10, 20, 30, 40, 100):
        clock.now += 1
        tell(done, 100)
        assert (seen[-1].whole_eta_seconds or 20) < 40
    tell = meter.begin("b.mp4", 2)
    assert seen[-1].finished and seen[-1].file == 1
    for done in (10, 20, 30, 40, 50):
        clock.now += 1
        tell(done, 100)
    assert seen[-1].eta_seconds == 5 and seen[-1].whole_eta_seconds == 15
    assert seen[-1].line() == "[2/3] b.mp4: 50 of 100 frames, 10.0 frames/s, 0:05 left, 0:15 in total"


def test_the_overall_eta_of_many_images_excludes_the_loading_time() -> None:
    clock, seen, meter = _meter(files=1000)
    for file in range(1, 5):
        tell = meter.begin("a.png", file)
        clock.now += 30 if file == 1 else 0.1
        tell(1, 1)
    assert seen[-1].whole_eta_seconds == pytest.approx(99.6)


@pytest.mark.parametrize("painters", [1, 2, 8])
def test_the_first_estimate_is_right_within_a_third(painters: int) -> None:
    clock, seen, meter = _meter()
    tell = meter.begin("a.mp4")
    clock.now += 9  # loading
    for done in range(1, 241):
        clock.now += 2.0 if done % painters == 0 else 0.01  # side by side, they finish together
        tell(done, 240)
    end = clock.now
    first = next(state for state in seen if state.eta_seconds is not None)
    left = end - (100 + first.seconds)
    assert first.done < 6 * painters and abs(first.eta_seconds / left - 1) < 1 / 3


def test_unknown_values_are_none() -> None:
    clock, seen, meter = _meter()
    tell = meter.begin("pipe")
    tell(0, None)
    assert seen[-1].rate is None and seen[-1].eta_seconds is None
    assert seen[-1].line() == "pipe: 0 frames"
    assert "s/s" not in ProgressState("learning", "s", 20, 60, 1.0, 40.0, 20.0).line()
    for done in (5, 10, 15, 20):
        clock.now += 1
        tell(done, None)
    assert json.loads(json.dumps(seen[-1].as_json()))["rate"] == 5.0


def test_a_failed_file_is_not_finished() -> None:
    _, seen, meter = _meter(files=2)
    meter.begin("a.mp4", 1)(1, 2)
    meter.drop()
    meter.begin("b.mp4", 2)
    assert not any(state.finished for state in seen)


def test_what_an_earlier_run_did_doesnt_count_for_the_rate() -> None:
    clock, seen, meter = _meter()
    tell = meter.begin("translator", done=5000)
    for done in (5010, 5020, 5030, 5040):
        clock.now += 2
        tell(done, 6000)
    assert seen[-1].rate == 5.0 and seen[-1].eta_seconds == 192.0
    meter.end()
    assert seen[-1].rate == 5.0
