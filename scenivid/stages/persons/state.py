"""What the stage that follows people carries from one frame to the next."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from scenivid.anime.faces.cast import Cast
from scenivid.anime.paints.painting import PaintState, find_chosen
from scenivid.perception.people_tracker import People


@dataclass(frozen=True, eq=False)
class PersonsState:
    """The people of a shot after a frame, and their paints."""

    cast: Cast = field(default_factory=Cast)
    paints: PaintState = field(default_factory=PaintState)

    def for_preview(self, roles: int) -> PersonsState:
        """What holds at any frame size and for any choices. Only the first `roles` are the survey's own."""
        people = self.cast.people
        persons = [
            replace(one, track=None, identity=None)
            for one in people.persons
            if one.number not in people.named and (one.role is None or one.role < roles)
        ]
        paints = {
            number: replace(one, is_chosen=find_chosen(self.cast.paint_choices(number)))
            for number, one in self.paints.persons.items()
            if any(person.number == number for person in persons)
        }
        return PersonsState(Cast(People(tuple(persons)), looks=self.cast.looks), PaintState(paints))
