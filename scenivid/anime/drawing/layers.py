"""The layers of a drawing: cels, with their skin and hair, in front of a painted background.

Layers only blend the parameters of one method, so a wrong matte changes emphasis and removes nothing.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import cast

from scenivid.anime.drawing.barriers import Barriers, Resistance
from scenivid.anime.drawing.colours import Reduced
from scenivid.imaging.fields import Field, gaussian_filter, image_mean, join, resize_to, shrink, split
from scenivid.imaging.pointwise import lerp, maximum, minimum, pointwise, squared_slope, stack
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.windows import FieldWindow

FLOOR = 1e-7
"""The least value of a share that has a history. Towards 0, it would decay into subnormal numbers, with which
some processors compute very slowly."""
_LIKELY = (0.2, 0.8)
"""The range of the matte that is stretched to 0..1 before it spreads."""
_SPREAD = (5.0, 2.0)
"""Ranges, in half-resolution pixels, over which the matte spreads up to the lines. That leaves no halo."""
_SPREAD_MARGIN = 20
"""The distance beyond which nothing of it is left."""
_COVERED = (0.2, 0.75)
"""The range that is stretched afterwards. It favours the cel, which closes holes."""
_GRAIN = 0.6
"""Sigma that keeps grain from counting as sharp detail, in pixels."""
_FOCUS_WINDOW = 1.1
"""Sigma of the window in which sharpness is measured, in quarter-resolution pixels."""
_BLANK = 1.2e-5
"""Squared slope below which an area has no edge that could be sharp."""
_SHARP = (0.28, 0.4)
"""Squared slope divided by that at half resolution. It is a quarter for blur and penumbrae."""
_SOFT_FOOTAGE = (0.15, 0.0)
"""Share of sharp lines over which all lines return: footage that is soft throughout is still drawn."""


@dataclass(frozen=True, eq=False)
class Layers:
    """Each layer's share of a pixel, 0..1, at half resolution."""

    present: float
    """1, or 0 for a drawing without layers."""
    cel: Field
    """With its skin and hair."""
    skin: Field
    hair: Field

    @property
    def background(self) -> Field:
        return self.present - self.cel

    @property
    def mattes(self) -> tuple[Field, ...]:
        """The shares that are images."""
        return (self.cel, self.skin, self.hair) if self.present else ()

    @staticmethod
    def of(mattes: Sequence[Field]) -> Layers:
        """The inverse of `mattes`."""
        return Layers(1.0, *mattes) if mattes else PLAIN


_NOTHING = cast(Field, 0.0)
PLAIN = Layers(0.0, _NOTHING, _NOTHING, _NOTHING)
"""A drawing without layers. Its shares are numbers, which formulas accept but filters don't."""


@dataclass(frozen=True, kw_only=True)
class ByLayer:
    """A parameter with a value for each layer. Skin and hair default to the cel's."""

    plain: float
    """For a drawing without layers, such as `ink`."""
    background: float
    cel: float
    skin: float | None = None
    hair: float | None = None

    def at(self, layers: Layers) -> Field:
        """The value at each pixel."""
        value = lerp(self.plain, self.background, layers.present) + (self.cel - self.background) * layers.cel
        for own, share in (self.skin, layers.skin), (self.hair, layers.hair):
            if own is not None:
                value = value + (own - self.cel) * share
        return value


def find_layers(image: Reduced, matte: Field) -> Layers:
    """Fit a matte of any size, whose channels are subjects, skin and hair, to the drawing's lines."""
    mattes = tuple(split(resize_to(smoothstep(matte, *_LIKELY), image.luma.shape[-2:])))
    window = FieldWindow.around(mattes[0], _SPREAD_MARGIN)
    barriers = Barriers.of(window.crop(image), Resistance())
    weighted = _weigh(barriers, *window.crop(mattes))
    cel, skin, hair = _to_shares(*split(barriers.blur(weighted, _SPREAD)))
    return Layers.of([window.paste(cel, 2 * FLOOR), window.paste(skin, FLOOR), window.paste(hair, FLOOR)])


def measure_focus(source: Field, line: Field) -> Field:
    """1 around sharp edges of the source's luma, and 0 around soft ones, at quarter resolution.

    `line` has half the source's resolution.
    """
    source = gaussian_filter(source, _GRAIN, tail=2.0)
    fine = shrink(squared_slope(source), 2)
    coarse = shrink(squared_slope(gaussian_filter(shrink(source), 1.0)))
    fine, coarse = split(gaussian_filter(join(fine, coarse), _FOCUS_WINDOW))
    focus = ramp(fine / (coarse + _BLANK), *_SHARP)
    line = shrink(line)
    sharp_lines = image_mean(focus * line) / (image_mean(line) + 1e-6)
    return maximum(focus, ramp(sharp_lines, *_SOFT_FOOTAGE))


@pointwise
def _weigh(barriers: Barriers, *mattes: Field) -> Field:
    weight = barriers.interior
    return stack(weight, *(weight * (matte + FLOOR) for matte in mattes))


@pointwise
def _to_shares(weight: Field, *sums: Field) -> tuple[Field, Field, Field]:
    cel, skin, hair = (smoothstep(one / weight, *_COVERED) for one in sums)
    skin = minimum(skin, cel)
    return cel + 2 * FLOOR, skin + FLOOR, minimum(hair, cel - skin) + FLOOR
