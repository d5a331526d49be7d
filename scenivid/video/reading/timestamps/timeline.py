"""The frame times of a stream."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from dataclasses import dataclass
from fractions import Fraction
from math import floor

from scenivid.machine.times import FrameStarts
from scenivid.video.reading.integrity.result import ContainerIntegrity
from scenivid.video.reading.timestamps.clock import StreamClock


@dataclass(frozen=True)
class Timeline:
    """The timestamps of all frames of a video stream, in presentation order, and any damage found."""

    time_base: Fraction
    """Unit of all times here, in seconds."""
    pts: tuple[int, ...]
    """Strictly increasing, at least one."""
    durations: tuple[int, ...]
    """Lengths in time-base units, one for each of `pts`; 0 where the container doesn't say."""
    keys: tuple[int, ...] = ()
    """Increasing times of the keyframes that are seek points, shown or not; empty if `from_decoding`."""
    open_gops: bool = False
    """Some frames are decoded after a keyframe but shown before it: seeking there would lose them."""
    incomplete: bool = False
    """The data end before the container says they do."""
    announced: int | None = None
    """Frames that the container announces, where it announces more than there are."""
    from_decoding: bool = False
    """Whether the times were found by decoding; frames are then identified by index, not by timestamp."""
    clock: StreamClock = StreamClock()
    integrity: ContainerIntegrity = ContainerIntegrity()
    failures: tuple[int, ...] = ()
    """If `from_decoding`: for each packet that couldn't be decoded, the index of the next frame."""
    corrupt: tuple[int, ...] = ()
    """Times of the packets that the demuxer flags as corrupt."""
    invalid_timestamps: int = 0
    """Number of frames whose timestamps were implausible and have been regenerated."""
    announced_end: Fraction | None = None
    """Seconds from the first frame to the end of the last, where the header says."""
    cut_packet: int | None = None
    """Time of a last packet that is cut off. It isn't among `pts`."""

    def __len__(self) -> int:
        return len(self.pts)

    @property
    def seeks(self) -> bool:
        """Whether a frame can be reached without decoding the stream from its beginning."""
        return not self.from_decoding and not self.clock.discontinuities

    def seconds(self, index: int) -> Fraction:
        """The start of frame `index` in seconds after the first; `len(self)` gives the end of the last."""
        if index < len(self.pts):
            return (self.pts[index] - self.pts[0]) * self.time_base
        return (self.pts[-1] - self.pts[0] + self.durations[-1]) * self.time_base

    @property
    def starts(self) -> FrameStarts:
        return FrameStarts(len(self), self.seconds)

    def keys_before(self, pts: int) -> tuple[int, ...]:
        """Return the timestamps of the keyframes at or before `pts`, in increasing order."""
        return self.keys[: bisect_right(self.keys, pts)]

    def seek_index(self, index: int) -> int:
        """The index of the frame from which frame `index` is decoded: its keyframe, or else 0."""
        count = bisect_right(self.keys, self.pts[index]) if self.seeks else 0
        return bisect_left(self.pts, self.keys[count - 1]) if count else 0


def advise_duration(end: Fraction, start: Fraction | None) -> str:
    """The option with which a run from `start` stops before `end`; empty if that leaves nothing."""
    duration = format_seconds(end - (start or 0))
    return f"add --duration {duration}" if float(duration) > 0 else ""


def format_seconds(seconds: Fraction) -> str:
    """Format seconds to three decimals, rounding down, so that `--duration` excludes a frame at that time."""
    return f"{floor(seconds * 1000) / 1000:.3f}"
