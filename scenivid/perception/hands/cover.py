"""What hands and arms cover of a head grid. Lengths are in head units, and a pair of thresholds is a ramp."""

from __future__ import annotations

import math
from collections.abc import Sequence

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel, wide_blur
from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.head import Head
from scenivid.perception.hands.edges import FilmedEdges
from scenivid.perception.hands.hand import FINGER_RADIUS, Hand

_EDGE = (-1.5, 1.5)  # in pixels of the grid
BARE = (0.15, 0.5)  # the probability of skin; without it, the landmarks lie behind a sleeve or a cup
SURE = (0.3, 0.7)  # the probability from which skin is a face, or lies in front of one

# Hands with landmarks, in `FINGER_RADIUS`.
_REACH = 1.0  # by which they miss the filmed edge
_SLIT = 0.4  # half of the widest gap between fingers that is only a crease
_EXPLAINED = (2.0, 1.2)  # the distance from that edge within which more skin is no arm

# Other skin in front of a face.
_BORDER = 0.4  # of the frame, whose repetition in the crop looks like an arm
_SPREAD_SIGMA = 0.55
_CONTINUED = (0.1, 0.16)  # a blur of it, and the level at which more skin belongs to it
_DISPUTED = (0.02, 0.05)  # the level at which more skin may
_ARM_SIGMA = 0.25  # a blur that smooths its outline, and the distance by which that misses the filmed one


def find_hands(
    head: Head, hands: Sequence[Hand], bare: Array, inner: Array, any_skin: Array
) -> tuple[Array, Array]:
    """1 on hands and arms, and 1 where other skin may continue an arm and isn't known to be a neck.

    Args:
        bare, any_skin: the probability of skin without faces, and with them.
        inner: 1 where such skin lies in front of the face.
    """
    found = np.zeros_like(bare)
    corners = np.array([(0, 0), (1, 0), (1, 1), (0, 1)]) * head.frame.size[::-1]
    unexplained = bare * inner * head.grid.zone(head.to_head(corners), margin=-_BORDER)
    edges = FilmedEdges(head)
    for hand in hands:
        radius = FINGER_RADIUS * hand.palm / head.view.scale
        whole = np.maximum(hand.measure_fingers(head.view).max(0), hand.measure_palm(head.view))
        distance = edges.attract(np.maximum(whole, hand.measure_forearm(head.view)), _REACH * radius)
        distance = cv.morphologyEx(distance, cv2.MORPH_CLOSE, square_kernel(_SLIT * radius))
        # Only trusted landmarks overrule the crop's face.
        allowed = lerp(bare, any_skin, hand.shown.on * ramp(-whole / radius, *_EXPLAINED))
        found = np.maximum(found, hand.shown.level * ramp(distance, *_EDGE) * ramp(allowed, *BARE))
        unexplained *= 1 - hand.shown.level * ramp(-distance / radius, *_EXPLAINED)
    spread = wide_blur(ramp(unexplained, *SURE), _SPREAD_SIGMA * head.grid.unit)
    if spread.max() > _CONTINUED[0]:
        sigma = _ARM_SIGMA * head.grid.unit
        arm = gaussian_blur(bare * ramp(spread, *_CONTINUED), sigma)
        distance = (arm - 0.5) * (sigma * math.sqrt(math.tau))  # a blurred edge has the slope 1 / (σ √(2π))
        found = np.maximum(found, ramp(edges.attract(distance, sigma), *_EDGE) * ramp(bare, *BARE))
    return found, ramp(spread, *_DISPUTED)
