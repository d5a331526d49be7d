"""Blurs that stop at lines and at steps of colour."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from scenivid.anime.drawing.colours import Reduced
from scenivid.imaging.fields import Field, Value
from scenivid.imaging.pointwise import convolve, pointwise, square
from scenivid.imaging.recursive import recursive_blur

_LINEAR = 15.0
_QUADRATIC = 45.0
"""The distance, in pixels, that a squared step adds, and that its square adds. Gentle gradients add none."""
_RIM = 4.0
_RIM_WEIGHT = 0.03
"""The distance at which `Barriers.interior` is halved, and its least value, which thin things need."""
_MATTE = 30.0
"""Weight of a squared step of a matte."""
_SAME = (1.0,)
_NEXT = (0.0, 0.0, 1.0)
_THIRDS = (1 / 3, 1 / 3, 1 / 3)
"""Taps along one axis."""


@dataclass(frozen=True, eq=False)
class Resistance:
    """How strongly squared steps of lightness and of hue, and squared ink, separate neighbouring pixels."""

    lightness: Value = 6.0
    hue: Value = 2300.0
    line: Value = 8.0


@dataclass(frozen=True, eq=False)
class Barriers:
    """The extra distance from each pixel to the next one below, and to the right."""

    down: Field
    right: Field

    @classmethod
    def of(cls, image: Reduced, resistance: Resistance, mattes: Sequence[Field] = ()) -> Barriers:
        return _find_barriers(
            (image.line, image.lightness, image.hue.blue, image.hue.red, *mattes), resistance
        )

    @property
    def interior(self) -> Field:
        """A weight that is small beside a barrier.

        The filter would spread those pixels over a whole surface.
        """
        around = convolve(self.down, _SAME, _THIRDS) + convolve(self.right, _THIRDS, _SAME)
        return 1 / (1 + around / _RIM) + _RIM_WEIGHT

    def blur(self, image: Field, ranges: Sequence[float], strength: float = 1.0) -> Field:
        """Blur with each range, in pixels; each removes the streaks of the one before."""
        for reach in ranges:
            image = self.filter(reach, strength)(image)
        return image

    def filter(self, reach: float, strength: float = 1.0) -> Callable[[Field], Field]:
        """One pass of `blur`, for use on several images."""
        down, right = _links(self, reach, strength)
        return lambda image: recursive_blur(image, down, right, reach)


@pointwise
def _find_barriers(here: tuple[Field, ...], resistance: Resistance) -> Barriers:
    below = tuple(convolve(one, _SAME, _NEXT) for one in here)
    beside = tuple(convolve(one, _NEXT, _SAME) for one in here)
    return Barriers(_distance(here, below, resistance), _distance(here, beside, resistance))


def _distance(here: tuple[Field, ...], there: tuple[Field, ...], resistance: Resistance) -> Field:
    ink = square(here[0] + there[0])
    lightness, blue, red, *mattes = (square(a - b) for a, b in zip(here[1:], there[1:], strict=True))
    step = resistance.line * ink + resistance.lightness * lightness + resistance.hue * (blue + red)
    for matte in mattes:
        step = step + _MATTE * matte
    return step * (_LINEAR + _QUADRATIC * step)


@pointwise
def _links(barriers: Barriers, reach: float, strength: float) -> tuple[Field, Field]:
    down, right = (
        square(reach / (reach + (1 + strength * one) / 2)) for one in (barriers.down, barriers.right)
    )
    return down, right
