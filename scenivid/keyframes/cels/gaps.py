"""Finds what a frame shows that neither its plate nor its cels do, so that it is redrawn and not left out."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.cels.mesh import grid_nodes
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframes.cels.background import Background
from scenivid.keyframes.cels.camera import STILL_PX, find_background, measure_travel, step_camera
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.keyframe_choice import FigureRole
from scenivid.keyframes.cels.masks import MIN_AREA_PX, grow, keep_touching, remove_specks, split_areas
from scenivid.keyframes.cels.matching import (
    match_exposure,
    measure_mismatch,
    register,
    squared_length,
)
from scenivid.keyframes.cels.tracking import COARSE, coarse_size, list_examined
from scenivid.keyframes.frame import resize_image
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_CHANGED_LEVELS = 11.0
"""Mismatch with the plate's filmed background, in 8-bit levels, from which there is something else."""
_SUBJECT_LEVELS = 5.0
"""The same within the matte. Below it, the matte has marked a part of the background."""
_MAX_SHADOW = 1.8
"""Factor by which a shadow changes the brightness."""
_SHADOW_SIGMA = 4.0
_POSE_SLACK = 0.16
"""Distance from a cel, as a fraction of its size, within which a filmed figure counts as shown."""
_DISPLACED = 0.4
"""A missing part is a limb in another pose if cels cover this fraction of its area where nobody is."""
_MIN_AREA = 2 * MIN_AREA_PX / COARSE**2
_MIN_PART = 0.2
"""Area of a missing part, as a fraction of its figure. A smaller one would only spoil a clean drawing, unless
it has entered at the frame's border."""
_MIN_SPEED_PX = 1.0
_ACTIVE_LEVELS = 5.0
"""The motion, and the mismatch with the previous frame, from which a change under a moving camera is no
parallax."""
_SAMPLING_STEP = 2
"""Gaps are sought in every second examined frame, and fade in between those."""
_MAX_STEP = 4
"""Distance by which a gap may move between them, in coarse pixels."""
_FEATHER = 0.8
_MARGINS = (5, 2)
"""Around a gap in a figure, which the matte limits, and around one in the scene."""


@dataclass(frozen=True, eq=False)
class _Content:
    """What a frame has beyond its plate, at the `coarse_size`."""

    subjects: Mask
    present: Mask
    """The subjects that aren't part of the plate."""
    changed: Mask
    """Where the rest of the scene differs from the plate."""


def find_gaps(
    footage: Footage, background: Background, roles: Sequence[FigureRole], frames: range
) -> list[Bitmap]:
    """Return `Layout.missing` for each frame of an interval, at the `coarse_size`."""
    sampled = {*list_examined(footage, frames)[::_SAMPLING_STEP], frames[-1]}
    rows = sorted(map(frames.index, sampled))
    found = []
    for row in rows:
        shown = [
            track.poses[frames[row]].coverage > 127
            for role in roles
            for track in role.takes[role.chosen[row]]
        ]
        found.append(_subtract_cels(_find_content(footage, background, frames[row]), shown))
    steady = []
    for index, masks in enumerate(found):
        # A gap counts if it persists. The margin lets a moving one count as the same.
        neighbours = [*found[max(index - 1, 0) : index], *found[index + 1 : index + 2]] or [masks]
        planes = []
        for mask, others, margin in zip(masks, np.any(neighbours, axis=0), _MARGINS, strict=True):
            persistent = keep_touching(mask, grow(others, _MAX_STEP))
            planes.append(gaussian_blur(grow(persistent, margin).astype(np.float32), _FEATHER))
        steady.append(np.dstack(planes))
    weights = []
    for row in range(len(frames)):
        position = float(np.interp(row, rows, np.arange(len(rows))))
        before, after = steady[math.floor(position)], steady[math.ceil(position)]
        weights.append(cv.convertScaleAbs(before + np.float32(position % 1) * (after - before), alpha=255))
    return weights


