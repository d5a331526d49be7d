"""Compares the poses in sampled frames, and finds the frames that would make poor keyframes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache

import cv2
import numpy as np

from scenivid.errors import DependencyError
from scenivid.imaging.filters import masked_mean
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframes.cels.footage import brightening_curve
from scenivid.keyframes.cels.masks import find_centre
from scenivid.keyframes.cels.matching import measure_mismatch, measure_texture, register
from scenivid.keyframes.cels.sightings import glance_at_figures
from scenivid.keyframes.faces.plan import identify_face_models, open_capture
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.scan import FrameSampler, SampledFrame
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_SIDE = 256
"""Longer side at which poses are compared, in pixels."""
_MIN_FIGURES = 0.004
"""Fraction of a frame that its figures must cover."""
_NEIGHBOURS = 10
"""Frames on each side with which a frame is compared."""
_STIFFNESS_SIGMA = 5.0
"""Standard deviation, in pixels, of the blur that makes the flow as stiff as a cel."""
_WRONG_LEVELS = (6.0, 16.0)
"""A ramp of the mismatch, in 8-bit levels, over which a pixel becomes wrong."""
_ERROR_PER_S = 0.03
"""Error that tracking accumulates."""
_BLINK = 0.6
"""Opening of the eyes, as a fraction of that in a neighbouring frame, below which they blink."""


@dataclass(frozen=True, eq=False)
class _View:
    image: Bitmap
    figures: Plane
    """0 to 1."""


class Poses:
    """The figures in some frames of a video, which are in order of time."""

    def __init__(self, sampler: FrameSampler, samples: Sequence[SampledFrame]) -> None:
        self._sampler = sampler
        self._samples = samples
        self._opening = cache(self._measure_opening)
        self._capture = open_capture() if identify_face_models() else None
        views = [_find_figures(sampler.load_image(sample)) for sample in samples]
        self.has_figures = np.array([view.figures.mean() > _MIN_FIGURES for view in views])
        self.errors = np.ones((len(views), len(views)), np.float32)
        """The fraction of each frame's figures that each keyframe would show wrongly, [keyframes, frames]."""
        for key, frame in np.ndindex(self.errors.shape):
            if frame in self._around(key, _NEIGHBOURS) and self.has_figures[[key, frame]].all():
                drift = _ERROR_PER_S * abs(float(samples[key].time - samples[frame].time))
                self.errors[key, frame] = min(
                    drift + (key != frame and _compare(views[key], views[frame])), 1
                )
        detail = np.array([_measure_detail(view) for view in views])
        self.sharpness = np.array(
            [detail[index] / detail[self._around(index, 2)].max() for index in range(len(views))]
        )
        """Of each frame, as a fraction of that of the sharpest one nearby."""

    def is_blinking(self, index: int) -> bool:
        """Whether someone's eyes are shut for a moment. Without the face models, nobody blinks."""
        own = self._opening(index)
        others = (self._opening(other) for other in self._around(index, 1))
        return any(len(other) == len(own) and bool((own < _BLINK * other).any()) for other in others)

    def _around(self, index: int, reach: int) -> list[int]:
        nearby = range(max(index - reach, 0), min(index + reach + 1, len(self._samples)))
        return [other for other in nearby if self._samples[other].shot == self._samples[index].shot]

    def _measure_opening(self, index: int) -> Plane:
        """The opening of the eyes of each face, from left to right."""
        if self._capture is None or not self.has_figures[index]:
            return np.zeros(0, np.float32)
        poses = self._capture.record([(0.0, self._sampler.load_full_image(self._samples[index]))])
        faces = sorted((pose.face for pose in poses), key=lambda face: face.centre[0])
        return np.array([face.openings.mean() for face in faces], np.float32)


def _find_figures(image: Bitmap) -> _View:
    bright = cv.LUT(image, brightening_curve(float(to_grey(image).mean())))
    size = working_size(image.shape[0], image.shape[1], _SIDE)
    try:
        figures = cv.resize(glance_at_figures(bright).astype(np.float32), size[::-1])
    except DependencyError:  # the people parser can't run here
        figures = np.zeros(size, np.float32)
    return _View(resize_image(bright, size), figures)


def _compare(key: _View, frame: _View) -> float:
    """The fraction of a frame's figures that a keyframe's don't reproduce when they are moved stiffly."""
    shift = np.full(
        (*frame.figures.shape, 2), find_centre(key.figures) - find_centre(frame.figures), np.float32
    )
    weight = measure_texture(frame.image) * frame.figures
    flow = shift + masked_mean(
        register(frame.image, displace(key.image, shift), Effort.ROUGH), weight, _STIFFNESS_SIGMA
    )
    wrong = np.interp(measure_mismatch(frame.image, displace(key.image, flow)), _WRONG_LEVELS, (0, 1))
    inside = displace(np.pad(np.ones(np.subtract(weight.shape, 2), np.float32), 1), flow)
    return float(1 - ((1 - wrong) * inside * frame.figures).sum() / (frame.figures.sum() + 1e-6))


def _measure_detail(view: _View) -> float:
    """The mean curvature of the luma, mostly on the figures. Motion blur lowers it."""
    weight = view.figures + np.float32(0.02)
    return float((np.abs(cv.Laplacian(to_grey(view.image), cv2.CV_32F)) * weight).sum() / weight.sum()) + 1e-3
