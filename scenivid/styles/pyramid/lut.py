"""The colour grade of learned styles: a small 3D LUT that a model card can hold as text."""

from __future__ import annotations

import base64
from dataclasses import dataclass, replace

import numpy as np

from scenivid.errors import ConfigError
from scenivid.styles.colour_lut import NODES, Array, trilinear


@dataclass(frozen=True)
class LutModule:
    """Any mapping of colours, sampled on a regular lattice."""

    lut: str
    """Base64 of uint8 sRGB, [blue, green, red, 3], with 2 to 33 nodes on each axis."""
    strength: float = 1.0
    """Fraction of the change that is applied, 0..1."""

    def __post_init__(self) -> None:
        try:
            valid = 2 <= len(self.cube) <= NODES and 0 <= self.strength <= 1
        except (ValueError, TypeError):
            valid = False
        if not valid:
            raise ConfigError("colour grade: the LUT is damaged, or its strength isn't between 0 and 1")

    @classmethod
    def of(cls, cube: Array) -> LutModule:
        """Encode a lattice of output colours in [0, 1], [blue, green, red, 3]."""
        return cls(base64.b64encode(np.rint(255 * cube.clip(0, 1)).astype(np.uint8).tobytes()).decode())

    @property
    def cube(self) -> Array:
        """The decoded lattice; the inverse of `of`."""
        values = np.frombuffer(base64.b64decode(self.lut, validate=True), np.uint8)
        side = round((len(values) / 3) ** (1 / 3))
        return np.asarray(values.reshape(side, side, side, 3) / 255, np.float32)

    def attenuate(self, strength: float) -> LutModule:
        return replace(self, strength=self.strength * strength)

    def __call__(self, rgb: Array) -> Array:
        return np.asarray(rgb + self.strength * (trilinear(self.cube, rgb) - rgb), np.float32)
