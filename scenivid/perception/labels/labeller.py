"""Fuses the heads' crops, the matte, the scene map and the hands, once for each frame."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, invert, sample_at, warp_affine
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head, map_to_crop, regrid
from scenivid.perception.faces.headwear import HEADWEAR_VIEW
from scenivid.perception.faces.observation import Observation
from scenivid.perception.hands.hand import Hand
from scenivid.perception.hands.tracking import HandTracker
from scenivid.perception.labels.label_map import Label, LabelMap, fuse_labels
from scenivid.perception.matte import Matte
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import FACE, SKIN
from scenivid.perception.people_tracker import People
from scenivid.perception.scene_model import SceneClass

_SEARCH_S = 0.15
"""Time between two searches for palms."""
_MOST_SEARCHED = 3
"""The largest faces near which hands are looked for, which bounds the time for a crowd."""
_HIDDEN = (0.2, 0.8)
"""The share of a hand's landmarks that lie on a thing which hides it. With more, the hand is that thing."""
_CERTAIN = (0.6, 0.95)
"""A ramp of a label's share. The matte's own borders stay, since they follow every frame."""


@dataclass(frozen=True, eq=False)
class Labels:
    """The labels of a shot after a frame. The default is the state before its first."""

    maps: Mapping[int, LabelMap] = field(default_factory=dict)
    """By the number of each person's track."""
    hands: tuple[Hand, ...] = ()
    unsearched_s: float = _SEARCH_S
    """Since the last search for palms."""


@dataclass(frozen=True, eq=False)
class Labeller:
    """Runs the models of hands. It has no state."""

    hand_models: PeopleModels | None = None
    """None finds hands only as skin in front of a face."""

    def label(
        self,
        before: Labels,
        people: People,
        source: Canvas,
        matte: Matte | None,
        motion: PlaneMotion | None,
        things: Plane | None = None,
    ) -> tuple[Labels, Matte | None]:
        """The labels after one more frame, which has square pixels, and its matte with them.

        `things` is the matte of what the user has selected, at any size.
        """
        heads = {seen.track.number: people.head(seen.track.number, source) for _, seen in people.with_faces}
        labels = self._track_hands(before, people, heads, source, matte, motion)
        hands = [one for one in labels.hands if things is None or not _is_behind(one, things, source.size)]
        maps = {
            number: _update_map(before, hands, people, number, head, matte, motion)
            for number, head in heads.items()
        }
        return replace(labels, maps=maps), matte and _paste_maps(matte, people, maps, source.size)

    def _track_hands(
        self,
        labels: Labels,
        people: People,
        heads: Mapping[int, Head],
        source: Canvas,
        matte: Matte | None,
        motion: PlaneMotion | None,
    ) -> Labels:
        if self.hand_models is None:
            return labels
        large = [head for number, head in heads.items() if people.faces[number].track.precise.on]
        large = large[:_MOST_SEARCHED]

        def skin_at(points: Array) -> Array:
            nearest = min(large, key=lambda head: float(np.linalg.norm(head.face.centre - points.mean(0))))
            skin, face = (nearest.probability(part, nearest.to_head(points)) for part in (SKIN, FACE))
            if matte is None:
                return skin
            pixels = (points + 0.5) * np.divide(matte.size, source.size)[::-1] - 0.5
            return np.asarray(np.maximum(skin, sample_at(matte.skin, pixels) - face))

        tracker = HandTracker(self.hand_models, source, [head.face for head in large], skin_at, people.step)
        unsearched_s = labels.unsearched_s + people.elapsed_s
        is_due = unsearched_s >= _SEARCH_S
        hands = tracker.follow(labels.hands, motion)
        if is_due:
            hands = tracker.search(hands)
        return replace(labels, hands=tuple(hands), unsearched_s=0.0 if is_due else unsearched_s)


