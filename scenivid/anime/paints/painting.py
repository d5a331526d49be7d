"""Measures the tracked people's colours every few frames, and maps their paints onto each frame."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

import numpy as np

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.cast import Cast
from scenivid.anime.paints.heads import FilmedHead, measure_hair, measure_head
from scenivid.anime.paints.lit_skin import measure_lit_skin
from scenivid.anime.paints.ownership import PaintMap
from scenivid.anime.paints.painted import PersonPaints
from scenivid.anime.paints.palette import Complexion, SceneLight, mix_paints
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import Plane
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception.faces.colours import TONES, Hair, PersonColours, skin_colour
from scenivid.perception.faces.traits import is_clear_view
from scenivid.perception.matte import Matte
from scenivid.perception.person import HeadPlace, Person
from scenivid.perception.scene_model import SceneClass
from scenivid.pixels import Clip, StoredClip

_INTERVAL_S = 0.4
"""Time between two measurements."""
_TRANSITION_INTERVAL_S = 0.1
"""The same during a transition."""
_SETTLED_VIEWS = 8
_LATER_SHARE = 0.015
"""The estimates that are averaged, and the weight of each later one. The model's error changes with the
light, and a paint must not."""
_GRID_STEP = 3
"""Pixels of the matte for each pixel of the paints."""


@dataclass(frozen=True, eq=False)
class SourceFrame:
    """One frame, in the forms that the paints need."""

    clip: Clip | StoredClip
    canvas: Canvas
    """With square pixels."""
    matte: Matte
    """With the people's labels."""
    coarse: Plane
    """RGB on the grid of the paints."""

    @classmethod
    def of(cls, clip: Clip | StoredClip, canvas: Canvas, matte: Matte) -> SourceFrame:
        height, width = matte.size
        coarse = read_rgb(clip, (height // _GRID_STEP, width // _GRID_STEP))
        return cls(clip, canvas, matte, coarse)

    @cached_property
    def rgb(self) -> Plane:
        """On the grid of the matte."""
        return read_rgb(self.clip, self.matte.size)

    @cached_property
    def light(self) -> SceneLight:
        return SceneLight.meter(self.rgb, self.matte)

    def add_lit_skin(self, head: FilmedHead, person: Person, everybody: Sequence[Person]) -> FilmedHead:
        """Add what the body of a person shows to the measurement of their head."""
        others = [one.place for one in everybody if one.number != person.number]
        lit_skin = measure_lit_skin(self.rgb, self.matte.skin, head.filmed[0], person.place, others)
        return replace(head, lit_skin=lit_skin)


@dataclass(frozen=True, eq=False)
class PaintState:
    """The paints of a shot after a frame."""

    persons: Mapping[int, PersonPaints] = field(default_factory=dict)
    """By `Person.number`."""
    waited_s: float = _INTERVAL_S
    """Since the faces were last measured."""
    map: PaintMap | None = None
    """None if there are no persons."""

    @property
    def underexposure(self) -> Plane:
        """That of the faces, weighted by their area, [1, 1, 1]."""
        areas = [one.place.unit.prod() for one in self.persons.values()]
        values = [one.swatches.presence[0] * one.swatches.underexposure[0] for one in self.persons.values()]
        return np.full((1, 1, 1), np.average(values, weights=areas) if areas else 0, np.float32)

    def carry(self, frame: SourceFrame, motion: PlaneMotion | None) -> PaintState:
        """Move the map onto the next frame, and give the paints its brightness."""
        if self.map is None:
            return self
        carried, gain = self.map.carry(frame.coarse, motion)
        persons = {number: one.relight(gain) for number, one in self.persons.items()}
        first = next(iter(persons))
        paint_gain = persons[first].brightness / (self.persons[first].brightness + 1e-9)
        return replace(self, persons=persons, map=carried.relight(gain, paint_gain))

    def erase_false_skin(self, matte: Matte) -> PaintState:
        """The drawing remembers a matte for seconds, but no paint."""
        if self.map is None or matte.scene is None:
            return self
        return replace(self, map=self.map.erase_skin(matte.scene.denied[SceneClass.SKIN], matte.skin))


@dataclass(frozen=True, eq=False)
class PaintMixer:
    """Runs the model of colours. It has no state."""

    estimate: Callable[[Array], PersonColours]
    automatic: bool = True
    """As in `mix_paints`."""

    def step(
        self,
        before: PaintState,
        cast: Cast,
        frame: SourceFrame,
        motion: PlaneMotion | None,
        handover: Handover,
    ) -> tuple[PaintState, PaintState]:
        """The state to continue from, and that of this frame. They differ only in a flash."""
        if cast.people.frames == 1:
            state = self._begin(before, cast, frame)
        elif handover.flash:
            return before, before.carry(frame, None)
        else:
            state = self._advance(before, cast, frame, motion, handover)
        return state, state

    def _begin(self, previewed: PaintState, cast: Cast, frame: SourceFrame) -> PaintState:
        persons = {
            number: _adopt(one, cast, number, frame, self.automatic)
            for number, one in previewed.persons.items()
            if number not in cast.restyled
        }
        return self._add_at_once(persons, cast, frame)

    def _add_at_once(
        self,
        persons: dict[int, PersonPaints],
        cast: Cast,
        frame: SourceFrame,
        carried: PaintMap | None = None,
    ) -> PaintState:
        """Give everybody who is new their full paints in this frame."""
        for number, one in self._measure(persons, cast, frame, only_new=True).items():
            persons[number] = replace(one, swatches=one.target)
        return self._map_afresh(persons, frame, 0.0, carried)

    def _advance(
        self,
        before: PaintState,
        cast: Cast,
        frame: SourceFrame,
        motion: PlaneMotion | None,
        handover: Handover,
    ) -> PaintState:
        moved = before.carry(frame, motion)
        elapsed_s = cast.people.elapsed_s
        persons = {
            one.number: moved.persons[one.number].follow(one)
            for one in cast.people.persons
            if one.number in moved.persons
        }
        if any(one.is_successor for one in cast.people.persons):
            return self._add_at_once(persons, cast, frame, moved.map)
        waited_s = moved.waited_s + elapsed_s
        # A face can become another person's without a detected cut. If it isn't clear, a hand may cover it.
        recast = {
            one.number: seen.replaced
            for one, seen in cast.people.with_faces
            if seen.replaced and is_clear_view(cast.people.head(seen.track.number, frame.canvas))
        }
        is_changing = handover.light or handover.content or recast
        is_restyled = bool(cast.restyled) and not handover.content
        if is_restyled or waited_s >= (_TRANSITION_INTERVAL_S if is_changing else _INTERVAL_S):
            persons |= self._measure(persons, cast, frame)
            waited_s = 0.0
        handed_over = max(handover.light_share(elapsed_s), handover.content_share(elapsed_s))
        if is_restyled:
            recast |= dict.fromkeys(cast.restyled, 1.0)
        persons = {
            number: one.settle(elapsed_s, max(handed_over, recast.get(number, 0)))
            for number, one in persons.items()
        }
        if moved.map is None or not persons:
            return self._map_afresh(persons, frame, waited_s)
        paint_map = moved.map.update(persons, frame.matte, motion, elapsed_s, max(handed_over, is_restyled))
        return PaintState(persons, waited_s, paint_map)

    def _map_afresh(
        self,
        persons: Mapping[int, PersonPaints],
        frame: SourceFrame,
        waited_s: float,
        carried: PaintMap | None = None,
    ) -> PaintState:
        paint_map = PaintMap.of(persons, frame.matte, frame.coarse, carried) if persons else None
        return PaintState(persons, waited_s, paint_map)

    def _measure(
        self, known: Mapping[int, PersonPaints], cast: Cast, frame: SourceFrame, only_new: bool = False
    ) -> dict[int, PersonPaints]:
        """The persons whose faces this frame shows, and the named ones whose faces were never measured."""
        faceless = {
            person.number: self._observe_hair(known.get(person.number), person, cast, frame)
            for person in cast.people.persons
            if person.unseen_s and person.number in cast.people.named
            if person.number not in known or not (only_new or known[person.number].views)
        }
        return faceless | {
            person.number: self._observe(
                known.get(person.number),
                frame.add_lit_skin(head, person, cast.people.persons),
                person.place,
                frame.light,
                cast.paint_choices(person.number),
                cast.role(person.number).complexion,
                person.role is not None or seen.visibility.mesh.on or seen.visibility.shows_eye,
            )
            for person, seen in cast.people.with_faces
            if seen.is_seen and not (only_new and person.number in known)
            if (head := measure_head(cast.people.head(seen.track.number, frame.canvas), frame.matte))
        }

    def _observe(
        self,
        known: PersonPaints | None,
        head: FilmedHead,
        place: HeadPlace,
        light: SceneLight,
        choices: CharacterChoices,
        complexion: Complexion | None,
        is_confirmed: bool,
    ) -> PersonPaints:
        """Estimated paints wait until the face is confirmed, since its skin might be hair or a hand."""
        colours = head.estimate_colours(self.estimate)
        views = 1.0
        if known is not None:
            views += min(known.views, _SETTLED_VIEWS)
            colours = known.colours.blend(colours, 1 / views if views <= _SETTLED_VIEWS else _LATER_SHARE)
        target = mix_paints(head.filmed, colours, light, choices, self.automatic, complexion)
        if not is_confirmed and not (known and known.target.opacity[0]):
            target = replace(target, opacity=target.opacity * find_chosen(choices))
        target = replace(target, opacity=target.opacity * (1, head.hair_shows))
        swatches = replace(target, presence=np.zeros(1)) if known is None else known.swatches
        if known is not None and not known.views:  # its skin was only assumed
            swatches = replace(target, presence=swatches.presence, opacity=swatches.opacity)
        return PersonPaints(place, colours, views, target, swatches)

    def _observe_hair(
        self, known: PersonPaints | None, person: Person, cast: Cast, frame: SourceFrame
    ) -> PersonPaints:
        """Paint only the hair. The skin, which tells the light, is assumed to be as well lit as the scene."""
        hair, hair_shows = measure_hair(person.place, frame.rgb, frame.matte)
        complexion = cast.role(person.number).complexion
        tone = complexion.tone if complexion else float(np.mean(TONES))
        skin = skin_colour(tone) * frame.light.daylight / frame.light.gain
        colours = PersonColours(tone, 0.0, np.zeros(len(Hair)))
        automatic = self.automatic and complexion is not None and complexion.hair is not None
        choices = cast.paint_choices(person.number)
        target = mix_paints(np.array([skin, hair]), colours, frame.light, choices, automatic, complexion)
        target = replace(target, opacity=target.opacity * (0, hair_shows), underexposure=np.zeros(1))
        swatches = replace(target, presence=np.zeros(1)) if known is None else known.swatches
        return PersonPaints(person.place, colours, 0.0, target, swatches)


def _adopt(
    person: PersonPaints, cast: Cast, number: int, frame: SourceFrame, automatic: bool
) -> PersonPaints:
    """Apply the user's choices to a person whom a preview takes over, in place of those of the run."""
    choices = cast.paint_choices(number)
    is_chosen = find_chosen(choices)
    if not (is_mixed := np.logical_or(is_chosen, person.is_chosen)).any():
        return person
    own = person.swatches
    mixed = mix_paints(
        own.filmed, person.colours, frame.light, choices, automatic, cast.role(number).complexion
    )
    paints = np.where(is_mixed[:, None], mixed.paints, own.paints)
    opacity = np.where(person.is_chosen, np.minimum(own.opacity, mixed.opacity), own.opacity)
    swatches = replace(own, paints=paints, opacity=np.maximum(opacity, is_chosen))
    return replace(person, target=swatches, swatches=swatches)


def find_chosen(choices: CharacterChoices) -> tuple[bool, bool]:
    """Whether the user has chosen the paint of the skin, and that of the hair."""
    return choices.skin is not None, choices.hair is not None
