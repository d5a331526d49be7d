"""The type of the catalogue's entries. It is separate from `download.py`, which is slower to import."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

from scenivid.machine import paths


@dataclass(frozen=True)
class PublishedWeights:
    """Third-party weights that can be downloaded: one file, or a folder of files."""

    name: str
    url: str
    file: str
    """The local name."""
    sha256: str = ""
    """Prefix of the file's SHA-256; empty if the publisher gives none."""
    licence: str = ""
    about: str = ""
    """What it is, and what it is used for."""
    parts: tuple[str, ...] = ()
    """For a folder, the names of its files, relative to `url` and to `file`. "a|b" means either a or b."""
    commercial: bool | None = None
    """Whether the licence allows commercial use; None if that is unclear."""
    alternative: PublishedWeights | None = None
    """An entry with the same tensors from another host, used if this one is unavailable."""
    is_face_model: bool = False
    """Whether it is downloaded into scenivid's cache instead of PyTorch's."""

    @property
    def sources(self) -> tuple[PublishedWeights, ...]:
        """The entries that can supply these weights, in order of preference."""
        return (self, self.alternative) if self.alternative else (self,)

    @property
    def path(self) -> Path:
        """The local path. A face model is also found in PyTorch's cache, where releases up to 2.1 put it."""
        shared = paths.torch_weights_dir() / self.file
        if not self.is_face_model:
            return shared
        own = paths.weights_dir() / self.file
        return next(filter(os.path.isfile, (own, shared)), own)

    @property
    def is_cached(self) -> bool:
        if not self.parts:
            return self.path.is_file()
        return all(any((self.path / name).is_file() for name in part.split("|")) for part in self.parts)
