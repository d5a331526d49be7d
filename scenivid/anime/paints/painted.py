"""One person's paints through a shot."""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.anime.paints.palette import Swatches
from scenivid.imaging.geometry import lerp
from scenivid.imaging.trees import blend_leaves
from scenivid.motion.handover import approach_share
from scenivid.perception.faces.colours import PersonColours
from scenivid.perception.person import HeadPlace, Person

_PAINT_S = 2.0
"""Time constant with which paints follow their measurements, so that they outlast a shadow."""
_FILMED_S = 0.3
"""The same for the other `Swatches`."""
_LIGHTENING_PER_S = 5 / 255
"""The speed at which a paint may lighten unnoticed while its estimate converges. A paint that is too light is
the worse error, so darkening has no limit."""


@dataclass(frozen=True, eq=False)
class PersonPaints:
    """The colours of somebody whose face has been measured."""

    place: HeadPlace
    colours: PersonColours
    views: float
    """The number of estimates that `colours` averages; 0 for a named head that has shown no face."""
    target: Swatches
    """From the latest view of the face."""
    swatches: Swatches
    """What is painted. It approaches `target`."""
    unseen_s: float = 0.0
    """As in `Person`."""
    is_chosen: tuple[bool, bool] = False, False
    """For a preview: whether the skin and the hair have paints that the user chose for the run."""

    @property
    def brightness(self) -> float:
        """The factor of the paints. Even in a flash, they are no brighter than in daylight."""
        return min(float(self.swatches.brightness[0]), 1.0)

    def follow(self, person: Person) -> PersonPaints:
        """Take over what the tracker says about the next frame."""
        target = replace(self.target, presence=np.array([person.presence]))
        views = (1 - person.doubt) * self.views
        return replace(self, place=person.place, views=views, target=target, unseen_s=person.unseen_s)

    def relight(self, gain: float) -> PersonPaints:
        """Follow a change of the whole frame's brightness at once, as in a fade."""
        swatches, target = (
            replace(one, filmed=gain * one.filmed, brightness=gain * one.brightness)
            for one in (self.swatches, self.target)
        )
        return replace(self, swatches=swatches, target=target)

    def settle(self, elapsed_s: float, handed_over: float) -> PersonPaints:
        """Move the swatches towards their target, by at least the share `handed_over`."""
        slow, fast = (
            blend_leaves(self.swatches, self.target, max(approach_share(elapsed_s, time_s), handed_over))
            for time_s in (_PAINT_S, _FILMED_S)
        )
        # The filmed hue keeps pace with the paint, or a passing cast would make other things look like skin.
        filmed = slow.filmed * (fast.filmed.mean(1) / (slow.filmed.mean(1) + 1e-6))[:, None]
        filmed = filmed.clip(*np.sort([self.swatches.filmed, self.target.filmed], axis=0))
        step = slow.paints - self.swatches.paints
        # A transition or a change of the filmed colour hides a faster step.
        allowed = (
            _LIGHTENING_PER_S * elapsed_s + handed_over + np.abs(filmed - self.swatches.filmed).max(1) + 1e-9
        )
        paints = self.swatches.paints + step / np.maximum(step.mean(1) / allowed, 1)[:, None]
        # A spotlight looks like a transition, and must not strip the paint as it passes.
        fading = lerp(self.swatches.opacity, self.target.opacity, approach_share(elapsed_s, _PAINT_S))
        opacity = np.maximum(fading, fast.opacity)
        swatches = replace(fast, filmed=filmed, paints=paints, brightness=slow.brightness, opacity=opacity)
        return replace(self, swatches=swatches)
