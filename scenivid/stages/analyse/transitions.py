"""Detects gradual changes of shot without look-ahead: dissolves, fades, wipes and whip pans.

Each frame is compared with samples from the last seconds. Colour histograms hardly change with motion, so a
large change of them is a change of light if the details have stayed, and a transition if the details and the
layout have gone too. An object that comes close does the same, but with parallax, which edits don't have.
Between shots of similar colours, a transition is recognized if most pixels change although nothing moves.
A frame that is suddenly brighter is left out, until that light has lasted too long for a flash.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.motion.handover import EASE_S, USUAL_INTERVAL_S, Handover
from scenivid.stages.analyse.cuts import BLANK_CONTRAST, BgrThumbnail, correlate, high_pass

_SIZE = (96, 54)
"""Width and height at which frames are compared, whatever their aspect ratio."""
_LAYOUT_SIZE = (32, 18)
_LEAST_SHIFT = 2
"""Pixels by which details are shifted to match, even if the flow has found no motion."""
_LARGEST_SHIFT = 13
_BINS = 16
"""Histogram bins for each channel."""
_BIN_SIGMA = 0.6
"""Blur of the histogram, in bins, so that a plain wall doesn't jump from one bin to the next."""
_SEAM_NOISE = 6.0
"""Added to the usual strength of an edge, in 8-bit levels summed over the channels."""


@dataclass(frozen=True)
class _Evidence:
    """What tells a transition from the changes within a shot. Motion is in widths of the frame."""

    longest_s: float = 2.3
    """Age of the oldest sample. A slower transition is found once enough of it falls within this time."""
    sample_interval_s: float = 0.24
    colours: float = 0.18
    """`View.colour_change` that is rare within a shot. Unrelated shots typically have 0.5."""
    same_details: float = 0.65
    """`View.similarity` from which only the light has changed."""
    other_details: float = 0.5
    """The same below which the scene may be another."""
    least: float = 0.28
    """The least geometric mean of that and `View.layout_change`. Two landscapes have a similar layout."""
    parallax: float = 0.19
    """Parallax that accounts for a complete change of colours and layout."""
    relit_parallax: float = 0.1
    """The same for the colours alone."""
    fastest_parallax: float = 0.3
    """Parallax per second that counts at most. The flow of a blurred or mixed frame is noise."""
    steady_pan: tuple[float, float] = (0.15, 0.3)
    """Speed of the camera per second over which a pan counts as parallax: it shows more of the same shot."""
    rigid: float = 0.35
    """Deviation of the flow from a pan, as a share of it, above which that pan is noise."""
    seam: float = 2.5
    """Strength of a straight edge, relative to the usual, from which that pan is a slide instead."""
    whip_pan: tuple[float, float] = (1.2, 1.8)
    """The speed over which neither counts any longer."""
    faded: tuple[float, float] = (0.1, 0.35)
    """Ratio of two frames' contrasts over which the fainter one comes to show its scene."""
    still_layout: float = 0.5
    """The least `View.layout_change` between shots of similar colours."""
    still_motion: float = 0.06
    """Motion that accounts for a complete change of layout."""
    changed_level: float = 6.0
    """Difference in 8-bit luma that three quarters of the pixels then exceed."""
    flash_gain: float = 1.08
    flash_level: float = 3.0
    """A flash has more than this factor of the previous mean luma, plus these 8-bit levels."""
    flash_share: float = 0.2
    """The least share of pixels that are brighter by as much. A caption covers less."""


@dataclass(frozen=True)
class _Timing:
    """When a handover begins and ends."""

    window_s: float = 0.08
    """The shortest time over which the speed of the change is measured."""
    window_share: float = 0.15
    """The same as a share of the transition so far, since a slow one changes little in each frame."""
    slowed: float = 0.6
    """Speed of the colours, relative to the transition's mean, below which it has come to rest."""
    slowed_in_place: float = 1.5
    """The same if they get no further from the old shot's, since motion in the new shot changes them too."""
    advancing: float = 0.1
    """Relative speed away from the old shot that counts as getting further."""
    longest_s: float = 3.0
    """Time after which it counts as ended, however restless the new shot is."""
    linger_s: float = 0.4
    """How long the handover then goes on, so that it is complete."""
    watch_s: float = 1.2
    """How long it may resume, in case the transition has only slowed down."""
    resumed: float = 0.06
    """`View.colour_change` within that time which shows that it had."""
    dimmed: float = 0.95
    """Share of its brightness below which a scene may be fading out. Its exposure must not undo that."""
    flash_s: float = 0.09
    """Longest time from the first frame of a flash to its last: three frames at 24 or 30 fps."""


