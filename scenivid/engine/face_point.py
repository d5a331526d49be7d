"""The values of `--keep-face`. They are apart from `kept_faces`, so that settings load no models."""

from __future__ import annotations

import re
from dataclasses import dataclass
from fractions import Fraction

from scenivid.errors import ConfigError

_NUMBER = r"\d{1,8}(?:\.\d{1,20})?"
_POINT = re.compile(rf"({_NUMBER})%, ?({_NUMBER})%(?:@((?:\d{{1,4}}:){{0,2}}{_NUMBER}))?")


@dataclass(frozen=True)
class FacePoint:
    """A point in one frame, in fractions of its width and height from the top left corner."""

    x: float
    y: float
    time_s: Fraction
    """Seconds after the source's first frame."""

    @classmethod
    def parse(cls, text: object, start: Fraction | None = None) -> FacePoint:
        """Read `X%,Y%[@TIME]`, or raise `ConfigError`. The time defaults to `start`."""
        match = _POINT.fullmatch(str(text))
        if match is None or max(float(match[1]), float(match[2])) > 100:
            raise ConfigError(
                f"--keep-face takes a point of the frame, such as 40%,30% or 40%,30%@1:05; got {text!r}"
            )
        parts = match[3].split(":") if match[3] else [start or 0]
        time_s = sum(Fraction(part) * 60**power for power, part in enumerate(parts[::-1]))
        return cls(float(match[1]) / 100, float(match[2]) / 100, Fraction(time_s))

    def __str__(self) -> str:
        return f"{100 * self.x:g}%,{100 * self.y:g}%@{float(self.time_s):.10g}"


def check_face_points(points: object) -> tuple[str, ...] | None:
    """Validate one point or a list of them, and return them as a tuple; None if there are none."""
    if points is None:
        return None
    listed = tuple(points) if isinstance(points, list | tuple) else (points,)
    for point in listed:
        FacePoint.parse(point)
    return tuple(map(str, listed)) or None
