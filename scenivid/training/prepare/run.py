"""`scenivid train data`: films and photographs that you may use, made into a data set.

Each shot gives its sharpest frame; black bars are cut off; what is dark, blank, blurred, a card of text or
like something kept before is dropped; the rest is cut into squares, small enough to load fast. `out` is then
a folder of images for every other program; out/report.html shows what was kept and dropped, and why.
"""

from __future__ import annotations

import json
import logging
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Literal

from scenivid.errors import Cancelled, ConfigError, DataError, InputError, OutputError
from scenivid.machine import locks
from scenivid.training.prepare.builder import DatasetBuilder
from scenivid.training.prepare.filtering import Rules
from scenivid.training.prepare.report import HTML_REPORT, write_report
from scenivid.training.prepare.sources import DatasetSource, find_sources, read_frame_list
from scenivid.training.prepare.store import JOURNAL, DatasetStore, ImageFormat
from scenivid.training.recipe import changeable
from scenivid.training.run.loop import Progress, capture_stop_signals
from scenivid.training.run.prerequisites import RequiredWeights, fetch_weights, report_missing_weights
from scenivid.training.run.saved_recipe import differences, to_dict
from scenivid.video.open import probe
from scenivid.weights.catalogue import YUNET

_log = logging.getLogger(__name__)
BEGUN = JOURNAL
"""File that marks a folder as holding a run."""
UNIT = "frames"
"""Unit of its progress; a photograph counts as one frame."""
_SETTINGS_FILE = ".recipe.json"


@dataclass(frozen=True)
class Recipe:
    """Settings of one data set."""

    program: Literal["data"] = "data"
    inputs: tuple[Path, ...] = changeable(())
    """Films, clips, photographs, and folders of them (also tar files of photographs)."""
    frames: Path | None = None
    """A list {"film": [frame numbers]}: exactly these frames are taken, and nothing but bars is judged."""
    crops: int = 3
    """Squares of a frame, at most; 0 = the whole frame, whatever its shape."""
    size: int = 320
    """Side of a square (the shorter side of a whole frame), in pixels; nothing is enlarged."""
    every_s: float = 0.0
    """A shot longer than this many seconds gives several frames; 0 = one a shot."""
    format: ImageFormat = "png"
    shard: int = 0
    """Pictures in a WebDataset shard (.tar); 0 = plain files."""
    rules: Rules = Rules()
    faces_weights: Path | None = None
    """YuNet's file, where it can't be downloaded."""

    def __post_init__(self) -> None:
        if not 0 <= self.crops <= 9:
            raise ConfigError("crops must be between 0 and 9")
        if not 32 <= self.size <= 4096:
            raise ConfigError("size must be between 32 and 4096 pixels")
        if self.shard < 0 or self.every_s < 0:
            raise ConfigError("shard and every_s must not be negative")


def run(
    recipe: Recipe,
    out: Path,
    *,
    minutes: float | None = None,
    dry_run: bool = False,
    progress: Callable[[Progress], None] | None = None,
) -> Path:
    """Make the data set, or go on making it; returns `out`, which the other programs take as it is.

    Raises:
        ConfigError: `out` holds a data set of other settings; a list of frames that isn't one.
        DataError: no sources, or nothing was kept.
        CheckpointError: faces are to be dropped, and YuNet can't be had.
        Cancelled: Ctrl-C or SIGTERM; the same command goes on.
    """
    if dry_run:
        report_missing_weights(weights_of(recipe))
        _plan(recipe, out, DatasetStore(out, recipe.format, recipe.shard))
        return out
    fetch_weights(weights_of(recipe))
    with _lock_folder(out), capture_stop_signals() as asked:
        store = DatasetStore(out, recipe.format, recipe.shard)
        work = _plan(recipe, out, store)
        _check_settings(recipe, out)
        finished = _process_sources(recipe, store, work, _Budget(asked, minutes), progress)
        store.pack(last=True)
        counts = write_report(store, finished, to_dict(recipe))
    for line in counts.lines():
        _log.info("%s", line)
    if asked:
        raise Cancelled(f"stopped: run the same command to resume; see {out / HTML_REPORT}", 128 + asked[0])
    if finished and not counts.kept:
        raise DataError(f"nothing was kept; {out / HTML_REPORT} shows why: loosen the rules (--set rules.…)")
    return out


def weights_of(recipe: Recipe) -> list[RequiredWeights]:
    """Weights of others that the rules need."""
    return [(YUNET, recipe.faces_weights)] if recipe.rules.faces == "drop" else []


