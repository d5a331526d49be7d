"""Searches a video for the frame that a painting shows, by their content."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from fractions import Fraction
from functools import cached_property
from pathlib import Path

import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import InputError
from scenivid.imaging.planes import Plane
from scenivid.keyframes import align
from scenivid.keyframes.frame import StillFrame, display_aspect, read_frame, read_frames, resize_image
from scenivid.keyframes.outlines import EdgeOrientations, outline_map
from scenivid.keyframes.scan import VideoOverview
from scenivid.machine.times import ROUNDING_S
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap

MIN_RADIUS_S = Fraction(1, 4)
"""Shortest time on each side of the best thumbnail within which every frame is compared."""
MAX_RADIUS_S = Fraction(10)
"""Longest such time."""
NEAR_BEST = 0.75
"""Fraction of the best correlation from which another match counts as comparable."""
MIN_LAYER_CORRELATION = 0.35
"""Correlation from which a transparent image shows its frame. Figures reach 0.5 to 0.9, loose strokes 0.2."""
_MAX_CANDIDATES = 6
"""Thumbnails that are registered to the image after the coarse search."""
_SCORED_SIDES = 48, 96
"""Longer sides, in pixels, at which thumbnails are compared. The smaller one tolerates displaced outlines."""


class FrameSearch:
    """The selected part of a video. Times are in seconds after its first frame."""

    def __init__(self, source: Path, scan: VideoOverview, settings: StylizeSettings) -> None:
        self.source = source
        self.scan = scan
        self.settings = settings
        self.aspect = display_aspect(scan.info)
        self.is_trimmed = (settings.start, settings.duration) != (None, None)
        self._thumbnails = [np.ascontiguousarray(thumbnail.bgr[..., ::-1]) for thumbnail in scan.thumbnails]

    def read_at(self, time: Fraction) -> StillFrame | None:
        """Read the frame at a time; None if the video is shorter."""
        with suppress(InputError):
            return read_frame(self.source, max(time, Fraction(0)), replace(self.settings, strict=False))
        return None

    def read_between(self, begin: Fraction, end: Fraction) -> Iterator[StillFrame]:
        """Read the frames that begin from `begin` up to and including `end`."""
        begin = max(begin, Fraction(0))
        after_end = end + 2 * ROUNDING_S  # no longer the time of the frame at `end`
        return read_frames(self.source, begin, after_end - begin, self.settings)

    def score(self, painting: Bitmap) -> Plane:
        """Return how much an RGB painting of a whole frame resembles each thumbnail, up to 1."""
        return np.asarray(self._descriptors @ self._describe(painting))

    def score_frame(self, painting: Bitmap, frame: StillFrame) -> float:
        """Like `score`, for any frame."""
        return float(
            self._describe(resize_image(frame.image, self._thumbnails[0].shape[:2]))
            @ self._describe(painting)
        )

    def score_placed(self, painting: Bitmap) -> Plane:
        """Like `score`, for the best of the painting's `plain_placements`."""
        frame = self._thumbnails[0]
        placed = (
            align.warp_to_frame(frame, painting, one) for one in align.plain_placements(frame, painting)
        )
        return np.asarray(np.max([self.score(image) for image in placed], axis=0))

    def guess(self, painting: Bitmap) -> StillFrame:
        """Return the frame of the most similar thumbnail, however poor the match is."""
        time = self.scan.thumbnails[int(self._rank(painting).argmax())].time
        return read_frame(self.source, time, self.settings)

    def find(self, painting: Bitmap, radius_s: Fraction = MAX_RADIUS_S) -> StillFrame | None:
        """Find the frame that matches a painting best, or the first of several identical ones.

        The thumbnails are searched first, and then every frame within `radius_s` of the best thumbnail.
        """
        transparent, scores = painting.shape[2] == 4, self._rank(painting)
        for index in np.argsort(-scores, kind="stable")[:_MAX_CANDIDATES].tolist():
            frame = read_frame(self.source, self.scan.thumbnails[index].time, self.settings).image
            if transparent:
                query = EdgeOrientations(painting, frame)
                break
            if (alignment := align.align(frame, painting)).confidence >= 1:
                query = EdgeOrientations(align.warp_to_frame(frame, painting, alignment.plain))
                break
        else:
            return None
        frames = self.read_between(*self._find_range(scores, index, radius_s))
        if (best := next(frames, None)) is None:
            return None
        best_edges = EdgeOrientations(best.image)
        for other in frames:
            if query.advantage(edges := EdgeOrientations(other.image), best_edges) > 0:
                best, best_edges = other, edges
        return None if transparent and query.correlation(best_edges) < MIN_LAYER_CORRELATION else best

    @cached_property
    def _descriptors(self) -> Plane:
        return np.array([self._describe(image) for image in self._thumbnails])

    def _describe(self, image: Bitmap) -> Plane:
        height, width = self._thumbnails[0].shape[:2]
        maps = [outline_map(image, working_size(height, width, side)).ravel() for side in _SCORED_SIDES]
        return np.asarray(np.concatenate(maps) / np.float32(np.sqrt(len(maps))))

    def _rank(self, painting: Bitmap) -> Plane:
        if painting.shape[2] == 3:
            return self.score_placed(painting)
        coarse = EdgeOrientations(painting, self._thumbnails[0])
        return np.array([coarse.correlation(EdgeOrientations(one)) for one in self._thumbnails], np.float32)

    def _find_range(self, scores: Plane, best: int, radius_s: Fraction) -> tuple[Fraction, Fraction]:
        """The time range to search frame by frame: around thumbnail `best` and others that score well."""
        scan = self.scan
        times, centre = [*(thumbnail.time for thumbnail in scan.thumbnails), scan.end], scan.thumbnails[best]
        near = [
            index
            for index, thumbnail in enumerate(scan.thumbnails)
            if thumbnail.shot == centre.shot
            and abs(thumbnail.time - centre.time) <= radius_s
            and (index == best or scores[index] > scores[best] * NEAR_BEST)
        ]
        begin = min(times[max(0, near[0] - 1)], centre.time - MIN_RADIUS_S)
        return max(times[0], begin), min(scan.end, max(times[near[-1] + 1], centre.time + MIN_RADIUS_S))
