"""What a caller asks of `build`: the settings, the frames' format, and what the run shares with it."""

from __future__ import annotations

from collections.abc import Container, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from scenivid.effects.outcomes import Outcomes
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.model_cache import ModelCache, default_cache
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.lazy import torch
from scenivid.pixels import Depth, Layout
from scenivid.stages.shot_state import ShotState
from scenivid.stages.shots import KnownCuts, SegmentLengths
from scenivid.styles.interface import Stylizer
from scenivid.video.reading.settings import ReadSettings

if TYPE_CHECKING:
    from scenivid.engine.people.lineup import Lineup
    from scenivid.engine.prestylized.reader import PrestylizedReader
    from scenivid.video.reading.reader import VideoReader


@dataclass(frozen=True, eq=False)
class Request:
    """Everything from which `build` makes a chain."""

    settings: StylizeSettings
    size: tuple[int, int]
    """Height and width of the frames."""
    device: torch.device | str = "cpu"
    """The string 'cpu' avoids importing PyTorch where possible."""
    depth: Depth | None = np.uint8
    """Bit depth of an RGB result; None keeps that of the source."""
    stylizer: Stylizer | None = None
    """Used in place of `settings.model`."""
    prestylized: PrestylizedReader | None = None
    """The frames of a `PrestylizedSource`."""
    stored: Layout | None = None
    """Layout of the result if the caller can pass YUV frames; `Chain.stored` says whether it must."""
    output_layout: Layout | None = None
    """The same if the caller accepts YUV results for RGB frames, which a GPU may then return."""
    tensors: bool | None = None
    """Forces the tensor backend or the plane backend; None leaves the choice to the plan."""
    segment_lengths: SegmentLengths | None = None
    """None makes the whole run one segment."""
    known_cuts: KnownCuts | None = None
    """The shots of a run with several looks, each of which is rendered without the frames before it."""
    cut_edits: Mapping[int, bool] | None = None
    """The run's `SourceAnalysis.edits`, if the settings are those of one of its shots."""
    model_cache: ModelCache = field(default_factory=default_cache)
    notes: list[str] = field(default_factory=list)
    """Remarks for the user, to which stages append."""
    reader: VideoReader | None = None
    """The source's reader, to whose frames those of a mask are matched; None for live input."""
    origin: VideoReader | None = None
    """In place of `reader` for a preview, whose frames have that reader's timestamps; may be closed."""
    layer_alone: bool = False
    """Whether transparent keyframes are output with their alpha instead of being composited."""
    pixel_aspect: float = 1.0
    """Displayed width of one pixel of the frames divided by its height."""
    outcomes: Outcomes = field(default_factory=Outcomes)
    """Where compositing layers record whether they did anything."""
    shot: ShotState = field(default_factory=ShotState)
    """For a preview, what a whole run has decided by its first frame."""
    first_models: Container[str] | None = None
    """For a resumed run, the names of the models with which it began. It ignores later optional downloads."""
    surveys: bool = True
    """False saves the survey of the people, for a chain that renders no frames."""
    keeps_faces: bool = False
    """For a shot without drawn faces in a run that has them: its people still get their paints."""
    still: bool = False
    """Whether the source is a single image, rather than a video or a preview of one."""
    colour_memory: bool = True
    """False for a resumed run that began without one."""
    own_flicker: bool = False
    """Whether a `PrestylizedSource` is the source itself, whose own flicker is to be removed."""
    work_folder: Path | None = None
    """Where frames may wait on the disk; None for the system's temporary folder."""
    job_folder: Path | None = None
    """What all workers and passes of a job share, and is deleted with it; None if it has no such folder."""
    key: bytes = field(default=b"", repr=False)
    """Encrypts what the run saves in either folder; see `resume.encryption`."""
    known_orders: tuple[str, ...] = ()
    """For a resumed run, the `ReadSettings.known_orders` with which it began."""
    lineup: Lineup | None = None
    """For a job of a batch with one cast, its characters."""

    @property
    def reading(self) -> ReadSettings:
        """How to open the source again, or a mask."""
        return replace(self.settings.reading, known_orders=self.known_orders)

    def open_analysis(self) -> SourceAnalysis | None:
        """A new one for each user, since they run in different threads; None for live input."""
        if (reader := self.reader or self.origin) is None:
            return None
        analysis = SourceAnalysis.of(reader, self.settings)
        return replace(analysis, reading=self.reading, edits=self.cut_edits or analysis.edits)
