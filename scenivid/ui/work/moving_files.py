"""Where the frames of a moving preview lie, and how many are there."""

from __future__ import annotations

from pathlib import Path

VARIANTS = ("source", "with", "without")
"""Versions of a preview: the source, stylized with coherence, and without."""


def count_frames(folder: Path) -> dict[str, int]:
    """How many frames of each way are there."""
    counts = {}
    for way in VARIANTS:
        try:
            counts[way] = sum(path.suffix == ".jpg" for path in (folder / way).iterdir())
        except OSError:
            counts[way] = 0
    return counts


def frame_file(folder: Path, way: str, number: int) -> Path:
    """Where a frame lies, counted from 0."""
    return folder / way / f"{number:05}.jpg"
