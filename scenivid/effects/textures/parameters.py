"""The parameters of each texture, as style files give them. Sizes scale with the frame, not with pixels."""

from __future__ import annotations

import re
from dataclasses import dataclass, field, fields
from typing import Any

from scenivid.errors import ConfigError

ANCHORS = ("scene", "paper")
"""What a pattern is attached to: it moves with the scene, or stays in place like the sheet it is drawn on."""


def _number(default: float, low: float = 0.0, high: float = 1.0) -> Any:
    return field(default=default, metadata={"range": (low, high)})


@dataclass(frozen=True)
class Texture:
    """The parameters of one texture.

    Raises:
        ConfigError: a value has the wrong type or is out of range.
    """

    def __post_init__(self) -> None:
        for one in fields(self):
            value, name = getattr(self, one.name), f"{type(self).__name__.lower()}.{one.name}"
            if one.name == "anchor":
                if value not in ANCHORS:
                    raise ConfigError(f"{name} must be 'scene' or 'paper', got {value!r}")
            elif one.name == "color":
                if not (isinstance(value, str) and re.fullmatch("#[0-9a-fA-F]{6}", value)):
                    raise ConfigError(f"{name} must be a colour such as '#f8f4e8', got {value!r}")
            else:
                low, high = one.metadata["range"]
                if isinstance(value, bool) or not isinstance(value, int | float) or not low <= value <= high:
                    raise ConfigError(f"{name} must be a number from {low:g} to {high:g}, got {value!r}")
                object.__setattr__(self, one.name, float(value))


@dataclass(frozen=True)
class Posterize(Texture):
    """A limited palette of flat paints."""

    tones: float = _number(6, 3, 16)
    """Number of brightness steps from black to white."""


@dataclass(frozen=True)
class Wash(Texture):
    """Transparent watercolour."""

    pooling: float = _number(0.6)
    """How much pigment collects at the edge of each wash."""
    granulation: float = _number(0.6)
    """How unevenly the pigment settles."""
    anchor: str = "scene"


@dataclass(frozen=True)
class Screentone(Texture):
    """Black ink on white: solid blacks, halftone dots and hatching."""

    size: float = _number(1, 0.5, 3)
    """Distance between dots, relative to the default."""
    hatching: float = _number(0.6)
    """How much of the shadows is hatched rather than dotted."""
    anchor: str = "scene"


@dataclass(frozen=True)
class Pen(Texture):
    """Outlines that are redrawn with a pen. `--ink` sets their opacity."""

    weight: float = _number(1, 0.5, 3)
    """Width of the lines, relative to the default."""
    color: str = "#000000"


@dataclass(frozen=True)
class Paper(Texture):
    """The sheet under the image."""

    tooth: float = _number(0.5)
    """Roughness of the surface."""
    color: str = "#fcfaf5"
    anchor: str = "scene"


@dataclass(frozen=True)
class Film(Texture):
    """The image as photographed on colour film."""

    halation: float = _number(0.8)
    """Strength of the red glow around highlights."""
    grain: float = _number(0.3)
    fade: float = _number(0.6)
    """How far blacks are lifted and whites are dulled, as in an aged print."""


@dataclass(frozen=True)
class Textures:
    """The textures of a style, in the order in which they are applied; None leaves one out."""

    posterize: Posterize | None = None
    wash: Wash | None = None
    screentone: Screentone | None = None
    pen: Pen | None = None
    paper: Paper | None = None
    film: Film | None = None

    def __bool__(self) -> bool:
        return self != Textures()

    @property
    def follow_flow(self) -> bool:
        """Whether all patterns move with the optical flow, rather than with the camera or not at all."""
        return not self.screentone and all(one.anchor == "scene" for one in (self.wash, self.paper) if one)


TEXTURES: dict[str, type[Texture]] = {
    kind.__name__.lower(): kind for kind in (Posterize, Wash, Screentone, Pen, Paper, Film)
}
"""The class of each field of `Textures`, by the name of its table in a style file."""
