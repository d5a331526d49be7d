"""The entries that faces add to a video's tracking index."""

from __future__ import annotations

import numpy as np

FACES_ENTRY = "faces"
"""Rows of `PAINTED_FACE`. An index without this entry is rendered by optical flow alone."""
SCHEDULE_ENTRY = "face_schedule"
"""Rows of `SCHEDULE` in order of time, and within a frame from the back to the front."""
KEY_TIMES_ENTRY = "key_times"
"""The presentation time of each keyframe, in seconds."""
PAINTING_ENTRY = "face_painting{}"
"""A keyframe that shows a face, by its number: premultiplied RGBA with square pixels."""
SOURCE_ENTRY = "face_source{}"
"""The frame under it, RGB."""
SAME_TIME_S = 1e-4
"""Timestamps that differ by less belong to the same frame."""

PAINTED_FACE = np.dtype(
    [
        ("keyframe", "i4"),
        ("poses", "U64"),  # the name of the shot's file of poses
        ("row", "i4"),  # of the keyframe's pose in that file
        ("person", "i4"),
        ("mesh", "f4", (468, 2)),  # the landmarks in the painting, in pixels
        ("checksum", "u4"),  # of the painting
    ]
)
SCHEDULE = np.dtype(
    [
        ("time_s", "f8"),
        ("row", "i4"),  # of the pose in its shot's file
        ("face", "i4"),  # a row of `FACES_ENTRY`
        ("weight", "f8"),
    ]
)
