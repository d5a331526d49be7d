"""Derives a frame's correction from its histories.

    c = shrink(Δy − g Δx, k |Δx|)

Δx and Δy lead from the frame's source and result to their means, and g is the style's gain. How a style
answers a change of the source is known only roughly, so whatever a slope of ±k could explain is left alone.
Fades and lamps therefore pass at once, and colour that a wrong flow has dragged along is ignored.
A change of the exposure explains one of luma and of saturation, but none of hue.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from scenivid.imaging.filters import box_blur
from scenivid.imaging.planes import Plane
from scenivid.stages.colour_memory.history import DARK_OFFSET, History, Sample, find_pumping

_CURVATURE = 0.4
"""In a fade, Δx of earlier and later frames cancel, but Δy of a curved style don't. This share remains."""
_DETAIL_WINDOW = (5, 5)
"""What a box blur of this size removes from a thumbnail is detail."""
_CONTRAST_WINDOW = (21, 21)
"""The area within which the strength of that detail is kept."""
_NEIGHBOURHOOD = (7, 7)
_NOISE = 1 / 255
"""Variation below which an area counts as flat."""
_MIN_DOUBT = 0.25 / 255
"""Limits the weight of a pixel whose source hasn't changed."""


def find_correction(sample: Sample, histories: Sequence[tuple[History, float]]) -> Plane:
    """Return what to add to the result's luma, Cb and Cr, [3, h, w].

    Args:
        histories: each with its share. The shares of one direction of time add up to 1.
    """
    shift, spread = _mean_shift(sample, histories)
    residue = shift[3:] - sample.gain * shift[:3]
    change = np.maximum(np.abs(shift[:3]), _CURVATURE * spread)
    luma, chroma = sample.colours[0], sample.colours[4:]
    mixed = np.abs(_local_slopes(residue, shift[0])) * change[0]
    pumping = abs(find_pumping(luma, luma + shift[0])) * luma
    mixed[1:] *= np.maximum(1 - pumping / np.maximum(change[0], _MIN_DOUBT), 0)
    # Chroma scales with the light, even if the source has none.
    mixed[1:] += np.abs(chroma) / (np.abs(luma) + DARK_OFFSET) * change[0]
    doubt = np.maximum(sample.sensitivity * change, mixed)
    correction = np.stack([_shrink(*planes) for planes in zip(residue, doubt, strict=True)])
    correction[0] += _lost_detail(correction[0], sample.colours[3])
    return correction


def _mean_shift(sample: Sample, histories: Sequence[tuple[History, float]]) -> tuple[Plane, Plane]:
    """Return Δx and Δy, [6, h, w], and the mean of |Δx| over the histories, [3, h, w]."""
    total = np.maximum(sum(share * history.weight for history, share in histories), 1)
    shift, spread = np.zeros_like(sample.colours), np.zeros_like(sample.colours[:3])
    for history, share in histories:
        part = history.mean - sample.colours
        part *= share * history.weight / total
        shift += part
        spread += np.abs(part[:3])
    return shift, spread


def _local_slopes(planes: Plane, cause: Plane) -> Plane:
    """Regress planes on another one. Where two objects were mixed, this is their relative contrast."""
    centre = box_blur(cause, _NEIGHBOURHOOD)
    variance = box_blur(cause * cause, _NEIGHBOURHOOD) - centre * centre + _NOISE**2
    products = [
        box_blur(one * cause, _NEIGHBOURHOOD) - box_blur(one, _NEIGHBOURHOOD) * centre for one in planes
    ]
    return np.asarray(np.stack(products) / variance)


def _shrink(value: Plane, doubt: Plane) -> Plane:
    """Choose from value ± doubt what is closest to the part that is certain in the neighbourhood."""
    low, high = value - doubt, value + doubt
    certain = np.minimum(np.maximum(low, 0), high)
    weight = np.reciprocal(doubt * doubt + _MIN_DOUBT**2)
    nearby = np.divide(box_blur(certain * weight, _NEIGHBOURHOOD), box_blur(weight, _NEIGHBOURHOOD))
    return np.asarray(np.minimum(np.maximum(low, nearby), high))


def _lost_detail(correction: Plane, luma: Plane) -> Plane:
    """The detail that a correction would remove, since a mean of varying brush strokes is flat."""
    change, detail = (plane - box_blur(plane, _DETAIL_WINDOW) for plane in (correction, luma))
    energy = box_blur(detail * detail, _CONTRAST_WINDOW) + _NOISE**2
    slope = box_blur(change * detail, _CONTRAST_WINDOW) / energy
    return np.asarray(np.maximum(-slope, 0) * detail)
