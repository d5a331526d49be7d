"""Motion between consecutive frames with a soft confidence: forward–backward and photometric checks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from scenivid.imaging.tensors import enlarge, gradient_square, mean3, slope
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.motion.grain import ASSUMED_CONFIDENCE, assume_motion
from scenivid.motion.warp import inside, resize_flow, warp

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
    now, before = shrink(current, size), shrink(previous, size)
    assumed = None
    if estimator is None:
        backward = now.new_zeros(count, 2, *size)
        confidence = similarity(now, warp(before, backward), FLOW_ERROR_PX)
    else:
        backward, forward = _both(estimator, now, before)
        backward = zero_noise(backward, STILL_PX * max(size) / max(height, width))
        trip = forward_backward_check(backward, forward)
        confidence = similarity(now, warp(before, backward), FLOW_ERROR_PX) * trip
        backward, assumed = assume_motion(now, before, backward, trip)
        confidence = confidence + assumed * (ASSUMED_CONFIDENCE - confidence)
    confidence = enlarge(confidence, (height, width))
    return Motion(resize_flow(backward, (height, width)), confidence, assumed)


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


def shrink(image: Tensor, size: tuple[int, int]) -> Tensor:
    """Resample [N, C, H, W] to `size` (height, width) without aliasing, in float32."""
    image = image.float()
    if image.shape[-2:] == size:
        return image
    return F.interpolate(image, size, mode="bilinear", antialias=True, align_corners=False)


def zero_noise(flow: Tensor, threshold_px: float) -> Tensor:
    """Zero flow where it is below `threshold_px`, leave it above twice that, with a ramp between."""
    speed = flow.square().sum(dim=1, keepdim=True).sqrt()
    settled: Tensor = flow * (speed / threshold_px - 1).clamp(0, 1)
    return settled


def forward_backward_check(backward: Tensor, forward: Tensor) -> Tensor:
    """Soft forward–backward check with soft motion boundaries, after Sundaram et al. 2010.

    e² = |b + f∘b|² against the tolerance 0.01(|b|² + |f∘b|²) + 0.5; boundary |∇b|² against 0.01|b|² + 0.002,
    as in Lai et al. 2018 (docs/metrics.md), but as Gaussian and rational weights instead of thresholds.

    Args:
        backward, forward: [N, 2, H, W], current → previous and previous → current, in pixels.

    Returns:
        [N, 1, H, W], 1 where the two flows undo each other.
    """
    there = warp(forward, backward)
    square = backward.square().sum(dim=1, keepdim=True)
    error = (backward + there).square().sum(dim=1, keepdim=True)
    tolerance = 0.01 * (square + there.square().sum(dim=1, keepdim=True)) + 0.5
    edge = gradient_square(backward)
    smooth = 1 / (1 + (edge / (0.05 * square + 0.05)).square())
    return torch.exp(-error / tolerance) * smooth * inside(backward)


def similarity(image: Tensor, other: Tensor, flow_error_px: float) -> Tensor:
    """1 where two images agree as far as sensor noise and a small misplacement explain, falling to 0.

    The noise is measured on the images themselves, from what a 3×3 mean leaves over, so that a change of
    light is never taken for noise. What a misplacement explains follows from the local gradient.

    Args:
        image, other: [N, C, H, W], in [0, 1].
        flow_error_px: misplacement to forgive, in pixels of these images.

    Returns:
        [N, 1, H, W].
    """
    difference = image - other
    error = mean3(difference.abs().mean(dim=1, keepdim=True))
    noise = noise_level(difference - mean3(difference))
    excess = (error - 1.5 * noise - flow_error_px * slope(image)).clamp(min=0)
    return torch.exp(-(excess / ERROR_SCALE).square())


def noise_level(residue: Tensor) -> Tensor:
    """Mean absolute noise, from the quieter part of a sample of the frame; at most 0.03.

    The lower third of |x| for Gaussian x with mean absolute value m is 0.54 m, and most images are quiet
    enough for a third of their pixels to hold nothing but noise.

    Args:
        residue: [N, C, H, W], high frequencies in [-1, 1].

    Returns:
        [N, 1, 1, 1].
    """
    sample = residue[..., ::5, ::5].abs().mean(dim=1).flatten(1)
    rank = max(1, sample.shape[1] // 3)
    return (sample.kthvalue(rank, dim=1).values / 0.54).clamp(max=0.03).view(-1, 1, 1, 1)
