"""The people of a frame, as the stage that follows them hands them to the drawing."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from scenivid.anime.character_choices import CharacterChoices
from scenivid.perception.people_tracker import People


@dataclass(frozen=True, eq=False)
class Cast:
    """The tracker's result, with what the user has chosen for each person."""

    people: People = field(default_factory=People)
    choices: Mapping[int, CharacterChoices | None] = field(default_factory=dict)
    """By the number of each person. None stands for `--keep-face`."""
    has_paints: bool = False
    """Whether their skin is repainted, which flattens the features too."""
