"""One frame on its way through the stages on the host, and its planes."""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.imaging import colour
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.planes import PlaneMotion, Planes
from scenivid.pixels import Clip, PlanarImage, StoredClip
from scenivid.stages.analyse.key_frames import FrameChoice
from scenivid.stages.bars import Letterboxed
from scenivid.stages.pipeline import Stage
from scenivid.stages.plan import Plan
from scenivid.stages.reuse.selection import TileUpdate
from scenivid.stages.shots import SegmentEdges


@dataclass(frozen=True, eq=False)
class Frame:
    """One frame on its way through the stages; what later stages don't need is dropped."""

    source: Clip | StoredClip
    """A clip of one frame, as it was read."""
    number: int
    """The frame's number, counted from 0."""
    segment: SegmentEdges = SegmentEdges()
    letterboxed: tuple[Letterboxed, ...] = ()
    """The frame itself, if it has bars; `source` is then without."""
    rgb: PlanarImage | None = None
    """The source at the painting size, [3, h, w]."""
    planes: Planes | None = None
    """`rgb` as planes, by the colour matrix of the result."""
    guide: colour.Plane | None = None
    """The luma of `rgb`, by the colour matrix of the source, [h, w]."""
    cut: bool = False
    motion: PlaneMotion | None = None
    """Motion since the last painted frame."""
    sought: FrameChoice | None = None
    """Tells whether this frame is painted; None where all are."""
    kept: bool = False
    """Whether the style failed, so that the source is the result."""
    painted: PlanarImage | None = None
    """The painting, [3, h, w], or four channels with a line field; at first what `Fetch` read, if
    anything."""
    styled: Planes | None = None
    """The painting as planes, from painters that return no picture."""
    steadied: Planes | None = None
    """The painting after `Deflicker`, as planes; None without that stage."""
    update: TileUpdate | None = None
    """Where the model runs if results are reused; None at a cut, and for a repeat of the previous frame."""
    patches: tuple[Planes, ...] = ()
    """The model's output for the regions of `update`, or for the whole frame."""
    result: Clip | StoredClip | None = None
    """The frame as it is written, from `Finish` on."""

    @property
    def skipped(self) -> bool:
        """Whether the frame isn't painted itself, but taken from its painted neighbours."""
        return self.sought is not None and not self.sought.key


def matrix_of(plan: Plan) -> colour.Matrix:
    """Colour matrix of the planes between the stages: that of the result."""
    return RGB_MATRIX if plan.stored is None else colour.MATRICES[plan.stored.matrix]


def planes_of(frame: Frame, plan: Plan) -> Planes:
    """The painting as planes, with chroma at half size where the result has it so."""
    if frame.styled is not None:
        return frame.styled
    assert frame.painted is not None
    return rgb_to_planes(frame.painted, matrix_of(plan), whole=plan.stored is None)


def rgb_to_planes(painted: PlanarImage, matrix: colour.Matrix, whole: bool = False) -> Planes:
    """[3 or 4, h, w] as planes, chroma `whole` or at half size; its fourth channel is a line, not copied."""
    luma, chroma = colour.to_planes(painted[:3], matrix, whole)
    return Planes(luma, chroma, painted[3] if len(painted) > 3 else None)


def with_state(frame: Frame, stage: Stage) -> Frame:
    """The frame with the stage's state added, if that is to be saved."""
    return (
        replace(frame, segment=frame.segment.with_state(stage.name, stage.state))
        if frame.segment.ends
        else frame
    )
