"""A face in the source, sampled in head coordinates."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.effects.people.face import CHEEKS, TO_GRID, Face
from scenivid.effects.people.geometry import Array, map_points, sample_at
from scenivid.effects.people.paints import opponent_colours
from scenivid.effects.people.parsing import Parts
from scenivid.imaging.colour import LUMA
from scenivid.imaging.filters import fast_blur, ramp

_FLOOR = 0.06
"""For `opponent_colours`; low, so that contrasts are nearly the same for every skin tone."""
_SKIN_POINTS = [*CHEEKS[0], *CHEEKS[1], 195, 5, 51, 281, 3, 248]
"""The cheeks and the nose, where there is skin whatever the hair and the beard."""
_MORE_SKIN = [187, 411, 207, 427, 206, 426, 147, 376, 203, 423, 216, 436, 9, 168]
"""The lower cheeks, which catch no highlight, and the glabella."""
_AROUND = np.array([(0, 0), (0.04, 0.02), (-0.04, 0.02), (0, -0.04)])


@dataclass(frozen=True, eq=False)
class Head:
    """A face, and the frame sampled on its head grid."""

    face: Face
    source: Array
    """The source on the head grid, RGB."""
    parts: Parts

    def at(self, image: Array, points: Array) -> Array:
        """An image of the head grid at points in head coordinates."""
        return sample_at(image, map_points(TO_GRID, points))

    def probability(self, part: int, points: Array) -> Array:
        """The parser's probability of a class at points in head coordinates."""
        return self.parts.at(self.parts.probabilities[part], map_points(self.face.matrix, points))

    @cached_property
    def skin(self) -> Array:
        """The colour of lit skin, without shadows and highlights."""
        places = self.face.mesh[_SKIN_POINTS + _MORE_SKIN]
        colours = self.at(self.source, (places[:, None] + _AROUND).reshape(-1, 2))
        order = np.argsort(colours @ LUMA, kind="stable")
        # Under a hard side light, the lit side has the skin's colour; otherwise the middle tones have.
        sides = np.median(self.at(self.source, self.face.mesh[CHEEKS]) @ LUMA, axis=1) + 0.01
        hard = ramp(sides.max() / sides.min(), 1.25, 2.2)
        weights = np.maximum(0.25 - abs(np.linspace(0, 1, len(order)) - 0.46 - 0.3 * hard), 0)
        return np.asarray(weights @ colours[order] / weights.sum(), np.float32)

    @cached_property
    def relative(self) -> Array:
        """`opponent_colours` minus those of the skin, which cancels exposure and white balance."""
        return np.asarray(opponent_colours(self.source, _FLOOR) - opponent_colours(self.skin, _FLOOR))

    @cached_property
    def brightness(self) -> Array:
        """The first channel of `relative`."""
        return np.ascontiguousarray(self.relative[..., 0])

    @cached_property
    def grain(self) -> float:
        """Local contrast of the fine detail on the cheeks."""
        texture = fast_blur(np.minimum(abs(self.brightness - fast_blur(self.brightness, 0.8)), 0.06), 1.5)
        cheeks, below_glasses = (
            np.percentile(self.at(texture, self.face.mesh[points]), 40)
            for points in (_SKIN_POINTS, [205, 425, 187, 411, 5, 4, 207, 427])
        )
        return float(min(cheeks, 1.4 * below_glasses))
