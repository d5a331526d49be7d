"""The work folder of an output, which holds a run until it is complete, and protects a stopped one.

    .out.mp4.work/journal.json       the source, the settings with 'auto' resolved, and the finished segments
                  000000.data …      the encoded segments; or frames/, for an image sequence
                  00000250.states    the state of the stages after that many frames (see `encryption`)
                  result             the complete file, until it has its name (see `finished`)
    .out.mp4.replaced.work/ …        stopped runs that a later command is replacing

The folders are next to the output, and are removed when it is complete. However a run ends before that, its
finished segments stay, and the same command continues it.
"""

from __future__ import annotations

import logging
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import TypeVar

from scenivid.engine.default_style import resolve_default
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.finished import is_finished
from scenivid.engine.resume.journal import JOURNAL_FILE, Journal, list_changes, load_journal, read_journal
from scenivid.engine.resume.migration import adopt_settings, find_outdated_feature, list_output_styles
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import (
    KEPT_ADVICE,
    Cancelled,
    ChangedRunError,
    ConfigError,
    DamagedRunError,
    OutputError,
    count_noun,
)
from scenivid.machine import atomic, locks
from scenivid.styles.interface import Stylizer
from scenivid.video.patterns import default_output, is_numbered

SCAN_FOLDER = "look"
"""Subfolder of the work folder that a worker pool uses while it scans the video for cuts."""
_NOTHING_KEPT = "no segment was finished yet: the same command starts from the beginning"
_BRIEF_S = 60
"""Seconds of rendering below which a stopped run was a mere trial, which another command may replace."""
_FOREIGN_CODE_ADVICE = "a run with your own model or a plug-in continues only with --resume (resume=True)"
_CANNOT_CONTINUE = ChangedRunError, DamagedRunError
_T = TypeVar("_T")
_log = logging.getLogger(__name__)


def render_in_work_folder(
    target: Path,
    fingerprint: Fingerprint,
    settings: StylizeSettings,
    render: Callable[[Journal], _T],
    stylizer: Stylizer | None = None,
) -> _T:
    """Call `render` within `open_journal`.

    Some obstacles to continuing show only while rendering, such as another device or a damaged segment. A
    command that may replace the stopped run then begins again.
    """
    resume, overwrite = settings.resume, settings.overwrite
    may_begin_again = False
    try:
        with open_journal(target, fingerprint, resume, overwrite, stylizer) as journal:
            if not resume and _has_work(journal.folder):
                may_begin_again = _may_replace(target, overwrite)
            return render(journal)
    except _CANNOT_CONTINUE:
        if not may_begin_again:
            raise
        _log.info("The stopped run of %s can't continue, so it begins again", target.name)
    with open_journal(target, fingerprint, resume, overwrite, stylizer, begin_again=True) as journal:
        return render(journal)


@contextmanager
def open_journal(
    target: Path,
    fingerprint: Fingerprint,
    resume: bool,
    overwrite: bool = False,
    stylizer: Stylizer | None = None,
    begin_again: bool = False,
) -> Iterator[Journal]:
    """Open the work folder of an output, locked against other runs, and remove it when the block succeeds.

    A stopped run that this one replaces is only moved aside, and returns if this one leaves nothing. An
    exception that leaves finished segments gets a note that says so.

    Args:
        target: the output path, as `atomic.check_output` returns it.
        resume: continue a stopped run or fail, and protect this one from commands without the flag.
        overwrite: without `resume`, replace a stopped run, unless this same command has started it.
        stylizer: the caller's own model, if it replaces the style.
        begin_again: continue no run.

    Raises:
        ConfigError: with `resume`, the earlier run had another source or other settings; its work is kept.
        OutputError: another run has locked the folder, it can't be written, or as in `protect_stopped_run`.
    """
    folder = work_folder(target)
    with ExitStack() as stack:
        with atomic.output_errors(target):
            if not stack.enter_context(locks.hold(folder.with_suffix(".lock"))):
                raise OutputError(f"another run is writing {target}: wait for it, or choose another name")
            protect_stopped_run(target, resume, overwrite, fingerprint)
            stopped = None if begin_again else _choose_run(target, fingerprint, resume, overwrite, stylizer)
            if not (resume or overwrite) and fingerprint.has_foreign_code and has_stopped_run(target):
                _log.warning("%s begins again: %s", target.name, _FOREIGN_CODE_ADVICE)
            journal = stopped or Journal(folder, fingerprint, resume=resume, overwrite=overwrite)
            _move_into_place(target, stopped.folder if stopped else None)
            journal.folder = folder
        kept = count_finished_frames(target)
        clean_up = partial(_clean_up, target, journal, kept)
        stack.enter_context(atomic.call_at_exit(clean_up))
        if kept and not resume:
            _log.info("Resuming %s after %s", target.name, count_noun(kept, "finished frame"))
        try:
            yield journal
        except BaseException as error:
            is_kept = clean_up() and not isinstance(error, _CANNOT_CONTINUE)
            if is_kept or isinstance(error, KeyboardInterrupt | Cancelled):
                error.add_note(describe_kept_work(target) if is_kept else _NOTHING_KEPT)
            raise
        for run in (*_replaced_runs(target), folder):
            atomic.remove(run)


