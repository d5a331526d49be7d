"""What one job needs of the cast that all files of its batch share."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from scenivid.anime.shared_cast import Members


@dataclass(frozen=True, eq=False)
class Lineup:
    """It travels with the job, and holds no face embeddings."""

    source: str
    """The job's source, as a point of `--character` names it."""
    members: Members
    points: Mapping[str, str | None]
    """The `Character.name` for each point that names a file; None if that face isn't in the cast."""
    views_file: Path
    """As in `Surveyor.list_people`."""
    digest: str | None
    """Identifies the characters in a `Fingerprint`; None if the source shows nobody."""
