"""The positions of a video's painted keyframes, and the frame where another one would help most."""

from __future__ import annotations

import json
import zipfile
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import numpy as np

KEYFRAMES_ENTRY = "keyframes"
"""Name of the entry in a tracking index that holds `Keyframes.as_json`."""


@dataclass(frozen=True)
class Keyframe:
    """A painted image and the frame that it was placed on."""

    file: str
    """The image's name, without its folder."""
    time: float
    """Seconds after the video's first frame."""
    frame: int
    """Frame number, counted from 0."""
    panel: int | None = None
    """If the image is a sheet, the panel, counted from 1."""


@dataclass(frozen=True)
class UncertainFrame:
    """A frame whose content the painted keyframes show only in part."""

    time: float
    """Seconds after the video's first frame."""
    frame: int
    """Frame number, counted from 0."""
    unmatched: float
    """Fraction of the frame's detail that no keyframe shows and that is therefore synthesized, 0 to 1."""


@dataclass(frozen=True)
class Keyframes:
    """The painted keyframes of a video, in order of time."""

    placed: tuple[Keyframe, ...]
    least_certain: UncertainFrame | None
    """The frame where another keyframe would help most; None if the keyframes show all content."""
    transparent: bool = False
    """Whether any keyframe has transparency."""
    cel_shots: tuple[int, ...] = ()
    """The shots that are rendered as cel animation, counted from 0. The others follow the optical flow."""

    def as_json(self) -> dict[str, Any]:
        """Return the fields as `--json` prints them."""
        return asdict(self) | {
            "placed": [
                {name: value for name, value in asdict(keyframe).items() if value is not None}
                for keyframe in self.placed
            ],
            "cel_shots": list(self.cel_shots),
        }


def read_keyframes(index: Path | None) -> Keyframes | None:
    """Read the keyframes' positions from `index`, the main file of a video's cached tracking results.

    Returns None if there is no such file, or if an earlier release wrote it.
    """
    if index is None:
        return None
    try:
        with Path(index).open("rb") as file, np.load(file, allow_pickle=False) as entries:
            data = json.loads(str(entries[KEYFRAMES_ENTRY]))
    except (OSError, ValueError, KeyError, EOFError, zipfile.BadZipFile):
        return None  # `KeyframeRenderer` reports damaged files
    placed, uncertain = tuple(Keyframe(**fields) for fields in data["placed"]), data["least_certain"]
    return Keyframes(
        placed,
        uncertain and UncertainFrame(**uncertain),
        data["transparent"],
        tuple(data.get("cel_shots", ())),
    )
