"""Renders any frame of a video from its painted keyframes.

Stations (`tracks`) are frames a few tenths of a second apart for which it is known where each pixel finds its
paint. A frame between two stations follows the optical flow to both and samples the paintings once; what they
don't show is redrawn (`redraw`). No frame depends on another frame's result.
"""

from __future__ import annotations

import threading
from collections import OrderedDict
from collections.abc import Callable
from fractions import Fraction
from pathlib import Path
from typing import Any, TypeVar

import cv2
import numpy as np

from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize
from scenivid.keyframes.rendering.correspondences import (
    Correspondences,
    compose,
    compose_upsampled,
    flow,
    inside,
    keys_of,
    replace,
    sample_exemplars,
    sampled,
    unlike,
)
from scenivid.keyframes.rendering.coverage import read_keyframes
from scenivid.keyframes.rendering.figure import with_figure
from scenivid.keyframes.rendering.flow import fill_flat_areas, settled, texture_confidence
from scenivid.keyframes.rendering.frame_cache import FrameCache
from scenivid.keyframes.rendering.redraw import redrawn
from scenivid.keyframes.rendering.storage import (
    TrackedFrame,
    glance,
    read_artwork,
    read_model,
    read_station,
    reading,
    save_interval,
    scaled,
    tracking_size,
    upgrade,
)
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Bitmap

__all__ = ["KeyframeRenderer", "TrackedFrame", "save_interval", "tracking_size"]

_OTHER = 1.5, 2.0
"""Factor and difference of values by which another station must be more like a frame than the one that its
time names."""
_TOGETHER = 1.5
"""Distance, in pixels at the stations' size, up to which two stations name the same place."""
_SURER = 8.0
"""Difference of values by which one station must explain a place better, to decide alone."""
_WHOLE = np.ones((9, 9), np.uint8)
"""The neighbourhood that follows such a decision."""
_KEPT: dict[object, int] = {read_station: 6, read_artwork: 8, read_model: 4}
"""How many results of each reader are held in memory."""
T = TypeVar("T")


