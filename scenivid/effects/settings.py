"""The compositing options of a run as one value."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from scenivid.effects.textures.parameters import Textures
from scenivid.styles.style_file import SKIES

__all__ = ["SKIES", "Effects"]


@dataclass(frozen=True)
class Effects:
    """The compositing options of a run, with the style's defaults applied."""

    sky: str | Path | None = None
    """'auto', 'day', 'dusk', 'night' or an image file; None keeps the source's sky."""
    glow: float = 0.0
    """Strength of bloom and diffusion, 0..1."""
    faces: float = 0.0
    """Strength of anime faces, 0..1; 0 is off."""
    only: str | None = None
    """'people', 'subjects' or 'background': the rest of the frame stays as filmed."""
    mask: Path | None = None
    """The user's matte: white is stylized, black stays as filmed."""
    textures: Textures = Textures()
    """The medium that is imitated: screentone, watercolour, film and so on."""
    grade: Callable[[Any], Any] | None = None
    """The part of the style's colour grade that its model doesn't apply: sRGB to sRGB, float32 [3, h, w]."""
    sky_seed: int = 0
    """0 composes the sky from the source's weather, and any other number at random."""
    sky_drift: float = 1.0
    """The speed of the clouds, relative to the usual one."""
    sky_eager: bool = False
    """Whether a doubtful sky is replaced too."""
    line_width: float = 1.0
    """The relative width of the style's outlines, which a drawn jaw matches."""

    @property
    def draws(self) -> bool:
        """Whether anything is added to the stylized frame."""
        return self.sky is not None or self.glow > 0 or self.faces > 0 or bool(self.textures or self.grade)

    @property
    def follow_motion(self) -> bool:
        """Whether any effect carries a history along the optical flow."""
        return self.sky is not None or self.faces > 0 or self.only is not None or bool(self.textures)

    def __bool__(self) -> bool:
        return self.draws or self.only is not None or self.mask is not None
