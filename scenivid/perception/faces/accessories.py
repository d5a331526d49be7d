"""Whether a person has a beard and wears glasses, decided from all views of their head.

A pair of thresholds holds the mean evidence at which a trait is given up, and that at which it is taken up.
They lie far apart, so that a decision stands unless later views clearly contradict it.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.ramps import ramp
from scenivid.perception.faces.accessory_model import classify_accessories
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.eyewear import Eyewear, KnownGlasses, sight_glasses
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.glasses import rate_opaque
from scenivid.perception.faces.head import Head

_BEARD = (0.12, 0.55)
_BEARD_AT_ONCE = 0.9  # replaces the second for a single view, in which a shadow can pass for one
_SEVERAL = (1, 3)  # a ramp of the views between the two
_GLASSES = (0.2, 0.85)
_GLASSES_AT_ONCE = 0.92
_RESOLVED = (16, 24)  # a ramp of `Face.unit`; below it, brows and shade pass for a frame
_UNRESOLVED = 0.925  # a factor of the evidence then, which only near certainty overcomes
_DARK_LENSES = (0.2, 0.6)
_DARK_SHARE = 0.5  # of the surveyed views with glasses, from which those are sunglasses
_WITHOUT_MESH = 0.15  # the weight of a profile or of the back of a head, which may show neither
_MEMORY = 8.0  # the most views that are averaged, so that glasses can be taken off
_SPACING_S = 0.06  # the least time until the next view, for each view so far
_UNCOVERED = (0.45, 0.8)  # a ramp of the visible share around the mouth, or the eyes, to the weight of a view
_MOUTH_AND_EYES = [[164, 57, 287, 18, 199], [168, 159, 386, 230, 450], [168, 159, 386, 230, 450]]
"""Mesh points there, for each trait."""


@dataclass(frozen=True, eq=False)
class Accessories:
    """What is known about one person."""

    beard: Fader = Fader()
    """A moustache counts."""
    glasses: Fader = Fader()
    dark_lenses: Fader = Fader()
    evidence: Array = field(default_factory=lambda: np.zeros(3))
    """The mean of `classify_accessories`."""
    views: Array = field(default_factory=lambda: np.zeros(3))
    """The number of clear views in that mean."""
    doubt: Array = field(default_factory=lambda: np.zeros(3))
    """The share of them that the next clear view discards."""
    time_s: float = -np.inf
    """The presentation time of the last view."""
    known_beard: bool | None = None
    """What a survey of the whole video has decided. It overrides `evidence`."""
    eyewear: Eyewear = Eyewear()
    """The same for glasses."""

    @classmethod
    def combine(cls, views: Sequence[Accessories], weights: Sequence[float]) -> Accessories:
        """Decide from single views of one person, in different shots."""
        trait_weights = np.array([view.views for view in views]) * np.array(weights)[:, None]
        evidence = np.average([view.evidence for view in views], 0, trait_weights)
        usual = cls(evidence=evidence, views=np.full(len(evidence), float(len(views)))).decide(1.0)
        sightings = [(view.time_s, view.eyewear.sighted) for view in views if view.eyewear.sighted]
        is_dark = bool(evidence[2] > _DARK_SHARE * evidence[1])
        return replace(usual, eyewear=Eyewear(KnownGlasses.of(sightings, usual.glasses.on, is_dark)))

    def adopt(self, known: Accessories | None, time_s: float) -> Accessories:
        """Take over the result of `combine`, in the frame with this presentation time."""
        eyewear = self.eyewear.adopt(known.eyewear.known if known else None, time_s)
        return replace(self, known_beard=known.beard.on if known else None, eyewear=eyewear)

    @property
    def may_wear_glasses(self) -> bool:
        """Whether glasses are worn, or are still undecided."""
        return bool(self.evidence[1] > _GLASSES[0])

    def add_view(self, head: Head, has_mesh: bool, time_s: float) -> Accessories:
        """Add a view unless it follows the last too soon. It says nothing about a part that is covered."""
        settled = 0 if self.eyewear.may_change else (self.views * (1 - self.doubt)).max()
        if 0 < time_s - self.time_s < _SPACING_S * (1 + settled):
            return self
        weights = np.full(len(self.views), _WITHOUT_MESH)
        cover = Cover.find(head)
        seen = classify_accessories(head, cover)
        sighted = None
        if has_mesh:
            uncovered = head.at(head.visible * (1 - cover.things), head.face.mesh[_MOUTH_AND_EYES]).mean(1)
            weights = ramp(uncovered, *_UNCOVERED).clip(1e-3)
            opaque = rate_opaque(head)
            sighted = sight_glasses(head.face, seen[1], seen[2], opaque) if weights[1] > 0.5 else None
            seen[2] *= opaque
        seen[1] *= lerp(_UNRESOLVED, 1, max(ramp(head.face.unit, *_RESOLVED), seen[2]))
        views = np.minimum(self.views * (1 - weights * self.doubt) + weights, _MEMORY)
        evidence = lerp(self.evidence, seen, weights / views)
        doubt, eyewear = (1 - weights) * self.doubt, self.eyewear.add_view(sighted)
        return replace(self, evidence=evidence, views=views, doubt=doubt, time_s=time_s, eyewear=eyewear)

    def forget(self, share: float) -> Accessories:
        """Discard a share of the earlier views, as in a transition."""
        return replace(self, views=(1 - share) * self.views)

    def question(self, share: float) -> Accessories:
        """Leave that to the next clear view, because a covered head can look like another person's."""
        return replace(self, doubt=lerp(self.doubt, 1, share))

    def recognize(self) -> Accessories:
        """Note that the face is still the same person's, so the glasses that they wear keep their tint."""
        return replace(self, doubt=self.doubt * (1, 1, not self.glasses.on))

    def decide(self, step: float, afresh: bool = False) -> Accessories:
        """Move each `Fader` by `step`. With `afresh`, a trait is given up once it is unlikely."""

        def follow(fader: Fader, evidence: float, limits: tuple[float, float]) -> Fader:
            rating = ramp(evidence, *limits)
            return fader.follow(0 if afresh and rating < 0.5 else rating, step)

        beard, lenses, darkness = self.evidence.tolist()
        if self.known_beard is not None:
            beard = float(self.known_beard)
        if worn := self.eyewear.worn:
            lenses, darkness = float(worn != "none"), float(worn == "dark")
        several = ramp(self.views[:2], *_SEVERAL)
        bearded, bespectacled = lerp((_BEARD_AT_ONCE, _GLASSES_AT_ONCE), (_BEARD[1], _GLASSES[1]), several)
        glasses = follow(self.glasses, lenses, (_GLASSES[0], bespectacled))
        return replace(
            self,
            beard=follow(self.beard, beard, (_BEARD[0], bearded)),
            glasses=glasses,
            dark_lenses=follow(self.dark_lenses, glasses.on * darkness, _DARK_LENSES),
        )
