"""Finds the failed frames of a stylized video and its changes of style, before any filter averages them.

Both follow from one robust estimate: the median distribution of colours before a frame, and after it. A frame
that is far from both has failed. Where the two are far from each other, the style changes. Only then is the
source read, which must not show the same change. No state is carried, so a run can resume anywhere.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from math import ceil, prod, sqrt

import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.planes import Plane, Planes
from scenivid.motion.planes import Matcher
from scenivid.pixels import Clip, PlanarImage
from scenivid.stages.analyse.cuts import BLANK_CONTRAST
from scenivid.stages.frame import rgb_to_planes
from scenivid.stages.interpolate.interpolator import Neighbour, interpolate_frame

_REACH = 8
"""Stylized frames on each side that give the estimate, and from which a failed one may be interpolated."""
_SAMPLES = 4096
_QUANTILES = (np.arange(16) + 0.5) / 16
"""The pixels that are sampled from a frame, and the quantiles that describe their distribution."""
_LARGE_CHANGE = 16 / 255
"""Distance between two distributions up to which they are one style, as in the steps between batches."""
_USUAL_SHARE = 0.75
_UNUSUAL_FACTOR = 3
"""A large change is also this many times the distance from the median that this share of the frames keep."""
_FAILURE_FACTOR = 2
"""A frame is replaced only if it is this many large changes away from both sides."""
_MIN_SUDDENNESS = 0.25
"""Share of a change of style that must happen in one frame. Slower changes are drift, which is removed."""
_MAX_STYLE_GAIN = 2
"""Factor by which a style may amplify a change of its source."""
_VISIBLE_CONTRAST = 8 / 255
"""Contrast of a source from which any style shows something of it."""
_MATRIX = colour.MATRICES["smpte170m"]


class FrameWindow:
    """Reads a sequence of frames as far as they are asked for, and keeps those near the current position."""

    def __init__(self, read: Callable[[int], Clip], length: int) -> None:
        """`read` is called with increasing positions below `length`."""
        self._read, self._length = read, length
        self._unread = 0
        self._clips: dict[int, Clip] = {}
        self._colours: dict[int, _Colours] = {}

    def clip(self, position: int) -> Clip:
        self._read_up_to(position)
        return self._clips[position]

    def colours(self, position: int) -> _Colours:
        self._read_up_to(position)
        return self._colours[position]

    def side(self, position: int, direction: int) -> Sequence[int]:
        """The positions within reach before (-1) or after (1) this one, the nearest first."""
        positions = (position + direction * distance for distance in range(1, _REACH + 1))
        return [one for one in positions if 0 <= one < self._length]

    def move_to(self, position: int, first_clip: int) -> None:
        """Forget or skip the frames on which this position doesn't depend, and the clips before the first."""
        first = position - 2 * _REACH
        self._unread = max(self._unread, first)
        self._colours = {key: one for key, one in self._colours.items() if key >= first}
        self._clips = {key: one for key, one in self._clips.items() if key >= first_clip}

    def _read_up_to(self, position: int) -> None:
        while self._unread <= position:
            self._clips[self._unread] = clip = self._read(self._unread)
            self._colours[self._unread] = _Colours.of(clip)
            self._unread += 1


