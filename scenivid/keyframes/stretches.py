"""Divides a video into stretches at its keyframes and cuts, and follows those that aren't in the cache."""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property
from itertools import groupby, pairwise
from pathlib import Path

import numpy as np

from scenivid.keyframes.propagate import IntervalPropagator, KeyframeInterval
from scenivid.keyframes.rendering.storage import TrackedFrame, reading, save_interval
from scenivid.keyframes.scan import Progress
from scenivid.keyframes.stations import FrameSampler, SampledFrame
from scenivid.keyframes.synthesis import ExamplePair, KeyframeSynthesizer
from scenivid.pixels import Bitmap

_MODELS = 3
"""Keyframes in whose manner a shot without its own is drawn, at most."""
_NOTHING = 0.002
"""Share of a frame's detail up to which it counts as explained by the keyframes."""
_AS_BAD = 0.97
"""Share of the worst station's doubt from which its neighbours count as equally uncertain."""


@dataclass(frozen=True, eq=False)
class PaintedFrame:
    """A painted keyframe as a station."""

    stop: SampledFrame
    example: ExamplePair

    @cached_property
    def digest(self) -> bytes:
        """Of its time and its paint."""
        paint, known = self.example.painting.tobytes(), self.example.known.tobytes()
        return hashlib.sha256(self.stop.name.encode() + paint + known).digest()


def followed(
    film: FrameSampler,
    painted: Sequence[PaintedFrame],
    file_for: Callable[[Sequence[object]], Path],
    tell: Progress,
) -> tuple[list[Path], int]:
    """The files of all stretches, in order, and how many of them were in the cache.

    Args:
        painted: in order of time.
        file_for: names the file of a stretch after all that it depends on.
    """
    planned = list(_stretches(film, painted))
    done, total = 0, sum(len(stretch.stops) for stretch, _ in planned)

    def counted(stations: Iterator[TrackedFrame]) -> Iterator[TrackedFrame]:
        nonlocal done
        for station in stations:
            yield station
            tell(done := done + 1, total)

    files, reused, manner, fitted = list[Path](), 0, None, list[PaintedFrame]()
    for stretch, like in planned:
        files.append(file := file_for([stretch, *(one.digest for one in like)]))
        if file.is_file():
            reused += 1
            tell(done := done + len(stretch.stops), total)
            continue
        if manner is None or like != fitted:
            manner, fitted = KeyframeSynthesizer([one.example for one in like]), like
        follower = IntervalPropagator(film, manner)
        save_interval(follower.artworks(), counted(follower.stations(stretch)), file, manner.model)
    return files, reused


def least_certain(files: Sequence[Path]) -> tuple[Fraction, float] | None:
    """Time and `TrackedFrame.unmatched` of the station that the keyframes explain least, if there is one."""
    times, shares = list[str](), list[float]()
    for file in files:
        with reading(file) as entries:
            times += entries["times"].tolist()
            shares += entries["unmatched"].tolist()
    if (most := max(shares)) < _NOTHING:
        return None
    runs = [
        list(run) for bad, run in groupby(range(len(shares)), lambda at: shares[at] >= _AS_BAD * most) if bad
    ]
    run = max(runs, key=len)
    return Fraction(times[run[len(run) // 2]]), shares[run[len(run) // 2]]


def _stretches(
    film: FrameSampler, painted: Sequence[PaintedFrame]
) -> Iterator[tuple[KeyframeInterval, list[PaintedFrame]]]:
    """Each stretch with the keyframes that it follows."""
    by_stop = {one.stop: one for one in painted}
    for _, shot in groupby(film.stops, lambda stop: stop.shot):
        stops = tuple(shot)
        keys = [place for place, stop in enumerate(stops) if stop in by_stop]
        if not keys:
            yield KeyframeInterval(stops, False, False), _nearest(film, film.picture(stops[0]), painted)
            continue
        if keys[0] > 0:
            yield KeyframeInterval(stops[: keys[0] + 1], False, True), [by_stop[stops[keys[0]]]]
        for first, last in pairwise(keys):
            yield (
                KeyframeInterval(stops[first : last + 1], True, True),
                [by_stop[stops[first]], by_stop[stops[last]]],
            )
        yield KeyframeInterval(stops[keys[-1] :], True, False), [by_stop[stops[keys[-1]]]]


def _nearest(film: FrameSampler, picture: Bitmap, painted: Sequence[PaintedFrame]) -> list[PaintedFrame]:
    """The keyframes whose sources have the colours nearest to a frame's, in order of time."""

    def colours(image: Bitmap) -> Bitmap:
        return np.sort(image[::4, ::4].reshape(-1, 3), axis=0)

    own = colours(picture).astype(np.int16)
    nearest = sorted(painted, key=lambda one: float(np.abs(own - colours(film.picture(one.stop))).mean()))
    return [one for one in painted if one in nearest[:_MODELS]]
