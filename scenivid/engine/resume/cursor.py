"""Where a pass over a video stands. It begins at the journal's boundary, and records each later one."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction

from scenivid.engine.chain import FinishedFrames
from scenivid.engine.clip_supply import ClipSupply
from scenivid.engine.request import Request
from scenivid.engine.resume.journal import Boundary, Journal
from scenivid.machine.cores import release_memory
from scenivid.stages.colour_memory.flash_note import merge_notes
from scenivid.stages.shots import TRACKER_NAME, States
from scenivid.video.random_access import frame_index_at
from scenivid.video.writing.writer import VideoWriter

STATES_AT_KNOWN_CUT: States = ((TRACKER_NAME, {}),)
"""A chain needs no state there, but a run resumes only from a boundary that has states."""


class Cursor:
    """The finished frames of all passes so far, with their notes and what the effects did in them."""

    def __init__(self, journal: Journal, request: Request, supply: ClipSupply, writer: VideoWriter) -> None:
        self.journal, self.supply, self.writer = journal, supply, writer
        self.outcomes, self._notes = request.outcomes, request.notes
        self.key = request.key
        self.earlier_notes: tuple[str, ...] = ()
        self.frames = 0
        self.last_pts, self._last_checksum = Fraction(0), 0
        if (boundary := journal.boundary) is not None:
            self.outcomes.merge(boundary.outcomes)
            self.earlier_notes = boundary.notes
            self.jump(boundary)

    @property
    def position(self) -> int:
        """The index in the source of the last finished frame; -1 if there is none, or for a pipe."""
        reader = self.supply.reader
        return frame_index_at(reader, self.last_pts) if self.frames and reader.seconds is not None else -1

    def advance(self, batch: FinishedFrames) -> None:
        self.frames += len(batch.result)
        self.last_pts, self._last_checksum = batch.result.pts[-1], batch.segment.mark

    def jump(self, boundary: Boundary) -> None:
        self.frames = boundary.frames
        self.last_pts, self._last_checksum = Fraction(boundary.last), boundary.mark

    def place(self) -> Boundary:
        """The boundary after the finished frames, without the notes, which may name files."""
        last, seeks = str(self.last_pts), self.supply.reader.seeks
        return Boundary(self.frames, last, self._last_checksum, seeks, self.writer.ticks)

    def boundary(self) -> Boundary:
        notes = tuple(merge_notes([*self.earlier_notes, *self.supply.reader.notes, *self._notes]))
        return replace(self.place(), notes=notes, outcomes=self.outcomes.stored())

    def end_segment(self, states: States) -> None:
        if (segment := self.writer.end_piece()) is not None:
            self.journal.add(segment, self.boundary(), states, self.key)
            release_memory()