class Screen:
    """Judges stylized frames, given the source frames at the same positions. It is not thread-safe."""

    def __init__(
        self, source: FrameWindow, stylized: FrameWindow, has_cut: Callable[[int, int], bool]
    ) -> None:
        """`has_cut` says whether the source has one between a position and a later one."""
        self._has_cut = has_cut
        self._source, self._stylized = source, stylized
        self._last_good = 0

    def check(self, position: int) -> bool:
        """Move on to a frame, and return whether it is good. The other methods then apply to it."""
        first_clip = position - _REACH
        self._source.move_to(position, first_clip)
        self._stylized.move_to(position, max(first_clip, self._last_good))
        if self._has_failed(position):
            return False
        self._last_good = position
        return True

    def changes_style(self, position: int) -> bool:
        """Whether a large change that lasts begins with this good frame."""
        video = self._stylized
        earlier, later = video.side(position, -1), [position, *video.side(position, 1)]
        before, after = _Typical.of(video, earlier), _Typical.of(video, later)
        if before is None or after is None or min(len(earlier), len(later)) < _REACH // 2:
            return False
        change = _distance(before.median, after.median)
        begins = after.is_nearer(after.nearest, before) and before.is_nearer(before.nearest, after)
        is_sudden = _distance(before.nearest, after.nearest) > _MIN_SUDDENNESS * change
        if not (change > max(before.limit, after.limit) and begins and is_sudden):
            return False
        before, after = _Typical.of(self._source, earlier), _Typical.of(self._source, later)
        return bool(before and after and change > _MAX_STYLE_GAIN * _distance(before.median, after.median))

    def find_neighbours(self, position: int) -> list[int]:
        """The nearest good frame on each side of a failed one, if it is within reach and in the same shot."""
        neighbours = []
        for direction in (-1, 1):
            good = (one for one in self._stylized.side(position, direction) if not self._has_failed(one))
            if (nearest := next(good, None)) is not None and not self._has_cut(*sorted((position, nearest))):
                neighbours.append(nearest)
        return neighbours

    def interpolate(
        self, position: int, neighbours: Sequence[int], convert: Callable[[Clip], PlanarImage]
    ) -> PlanarImage:
        """Interpolate a failed frame along the source's flow. `convert` gives a stylized clip's image."""
        images = [rgb_to_planes(convert(self._stylized.clip(one)), _MATRIX, True) for one in neighbours]
        matcher = Matcher(*images[0].luma.shape)
        frame, *others = (matcher.frame(self._source_planes(one)) for one in (position, *neighbours))
        keys = [
            Neighbour(matcher.match(frame, other), image, 1 / abs(one - position))
            for one, other, image in zip(neighbours, others, images, strict=True)
        ]
        result = interpolate_frame(frame, keys)
        return colour.to_rgb(result.luma, result.chroma, _MATRIX, clamped=True)

    def _has_failed(self, position: int) -> bool:
        is_blank = self._stylized.colours(position).contrast < BLANK_CONTRAST
        if is_blank and self._source.colours(position).contrast > _VISIBLE_CONTRAST:
            return True
        distance, limit = _deviation(self._stylized, position)
        if distance <= _FAILURE_FACTOR * limit:
            return False
        return distance > _MAX_STYLE_GAIN * _deviation(self._source, position)[0]

    def _source_planes(self, position: int) -> Planes:
        return rgb_to_planes(self._source.clip(position).array[0] / np.float32(255), _MATRIX)


@dataclass(frozen=True, eq=False)
class _Colours:
    """The distribution of a frame's colours, which motion hardly changes."""

    quantiles: Plane
    """Of luma, Cb and Cr, [n, 3]."""
    contrast: float

    @classmethod
    def of(cls, clip: Clip) -> _Colours:
        step = ceil(sqrt(prod(clip.array.shape[2:]) / _SAMPLES))
        rgb = clip.array[0, :, ::step, ::step].reshape(3, -1) / np.float32(np.iinfo(clip.array.dtype).max)
        values = np.sort(np.einsum("ij,jn->in", colour.RGB_TO_YCBCR, rgb))
        return cls(values.T[(_QUANTILES * values.shape[1]).astype(int)], float(values.std(1).max()))


@dataclass(frozen=True, eq=False)
class _Typical:
    """The robust estimate for the frames on one side of a position, without blank ones."""

    median: Plane
    nearest: Plane
    """Both are as `_Colours.quantiles`."""
    limit: float
    """The distance from the median that is a large change."""

    @classmethod
    def of(cls, video: FrameWindow, positions: Iterable[int]) -> _Typical | None:
        frames = [one.quantiles for one in map(video.colours, positions) if one.contrast >= BLANK_CONTRAST]
        if not frames:
            return None
        median = np.median(frames, 0)
        usual = sorted(_distance(one, median) for one in frames)[int(_USUAL_SHARE * (len(frames) - 1))]
        return cls(median, frames[0], max(_LARGE_CHANGE, _UNUSUAL_FACTOR * usual))

    def is_nearer(self, quantiles: Plane, other: _Typical) -> bool:
        return _distance(quantiles, self.median) < _distance(quantiles, other.median)


def _deviation(video: FrameWindow, position: int) -> tuple[float, float]:
    """A frame's distance from the nearer of its two sides, and their larger limit; 0 at either end."""
    before, after = (_Typical.of(video, video.side(position, direction)) for direction in (-1, 1))
    if before is None or after is None:
        return 0.0, 0.0
    quantiles = video.colours(position).quantiles
    distance = min(_distance(quantiles, before.median), _distance(quantiles, after.median))
    return distance, max(before.limit, after.limit)


def _distance(first: Plane, second: Plane) -> float:
    return float(np.sqrt(np.square(first - second).sum(1)).mean())
