"""The people of a frame, as the stage that follows them hands them to the drawing."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.paints.palette import Complexion
from scenivid.imaging.planes import Plane
from scenivid.perception.faces.facial_hair import FacialHair
from scenivid.perception.faces.glasses import Rims
from scenivid.perception.faces.traits import FaceTraits
from scenivid.perception.labels.labeller import Labels
from scenivid.perception.people_tracker import People


@dataclass(frozen=True, eq=False)
class Role:
    """How a person is drawn throughout a video. None leaves that to the estimates of each shot."""

    complexion: Complexion | None = None
    traits: FaceTraits | None = None
    facial_hair: FacialHair | None = None
    rims: Rims | None = None
    """These two are shapes. `Accessories` says whether they are worn."""
    has_beard: bool | None = None
    """Overrides that for one of a person's `Looks`."""


NO_ROLE = Role()


@dataclass(frozen=True)
class Kept:
    """Stands for the choices of a person whose face is left undrawn. Their paints still apply."""

    choices: CharacterChoices = CharacterChoices()


@dataclass(frozen=True, eq=False)
class Cast:
    """The tracker's result, with what the survey has decided and the user has chosen for each person."""

    people: People = field(default_factory=People)
    choices: Mapping[int, CharacterChoices | None] = field(default_factory=dict)
    """By the number of each person. None stands for `--keep-face`."""
    has_paints: bool = False
    """Whether their skin is repainted, which flattens the features too."""
    roles: Mapping[int, Role] = field(default_factory=dict)
    """By the number of each person who has one."""
    labels: Labels = field(default_factory=Labels)
    looks: Mapping[int, Mapping[str, int]] = field(default_factory=dict)
    """By the number of each person who has `Looks`, the index of the current one for each trait."""
    restyled: tuple[int, ...] = ()
    """The numbers of those whose look, or whose named role, has changed since the previous frame."""
    kept_choices: Mapping[int, CharacterChoices] = field(default_factory=dict)
    """`Kept.choices`, by the number of each person for whom `choices` has None."""
    cover: Plane | None = None
    """1 on the things of `--object`, behind which faces are drawn. It spans the frame, at any size."""

    def role(self, number: int) -> Role:
        return self.roles.get(number, NO_ROLE)

    def is_kept(self, number: int) -> bool:
        """Whether `--keep-face` leaves this person's filmed features."""
        return number in self.choices and self.choices[number] is None

    def paint_choices(self, number: int) -> CharacterChoices:
        """The choices that a person's paints follow, whether or not their face is drawn."""
        return self.choices.get(number) or self.kept_choices.get(number) or CharacterChoices()
