"""Where a video's painted keyframes are, and where the next one is needed most."""

from __future__ import annotations

import json
import zipfile
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import numpy as np

ENTRY = "keyframes"
"""The entry of a tracking file that holds `Keyframes.as_json`."""


@dataclass(frozen=True)
class Keyframe:
    """A painted image and the frame that it was placed on."""

    file: str
    """The image's name, without its folder."""
    time: float
    """Seconds after the video's first frame."""
    frame: int
    """Counted from 0."""


@dataclass(frozen=True)
class UncertainFrame:
    """A frame that the keyframes explain only in part."""

    time: float
    """Seconds after the video's first frame."""
    frame: int
    """Counted from 0."""
    unmatched: float
    """Share of the frame's detail that no keyframe shows and that is therefore synthesized, 0 to 1."""


@dataclass(frozen=True)
class Keyframes:
    """The painted keyframes of a video, in order of time."""

    placed: tuple[Keyframe, ...]
    least_certain: UncertainFrame | None
    """Where another keyframe would help most; None if the keyframes explain everything."""
    transparent: bool = False
    """Whether any of them has transparency."""

    def as_json(self) -> dict[str, Any]:
        """Plain values, as `--json` prints them."""
        return asdict(self) | {"placed": [asdict(one) for one in self.placed]}


def read_keyframes(carried: Path | None) -> Keyframes | None:
    """The keyframes behind `StylizeSettings.carried`; None without it, or for an earlier release's file."""
    if carried is None:
        return None
    try:
        with Path(carried).open("rb") as file, np.load(file, allow_pickle=False) as entries:
            held = json.loads(str(entries[ENTRY]))
    except (OSError, ValueError, KeyError, EOFError, zipfile.BadZipFile):
        return None  # `Carried` reports damage
    doubt = held["least_certain"]
    placed = tuple(Keyframe(**one) for one in held["placed"])
    return Keyframes(placed, doubt and UncertainFrame(**doubt), held["transparent"])