def protect_stopped_run(
    target: Path, resume: bool, overwrite: bool, fingerprint: Fingerprint | None = None
) -> None:
    """Refuse a command that would delete a stopped run of `target` without being asked to.

    Args:
        fingerprint: the command's; while it is unknown, only what is refused for any options is refused.

    Raises:
        ConfigError: a newer release has started a stopped run.
        OutputError: neither flag is set, and a stopped run can neither continue nor be replaced as a trial.
    """
    journals = list(map(_load_undamaged, _stopped_runs(target)))
    if resume or _may_replace(target, overwrite):
        return
    if not any(journal and _is_same_command(journal, fingerprint, overwrite) for journal in journals):
        raise OutputError(
            f"{target} has a stopped run: pass --resume to continue it, or --overwrite to begin again"
        )


def settings_for_resume(
    target: Path, settings: StylizeSettings, stylizer: Stylizer | None = None
) -> StylizeSettings:
    """Resolve the default style; with `resume`, a stopped run keeps the defaults that it began with."""
    previous = interrupted_fingerprint(target) if settings.resume else None
    if previous is not None:
        settings = adopt_settings(previous, settings)
    return resolve_default(settings, stylizer)


def find_stopped_output(source: Path, style: str, settings: StylizeSettings) -> Path | None:
    """The output of a stopped run that was given no name for it, and so got one with `style`."""
    outputs = (default_output(source, name, settings.codec) for name in list_output_styles(style, settings))
    return next(filter(interrupted_fingerprint, outputs), None)


def work_folder(output: Path) -> Path:
    """The work folder of a file, of a folder, or of the folder of a file name pattern."""
    if is_numbered(output):
        output = output.parent
    return atomic.hidden_sibling(output.resolve() if output.is_symlink() else output, "work")


def has_stopped_run(output: Path) -> bool:
    """Whether a work folder of `output` holds finished frames, or a journal that can't be read."""
    return bool(_stopped_runs(output))


def has_unfinished_parts(output: Path) -> bool:
    """Whether a worker pool has started this output and not finished it."""
    return any((run / SCAN_FOLDER).is_dir() for run in (work_folder(output), *_replaced_runs(output)))


def count_finished_frames(output: Path) -> int:
    """Count the frames of `output` that the latest run has finished, summed over all its workers."""
    try:
        return _count_frames(work_folder(output))
    except (ConfigError, OutputError):
        return 0


def describe_kept_work(output: Path) -> str:
    """Tell the user what a stopped run has left, and how it continues."""
    journal = _load_undamaged(work_folder(output))
    needs_flag = journal and journal.fingerprint.has_foreign_code and not journal.resume
    advice = f"add --resume and {KEPT_ADVICE}" if needs_flag else KEPT_ADVICE
    if is_finished(work_folder(output)):
        return f"the finished result is kept, and only has to be put in place; {advice}"
    frames = count_finished_frames(output)
    return f"{count_noun(frames, 'frame')} {'is' if frames == 1 else 'are'} kept; {advice}"


def interrupted_fingerprint(output: Path) -> Fingerprint | None:
    """Return the recorded source and settings of an interrupted run for `output`; None if there is none."""
    try:
        journal = load_journal(_latest_run(output))
    except (ConfigError, OutputError):  # `open_journal` refuses it
        return None
    return None if journal is None else journal.fingerprint


def _choose_run(
    target: Path, fingerprint: Fingerprint, resume: bool, overwrite: bool, stylizer: Stylizer | None
) -> Journal | None:
    """Read the journal of the stopped run that a command continues; None if it begins anew."""
    chosen = _latest_run(target) if resume else None  # if none fits, reading this one says why
    for journal in filter(None, map(_load_undamaged, _stopped_runs(target))):
        is_requested = resume and not list_changes(journal, fingerprint)
        if is_requested or _is_same_command(journal, fingerprint, overwrite):
            chosen = journal.folder
            break
    if chosen is None or _is_outdated(target, chosen, fingerprint, stylizer):
        return None
    try:
        return read_journal(chosen, fingerprint)
    except OutputError:  # a segment is damaged
        if resume or not _may_replace(target, overwrite):
            raise
        return None