def _is_behind(hand: Hand, things: Plane, size: tuple[int, int]) -> bool:
    """Whether a thing hides so much of a hand that its fingers are guessed, and may land on a cheek."""
    pixels = (hand.points[:, :2] + 0.5) * np.divide(things.shape, size)[::-1] - 0.5
    return bool(_HIDDEN[0] < sample_at(things, pixels).mean() < _HIDDEN[1])


def _update_map(
    before: Labels,
    hands: Sequence[Hand],
    people: People,
    number: int,
    head: Head,
    matte: Matte | None,
    motion: PlaneMotion | None,
) -> LabelMap:
    """A map moves with its head until there is a new crop, or a hand."""
    seen = people.faces[number]
    previous = before.maps.get(number)
    hands = [hand for hand in hands if hand.touches(head)]
    is_new = seen.track.needs_parsing or seen.track.slip is not None
    if previous and previous.grid == head.grid and not (is_new or hands or previous.has_landmarks):
        return replace(previous, matrix=head.face.matrix)
    grid = head.grid.view
    skin = None
    no_skin: Plane | float = 0.0
    hat = np.zeros(grid.size, np.float32)
    if matte is not None:
        to_matte = invert(map_to_crop(head.face, grid, head.frame.size, matte.size))
        skin = warp_affine(matte.skin, to_matte, grid.size)
        no_skin = _deny_skin(matte, head.face, grid, head.frame.size)
    if seen.headwear:
        hat = regrid(seen.headwear.covered, HEADWEAR_VIEW, grid, np.eye(2, 3))
    neighbours = [one.track.face for one in people.faces.values() if one is not seen and one.track.has_mesh]
    fused = fuse_labels(head, seen.visibility.mesh.on, neighbours, hands, skin, hat, no_skin)
    return previous.follow(head, motion).update(fused) if previous else fused


def _deny_skin(matte: Matte, face: Face, crop: View, size: tuple[int, int]) -> Plane | float:
    """1 where the scene model sees no skin in a head's crop. `size` is that of the tracked frame."""
    if matte.scene is None:
        return 0.0
    denied = matte.scene.denied[SceneClass.SKIN]
    return warp_affine(denied, invert(map_to_crop(face, crop, size, denied.shape)), crop.size)


def _paste_maps(matte: Matte, people: People, maps: Mapping[int, LabelMap], size: tuple[int, int]) -> Matte:
    """The matte with the skin of each map, and with no hair on that or on a hat."""
    skin, hats = np.zeros((2, *matte.size), np.float32)
    for person, seen in people.with_faces:
        labels, worn = maps[seen.track.number], person.accessories
        lenses = labels[Label.GLASSES] * (worn.glasses.level - worn.dark_lenses.level)  # skin shows through
        # The shape of a hand includes what it holds.
        hands = labels[Label.HAND] * (1 - _deny_skin(matte, seen.track.face, labels.grid.view, size))
        own = ramp(labels[Label.FACE, Label.NECK] + lenses + hands, *_CERTAIN)
        paste_crop(skin, own, seen, labels.grid.view, size)
        if seen.headwear:
            paste_crop(hats, seen.headwear.covered, seen, HEADWEAR_VIEW, size)
    subjects, everyone, all_skin = (
        np.maximum(one, skin) for one in (matte.subjects, matte.people, matte.skin)
    )
    hair = np.minimum(matte.hair, 1 - np.maximum(skin, hats))
    return replace(matte, subjects=subjects, people=everyone, skin=all_skin, hair=hair)


def paste_crop(mask: Plane, plane: Array, seen: Observation, crop: View, size: tuple[int, int]) -> None:
    """Raise a mask of the frame to a plane of a head's crop. `size` is that of the tracked frame."""
    plane = np.pad(seen.visibility.skin.level * plane[1:-1, 1:-1], 1)
    to_plane = map_to_crop(seen.track.face, crop, size, mask.shape)
    np.maximum(mask, warp_affine(plane, to_plane, mask.shape, cv2.BORDER_CONSTANT), out=mask)
