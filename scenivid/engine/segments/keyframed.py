"""Stopped `--painted` runs of earlier releases, which propagated keyframes by other methods.

Their journals name a cache file as the style: `DIGEST.safetensors`, a network that can't be used any more, or
`DIGEST.npz`, which still can. The digest is of the video and the keyframes; newer files add a version to it.
"""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

from scenivid.engine.fingerprint import Fingerprint, weights_digest
from scenivid.engine.settings import StylizeSettings

_CACHE_FILE = re.compile(r"[0-9a-f]{16,}\.(?:safetensors|npz)")


def with_keyframes_of(before: Fingerprint, settings: StylizeSettings) -> StylizeSettings:
    """The settings with the stopped run's cache file, if that is intact and made of the same keyframes."""
    file = _cache_file(before)
    if file is None or settings.carried is None or file.stem != settings.carried.name.partition(".")[0]:
        return settings
    return replace(settings, style=str(file), carried=file) if _usable(file, before) else settings


def cannot_continue(before: Fingerprint, now: Fingerprint) -> bool:
    """Whether both runs have painted keyframes, and the look of the stopped one can't be made again."""
    file = _cache_file(before)
    if file is None or now.settings.get("carried") is None:
        return False
    return before.settings.get("network") != now.settings.get("network") and not _usable(file, before)


def _cache_file(before: Fingerprint) -> Path | None:
    file = Path(str(before.settings.get("style")))
    return file if before.settings.get("carried") and _CACHE_FILE.fullmatch(file.name) else None


def _usable(file: Path, before: Fingerprint) -> bool:
    return (
        file.suffix == ".npz"
        and file.is_file()
        and weights_digest(str(file)) == before.settings.get("network")
    )
