"""Inbetweens: skipped frames that are made from the finished drawings before and after them.

Unlike `interpolator`, this comes after all effects, so a skipped frame costs little more than its flow. The
source's flow doesn't follow painted clouds or drawn eyes, so the drawings have their own flow D. At the
position p in time, from 0 to 1:

    flow to the earlier drawing = f + p · (D − g)

f and g lead from this frame's source and from the later drawing's to the earlier one's. D − g is the drift of
the drawing over its source. Where it tears, a shape has been replaced, such as an open eye by a closed one.
The warped drawings are blended only where they are alike, so tones change smoothly, but no line doubles.
Elsewhere the earlier one shows, so that what the flow loses is held and never erased. Captions and
other overlays are taken from it without warping.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cache

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import (
    box_blur,
    gaussian_blur,
    gradient_magnitude,
    masked_means,
    mean3,
    square_kernel,
    to_uint8,
)
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.placement import evaluate, scale_and_add
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import halve, resize
from scenivid.imaging.row_band import RowBand
from scenivid.motion.consistency import STILL_PX, zero_noise
from scenivid.motion.dis import Dis, Effort
from scenivid.motion.planes import MotionFrame
from scenivid.motion.sampler import FlowSampler, ends_inside
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.analyse.frame_selection import measure_worst_window
from scenivid.stages.frame import Frame

_ALIKE = (0.3, 0.15)
"""Difference in luma over which the drawings come to be blended."""
_INVERSION_STEPS = 2
"""Fixed-point iterations that invert the flow between the drawings."""
_TEXTURED = (1.5, 3.0)
"""Slope of the source, in 8-bit levels per pixel of the flow, over which its flow becomes more than noise."""
_TEXTURE_REACH = 2
"""Distance, in those pixels, over which an edge has that effect."""
_FILL_SIGMA = 24.0
"""Sigma of the surroundings from which a blank area takes its flow."""
_INTACT = (0.8, 0.4)
"""Slope of the flow over which it changes from a tear to a deformation."""
_TEAR_REACH = 6
"""Distance around a tear in which the flow is replaced."""
_ERROR_WINDOW = (25, 25)
"""Covers both places of a thing that the flow has lost. What jumps further is drawn."""
_CONFIRMED = (0.5, 0.3)
"""Ratio of the squared errors over which a torn flow comes to be kept. Erasing a lost ball only halves it."""
_LEAST_ERROR = 1e-6
_CHANGE_WINDOW = (5, 5)
"""About an eye, in pixels of the flow."""
_REPEAT_NOISE = 0.15
"""Share of a busy frame's change by which a codec alters its copy. Real motion rarely stops so abruptly."""
_BUSY_SEARCH = Dis(Effort.SPARSE)
"""Finds D in busy footage. A finer search would take a third longer, and change nothing visible there."""


@dataclass(frozen=True, eq=False)
class _Later:
    """The drawing that ends a gap."""

    image: Clip | StoredClip
    time_s: Fraction
    steady: Plane
    """0 where its source shows something new, such as a digit or a flash, which must not appear early."""
    drawn: Plane
    """D in the formula, [2, h, w]."""
    drift: Plane
    """D − g, or 0 around its tears."""


def draw_inbetweens(
    search: Dis, frames: Sequence[Frame], previous: Frame, following: Frame | None
) -> list[Clip | StoredClip]:
    """Return the results of consecutive skipped frames. `following` is None at the end of a shot."""
    assert previous.result is not None
    earlier = previous.result
    if not any(frame.choice and frame.choice.is_calm for frame in frames):
        search = _BUSY_SEARCH
    later = cache(lambda: None if following is None else _follow_drawings(search, earlier, following))
    results = []
    for frame in frames:
        result = _repeat(frame, previous, following)
        if result is None:
            result = _draw(frame, previous, later()).as_clip(earlier)
        results.append(replace(result, pts=frame.source.pts, durations=frame.source.durations))
    return results


def _repeat(frame: Frame, previous: Frame, following: Frame | None) -> Clip | StoredClip | None:
    """The result of a drawing that has the frame's source, as after a conversion from 24 to 30 fps."""
    assert frame.choice
    change = _measure_change(frame, previous)
    if change == 0:
        return previous.result
    noise = 0 if frame.choice.is_calm else _REPEAT_NOISE * change
    return following.result if following and _measure_change(frame, following) <= noise else None


def _measure_change(frame: Frame, drawing: Frame) -> float:
    """The difference of their sources where it is largest."""
    assert frame.choice and drawing.choice
    difference = np.abs(frame.choice.frame.rgb - drawing.choice.frame.rgb).max(0)
    return measure_worst_window(difference, _CHANGE_WINDOW)


def _follow_drawings(search: Dis, earlier: Clip | StoredClip, following: Frame) -> _Later:
    assert following.choice and following.choice.match and following.result is not None
    filmed = following.choice.match.found
    lumas = (resize(Canvas.of(one).luma, filmed.shape[1:]) for one in (following.result, earlier))
    found = search.between(*map(to_uint8, lumas))
    assert following.choice.changes is not None
    steady = mean3(cv.erode(following.choice.match.likeness * (1 - following.choice.changes), None))
    drawn = lerp(filmed, np.stack(cv.split(found)), steady)
    drift = drawn - _fill_blanks(filmed, following.choice.frame)
    return _Later(following.result, following.source.pts[0], steady, drawn, drift * _find_intact(drift))


