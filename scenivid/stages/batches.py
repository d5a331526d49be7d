"""Batches of frames for the tensor backend, and how decoded clips are grouped into them."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, ClassVar

from scenivid.anime.drawing.exposure import Light
from scenivid.anime.drawing.likeness import Heads
from scenivid.anime.drawing.paints import Paints
from scenivid.anime.drawing.steps import Analysis
from scenivid.effects.scene import ANALYSIS_SIDE
from scenivid.imaging.fields import resize_to
from scenivid.imaging.trees import leaves, with_leaves
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import Motion, working_size
from scenivid.motion.entering import Margins
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.motion.warp import resize_flow
from scenivid.perception.matte import Matte
from scenivid.pixels import Clip, PlanarImage, StoredClip
from scenivid.stages.bars import Letterboxed
from scenivid.stages.colour_memory.history import Observation
from scenivid.stages.formats import concatenate_clips
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.shots import SegmentEdges, ShotStatus, ShotTracker, frame_checksum

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.anime.faces.cast import Cast


@dataclass(frozen=True, eq=False)
class Batch:
    """Consecutive frames with what the stages have computed for them; the counterpart of `Frame`."""

    source: Clip
    number: int
    """Number of the first frame, counted from 0."""
    segment: SegmentEdges = SegmentEdges()
    letterboxed: tuple[Letterboxed | None, ...] = ()
    """The original of each frame that has black bars. In `source`, the image is mirrored into them."""
    pixels: Tensor | None = None
    """The source on the device, as integers, [T, 3, H, W]."""
    rgb: Tensor | None = None
    """The source at the inference size, float, [T, 3, h, w]."""
    cuts: tuple[bool, ...] = ()
    """Whether each frame begins a shot."""
    handovers: tuple[Handover, ...] = ()
    motion: Motion | None = None
    step_motion: Motion | None = None
    mattes: tuple[Matte, ...] = ()
    """The matte of each frame, on the host, if the run has `EstimateMatte`."""
    overlays: tuple[Overlays | None, ...] = ()
    """The same for its captions and logos, if the run has `FindOverlays`."""
    casts: tuple[Cast, ...] = ()
    """The same for the people, if it has `FollowPersons`."""
    stylized: Tensor | None = None
    """Float RGB, [T, 3, h, w], with a fourth channel if there is a line field."""
    light: Light | None = None
    paints: Paints | None = None
    heads: Heads | None = None
    analysis: Analysis | None = None
    strokes: Tensor | None = None
    failed: tuple[int, ...] = ()
    """Indices of the frames on which the model failed, so that the source is the result."""
    ready: Any = None
    """The CUDA event that was recorded after the work of the latest stage."""
    result: Clip | StoredClip | None = None
    """The output frames, from `Finish` on. The host must wait for `ready` before it reads them."""
    observations: tuple[Observation, ...] = ()
    stage_states: tuple[object, ...] = ()
    """Each stage's state after this batch, from which the run continues if the GPU runs out of memory."""
    fetched: dict[int, tuple[PlanarImage, bool]] = field(default_factory=dict)
    """What `Fetch` has read, by frame number. All copies of a batch share it, as a reader can't go back."""
    skipped: ClassVar[bool] = False

    @property
    def margins(self) -> list[Margins]:
        """The black bars of each frame."""
        return [one.margins if one else Margins() for one in self.letterboxed or [None] * len(self.cuts)]

    def split(self, size: int) -> Iterator[Batch]:
        """Divide a batch that has passed no stage into batches of at most `size` frames."""
        count = len(self.cuts)
        for start in range(0, count, size):
            stop = min(start + size, count)
            opening = self.segment if start == 0 else SegmentEdges()
            closing = self.segment if stop == count else SegmentEdges()
            yield replace(
                self,
                source=self.source.part(start, stop),
                number=self.number + start,
                segment=replace(closing, begins=opening.begins, before=opening.before),
                letterboxed=self.letterboxed[start:stop],
                cuts=self.cuts[start:stop],
                handovers=self.handovers[start:stop],
            )

    def tensors(self) -> Iterator[Tensor]:
        """All tensors on the device."""
        nested = self.motion, self.step_motion, self.light, self.paints, self.heads, self.analysis
        values = *vars(self).values(), *leaves(nested)
        return (value for value in values if isinstance(value, torch.Tensor))

    def download_light(self) -> Sequence[Light | None]:
        """Copy each frame's light to the host."""
        if self.light is None:
            return [None] * len(self.cuts)
        return [with_leaves(self.light, one) for one in torch.stack(leaves(self.light), 1).cpu().numpy()]

    def download_motion(self) -> Sequence[PlaneMotion | None]:
        """Copy each frame's motion since the previous one to the host, at about its estimated size."""
        unknown = [None] * len(self.cuts)
        if (motion := self.step_motion or self.motion) is None:
            return unknown
        size = working_size(motion.flow.shape[2], motion.flow.shape[3], ANALYSIS_SIDE)
        flows = resize_flow(motion.flow, size).permute(0, 2, 3, 1).contiguous().cpu().numpy()
        confidences = resize_to(motion.confidence, size)[:, 0].cpu().numpy()
        assumed = unknown if motion.assumed is None else resize_to(motion.assumed, size)[:, 0].cpu().numpy()
        return [
            PlaneMotion(flows[index], confidences[index], assumed[index], margins=margins)
            for index, margins in enumerate(self.margins)
        ]