@dataclass(frozen=True)
class _SourceTask:
    """One source, and what is wanted of it."""

    source: DatasetSource
    length: int
    """Frames, as its container announces them; 1 for a photograph."""
    numbers: tuple[int, ...] | None
    """Exactly these frames; None: the best of each shot."""


class _Budget:
    """How long a run may take."""

    def __init__(self, asked: Sequence[int], minutes: float | None) -> None:
        self._asked, self._minutes, self.began = asked, minutes, time.monotonic()

    def over(self) -> bool:
        """Whether to stop."""
        late = self._minutes is not None and time.monotonic() - self.began >= 60 * self._minutes
        return bool(self._asked) or late


def _process_sources(
    recipe: Recipe,
    store: DatasetStore,
    work: Sequence[_SourceTask],
    budget: _Budget,
    progress: Callable[[Progress], None] | None,
) -> bool:
    """Take all sources; whether that was finished."""
    maker = DatasetBuilder(
        store, recipe.rules, recipe.crops, recipe.size, recipe.every_s, recipe.faces_weights
    )
    total, before = sum(job.length for job in work), 0

    def tell(count: int) -> None:
        if progress is not None:
            done = min(before + count, total)
            rate = done / max(time.monotonic() - budget.began, 1e-9)
            progress(Progress(done, total, {}, rate, (total - done) / max(rate, 1e-9)))

    for job in work:
        if budget.over() or not maker.take(job.source, job.numbers, budget.over, tell):
            return False
        tell(job.length)
        before += job.length
    return True


def _plan(recipe: Recipe, out: Path, store: DatasetStore) -> list[_SourceTask]:
    """What there is to do; told as well."""
    sources = find_sources(recipe.inputs, {end.key: end.source for end in store.ends.values()}, out)
    wanted = read_frame_list(recipe.frames) if recipe.frames is not None else None
    if wanted is not None:
        sources = _select_listed(sources, wanted)
    jobs = [
        _SourceTask(
            source, _frame_count(source), None if wanted is None else wanted[Path(source.entry.name).stem]
        )
        for source in sources
    ]
    films = [job.length for job in jobs if job.source.film]
    _log.info(
        "%d films (about %d frames) and %d photographs; %s, %s",
        len(films), sum(films), len(jobs) - len(films),
        f"{recipe.crops} squares of {recipe.size} px each" if recipe.crops else f"whole, {recipe.size} px",
        f"shards of {recipe.shard}" if recipe.shard else f".{recipe.format} files",
    )  # fmt: skip
    done = sum(job.source.key in store.ends for job in jobs)
    if done:
        _log.info("%d of them were finished before", done)
    return jobs


def _select_listed(
    sources: Sequence[DatasetSource], wanted: dict[str, tuple[int, ...]]
) -> list[DatasetSource]:
    """The films of the list; what isn't there is named."""
    films = {Path(source.entry.name).stem: source for source in sources if source.film}
    missing = sorted(wanted.keys() - films.keys())
    if missing:
        _log.warning("not among the inputs: %s", ", ".join(missing))
    found = [films[name] for name in wanted if name in films]
    if not found:
        raise DataError(f"none of the listed videos is among the inputs (such as {missing[0]}.mp4)")
    return found


def _frame_count(source: DatasetSource) -> int:
    """Frames, as the container announces them; 1 for a photograph."""
    if not source.film:
        return 1
    try:
        info = probe(source.entry.path)
    except InputError:
        return 1
    if info.frames is not None:
        return info.frames
    return round((info.duration or Fraction(0)) * info.rate_hz) or 1


def _check_settings(recipe: Recipe, out: Path) -> None:
    """Refuse a folder that was made otherwise; more inputs are welcome."""
    path = out / _SETTINGS_FILE
    if path.exists():
        changed = differences(recipe, json.loads(path.read_text(encoding="utf-8")))
        if changed:
            raise ConfigError(
                f"{out} contains a data set with different settings ({'; '.join(changed)}): choose another "
                "--out"
            )
    out.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(to_dict(recipe), indent=2) + "\n", encoding="utf-8")


@contextmanager
def _lock_folder(out: Path) -> Iterator[None]:
    """Nobody else writes the same folder."""
    with locks.hold(out / ".lock") as mine:
        if not mine:
            raise OutputError(f"another run is writing {out}: wait for it, or choose another --out")
        yield
