"""What a compositing layer is given for each frame, and what it must implement.

Pixels need not be square. A layer detects and draws in displayed proportions: a circle of radius `r` rows is
`r / scene.pixel_aspect` columns wide on either side of its centre. See `Scene.display_size`.

A layer that may find nothing to do calls `scene.applied` or `scene.skipped` in each frame. The user gets one
note at the end of the run, and only if the effect was applied to no frame, whichever process or resumed run
made it. The layer keeps no state for this.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import cached_property
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

from scenivid.anime.drawing.exposure import Light
from scenivid.effects.outcomes import Outcomes
from scenivid.effects.turns import Turn
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import fill_covered
from scenivid.imaging.letterbox import Bars
from scenivid.imaging.placement import place
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.resampling import resize
from scenivid.imaging.tensors import array_module
from scenivid.motion.consistency import working_size
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception.matte import Matte

if TYPE_CHECKING:
    from scenivid.anime.faces.cast import Cast

ANALYSIS_SIDE = 384
"""Long side of the reduced frame that layers analyse, in pixels."""
_FILL_SIGMA = 3.0
"""In pixels of `Scene.small`, of the surroundings that replace an overlay."""


@dataclass(frozen=True, eq=False)
class Scene:
    """One frame during compositing. Derived images are computed on first use and shared by the layers."""

    source: Canvas
    """The frame as it was filmed; read only. A layer that uses it must set `Effect.follows_motion`."""
    result: Canvas
    """The stylized frame, on which layers draw."""
    cut: bool = True
    """Whether the frame begins a shot. Layers must not carry state across a cut."""
    time_s: Fraction = Fraction(0)
    """Presentation time in the source."""
    number: int = 0
    """From the start of the run. Inbetweens, and frames that `--twos` holds, are not composited."""
    bars: Bars = Bars()
    """Letterbox bars; both canvases have the image mirrored into them."""
    motion: PlaneMotion | None = None
    """The Analyse stage's motion since the previous composited frame; None at a cut."""
    pixel_aspect: float = 1.0
    """Displayed width of one pixel of the canvases divided by its height."""
    outcomes: Outcomes = field(default_factory=Outcomes)
    """What the effects did in the run so far; add to it with `applied` and `skipped`."""
    turn: Turn = field(default_factory=Turn)
    """Orders this frame's access to the state of the layers."""
    matte: Matte | None = None
    """Where the subjects are, if the plan has `matte`."""
    light: Light | None = None
    """The light of the shot, as arrays, if the style is a drawing with flat colours."""
    handover: Handover = Handover()
    """In a gradual transition, how fast layers must replace what they have decided for the shot."""
    cast: Cast | None = None
    """The people, if faces are drawn and their models are installed."""
    overlays: Grey | None = None
    """The opacity of the source's captions and logos, 0..255 at any size, if the plan has `overlays`."""
    optional: frozenset[str] = frozenset()
    """As in `Effects`."""
    decided: dict[str, Any] = field(default_factory=dict)
    """Layers add the fields of `ShotState` that they decide."""

    @property
    def display_size(self) -> tuple[int, int]:
        """Height and width of the frame in square pixels; the height is that of the canvases."""
        height, width = self.source.size
        return height, max(1, round(width * self.pixel_aspect))

    @cached_property
    def displayed(self) -> Canvas:
        """The source with square pixels."""
        return self.source.with_square_pixels(self.pixel_aspect)

    @cached_property
    def reduced(self) -> Canvas:
        """The source on the host, halved for as long as its long side stays at 640 pixels or more."""
        height, width = self.source.size
        while max(height, width) >= 1280 and height % 2 == width % 2 == 0:
            height //= 2
            width //= 2
        if (height, width) == self.source.size:
            return self.source.to_host()
        chroma = self.source.chroma
        if chroma.shape[1:] != (height, width):
            chroma = array_module(chroma).stack([resize(plane, (height, width)) for plane in chroma])
        return Canvas(resize(self.source.luma, (height, width)), chroma, self.source.matrix).to_host()

    @cached_property
    def small(self) -> Plane:
        """The source as RGB with square pixels and a long side of at most `ANALYSIS_SIDE`, [h, w, 3]."""
        return self.reduced.read(size=working_size(*self.display_size, ANALYSIS_SIDE))

    @cached_property
    def footage(self) -> Plane:
        """`small` for measurements. Its overlays are replaced by their surroundings."""
        return self.small if self.overlays is None else fill_covered(self.small, self.overlays, _FILL_SIGMA)

    def to_host(self) -> Scene:
        """The scene with both canvases as arrays."""
        if self.result.is_on_host:
            return self
        return replace(self, source=self.source.to_host(), result=self.result.to_host())

    @contextmanager
    def on_host(self) -> Iterator[Scene]:
        """As `to_host`, but what is drawn there is copied back."""
        scene = self.to_host()
        yield scene
        if scene is not self:
            self.result.luma[:] = place(scene.result.luma, self.result.luma)
            self.result.chroma[:] = place(scene.result.chroma, self.result.chroma)

    def applied(self, effect: str) -> None:
        """Record that an effect, such as 'faces', changed this frame. The run then has no note about it."""
        self.outcomes.record(effect, None)

    def skipped(self, effect: str, note: str, rank: int = 0) -> None:
        """Record that an effect did nothing in this frame.

        Args:
            note: what the user is told if that holds for all frames: "No face was drawn: ...". It must suit
                a photograph as well as a video.
            rank: of several notes, the one with the highest rank is shown. Rank a reason by how far the
                layer got: "too small" above "none was found".
        """
        if effect not in self.optional:
            self.outcomes.record(effect, (rank, note))


class Layer(Protocol):
    """One compositing step. It is causal and deterministic.

    Several threads call it at once, with consecutive frames. It uses its state only inside
    `scene.turn.in_order`, and draws outside.
    """

    def __call__(self, scene: Scene, /) -> None:
        """Draw on `scene.result`."""


@runtime_checkable
class StatefulLayer(Layer, Protocol):
    """A layer that carries something from one frame to the next."""

    def state(self) -> object:
        """A snapshot for `--resume`, of the types that `engine.resume.states` can store."""

    def restore(self, state: Any, /) -> None:
        """Continue from what `state` returned."""
