"""The arrangements of clouds for each kind of sky. Clouds grow with their height, as they are nearer.

Each function is a drawing, and its numbers are coordinates in the units that `CloudCollector.add` describes.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

import numpy as np

from scenivid.effects.sky.clouds import Cloud


@dataclass(frozen=True, eq=False)
class CloudCollector:
    """Collects the clouds of one canvas unit of width, centred on x = 0, from back to front."""

    rng: np.random.Generator
    height: float
    """The height of the visible sky in canvas units. Heights above the horizon are multiples of it."""
    size: float
    """The unit of a cloud's width and height: `height`, or less in a narrow frame."""
    half: float
    """Half the width of the part that the arrangement should fill, in canvas units."""
    focus: float
    """The x of the main cloud."""
    sun: tuple[float, float] | None
    """Its x and height; None if it is down, or in another unit."""
    clouds: list[Cloud] = field(default_factory=list)

    @property
    def side(self) -> float:
        """1 if the focus is on the right, else -1."""
        return 1.0 if self.focus > 0 else -1.0

    def vary(self, low: float, high: float) -> float:
        return float(self.rng.uniform(low, high))

    def spread(self, gap: float) -> list[float]:
        """Jittered positions across the unit, about `gap` apart."""
        count = max(1, round(1 / (gap * self.size)))
        return [(place + self.vary(0.1, 0.9)) / count - 0.5 for place in range(count)]

    def add(
        self,
        kind: str,
        *,
        x: float,
        up: float,
        width: float,
        height: float,
        opacity: float = 1,
        rise: float = 0,
    ) -> None:
        """Add a `Cloud`.

        Args:
            x: its centre, in canvas units.
            up: the height of its base: 0 is the horizon, and 1 the top of the visible sky.
            width, height, rise: in multiples of `size`.
        """
        width, height, rise = (float(part * self.size) for part in (width, height, rise))
        seed = int(self.rng.integers(2**32))
        y = float(-up * self.height)
        self.clouds.append(Cloud(kind, seed, float(x), y, width, height, opacity, rise=rise))

    def add_rays(self, opacity: float) -> None:
        if self.sun is not None:
            scale = self.height / self.size
            x, up = self.sun
            self.add("rays", x=x, up=up - 1.5, width=4.4 * scale, height=3 * scale, opacity=opacity)


def haze(sky: CloudCollector) -> None:
    """A faint bank of cumulus on the horizon."""
    for x in sky.spread(gap=1.1):
        width = sky.vary(0.8, 1.3)
        sky.add("cumulus", x=x, up=sky.vary(-0.03, 0.03), width=width, height=0.17 * width, opacity=0.5)


def wisps(sky: CloudCollector) -> None:
    """One patch of cirrus, opposite the focus."""
    width = max(0.65 / sky.size, 1.7)
    sky.add(
        "cirrus",
        x=-sky.focus * sky.vary(-0.5, 1),
        up=sky.vary(0.3, 0.6),
        width=width,
        height=sky.vary(0.4, 0.6),
        opacity=0.8,
    )


def overhead(sky: CloudCollector, up: float, kind: str) -> None:
    """What a camera sees when it tilts up from a sky of this kind."""
    width = sky.vary(0.6, 0.9) / sky.size
    high = "mackerel" if kind == "mackerel" else "cirrus"
    sky.add(
        high, x=sky.vary(-0.5, 0.5), up=up + sky.vary(0, 0.3), width=width, height=0.3 * width, opacity=0.7
    )
    dense = 2 if kind == "overcast" else 1
    for x in sky.spread(gap=0.45 / dense / sky.size) if kind not in ("clear", "mackerel") else ():
        width = dense * sky.vary(0.25, 0.5) / sky.size
        sky.add("stratus", x=x, up=up + sky.vary(0, 0.6), width=width, height=width * sky.vary(0.25, 0.36))


def _mares_tails(sky: CloudCollector) -> None:
    """Long cirrus that fans out from a point on the horizon."""
    for rise in (0.15, 0.45, 0.85):
        width = sky.half * sky.vary(1.5, 2) / sky.size * (1.15 - 0.3 * rise)
        x = sky.side * (width * sky.size / 2 - sky.vary(0.6, 1.2) * sky.half)
        sky.add(
            "cirrus",
            x=x,
            up=0.1 + 0.15 * rise,
            width=width,
            height=sky.vary(0.6, 0.9),
            rise=sky.side * rise,
            opacity=0.8,
        )


def _sunburst(sky: CloudCollector) -> None:
    """Shafts of light above a few distant clouds."""
    sky.add_rays(opacity=0.4)
    for x in sky.spread(gap=0.9):
        sky.add(
            "stratus",
            x=x,
            up=sky.vary(0.05, 0.4),
            width=sky.vary(0.7, 1.4),
            height=sky.vary(0.1, 0.16),
            opacity=0.85,
        )


