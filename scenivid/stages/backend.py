"""The array operations of the stages. Each exists for the CPU and for CUDA.

`plane_backend` passes single frames as planes on the host, and `tensor_backend` passes batches of tensors on
a device. The stages own the state and make the decisions; a backend keeps nothing between calls.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Sequence
from typing import Any, Protocol, TypeAlias, TypeVar

from scenivid.anime.drawing.colours import Drawing
from scenivid.imaging.fields import Field
from scenivid.imaging.planes import Plane
from scenivid.imaging.trees import Tree
from scenivid.motion.dis import Effort
from scenivid.motion.estimators import FlowEstimator
from scenivid.pixels import Clip, PlanarImage, StoredClip
from scenivid.stages.formats import FrameFormat
from scenivid.stages.shots import ShotTracker
from scenivid.styles.interface import StyleState, Stylizer

P = TypeVar("P")
Images: TypeAlias = Any
"""One or more stylized frames in the backend's own representation, which is opaque to the stages."""


class Warp(Protocol):
    """Warps the fields of previous frames onto those `frames` of a part."""

    def __call__(self, fields: Tree, frames: slice) -> Tree: ...


class Backend(Protocol[P]):
    """Operations on a part of the video: a `Frame` or a `Batch`."""

    format: FrameFormat
    shots: ShotTracker
    max_active: int | None
    """Number of parts that all stages together may process at once; None for no limit."""

    def split(self, clips: Iterable[Clip | StoredClip], first: int) -> Generator[P, None, None]:
        """Divide decoded clips into parts. `first` is the number of the first frame."""

    def wrap(self, stage: Callable[[P], Any]) -> Callable[[P], Any]:
        """Add the scheduling that the device needs around a stage."""

    def wait(self, part: P) -> None:
        """Block until the host may read the part's result."""

    def prepare(self, part: P) -> P:
        """Return the part with its source at the inference size."""

    def motion_analyser(self, estimator: FlowEstimator | None, effort: Effort) -> Any:
        """Create the object that holds the previous frame for `estimate_motion`; it has state and restore."""

    def estimate_motion(self, part: P, analyser: Any) -> Any:
        """Return the optical flow from each frame to the previous one, with its confidence."""

    def upload(self, images: Sequence[PlanarImage]) -> Images:
        """Convert one image for each frame of a part."""

    def stylize(
        self, part: P, frames: slice, stylizer: Stylizer, state: StyleState | None
    ) -> tuple[Images, StyleState | None] | None:
        """Run the model on some frames. Returns its output and state, or None if the output isn't finite."""

    def with_stylized(self, part: P, outputs: Sequence[Images | None]) -> P:
        """Store consecutive outputs in the part. None takes the place of one failed frame."""

    def thumbnails(self, part: P, size: tuple[int, int]) -> list[tuple[PlanarImage, PlanarImage]]:
        """Return each source frame and its stylized version as RGB of that height and width, on the host."""

    def blend_source(self, part: P, masks: Sequence[Plane | None]) -> P:
        """Blend the source into each stylized frame by a mask, [h, w], and fade its lines by as much."""

    def deflicker(
        self, part: P, index: int, history: Any, consistency: float, sensitive: bool
    ) -> tuple[Images, Any]:
        """Deflicker one frame. Returns it and the new history; a history of None starts a new one."""

    def unstack(self, fields: Tree) -> list[Tree]:
        """Split the fields of a part, in any dataclass, into those of its frames."""

    def stack(self, frames: Sequence[Tree]) -> Tree:
        """The inverse of `unstack`."""

    def source_luma(self, part: P) -> Field:
        """Return the luma of the source at the inference size."""

    def drawing(self, part: P) -> Drawing | None:
        """Return the stylized frames for `stages.flatten`; None if they have no outline map."""

    def with_drawing(self, part: P, drawing: Drawing) -> P:
        """The inverse of `drawing`. The outline map may have the output size."""

    def warper(self, part: P, size: Sequence[int]) -> Warp:
        """For a part with motion: the warp of fields of this height and width."""

    def entered(self, part: P, size: Sequence[int]) -> Field:
        """For a part with motion: the result of `find_entered` at this height and width."""

    def with_deflickered(self, part: P, outputs: Sequence[Images | None]) -> P:
        """Store the outputs of `deflicker` in the part, as `with_stylized` does."""

    def save_history(self, history: Any) -> object:
        """Return a history of `deflicker` in the form in which it is saved."""

    def load_history(self, saved: Any, consistency: float) -> Any:
        """The inverse of `save_history`."""

    def finish(self, part: P, blend: float, ink: float) -> P:
        """Compute the part's result, and drop the intermediate images. See `Finish` for the arguments."""
