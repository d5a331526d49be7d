"""What the catalogue says of others' weights; `published.py` fetches them, and takes longer to import."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from scenivid.machine import paths


@dataclass(frozen=True)
class PublishedWeights:
    """One file on the internet, or a folder of files."""

    name: str
    """Name in the catalogue."""
    url: str
    """Address at which the publisher keeps it."""
    file: str
    """Name in torch's cache."""
    sha256: str = ""
    """Beginning of the file's SHA-256; empty where the publisher gives none."""
    licence: str = ""
    """Terms of the publisher."""
    about: str = ""
    """What it is, and what it is used for."""
    parts: tuple[str, ...] = ()
    """Names of the files of a folder, which lie below `url` and go into the folder `file`; "a|b": either."""
    commercial: bool | None = None
    """Whether the terms allow commercial use; None where they leave it open."""

    @property
    def path(self) -> Path:
        """Path in torch's cache: `$TORCH_HOME/hub/checkpoints/FILE`."""
        return paths.torch_hub_dir() / "checkpoints" / self.file

    @property
    def is_cached(self) -> bool:
        """Whether all files are on this machine."""
        if not self.parts:
            return self.path.is_file()
        return all(any((self.path / one).is_file() for one in part.split("|")) for part in self.parts)
