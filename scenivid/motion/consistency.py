"""Motion between consecutive frames with a soft confidence: forward–backward and photometric checks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, cast

from scenivid.imaging.fields import Field, image_quantile, keeps_type, resize_to, split, sum_channels
from scenivid.imaging.pointwise import (
    clip,
    convolve,
    exp,
    falloff,
    lerp,
    local_mean,
    maximum,
    minimum,
    pointwise,
    sqrt,
    square,
)
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.motion.grain import ASSUMED_CONFIDENCE, assume_motion
from scenivid.motion.sampler import ends_inside, warp_fields
from scenivid.motion.warp import resize_flow, warp

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.motion.estimators import FlowEstimator

STILL_PX = 0.08
"""Flow below this is measurement noise and set to 0, so that still areas are never resampled."""
STILL_SIDE = 512
"""Longer side, in pixels, of the working size when there is no estimator to ask for one."""
ERROR_SCALE = 0.03
"""Unexplained difference, in [0, 1], at which confidence has fallen to 1/e."""
FLOW_ERROR_PX = 0.35
"""Error of the flow, in pixels, that the photometric check (`similarity`) tolerates."""
_QUIET_SHARE = 1 / 3
_QUIET_LEVEL = 0.54
"""Most images have a third of their pixels with nothing but noise. The lower third of |x|, for a Gaussian x,
ends at this share of its mean."""
_MOST_NOISE = 0.03
_NOISE_STRIDE = 5
"""Pixels between the samples from which it is measured."""
_SAME = (1.0,)
_FORWARD = (0.0, -1.0, 1.0)
"""Taps along one axis."""


@dataclass(frozen=True, eq=False)
class Motion:
    """Backward optical flow and its confidence for a batch of N frames."""

    flow: Tensor
    """From the current frame to the previous one, (u, v) in full-size pixels, float32, [N, 2, H, W]."""
    confidence: Tensor
    """Confidence in the flow, 0..1, float32, [N, 1, H, W]."""
    assumed: Tensor | None = None
    """The share of the flow that is assumed (see `motion.grain`), 0..1, [N, 1, h, w] of any size."""

    def at(self, index: int) -> Motion:
        """The motion of one frame of the batch, still with a batch axis of one."""
        one = slice(index, index + 1)
        return Motion(
            self.flow[one], self.confidence[one], None if self.assumed is None else self.assumed[one]
        )


def estimate_motion(estimator: FlowEstimator | None, current: Tensor, previous: Tensor) -> Motion:
    """Motion of N frames, each against its own previous frame, all pairs and both directions in one call.

    The flow is searched at the estimator's working size and scaled up. Without an estimator the flow is
    0, and only the photometric check tells where that is right.

    Args:
        estimator: finds the flow; None if nothing moves.
        current: source frames, [N, 3, H, W], float in [0, 1].
        previous: those before them, of the same shape, on the same device.
    """
    count, _, height, width = current.shape
    size = working_size(height, width, estimator.long_side if estimator else STILL_SIDE)
    now, before = _downscale(current, size), _downscale(previous, size)
    flow: Any = now.new_zeros(count, 2, *size)
    assumed = None
    if estimator is None:
        confidence = similarity(now, before)
    else:
        backward, forward = _both(estimator, now, before)
        flow = zero_noise(backward, STILL_PX * max(size) / max(height, width))
        moved = warp(before, flow)
        flow, confidence, assumed = check_flow(now, before, moved, similarity(now, moved), flow, forward)
    enlarged = cast("Tensor", resize_to(confidence, (height, width)))
    return Motion(resize_flow(flow, (height, width)), enlarged, cast("Tensor | None", assumed))


def _both(estimator: FlowEstimator, now: Tensor, before: Tensor) -> tuple[Tensor, Tensor]:
    """Flow from `now` to `before` and back, with the estimator's `both` if it has one."""
    if hasattr(estimator, "both"):
        backward, forward = estimator.both(now, before)
        return backward, forward
    fields = estimator(torch.cat((now, before)), torch.cat((before, now)))
    return fields[: len(now)], fields[len(now) :]


def working_size(height: int, width: int, long_side: int) -> tuple[int, int]:
    """Height and width scaled down (never up) to a longer side of at most `long_side` pixels."""
    scale = min(1.0, long_side / max(height, width))
    return max(1, round(height * scale)), max(1, round(width * scale))


