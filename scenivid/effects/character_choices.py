"""What the user has chosen for a person, in place of what `--faces anime` would estimate."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

Rgb = tuple[float, float, float]
"""sRGB in 0..1."""
Design = Literal["soft", "sharp", "round", "simple"]
"""The designs of eyes and brows."""


@dataclass(frozen=True)
class CharacterChoices:
    """The colours are the lit paints in daylight. None leaves a choice to the estimate."""

    skin: Rgb | None = None
    hair: Rgb | None = None
    eyes: Rgb | None = None
    design: Design | None = None
