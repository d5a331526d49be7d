"""What one job needs of the cast that all files of its batch share."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from scenivid.anime.shared_cast import Members, digest_names


@dataclass(frozen=True, eq=False)
class Lineup:
    """It travels with the job's settings, and holds no face embeddings."""

    source: str
    """The job's source, as a point of `--character` names it."""
    members: Members
    points: Mapping[str, str | None]
    """The `Character.name` for each point that names a file; None if that face isn't in the cast."""
    views_file: Path
    """As in `Surveyor.list_people`."""

    @property
    def digest(self) -> str | None:
        """Identifies the characters in a `Fingerprint`; None if the source shows nobody."""
        return digest_names(self.members.characters) if self.members.characters else None