def _downscale(image: Tensor, size: tuple[int, int]) -> Tensor:
    """Resample [N, C, H, W] to `size` (height, width) without aliasing, in float32."""
    image = image.float()
    if image.shape[-2:] == size:
        return image
    return F.interpolate(image, size, mode="bilinear", antialias=True, align_corners=False)


@keeps_type
def zero_noise(flow: Any, threshold_px: float) -> Any:
    """Zero flow where it is below `threshold_px`, leave it above twice that, with a ramp between."""
    return flow * clip(sqrt(sum_channels(square(flow))) / threshold_px - 1)


def check_flow(
    now: Field, before: Field, moved: Field, likeness: Field, flow: Field, forward: Field
) -> tuple[Field, Field, Field | None]:
    """Return the flow, its confidence and its assumed share; see `assume_motion` for that and the images.

    Args:
        likeness: the `similarity` of `now` and `moved`.
        flow, forward: from `now` to `before` and back, in pixels.
    """
    (met,) = warp_fields(flow, forward)
    round_trip = _trust_round_trip(*split(flow), *split(met)) * ends_inside(flow)[..., None, :, :]
    flow, assumed = assume_motion(now, before, moved, flow, round_trip)
    confidence = likeness * round_trip
    return flow, confidence if assumed is None else lerp(confidence, ASSUMED_CONFIDENCE, assumed), assumed


def similarity(image: Field, other: Field, flow_error_px: float = FLOW_ERROR_PX) -> Field:
    """1 where two RGB images agree as far as sensor noise and a small misplacement explain, falling to 0.

    The noise is measured on the images themselves, from what a 3×3 mean leaves over, so that a change of
    light is never taken for noise. What a misplacement of `flow_error_px` explains follows from the gradient.
    """
    excess, residue = _compare(tuple(split(image)), tuple(split(image - other)), flow_error_px)
    return _rate_excess(excess, noise_level(residue))


def noise_level(residue: Field) -> Field:
    """The mean absolute noise of each image, given the size of its finest detail in one channel."""
    sample = residue[..., ::_NOISE_STRIDE, ::_NOISE_STRIDE]
    return minimum(image_quantile(sample, _QUIET_SHARE) / _QUIET_LEVEL, _MOST_NOISE)


@pointwise
def slope_of(*rgb: Field) -> Field:
    """The root mean square of the change from pixel to pixel."""
    return sqrt(_mean(*map(_squared_steps, rgb)))


@pointwise
def _trust_round_trip(u: Field, v: Field, met_u: Field, met_v: Field) -> Field:
    """The forward–backward check of Sundaram et al. 2010, for the flow b and the forward flow f∘b it meets.

    e² = |b + f∘b|² against the tolerance 0.01(|b|² + |f∘b|²) + 0.5, and a motion boundary by |∇b|², as in
    Lai et al. 2018 (docs/metrics.md), but as Gaussian and rational weights instead of thresholds.
    """
    length = square(u) + square(v)
    error = square(u + met_u) + square(v + met_v)
    tolerance = 0.01 * (length + square(met_u) + square(met_v)) + 0.5
    edge = (_squared_steps(u) + _squared_steps(v)) / (0.05 * length + 0.05)
    return exp(-error / tolerance) * falloff(edge)


@pointwise
def _compare(
    image: tuple[Field, ...], difference: tuple[Field, ...], flow_error_px: float
) -> tuple[Field, Field]:
    """The difference that no small error of the flow explains, and its finest detail, which is noise."""
    error = _mean(*map(abs, difference))
    residue = _mean(*(abs(one - local_mean(one)) for one in difference))
    return error - flow_error_px * slope_of(*image), residue


@pointwise
def _rate_excess(excess: Field, noise: Field) -> Field:
    return exp(-square(maximum(local_mean(excess) - 1.5 * noise, 0) / ERROR_SCALE))


def _squared_steps(plane: Field) -> Field:
    """|∇|² from forward differences, which are 0 at the far border."""
    return square(convolve(plane, _FORWARD, _SAME)) + square(convolve(plane, _SAME, _FORWARD))


def _mean(red: Field, green: Field, blue: Field) -> Field:
    return (red + green + blue) / 3