def _find_content(footage: Footage, background: Background, number: int) -> _Content:
    size = coarse_size(footage.size)
    image = footage.image(number)
    clear = find_background(footage, number) > 0
    mismatch, unshaded = np.full((2, *size), np.inf, np.float32)
    known = np.ones(size, np.bool_)
    for source, filmed in background.view_source(number):
        expected, _ = match_exposure(source, image, filmed & clear)
        # Dense flow explains the parallax that a stiff plate misses, but not a person or a wave.
        aligned = displace(expected, register(image, expected, Effort.ROUGH))
        stiff = measure_mismatch(image, expected)
        mismatch = np.minimum(mismatch, _coarsen(stiff))
        unshaded = np.minimum(
            unshaded, _coarsen(np.minimum(stiff, measure_mismatch(image, _shade(aligned, image))))
        )
        known &= resize_image(filmed.view(np.uint8), size) > 0
    subjects = resize_image(footage.matte(number)[..., 0], size) > 127
    present = subjects & (~known | (mismatch > _SUBJECT_LEVELS))
    changed = remove_specks(known & ~grow(subjects, 2) & (unshaded > _CHANGED_LEVELS), _MIN_AREA)
    if changed.any() and (background.replaces_scene or background.measure_travel(number) > STILL_PX):
        active = _find_activity(footage, number)
        for part in split_areas(changed):
            changed[part] = active[part].mean() > 0.5
    return _Content(subjects, present, changed)


def _subtract_cels(content: _Content, cels: Sequence[Mask]) -> Mask:
    """Where figures, and where the scene has to be redrawn, [2, h, w]; `cels` are those in the frame."""
    subjects, present, changed = content.subjects, content.present, content.changed
    size = subjects.shape
    shown, near = np.zeros((2, *size), np.bool_)
    for coverage in cels:
        shown |= coverage
        near |= grow(coverage, max(_POSE_SLACK * np.sqrt(coverage.sum()), 2))
    astray = shown & ~grow(subjects | changed, 1)
    figures = np.zeros(size, np.bool_)
    for part in split_areas(present & ~near, _MIN_AREA / 2):
        whole = keep_touching(grow(part, _POSE_SLACK * np.sqrt(shown.sum()) + 2) & subjects & ~shown, part)
        attached = keep_touching(shown, grow(whole, 2))
        is_cut_off = whole.sum() > whole[1:-1, 1:-1].sum()
        if whole.sum() > max(
            _MIN_PART * attached.sum() * (not is_cut_off), (astray & attached).sum() / _DISPLACED
        ):
            figures |= whole
    return np.stack([figures, remove_specks(changed & ~near, _MIN_AREA)])


def _find_activity(footage: Footage, number: int) -> Mask:
    """Where the scene changes or moves from one frame to the next by more than parallax explains."""
    neighbour = number - 1 if number else min(1, len(footage) - 1)
    flow, weight = footage.checked_flow(number, neighbour)
    grid, _ = step_camera(footage, number, neighbour)
    stiff = cv.resize(grid - grid_nodes(footage.size), footage.size[::-1])
    is_fast = squared_length(flow - stiff) > (_MIN_SPEED_PX + measure_travel(grid, footage.size)) ** 2
    mismatch = measure_mismatch(footage.image(number), displace(footage.image(neighbour), flow))
    return np.asarray((_coarsen(is_fast * weight) > 0.3) | (_coarsen(mismatch) > _ACTIVE_LEVELS))


def _shade(image: Bitmap, target: Bitmap) -> Bitmap:
    """Give an image the shadows of another. A moving shadow isn't worth redrawing the plate for."""
    ours, theirs = (
        gaussian_blur(to_grey(one).astype(np.float32), _SHADOW_SIGMA) + 1 for one in (image, target)
    )
    return np.asarray(
        cv.convertScaleAbs(image * (theirs / ours).clip(1 / _MAX_SHADOW, _MAX_SHADOW)[..., None])
    )


def _coarsen(plane: Plane) -> Plane:
    size = coarse_size((plane.shape[0], plane.shape[1]))
    return gaussian_blur(cv.resize(plane.astype(np.float32), size[::-1], interpolation=cv2.INTER_AREA), 1.0)
