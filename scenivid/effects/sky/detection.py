"""Finds the sky in one image, with the built-in networks."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import smoothstep
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.perception.people_parser import BACKGROUND, people_parser
from scenivid.perception.sky import SkySegmenter, has_sky

_HINT = 0.1
"""Probability that some pixel must reach before the sky is looked for behind people."""
_SCENERY = np.array([0.15, 0.2, 0.1], np.float32)
"""The colour of dark foliage, with which people are hidden from the segmenter."""


def detect_sky(network: SkySegmenter, rgb: Plane) -> tuple[Plane, bool]:
    """The probability of sky in an image, [h, w, 3], at any size, and whether there surely is one."""
    probability = network(rgb)
    if has_sky(probability) or probability.max() < _HINT:
        return probability, has_sky(probability)
    # The segmenter takes whatever is behind a close-up for a wall, so it is asked again without the person.
    person = 1 - resize(people_parser()(resize(rgb, (256, 256)))[BACKGROUND], rgb.shape[:2])
    if person.mean() < 0.12:
        return probability, False
    second = network(rgb + smoothstep(person, 0.2, 0.6)[..., None] * (_SCENERY - rgb))
    second = resize(np.minimum(1.2 * second, 1), person.shape)
    # Unlike a lake, a sky reaches the top. Unlike a wall, it ends above some scenery and is lighter.
    regions = cv.connectedComponents((second > 0.4).view(np.uint8))[1]
    second *= cv.dilate(np.isin(regions, regions[0][regions[0] > 0]).view(np.uint8), None, iterations=2)
    scenery, luma = (1 - person) * (1 - second), luma_of(rgb)
    is_above = second[-len(second) // 3 :].mean() < 0.02 and scenery.mean() > 0.25 * second.mean()
    if not (has_sky(second) and is_above):
        return probability, False
    is_lighter = np.average(luma, weights=second) > 1.1 * np.average(luma, weights=scenery)
    return (second, True) if is_lighter else (probability, False)
