"""Renders any frame of a video from its tracked keyframes.

Correspondences with the keyframes are stored for *tracked frames*, a few tenths of a second apart. A frame
between two of them composes their correspondences with its optical flow to each, and samples the keyframes
once; content that they don't show is redrawn. No frame depends on another frame's result. Shots of
cel animation are passed on to `cels.renderer`.
"""

from __future__ import annotations

import threading
from fractions import Fraction
from functools import lru_cache
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize
from scenivid.keyframe_rendering import storage
from scenivid.keyframe_rendering.cels.renderer import CelRenderer
from scenivid.keyframe_rendering.correspondences import (
    Correspondences,
    Mask,
    compose,
    compose_into,
    compose_upsampled,
    in_bounds,
    sample_exemplars,
    warp,
)
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframe_rendering.faces.index import FACES_ENTRY, SAME_TIME_S
from scenivid.keyframe_rendering.faces.renderer import FaceRenderer, redraw_with_faces
from scenivid.keyframe_rendering.fades import Fades
from scenivid.keyframe_rendering.flow import (
    estimate_flow,
    fill_flat_areas,
    follow_figure,
    local_error,
    pin_background,
    texture_confidence,
    to_grey,
)
from scenivid.keyframe_rendering.redraw import redraw
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Bitmap

_CONTENT_FACTOR = 1.5
"""Factor by which a tracked frame from another time must match a frame better than those around its
timestamp, to be used instead."""
_CONTENT_MARGIN = 2.0
"""The margin that it needs as well, in 8-bit levels."""
_AGREEMENT_PX = 1.5
"""Distance, at the tracking size, up to which two tracked frames give the same correspondence."""
_DECISIVE_ERROR = 8.0
"""Error, in 8-bit levels, by which one of two candidates must match better to be chosen out of turn."""


