"""The stages of the overlays. They run on the host for single frames and for CUDA batches."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.motion.frame_motion import PlaneMotion
from scenivid.pixels import Clip
from scenivid.stages.analyse.content import Content, ContentReader
from scenivid.stages.backend import Backend
from scenivid.stages.formats import concatenate_clips
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.overlays.cards import add_card
from scenivid.stages.overlays.copying import copy_overlays
from scenivid.stages.overlays.tracking import Overlays, OverlayTrack, carry_overlays, track_overlays
from scenivid.stages.pipeline import Stage, Step


@dataclass(eq=False)
class FindOverlays(Stage):
    """Give each frame its `Overlays`. A skipped frame reuses the last result, and so may a drawing."""

    reader: ContentReader
    workers: int = 1
    _state: OverlayTrack | None = None
    name = "overlays"
    provides = "overlays"
    needs = ("analysis",)
    uses = ("matte",)

    def steps(self) -> list[Step]:
        return [Step(self._detect), Step(self._track, ordered=True)]

    def _detect(self, part: Part) -> tuple[Part, list[Content]]:
        if not isinstance(part, Frame):  # the network runs when a frame is tracked, which saves memory
            return part, [self.reader.read(part.source.part(i, i + 1)) for i in range(len(part.cuts))]
        content = part.content or self.reader.read(part.source)
        if not _is_carried(part):
            _ = content.overlays
        return replace(part, content=None), [content]

    def _track(self, detected: tuple[Part, list[Content]]) -> Part:
        part, contents = detected
        if isinstance(part, Frame) and _is_carried(part):
            return replace(part, overlays=(self._carry(part, contents[0]),))
        motions = [part.tracking_motion] if isinstance(part, Frame) else part.download_motion()
        found = tuple(self._step(part, index, contents.pop(0), one) for index, one in enumerate(motions))
        return with_state(replace(part, overlays=found), self)

    def _carry(self, frame: Frame, content: Content) -> Overlays | None:
        before = self._state
        assert before is not None and frame.choice and frame.choice.match
        if frame.skipped and not (before.overlays or before.card):
            return None
        track = carry_overlays(before, content.luma, frame.choice.match.flow)
        kept = before if frame.skipped else track  # the next frame's flow leads to the last drawing
        return self._add_card(kept, track.overlays, before, content)

    def _step(self, part: Part, index: int, content: Content, motion: PlaneMotion | None) -> Overlays | None:
        before = None if part.cuts[index] else self._state
        if before is not None and np.array_equal(before.luma, content.luma):
            return self._add_card(before, before.overlays, before, content)
        flow = None if motion is None else np.moveaxis(motion.flow, 2, 0)
        faces = part.mattes[index].faces if part.mattes else None
        track = track_overlays(before, content.luma, content.overlays, flow, faces)
        return self._add_card(track, track.overlays, before, content)

    def _add_card(
        self, track: OverlayTrack, overlays: Overlays | None, before: OverlayTrack | None, content: Content
    ) -> Overlays | None:
        """Complete a frame's overlays, and keep `track` as the state."""
        overlays, card = add_card(overlays, None if before is None else before.card, content.rgb)
        self._state = replace(track, card=card)
        return overlays


@dataclass(eq=False)
class KeepCaptions(Stage):
    """Copy the source's pixels through the matte of the overlays, at the output size."""

    backend: Backend[Any]
    workers: int = 1
    name = "captions"
    provides = "captions"
    needs = ("result", "overlays")
    uses = ("corrected", "composited", "gaps")

    def __call__(self, part: Part) -> Part:
        if part.result is None or not any(part.overlays):
            return part
        self.backend.wait(part)
        frames: list[Any] = [part.result.part(index, index + 1) for index in range(len(part.overlays))]
        for index, overlays in enumerate(part.overlays):
            if overlays and overlays.opacity.any():
                source = part.source.part(index, index + 1)
                frames[index] = copy_overlays(source, frames[index], overlays.opacity)
        if isinstance(part.result, Clip):
            return replace(part, result=concatenate_clips(frames))
        luma = np.concatenate([one.luma for one in frames])
        chroma = np.concatenate([one.chroma for one in frames])
        return replace(part, result=replace(part.result, luma=luma, chroma=chroma))


def _is_carried(frame: Frame) -> bool:
    if frame.choice is None or frame.step_motion is not None:
        return False
    return frame.skipped or frame.choice.reuses_overlays