def _range(sky: CloudCollector) -> None:
    """An unbroken chain of distant cumulus under an empty sky."""
    for x in sky.spread(gap=0.55):
        sky.add(
            "cumulus",
            x=x,
            up=sky.vary(-0.03, 0.04),
            width=sky.vary(0.8, 1.2),
            height=sky.vary(0.22, 0.45),
            opacity=0.92,
        )


def _scattered(sky: CloudCollector) -> None:
    scale = sky.vary(0.8, 1.3)
    tall = sky.vary(0.2, 0.42)
    for up, gap in ((0.14, 0.7), (0.3, 1.0), (0.52, 1.6), (0.78, 2.7)):
        for x in sky.spread(gap=gap * scale * sky.vary(0.7, 1.2)):
            width = scale * (0.2 + 0.85 * up) * sky.vary(0.6, 1.35)
            base = up * sky.vary(0.75, 1.2)
            height = width * tall * sky.vary(0.7, 1.2)
            sky.add("cumulus", x=x, up=base, width=width, height=height, opacity=min(1.0, 0.7 + up))


def _procession(sky: CloudCollector) -> None:
    """A line of cumulus from the far horizon to an upper corner."""
    for near in np.linspace(0, 1, 8) ** 1.6:
        x = sky.side * sky.half * (1.7 * near - 0.8)
        width = (0.25 + 1.1 * near) * sky.vary(0.8, 1.2)
        sky.add(
            "cumulus",
            x=x,
            up=0.14 + 0.5 * near + sky.vary(-0.07, 0.07),
            width=width,
            height=width * sky.vary(0.2, 0.33),
        )
        if sky.rng.random() < 0.5:
            sky.add(
                "stratus",
                x=x - sky.vary(-0.1, 0.1),
                up=0.05 + 0.25 * near,
                width=0.8 * width,
                height=0.13 * width,
            )


def _shoals(sky: CloudCollector) -> None:
    """Flat, torn clouds on the wind."""
    rise = sky.side * sky.vary(0, 0.2)
    for up in (0.12, 0.27, 0.45, 0.68):
        for x in sky.spread(gap=1.1 + 1.2 * up):
            width = (0.7 + 1.5 * up) * sky.vary(0.7, 1.3)
            sky.add(
                "stratus",
                x=x,
                up=up * sky.vary(0.7, 1.1),
                width=width,
                height=width * (0.1 + 0.22 * up),
                rise=rise * width,
            )


def _islands(sky: CloudCollector) -> None:
    """One large, near cloud and two companions."""
    for x, up, width in ((-0.3, 0.12, 0.6), (-1.5, 0.36, 0.85), (1.15, 0.42, 1.7)):
        width *= sky.vary(0.8, 1.15)
        sky.add(
            "cumulus",
            x=x * sky.focus,
            up=up * sky.vary(0.7, 1.2),
            width=width,
            height=width * sky.vary(0.22, 0.32),
        )


def _tower(sky: CloudCollector) -> None:
    haze(sky)
    sky.add(
        "cumulus",
        x=sky.focus - sky.side * sky.half * sky.vary(0.8, 1.1),
        up=-0.03,
        width=1.0,
        height=sky.vary(0.3, 0.42),
    )
    height = min(1, 0.44 / sky.size) * sky.vary(0.7, 0.95)
    sky.add("cumulus", x=sky.focus, up=-0.04, width=height / sky.vary(0.44, 0.75), height=height)
    sky.add(
        "stratus",
        x=sky.focus + sky.vary(-0.4, 0.4) * sky.size,
        up=sky.vary(0.1, 0.2),
        width=1,
        height=0.1,
        opacity=0.85,
    )


def _massif(sky: CloudCollector) -> None:
    """A wall of cumulus that climbs out of the frame on one side."""
    for x, height in ((0.95, 1.15), (0.4, 0.68), (-0.15, 0.4), (-0.7, 0.22)):
        height *= sky.vary(0.85, 1.1)
        sky.add("cumulus", x=sky.side * sky.half * x, up=-0.04, width=0.8 + 0.9 * height, height=height)


def _gateway(sky: CloudCollector) -> None:
    """Two towers with open sky between them."""
    haze(sky)
    for x, height in ((-0.68, sky.vary(0.45, 0.65)), (0.62, sky.vary(0.8, 1.05))):
        sky.add(
            "cumulus", x=sky.side * sky.half * x, up=-0.04, width=height / sky.vary(0.55, 0.8), height=height
        )


def _sheet(sky: CloudCollector) -> None:
    sky.add(
        "mackerel",
        x=0.6 * sky.focus,
        up=sky.vary(0.05, 0.2),
        width=sky.vary(1, 1.3) / sky.size,
        height=1.2 * sky.height / sky.size,
    )


