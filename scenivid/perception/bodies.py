"""A second opinion on where people are, since the people parser is sure of its mistakes.

The pose model outlines the one person whose head it is given, so it rejects furniture and animals, but also
strangers. The selfie segmenter accepts everybody who is near, and much of what they touch.
"""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, compose, invert, sample_at, warp_affine
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize
from scenivid.perception.people import BODY_SIDE, PeopleModels
from scenivid.perception.person import HeadPlace

_HIPS_BELOW = 7.6
_UPRIGHT_SIDE = 24.0
"""The first crop, in head units: the model expects the hips in its middle, and the whole body in view."""
_MARGIN = 1.25
"""The side of the next crop divided by the diameter of the body, as in MediaPipe."""
_PASSES = 2
_AXIS = [33, 34]
"""The landmarks between the hips, and above the head on a circle around the body."""
_FEET = [27, 28, 31, 32]
_FOOT_PX = 10
"""The ankles and toes, which the mask often lacks, and the radius that is added around them."""
_HANDS = [[15, 19], [16, 20]]
"""Each wrist, and the knuckle of its index finger."""
_PRESENT = 0.9
"""The model's score from which its outline counts."""
_ON_HEAD = 0.5
"""The least value of a mask on a head. Otherwise, it shows somebody else."""


@dataclass(frozen=True, eq=False)
class Body:
    """What the pose model finds of one person."""

    mask: Plane
    wrists: Array
    """`_HANDS` in pixels of the frame, [2, 2, 2]."""


@dataclass(frozen=True, eq=False)
class BodyFinder:
    """Runs both models. Their masks cover the frame, in 0..1, at the height and width `size`."""

    models: PeopleModels

    def find(self, source: Canvas, head: HeadPlace, size: tuple[int, int]) -> Body | None:
        """The body that belongs to a head, or None if it isn't found."""
        to_frame = View.over((0, 0, *source.size[::-1]), size).matrix
        hips = (head.centre + head.unit * (0, _HIPS_BELOW)) * source.size[::-1]
        view = View.square(hips, _UPRIGHT_SIDE * head.unit[1] * source.size[0], BODY_SIDE)
        found = None
        for _ in range(_PASSES):
            points, score, mask = self.models.pose(view.read(source, cv2.BORDER_CONSTANT))
            for x, y in np.rint(BODY_SIDE * points[_FEET]).astype(int).tolist():
                cv.circle(mask, (x, y), _FOOT_PX, 1.0, cv2.FILLED)
            mask = warp_affine(mask, compose(invert(view.matrix), to_frame), size, cv2.BORDER_CONSTANT)
            if score > _PRESENT and covers_head(mask, head):
                found = Body(mask, view.to_frame(points[_HANDS].reshape(-1, 2)).reshape(2, 2, 2))
            view = _frame_body(*view.to_frame(points[_AXIS]))
        return found

    def segment(self, source: Canvas, size: tuple[int, int]) -> Plane:
        """Everybody who is near the camera."""
        whole = View.over((0, 0, *source.size[::-1]), (BODY_SIDE, BODY_SIDE))
        return resize(self.models.selfie(whole.read(source)), size)


def covers_head(mask: Plane, head: HeadPlace) -> bool:
    """Whether a mask of the frame includes the middle of a head."""
    return bool(sample_at(mask, (head.centre * mask.shape[::-1] - 0.5)[None])[0] > _ON_HEAD)


def _frame_body(hips: Array, top: Array) -> View:
    """The crop in which a body is upright."""
    across, down = hips - top
    side = max(2 * _MARGIN * float(np.hypot(across, down)), 1.0)
    return View.square(hips, side, BODY_SIDE, float(np.arctan2(-across, down)))