class KeyframeRenderer:
    """Renders a video's frames from the cached tracking results of its keyframes. It is thread-safe."""

    def __init__(self, path: Path) -> None:
        """Open the main .npz file of a video's tracking results, or that of one part of a shot.

        Raises:
            CheckpointError: the file is missing or damaged.
        """
        self._lock = threading.Lock()  # avoids duplicate reads
        self._dis = Dis(Effort.BRISK)
        self._read_frame = lru_cache(6)(storage.read_tracked_frame)
        self._read_exemplar = lru_cache(8)(storage.read_exemplar)
        self._read_regressor = lru_cache(4)(storage.read_regressor)
        with storage.open_archive(path) as entries:
            self._order, self._intervals = entries["order"], entries["shots"]
            self._seconds = np.array([float(Fraction(str(time))) for time in entries["times"]])
            self._thumbnails = entries["glances"].astype(np.float32)
            self.indexed = indexed = "stretches" in entries
            """False for the file of a single interval, which earlier releases wrote."""
            files = [path.with_name(str(name)) for name in entries.get("stretches", ())]
            self._files = [files[interval] if indexed else path for interval in self._intervals]
            self.short_side = int(entries["short_side"]) if indexed else min(entries["painting0"].shape[:2])
            """Shorter side of the exemplars, in pixels."""
            self._faces = FaceRenderer(path) if FACES_ENTRY in entries else None
            self._fades = Fades.read(entries)
            self._spans = entries.get(storage.SPANS_ENTRY, np.array([[-np.inf, np.inf]]))
        self._open_cels = lru_cache(2)(lambda file: CelRenderer.open(file, self._faces))
        self._cache = storage.FrameCache() if indexed else None
        keyframes = read_keyframes(path)
        self.transparent = keyframes is not None and keyframes.transparent
        """Whether the result is a layer with alpha."""

    def has_paint(self, first_s: float, last_s: float) -> bool:
        """Whether any frame between two presentation times has. A layer stays within its own shots."""
        starts, ends = (self._spans - SAME_TIME_S).T
        return bool(((starts <= last_s) & (first_s < ends)).any())

    def identify(self, first_s: float, last_s: float) -> list[str]:
        """All that the frames between two presentation times are rendered from; nothing without paint."""
        if not self.has_paint(first_s, last_s):
            return []
        first, end = np.searchsorted(self._seconds, np.add((first_s, last_s), SAME_TIME_S))
        names = dict.fromkeys(file.name for file in self._files[max(first - 1, 0) : end])  # each is a digest
        fades = self._fades.rows
        fades = fades[(first_s - SAME_TIME_S < fades["time_s"]) & (fades["time_s"] < last_s + SAME_TIME_S)]
        faces = self._faces.identify(first_s, last_s) if self._faces else ""
        return [*names, str(self.short_side), repr(fades.tolist()), faces]

    def render_planes(self, rgb: Plane, time: Fraction) -> Plane:
        """Like `render`, for float RGB planes, [3, H, W] in [0, 1]."""
        image = cv2.merge([cv2.convertScaleAbs(plane, alpha=255) for plane in np.maximum(rgb, 0)])
        result = self.render(np.asarray(image, np.uint8), time)
        return np.ascontiguousarray(np.moveaxis(result, 2, 0), np.float32) / np.float32(255)

    def render(self, image: Bitmap, time: Fraction) -> Bitmap:
        """Propagate the painted keyframes to a frame; the result is RGB, or premultiplied RGBA for a layer.

        Args:
            image: the source frame, RGB, [H, W, 3].
            time: its presentation time. If that is from another video, the frame is located by its content.

        Raises:
            CheckpointError: a file of tracking results is missing or damaged.
        """
        if not self.has_paint(float(time), float(time)):
            return np.zeros((*image.shape[:2], 4), np.uint8)
        if fade := self._fades.at(float(time)):
            return fade.apply(self._render_unfaded(fade.undo(image), time))
        return self._render_unfaded(image, time)

    def _render_unfaded(self, image: Bitmap, time: Fraction) -> Bitmap:
        size = image.shape[0], image.shape[1]
        neighbours = self._neighbours(storage.rescale(image, storage.tracking_size(*size)), time)
        file = self._files[neighbours[0]]
        with self._lock:
            cels = self._open_cels(file)
        if cels is not None:
            first_s, second_s = self._seconds[list(neighbours[:2])]
            return cels.render(image, first_s + neighbours[2] * (second_s - first_s))

        def render_uncached() -> Bitmap:
            with self._lock:
                model = self._read_regressor(file)
            mapping = self._interpolate(image, *neighbours, redraws=model is not None)
            with self._lock:
                exemplars = {i: self._read_exemplar(file, i, size) for i in mapping.used_indices()}
            if model is None:
                return sample_exemplars({i: e.paint for i, e in exemplars.items()}, mapping, cv2.INTER_CUBIC)
            if self._faces:
                interval_s = self._seconds[self._intervals == self._intervals[neighbours[0]]][[0, -1]]
                if people := self._faces.find(image, float(time), interval_s):
                    return redraw_with_faces(image, mapping, exemplars, model, people)
            return redraw(image, mapping, exemplars, model)

        if self._cache is None:
            return render_uncached()
        variant = self._faces.cache_key(float(time)) if self._faces else ""
        return self._cache.get(file, image, time, render_uncached, variant)

    def _interpolate(
        self, image: Bitmap, first: int, second: int, t: float, redraws: bool
    ) -> Correspondences:
        """Map a frame's pixels to the keyframes, at the fraction `t` between two frames with stored maps."""
        reference, before = self._tracked_frame(first)
        size = image.shape[0], image.shape[1]
        image = storage.rescale(image, reference.shape[:2])
        confidence = texture_confidence(image)
        backward, backward_error = self._flow_to(image, reference, confidence, redraws)
        mapping = compose_upsampled(before, _resize_flow(backward, size))
        if t == 0:
            return mapping
        reference, after = self._tracked_frame(second)
        forward, forward_error = self._flow_to(image, reference, confidence, redraws)
        earlier, later = compose(before, backward), compose(after, forward)
        delta, same_exemplar = later.offset - earlier.offset, earlier.index == later.index
        close = (np.abs(delta).max(axis=0) < _AGREEMENT_PX) & same_exemplar
        agree = cv2.blur(close.astype(np.float32), (5, 5)) > 0.5
        delta *= close  # offsets into different exemplars can't be compared
        switch = (transition_order(image) < 255 * t) | (backward_error > forward_error + _DECISIVE_ERROR)
        switch &= backward_error > forward_error - _DECISIVE_ERROR
        if redraws:  # an entire eye comes from the tracked frame that shows it, not a part of it
            advantage = np.where(same_exemplar, np.float32(0), backward_error - forward_error)
            switch = override_by_error(switch, advantage)
        switch &= ~agree
        mapping.offset[:] += _resize_flow(delta * agree * np.float32(t), size)
        if switch.any():
            compose_into(
                mapping, resize(switch.astype(np.float32), size) > 0.5, after, _resize_flow(forward, size)
            )
        return mapping

    def _tracked_frame(self, number: int) -> tuple[Bitmap, Correspondences]:
        with self._lock:
            return self._read_frame(self._files[number], int(self._order[number]))

    def _flow_to(
        self, image: Bitmap, reference: Bitmap, confidence: Plane, redraws: bool
    ) -> tuple[Plane, Plane]:
        """Return the flow to a tracked frame, and the photometric error that remains after warping by it."""
        reference, figure = np.ascontiguousarray(reference[..., :3]), reference[..., 3:]
        flow = fill_flat_areas(estimate_flow(self._dis, image, reference), confidence)
        if figure.size:
            flow = follow_figure(flow, image, reference, np.ascontiguousarray(figure[..., 0]), confidence)
        if redraws:  # files of earlier releases render as they did
            flow = pin_background(flow, confidence)
        return flow, np.where(in_bounds(flow), local_error(image, warp(reference, flow)), np.float32(255))

    def _neighbours(self, image: Bitmap, time: Fraction) -> tuple[int, int, float]:
        """Find the frames with stored tracking results around a frame, and its position between, 0 to 1."""
        distances = np.abs(self._thumbnails - storage.index_thumbnail(image)).mean(axis=(1, 2, 3))
        before = max(0, int(np.searchsorted(self._seconds, float(time) + 1e-6)) - 1)
        after = min(before + 1, len(distances) - 1)
        if min(distances[before], distances[after]) > _CONTENT_FACTOR * distances.min() + _CONTENT_MARGIN:
            before = after = int(distances.argmin())  # the timestamp is from another video
        if self._intervals[after] != self._intervals[before] or after == before:
            return before, before, 0.0
        t = (float(time) - self._seconds[before]) / (self._seconds[after] - self._seconds[before])
        return before, after, float(np.clip(t, 0, 1))


def transition_order(image: Bitmap) -> Bitmap:
    """Rank pixels from dark to light, 0 to 255. A transition in this order follows object boundaries."""
    return np.asarray(cv2.equalizeHist(cv2.GaussianBlur(to_grey(image), (0, 0), 3)), np.uint8)


def override_by_error(use_second: Mask, advantage: Plane) -> Mask:
    """Override the choice between two candidates within 4 pixels of where one matches decisively better.

    Args:
        advantage: the error of the first candidate minus that of the second.
    """
    for_second, for_first = cv2.dilate(advantage, square_kernel(4)), -cv2.erode(advantage, square_kernel(4))
    return np.where(np.maximum(for_second, for_first) > _DECISIVE_ERROR, for_second > for_first, use_second)


def _resize_flow(flow: Plane, size: tuple[int, int]) -> Plane:
    """Resize a flow, [2, h, w], to a height and width, and scale its vectors to match."""
    scales = size[1] / flow.shape[2], size[0] / flow.shape[1]
    return np.stack(
        [resize(axis, size) * np.float32(scale) for axis, scale in zip(flow, scales, strict=True)]
    )
