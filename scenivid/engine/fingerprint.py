"""What an output is made from: a source, settings, and a network, as values that can be compared later."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import Any

from scenivid.engine.settings import StylizeSettings, field_values
from scenivid.styles.paths import earlier_versions, find_local
from scenivid.video.container import is_pipe
from scenivid.video.patterns import is_pattern, match_pattern
from scenivid.video.reading.images.stills import SUFFIXES

_NO_DIFFERENCE = frozenset(
    (
        "agreed",
        "batch",
        "decoder",
        "device",
        "face_strength",
        "max_pixels",
        "overwrite",
        "resume",
        "serial",
        "strict",
        "tile",
        "workers",
    )
)
"""Settings that don't affect the result, or that are recorded as part of another."""
_BLOCK, _BLOCKS = 2**18, 1024
"""Bytes and number of the blocks that are read for a file's digest: all of a file of up to 256 MiB, and
evenly spread samples of a larger one, so that a run starts within seconds."""
_RELEASED_AS = {
    "ceb99d7e915959272198": "458c63e11390a00f566a",  # cel
    "5ec60abc73bf80f5f785": "649fc079befbddb09233",  # cel-5
    "d077db27ece66a7403c2": "7051f25271cfade073d3",  # aozora
    "5d2e7dae0a51069d8852": "a5b97b92555991d8ad38",  # aozora-5
    "82a2e1f36a80f95c2e41": "c73328a6d1fa20e23ab7",  # gouache
    "5401c0673d52ad955989": "348e8605bbca4e17d3f7",  # gouache-5
}
"""Digests of built-in files whose model cards were corrected, and those that earlier runs have recorded."""
_CHANGED = {
    "network": "the style's weights have changed",
    "grade": "the style's colour grade or LUT has changed",
    "textures": "the style's textures have changed",
    "mask": "the mask has changed",
    "painted_film": "the painted frames have changed",
}
"""Messages for values that a user can't read."""


@dataclass(frozen=True)
class Fingerprint:
    """What a result is made from, and how."""

    source: str
    state: str
    """Digest of the source, see `stat_digest`."""
    settings: Mapping[str, Any]
    content: str = ""
    """Digest of the source's bytes, see `with_content`; empty where they weren't read."""

    @classmethod
    def of(cls, source: Path, settings: StylizeSettings, network: str | None) -> Fingerprint:
        """The fingerprint of a result made now.

        Raises:
            OSError: the source can't be looked at.
        """
        shown = field_values(settings)
        shown["painted_film"] = settings.painted_film and stat_digest(settings.painted_film)
        effects, grade = settings.effects, settings.look.grade
        shown |= {"grade": grade and grade.digest, "textures": effects.textures or None}
        shown |= {"sky": effects.sky, "glow": effects.glow or None, "faces": effects.faces or None}
        shown["mask"] = effects.mask and stat_digest(effects.mask)
        values = {name: _plain(value) for name, value in shown.items() if name not in _NO_DIFFERENCE}
        return cls(_text(source), stat_digest(source), {**values, "network": network})

    def with_content(self, source: Path) -> Fingerprint:
        """The fingerprint, able to recognise its source after copying or synchronising has changed its time.

        Raises:
            OSError: the source can't be read.
        """
        return replace(self, content=_content(source.absolute(), self.state))

    def differences(self, now: Fingerprint) -> list[str]:
        """What has changed, in words. Renaming the source, or a style with the same weights, is no change."""
        changed = []
        network = self.settings.get("network")
        renamed = {"style"} if network is not None and network == now.settings.get("network") else set()
        if self.state != now.state and not (self.content and self.content == now.content):
            same = self.source == now.source
            changed.append("the source has changed" if same else f"it was made from {self.source}")
        usual = {name: _plain(value) for name, value in field_values(StylizeSettings()).items()}
        # Older records lack newer settings. Their results have the best quality, which satisfies the default.
        if now.settings.get("quality") == "best":
            usual["quality"] = "best"
        for name in sorted((self.settings.keys() | now.settings.keys()) - renamed):
            before, after = (known.settings.get(name, usual.get(name)) for known in (self, now))
            if before != after:
                changed.append(_CHANGED.get(name, f"{name} was {before}, is now {after}"))
        return changed


def model_version_of(style: str, before: Fingerprint) -> str:
    """`style`, or its earlier edition if `before` was made with that one."""
    network = before.settings.get("network")
    return next((name for name in earlier_versions(style) if weights_digest(name) == network), style)


def weights_digest(style: str) -> str | None:
    """A digest of a style's weights; None for a style that isn't on this machine."""
    path = find_local(style)
    digest = _digest(path) if path else None
    return digest and _RELEASED_AS.get(digest, digest)


def list_images(folder: Path) -> list[os.DirEntry[str]]:
    """The pictures that lie directly in a folder."""
    with os.scandir(folder) as entries:
        return [
            entry
            for entry in entries
            if not entry.name.startswith(".") and Path(entry.name).suffix.lower() in SUFFIXES
        ]


def stat_digest(path: Path) -> str:
    """A short digest of a file, or of the pictures in a folder; the same for every pipe."""
    if is_pipe(path):
        return "pipe"
    if not path.is_dir() and not is_pattern(path):
        found = path.stat() if path.exists() else path.lstat()
        return f"{found.st_size} {found.st_mtime_ns}"
    digest = hashlib.sha256()
    for entry in _frames_of(path):
        found = entry.stat()
        digest.update(os.fsencode(f"{entry.name} {found.st_size} {found.st_mtime_ns}\n"))
    return digest.hexdigest()[:20]


def _frames_of(path: Path) -> list[os.DirEntry[str]]:
    """The pictures of a folder or a pattern, by name."""
    if not is_pattern(path):
        return sorted(list_images(path), key=lambda entry: entry.name)
    frames = {entry.name: entry for entry in list_images(path.parent)}
    return [frames[name] for name in sorted(match_pattern(path, list(frames)))]


@lru_cache(maxsize=8)
def _content(path: Path, state: str) -> str:
    """A digest of the bytes of a file or an image sequence; empty for a pipe. `state` keys the cache."""
    if is_pipe(path) or not (path.exists() or is_pattern(path)):
        return ""
    digest = hashlib.sha256()
    for one in [path] if path.is_file() else map(Path, _frames_of(path)):
        size = one.stat().st_size
        digest.update(os.fsencode(f"{'' if one == path else one.name} {size}\n"))
        with one.open("rb") as file:
            for at in (*range(0, size, max(_BLOCK, size // _BLOCKS)), max(size - _BLOCK, 0)):
                file.seek(at)
                digest.update(file.read(_BLOCK))
    return digest.hexdigest()[:20]


def _digest(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()[:20]


def _text(path: Path) -> str:
    return os.fsencode(path).decode(errors="backslashreplace")


def _plain(value: Any) -> Any:
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, Path):
        return _digest(value) if value.is_file() else _text(value)
    return str(value)
