"""A long run says once, in words, how long it will take."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from small_runs import make_clip

from scenivid.cli import terminal
from scenivid.cli.render import with_forecast
from scenivid.progress import describe_duration
from scenivid.video.reading.settings import ReadSettings


def _watch(monkeypatch: pytest.MonkeyPatch) -> None:
    """A person at a terminal reads stderr."""
    monkeypatch.setattr(sys.stderr, "isatty", lambda: True)
    terminal.configure()


def _run(
    source: Path, seconds_each: float, total: int | None, first: int = 1, advice: str | None = None
) -> list[tuple[int, int | None]]:
    now = [100.0]
    reported: list[tuple[int, int | None]] = []
    progress = with_forecast(
        lambda done, expected: reported.append((done, expected)),
        source,
        ReadSettings(),
        lambda: now[0],
        advice,
    )
    now[0] += 1000  # loading
    for done in range(first, first + 20):
        progress(done, total)
        now[0] += seconds_each
    return reported


def test_a_long_run_says_so_once(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    _watch(monkeypatch)
    clip = make_clip(tmp_path / "in.mp4")
    assert len(_run(clip, 0.5, 3600)) == 20
    message = capsys.readouterr().err.splitlines()
    assert len(message) == 1
    assert message[0].startswith("a minute of ") and message[0].endswith(
        "in.mp4 will be done in about 30 minutes"
    )
    _run(clip, 0.5, 3600, first=3000)  # the rest of a run that was stopped
    assert capsys.readouterr().err.endswith("about 5 minutes\n")
    _run(tmp_path / "gone.mp4", 0.5, 3600)
    assert capsys.readouterr().err == "gone.mp4 will be done in about 30 minutes\n"
    _run(tmp_path / "gone.mp4", 0.5, 3600, advice="paint less")
    assert capsys.readouterr().err.endswith("30 minutes\npaint less\n")


def test_short_runs_and_those_of_unknown_length_say_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    _watch(monkeypatch)
    _run(tmp_path / "in.mp4", 0.5, 100)
    _run(tmp_path / "in.mp4", 0.5, None)
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("silence", [terminal.quiet, terminal.use_json])
def test_no_forecast_is_printed_for_json_or_quiet(
    silence: Callable[[], None],
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    _watch(monkeypatch)
    silence()
    _run(tmp_path / "in.mp4", 0.5, 3600)
    assert capsys.readouterr().err == ""


def test_durations_are_described_in_words() -> None:
    message = [describe_duration(seconds) for seconds in (0.2, 7.4, 41, 94, 100, 246, 9100)]
    assert message == [
        "1 second", "7 seconds", "40 seconds", "90 seconds", "2 minutes", "4 minutes", "2.5 hours",
    ]  # fmt: skip
