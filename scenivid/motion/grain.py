"""Motion on even, grainy surfaces, where optical flow can't be measured.

On a sky or a wall an estimator matches noise with noise. The result fails the forward–backward check, so
nothing would be deflickered there. `assume_motion` replaces such flow by no motion, or by the camera's pan,
wherever that explains the frame as well as the estimate does.

Two frames can't tell a faint, slow object from grain. The difference between a frame and the mean of its
predecessors can, because a wrong assumption adds up in it while the grain averages out: `drift_check` is the
motion detector of a recursive noise reducer, and withdraws the trust before such an object smears.
"""

from __future__ import annotations

from typing import Any

from scenivid.imaging.fields import (
    Field,
    box_filter,
    downsample,
    image_mean,
    is_blank,
    resample,
    resize_to,
    split,
    sum_channels,
)
from scenivid.imaging.pointwise import clip, lerp, maximum, minimum, pointwise, square, stack, where_less
from scenivid.imaging.ramps import ramp
from scenivid.motion.sampler import ends_inside, warp_fields

CELL = 4
"""Side, in pixels, of the cells in which the statistics are kept."""
WINDOW = 11
"""Side, in cells, of the window over which the noise and the reliability of the flow are averaged."""
RELIABLE = 0.35, 0.6
"""Mean forward–backward check below which the flow is replaced, and above which it is kept."""
LEAST_WEIGHT = 0.01
"""Weight of unreliable flow in the camera's pan: it decides only where no flow is reliable."""
EXTENT = 0.3, 0.5
"""Share of the window that must fit the assumption for it to count at all, and in full. Smaller spots are
occlusions or chance, not surfaces."""
PAN_GAIN = 0.95
"""The pan is assumed if it leaves at most this share of the difference that no motion leaves."""
ASSUMED_CONFIDENCE = 0.95
"""Confidence in assumed motion. It limits the history to about twenty frames, and so any undetected lag."""
FIT_LIMIT = 2.3
"""Difference between two frames, in multiples of the noise, above which the assumption is rejected."""
DRIFT_LIMITS = 4.0, 2.7, 2.2, 2.0
"""The same for the difference from the history, over 1, 3, 6 and 12 pixels; Gaussian noise exceeds them in
0.1 to 11 % of the places, and mostly by little."""
DRIFT_RAMP = 1.5
"""Multiples of the noise beyond a limit at which no trust is left."""
MOST_NOISE = 12 / 255, 7 / 255, 4 / 255, 3 / 255
"""Mean absolute difference that can pass for grain at each of these scales."""
LEAST_NOISE = 0.1 / 255
"""Added to every noise level: rounding to 8 bits leaves as much."""


def assume_motion(
    now: Field, before: Field, moved: Field, flow: Field, round_trip: Field
) -> tuple[Field, Field | None]:
    """Replace unreliable flow where no motion, or a pan, explains the frame up to its grain.

    Args:
        now, before: RGB in [0, 1].
        moved: `before`, warped along the flow.
        flow: from `now` to `before`, in pixels.
        round_trip: its forward–backward check, 0..1.

    Returns:
        The flow, and the share of it that is assumed, 0..1; None if that is known to be blank.
    """
    passed = downsample(round_trip, CELL)
    lost = 1 - ramp(minimum(box_filter(passed, WINDOW), box_filter(passed, 3)), *RELIABLE)
    if is_blank(ramp(box_filter(lost, WINDOW), *EXTENT)):
        return flow, None
    cells = downsample(now, CELL)

    def difference(other: Field) -> Field:
        return sum_channels(abs(box_filter(cells - downsample(other, CELL), 3))) / 3

    noise = box_filter(minimum(difference(moved), MOST_NOISE[2]), WINDOW) + LEAST_NOISE
    weight = square(1 - lost) + LEAST_WEIGHT
    mean_flow: Any = image_mean(downsample(flow, CELL) * weight) / image_mean(weight)
    pan = mean_flow.round()  # interpolation would smooth the grain, and favour any pan
    change = difference(before) / noise
    if not is_blank(pan):
        panned = difference(*warp_fields(pan + 0 * flow, before)) / noise
        even = where_less(minimum(change, panned), FIT_LIMIT, lost, 0 * lost)
        if_panned, if_still = (image_mean(minimum(one, FIT_LIMIT) * even) for one in (panned, change))
        change = where_less(if_panned, PAN_GAIN * if_still, panned, change)
        pan = where_less(if_panned, PAN_GAIN * if_still, pan, 0 * pan)
    fits = clip(FIT_LIMIT + 1 - change)
    fits = lost * minimum(fits, box_filter(fits, 3))
    fits = fits * ramp(box_filter(fits, WINDOW), *EXTENT)
    if is_blank(fits):
        return flow, None
    assumed = resize_to(fits, flow.shape[-2:])
    if not is_blank(pan):  # what it brings in has no past
        assumed = assumed * ends_inside(pan + 0 * flow)[..., None, :, :]
    (u, v), (pan_u, pan_v) = split(flow), split(pan)
    return _replace_flow(u, v, pan_u, pan_v, assumed), assumed


def drift_check(drift: Field, assumed: Field) -> Field:
    """1 where the source differs from its history by grain only or the flow was measured, falling to 0.

    Args:
        drift: the source's luma minus its recursive mean along the flow.
        assumed: as from `assume_motion`, of any size.
    """
    half = downsample(drift, 2)
    errors = abs(drift), *(abs(box_filter(one, 3)) for one in (drift, half, downsample(half, 2)))
    weight = resample(assumed, errors[-1].shape[-2:])
    total = box_filter(weight, WINDOW) + 1e-3
    worst = 0 * weight
    for error, most, limit in reversed(list(zip(errors, MOST_NOISE, DRIFT_LIMITS, strict=True))):
        noise = box_filter(minimum(resample(error, weight.shape[-2:]), most) * weight, WINDOW) / total
        worst = _exceed(error, 1 / (noise + LEAST_NOISE), limit, worst)
    return _withdraw_trust(worst, resample(assumed, drift.shape[-2:]))


@pointwise
def _replace_flow(u: Field, v: Field, pan_u: Field, pan_v: Field, assumed: Field) -> Field:
    return stack(lerp(u, pan_u, assumed), lerp(v, pan_v, assumed))


@pointwise
def _exceed(error: Field, per_noise: Field, limit: float, worst: Field) -> Field:
    return maximum(error * per_noise - limit, worst)


@pointwise
def _withdraw_trust(worst: Field, assumed: Field) -> Field:
    return 1 - assumed * minimum(worst / DRIFT_RAMP, 1)
