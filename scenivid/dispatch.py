"""Runs one video in this process or in parts on a pool. Only the latter imports `cluster`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

from scenivid.engine.loaded import Loaded
from scenivid.engine.run import Progress, Report, stylize_with
from scenivid.engine.segments.work import left_in_parts
from scenivid.engine.settings import StylizeSettings
from scenivid.styles.interface import Stylizer

if TYPE_CHECKING:
    from scenivid.cluster.film import Doers


def stylize_film(
    source: Path,
    output: Path,
    settings: StylizeSettings,
    progress: Progress | None = None,
    *,
    pool: Doers | None = None,
    loaded: Loaded | None = None,
    stylizer: Stylizer | None = None,
) -> Report:
    """`engine.stylize`, in parts if there is a pool or if one has left parts to resume.

    Args:
        loaded: a cache of styles that several runs share.
    """
    loaded = loaded or Loaded()
    if pool is None and not (settings.resume and left_in_parts(output)):
        return stylize_with(loaded, source, output, settings, progress, stylizer)
    from scenivid.cluster.film import stylize_in_parts
    from scenivid.cluster.pool import Alone

    return stylize_in_parts(source, output, settings, pool or Alone(loaded), progress)
