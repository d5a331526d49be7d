"""A selected thing as the stages see it, and the faces that it contains."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from fractions import Fraction
from functools import cached_property, reduce
from typing import TYPE_CHECKING

import numpy as np

from scenivid.anime.character_choices import CharacterChoices, Rgb
from scenivid.anime.faces.cast import Kept
from scenivid.imaging.colour_set import NO_COLOURS, ColourSet
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane
from scenivid.perception.person import HeadPlace, Person
from scenivid.stages.overlays.faces import map_features

if TYPE_CHECKING:
    from scenivid.objects.sam import Image
    from scenivid.stages.persons.stage import Chooser

_COVERED = 0.7
"""The share of a face's features that a matte must cover to contain that face."""
_OWN = 0.95
"""The share of a selection whose colours count as the thing's. The rarest may be a finger's."""
UNDER_OUTLINE = square_kernel(1)
"""A matte's error, which the outline hides. A kept thing shrinks by it."""


@dataclass(frozen=True, eq=False)
class Thing:
    """One value of `--object`."""

    action: str
    matte: Callable[[Fraction], Plane | None]
    """Its opacity in the frame with a timestamp, or None where it is absent. All have one size."""
    colour: Rgb | None = None
    roles: Collection[int] = ()
    """The people whose faces the selection contained."""
    selected: tuple[Image, Plane] | None = None
    """The frame of the selection and the matte there, from which its own colours are learned."""

    @cached_property
    def colours(self) -> ColourSet:
        """Those that it had when it was selected."""
        if self.selected is None:
            return NO_COLOURS
        image, matte = self.selected
        return ColourSet.of(np.asarray(image / 255, np.float32), matte > 0.5, _OWN)


def contains_face(matte: Plane | None, face: HeadPlace) -> bool:
    if matte is None:
        return False
    features = matte[map_features([face], matte.shape) > 0]
    return bool(features.size and features.mean() > _COVERED)


def spare_faces(things: Sequence[Thing], choose: Chooser | None) -> Chooser:
    """Leave a face undrawn if it was selected, other than for `only`.

    That needs both the thing's matte and the face's role, so neither uncovers anybody by being wrong.
    """

    def choose_spared(pts: Fraction, person: Person, everybody: Sequence[Person]) -> CharacterChoices | Kept:
        chosen = choose(pts, person, everybody) if choose else CharacterChoices()
        if isinstance(chosen, Kept):
            return chosen
        for thing in things:
            may_spare = thing.action != "only" and person.role in thing.roles
            if may_spare and contains_face(thing.matte(pts), person.place):
                return Kept(chosen)
        return chosen

    return choose_spared


def unite(mattes: Sequence[Plane | None]) -> Plane | None:
    present = [matte for matte in mattes if matte is not None]
    return reduce(np.maximum, present) if present else None
