"""The description of one cloud, which `sprites` paints."""

from __future__ import annotations

from dataclasses import dataclass

_MARGIN = 0.1
"""Room beside and above a cumulus for the puffs that stick out of it, in cloud widths."""
_BASE_MARGIN = 0.06
"""The same below it, for its torn base."""


@dataclass(frozen=True)
class Cloud:
    """One cloud on the sky's canvas, whose x points right and y down, with the horizon at y = 0."""

    kind: str
    """'cumulus', 'stratus', 'band', 'cirrus', 'mackerel', or 'rays' of light."""
    seed: int
    x: float
    """The x of the centre."""
    y: float
    """The y of the base."""
    width: float
    height: float
    opacity: float = 1.0
    """Below 1 for distant clouds, which fade into the sky."""
    lobes: tuple[tuple[float, float, float], ...] = ()
    """For a cumulus of a given shape: the x, height and radius of each of its masses, in cloud widths."""
    rise: float = 0.0
    """For other kinds: how much higher the right end is than the left. The lower end is far, and narrow."""

    @property
    def is_high(self) -> bool:
        """Whether it belongs to the layer that lies behind the other and drifts more slowly."""
        return self.kind not in ("cumulus", "stratus", "band")

    @property
    def bounds(self) -> tuple[float, float, float, float]:
        """Left, top, right and bottom of the area that the cloud may cover."""
        if self.kind != "cumulus":
            top = self.y - self.height - abs(self.rise)
            return self.x - self.width / 2, top, self.x + self.width / 2, self.y
        side = self.width * (0.5 + _MARGIN)
        above = self.height + self.width * _MARGIN
        return self.x - side, self.y - above, self.x + side, self.y + _BASE_MARGIN * self.width
