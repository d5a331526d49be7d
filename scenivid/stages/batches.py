"""Batches of frames as tensors, which the stages of `tensors` work on, and how they are made from clips."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass, fields, replace
from typing import Any

import torch
from torch import Tensor

from scenivid.motion.consistency import Motion
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.analyse.cuts import thumbnail
from scenivid.stages.bars import Letterboxed, clip_luma
from scenivid.stages.shots import SegmentEdges, ShotStatus, ShotTracker, frame_checksum


@dataclass(frozen=True, eq=False)
class Batch:
    """Frames on their way through the stages; what later stages don't need is dropped."""

    source: Clip | StoredClip
    """RGB."""
    number: int
    """Number of the first frame, counted from 0."""
    segment: SegmentEdges = SegmentEdges()
    letterboxed: tuple[Letterboxed | None, ...] = ()
    """For each frame, itself if it has bars; `source` is then without."""
    full: Tensor | None = None
    """Source pixels on the device, integers, [T, 3, H, W]."""
    rgb: Tensor | None = None
    """The source at the painting size, float, [T, 3, h, w]."""
    cuts: tuple[bool, ...] = ()
    """Whether each frame begins a shot."""
    motion: Motion | None = None
    styled: Tensor | None = None
    """The paintings, [T, 3, h, w], float, or four channels with a line field; at first what `Fetch` read, if
    anything."""
    kept: tuple[int, ...] = ()
    """Frames on which the style failed: the source is kept."""
    done: Tensor | None = None
    """Finished pixels, on the host once `ready` has happened."""
    ready: Any = None
    """The CUDA event after the last stage's work."""
    result: Clip | None = None
    """The frames as they are written, from `Finish` on."""

    def tensors(self) -> Iterator[Tensor]:
        """All tensors on the device."""
        for entry in fields(self):
            value = getattr(self, entry.name)
            if isinstance(value, Tensor):
                yield value
        if self.motion is not None:
            yield from (self.motion.flow, self.motion.confidence)
            if self.motion.assumed is not None:
                yield self.motion.assumed


def batches(clips: Iterable[Clip], first: int, size: int, shots: ShotTracker) -> Generator[Batch, None, None]:
    """Batches of `size` frames, counted from the beginning of each piece.

    So the batches don't depend on where a run was resumed.
    """
    row = _Row(first)
    for clip in clips:
        for index in range(len(clip)):
            frame = clip.part(index, index + 1)
            seen = shots.look(thumbnail(frame.array[0]), clip_luma(frame))
            if seen.begins and row.cuts:
                yield row.taken()
            row.add(clip, index, seen, shots.segment(0, seen))
            if seen.is_full or len(row.cuts) == size:
                yield row.taken()
    if row.cuts:
        yield row.taken()


class _Row:
    """Frames that will be one batch."""

    def __init__(self, number: int) -> None:
        self.cuts: list[bool] = []
        self._number, self._edges = number, SegmentEdges()
        self._held: list[tuple[Clip, int, int]] = []
        self._barred: list[Letterboxed | None] = []

    def add(self, clip: Clip, index: int, seen: ShotStatus, edges: SegmentEdges) -> None:
        opening = self._edges if self.cuts else edges
        self._edges = replace(edges, begins=opening.begins, before=opening.before)
        self.cuts.append(seen.cut)
        self._barred.append(Letterboxed(clip.part(index, index + 1), seen.bars) if seen.bars else None)
        last, begin, end = self._held[-1] if self._held else (None, 0, 0)
        if last is clip and end == index:
            self._held[-1] = (clip, begin, index + 1)
        else:
            self._held.append((clip, index, index + 1))

    def taken(self) -> Batch:
        source = _joined([clip.part(begin, end) for clip, begin, end in self._held])
        edges, barred = replace(self._edges, mark=frame_checksum(source)), tuple(self._barred)
        if any(barred):
            frames = [one.picture if one else source.part(i, i + 1) for i, one in enumerate(barred)]
            source = _joined([rgb_of(frame) for frame in frames])
        batch = Batch(source, self._number, edges, barred, cuts=tuple(self.cuts))
        self._number += len(source)
        self._held, self.cuts, self._barred = [], [], []
        return batch


def _joined(clips: list[Clip]) -> Clip:
    if len(clips) == 1:
        return clips[0]
    durations = [clip.durations or (None,) * len(clip) for clip in clips]
    alphas = [clip.alpha for clip in clips if clip.alpha is not None]
    return Clip(
        torch.cat([clip.pixels for clip in clips]),
        tuple(pts for clip in clips for pts in clip.pts),
        tuple(length for some in durations for length in some),
        torch.cat(alphas) if alphas else None,
    )


def rgb_of(clip: Clip | StoredClip) -> Clip:
    """The clip, which must be RGB: on CUDA no others occur."""
    assert isinstance(clip, Clip)
    return clip