_EVIDENCE = _Evidence()
_TIMING = _Timing()
_BIN_BLUR = np.exp(-0.5 * (np.subtract.outer(range(_BINS), range(_BINS)) / _BIN_SIGMA) ** 2)
_BIN_BLUR /= _BIN_BLUR.sum(0)


@dataclass(frozen=True, eq=False)
class View:
    """A frame, reduced for comparisons."""

    image: BgrThumbnail
    clock_s: float = 0.0
    """Time since the last cut."""
    motion: float = 0.0
    """Mean length of the optical flow, summed since then."""
    parallax: float = 0.0
    """The same for its median deviation from the camera's pan, and for a steady pan."""

    @classmethod
    def of(cls, thumbnail: BgrThumbnail) -> View:
        return cls(cv.resize(thumbnail, _SIZE, interpolation=cv2.INTER_AREA))

    @cached_property
    def grey(self) -> BgrThumbnail:
        return np.asarray(cv.cvtColor(self.image, cv2.COLOR_BGR2GRAY))

    @cached_property
    def contrast(self) -> float:
        return float(self.grey.std()) / 255

    @cached_property
    def details(self) -> Plane:
        return high_pass(np.asarray(self.grey / np.float32(255), np.float32))

    @cached_property
    def root_histogram(self) -> Plane:
        counts = cv.calcHist([self.image], [0, 1, 2], None, [_BINS] * 3, [0, 256] * 3).reshape([_BINS] * 3)
        blurred = _BIN_BLUR @ (_BIN_BLUR @ counts @ _BIN_BLUR.T).reshape(_BINS, -1)
        return np.asarray(np.sqrt(blurred.ravel() / self.grey.size), np.float32)

    @cached_property
    def layout(self) -> Plane:
        coarse = cv.resize(self.image, _LAYOUT_SIZE, interpolation=cv2.INTER_AREA).astype(np.float32)
        coarse -= coarse.mean((0, 1))
        return np.asarray(coarse / (np.sqrt(np.square(coarse).sum()) + 1))

    def colour_change(self, other: View) -> float:
        """The squared Hellinger distance of the histograms: 0 for equal colours, 1 if none is shared."""
        return float(np.square(self.root_histogram - other.root_histogram).sum()) / 2

    def layout_change(self, other: View) -> float:
        """One minus the correlation of the coarse images, at most 1."""
        return 1 - max(float((self.layout * other.layout).sum()), 0.0) * self._visibility(other)

    def similarity(self, other: View) -> float:
        """The correlation of the details, at the best shift that the motion in between allows."""
        reach = min(_LEAST_SHIFT + round(abs(self.motion - other.motion) * _SIZE[0]), _LARGEST_SHIFT)
        return correlate(self.details, other.details[reach:-reach, reach:-reach]) * self._visibility(other)

    def _visibility(self, other: View) -> float:
        fainter, stronger = sorted((self.contrast, other.contrast))
        return ramp(fainter / max(stronger, BLANK_CONTRAST), *_EVIDENCE.faded)


@dataclass(frozen=True, eq=False)
class _Change:
    """A transition or a change of light that is under way."""

    origin: View
    """A frame of the shot that it leaves."""
    since_s: float
    """The `clock_s` at which it was noticed, or last showed a blank frame."""
    is_transition: bool = False
    rest: View | None = None
    """The frame in which it seems to have ended."""

    def has_left_its_scene(self, view: View) -> bool:
        """False for a change of light, and for a flash, after which the scene returns."""
        has_colours = view.colour_change(self.origin) < _EVIDENCE.colours
        has_returned = has_colours and view.similarity(self.origin) >= _EVIDENCE.other_details
        return self.is_transition and not has_returned


