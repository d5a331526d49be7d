"""One frame on its way through the stages on the host."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, TypeAlias, TypeVar

from scenivid.anime.drawing.exposure import Light
from scenivid.anime.drawing.likeness import Heads
from scenivid.anime.drawing.paints import Paints
from scenivid.anime.drawing.steps import Analysis
from scenivid.imaging import colour
from scenivid.imaging.letterbox import Bars
from scenivid.imaging.planes import Planes
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.motion.planes import FlowMatch
from scenivid.perception.matte import Matte
from scenivid.pixels import Clip, PlanarImage, StoredClip
from scenivid.stages.analyse.content import Content
from scenivid.stages.analyse.frame_selection import FrameChoice
from scenivid.stages.bars import Letterboxed
from scenivid.stages.batches import Batch
from scenivid.stages.colour_memory.history import Observation
from scenivid.stages.colour_memory.light_response import RecentLight
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.pipeline import Stage
from scenivid.stages.shot_state import ShotState
from scenivid.stages.shots import SegmentEdges

if TYPE_CHECKING:
    from scenivid.anime.faces.cast import Cast


@dataclass(frozen=True, eq=False)
class Frame:
    """A frame with what the stages have computed for it. Images that later stages don't need are dropped."""

    source: Clip | StoredClip
    """A clip of one frame, as it was decoded."""
    number: int
    """Counted from 0."""
    segment: SegmentEdges = SegmentEdges()
    letterboxed: tuple[Letterboxed, ...] = ()
    """The original frame if it has black bars. In `source`, the image is then mirrored into them."""
    rgb: PlanarImage | None = None
    """The source at the inference size, [3, h, w]."""
    planes: Planes | None = None
    """`rgb` as planes, with the colour matrix of the result."""
    guide: colour.Plane | None = None
    """The luma of `rgb` with the colour matrix of the source, [h, w]; it guides the upscaling."""
    cut: bool = False
    handover: Handover = Handover()
    motion: PlaneMotion | None = None
    """Optical flow to the last frame on which the model ran."""
    step_motion: PlaneMotion | None = None
    """Optical flow to the previous frame, if effects need it and `motion` is absent, zero or spans frames."""
    mattes: tuple[Matte, ...] = ()
    """The frame's matte, if the run has `EstimateMatte`."""
    overlays: tuple[Overlays | None, ...] = ()
    """The same for its captions and logos, if the run has `FindOverlays`; None if it shows none."""
    reuses_overlays: bool = False
    """Whether they were carried over from an earlier frame, without the network."""
    casts: tuple[Cast, ...] = ()
    """Like `overlays` for the people, if the run has `FollowPersons`."""
    adjacent: FlowMatch | None = None
    """Its match in the previous frame, with `Schedule.matches_ahead`."""
    content: Content | None = None
    """What the overlay network has seen in it for `choice`, until `FindOverlays`."""
    choice: FrameChoice | None = None
    """Whether the model runs on this frame; None if it runs on all frames."""
    failed: tuple[int, ...] = ()
    """(0,) if the model failed on this frame, so that the source is the result."""
    stylized: PlanarImage | Planes | None = None
    """RGB, [3, h, w], with a fourth channel if there is a line field; or planes, as after `Deflicker`."""
    light: Light | None = None
    """The light of the shot, if the run has `Expose`."""
    paints: Paints | None = None
    """The paints of its people, if `FollowPersons` has found any."""
    heads: Heads | None = None
    """Where their heads are, if the run also has a matte."""
    analysis: Analysis | None = None
    """The stylized frame with its surfaces, between the stages of `stages.flatten`."""
    strokes: colour.Plane | None = None
    """The line field at the output size, in place of that of `stylized`."""
    result: Clip | StoredClip | None = None
    """The output frame, from `Finish` on."""
    observations: tuple[Observation | RecentLight, ...] = ()
    """What the colour memory knows about the frame, if the run looks ahead."""
    decided: ShotState = ShotState()
    """What the stages have decided in this frame, for previews of it."""

    @property
    def cuts(self) -> tuple[bool]:
        """`cut` in the form that a `Batch` has."""
        return (self.cut,)

    @property
    def handovers(self) -> tuple[Handover]:
        """`handover` in the form that a `Batch` has."""
        return (self.handover,)

    @property
    def bars(self) -> Bars:
        return self.letterboxed[0].bars if self.letterboxed else Bars()

    @property
    def own_overlays(self) -> Overlays | None:
        """The one item of `overlays`; None if the frame shows none, or the run doesn't look for them."""
        return self.overlays[0] if self.overlays else None

    @property
    def skipped(self) -> bool:
        """Whether the model skips this frame, which is interpolated or held instead."""
        return self.choice is not None and not self.choice.key

    @property
    def tracking_motion(self) -> PlaneMotion | None:
        """The motion that mattes, people and effects follow."""
        motion = self.step_motion or self.motion
        return motion and self.with_margins(motion)

    def with_margins(self, motion: PlaneMotion) -> PlaneMotion:
        """Tell a motion where the frame's black bars are."""
        return replace(motion, margins=self.letterboxed[0].margins) if self.letterboxed else motion


Part: TypeAlias = Frame | Batch
"""The unit of work of a stage."""
_Part = TypeVar("_Part", bound=Part)


def rgb_to_planes(image: PlanarImage, matrix: colour.Matrix, full_chroma: bool = False) -> Planes:
    """Convert [3 or 4, h, w] to planes. A fourth channel is the line field, which is not copied."""
    luma, chroma = colour.to_planes(image[:3], matrix, full_chroma)
    return Planes(luma, chroma, image[3] if len(image) > 3 else None)


def with_decided(part: _Part, **decided: Any) -> _Part:
    """Set fields of `Frame.decided`. A batch has none."""
    return replace(part, decided=replace(part.decided, **decided)) if isinstance(part, Frame) else part


def with_state(part: _Part, stage: Stage) -> _Part:
    """Attach the stage's state to a part that ends a segment, where the state is saved."""
    if not part.segment.ends:
        return part
    states = (*part.segment.after, (stage.name, stage.state()))
    return replace(part, segment=replace(part.segment, after=states))