class KeyframeRenderer:
    """The tracked keyframes of a video; any thread may use it."""

    def __init__(self, path: Path) -> None:
        """Open an index or a single stretch.

        Raises:
            CheckpointError: it is missing or damaged.
        """
        self._lock, self._own = threading.Lock(), threading.local()
        self._kept = OrderedDict[tuple[object, ...], Any]()
        upgrade(path)
        with reading(path) as entries:
            self._order, self._shots = entries["order"], entries["shots"]
            self._seconds = np.array([float(Fraction(str(time))) for time in entries["times"]])
            self._glances = entries["glances"].astype(np.float32)
            self.indexed = indexed = "stretches" in entries
            """False for a single stretch, as earlier releases wrote it."""
            files = [path.with_name(str(name)) for name in entries.get("stretches", ())]
            self._files = [files[shot] if indexed else path for shot in self._shots]
            self.short_side = int(entries["short_side"]) if indexed else min(entries["painting0"].shape[:2])
            """Of the paintings, in pixels."""
        self._cache = FrameCache() if indexed else None
        keyframes = read_keyframes(path)
        self.transparent = keyframes is not None and keyframes.transparent
        """Whether the result is a layer with alpha."""

    def painted(self, rgb: Plane, time: Fraction) -> Plane:
        """`render` for a frame as planes, [3, H, W] in [0, 1]."""
        picture = cv2.merge([cv2.convertScaleAbs(plane, alpha=255) for plane in np.maximum(rgb, 0)])
        made = self.render(np.asarray(picture, np.uint8), time)
        return np.ascontiguousarray(np.moveaxis(made, 2, 0), np.float32) / np.float32(255)

    def render(self, picture: Bitmap, time: Fraction) -> Bitmap:
        """A frame as the keyframes paint it, with the channels of `Artwork.paint`.

        Args:
            picture: the frame, RGB, [H, W, 3].
            time: its presentation time; a frame with a time from elsewhere is recognised by its content.

        Raises:
            CheckpointError: a stretch is missing or damaged.
        """
        size = picture.shape[0], picture.shape[1]
        around = self._around(glance(scaled(picture, tracking_size(*size))), time)
        file = self._files[around[0]]

        def made() -> Bitmap:
            model = self._read(read_model, file)
            places = self._places(picture, *around, model is not None)
            artworks = {key: self._read(read_artwork, file, key, size) for key in keys_of(places)}
            if model is None:
                return sample_exemplars(
                    {key: one.paint for key, one in artworks.items()}, places, cv2.INTER_CUBIC
                )
            return redrawn(picture, places, artworks, model)

        return made() if self._cache is None else self._cache.get(file, picture, time, made)

    def _places(
        self, picture: Bitmap, first: int, second: int, share: float, redraws: bool
    ) -> Correspondences:
        """The places of a frame, along the flow to the stations before and after it."""
        reference, before = self._read(read_station, self._files[first], int(self._order[first]))
        size = picture.shape[0], picture.shape[1]
        picture = scaled(picture, reference.shape[:2])
        sure = texture_confidence(picture)
        way, error = self._way(picture, reference, sure, redraws)
        if share == 0:
            return compose_upsampled(before, _larger(way, size))
        reference, after = self._read(read_station, self._files[second], int(self._order[second]))
        onwards, other_error = self._way(picture, reference, sure, redraws)
        one, other = compose(before, way), compose(after, onwards)
        apart = other.shift - one.shift
        alike = (np.abs(apart).max(axis=0) < _TOGETHER) & (one.key == other.key)
        together = cv2.blur(alike.astype(np.float32), (5, 5)) > 0.5
        apart *= alike  # between two paintings, distances say nothing
        # Changes move through the picture along its tones, so that they end where things end.
        grey = cv2.equalizeHist(cv2.GaussianBlur(cv2.cvtColor(picture, cv2.COLOR_RGB2GRAY), (0, 0), 3))
        later = (grey < 255 * share) | (error > other_error + _SURER)
        later &= (error > other_error - _SURER) & ~together
        if redraws:  # an eye comes whole from the station that shows it, not in part
            lead = np.where(one.key == other.key, np.float32(0), error - other_error)
            ahead, behind = cv2.dilate(lead, _WHOLE), -cv2.erode(lead, _WHOLE)
            later = np.where(np.maximum(ahead, behind) > _SURER, (ahead > behind) & ~together, later)
        places = compose_upsampled(before, _larger(way, size))
        places.shift[:] += _larger(apart * together * np.float32(share), size)
        if later.any():
            gone_over = resize(later.astype(np.float32), size) > 0.5
            replace(places, gone_over, after, _larger(onwards, size))
        return places

    def _way(self, picture: Bitmap, reference: Bitmap, sure: Plane, redraws: bool) -> tuple[Plane, Plane]:
        """The motion to a station, and how much that leaves unexplained."""
        if not hasattr(self._own, "search"):
            self._own.search = Dis(Effort.BRISK)
        reference, figure = np.ascontiguousarray(reference[..., :3]), reference[..., 3:]
        way = fill_flat_areas(flow(self._own.search, picture, reference), sure)
        if figure.size:
            way = with_figure(way, picture, reference, np.ascontiguousarray(figure[..., 0]), sure)
        if redraws:  # files of earlier releases render as they did
            way = settled(way, sure)
        error = unlike(picture, np.asarray(sampled(reference, way), np.uint8))
        return way, np.where(inside(way), error, np.float32(255))

    def _around(self, thumbnail: Bitmap, time: Fraction) -> tuple[int, int, float]:
        """The stations before and after a frame, and its place between them, 0 to 1."""
        far = np.abs(self._glances - thumbnail).mean(axis=(1, 2, 3))
        before = max(0, int(np.searchsorted(self._seconds, float(time) + 1e-6)) - 1)
        after = min(before + 1, len(far) - 1)
        factor, least = _OTHER
        if min(far[before], far[after]) > factor * far.min() + least:  # its time is of another film
            before = int(far.argmin())
            return before, before, 0.0
        if self._shots[after] != self._shots[before] or after == before:
            return before, before, 0.0
        share = (float(time) - self._seconds[before]) / (self._seconds[after] - self._seconds[before])
        return before, after, float(np.clip(share, 0, 1))

    def _read(self, read: Callable[..., T], file: Path, *arguments: object) -> T:
        """`read(entries, *arguments)` of a stretch; the latest results are kept."""
        key = read, file, *arguments
        with self._lock:
            if key not in self._kept:
                with reading(file) as entries:
                    self._kept[key] = read(entries, *arguments)
                while sum(other[0] is read for other in self._kept) > _KEPT[read]:
                    del self._kept[next(other for other in self._kept if other[0] is read)]
            self._kept.move_to_end(key)
            found: T = self._kept[key]
            return found


def _larger(way: Plane, size: tuple[int, int]) -> Plane:
    """Distances, [2, h, w], for a frame of another size."""
    scales = size[1] / way.shape[2], size[0] / way.shape[1]
    larger = [resize(part, size) * np.float32(scale) for part, scale in zip(way, scales, strict=True)]
    return np.stack(larger)