@dataclass(frozen=True, eq=False)
class TransitionDetector:
    """The state of the detection after some frames."""

    handover: Handover = Handover()
    """That of the last frame."""
    time_s: float = 0.0
    samples: tuple[View, ...] = ()
    """Earlier frames of the shot, oldest first."""
    recent: tuple[View, ...] = ()
    """The last frame, and during a change those before it."""
    change: _Change | None = None
    brightening_s: float | None = None
    """Time since the first of consecutive frames that are each much brighter than the last of `recent`."""

    @property
    def progress(self) -> tuple[bool, bool, bool]:
        """All that outlasts a cut: whether there is a change, it is midway, and it is a transition."""
        change = self.change
        return (True, change.rest is None, change.is_transition) if change else (False, False, False)

    @classmethod
    def begin_shot(cls, image: BgrThumbnail, time_s: float, progress: Sequence[int]) -> TransitionDetector:
        """The state after the first frame of a shot, given the `progress` before it."""
        view = View.of(image)
        has_change, is_midway, is_transition = map(bool, progress)
        # The cut detector may take one frame of a quick transition for a cut.
        change = _Change(view, 0.0, is_transition) if is_midway else None
        # If it goes on getting brighter, that is no flash.
        return cls(Handover(), time_s, (view,), (view,), change, _TIMING.flash_s if has_change else None)

    @classmethod
    def resume(cls, image: BgrThumbnail, time_s: float, handover: Handover) -> TransitionDetector:
        """The state after a frame of which only the handover is known."""
        is_midway = bool(handover.light or handover.content)
        progress = is_midway, is_midway, bool(handover.content)
        return replace(cls.begin_shot(image, time_s, progress), handover=handover)

    def after(self, image: BgrThumbnail, time_s: float, cut: bool) -> TransitionDetector:
        """The state after one more frame, given without its black bars. `cut` says whether it is one."""
        if cut or not self.recent:
            return self.begin_shot(image, time_s, self.progress)
        view = View.of(image)
        is_midway = self.change is not None and self.change.rest is None
        elapsed_s = time_s - self.time_s if time_s > self.time_s else USUAL_INTERVAL_S
        brightening_s = None
        if _is_much_brighter(self.recent[-1], view):
            brightening_s = 0.0 if self.brightening_s is None else self.brightening_s + elapsed_s
            if brightening_s < _TIMING.flash_s and not (is_midway or self.handover.content):
                handover = Handover(settled_s=self.handover.settled_s, flash=True)
                return replace(self, handover=handover, time_s=time_s, brightening_s=brightening_s)
        view = _follow_motion(self.recent[-1], view, elapsed_s)
        samples = tuple(one for one in self.samples if view.clock_s - one.clock_s < _EVIDENCE.longest_s)
        noticed = _notice(self.change, samples, view)
        change = noticed and _check_rest(noticed, self.recent, view)
        if change is None and noticed and (rest := noticed.rest):
            samples = (rest, *(one for one in samples if one.clock_s > rest.clock_s))
        if not samples or view.clock_s - samples[-1].clock_s >= _EVIDENCE.sample_interval_s:
            samples = (*samples, view)
        kept_s = _TIMING.window_share * _TIMING.longest_s if change else 0.0
        recent = (*(one for one in self.recent if view.clock_s - one.clock_s < kept_s), view)
        handover = _pace(self.handover, change, view, elapsed_s)
        if change and change.rest is view and change.has_left_its_scene(view):
            handover = replace(handover, settled_s=time_s)
        return TransitionDetector(handover, time_s, samples, recent, change, brightening_s)


def _follow_motion(previous: View, view: View, elapsed_s: float) -> View:
    dis = cv.DISOpticalFlow_create(cv2.DISOPTICAL_FLOW_PRESET_ULTRAFAST)
    dis.setFinestScale(0)
    flow = dis.calc(view.grey, previous.grey, None)[::2, ::2].reshape(-1, 2) / _SIZE[0]
    pan = np.median(flow, 0)
    deviation = float(np.median(abs(flow - pan).sum(1)))
    parallax = min(deviation, _EVIDENCE.fastest_parallax * elapsed_s)
    speed = math.hypot(*pan) / elapsed_s
    steady = ramp(speed, *_EVIDENCE.steady_pan) * (deviation < _EVIDENCE.rigid * speed * elapsed_s)
    if steady and not _has_seam(view, int(abs(pan[0]) > abs(pan[1]))):
        parallax += steady * speed * elapsed_s
    parallax *= 1 - ramp(speed, *_EVIDENCE.whip_pan)
    motion = float(abs(flow).sum(1).mean())
    return View(
        view.image, previous.clock_s + elapsed_s, previous.motion + motion, previous.parallax + parallax
    )


def _has_seam(view: View, axis: int) -> bool:
    """Whether a straight edge crosses an axis of the frame, as where one shot pushes another out."""
    image = np.moveaxis(view.image.astype(np.float32), axis, 0)
    edges = np.quantile(abs(image[2:] - image[:-2]).sum(2), 0.25, axis=1)
    return bool(edges.max() > _EVIDENCE.seam * (np.median(edges) + _SEAM_NOISE))


