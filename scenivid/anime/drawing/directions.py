"""The direction of lines and stripes, from the structure tensor."""

from __future__ import annotations

from scenivid.imaging.fields import Field
from scenivid.imaging.pointwise import gradient, pointwise, sqrt, square, stack, where_less

Direction = tuple[Field, Field]
"""The x and y of the lines' direction. Its length falls from 1 to 0 at corners."""


@pointwise
def structure(image: Field) -> Field:
    """The products xx, xy and yy of the derivatives, whose local mean is the structure tensor."""
    x, y = gradient(image)
    return stack(x * x, x * y, y * y)


def tangent(xx: Field, xy: Field, yy: Field) -> Direction:
    """The minor eigenvector of a structure tensor."""
    spread = sqrt(square(xx - yy) + 4 * square(xy) + 1e-16)
    major = spread + abs(xx - yy)
    minor = -2 * xy
    scale = spread / ((xx + yy + 1e-5) * sqrt(square(major) + square(minor)))
    return scale * where_less(xx, yy, major, minor), scale * where_less(xx, yy, minor, major)
