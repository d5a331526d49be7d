"""The note that names the frames whose light is left alone.

Each pass over a part of the video writes its own, and journals store them as text. Merging is idempotent,
since two passes may name the same frame.
"""

from __future__ import annotations

import re
from collections.abc import Iterable

_BEGINNING = "flashes and dips to black aren't fully corrected: "
_MAX_LISTED = 20
_MORE = " more"


def write_flash_note(frames: Iterable[int], has_more: bool = False) -> str:
    """The note on these frames. `has_more` says that there are later ones."""
    numbers = sorted(set(frames))
    listed = ", ".join(f"frame {number}" for number in numbers[:_MAX_LISTED])
    more = f" and{_MORE}" if has_more or len(numbers) > _MAX_LISTED else ""
    return f"{_BEGINNING}{listed}{more} (counted from 0 in the result)"


def merge_notes(notes: Iterable[str]) -> list[str]:
    """Remove duplicates from any notes, and make one of those on flashes."""
    notes = list(notes)
    flashes = " ".join(note for note in notes if note.startswith(_BEGINNING))
    merged = write_flash_note(map(int, re.findall(r"frame (\d+)", flashes)), _MORE in flashes)
    return list(dict.fromkeys(merged if note.startswith(_BEGINNING) else note for note in notes))
