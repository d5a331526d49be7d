"""Makes a matte for every frame of a stretch, by carrying those of its samples along the optical flow.

The model also runs between two samples wherever the flow can't explain them.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import pairwise

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.resampling import resize_linear
from scenivid.objects.carry import blend, fit_matte, read_opacity
from scenivid.objects.footage import Footage
from scenivid.objects.grid import Leg, list_frames
from scenivid.objects.recognition import is_explained
from scenivid.objects.sampling import Sample, Sampler

_AGREES = 0.75
"""The IoU of a carried mask with the next sample from which no sample is needed between them."""
_TOLERANCE = square_kernel(2)
"""Differences that are thinner than this are the model's uncertainty about a border."""


def fill_stretch(sampler: Sampler, leg: Leg, frames: range) -> list[Grey | None]:
    """The opacities in 0..255 for these frames of a leg; None where the thing is absent."""
    footage = sampler.footage
    samples = [last := sampler.settle(leg, frames.start)]
    while last.frame != frames[-1]:
        first, last = last, sampler.settle(leg, leg.after(last.frame, footage.grid.usual))
        samples += [*_refine(sampler, leg, first, last), last]
    soft = {sample.frame: read_opacity(sample.matte) for sample in samples if sample.matte is not None}
    # Every frame is fitted alike, so that the samples don't stand out.
    mattes = {frame: _fit(footage, matte, frame) for frame, matte in soft.items()}
    for one, other in pairwise(sample.frame for sample in samples):
        ends = {frame: soft[frame] for frame in (one, other) if frame in soft}
        for frame in list_frames(one, other)[1:-1] if ends else ():
            mattes[frame] = _fit(footage, _interpolate(footage, ends, frame), frame)
    return [mattes.get(frame) for frame in frames]


def _refine(sampler: Sampler, leg: Leg, first: Sample, second: Sample) -> Iterator[Sample]:
    """Sample between two frames, as in fast motion, or where the thing appears or leaves."""
    footage = sampler.footage
    if abs(second.frame - first.frame) >= 2 * footage.grid.least and not _agree(footage, first, second):
        guides = [second, first] if first.matte is not None else [first, second]
        middle = sampler.look(leg, (first.frame + second.frame) // 2, guides)
        yield from _refine(sampler, leg, first, middle)
        yield middle
        yield from _refine(sampler, leg, middle, second)


def _agree(footage: Footage, first: Sample, second: Sample) -> bool:
    if first.matte is None or second.matte is None:
        return first.matte is second.matte
    if footage.grid.is_dense:
        return False
    carried = footage.carry(read_opacity(first.matte), first.frame, second.frame).matte > 0.5
    different = cv.morphologyEx((carried ^ second.mask).view(np.uint8), cv2.MORPH_OPEN, _TOLERANCE)
    return bool(np.count_nonzero(different) <= (1 - _AGREES) * np.count_nonzero(carried | second.mask))


def _interpolate(footage: Footage, ends: dict[int, Plane], frame: int) -> Plane:
    """Carry the mattes of one or two samples to a frame.

    If no sample confirms a matte from the other side, and much has changed, only the rest stays.
    """
    one, *others = (footage.carry(matte, source, frame) for source, matte in ends.items())
    if others:
        first, second = ends
        return blend(one, others[0], (frame - first) / (second - first))
    return one.matte if is_explained(one, one.matte > 0.5) else one.matte * one.trust


def _fit(footage: Footage, matte: Plane, frame: int) -> Grey | None:
    fitted = fit_matte(resize_linear(matte, footage.size), footage.image(frame))
    return fitted if fitted.max() > 127 else None
