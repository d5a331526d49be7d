"""The values of `--size`, and the frame size that each gives a source."""

from __future__ import annotations

import re
from dataclasses import dataclass
from fractions import Fraction
from typing import NamedTuple

from scenivid.errors import ConfigError

_NAMED = {"source": "100%", "4k": "2160p", "8k": "4320p"}
_FORMS = re.compile(r"(\d{1,5})p?|(\d{1,5}) ?[x×] ?(\d{1,5})|(\d{1,4}(?:\.\d{1,6})?) ?%", re.ASCII)
_MIN_SIDE = 16
"""In pixels. A smaller value is a typing error, such as 2 for 200%."""


class FrameShape(NamedTuple):
    """The frame size after rotation and the pixel aspect ratio, as in `VideoInfo`."""

    width: int
    height: int
    sample_aspect: Fraction = Fraction(1)


@dataclass(frozen=True)
class OutputSize:
    """An output size; exactly one field is set. The aspect ratio is always preserved."""

    short_side: int | None = None
    box: tuple[int, int] | None = None
    """Width and height that the frame must fit into."""
    scale: Fraction | None = None

    @classmethod
    def parse(cls, text: object) -> OutputSize:
        """Read 720p (or 720), 1280x720, 50% or source.

        Raises:
            ConfigError: it is none of these.
        """
        word = str(text).strip().lower()
        if match := _FORMS.fullmatch(_NAMED.get(word, word)):
            side, width, height, percent = match.groups()
            if side and int(side) >= _MIN_SIDE:
                return cls(short_side=int(side))
            if width and min(int(width), int(height)) >= _MIN_SIDE:
                return cls(box=(int(width), int(height)))
            if percent and Fraction(percent) >= 1:
                return cls(scale=Fraction(percent) / 100)
        raise ConfigError(
            f"size must be a shorter side (720p), a bounding box (1280x720), a percentage (50%) or source,"
            f" and at least {_MIN_SIDE} pixels or 1%; got {text!r}"
        )

    def apply_to(self, source: FrameShape, even: bool = True) -> FrameShape:
        """The new size. A percentage keeps the pixel aspect ratio; the others give square pixels.

        Args:
            even: round the sides of a resized frame to even numbers, as 4:2:0 video needs.
        """
        aspect = source.sample_aspect if self.scale else Fraction(1)
        sides = source.width * source.sample_aspect / aspect, Fraction(source.height)
        step = 2 if even else 1
        if self.box:
            scale = min(limit // step * step / side for limit, side in zip(self.box, sides, strict=True))
        else:
            scale = self.scale or (self.short_side or 0) / min(sides)
        if scale == 1 and aspect == source.sample_aspect:
            return source
        width, height = (step * max(1, round(side * scale / step)) for side in sides)
        return FrameShape(width, height, aspect)
