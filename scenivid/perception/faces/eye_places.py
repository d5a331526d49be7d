"""Where the eyes and brows are drawn: on the mesh or, as in profile, where the parser and the votes agree.

Lengths are in head units.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.geometry import Array, curve, follow, invert, lerp, map_points
from scenivid.imaging.ramps import ramp
from scenivid.imaging.trees import map_leaves
from scenivid.perception.faces.face import EYE_CORNERS, OUTWARDS, Face
from scenivid.perception.faces.head import COARSE_GRID, FINE, Head
from scenivid.perception.people_parser import (
    BROW,
    EYE,
    FACE,
    FACIAL_HAIR,
    GLASSES,
    HAIR,
    HAT,
    MOUTH,
    SHUT_EYE,
    SKIN,
)

# Windows, as the radii of ellipses.
_OWN_EYES = (1.6, 1.3)  # around the middle of the face; beyond it, an eye is a neighbour's
_ONE_EYE = (0.36, 0.26)
_OTHER_EYE = (1.5, 0.55)  # around the first
_ONE_BROW = (0.5, 0.26)
_SKULL = (2.6, 1.0)
_WINDOW_EDGE = (1.1, 0.9)  # in those radii
_HEIGHT_SIGMA = 0.35  # how far an eye lies above or below its expected place; a brow can pass for one
_APART = 1.4  # the least distance between two eyes, in radii of one

_EYE_OFFSET = (0, -0.33)  # from the middle of the face
_BROW_OFFSET = (0, -0.33)  # from the eye, if the parser sees no brow
_AHEAD = (-0.14, -0.06)  # a ramp of the eye's offset from the face, times that of the face from the skull
_SURROUNDINGS = 0.12  # a blur
_IN_FACE = (0.1, 0.4)  # a ramp of the probability of the face there, minus that of other skin
_BROW_ARCH = curve([(-1, 0.0), (-0.5, -0.03), (0, -0.04), (0.5, -0.02), (1, 0.04)])  # x is in half lengths
_BROW_LENGTH = 0.75  # half of it, in widths of the eye
_EYE_SIZE = 0.44  # the mean of `Face.eye_widths`
_EYE_WIDTHS = (0.22, 0.46)  # in full profile, and from the front
_WIDTH_PER_SIGMA = 3.4
_YAW_PER_OFFSET = 1.2  # radians for each unit by which the eyes lie beside the middle of the skull
_PROFILE_YAW = 1.0  # as the mesh would give it
_SINGLE_EYE_GAIN = 1.5  # a factor of the yaw if the other eye is out of sight
_PERSISTENCE = 0.6  # the share of its last yaw that is then added, so that the eye stays on its side
_MESH_SHARE = 0.5  # the same for the yaw of the lost mesh, which still knows the direction
_SECOND_EYE = 0.35  # the least ratio of a second eye's probability to that of the first
_SECOND_EYE_STAYS = 0.15  # the same once it is drawn

_SEEN = (0.04, 0.2)  # the probability at which an eye is given up, and that at which it is taken up
_AROUND_EYE = (0.4, 0.35)  # a window that holds no mouth
_LIPS = (0.15, 0.35)  # a ramp of the parser's probability of one there
_LOW = (-0.15, -0.03)  # a ramp of an eye's offset below the middle of the face
_NEAR_CHIN = (1.45, 1.2)  # and of the height of the face below it, which is usually 1.9
_CHIN_REACH = 0.8  # to either side of the eye

_SLACK = 0.02  # a change that is only noise
_LEAP = (0.1, 0.25)  # a ramp to one that is followed at once, since an eye must never lie beside its place
_RATE = 0.5  # the weight of a new frame


@dataclass(frozen=True, eq=False)
class EyePlaces:
    """Both eyes in head coordinates, the one on the image's left first."""

    centres: Array
    """[2, 2]."""
    widths: Array
    """As they appear, [2]."""
    size: float
    """Their width without foreshortening."""
    brows: Array
    """As `Face.brows`."""
    yaw: float

    @classmethod
    def on_mesh(cls, face: Face) -> EyePlaces:
        corners = face.mesh[EYE_CORNERS]
        return cls(
            corners.mean(1), np.ptp(corners[..., 0], axis=1), face.eye_widths.mean(), face.brows, face.yaw
        )

    def slip(self, matrix: Array | None) -> EyePlaces:
        """The same places after a `FaceTrack.slip`."""
        if matrix is None:
            return self
        to_new = invert(matrix)
        return replace(self, centres=map_points(to_new, self.centres), brows=map_points(to_new, self.brows))

    def approach(self, seen: EyePlaces, share: float) -> EyePlaces:
        """Move at least a share of the way to other places, and ignore what is only noise."""
        share = max(share, ramp(abs(seen.centres - self.centres).max(), *_LEAP))
        return map_leaves(
            lambda old, new: lerp(lerp(old, follow(old, new, _SLACK), _RATE), new, share), self, seen
        )

    def take(self, other: EyePlaces, sides: Array) -> EyePlaces:
        """Replace the eyes for which `sides`, [2], is true."""
        return replace(
            self,
            centres=np.where(sides[:, None], other.centres, self.centres),
            widths=np.where(sides, other.widths, self.widths),
            brows=np.where(sides[:, None, None], other.brows, self.brows),
        )