def group_frames(
    clips: Iterable[Clip | StoredClip], first: int, size: int, shots: ShotTracker
) -> Generator[Batch, None, None]:
    """Detect cuts and black bars, and group the frames into batches of at most `size`.

    Batches are counted from the start of each segment, so they don't depend on where a run was resumed.
    """
    pending = _BatchBuilder(first)
    for clip in map(_as_rgb, clips):
        for index in range(len(clip)):
            status = shots.observe(clip.part(index, index + 1))
            if status.segment.begins and pending.cuts:
                yield pending.take()
            pending.add(clip, index, status)
            if status.segment.ends or len(pending.cuts) == size:
                yield pending.take()
    if pending.cuts:
        yield pending.take()


class _BatchBuilder:
    def __init__(self, number: int) -> None:
        self.cuts: list[bool] = []
        self._handovers: list[Handover] = []
        self._number, self._edges = number, SegmentEdges()
        self._ranges: list[tuple[Clip, int, int]] = []
        self._letterboxed: list[Letterboxed | None] = []

    def add(self, clip: Clip, index: int, status: ShotStatus) -> None:
        opening = self._edges if self.cuts else status.segment
        self._edges = replace(opening, ends=status.segment.ends, after=status.segment.after)
        self.cuts.append(status.cut)
        self._handovers.append(status.handover)
        frame = clip.part(index, index + 1)
        self._letterboxed.append(Letterboxed(frame, status.bars) if status.bars else None)
        last, begin, end = self._ranges[-1] if self._ranges else (None, 0, 0)
        if last is clip and end == index:
            self._ranges[-1] = (clip, begin, index + 1)
        else:
            self._ranges.append((clip, index, index + 1))

    def take(self) -> Batch:
        source = concatenate_clips([clip.part(begin, end) for clip, begin, end in self._ranges])
        edges, letterboxed = replace(self._edges, mark=frame_checksum(source)), tuple(self._letterboxed)
        if any(letterboxed):
            frames = [boxed.filled if boxed else source.part(i, i + 1) for i, boxed in enumerate(letterboxed)]
            source = concatenate_clips([_as_rgb(frame) for frame in frames])
        batch = Batch(
            source, self._number, edges, letterboxed, cuts=tuple(self.cuts), handovers=tuple(self._handovers)
        )
        self._number += len(source)
        self._ranges, self.cuts, self._handovers, self._letterboxed = [], [], [], []
        return batch


def _as_rgb(clip: Clip | StoredClip) -> Clip:
    assert isinstance(clip, Clip), "the tensor backend takes RGB only"
    return clip
