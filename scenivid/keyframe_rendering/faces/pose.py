"""A filmed face in one frame, and the file that holds all of a shot's."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, fields
from functools import cached_property
from itertools import islice
from pathlib import Path

import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.keyframe_rendering.storage import create_archive, open_archive
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import COARSE_GRID, HeadGrid

GRID = HeadGrid(unit=14, parser_side=COARSE_GRID.parser_side)
"""The grid on which warps and masks are computed. Both are smooth, so it is coarse."""
BLOCK = 64
"""Poses that are read at once, so that memory use doesn't grow with the length of a shot."""
SUMMARY = np.dtype([("time_s", "f8"), ("person", "i4"), ("direction", "f4", 3), ("is_placed", "?")])
"""The attributes of a `Pose` from which keyframes are scheduled."""


@dataclass(frozen=True, eq=False)
class Pose:
    """One filmed face in one frame. Pixels are those of a keyframe with square pixels."""

    time_s: float
    """Presentation time."""
    person: int
    """The same in all frames of a track, and unique within the shot."""
    is_placed: bool
    """Whether the landmarks can be trusted."""
    points: Array
    """`Face.points`."""
    lids: Array
    """`Face.eyes`."""
    openness: Array
    """Of each eye, from 0 to 1 for the usual opening, [2]."""
    gaze: Array
    """This and the next four are as in `Expression`."""
    parted: bool
    teeth: float
    smile: float
    frown: float
    brightness: float
    """Of the lit skin, 0..1."""
    parts: Array
    """The probabilities of the visible face, and of hair or a hat, on `GRID`: uint8, [h, w, 2]."""
    thumbnail: Array
    """The `index_thumbnail` of the frame in grey."""

    @cached_property
    def face(self) -> Face:
        return Face(self.points, self.lids)

    @property
    def direction(self) -> Array:
        """The camera's axis in the head's space, a unit vector that doesn't depend on the roll."""
        return self.face.axes[:, 2]


def save_poses(poses: Iterable[Pose], path: Path) -> None:
    """Write a shot's poses, which are in order of time."""
    remaining = iter(poses)
    summary: list[tuple[object, ...]] = []
    with create_archive(path) as put:
        while block := list(islice(remaining, BLOCK)):
            for name in (field.name for field in fields(Pose)):
                put(f"{name}{len(summary) // BLOCK}", np.array([getattr(pose, name) for pose in block]))
            summary += [(pose.time_s, pose.person, pose.direction, pose.is_placed) for pose in block]
        put("summary", np.array(summary, SUMMARY))


def read_summary(path: Path) -> Array:
    """Read a row of `SUMMARY` for each pose of a shot."""
    with open_archive(path) as entries:
        return entries["summary"]


def read_block(path: Path, number: int) -> list[Pose]:
    """Read up to `BLOCK` poses, beginning at row `number * BLOCK`."""
    with open_archive(path) as entries:
        columns = [entries[f"{field.name}{number}"] for field in fields(Pose)]
    return [Pose(*values) for values in zip(*columns, strict=True)]
