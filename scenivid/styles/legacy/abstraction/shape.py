"""What an Abstraction network looks like: its sizes and its look, without the network."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from scenivid.errors import ConfigError
from scenivid.styles.int8 import CalibrationRanges, check_ranges, parameter_shapes
from scenivid.styles.legacy.abstraction.look import ColourLook

FINE = 2
"""Pixels of the frame, each way, for one pixel of the network's drawing layers."""
COARSE = 4
"""Pixels of the frame, each way, for one pixel of the network's context layers."""
DRAWN = 4 * FINE**2
"""Values that the network draws for each of its pixels: red, green, blue and the line field."""
Shape = tuple[int, ...]


@dataclass(frozen=True)
class AbstractionParams:
    """Size and look of an Abstraction network."""

    look: ColourLook = ColourLook()
    """What flat colours are made into."""
    kept: float = 0.0
    """Share of the frame itself in the flat picture, 0..1."""
    width: int = 24
    """Channels at half of the frame's size."""
    wide: int = 48
    """Channels at a quarter."""
    before: int = 1
    """Separable convolutions at half the size before those at a quarter."""
    far: int = 5
    """Those at a quarter."""
    after: int = 2
    """Those at half the size that follow."""
    fine: bool = False
    """Whether the network says where the frame's own detail stays: eyes, letters, thin lines."""

    spans: CalibrationRanges = ()
    """The least and the greatest value that each convolution but the first sees on photographs, for int8.
    Empty for networks that run in floating point only."""

    dial: ClassVar[bool] = True
    line: ClassVar[bool] = True

    def __post_init__(self) -> None:
        look: Any = self.look
        if isinstance(look, Mapping):  # as a card holds it
            object.__setattr__(self, "look", ColourLook(**look))
        if min(self.width, self.wide) < 8 or self.width % 8 or self.wide % 8:
            raise ConfigError("abstraction: width and wide must be multiples of 8")
        if min(self.before, self.far, self.after) < 1:
            raise ConfigError("abstraction: before, far and after must be at least 1")
        if not 0 <= self.kept <= 1:
            raise ConfigError("abstraction: kept must be between 0 and 1")
        object.__setattr__(self, "spans", check_ranges(self.spans, len(self.layers()) - 1, "abstraction"))

    def with_strength(self, strength: float) -> AbstractionParams:
        """The same with less change of colour and light, and more of the frame itself."""
        return replace(self, look=self.look.attenuate(strength), kept=1 - (1 - self.kept) * strength)

    def layers(self) -> list[Shape]:
        """Shapes of the convolutions' weights, in the order in which a frame passes them."""
        width, wide = self.width, self.wide

        def separable(into: int, out: int) -> list[Shape]:
            return [(into, 1, 3, 3), (out, into, 1, 1)]

        return [
            (width, 3, 4, 4),
            *separable(width, width) * self.before,
            *separable(width, wide),
            *separable(wide, wide) * (self.far - 1),
            (width, wide, 1, 1),
            *separable(width, width) * self.after,
            (DRAWN + self.fine, width, 1, 1),
        ]

    def shapes(self) -> dict[str, Shape]:
        """Shapes of all weights and biases, by their keys in the state dict."""
        return parameter_shapes(enumerate(self.layers()))

    @property
    def radius(self) -> int:
        """Farthest pixel, in rows or columns, that an output pixel depends on, amply."""
        return FINE * (self.before + self.after + 3) + COARSE * (self.far + 2)
