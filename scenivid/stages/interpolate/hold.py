"""Drawings held for some frames while the camera keeps moving.

Each frame shows the last drawing, moved with the camera. What that has uncovered at the edges comes
from the next drawing of the shot, if there is one. Subtitles and other overlays stay where they are.
"""

from __future__ import annotations

from dataclasses import replace

import cv2
import numpy as np

from scenivid.motion.camera import Homography, in_pixels
from scenivid.motion.overlays import Mask
from scenivid.pixels import Clip, Pixels, StoredClip
from scenivid.stages.frame import Frame, with_state

_Seen = tuple[Clip | StoredClip, Homography]
"""A drawing, and where a frame lies in it."""
_Pictured = tuple[Pixels, Homography]
"""The same for some of its planes, [c, h, w]."""
_EDGE = cv2.BORDER_REPLICATE
_SLACK = 1.2
"""Factor by which strips are made wider than their corners ask for, since perspective can bow an edge
outwards."""


class Hold:
    """Holds frames back until the next drawing is there, the end of their shot, or that of the film."""

    name, workers = "hold", 1

    def __init__(self) -> None:
        self._drawing: Clip | StoredClip | None = None
        self._held: list[Frame] = []

    def __call__(self, frame: Frame) -> list[Frame]:
        """The frames that can go on."""
        assert frame.sought is not None
        if frame.skipped:
            self._held.append(frame)
            return []
        done = self._shown(frame)
        self._drawing = frame.result
        return [*done, with_state(replace(frame, sought=None), self)]

    def rest(self) -> list[Frame]:
        """The frames still held back, once no more come."""
        return self._shown(None)

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """A piece begins with a drawing."""
        self._drawing, self._held = None, []

    def _shown(self, following: Frame | None) -> list[Frame]:
        """The frames that waited; `following` is the next one that was drawn."""
        held, self._held = self._held, []
        back = None if following is None or following.sought is None else following.sought.camera
        done = []
        for frame in held:
            assert self._drawing is not None and frame.sought is not None and frame.sought.camera is not None
            view = frame.sought.camera.view
            seen = [(self._drawing, view)]
            if following is not None and following.result is not None and back is not None:
                seen.insert(0, (following.result, np.linalg.inv(back.view) @ view))
            done.append(replace(frame, result=_moved(frame.source, seen, frame.sought.overlays), sought=None))
        return done


def _moved(frame: Clip | StoredClip, seen: list[_Seen], fixed: Mask | None) -> Clip | StoredClip:
    """The last of the drawings as the camera sees it at a frame; beyond its edges, the one before it."""
    first = seen[0][0]
    if isinstance(first, StoredClip):
        luma = _planes([(one.luma, view) for one, view in seen if isinstance(one, StoredClip)], fixed)
        chroma = _planes([(one.chroma[0], view) for one, view in seen if isinstance(one, StoredClip)], fixed)
        return StoredClip(luma, chroma[None], first.layout, frame.pts, frame.durations)
    pixels = _planes([(one.array[0], view) for one, view in seen if isinstance(one, Clip)], fixed)
    opacity = [
        (one.opacity[0], view) for one, view in seen if isinstance(one, Clip) and one.opacity is not None
    ]
    alpha = _planes(opacity, fixed)[None] if opacity else None
    return Clip(pixels[None], frame.pts, frame.durations, alpha)


def _planes(seen: list[_Pictured], fixed: Mask | None) -> Pixels:
    """The same for planes, [c, h, w]."""
    (planes, view), *others = seen[::-1]
    out, (height, width) = planes.copy(), planes.shape[1:]
    for further, where in others:
        for rows, columns in _edges(view, height, width):
            _fetch(further, where, out, rows, columns)
    _fetch(planes, view, out, slice(0, height), slice(0, width), cv2.BORDER_TRANSPARENT if others else _EDGE)
    if fixed is not None:
        _keep(planes, fixed, out)
    return out


def _keep(planes: Pixels, fixed: Mask, out: Pixels) -> None:
    """Put the unmoved planes into `out` where the mask, of any size, says."""
    mask = cv2.resize(fixed, (out.shape[2], out.shape[1]), interpolation=cv2.INTER_LINEAR)
    rows, columns = np.nonzero(mask)
    moved = out[:, rows, columns].astype(np.float32)
    out[:, rows, columns] = np.rint(moved + (planes[:, rows, columns] - moved) * (mask[rows, columns] / 255))


def _edges(view: Homography, height: int, width: int) -> list[tuple[slice, slice]]:
    """Strips, as rows and columns, that hold all places outside of the picture that a view looks at."""
    corners = view @ np.array([[0, 1, 0, 1], [0, 0, 1, 1], [1, 1, 1, 1]])
    x, y = corners[:2] / corners[2]
    outside = [-y[:2].min(), y[2:].max() - 1, -x[::2].min(), x[1::2].max() - 1]
    sides = height, height, width, width
    top, bottom, left, right = (
        min(side, int(_SLACK * share * side) + 2) if share > 0 else 0
        for share, side in zip(outside, sides, strict=True)
    )
    every = slice(0, height), slice(0, width)
    strips = [
        (slice(0, top), every[1]),
        (slice(height - bottom, height), every[1]),
        (every[0], slice(0, left)),
        (every[0], slice(width - right, width)),
    ]
    return [strip for strip in strips if all(part.start < part.stop for part in strip)]


def _fetch(
    planes: Pixels, view: Homography, out: Pixels, rows: slice, columns: slice, border: int = _EDGE
) -> None:
    """Fill a part of `out` with what a view sees there."""
    part = np.array([[1, 0, columns.start], [0, 1, rows.start], [0, 0, 1]])
    place = in_pixels(view, out.shape[1], out.shape[2]) @ part
    for plane, moved in zip(planes, out[:, rows, columns], strict=True):
        how = cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP
        moved[:] = cv2.warpPerspective(
            plane, place, moved.shape[::-1], dst=np.ascontiguousarray(moved), flags=how, borderMode=border
        )
