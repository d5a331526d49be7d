"""A face's landmarks, and the head coordinates in which it is measured and drawn.

Head coordinates have their origin between the eyes, x along the line of the eyes and y towards the chin.
Their unit is about the distance between the pupils of that face seen from the front. Pairs of indices list
the feature on the image's left first.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.imaging.geometry import Array, curve, invert, map_points, rotation
from scenivid.imaging.ramps import ramp

OUTWARDS = (-1, 1)
"""For each half of the face, the direction along x that leads away from the nose."""

# Indices into MediaPipe's face mesh.
JAW = [234, 93, 132, 58, 172, 136, 150, 149, 176, 148, 152, 377, 400, 378, 379, 365, 397, 288, 361, 323, 454]
CROWN = [356, 389, 251, 284, 332, 297, 338, 10, 109, 67, 103, 54, 21, 162, 127]
OVAL = JAW + CROWN
EYE_CORNERS = [[33, 133], [263, 362]]
"""The outer and the inner corner of each eye."""
EYE_RINGS = [
    [33, 7, 163, 144, 145, 153, 154, 155, 133, 246, 161, 160, 159, 158, 157, 173],
    [263, 249, 390, 373, 374, 380, 381, 382, 362, 466, 388, 387, 386, 385, 384, 398],
]
"""The mesh points around each eye, in the order of `Face.eyes`."""
BROW_TOPS = [[107, 66, 105, 63, 70], [336, 296, 334, 293, 300]]
BROW_BOTTOMS = [[55, 65, 52, 53, 46], [285, 295, 282, 283, 276]]
MOUTH_TOP = [78, 191, 80, 81, 82, 13, 312, 311, 310, 415, 308]
MOUTH_BOTTOM = [78, 95, 88, 178, 87, 14, 317, 402, 318, 324, 308]
LIP_TOP = [61, 185, 40, 39, 37, 0, 267, 269, 270, 409, 291]
LIP_BOTTOM = [61, 146, 91, 181, 84, 17, 314, 405, 321, 375, 291]
LIPS = LIP_TOP + LIP_BOTTOM
BROWS = np.hstack([BROW_TOPS, BROW_BOTTOMS])
CHEEKS = [
    [117, 118, 119, 100, 101, 50, 36, 205, 123, 142],
    [346, 347, 348, 329, 330, 280, 266, 425, 352, 371],
]

_SILHOUETTES = [[156, 143, 116, 123, 147, 192, 135, 169, 170], [383, 372, 345, 352, 376, 416, 364, 394, 395]]
_SPANS = 3.68  # the distance across the eyes plus that across the ears, in head units
_CHEEK_MARGIN = 0.02  # how far the cheek bulges beyond a silhouette's points

# Least-squares fits to MediaPipe's blendshapes, which therefore needn't be computed.
_SMILE_WEIGHTS = (1.54, 1.03, 1.86, 1.15, 0.28)  # of the terms in `Face.smile`
_SMILE = (0.63, 1.3)  # their sum at rest and in a broad smile
_BROW_PITCH = 0.15  # head units by which the brows seem to rise for each radian of pitch
_GRIN = 0.2  # a wider gap between the lips is a dropped jaw, not a broader smile


@dataclass(frozen=True, eq=False)
class Face:
    """One face in one frame."""

    points: Array
    """The mesh, [468, 3], in pixels of the frame; z grows away from the camera."""
    eyes: Array
    """Eyelids and iris of each eye as `PeopleModels.eye` orders them, [2, 17, 2], in pixels of the frame."""

    @cached_property
    def axes(self) -> Array:
        """Unit vectors of the head in the frame's space as rows: right, down and backwards."""
        right = (self.points[[263, 362, 454, 356]] - self.points[[33, 133, 234, 127]]).sum(0)
        down = self.points[[2, 164, 98, 327]].sum(0) - self.points[[10, 151, 109, 338]].sum(0)
        right = right / np.linalg.norm(right)
        down = down - right * (down @ right)
        down = down / np.linalg.norm(down)
        return np.array([right, down, np.cross(right, down)])

    @cached_property
    def unit(self) -> float:
        """Pixels per unit of head coordinates."""
        spans = np.linalg.norm(self.points[[263, 454]] - self.points[[33, 234]], axis=1)
        return float(spans.sum() / _SPANS)

    @cached_property
    def roll(self) -> float:
        """Rotation in the image plane, in radians."""
        return float(np.arctan2(self.axes[0, 1], self.axes[0, 0]))

    @cached_property
    def yaw(self) -> float:
        """Rotation towards the image's right, in radians."""
        return float(np.arcsin(self.axes[0, 2]))

    @property
    def pitch(self) -> float:
        """Rotation downwards, in radians."""
        return float(np.arcsin(self.axes[1, 2]))

    @property
    def near_side(self) -> int:
        """The index, in a pair, of the half of the face that is turned towards the camera."""
        return 1 if self.yaw < 0 else 0

    @cached_property
    def matrix(self) -> Array:
        """Affine map from head coordinates to the frame."""
        origin = self.points[np.ravel(EYE_CORNERS), :2].mean(0)
        return np.column_stack([rotation(self.roll) * self.unit, origin])

    @cached_property
    def mesh(self) -> Array:
        """The mesh in head coordinates, [468, 2]."""
        return map_points(invert(self.matrix), self.points[:, :2])

    @cached_property
    def outline(self) -> Array:
        """`OVAL` in head coordinates. In a turn, the far cheek's silhouette replaces the part behind it."""
        oval = self.mesh[OVAL]
        for edge, cheek, outwards in zip((slice(0, 8), slice(13, 21)), _SILHOUETTES, OUTWARDS, strict=True):
            order = self.mesh[cheek][np.argsort(self.mesh[cheek, 1])]
            reach = np.interp(oval[edge, 1], order[:, 1], order[:, 0] * outwards, right=-9)
            oval[edge, 0] = outwards * np.maximum(oval[edge, 0] * outwards, reach + _CHEEK_MARGIN)
        return oval

    @cached_property
    def jaw(self) -> Array:
        """A smooth curve along `outline` from one earlobe to the other."""
        return curve(self.outline[2 : len(JAW) - 2])

    @cached_property
    def contour(self) -> Array:
        """The same with the cheeks, up to the height of the eyes."""
        return curve(self.outline[: len(JAW)])

    @cached_property
    def lids(self) -> Array:
        """`eyes` in head coordinates."""
        return map_points(invert(self.matrix), self.eyes)

    @cached_property
    def brows(self) -> Array:
        """The middle line of each brow from the nose outwards, in head coordinates, [2, n, 2]."""
        return np.array([curve(one) for one in (self.mesh[BROW_TOPS] + self.mesh[BROW_BOTTOMS]) / 2])

    @cached_property
    def centre(self) -> Array:
        """The middle of the mesh's bounding box, in pixels of the frame."""
        return np.array([(axis.min() + axis.max()) / 2 for axis in self.points.T[:2]])

    @cached_property
    def eye_widths(self) -> Array:
        """The distance between each eye's corners without foreshortening, in head units, [2]."""
        corners = self.points[EYE_CORNERS]
        return np.asarray(np.linalg.norm(corners[:, 0] - corners[:, 1], axis=1) / self.unit)

    @cached_property
    def frontal(self) -> Array:
        """`mesh` as it would be if the head faced the camera."""
        centred = self.points - self.points[np.ravel(EYE_CORNERS)].mean(0)
        return np.asarray(centred @ self.axes[:2].T / self.unit)

    def drop(self, upper: list[int], lower: list[int]) -> float:
        """How far some mesh points lie below others, in head units and seen from the front."""
        return float((self.frontal[lower, 1] - self.frontal[upper, 1]).mean())

    @cached_property
    def gap(self) -> float:
        """The distance between the lips."""
        return self.drop([13], [14])

    @property
    def lip_thickness(self) -> float:
        """Of both lips together."""
        return self.drop([0], [17]) - self.gap

    @property
    def mouth_width(self) -> float:
        return float(self.frontal[291, 0] - self.frontal[61, 0])

    @property
    def brow_height(self) -> float:
        """Of the inner halves of the brows above the eyes."""
        return self.drop([55, 65, 285, 295], [133, 33, 362, 263]) - _BROW_PITCH * self.pitch

    @cached_property
    def smile(self) -> float:
        """0 for a mouth at rest, and 1 for a broad smile, whose corners are far apart and raised."""
        lifts = self.drop([61, 291], [13]), self.drop([61, 291], [2])
        features = self.mouth_width, *lifts, min(self.gap, _GRIN), self.pitch
        return ramp(float(np.dot(features, _SMILE_WEIGHTS)), *_SMILE)

    @cached_property
    def openings(self) -> Array:
        """The ratio of each eye's height to its width, [2]."""
        gaps = (self.lids[:, 3:6, 1] - self.lids[:, 11:14, 1]).mean(1)
        return np.asarray(np.maximum(gaps, 0) / self.eye_widths)

    @property
    def lid_height(self) -> float:
        """Of the upper lids above the corners of the eyes, in eye widths. It falls with the gaze."""
        return float(
            (self.lids[:, [0, 8], 1].mean() - self.lids[:, 11:14, 1].mean()) / self.eye_widths.mean()
        )
