"""The work folder of an output, which holds a run until it is complete, and protects a stopped one.

    .out.mp4.work/journal.json       the source, the settings with 'auto' resolved, and the finished segments
                  000000.data …      the encoded segments; or frames/, for an image sequence
                  00000250.states    the state of the stages after that many frames (see `states`)

The folder is next to the output. It is removed when the output is complete, or when a run without `resume` is
interrupted. A run that is killed always leaves it behind.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from scenivid.engine.default_style import resolve_default
from scenivid.engine.resume.fingerprint import Fingerprint
from scenivid.engine.resume.journal import JOURNAL_FILE, Journal, load_journal, read_journal
from scenivid.engine.resume.migration import adopt_settings, find_outdated_feature
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic, locks
from scenivid.styles.interface import Stylizer

SCAN_FOLDER = "look"
"""Subfolder of the work folder that a worker pool uses while it scans the video for cuts."""
_log = logging.getLogger(__name__)


@contextmanager
def open_journal(
    target: Path,
    fingerprint: Fingerprint,
    resume: bool,
    overwrite: bool = False,
    stylizer: Stylizer | None = None,
) -> Iterator[Journal]:
    """Open the work folder of an output, locked against other runs, and remove it at the end.

    A stopped run that this one replaces is only moved aside, and returns if this one leaves nothing.

    Args:
        target: the output path, as `atomic.check_output` returns it.
        resume: continue what an earlier run has left, and keep the folder if this run is interrupted.
        overwrite: without `resume`, replace a stopped run.
        stylizer: the caller's own model, if it replaces the style.

    Raises:
        ConfigError: with `resume`, the earlier run had another source or other settings; its work is kept.
        OutputError: another run has locked the folder, it can't be written, or as in `protect_stopped_run`.
    """
    folder = work_folder(target)
    with ExitStack() as stack:
        with atomic.output_errors(target):
            if not stack.enter_context(locks.hold(folder.with_suffix(".lock"))):
                raise OutputError(f"another run is writing {target}: wait for it, or choose another name")
            _keep_one_run(target)  # a killed process may have left two
            protect_stopped_run(target, resume, overwrite)
            continues = resume and not _is_outdated(target, fingerprint, stylizer)
            journal = read_journal(folder, fingerprint) if continues else None
            if journal is None:
                if folder.exists():
                    folder.rename(_replaced_folder(target))
                folder.mkdir()
                journal = Journal(folder, fingerprint)
            for temporary in folder.glob(".*.part"):
                temporary.unlink()
            if not resume:
                atomic.remove_at_exit(folder)
        try:
            yield journal
        except BaseException:
            if not (resume and (journal.started or has_stopped_run(target))):
                atomic.discard(folder)
            with atomic.output_errors(target):
                _keep_one_run(target)
            raise
        atomic.discard(_replaced_folder(target))
        atomic.discard(folder)


def protect_stopped_run(target: Path, resume: bool, overwrite: bool) -> None:
    """Refuse a run that would delete a stopped one of `target` without being asked to.

    Raises:
        ConfigError: a newer release has started the stopped run.
        OutputError: there is a stopped run, and neither flag is set.
    """
    with suppress(OutputError):  # a damaged run may be replaced
        load_journal(work_folder(target))
    if not (resume or overwrite) and has_stopped_run(target):
        raise OutputError(
            f"{target} has a stopped run: pass --resume to continue it, or --overwrite to begin again"
        )


def settings_for_resume(
    target: Path, settings: StylizeSettings, stylizer: Stylizer | None = None
) -> StylizeSettings:
    """Resolve the default style; a run that continues a stopped one keeps the defaults that it began with."""
    previous = interrupted_fingerprint(target) if settings.resume else None
    if previous is not None:
        settings = adopt_settings(previous, settings)
    return resolve_default(settings, stylizer)


def work_folder(output: Path) -> Path:
    return atomic.hidden_sibling(output.resolve() if output.is_symlink() else output, "work")


def has_stopped_run(output: Path) -> bool:
    """Whether the work folder of `output` holds finished frames, or a journal that can't be read."""
    try:
        return count_finished_frames(output) > 0
    except (ConfigError, OutputError):
        return True


def has_unfinished_parts(output: Path) -> bool:
    """Whether a worker pool has started this output and not finished it."""
    return (work_folder(output) / SCAN_FOLDER).is_dir()


def count_finished_frames(output: Path) -> int:
    """Count the frames of `output` that an interrupted run has finished, summed over all its workers."""
    journals = (load_journal(path.parent) for path in work_folder(output).rglob(JOURNAL_FILE))
    return sum(segment.frames for journal in journals if journal for segment in journal.segments)


def interrupted_fingerprint(output: Path) -> Fingerprint | None:
    """Return the recorded source and settings of an interrupted run for `output`; None if there is none."""
    try:
        journal = load_journal(work_folder(output))
    except (ConfigError, OutputError):  # `open_journal` refuses it
        return None
    return None if journal is None else journal.fingerprint


def _replaced_folder(target: Path) -> Path:
    return atomic.hidden_sibling(target, "replaced.work")


def _keep_one_run(target: Path) -> None:
    """Bring back a stopped run that was moved aside, unless its replacement has finished frames."""
    if not (replaced := _replaced_folder(target)).exists():
        return
    if has_stopped_run(target):
        atomic.discard(replaced)
    else:
        atomic.discard(work_folder(target))
        replaced.rename(work_folder(target))


def _is_outdated(target: Path, current: Fingerprint, stylizer: Stylizer | None) -> bool:
    """Whether the finished segments must be rendered again; if so, a warning says why."""
    previous = interrupted_fingerprint(target)
    if previous is None or not (feature := find_outdated_feature(previous, current, stylizer)):
        return False
    _log.warning(
        "%s was started by an earlier release, which %s differently: "
        "rendering again from the start, so that it has one consistent look",
        target.name,
        feature,
    )
    return True
