"""What each pixel around one head is. Lengths are in head units, and a pair of thresholds is a ramp.

The head's crop is sharp, but expects a neck below every chin, and takes fingers and a neighbour's cheek for
the face. So a neck also needs the matte and the colour, and landmarks overrule the crop.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import IntEnum

import cv2
import numpy as np

from scenivid.imaging.filters import blur_within, gaussian_blur, square_kernel, wide_blur
from scenivid.imaging.geodesic import shorten_distances
from scenivid.imaging.geometry import Array, follow_share, lerp
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception import people_parser as parser
from scenivid.perception.faces.face import CROWN, Face
from scenivid.perception.faces.grid_flow import GridFlow
from scenivid.perception.faces.head import FINE, Head, HeadGrid, measure_difference
from scenivid.perception.hands.edges import FilmedEdges
from scenivid.perception.hands.hand import FINGER_RADIUS, Hand

_OWN_MARGIN = 0.25  # how far a face may reach beyond its mesh
_SCALP = (0, -1.0)  # and above it
_INNER_MARGIN = -0.12  # other skin within this lies in front of the face
_SURE = (0.3, 0.7)  # the probability of that skin
_COVERING_SIGMA = 0.55
_DISPUTED = (0.005, 0.02)
_COVERING = (0.05, 0.1)  # a blur of that skin, and the level at which more skin belongs to it
_ARM_SIGMA = 0.25  # a blur that smooths its outline, and the distance by which that misses the filmed one
_HAND_REACH = 1.0  # by which the landmarks miss a hand's edge, in `FINGER_RADIUS`
_SLIT = 0.4  # half of the widest gap between fingers that is only a crease, in the same
_EXPLAINED = (2.0, 1.2)  # the distance from that edge, in the same, within which other skin is no arm
_HAND_EDGE = (-1.5, 1.5)  # in pixels of the grid
_BARE = (0.15, 0.5)  # the probability of any skin; without it, the landmarks lie behind a sleeve or a cup
_NECK_GAMUT = np.array(
    [2.4, 0.4, 0.28], np.float32
)  # how far a neck differs from the face, in `Head.relative`
_IN_GAMUT = (1.2, 0.7)  # in multiples of that
_AKIN_SIGMA = 0.13  # wider than a strand or a necklace
_AKIN = (0.45, 0.8)
_SECONDED_SIGMA = 0.4  # a blur of the matte, which loses the edges of a neck
_SECONDED = (0.1, 0.3)
_EARS = (1.1, 0.7)  # the y above which the matte is too coarse to have a say
_CROSSED = (0.4, 0.2)  # what may lie between the face and its neck, such as an earring or a deep shadow
_OWN_MOTION = (0.5, 1.5)  # the flow relative to the head, in pixels of the grid, that isn't noise
_SLACK = 0.12  # a change of a label that is only noise


class Label(IntEnum):
    FACE = 0
    """Without glasses."""
    NECK = 1
    """With the ears."""
    HAND = 2
    """With any other skin in front of the face."""
    OTHER_SKIN = 3
    HAIR = 4
    FACIAL_HAIR = 5
    CLOTHES = 6
    """With hats and glasses."""


@dataclass(frozen=True, eq=False)
class LabelMap:
    """Each label's share of the pixels of a head grid, 0..1. What remains is not this person."""

    grid: HeadGrid
    planes: Array
    """Float32, [7, h, w]."""
    matrix: Array
    """`Face.matrix` in the latest frame."""
    has_landmarks: bool = False
    """Whether those of a hand have shaped it."""

    def __getitem__(self, labels: Label | tuple[Label, ...]) -> Array:
        """The share of one label, or of any of several."""
        return np.asarray(
            self.planes[list(labels)].sum(0) if isinstance(labels, tuple) else self.planes[labels]
        )

    def follow(self, head: Head, motion: PlaneMotion | None) -> LabelMap:
        """Carry the map onto the next frame. Most of it moves with the head."""
        previous = self.grid.view.then(self.matrix)
        flow = GridFlow.of(head.view, previous, None if motion is None else motion.flow, head.frame.size)
        if self.grid == head.grid:
            moving = ramp(np.hypot(flow.u, flow.v), *_OWN_MOTION)
            flow = GridFlow(head.view, previous, flow.u * moving, flow.v * moving)
        return LabelMap(head.grid, np.array([flow.fetch(plane) for plane in self.planes]), head.face.matrix)

    def update(self, seen: LabelMap) -> LabelMap:
        """Ignore noise, but follow a large change at once. All labels change together."""
        change = seen.planes - self.planes
        share = follow_share(gaussian_blur(abs(change).max(0), FINE), _SLACK)
        return replace(seen, planes=self.planes + share * change)


