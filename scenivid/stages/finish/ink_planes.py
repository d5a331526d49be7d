"""Draws outlines on luma and chroma planes, band by band, with the formula of `ink.compose`.

For luma, and for any plane of RGB, the formula is unchanged:  Y' = Y · (1 − a · (1 − t − l·Y)).
For chroma, with F = Y + δ for each of R, G and B, and neglecting squares of δ:
    δ' = δ · (1 − a · (1 − t − 2·l·Y)) + a · Y · (t_F − t)
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.colour import Matrix, Plane
from scenivid.imaging.ink import LOCAL, TINT
from scenivid.stages.finish.planes import Bands

_MIN_INK = 1 / 1024
"""Ink below this is skipped: it darkens by less than half a step of 8 bits."""


def mean_tint(matrix: Matrix) -> float:
    """The luma of `ink.TINT`: the fraction of white that remains under a full line."""
    return TINT[0] * matrix.red + TINT[1] * matrix.green + TINT[2] * matrix.blue


class LumaInk:
    """Draws a line field on luma or on a plane of RGB, and records what `ChromaInk` needs."""

    def __init__(
        self,
        line: Plane,
        size: tuple[int, int],
        ink: float,
        tint: float,
        scale: float = 1,
        half: bool = False,
    ) -> None:
        """Prepare a line field, [h, w] float32 in [0, 1], for a plane of height and width `size`.

        Args:
            ink: darkness of the lines, 0 to 1.
            tint: the fraction of white that remains under a full line.
            scale: the value of white in the plane.
            half: whether to record `attenuation` and `coverage`.
        """
        self._amount = line * np.float32(ink)
        self._bands, self._is_full_size = Bands(line.shape, size), line.shape == size
        self._rows_with_ink = self._amount.max(axis=1) > _MIN_INK
        self._tint, self._scale = tint, scale
        self._half = half
        sides = tuple(-(-side // 2) for side in size) if half else (0, 0)
        self.attenuation: Plane = np.zeros(sides, np.float32)
        """a · (1 − t − 2·l·Y) at half size."""
        self.coverage: Plane = np.zeros(sides, np.float32)
        """a · Y at half size."""

    def __call__(self, values: Plane, rows: slice) -> Plane | None:
        if not self._bands.rows_of(self._rows_with_ink, rows).any():
            return None
        amount = self._amount[rows] if self._is_full_size else self._bands.upscale(self._amount, rows)
        opacity = 1 - self._tint
        if self._half:
            half_rows = slice(rows.start // 2, -(-rows.stop // 2))
            size = (self.attenuation.shape[1], half_rows.stop - half_rows.start)
            half_amount = cv2.resize(amount, size, interpolation=cv2.INTER_AREA)
            half_values = cv2.resize(values, size, interpolation=cv2.INTER_AREA)
            cv2.multiply(half_amount, half_values, dst=self.coverage[half_rows], scale=1 / self._scale)
            cv2.addWeighted(
                half_amount, opacity, self.coverage[half_rows], -2 * LOCAL, 0, dst=self.attenuation[half_rows]
            )
        added = cv2.addWeighted(values, LOCAL / self._scale, values, 0, -opacity)
        cv2.multiply(added, values, dst=added)
        return cv2.multiply(added, amount, dst=added)


@dataclass(frozen=True)
class ChromaInk:
    """Draws on half-size chroma the lines that were drawn on luma."""

    luma: LumaInk
    shade: float
    """Chroma that a full line on white adds."""

    @classmethod
    def both(cls, luma: LumaInk, matrix: Matrix, scale: float) -> tuple[ChromaInk, ChromaInk]:
        """Create the drawers for Cb and Cr, for planes that store a value of 1 as `scale`."""
        mean = mean_tint(matrix)
        blue = (TINT[2] - mean) * 0.5 / (1 - matrix.blue)
        red = (TINT[0] - mean) * 0.5 / (1 - matrix.red)
        return cls(luma, blue * scale), cls(luma, red * scale)

    def __call__(self, values: Plane, rows: slice) -> Plane | None:
        added = cv2.multiply(values, self.luma.attenuation[rows])
        return cv2.addWeighted(added, -1, self.luma.coverage[rows], self.shade, 0, dst=added)