@dataclass(frozen=True, eq=False)
class ParsedEyes:
    """The eyes that the parser sees in a head."""

    places: EyePlaces
    probabilities: Array
    """That each eye shows, times its votes and the plausibility of its place, [2]."""
    shut: float
    """The probability that they are closed."""

    @property
    def ratings(self) -> Array:
        """The evidence for each eye, as a `Fader` takes it, [2]."""
        return ramp(self.probabilities, *_SEEN)


def find_eyes(head: Head, votes: Array, last: EyePlaces | None, had_both: bool) -> ParsedEyes:
    """Take the parser's two most certain eyes that have votes. A single one is the near eye of a profile.

    Args:
        votes: as in `eye_votes.py`.
        last: the eyes of the previous frame, if any were drawn.
        had_both: whether both were.
    """
    head = replace(head, grid=COARSE_GRID)
    middle = head.probes.mean(0)
    facial = head.plane(FACE, GLASSES, FACIAL_HAIR)
    face_x, skull_x = (
        head.grid.measure_blob(one * _window(middle, _SKULL), middle)[0][0]
        for one in (facial, facial + head.plane(SKIN, HAIR, HAT))
    )
    # What looks like an eye at the back of a profile, or amid other skin, is an ear.
    ahead = ramp((head.grid.points[:1, :, 0] - face_x) * (face_x - skull_x), *_AHEAD)
    in_face = ramp(gaussian_blur(facial - head.plane(SKIN), _SURROUNDINGS * head.grid.unit), *_IN_FACE)
    eyes = head.plane(EYE)
    plane = gaussian_blur(eyes, FINE) * in_face * _window(middle + _EYE_OFFSET, _OWN_EYES) * ahead
    expected_y = np.mean(
        [middle[1] + _EYE_OFFSET[1], *([last.centres[int(last.yaw < 0), 1]] if last else [])]
    )
    agreed = plane * votes
    first = _find_peak(
        agreed * np.exp(-0.5 * ((head.grid.points[:, :1, 1] - expected_y) / _HEIGHT_SIGMA) ** 2)
    )
    beside = _window(first, _OTHER_EYE) * (1 - _window(first, np.multiply(_ONE_EYE, _APART)))
    blobs = [plane * _window(first, _ONE_EYE)]
    if (agreed * beside).max() > (_SECOND_EYE_STAYS if had_both else _SECOND_EYE) * agreed.max():
        blobs.append(plane * beside * _window(_find_peak(agreed * beside), _ONE_EYE))
    blobs.sort(key=lambda blob: _find_peak(blob)[0])
    centres, spreads = np.swapaxes([head.grid.measure_blob(blob**2, middle) for blob in blobs], 0, 1)

    yaw = _YAW_PER_OFFSET * (centres[:, 0].mean() - skull_x)
    probabilities = np.array([(blob * votes).max() for blob in blobs])
    probabilities *= [_rate_place(head, facial, centre) for centre in centres]
    if len(blobs) == 1:
        yaw = _SINGLE_EYE_GAIN * yaw + _PERSISTENCE * (last.yaw if last else 0) + _MESH_SHARE * head.face.yaw
        probabilities = probabilities * (yaw >= 0, yaw < 0)
        centres, spreads = centres.repeat(2, 0), spreads.repeat(2, 0)
    yaw = float(np.clip(yaw, -_PROFILE_YAW, _PROFILE_YAW))

    widths = (_WIDTH_PER_SIGMA * spreads[:, 0]).clip(*_EYE_WIDTHS)
    hairs = head.plane(BROW)
    brows = [
        head.grid.measure_blob(hairs * _window(usual, _ONE_BROW), usual)[0]
        + _BROW_ARCH * (outwards * _BROW_LENGTH * width, 1)
        for usual, width, outwards in zip(centres + _BROW_OFFSET, widths, OUTWARDS, strict=True)
    ]
    weights = np.sum(blobs, 0)
    shut = (weights * head.plane(SHUT_EYE)).sum() / ((weights * eyes).sum() + 1e-6)
    return ParsedEyes(EyePlaces(centres, widths, _EYE_SIZE, np.array(brows), yaw), probabilities, float(shut))


def _rate_place(head: Head, facial: Array, centre: Array) -> float:
    """1 where the head can have an eye, and 0 where it has its mouth.

    If hair hides the eyes of a profile, the parser and BlazeFace both take the cheek for a forehead and the
    corner of a smile for an eye. Being low proves nothing alone, since the track may have slipped, and
    neither does a short face, whose chin may be covered.
    """
    lips = (head.plane(MOUTH) * _window(centre, _AROUND_EYE)).max()
    x, y = np.moveaxis(head.grid.points - centre, 2, 0)
    below = (facial * (abs(x) < _CHIN_REACH) * (y > 0)).max(1).sum() / head.grid.unit
    too_low = ramp(centre[1] - head.probes[:, 1].mean(), *_LOW) * ramp(below, *_NEAR_CHIN)
    return float(1 - max(ramp(lips, *_LIPS), too_low))


def _window(centre: Array, radii: Array | tuple[float, float]) -> Array:
    return ramp(COARSE_GRID.distances(centre, radii), *_WINDOW_EDGE)


def _find_peak(plane: Array) -> Array:
    return np.asarray(COARSE_GRID.points.reshape(-1, 2)[plane.argmax()])