def _stream(sky: CloudCollector) -> None:
    """A river of cloudlets that widens as it comes overhead."""
    width = 2.5 * sky.half / sky.size
    rise = sky.side * sky.vary(0.4, 0.8)
    sky.add("mackerel", x=0.1 * sky.side, up=0.05, width=width, height=sky.vary(0.7, 1), rise=rise)
    sky.add("cirrus", x=sky.focus, up=0.05, width=0.7 * width, height=0.4, rise=0.4 * rise, opacity=0.8)


def _bands(sky: CloudCollector, fan: float = 0.0) -> None:
    for up in (0.05, 0.11, 0.19, 0.29, 0.41, 0.56, 0.75):
        for x in sky.spread(gap=sky.vary(0.45, 1) / sky.size):
            width = sky.vary(0.5, 1) / sky.size
            rise = fan * up * (x - sky.sun[0]) if sky.sun else 0.0
            sky.add(
                "band",
                x=x,
                up=up * sky.vary(0.8, 1.2) - abs(rise) / 3,
                width=width,
                height=0.07 + 0.3 * up,
                rise=rise,
            )


def _fan(sky: CloudCollector) -> None:
    """Bands that converge on the sun, among its rays."""
    sky.add_rays(opacity=0.3)
    _bands(sky, fan=1.3)


def _deck(sky: CloudCollector) -> None:
    haze(sky)
    for up in (0.05, 0.22, 0.42, 0.66, 0.92):
        for x in sky.spread(gap=0.9 * (1 + up)):
            width = (1.2 + 1.3 * up) * sky.vary(0.85, 1.2)
            kind = "cumulus" if up < 0.5 else "stratus"
            sky.add(kind, x=x, up=up - sky.vary(0, 0.1), width=width, height=width * (0.2 + 0.1 * up))


def _rolls(sky: CloudCollector) -> None:
    """Long, low rolls of cloud, one behind the other."""
    tall = sky.vary(0.11, 0.16)
    for up in (0.02, 0.12, 0.25, 0.42, 0.62, 0.85):
        for x in sky.spread(gap=0.95 + up):
            width = (1.3 + 1.4 * up) * sky.vary(0.85, 1.2)
            sky.add(
                "cumulus",
                x=x,
                up=up - sky.vary(0, 0.06),
                width=width,
                height=width * tall,
                opacity=min(0.95, 0.55 + up),
            )


def _breaking(sky: CloudCollector) -> None:
    """A deck that ends in a slanting edge, with light beyond it."""
    sky.add_rays(opacity=0.55)
    for up in (0.05, 0.25, 0.48, 0.75):
        for x in sky.spread(gap=0.8 + 0.7 * up):
            if x * sky.side > sky.half * (0.3 - 1.4 * up):
                width = (1.3 + 1.2 * up) * sky.vary(0.85, 1.2)
                sky.add(
                    "cumulus", x=x, up=up - sky.vary(0, 0.1), width=width, height=width * sky.vary(0.18, 0.26)
                )


def _veils(sky: CloudCollector) -> None:
    """Smooth sheets of stratus on the slant."""
    rise = sky.side * sky.vary(0.1, 0.4)
    for up in (0.0, 0.12, 0.26, 0.42, 0.6, 0.8):
        for x in sky.spread(gap=0.55 / sky.size):
            width = sky.vary(0.9, 1.3) / sky.size
            height = (0.3 + 0.6 * up) * sky.height / sky.size
            sky.add(
                "band",
                x=x,
                up=up - sky.vary(0.05, 0.2),
                width=width,
                height=height,
                opacity=0.8,
                rise=rise * (0.3 + up),
            )


def _squall(sky: CloudCollector) -> None:
    """A few huge masses, with ragged clouds below them."""
    for up, tall in ((0.5, 1.0), (0.12, 0.75)):
        for x in sky.spread(gap=1.7):
            height = tall * sky.vary(0.7, 1.15)
            sky.add("cumulus", x=x, up=up + sky.vary(-0.1, 0.1), width=1.2 + 1.5 * height, height=height)
    for x in sky.spread(gap=1.2):
        sky.add("stratus", x=x, up=sky.vary(0.02, 0.2), width=sky.vary(1, 1.8), height=sky.vary(0.12, 0.2))


ARRANGEMENTS: dict[str, tuple[Callable[[CloudCollector], None], ...]] = {
    "clear": (wisps, _mares_tails, _sunburst, _range),
    "fair": (_scattered, _procession, _shoals, _islands),
    "towering": (_tower, _massif, _gateway),
    "mackerel": (_sheet, _stream),
    "bands": (_bands, _fan),
    "overcast": (_deck, _rolls, _breaking, _squall, _veils),
    "summer": (_tower, _range, _gateway, _scattered, _islands),
}
"""For each kind of sky. A shot keeps one arrangement all round."""
