"""What a Redraw network looks like: its sizes and its look, without the network."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from scenivid.errors import ConfigError
from scenivid.styles.int8 import CalibrationRanges, check_ranges, parameter_shapes
from scenivid.styles.legacy.redraw.look import RedrawLook

SHRUNK = 4
"""Pixels each way of which the network sees the mean."""
EDGE = 4
"""Pixels of the small picture by which it is extended on every side."""

# Standard deviation and reach, in pixels, of the two blurs that find ink lines.
WIDE = (3.0, 7)
NARROW = (0.7, 2)

FAINT = 0.04
"""Difference between the two blurs, in luma, at which a line begins."""
FULL = 0.16
"""Difference between the two blurs, in luma, at which a line is full."""
AROUND = (1.5, 4)
"""Standard deviation and reach, in pixels, of the blur that tells where fine strokes of the frame are."""

# Luma that a drawing lacks in those strokes, from which they are restored in part and in full.
WEAK = 0.07
STRONG = 0.15


@dataclass(frozen=True)
class RedrawParams:
    """Size and look of a Redraw network."""

    look: RedrawLook = RedrawLook()
    """What the small picture is made into."""
    detail: float = 0.0
    """How much of the fine structure that a drawing lacks comes back from the frame at least, 0..1."""
    width: int = 48
    """Channels; a multiple of 8."""
    layers: int = 10
    """Convolutions between the first and the last."""
    separable: bool = False
    """Whether each of those filters every channel for itself and then mixes them (Howard et al. 2017,
    "MobileNets"): a third of the time on a CPU."""

    spans: CalibrationRanges = ()
    """The least and the greatest value that each convolution but the first sees on photographs, for int8.
    Empty for networks that run in floating point only."""

    dial: ClassVar[bool] = True
    line: ClassVar[bool] = True

    def __post_init__(self) -> None:
        look: Any = self.look
        if isinstance(look, Mapping):  # as a card holds it
            object.__setattr__(self, "look", RedrawLook(**look))
        if self.width < 8 or self.width % 8 or self.layers < 0:
            raise ConfigError("redraw: width must be a multiple of 8, layers at least 0")
        if not 0 <= self.detail <= 1:
            raise ConfigError("redraw: detail must be between 0 and 1")
        object.__setattr__(self, "spans", check_ranges(self.spans, len(self.kernels()) - 1, "redraw"))

    def with_strength(self, strength: float) -> RedrawParams:
        """The same with less change of colour and light, and more of the frame's own detail."""
        detail = self.detail + (1 - self.detail) * (1 - strength)
        return replace(self, look=self.look.attenuate(strength), detail=detail)

    def kernels(self) -> list[tuple[int, ...]]:
        """Shapes of the convolutions' weights, in the order of execution."""
        width, pixels = self.width, 3 * SHRUNK**2
        layer, last = [(width, width, 3, 3)], (pixels, width, 3, 3)
        if self.separable:
            layer, last = [(width, 1, 3, 3), (width, width, 1, 1)], (pixels, width, 1, 1)
        return [(width, 3, 3, 3), *layer * self.layers, last]

    def shapes(self) -> dict[str, tuple[int, ...]]:
        """Shapes of all weights and biases, by their keys in the state dict."""
        return parameter_shapes(enumerate(self.kernels()))

    @property
    def radius(self) -> int:
        """Farthest pixel, in rows or columns, that an output pixel depends on, amply."""
        return SHRUNK * (self.layers + 2 + self.look.reach + 3) + AROUND[1] + WIDE[1]
