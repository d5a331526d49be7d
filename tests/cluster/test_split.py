"""A film that a pool makes in parts has the bytes of one that a single run makes."""

from __future__ import annotations

import os
import signal
from collections.abc import Callable
from concurrent.futures import Future
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any, ClassVar

import pytest
from shots_clip import LENGTHS, make_film
from small_runs import Stop, random_settings

from scenivid.cluster.pool import InlinePool, MessageCallback, WorkerPool
from scenivid.cluster.processes import ProcessProvider
from scenivid.cluster.split import stylize_in_parts
from scenivid.cluster.split_tasks import scan
from scenivid.cluster.tasks import Task, WorkerContext
from scenivid.engine import StylizeSettings, stylize
from scenivid.engine import session as session
from scenivid.engine.segments.journal import has_unfinished_parts, segment_lengths, work_folder
from scenivid.errors import InputError
from scenivid.stages.shots import SegmentLengths

FRAMES = sum(LENGTHS)
PIECES = SegmentLengths(10, 6)


@pytest.fixture
def settings(tmp_path: Path) -> StylizeSettings:
    return random_settings(tmp_path)


@pytest.fixture(autouse=True)
def _short_pieces(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: PIECES)


@pytest.fixture
def film(tmp_path: Path) -> Path:
    return make_film(tmp_path / "in.mp4")