def _draw(frame: Frame, previous: Frame, later: _Later | None) -> Canvas:
    assert previous.result is not None
    back = _follow_source(frame, previous, is_last=later is None)
    if later is None:
        out = _warp(Canvas.of(previous.result), back)
    else:
        elapsed_s, gap_s = (time_s - previous.source.pts[0] for time_s in (frame.source.pts[0], later.time_s))
        position = float(elapsed_s / max(gap_s, elapsed_s))
        back += position * later.drift
        out = _warp(Canvas.of(previous.result), back)
        _blend_later(out, later, back, position)
    if (fixed := _find_fixed(frame, back)) is not None:
        band = RowBand.around(fixed, out.size[0])
        earlier = band.crop_canvas(Canvas.of(previous.result))  # keeping it would raise the peak of memory
        band.crop_canvas(out).mix(earlier, band.crop(fixed))
    return out


def _find_fixed(frame: Frame, back: Plane) -> Plane | None:
    """Where the earlier drawing isn't warped: on overlays, and where the flow would put their copies."""
    overlays = frame.own_overlays
    if overlays is None or (surrounded := overlays.surround_fixed()) is None:
        return None
    fixed = np.divide(surrounded, 255, dtype=np.float32)
    return mean3(np.maximum(fixed, FlowSampler(back, fixed.shape).linear_planes([fixed])[0]))


def _blend_later(out: Canvas, later: _Later, back: Plane, position: float) -> None:
    onward = _subtract_flow(back, later.drawn)
    other = _warp(Canvas.of(later.image), onward)

    in_earlier, in_later = (ends_inside(flow).astype(np.float32) for flow in (back, onward))
    share = position * later.steady * in_earlier * in_later
    alike = ramp(cv.dilate(halve(cv.absdiff(out.luma, other.luma)), None), *_ALIKE)
    out.mix(other, evaluate(scale_and_add, alike, share, in_later * (1 - in_earlier)))


def _follow_source(frame: Frame, previous: Frame, is_last: bool) -> Plane:
    """f in the formula. Around a tear, it is replaced by its surroundings unless the source confirms it."""
    assert frame.choice and frame.choice.match and previous.choice
    source, match = frame.choice.frame, frame.choice.match
    flow = _fill_blanks(match.flow if is_last else match.found, source)
    if frame.choice.is_calm:
        return flow
    held = _fill(flow, _find_intact(flow), _TEAR_REACH)
    warped = FlowSampler(held, held.shape[1:]).linear_planes(list(previous.choice.frame.rgb))
    own_error, held_error = (_measure_error(source, one) for one in (match.moved, warped))
    return np.asarray(lerp(held, flow, ramp(own_error / held_error, *_CONFIRMED)))


def _measure_error(source: MotionFrame, warped: Plane) -> Plane:
    return box_blur(np.square(source.rgb - warped).sum(0), _ERROR_WINDOW) + _LEAST_ERROR


def _fill_blanks(flow: Plane, source: MotionFrame) -> Plane:
    """Replace each component of the flow by that of its surroundings where the source doesn't determine it.

    An edge shows only the motion across it (the aperture problem). Along a hazy horizon, the flow is noise,
    which would shake the painted clouds above it.
    """
    grey = source.grey.astype(np.float32)
    components = []
    for component, axis in zip(flow, ((1, 0), (0, 1)), strict=True):
        slope = np.abs(cv.Sobel(grey, -1, *axis, scale=1 / 8))
        textured = mean3(cv.dilate(ramp(slope, *_TEXTURED), square_kernel(_TEXTURE_REACH)))
        components.append(_fill(component[None], textured, _FILL_SIGMA))
    return np.concatenate(components)


def _find_intact(flow: Plane) -> Plane:
    """0 around the tears of a flow, where it would squeeze away a ball that it can't follow."""
    intact = ramp(gradient_magnitude(flow[0]) + gradient_magnitude(flow[1]), *_INTACT)
    return gaussian_blur(cv.erode(intact, square_kernel(_TEAR_REACH)), _TEAR_REACH / 3)


def _fill(flow: Plane, kept: Plane, sigma: float) -> Plane:
    return np.asarray(lerp(np.stack(masked_means(list(flow), kept, sigma)), flow, kept))


def _subtract_flow(own: Plane, between: Plane) -> Plane:
    """The flow to the later drawing, from the flows of this frame and of that drawing to the earlier one."""
    onward = own - between
    for _ in range(_INVERSION_STEPS):
        onward = own - FlowSampler(onward, onward.shape[1:]).linear_planes(list(between))
    return onward


def _warp(canvas: Canvas, flow: Plane) -> Canvas:
    flow = zero_noise(flow, STILL_PX * flow.shape[1] / canvas.size[0])
    luma, chroma = (FlowSampler(flow, one.shape[-2:]).cubic(one) for one in (canvas.luma, canvas.chroma))
    return Canvas(luma, chroma, canvas.matrix)
