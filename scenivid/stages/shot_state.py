"""What a run has decided for a shot by some frame, so that a preview of that frame can draw the same."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from scenivid.anime.drawing.exposure import Light
from scenivid.motion.handover import Handover

if TYPE_CHECKING:
    from scenivid.anime.survey import Survey
    from scenivid.effects.sky.layer import SkyState
    from scenivid.stages.persons.state import PersonsState


@dataclass(frozen=True, eq=False)
class ShotState:
    """The state after a frame. A preview may use it at any frame size; None is decided from its own frame.

    Only the survey holds anything that was filmed, so the rest can be stored.
    """

    light: tuple[Light, Light] | None = None
    """`Adaptation.smoothed`, and the light that it approaches."""
    sky: SkyState | None = None
    """Whether there is a sky, its clouds and time of day, and where the camera points."""
    handover: Handover | None = None
    """Whether a transition or a change of light is under way."""
    persons: PersonsState | None = None
    """Where people are, their beards and glasses, and their paints."""
    survey: Survey | None = None
    """The people of the whole source, to whose roles `persons` refers."""
