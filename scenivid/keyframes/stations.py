"""Stations of a film: frames close enough to each other for motion to be found between any frame and the next
of them. They lie on the disk, so that memory doesn't grow with the film."""

from __future__ import annotations

import bisect
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np

from scenivid.imaging.resampling import resize
from scenivid.keyframes.frame import painted_size, resize_image
from scenivid.keyframes.rendering.correspondences import Correspondences
from scenivid.keyframes.rendering.storage import tracking_size
from scenivid.pixels import Bitmap, Pixels, convert_depth, interleave
from scenivid.stages.analyse.cuts import BgrThumbnail

_GAP_S = Fraction(1, 5)
"""Seconds from one station to the next."""
_QUICK_S, _STILL_S = Fraction(1, 15), Fraction(4, 5)
"""The same where much moves, and where nothing does."""
_MUCH, _LITTLE = 14.0, 3.0
"""Differences of values: of a picture from the last station, on average, where much moves; and of any part of
it, where nothing does."""
_PARTS = (32, 18)
"""Columns and rows of parts that are compared."""
_JPEG = cv2.IMWRITE_JPEG_QUALITY, 98, cv2.IMWRITE_JPEG_SAMPLING_FACTOR, cv2.IMWRITE_JPEG_SAMPLING_FACTOR_444
"""Full-size frames are only looked at by the regression, so a nearly lossless copy of a fifth of the size
will do."""


@dataclass(frozen=True)
class SampledFrame:
    """A station whose picture lies on the disk."""

    time: Fraction
    """When it is shown, by the film's own clock."""
    shot: int
    name: str


class FrameSampler:
    """Chooses stations while a film is read, and holds them."""

    def __init__(self, folder: Path, paint: int | str = "auto") -> None:
        """`folder`: an empty one, the caller's; `paint`: see `StylizeSettings.paint`."""
        self.stops: list[SampledFrame] = []
        """In the order of the film."""
        self._folder, self._paint, self._last = folder, paint, np.zeros(0, np.float32)

    def look(self, pixels: Pixels, small: BgrThumbnail, time: Fraction, shot: int) -> None:
        """Keep a frame, RGB [3, H, W], if it is needed, which its thumbnail tells."""
        parts = cv2.resize(small, _PARTS, interpolation=cv2.INTER_AREA).astype(np.float32)
        if self.stops and self.stops[-1].shot == shot:
            apart, gap = np.abs(parts - self._last), time - self.stops[-1].time
            still = apart.max() < _LITTLE
            if gap < (_QUICK_S if apart.mean() > _MUCH else _STILL_S if still else _GAP_S):
                return
        self._last = parts
        size = painted_size(pixels.shape[1], pixels.shape[2], self._paint)
        picture = np.stack([np.asarray(resize(plane, size)) for plane in pixels])
        self.add(interleave(convert_depth(picture, np.uint8)), time, shot)

    def add(self, picture: Bitmap, time: Fraction, shot: int) -> SampledFrame:
        """Keep a picture as a station, in place of one at its time."""
        place = bisect.bisect_left([stop.time for stop in self.stops], time)
        same = place < len(self.stops) and self.stops[place].time == time
        stop = SampledFrame(time, shot, f"{time.numerator}-{time.denominator}")
        self.stops[place : place + same] = [stop]
        np.save(self._folder / f"{stop.name}.npy", resize_image(picture, tracking_size(*picture.shape[:2])))
        cv2.imencode(".jpg", picture, _JPEG)[1].tofile(self._folder / f"{stop.name}.jpg")
        return stop

    def picture(self, stop: SampledFrame) -> Bitmap:
        """A station's frame at the size of stations."""
        found: Bitmap = np.load(self._folder / f"{stop.name}.npy")
        return found

    def full_picture(self, stop: SampledFrame) -> Bitmap:
        """A station's frame at the size at which it was added."""
        data = np.fromfile(self._folder / f"{stop.name}.jpg", np.uint8)
        return np.asarray(cv2.imdecode(data, cv2.IMREAD_COLOR), np.uint8)

    def put_by(self, stop: SampledFrame, places: Correspondences) -> None:
        """Keep places of a station for later."""
        np.savez(self._folder / f"{stop.name}.npz", **vars(places))

    def fetch(self, stop: SampledFrame) -> Correspondences:
        """The places put by for a station."""
        with np.load(self._folder / f"{stop.name}.npz") as held:
            return Correspondences(held["shift"], held["key"], held["own"])


@contextmanager
def gathering(paint: int | str) -> Iterator[FrameSampler]:
    """Stations that are gone afterwards."""
    with TemporaryDirectory(prefix="scenivid-") as folder:
        yield FrameSampler(Path(folder), paint)
