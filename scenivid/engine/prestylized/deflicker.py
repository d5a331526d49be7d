"""A film whose frames were painted elsewhere, made steady."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from scenivid.engine.prestylized.likeness import check_alike
from scenivid.engine.run import Report, stylize
from scenivid.engine.session import Progress
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import ConfigError
from scenivid.video.container import is_pipe


def deflicker_video(
    source: Path | str,
    painted: Path | str,
    output: Path | str,
    settings: StylizeSettings | None = None,
    progress: Progress | None = None,
    *,
    checked: bool = True,
) -> Report:
    """Take the flicker out of a film whose frames were painted one by one, by the motion of its source.

    Args:
        source: the film before it was painted: a file, a folder, a named pipe, or `-`. Its sound, other
            tracks and times are kept.
        painted: the same film painted, at any size, frame rate and codec.
        output: a file, a folder, or `-`.
        settings: as for `stylize`; those about the style have no meaning here. `paint='full'` only enlarges a
            painting that is smaller than the source; else it gets its edges at full size.
        checked: first check that both show the same scene.

    Raises:
        InputError: one of them can't be read, or they don't show the same film.
        OutputError: the output can't be written; what stood there before is untouched.
        ConfigError: settings that don't go together.
    """
    settings = deflicker_settings(Path(source), Path(painted), settings or StylizeSettings(), checked)
    return stylize(source, output, settings, progress)


def deflicker_settings(
    source: Path, painted: Path, settings: StylizeSettings, checked: bool
) -> StylizeSettings:
    """The settings of a run whose frames come from `painted`; for the errors see `deflicker_video`."""
    pipes = is_pipe(source), is_pipe(painted)
    if all(pipes) and source == painted:
        raise ConfigError(
            "the source and the stylized video can't both be read from one pipe: save one of them first"
        )
    if settings.resume and any(pipes):
        raise ConfigError("--resume needs files: a pipe can't be read or written again")
    if checked and not any(pipes):
        check_alike(source, painted, settings)
    return replace(settings, style="none", painted_film=painted if pipes[1] else painted.absolute())