def fuse_labels(
    head: Head,
    has_mesh: bool,
    neighbours: Sequence[Face],
    hands: Sequence[Hand],
    skin: Array | None,
    hat: Array,
) -> LabelMap:
    """The map of one frame alone.

    Args:
        neighbours: the other faces that have landmarks.
        skin: that of the whole frame's matte, after the body models have checked it, on the head grid.
            None trusts the crop.
        hat: the result of `Headwear`, on that grid.
    """
    grid = head.grid
    face, bare, hair, facial_hair = map(
        head.plane, (parser.FACE, parser.SKIN, parser.HAIR, parser.FACIAL_HAIR)
    )
    skin = bare if skin is None else skin
    inner = grid.zone(head.face.outline, margin=_INNER_MARGIN) if has_mesh else np.zeros_like(face)
    free = np.ones_like(face)
    if neighbours:
        free -= grid.zone(*(head.to_head(other.points[:, :2]) for other in neighbours)) * (1 - inner)
    own = free
    if has_mesh:
        crown = head.face.mesh[CROWN]
        own = free * grid.zone(head.face.mesh, np.vstack([crown, crown + _SCALP]), margin=_OWN_MARGIN)
    hand, disputed = _find_hands(head, hands, bare, inner, np.maximum(face + bare, skin))
    neck = (bare - hand).clip(0) * free * (1 - disputed) * _confirm_neck(head, bare, skin * (1 - face))
    neck *= _find_attached(face * own + facial_hair, bare, hand, grid)
    behind = 1 - hand
    face = face * own * behind
    rest = (1 - face - neck - hand).clip(0)
    other_skin = np.minimum(skin * (1 - head.plane(parser.FACE)), rest)
    worn = head.plane(parser.CLOTHES, parser.HAT, parser.GLASSES) + hair * hat
    others = behind * np.array([hair * (1 - hat), facial_hair * free, worn])
    planes = np.array([face, neck, hand, other_skin, *others], np.float32)
    return LabelMap(grid, planes, head.face.matrix, bool(hands))


def _confirm_neck(head: Head, bare: Array, matte: Array) -> Array:
    """1 where `bare` skin has about the face's hue, and the coarser `matte` has some nearby."""
    grid = head.grid
    in_gamut = ramp(measure_difference(head.relative, _NECK_GAMUT), *_IN_GAMUT)
    akin = ramp(blur_within(in_gamut, bare + np.float32(1e-3), _AKIN_SIGMA * grid.unit), *_AKIN)
    seconded = ramp(blur_within(matte, bare + np.float32(1e-3), _SECONDED_SIGMA * grid.unit), *_SECONDED)
    return np.asarray(akin * np.maximum(seconded, ramp(grid.points[:, :1, 1], *_EARS)))


def _find_attached(face: Array, bare: Array, hand: Array, grid: HeadGrid) -> Array:
    """1 on the skin that is reached from a face without crossing much else, or a hand above the chin."""
    skin = lerp(bare, ramp(grid.points[:, :1, 1], *_EARS[::-1]), hand)
    distances = np.asarray(_CROSSED[0] * ramp(face, *_SURE[::-1]), np.float32)
    shorten_distances(distances, ramp(face + skin, *_BARE[::-1]) / np.float32(grid.unit), 1.0)
    return ramp(distances, *_CROSSED)


def _find_hands(
    head: Head, hands: Sequence[Hand], bare: Array, inner: Array, any_skin: Array
) -> tuple[Array, Array]:
    """The hands with landmarks, and all `bare` skin around what else lies in front of the `inner` face.

    Also return 1 where skin may continue that, and isn't known to be a neck.
    """
    found = np.zeros_like(bare)
    view = head.view
    corners = np.array([(0, 0), (1, 0), (1, 1), (0, 1)]) * head.frame.size[::-1]
    # Beyond the frame, the crop repeats its border, which looks like an arm.
    unexplained = bare * inner * head.grid.zone(head.to_head(corners))
    edges = FilmedEdges(head)
    for hand in hands:
        radius = FINGER_RADIUS * hand.palm / view.scale
        whole = np.maximum(hand.measure_fingers(view).max(0), hand.measure_palm(view))
        distance = edges.attract(np.maximum(whole, hand.measure_forearm(view)), _HAND_REACH * radius)
        distance = cv.morphologyEx(distance, cv2.MORPH_CLOSE, square_kernel(_SLIT * radius))
        # Only trusted landmarks overrule the crop's face.
        allowed = lerp(bare, any_skin, hand.shown.on * ramp(-whole / radius, *_EXPLAINED))
        found = np.maximum(found, hand.shown.level * ramp(distance, *_HAND_EDGE) * ramp(allowed, *_BARE))
        unexplained *= 1 - hand.shown.level * ramp(-distance / radius, *_EXPLAINED)
    covering = wide_blur(ramp(unexplained, *_SURE), _COVERING_SIGMA * head.grid.unit)
    if covering.max() > _COVERING[0]:
        sigma = _ARM_SIGMA * head.grid.unit
        # Near its edge, a blurred shape rises by 1 / (σ √(2π)) in each pixel.
        distance = (gaussian_blur(bare * ramp(covering, *_COVERING), sigma) - 0.5) * (
            sigma * math.sqrt(math.tau)
        )
        found = np.maximum(found, ramp(edges.attract(distance, sigma), *_HAND_EDGE) * ramp(any_skin, *_BARE))
    return found, ramp(covering, *_DISPUTED)