def _is_same_command(stopped: Journal, fingerprint: Fingerprint | None, overwrite: bool) -> bool:
    """Whether a command continues a run without `--resume`. Adding `--overwrite` asks to begin again."""
    is_unidentified = stopped.fingerprint.reads_pipe or stopped.fingerprint.has_foreign_code
    if stopped.resume or is_unidentified or (overwrite and not stopped.overwrite):
        return False
    return fingerprint is None or not list_changes(stopped, fingerprint)


def _may_replace(target: Path, overwrite: bool) -> bool:
    return overwrite or all(map(_is_trial, _stopped_runs(target)))


def _is_trial(run: Path) -> bool:
    """Whether a stopped run began without `--resume`, and its segments took less than a minute to render."""
    try:
        journal = load_journal(run)
        if journal is None or journal.resume:
            return False
        return sum(part.seconds for part in _load_parts(run)) < _BRIEF_S
    except (ConfigError, OutputError):
        return False


def _move_into_place(target: Path, run: Path | None) -> None:
    """Make `run`, or else an empty folder, the work folder. Another run that was there is moved aside."""
    folder = work_folder(target)
    if run != folder:
        if _has_work(folder):
            names = (folder.with_suffix(f".replaced{number or ''}.work") for number in count())
            atomic.move(folder, next(name for name in names if not name.exists()))
        atomic.remove(folder)
        if run is None:
            folder.mkdir()
        else:
            atomic.move(run, folder)
    for temporary in folder.glob(".*.part"):
        atomic.remove(temporary)


def _clean_up(target: Path, journal: Journal, frames_before: int) -> bool:
    """After an interruption, remove what isn't worth keeping. Return whether the run has finished frames."""
    folder, replaced = work_folder(target), _replaced_runs(target)
    can_continue = journal.resume or not journal.fingerprint.reads_pipe
    if can_continue and _has_work(folder):
        has_rendered = count_finished_frames(target) > frames_before  # a refused command deletes nothing
        if has_rendered and not journal.overwrite:
            for trial in filter(_is_trial, replaced):
                atomic.discard(trial)
        return True
    if replaced or not (journal.resume and journal.started):
        atomic.discard(folder)
    if replaced:
        with suppress(OSError):  # it is found under either name
            replaced[0].rename(folder)
    return False


def _replaced_runs(output: Path) -> list[Path]:
    """The folders of the runs that were moved aside, the latest first."""
    folder = work_folder(output)
    if not (folder.exists() or folder.with_suffix(".replaced.work").exists()):
        return []  # a batch of many files mustn't list their folder for each
    name = re.compile(re.escape(folder.stem) + r"\.replaced\d*\.work")
    with suppress(OSError):
        runs = (path for path in folder.parent.iterdir() if name.fullmatch(path.name))
        return sorted(runs, key=lambda run: -run.stat().st_mtime_ns)
    return []


def _stopped_runs(output: Path) -> list[Path]:
    return list(filter(_has_work, (work_folder(output), *_replaced_runs(output))))


def _latest_run(output: Path) -> Path:
    return next(iter(_stopped_runs(output)), work_folder(output))


def _has_work(run: Path) -> bool:
    try:
        return is_finished(run) or _count_frames(run) > 0
    except (ConfigError, OutputError):
        return True


def _count_frames(run: Path) -> int:
    return sum(segment.frames for part in _load_parts(run) for segment in part.segments)


def _load_parts(run: Path) -> Iterator[Journal]:
    """The journals of all workers of a run."""
    return filter(None, (load_journal(path.parent) for path in run.rglob(JOURNAL_FILE)))


def _load_undamaged(run: Path) -> Journal | None:
    with suppress(OutputError):
        return load_journal(run)
    return None


def _is_outdated(target: Path, run: Path, current: Fingerprint, stylizer: Stylizer | None) -> bool:
    """Whether the finished segments must be rendered again; if so, a warning says why."""
    previous = _load_undamaged(run)
    if previous is None or not (feature := find_outdated_feature(previous.fingerprint, current, stylizer)):
        return False
    _log.warning(
        "%s was started by an earlier release, which %s differently: "
        "rendering again from the start, so that it has one consistent look",
        target.name,
        feature,
    )
    return True
