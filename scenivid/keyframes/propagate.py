"""Propagates painted keyframes through each interval: a part of a shot between keyframes or scene cuts.

Where a large area appears that no keyframe shows, a slightly later frame is synthesized in the keyframes'
style and tracked like a keyframe, so that the new area doesn't flicker. Small areas are left to
`keyframe_rendering.redraw`.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Container, Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import groupby, pairwise
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import cv
from scenivid.keyframe_rendering.correspondences import Mask, identity_map, in_bounds, sample_exemplars, warp
from scenivid.keyframe_rendering.fades import Fades
from scenivid.keyframe_rendering.flow import figure_mask, texture_confidence
from scenivid.keyframe_rendering.redraw import OPAQUE_LABEL, Exemplar, detect_change, grow_mask
from scenivid.keyframe_rendering.renderer import override_by_error, transition_order
from scenivid.keyframe_rendering.storage import TrackedFrame, open_archive, save_interval, tracking_size
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import FrameSampler, Progress, SampledFrame
from scenivid.keyframes.synthesis import KeyframeSynthesizer
from scenivid.keyframes.tracker import Tracker, TrackingState, large_areas
from scenivid.pixels import Bitmap

_MAX_EXAMPLES = 3
"""Keyframes from which a shot that has none is synthesized."""
_MIN_RECOGNISED = 0.2
"""Fraction of a frame that must match a keyframe of another shot for that keyframe to be tracked."""
_NEW_FRACTION = 0.01
"""Fraction of a frame that must be new for a later frame to be synthesized."""
_LOST_FRACTION = 0.05
"""Fraction of a frame that must still be new after that for the frame itself to be synthesized."""
_LOOKAHEAD = 5
"""Sampled frames from the first that shows new content to the one that is synthesized."""
_MARGIN_PX = 13
"""Side of the square that is synthesized around each pixel that a tracked frame refers to."""
_FLAT_WEIGHT = 0.2
"""Weight of flat areas in `TrackedFrame.unmatched`, compared with 1.2 for textured ones."""
_MIN_UNMATCHED = 0.002
"""`TrackedFrame.unmatched` below which the keyframes count as showing all of a frame."""
_NEAR_WORST = 0.97
"""Fraction of the largest `TrackedFrame.unmatched` from which a frame counts as equally uncertain."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class KeyframeInterval:
    """The frames to track in a part of a shot that is bounded by painted keyframes or scene cuts."""

    samples: tuple[SampledFrame, ...]
    begins_painted: bool
    ends_painted: bool

    def cache_key(self) -> bytes:
        """Identify this part of the shot for its cache file's name. Changing the text loses cached files."""
        stops = [f"Stop(time={s.time!r}, shot={s.shot}, name={s.name!r})" for s in self.samples]
        ends = f"begins_painted={self.begins_painted}, ends_painted={self.ends_painted}"
        return f"Stretch(stops=({', '.join(stops)}{',' * (len(stops) == 1)}), {ends})".encode()


def propagate_keyframes(
    sampler: FrameSampler,
    keyframes: Sequence[SampledKeyframe],
    skipped: Container[int],
    fades: Fades,
    cache_path: Callable[[Sequence[object]], Path],
    progress: Progress,
) -> dict[int, list[Path]]:
    """Track each part of a shot between keyframes, and return the cache files of each shot.

    Args:
        keyframes: in order of time.
        skipped: the shots to leave out.
        fades: those that were undone in the sampler's frames.
        cache_path: names the cache file of such a part, given all values that it depends on.
    """
    intervals = [
        part for part in _split_intervals(sampler, keyframes) if part[0].samples[0].shot not in skipped
    ]
    done, total = 0, sum(len(interval.samples) for interval, _ in intervals)

    def with_progress(frames: Iterator[TrackedFrame]) -> Iterator[TrackedFrame]:
        nonlocal done
        for frame in frames:
            yield frame
            progress(done := done + 1, total)

    files: dict[int, list[Path]] = {}
    reused, synthesizer, fitted_to = 0, None, list[SampledKeyframe]()
    for interval, used in intervals:
        faded = fades.identify([float(sample.time) for sample in interval.samples])
        file = cache_path([interval.cache_key(), *(keyframe.digest for keyframe in used), *faded])
        files.setdefault(interval.samples[0].shot, []).append(file)
        if file.is_file():
            reused += 1
            progress(done := done + len(interval.samples), total)
            continue
        if synthesizer is None or used != fitted_to:
            synthesizer, fitted_to = KeyframeSynthesizer([keyframe.example for keyframe in used]), used
        propagator = IntervalPropagator(sampler, synthesizer)
        save_interval(
            propagator.exemplars(), with_progress(propagator.track(interval)), file, synthesizer.model
        )
    if reused:
        _log.info("%d of %d intervals between keyframes are unchanged and reused", reused, len(intervals))
    return files