@pytest.fixture(scope="module")
def whole(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """What a single run makes of the film."""
    folder = tmp_path_factory.mktemp("whole")
    film = make_film(folder / "in.mp4")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(session, "segment_lengths", lambda rate: PIECES)
        stylize(film, folder / "whole.mp4", random_settings(folder))
    return folder / "whole.mp4"


def same(one: Path, other: Path) -> bool:
    if one.is_file():
        return one.read_bytes() == other.read_bytes()
    names = sorted(path.name for path in one.iterdir())
    assert names == sorted(path.name for path in other.iterdir())
    return all((one / name).read_bytes() == (other / name).read_bytes() for name in names)


@pytest.mark.parametrize("suffix", [".gif", ".webp", ".y4m", ".png"])
def test_what_cant_be_joined_is_made_by_one_worker_and_says_so(
    film: Path, settings: StylizeSettings, suffix: str
) -> None:
    settings = replace(settings, duration=Fraction(1, 100 if suffix == ".png" else 2))
    whole, alone = film.with_name(f"whole{suffix}"), film.with_name(f"alone{suffix}")
    stylize(film, whole, settings)
    report = stylize_in_parts(film, alone, settings, InlinePool())
    assert same(whole, alone) and not has_unfinished_parts(alone)
    assert any("processed by a single worker" in note for note in report.notes)


@pytest.mark.parametrize("suffix", [".mkv", ""])
def test_in_parts_it_has_the_same_bytes(film: Path, settings: StylizeSettings, suffix: str) -> None:
    whole, parts = film.with_name(f"whole{suffix}"), film.with_name(f"parts{suffix}")
    stylize(film, whole, settings)
    told: list[int] = []
    report = stylize_in_parts(film, parts, settings, InlinePool(), lambda done, _: told.append(done))
    assert same(whole, parts)
    assert report.frames == FRAMES == max(told) and report.settings["parts"] == 3
    assert not work_folder(parts).exists()


def test_what_looks_alike_throughout_stays_one_part(film: Path, settings: StylizeSettings) -> None:
    settings = replace(settings, duration=session.Fraction(9, 25))
    stylize(film, film.with_name("whole.mp4"), settings)
    report = stylize_in_parts(film, film.with_name("parts.mp4"), settings, InlinePool())
    assert same(film.with_name("whole.mp4"), film.with_name("parts.mp4")) and report.settings["parts"] == 1


@pytest.mark.parametrize("stops", [(4,), (25, 40), (48,)])
def test_in_parts_it_goes_on_where_it_was_stopped(
    film: Path, whole: Path, settings: StylizeSettings, stops: tuple[int, ...]
) -> None:
    parts = film.with_name("parts.mp4")
    resuming = replace(settings, resume=True)
    for frame in stops:
        with pytest.raises(Stop):
            stylize_in_parts(film, parts, resuming, InlinePool(), stopping_at(frame))
    stylize_in_parts(film, parts, resuming, InlinePool())
    assert same(whole, parts)


def test_a_crew_goes_on_with_what_a_single_run_has_left(
    film: Path, whole: Path, settings: StylizeSettings
) -> None:
    parts = film.with_name("parts.mp4")
    resuming = replace(settings, resume=True)
    with pytest.raises(Stop):
        stylize(film, parts, resuming, stopping_at(22))
    told: list[int] = []
    report = stylize_in_parts(film, parts, resuming, InlinePool(), lambda done, _: told.append(done))
    assert same(whole, parts) and report.settings["parts"] == 2
    assert min(told) >= 19


@pytest.mark.parametrize(("first", "second"), [(30, 22), (12, 30)])
def test_a_single_run_goes_on_with_what_a_crew_has_left_and_a_crew_with_that(
    film: Path, whole: Path, settings: StylizeSettings, first: int, second: int
) -> None:
    parts = film.with_name("parts.mp4")
    resuming = replace(settings, resume=True)
    with pytest.raises(Stop):
        stylize_in_parts(film, parts, resuming, InlinePool(), stopping_at(first))
    assert has_unfinished_parts(parts)
    with pytest.raises(Stop):
        stylize(film, parts, resuming, stopping_at(second))
    stylize_in_parts(film, parts, resuming, InlinePool())
    assert same(whole, parts)
    with pytest.raises(Stop):
        stylize_in_parts(film, film.with_name("again.mp4"), resuming, InlinePool(), stopping_at(first))
    stylize(film, film.with_name("again.mp4"), resuming)
    assert same(whole, film.with_name("again.mp4"))


def test_an_error_is_the_same_error_and_leaves_nothing(film: Path, settings: StylizeSettings) -> None:
    film.write_bytes(film.read_bytes()[: film.stat().st_size * 2 // 3])
    before = sorted(film.parent.iterdir())
    with pytest.raises(InputError, match=r"in\.mp4"), WorkerPool(ProcessProvider(1)) as pool:
        stylize_in_parts(film, film.with_name("out.mp4"), settings, pool)
    assert sorted(film.parent.iterdir()) == before


def test_a_look_that_is_taken_up_by_another_begins_no_part_twice(
    film: Path, whole: Path, settings: StylizeSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Two workers at one part would write over each other."""
    deaths = [1, 2, 3]  # after so many messages

    def dying(context: WorkerContext, *rest: Any) -> Any:
        told: list[object] = []

        def tell(message: object) -> None:
            context.tell(message)
            told.append(message)
            if deaths and len(told) == deaths[0] + 1:
                deaths.pop(0)
                raise Death

        return scan(replace(context, tell=tell), *rest)

    class Repeating(InlinePool):
        names: ClassVar[list[str]] = []

        def submit(self, task: Task, tell: MessageCallback | None = None) -> Future[Any]:
            self.names.append(task.name)
            while True:
                with suppress(Death):
                    return super().submit(task, tell)

    monkeypatch.setattr("scenivid.cluster.split.scan", dying)
    report = stylize_in_parts(film, film.with_name("parts.mp4"), settings, Repeating())
    assert not deaths and report.settings["parts"] == 3
    assert len(Repeating.names) == len(set(Repeating.names)) == 5  # the look, three parts, joining them
    assert same(whole, film.with_name("parts.mp4"))


class Death(BaseException):
    """Of a worker."""


@pytest.mark.slow
def test_two_processes_of_which_one_is_killed_give_the_same_bytes(
    film: Path, settings: StylizeSettings
) -> None:
    # The processes have pieces of the usual length, and so has the single run beside them.
    film = make_film(film.with_name("long.mp4"), times=5)
    whole, parts = film.with_name("whole.mp4"), film.with_name("parts.mp4")
    killed: list[int] = []
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(session, "segment_lengths", segment_lengths)
        stylize(film, whole, settings)
    with WorkerPool(ProcessProvider(2)) as pool:

        def kill_once(done: int, expected: int | None) -> None:
            if not killed and done > 60:
                process = pool._workers[max(pool._busy)]
                killed.append(process.pid)  # type: ignore[attr-defined]
                os.kill(killed[0], signal.SIGKILL)

        report = stylize_in_parts(film, parts, settings, pool, kill_once)
    assert killed and report.settings["parts"] > 2
    assert same(whole, parts)


def stopping_at(frame: int) -> Callable[[int, int | None], None]:
    def tell(done: int, expected: int | None) -> None:
        if done == frame:
            raise Stop

    return tell
