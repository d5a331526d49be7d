"""Measures how much of a video's flicker each area shows. A daylit window or a logo shows none.

Two measurements compare an area's changes with those that the steps of the light predict for it. A regression
on thumbnails follows the optical flow, but is too coarse for a time stamp. On a larger image and without
flow, the size of the changes bounds the share, because motion and noise can only add to them.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.displacement import sample_planes
from scenivid.imaging.filters import gaussian_blur, to_uint8
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize_linear
from scenivid.motion.sampler import ends_inside
from scenivid.stages.colour_memory.light_steps import LightStep, find_change
from scenivid.stages.colour_memory.overlap import WHITE

_MAX_SHARE = 2
"""An area beside a lamp flickers more than the frame does on average."""
_MISMATCH = 12 / 255
"""A change that no share explains, such as that of an occlusion, has half the weight at this size."""
_MODEL_ERROR = 0.3
"""Fraction of the predicted change that is tolerated besides."""
_ROUNDING = (0.5 / 255) ** 2
_SIGNIFICANCE = (0.1, 0.5)
"""What an area's own share explains, in multiples of what it leaves, over which it replaces a share of 1."""
_NOISE = 0.4
"""Fraction of a pixel's largest predicted change up to which a change may be noise."""
_STILL = (0.35, 0.7)
"""Ratios of a pixel's changes to the predicted ones that allow a share of 0 and of 1."""
_UNSEEN_LEVELS = 6
"""What rounding and compression may hide of the sum of a pixel's changes."""


@dataclass(frozen=True, eq=False)
class Response:
    """How a frame has followed the step of the light that leads to it."""

    thumbnail: Plane
    flow: Plane
    """To the previous thumbnail, [2, h, w]."""
    moments: Plane
    """The confidence of the flow, and the products of the predicted change m and the actual one d:
    m·m, m·d and d·d, [4, h, w]."""
    changes: Grey
    """|m| and |d| without flow, summed over the channels, in levels, [2, H, W]."""

    @classmethod
    def first(cls, thumbnail: Plane, image: Plane) -> Response:
        """That of a frame to which no step leads."""
        zeros = np.zeros((4, *thumbnail.shape[1:]), np.float32)
        return cls(thumbnail, zeros[:2], zeros, np.zeros(image[:2].shape, np.uint8))


@dataclass(frozen=True, eq=False)
class RecentLight:
    """What is known about a frame before any later one arrives. Release 1.7 stored the first two fields."""

    thumbnail: Plane
    steps: tuple[LightStep, ...]
    """Those within reach that lead up to this frame; none at the beginning of a shot."""
    responses: tuple[Response, ...] = ()
    """Those of the last few frames, up to this one."""
    image: Plane | None = None
    """The frame at the size of `Response.changes`. Only the next frame needs it."""


def measure_response(
    thumbnails: tuple[Plane, Plane], images: tuple[Plane, Plane], flow: Plane, terms: Sequence[Plane]
) -> Response:
    """Each pair is a frame and the previous one. The previous thumbnail is warped along `flow`."""
    predicted, actual = _compare(*thumbnails, terms)
    mm, md, dd = (predicted * predicted).sum(0), (predicted * actual).sum(0), (actual * actual).sum(0)
    share = np.clip(md / (mm + _ROUNDING), 0, _MAX_SHARE)
    unexplained = np.square(actual - share * predicted).sum(0)
    confidence = ends_inside(flow) / (1 + np.square(unexplained / (_MISMATCH**2 + _MODEL_ERROR**2 * mm)))
    predicted, actual = _compare(*images, terms)
    signs = np.sign(predicted)  # summing the channels with these cancels the noise of chroma
    changes = [to_uint8(np.abs(np.einsum("chw,chw->hw", one, signs))) for one in (predicted, actual)]
    return Response(thumbnails[0], flow, np.stack([confidence, mm, md, dd]), np.stack(changes))


def trace_offsets(responses: Sequence[Response], now: int) -> list[Plane]:
    """For each of consecutive frames, the flow that leads to it from frame `now`."""
    offsets = [np.zeros_like(responses[now].flow)]
    for response in responses[now:0:-1]:
        offsets.insert(0, offsets[0] + warp(response.flow, offsets[0]))
    for response in responses[now + 1 :]:
        offsets.append(offsets[-1] - warp(response.flow, offsets[-1] - response.flow))
    return offsets


def find_shares(
    responses: Sequence[Response], offsets: Sequence[Plane], counts: NDArray[np.bool_], now: int
) -> Plane:
    """The share of the correction that each pixel of frame `now` takes, [H, W]. Without evidence, it is 1.

    Args:
        counts: whether each response is evidence.
    """
    moments = np.stack([warp(one.moments, offset) for one, offset in zip(responses, offsets, strict=True)])
    moments[~counts, 1:] = 0
    changes = np.stack([one.changes for one in responses], 1)
    changes[:, ~counts] = 0
    sums = np.zeros_like(moments[now][1:])
    for side in moments[now::-1], moments[now + 1 :]:
        confidence = np.float32(1)
        for one in side:
            confidence = confidence * one[0]  # frames beyond an occlusion show another surface
            sums += confidence * one[1:]
    mm, md, dd = (gaussian_blur(plane, 1) for plane in sums)
    share = (md + _ROUNDING) / (mm + _ROUNDING)
    unexplained = np.maximum(dd - share * md, 0) + _ROUNDING * len(responses)
    trust = ramp(np.square(share - 1) * mm / unexplained, *_SIGNIFICANCE)
    share = 1 + trust * (share.clip(0, _MAX_SHARE) - 1)
    bound = _bound_shares(*changes)
    return np.minimum(resize_linear(share, bound.shape), bound)


def warp(planes: Plane, offsets: Plane) -> Plane:
    return sample_planes(list(planes), offsets, offsets.shape[1:])


def _compare(now: Plane, before: Plane, terms: Sequence[Plane]) -> tuple[Plane, Plane]:
    """The predicted and the actual change. A clipped channel tells nothing."""
    is_unclipped = np.maximum(now, before) < WHITE
    predicted, actual = find_change(before, *terms), now - before
    predicted *= is_unclipped
    actual *= is_unclipped
    return predicted, actual


def _bound_shares(predicted: Grey, actual: Grey) -> Plane:
    """The largest share that each pixel's changes allow, which are [t, H, W]."""
    largest = predicted.max(0)
    # Noise counts up to its step's prediction. Motion, or a new digit, counts up to the largest one.
    limits = np.where(actual > to_uint8(largest, _NOISE), largest, predicted)
    moved = np.minimum(actual, limits).sum(0, np.uint16) + np.float32(_UNSEEN_LEVELS)
    # A single step proves nothing, since motion may have cancelled it.
    expected = predicted.sum(0, np.uint16) - largest + np.float32(1)
    bound = np.maximum(moved / expected - _STILL[0], 0) / (_STILL[1] - _STILL[0])
    # The edges of a letter are mixed with its background.
    return np.asarray(cv2.erode(bound, np.ones((3, 3), np.uint8)))