def find_least_certain(
    files: Sequence[Path], fades: Fades, turn_s: float | None = None
) -> tuple[Fraction, float] | None:
    """Return the time of the frame that the keyframes cover least, and its uncovered fraction; or None.

    Args:
        fades: their frames aren't worth painting.
        turn_s: the time at which a painted head has turned too far. The nearest tracked frame is returned.
    """
    times, unmatched = list[str](), list[float]()
    for file in files:
        with open_archive(file) as entries:
            times += entries["times"].tolist()
            unmatched += entries["unmatched"].tolist()
    unmatched = [
        0.0 if fades.at(float(Fraction(time))) else one for time, one in zip(times, unmatched, strict=True)
    ]
    if turn_s is not None:
        nearest = int(np.argmin([abs(Fraction(time) - turn_s) for time in times]))
        return Fraction(times[nearest]), unmatched[nearest]
    if (worst := max(unmatched, default=0.0)) < _MIN_UNMATCHED:
        return None
    groups = groupby(range(len(times)), lambda index: unmatched[index] >= _NEAR_WORST * worst)
    longest = max((list(run) for is_uncertain, run in groups if is_uncertain), key=len)
    middle = longest[len(longest) // 2]
    return Fraction(times[middle]), unmatched[middle]


class IntervalPropagator:
    """Tracks painted keyframes through one part of a shot. Exhaust `track` before calling `exemplars`."""

    def __init__(self, sampler: FrameSampler, synthesizer: KeyframeSynthesizer) -> None:
        """The synthesizer holds the keyframes that bound this part of the shot, or else similar ones."""
        keyframes = synthesizer.exemplars
        self._sampler, self._synthesizer, self._keyframe_count = sampler, synthesizer, len(keyframes)
        guides = [keyframe.guide for keyframe in keyframes if keyframe.guide is not None]
        self._size = size = tracking_size(*guides[0].shape[:2])
        self._alphas = [resize_image(k.paint[..., 3], size) for k in keyframes if k.paint.shape[2] == 4]
        self._opaque = all(alpha.min() == 255 for alpha in self._alphas)
        """Only opaque keyframes are completed by synthesis; new content in a layer stays transparent."""
        sources = [resize_image(np.ascontiguousarray(guide[..., :3]), size) for guide in guides]
        self._figures = [] if self._opaque else [figure_mask(alpha) for alpha in self._alphas]
        self._tracker = Tracker(sources, [_stroke_mask(k, size) for k in keyframes], self._figures)
        self._requests: dict[int, tuple[SampledFrame, Mask]] = {}
        """For each exemplar index after the keyframes: the frame to synthesize, and its pixels in use."""

    def track(self, interval: KeyframeInterval) -> Iterator[TrackedFrame]:
        """Yield each frame of `interval` with its pixels' positions in the keyframes, in any order."""
        begins, ends = interval.begins_painted, interval.ends_painted
        samples = interval.samples[::-1] if ends and not begins else interval.samples
        first = self._tracker.start_at(0) if begins or ends else self._start_unpainted(samples[0])
        yield self._to_tracked_frame(samples[0], first)
        states = (
            self._track_between(first, samples) if begins and ends else self._track_away(first, samples[1:])
        )
        for sample, state in states:
            yield self._to_tracked_frame(sample, state)

    def exemplars(self) -> Iterator[Exemplar]:
        """Yield the painted keyframes, then those synthesized for the new content that `track` found."""
        yield from self._synthesizer.exemplars
        size = self._synthesizer.exemplars[0].paint.shape[:2]
        for sample, used in self._requests.values():
            mask = cv2.dilate(used.view(np.uint8), square_kernel(_MARGIN_PX // 2)) > 0
            image = resize_image(self._sampler.load_full_image(sample), size)
            yield self._synthesizer.synthesize(image, mask & self._opaque)

    def _start_unpainted(self, sample: SampledFrame) -> TrackingState:
        """Start a shot without a keyframe: from the best keyframe of another shot, or else by synthesis."""
        image = self._sampler.load_image(sample)
        states = (self._tracker.match_keyframe(image, index) for index in range(self._keyframe_count))
        best = max(states, key=lambda state: state.matched.mean())
        if best.matched.mean() > _MIN_RECOGNISED:
            return self._fill_lost(sample, best)
        return self._tracker.start_at(self._request_synthesis(sample))

    def _track_away(
        self, state: TrackingState, samples: Sequence[SampledFrame]
    ) -> Iterator[tuple[SampledFrame, TrackingState]]:
        """Track from `state` through `samples`, towards a cut or an end of the video; yield each state."""
        lookahead: Sequence[SampledFrame] = ()
        latest = 0
        for position, sample in enumerate(samples):
            state = self._tracker.step(state, self._sampler.load_image(sample))
            if sample not in lookahead and self._lost(state).mean() > _NEW_FRACTION:
                lookahead = samples[position : position + _LOOKAHEAD]
                latest = self._request_synthesis(lookahead[-1])
                self._track_back(latest, lookahead)
            if sample in lookahead:
                backward = self._sampler.load_mapping(sample)
                state = state.replace_where(backward.exact & self._lost(state), backward)
            yield sample, (state := self._fill_lost(sample, state))
            in_use = {*range(self._keyframe_count), latest, *state.mapping.used_indices()}
            for unused in self._tracker.sources.keys() - in_use:
                del self._tracker.sources[unused]

    def _track_between(
        self, state: TrackingState, samples: Sequence[SampledFrame]
    ) -> Iterator[tuple[SampledFrame, TrackingState]]:
        """Track from one keyframe to the next, switching from the first to the second, dark areas first.

        Content that only one of the two keyframes shows always comes from that one.
        """
        tracker, begin, end = self._tracker, samples[0].time, samples[-1].time
        switch_times = transition_order(tracker.sources[1]) / np.float32(255)
        self._track_back(1, samples[1:])
        for sample in samples[1:-1]:
            state = tracker.step(state, self._sampler.load_image(sample))
            backward = self._sampler.load_mapping(sample)
            advantage = tracker.error(state.image, state.mapping) - tracker.error(state.image, backward)
            due = warp(switch_times, backward.offset) < float((sample.time - begin) / (end - begin))
            synthesized = state.mapping.index >= self._keyframe_count
            switched = backward.exact & (override_by_error(due, advantage) | ~state.matched | synthesized)
            state = self._fill_lost(sample, state, switched)
            yield sample, state.replace_where(switched, backward)
        yield samples[-1], tracker.start_at(1)

    def _track_back(self, index: int, samples: Sequence[SampledFrame]) -> None:
        """Track keyframe `index` backwards from the last of `samples`; store each one's correspondences."""
        state = self._tracker.start_at(index)
        self._sampler.save_mapping(samples[-1], state.mapping)
        for sample in samples[-2::-1]:
            state = self._tracker.step(state, self._sampler.load_image(sample))
            self._sampler.save_mapping(sample, replace(state.mapping, exact=state.matched))

    def _lost(self, state: TrackingState) -> Mask:
        """Return the mask of a frame's content that no tracked keyframe shows, which needs synthesis."""
        return (large_areas(~state.matched) | ~in_bounds(state.mapping.offset)) & self._opaque

    def _fill_lost(
        self, sample: SampledFrame, state: TrackingState, covered: Mask | None = None
    ) -> TrackingState:
        """Make this frame a synthesized keyframe for its untracked areas outside `covered`, if large."""
        lost = self._lost(state) if covered is None else large_areas(self._lost(state) & ~covered)
        if lost.mean() <= _LOST_FRACTION:
            return state
        return state.replace_where(lost, identity_map(self._size, self._request_synthesis(sample)))

    def _request_synthesis(self, sample: SampledFrame) -> int:
        """Register a frame to be synthesized later as an extra keyframe, and return its keyframe index."""
        index = self._keyframe_count + len(self._requests)
        self._requests[index] = sample, np.zeros(self._size, np.bool_)
        self._tracker.sources[index] = self._sampler.load_image(sample)
        return index

    def _to_tracked_frame(self, sample: SampledFrame, state: TrackingState) -> TrackedFrame:
        """Build a frame's tracking result, and mark the pixels of synthesized keyframes that it uses."""
        mapping, (height, width) = state.mapping, self._size
        for index in self._requests.keys() & mapping.used_indices():
            y, x = np.nonzero(mapping.index == index)
            u, v = np.rint(mapping.offset[:, y, x]).astype(np.intp)
            self._requests[index][1][np.clip(y + v, 0, height - 1), np.clip(x + u, 0, width - 1)] = True
        predicted, inside = self._tracker.predict(mapping), in_bounds(mapping.offset)
        change = grow_mask(detect_change(state.image, predicted), 5) / np.float32(255)
        reference: Bitmap = cv.blendLinear(predicted, state.image, change * inside, 1 - change * inside)
        weight = texture_confidence(state.image) + _FLAT_WEIGHT
        if not self._opaque:
            to_keyframes = replace(mapping, index=np.minimum(mapping.index, self._keyframe_count - 1))
            weight *= sample_exemplars(self._alphas, to_keyframes)
            reference = np.dstack([reference, sample_exemplars(self._figures, to_keyframes)])
        unmatched = np.maximum(change, (mapping.index >= self._keyframe_count) | ~inside)
        fraction = float((weight * unmatched).sum() / max(weight.sum(), 1))
        return TrackedFrame(sample.time, sample.shot, state.image, mapping, reference, fraction)


def _split_intervals(
    sampler: FrameSampler, keyframes: Sequence[SampledKeyframe]
) -> Iterator[tuple[KeyframeInterval, list[SampledKeyframe]]]:
    """Split the shots at their painted keyframes; yield each part with the keyframes to track through it."""
    by_sample = {keyframe.sample: keyframe for keyframe in keyframes}
    for _, shot in groupby(sampler.samples, lambda sample: sample.shot):
        samples = tuple(shot)
        painted = {i: by_sample[sample] for i, sample in enumerate(samples) if sample in by_sample}
        if not painted:
            yield KeyframeInterval(samples, False, False), _most_similar(sampler, samples[0], keyframes)
            continue
        if (first := min(painted)) > 0:
            yield KeyframeInterval(samples[: first + 1], False, True), [painted[first]]
        for begin, end in pairwise(painted):
            yield KeyframeInterval(samples[begin : end + 1], True, True), [painted[begin], painted[end]]
        yield KeyframeInterval(samples[max(painted) :], True, False), [painted[max(painted)]]


def _most_similar(
    sampler: FrameSampler, sample: SampledFrame, keyframes: Sequence[SampledKeyframe]
) -> list[SampledKeyframe]:
    """Return the keyframes whose sources have the colour distributions nearest to a frame's, in order."""

    def quantiles(frame: SampledFrame) -> Bitmap:
        return np.sort(sampler.load_image(frame)[::4, ::4].reshape(-1, 3), axis=0)

    target = quantiles(sample).astype(np.int16)
    ranked = sorted(keyframes, key=lambda keyframe: float(np.abs(target - quantiles(keyframe.sample)).mean()))
    return [keyframe for keyframe in keyframes if keyframe in ranked[:_MAX_EXAMPLES]]


def _stroke_mask(exemplar: Exemplar, size: tuple[int, int]) -> Mask:
    """Return the mask of a keyframe's opaque strokes, with a margin, resized to `size`."""
    if exemplar.labels is None:
        return np.zeros(size, np.bool_)
    strokes = resize_image(255 * (exemplar.labels >= OPAQUE_LABEL).view(np.uint8), size)
    return np.asarray(cv2.dilate(strokes, square_kernel(2)) > 0)
