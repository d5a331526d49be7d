"""The images of a drawing, and the colour space in which its paints are mixed."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.fields import Field, join, mix_channels, shrink, split
from scenivid.imaging.pointwise import clip, exp, log, maximum, pointwise

TO_BLUE = 2 - 2 * RGB_MATRIX.blue
"""The change of the blue channel for each unit of Cb."""
_TO_RED = 2 - 2 * RGB_MATRIX.red
_BLACK = 0.08
_WHITE = 1.15
"""Lightness is log((luma + _BLACK) / (_WHITE − luma)), so that white cloth gets paler shadows than dark."""
HUE_FLARE = 0.25
"""Hue is chroma / (luma + HUE_FLARE), which changes little between the light and the shade of a surface."""
_WARM = 0.035
"""Redness from which a colour may be skin."""
_YELLOW = 0.15
"""How much yellowness counts against redness."""


@dataclass(frozen=True, eq=False)
class Drawing:
    """A stylized frame with its outline map, in 0..1."""

    luma: Field
    chroma: Field
    """Cb and Cr, at full or half resolution."""
    line: Field

    @classmethod
    def from_rgb(cls, image: Field) -> Drawing:
        """Convert RGB followed by an outline map."""
        red, _, blue, line = split(image)
        luma = rgb_luma(image)
        return cls(luma, join((blue - luma) / TO_BLUE, (red - luma) / _TO_RED), line)

    def rgb(self) -> Field:
        """The colours, if the chroma has full resolution."""
        cb, cr = split(self.chroma)
        red = self.luma + _TO_RED * cr
        blue = self.luma + TO_BLUE * cb
        green = (self.luma - RGB_MATRIX.red * red - RGB_MATRIX.blue * blue) / RGB_MATRIX.green
        return clip(join(red, green, blue))

    def to_rgb(self) -> Field:
        """The inverse of `from_rgb`."""
        return join(self.rgb(), self.line)


@dataclass(frozen=True, eq=False)
class Hue:
    """Cb and Cr relative to the luma; see `HUE_FLARE`."""

    blue: Field
    red: Field

    @property
    def saturation(self) -> Field:
        return abs(self.blue) + abs(self.red)

    @property
    def teal(self) -> Field:
        """How far the hue lies towards blue-green, rather than towards the blue of the sky or foliage."""
        return maximum(-self.red - abs(self.blue), 0.0)

    @property
    def warmth(self) -> Field:
        """1 where the colour may be skin."""
        return clip((self.red + _YELLOW * self.blue) / _WARM)


@dataclass(frozen=True, eq=False)
class Reduced:
    """A drawing at half resolution, at which it is analysed."""

    luma: Field
    lightness: Field
    hue: Hue
    line: Field

    @classmethod
    def of(cls, drawing: Drawing) -> Reduced:
        return _reduce(shrink(drawing.luma), drawing.line, *split(drawing.chroma))


def rgb_luma(image: Field) -> Field:
    """The luma of the first three channels."""
    return mix_channels(image, (RGB_MATRIX.red, RGB_MATRIX.green, RGB_MATRIX.blue), 0.0)


def to_lightness(luma: Field) -> Field:
    """Convert luma; the result lies between −2.7 and 2."""
    luma = clip(luma)
    return log((luma + _BLACK) / (_WHITE - luma))


def to_luma(lightness: Field) -> Field:
    """The inverse of `to_lightness`."""
    return clip(_WHITE - (_WHITE + _BLACK) / (1 + exp(lightness)))


@pointwise
def _reduce(luma: Field, line: Field, cb: Field, cr: Field) -> Reduced:
    luma = clip(luma)
    return Reduced(
        luma, to_lightness(luma), Hue(cb / (luma + HUE_FLARE), cr / (luma + HUE_FLARE)), clip(line)
    )
