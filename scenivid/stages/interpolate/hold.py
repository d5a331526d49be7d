"""`--twos`: each finished key frame, or drawing, is held for some frames while the camera keeps moving.

A held frame shows the last drawing, warped by the camera's motion. What that uncovers at the edges comes from
the shot's next drawing, if there is one. Subtitles and other overlays stay in place.
"""

from __future__ import annotations

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import cv
from scenivid.motion.camera import Homography, in_pixels
from scenivid.motion.fixed_edges import Mask
from scenivid.pixels import Clip, Pixels, StoredClip
from scenivid.stages.frame import Frame

_Drawing = tuple[Clip | StoredClip, Homography]
"""A drawing, and the homography from a held frame to it."""
_STRIP_MARGIN = 1.2
"""Factor by which uncovered strips are widened, since perspective can bow an edge outwards."""


def hold_drawing(frames: list[Frame], previous: Frame, following: Frame | None) -> list[Clip | StoredClip]:
    """Return the results of consecutive skipped frames. `following` is None at the end of a shot."""
    return [_hold(frame, previous, following) for frame in frames]


def _hold(frame: Frame, previous: Frame, following: Frame | None) -> Clip | StoredClip:
    assert frame.choice and frame.choice.camera and previous.result is not None
    view = frame.choice.camera.view
    drawings = [(previous.result, view)]
    if following and following.choice and following.choice.camera and following.result is not None:
        drawings.append((following.result, np.linalg.inv(following.choice.camera.view) @ view))
    return _warp_drawings(frame.source, drawings, _find_fixed(frame, view))


def _find_fixed(frame: Frame, view: Homography) -> Mask | None:
    """Where a drawing isn't warped: on overlays, and where the camera's motion would put their copies."""
    assert frame.choice
    edges = frame.choice.fixed_edges
    overlays = frame.own_overlays
    if overlays is None or (fixed := overlays.surround_fixed()) is None:
        return edges
    height, width = fixed.shape
    fixed = cv.max(fixed, _warp_region(fixed[None], view, slice(0, height), slice(0, width))[0])
    return np.asarray(fixed if edges is None else cv.max(fixed, cv.resize(edges, (width, height))))


def _warp_drawings(
    frame: Clip | StoredClip, drawings: list[_Drawing], fixed: Mask | None
) -> Clip | StoredClip:
    """Warp the first drawing onto a frame. Beyond its edges, the second one shows, if there is one."""
    if yuv := [(clip, view) for clip, view in drawings if isinstance(clip, StoredClip)]:
        luma = _warp_planes([(clip.luma, view) for clip, view in yuv], fixed)
        chroma = _warp_planes([(clip.chroma[0], view) for clip, view in yuv], fixed)
        return StoredClip(luma, chroma[None], yuv[0][0].layout, frame.pts, frame.durations)
    rgb = [(clip, view) for clip, view in drawings if isinstance(clip, Clip)]
    pixels = _warp_planes([(clip.array[0], view) for clip, view in rgb], fixed)
    alphas = [(clip.opacity[0], view) for clip, view in rgb if clip.opacity is not None]
    return Clip(
        pixels[None], frame.pts, frame.durations, _warp_planes(alphas, fixed)[None] if alphas else None
    )


def _warp_planes(drawings: list[tuple[Pixels, Homography]], fixed: Mask | None) -> Pixels:
    """`_warp_drawings` for planes, [c, h, w]. The mask `fixed`, of any size, selects what isn't warped."""
    (planes, view), *backdrops = drawings
    height, width = planes.shape[1:]
    out = _warp_region(planes, view, slice(0, height), slice(0, width))
    # OpenCV's transparent border would darken the edges, as its cubic filter reads zeros beyond them.
    for backdrop, backdrop_view in backdrops:
        for rows, columns in _uncovered_strips(view, height, width):
            uncovered = _maps_outside(view, (height, width), rows, columns)
            shown = _warp_region(backdrop, backdrop_view, rows, columns)
            np.copyto(out[:, rows, columns], shown, where=uncovered)
    if fixed is not None:
        mask = cv2.resize(fixed, (width, height), interpolation=cv2.INTER_LINEAR)
        y, x = np.nonzero(mask)
        warped = out[:, y, x].astype(np.float32)
        out[:, y, x] = np.rint(warped + (planes[:, y, x] - warped) * (mask[y, x] / 255))
    return out


def _uncovered_strips(view: Homography, height: int, width: int) -> list[tuple[slice, slice]]:
    """Rows and columns of strips along the edges that cover all pixels that map outside the drawing."""
    corners = view @ np.array([[0, 1, 0, 1], [0, 0, 1, 1], [1, 1, 1, 1]])
    x, y = corners[:2] / corners[2]
    outside = [-y[:2].min(), y[2:].max() - 1, -x[::2].min(), x[1::2].max() - 1]
    top, bottom, left, right = (
        min(side, int(_STRIP_MARGIN * fraction * side) + 2) if fraction > 0 else 0
        for fraction, side in zip(outside, (height, height, width, width), strict=True)
    )
    rows, columns = slice(0, height), slice(0, width)
    strips = [
        (slice(0, top), columns),
        (slice(height - bottom, height), columns),
        (rows, slice(0, left)),
        (rows, slice(width - right, width)),
    ]
    return [strip for strip in strips if all(axis.start < axis.stop for axis in strip)]


def _maps_outside(view: Homography, size: tuple[int, int], rows: slice, columns: slice) -> NDArray[np.bool_]:
    y, x = ((axis + 0.5) / side for axis, side in zip(np.ogrid[rows, columns], size, strict=True))
    across, down, scale = (row[0] * x + row[1] * y + row[2] for row in view)
    return np.asarray((np.minimum(across, down) < 0) | (np.maximum(across, down) > scale))


def _warp_region(planes: Pixels, view: Homography, rows: slice, columns: slice) -> Pixels:
    offset = np.array([[1, 0, columns.start], [0, 1, rows.start], [0, 0, 1]])
    matrix = in_pixels(view, planes.shape[1], planes.shape[2]) @ offset
    flags = cv2.INTER_CUBIC | cv2.WARP_INVERSE_MAP
    out = np.empty(planes[:, rows, columns].shape, planes.dtype)
    for plane, target in zip(planes, out, strict=True):
        cv2.warpPerspective(plane, matrix, target.shape[::-1], target, flags, cv2.BORDER_REPLICATE)
    return out
