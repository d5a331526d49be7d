"""A whole run: from a video or a folder of frames to another.

Memory doesn't grow with the length of the video, and neither batch size nor tiling shows in the
result. An error anywhere closes every thread and leaves no half-written file.
"""

from __future__ import annotations

import time
from contextlib import AbstractContextManager, nullcontext
from dataclasses import asdict, dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING, Any

from scenivid.engine.fingerprint import Fingerprint, model_version_of, weights_digest
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.segments.journal import Journal, interrupted_fingerprint, open_journal
from scenivid.engine.segments.keyframed import with_keyframes_of
from scenivid.engine.session import Progress, Session, expected_frames
from scenivid.engine.settings import StylizeSettings, field_values
from scenivid.errors import ConfigError, InputError
from scenivid.keyframes.rendering.coverage import Keyframes, read_keyframes
from scenivid.machine import cloud
from scenivid.stages.pipeline import CURRENT_NAMES, FORMER_NAMES
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.video.patterns import check_output
from scenivid.video.writing.writer import is_standard_output

__all__ = [
    "Progress",
    "Report",
    "StylizeSettings",
    "expected_frames",
    "fingerprint_of",
    "resolved",
    "stylize",
    "stylize_cached",
]

if TYPE_CHECKING:
    from scenivid.styles.interface import Stylizer


@dataclass(frozen=True)
class Report:
    """What was done."""

    frames: int
    seconds: float
    """Wall time."""
    fps: float
    output: Path
    stages: dict[str, float]
    """`timings` under the stage names of earlier releases."""
    settings: dict[str, Any]
    """Settings as they were resolved: device, precision, flow, batch, decoder, encoder, …"""
    notes: tuple[str, ...]
    """What of the source could not be kept, in sentences."""
    frames_expected: int = 0
    """Frames that the source should have: decoded and lost ones."""
    frames_lost: int = 0
    """Frames lost to damage, as far as that can be known."""

    def __post_init__(self) -> None:
        former = {FORMER_NAMES.get(name, name): seconds for name, seconds in self.stages.items()}
        object.__setattr__(self, "stages", former)

    @property
    def timings(self) -> dict[str, float]:
        """Seconds by stage; stages overlap. `decode` is the time the loop waited for frames."""
        return {CURRENT_NAMES.get(name, name): seconds for name, seconds in self.stages.items()}

    @property
    def keyframes(self) -> Keyframes | None:
        """For a run with painted keyframes: where they are, and where another would help most."""
        carried = self.settings.get("carried")
        return read_keyframes(Path(carried)) if carried else None

    def as_json(self) -> dict[str, Any]:
        """Plain values; the keys of the CLI contract."""
        painted = {"keyframes": keyframes.as_json()} if (keyframes := self.keyframes) else {}
        plain = {"output": str(self.output), "notes": list(self.notes), "timings": self.timings}
        return asdict(self) | plain | painted


def stylize(
    source: Path | str,
    output: Path | str,
    settings: StylizeSettings | None = None,
    progress: Progress | None = None,
    stylizer: Stylizer | None = None,
) -> Report:
    """Stylize a video file or a folder of frames into a video file or a folder of frames.

    Args:
        source: a file, a folder, a named pipe, or `-` for the standard input.
        output: a file, a folder, or `-` for the standard output.
        stylizer: used in place of `settings.style`.

    Raises:
        InputError: the source can't be read.
        OutputError: the output can't be written; what stood there before is untouched.
        CheckpointError: the style or the flow weights can't be loaded.
        ConfigError: settings that don't go together.
    """
    settings = settings or StylizeSettings()
    return stylize_cached(ModelCache(), Path(source), Path(output), settings, progress, stylizer)


def stylize_cached(
    cache: ModelCache,
    source: Path,
    output: Path,
    settings: StylizeSettings,
    progress: Progress | None = None,
    stylizer: Stylizer | None = None,
) -> Report:
    """`stylize` with a cache of styles that several runs share."""
    began = time.perf_counter()
    piped = is_standard_output(output)
    if settings.resume and (piped or str(source) == "-"):
        raise ConfigError("--resume needs files: a pipe can't be read or written again")
    target = output if piped else check_output(output, source, settings.overwrite)
    settings = settings_for_resume(target, settings)
    with (
        _work(target, fingerprint_of(source, settings, stylizer), settings) as work,
        Session(source, output, settings, _resumable(work), stylizer, cache) as session,
    ):
        frames = session.make(progress=progress)
    seconds = time.perf_counter() - began
    return Report(
        frames,
        seconds,
        frames / max(seconds, 1e-9),
        output,
        session.watch.seconds(),
        resolved(session),
        tuple(session.notes),
        frames_expected=frames + session.lost,
        frames_lost=session.lost,
    )


def _resumable(work: Journal) -> Journal:
    """The work, begun anew if a pool has left it where nobody noted what is remembered there."""
    if work.at is not None and not work.states():
        work.pieces, work.at = [], None
    return work


def resolved(session: Session) -> dict[str, Any]:
    """The settings of a run with every 'auto' resolved."""
    return {name: _plain(value) for name, value in field_values(session.settings).items()} | session.resolved


def settings_for_resume(target: Path, settings: StylizeSettings) -> StylizeSettings:
    """The settings, with the model version and the quality that an interrupted run began with."""
    before = interrupted_fingerprint(target) if settings.resume else None
    if before is None:
        return settings
    if settings.quality == "standard" and before.settings.get("quality", "best") == "best":
        settings = replace(settings, quality="best")  # earlier releases reused nothing
    return with_keyframes_of(before, replace(settings, style=model_version_of(settings.style, before)))


def _work(target: Path, made: Fingerprint, settings: StylizeSettings) -> AbstractContextManager[Journal]:
    """Where the run keeps what is finished; on the standard output nothing can be."""
    if is_standard_output(target):
        return nullcontext(Journal(target, made))
    return open_journal(target, made, settings.resume)


def fingerprint_of(source: Path, settings: StylizeSettings, stylizer: Stylizer | None = None) -> Fingerprint:
    """What a result is made from; a run can only be resumed with the same fingerprint.

    Raises:
        InputError: the source can't be looked at.
    """
    try:
        made = Fingerprint.of(
            source, settings, weights_digest(settings.style) if stylizer is None else type(stylizer).__name__
        )
        return made.with_content(source) if settings.resume else made
    except OSError as exc:
        if source.name in cloud.undownloaded_files(source.parent):
            raise InputError(f"{source}: {cloud.NOT_DOWNLOADED}") from exc
        raise InputError(f"{source} can't be read: {exc.strerror or exc}") from exc


def _plain(value: object) -> Any:
    if isinstance(value, Fraction):
        return float(value)
    if isinstance(value, Path):
        return str(value)
    return vars(value) if isinstance(value, OnnxOptions) else value