def _notice(change: _Change | None, samples: tuple[View, ...], view: View) -> _Change | None:
    """Begin a change, or find that a change of light is a transition."""
    if change is not None and change.is_transition:
        return change
    for sample in reversed(samples):
        if _is_other_scene(sample, view):
            return _Change(change.origin if change else sample, view.clock_s, is_transition=True)
    relit = (sample for sample in reversed(samples) if _is_relit(sample, view))
    if change is None and (origin := next(relit, None)):
        return _Change(origin, view.clock_s)
    return change


def _is_much_brighter(earlier: View, view: View) -> bool:
    excess = view.grey - (_EVIDENCE.flash_gain * earlier.grey + _EVIDENCE.flash_level)
    darker = view.grey + _EVIDENCE.flash_level < earlier.grey  # by motion, which brightens as many pixels
    return bool(excess.mean() > 0 and np.mean(excess > 0) - darker.mean() > _EVIDENCE.flash_share)


def _is_relit(earlier: View, view: View) -> bool:
    colours = view.colour_change(earlier)
    is_unexplained = view.parallax - earlier.parallax < _EVIDENCE.relit_parallax * colours
    return (
        colours > _EVIDENCE.colours and is_unexplained and view.similarity(earlier) >= _EVIDENCE.same_details
    )


def _is_other_scene(earlier: View, view: View) -> bool:
    layout = view.layout_change(earlier)
    if (colours := view.colour_change(earlier)) > _EVIDENCE.colours:
        amount = math.sqrt(colours * layout)
        parallax = view.parallax - earlier.parallax
        is_unexplained = amount > _EVIDENCE.least and parallax < _EVIDENCE.parallax * amount
    else:
        is_unexplained = (
            layout > _EVIDENCE.still_layout
            and view.motion - earlier.motion < _EVIDENCE.still_motion * layout
            and np.quantile(cv.absdiff(view.grey, earlier.grey), 0.25) > _EVIDENCE.changed_level
        )
    return bool(is_unexplained and view.similarity(earlier) < _EVIDENCE.other_details)


def _check_rest(change: _Change, recent: tuple[View, ...], view: View) -> _Change | None:
    """Mark the frame in which a change comes to rest; return None once it has stayed so."""
    if (rest := change.rest) is not None:
        has_resumed = view.colour_change(rest) > _TIMING.resumed
        if has_resumed:  # a shot that never rests is given up, and is watched like any other
            is_recent = view.clock_s - change.since_s < _TIMING.longest_s
            return replace(change, rest=None) if is_recent else None
        return change if view.clock_s - rest.clock_s < _TIMING.watch_s else None
    if view.contrast < BLANK_CONTRAST:
        return replace(change, since_s=view.clock_s)
    duration_s = view.clock_s - change.origin.clock_s
    window_s = max(_TIMING.window_s, _TIMING.window_share * min(duration_s, _TIMING.longest_s / 2))
    earlier = next((one for one in reversed(recent) if view.clock_s - one.clock_s >= window_s), None)
    if earlier is None:
        return change
    before, now = (math.sqrt(one.colour_change(change.origin)) for one in (earlier, view))
    mean_step = max(now, math.sqrt(_EVIDENCE.colours)) * (view.clock_s - earlier.clock_s) / duration_s
    is_advancing = now - before > _TIMING.advancing * mean_step
    slowed = _TIMING.slowed if is_advancing else _TIMING.slowed_in_place
    has_slowed = math.sqrt(view.colour_change(earlier)) < slowed * mean_step
    has_ended = has_slowed or view.clock_s - change.since_s > _TIMING.longest_s
    return replace(change, rest=view) if has_ended else change


def _pace(handover: Handover, change: _Change | None, view: View, elapsed_s: float) -> Handover:
    if change is None or (change.rest and view.clock_s - change.rest.clock_s >= _TIMING.linger_s):
        return Handover(settled_s=handover.settled_s)
    step = elapsed_s / EASE_S
    is_dimmer = view.grey.mean() < _TIMING.dimmed * change.origin.grey.mean()
    may_fade_out = is_dimmer and change.rest is None and not change.is_transition
    light = 0.0 if may_fade_out else min(handover.light + step, 1.0)
    content = min(handover.content + step, 1.0) if change.is_transition else 0.0
    return Handover(light, content, handover.settled_s)
