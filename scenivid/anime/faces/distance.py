"""How a face is simplified with distance: fewer strokes, and larger, bolder eyes."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.anime.faces.cel import Cel
from scenivid.imaging.ramps import ramp


@dataclass(frozen=True)
class DistantFace:
    """The artwork of the smallest faces. Larger ones blend from it to that of a close-up."""

    eye_gain: float = 1.1
    """The width of distant eyes divided by that of their design."""
    eye_height: float = 0.58
    """In eye widths. A narrower eye grows halfway to it, so that its white still shows."""
    iris_gain: float = 1.12
    """A factor of the iris's size, which makes the eye read as one dark shape."""
    line_gain: float = 1.4
    """A factor of the width of the upper lid's line."""
    units_px: tuple[float, float] = (110, 20)
    """The distance between the eyes at which a face begins to be distant, and at which it fully is."""
    detail_units_px: tuple[float, float] = (34, 44)
    """The same for fine strokes, such as creases and pupils, to be left out and to be drawn in full."""
    finish_units_px: tuple[float, float] = (55, 70)
    """The same for the finest: the fold and the shadow of a lid, a second reflection and the nose's wings."""
    prominent_gain: float = 1.55
    """A prominent face gets the fine strokes of one that is this much larger."""


DISTANT = DistantFace()


def distance_of(cel: Cel) -> float:
    """0 for a close-up and 1 for a distant face, given a cel in its head coordinates."""
    return ramp(1 / cel.pixel, *DISTANT.units_px)


def finish_of(cel: Cel) -> float:
    """The opacity of the finest strokes on a cel in head coordinates."""
    return ramp(1 / cel.pixel, *DISTANT.finish_units_px)


def detail_of(cel: Cel) -> float:
    """The opacity of fine strokes on a cel in head coordinates."""
    return float(ramp(DISTANT.prominent_gain**cel.prominence / cel.pixel, *DISTANT.detail_units_px))
