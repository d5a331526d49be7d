"""What each pixel around one head is. Lengths are in head units, and a pair of thresholds is a ramp.

The head's crop is sharp, but expects a neck below every chin, and takes fingers and a neighbour's cheek for
the face. So a neck also needs the matte, and landmarks overrule the crop.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import IntEnum

import numpy as np

from scenivid.imaging.filters import blur_within, gaussian_blur
from scenivid.imaging.geodesic import shorten_distances
from scenivid.imaging.geometry import Array, follow_share, lerp
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception import people_parser as parser
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.grid_flow import GridFlow
from scenivid.perception.faces.head import FINE, Head, HeadGrid
from scenivid.perception.faces.neighbours import find_own_zone
from scenivid.perception.faces.skin_colour import rate_skin_colour
from scenivid.perception.hands.cover import BARE, SURE, find_hands
from scenivid.perception.hands.hand import Hand

_INNER_MARGIN = -0.12  # other skin within this lies in front of the face
_AKIN_SIGMA = 0.13  # wider than a strand or a necklace
_AKIN = (0.45, 0.8)
_MATTE_SIGMA = 0.4  # a blur of the matte, which loses the edges of a neck
_SOME_MATTE = (0.1, 0.3)
_FULL_MATTE = (0.4, 0.6)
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
    HAIR = 3
    FACIAL_HAIR = 4
    GLASSES = 5
    HAT = 6
    BACKGROUND = 7
    # The features lie on the regions above. They are faint, and change quickly, so they aren't steadied.
    EYE = 8
    BROW = 9
    MOUTH = 10
    """As `Head.mouth`."""
    BEARD = 11
    """As `Head.beard`."""
    OWN_SKIN = 12
    """The face and the neck, where they have the colour that the face has in this frame's light."""


_REGIONS = slice(Label.EYE)


@dataclass(frozen=True, eq=False)
class LabelMap:
    """Each label's share of the pixels of a head grid, 0..1."""

    grid: HeadGrid
    planes: Array
    """Float32, one for each `Label`."""
    matrix: Array
    """`Face.matrix` in the latest frame."""
    has_landmarks: bool = False
    """Whether those of a hand have shaped it."""

    def __getitem__(self, labels: Label | tuple[Label, ...]) -> Array:
        """The share of one label, or of any of several."""
        return np.asarray(self.planes[labels] if isinstance(labels, Label) else self.planes[[*labels]].sum(0))

    @property
    def whole_face(self) -> Array:
        """The face with its glasses and its beard, where nothing covers it."""
        return self[Label.FACE, Label.FACIAL_HAIR, Label.GLASSES]

    def follow(self, head: Head, motion: PlaneMotion | None) -> LabelMap:
        """Carry the regions onto the next frame, for `update`. Most of them move with the head."""
        previous = self.grid.view.then(self.matrix)
        flow = GridFlow.of(head.view, previous, None if motion is None else motion.flow, head.frame.size)
        if self.grid == head.grid:
            moving = ramp(np.hypot(flow.u, flow.v), *_OWN_MOTION)
            flow = GridFlow(head.view, previous, flow.u * moving, flow.v * moving)
        regions = np.array([flow.fetch(plane) for plane in self.planes[_REGIONS]])
        return LabelMap(head.grid, regions, head.face.matrix)

    def update(self, seen: LabelMap) -> LabelMap:
        """Ignore noise, but follow a large change at once. All regions change together."""
        change = seen.planes[_REGIONS] - self.planes[_REGIONS]
        share = follow_share(gaussian_blur(abs(change).max(0), FINE), _SLACK)
        planes = seen.planes.copy()
        planes[_REGIONS] = self.planes[_REGIONS] + share * change
        return replace(seen, planes=planes)


def fuse_labels(
    head: Head,
    has_mesh: bool,
    neighbours: Sequence[Face],
    hands: Sequence[Hand],
    skin: Array | None,
    hat: Array,
    no_skin: Array | float = 0.0,
) -> LabelMap:
    """The map of one frame alone.

    Args:
        neighbours: the other faces that have landmarks.
        skin: that of the whole frame's matte, on the head grid. None trusts the crop.
        hat: the result of `Headwear`, on that grid.
        no_skin: where the scene model denies skin, on that grid. It has no say within the face.
    """
    grid = head.grid
    facial = head.plane(parser.FACE)
    bare = head.plane(parser.SKIN) * (1 - no_skin)
    hair, facial_hair = map(head.plane, (parser.HAIR, parser.FACIAL_HAIR))
    skin = bare if skin is None else skin
    inner = grid.zone(head.face.outline, margin=_INNER_MARGIN) if has_mesh else np.zeros_like(bare)
    free = np.ones_like(bare)
    if neighbours:
        free -= grid.zone(*(head.to_head(other.points[:, :2]) for other in neighbours)) * (1 - inner)
    own = free * find_own_zone(head) if has_mesh else free
    hand, disputed = find_hands(head, hands, bare, inner, np.maximum(facial + bare, skin))
    in_gamut = rate_skin_colour(head)
    neck = (bare - hand).clip(0) * free * (1 - disputed)
    neck *= _confirm_neck(grid, in_gamut, bare, skin * (1 - facial))
    neck *= _find_attached(facial * own + facial_hair, bare, hand, grid)
    behind_hands = {
        Label.FACE: facial * own,
        Label.HAIR: hair * (1 - hat),
        Label.FACIAL_HAIR: facial_hair * free,
        Label.GLASSES: head.plane(parser.GLASSES),
        Label.HAT: head.plane(parser.HAT) + hair * hat,
        Label.BACKGROUND: head.plane(parser.BACKGROUND),
        Label.EYE: head.plane(parser.EYE),
        Label.BROW: head.plane(parser.BROW),
        Label.MOUTH: head.mouth,
        Label.BEARD: head.beard,
        Label.OWN_SKIN: (facial * own + neck) * in_gamut * (1 - head.mouth),
    }
    planes = np.empty((len(Label), *hand.shape), np.float32)
    planes[Label.NECK], planes[Label.HAND] = neck, hand
    uncovered = 1 - hand
    for label, plane in behind_hands.items():
        planes[label] = plane * uncovered
    return LabelMap(grid, planes, head.face.matrix, bool(hands))


def _confirm_neck(grid: HeadGrid, in_gamut: Array, bare: Array, matte: Array) -> Array:
    """1 where the coarser `matte` agrees with `bare` skin, or has some nearby in about the face's hue."""
    akin = ramp(blur_within(in_gamut, bare + np.float32(1e-3), _AKIN_SIGMA * grid.unit), *_AKIN)
    nearby = blur_within(matte, bare + np.float32(1e-3), _MATTE_SIGMA * grid.unit)
    possible = np.maximum(ramp(nearby, *_SOME_MATTE), ramp(grid.points[:, :1, 1], *_EARS))
    return np.asarray(np.maximum(akin * possible, ramp(nearby, *_FULL_MATTE)))


def _find_attached(face: Array, bare: Array, hand: Array, grid: HeadGrid) -> Array:
    """1 on the skin that is reached from a face without crossing much else, or a hand above the chin."""
    skin = lerp(bare, ramp(grid.points[:, :1, 1], *_EARS[::-1]), hand)
    distances = np.asarray(_CROSSED[0] * ramp(face, *SURE[::-1]), np.float32)
    shorten_distances(distances, ramp(face + skin, *BARE[::-1]) / np.float32(grid.unit), 1.0)
    return ramp(distances, *_CROSSED)
