"""The stage that gives people their paints. It runs on the host for single frames and for CUDA batches."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

import numpy as np

from scenivid.effects.character_choices import CharacterChoices
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.drawing.paints import PAINT_PLANES, Paints
from scenivid.imaging.filters import ramp
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import Plane
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import USUAL_INTERVAL_S, Handover, approach_share
from scenivid.perception.faces.colours import PersonColours
from scenivid.perception.faces.detection import SOME_SKIN, FaceDetection
from scenivid.perception.matte import Matte
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.matte.stage import read_rgb
from scenivid.stages.persons.heads import FilmedHead, measure_head
from scenivid.stages.persons.ownership import PaintMap
from scenivid.stages.persons.palette import SceneLight, mix_paints
from scenivid.stages.persons.person import HeadPlace, Person, match_heads
from scenivid.stages.pipeline import Stage

Chooser = Callable[[Fraction, FaceDetection, tuple[int, int]], CharacterChoices]
"""Returns the user's choices for a face, given its frame's timestamp and displayed height and width."""

_MOST_PERSONS = 12
"""The largest faces are chosen."""
_SEARCH_S = 0.4
"""Time between two searches for faces."""
_TRANSITION_SEARCH_S = 0.1
"""The same during a transition."""
_SETTLED_VIEWS = 8
_LATER_SHARE = 0.015
"""The estimates that are averaged, and the weight of each later one. The model's error changes with the
light, and a paint must not."""
_SAME_PERSON_S = (2.5, 0.8)
"""Time without a face over which earlier estimates count in full. After longer, it may be somebody else."""
_BLURRED = (16, 6)
"""Pixels per head unit over which the margin of a skin tone grows by one step."""
_GRID_STEP = 3
"""Pixels of the matte for each pixel of the paints."""
_MAP_S = 0.15
"""Time constant with which a part of the frame passes from one person to another."""


@dataclass(frozen=True, eq=False)
class PersonsState:
    """The people of a shot after a frame."""

    persons: tuple[Person, ...]
    time_s: float
    waited_s: float
    """Since faces were last looked for."""
    map: PaintMap | None
    """None if there are no persons."""


@dataclass(eq=False)
class FollowPersons(Stage):
    """Give each frame its `Paints`. It needs `EstimateMatte`."""

    backend: Backend[Any]
    size: tuple[int, int]
    """Height and width of the frames."""
    detect: Callable[[Canvas], list[FaceDetection]]
    estimate: Callable[[Array], PersonColours]
    choose: Chooser | None = None
    automatic: bool = True
    """As in `mix_paints`."""
    pixel_aspect: float = 1.0
    first: tuple[Person, ...] | None = None
    """In a preview, the persons that a whole run has at the first frame."""
    name: str = "persons"

    @property
    def persons(self) -> tuple[Person, ...]:
        """Those of the latest frame."""
        return self._state.persons if self._state else ()

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        sources: Sequence[Clip | StoredClip]
        motions: Sequence[PlaneMotion | None]
        if isinstance(part, Frame):
            sources, motions = [part.source], [part.motion or part.step_motion]
        else:
            sources = [part.source.part(index, index + 1) for index in range(len(part.cuts))]
            motions = part.download_motion()
        states = list(map(self._step, sources, part.mattes, part.cuts, motions, part.handovers))
        if any(state.persons for state in states):
            blank = np.zeros((PAINT_PLANES, *_grid_size(part.mattes[0])), np.float32)
            planes = self.backend.upload([state.map.planes if state.map else blank for state in states])
            underexposure = self.backend.upload([_meter_faces(state.persons) for state in states])
            part = replace(part, paints=Paints.of(planes, underexposure))
        return with_state(part, self)

    def _step(
        self,
        source: Clip | StoredClip,
        matte: Matte,
        cut: bool,
        motion: PlaneMotion | None,
        handover: Handover,
    ) -> PersonsState:
        if self._state is None and self.first is not None:
            state = _begin([self._adopt(one, source, matte) for one in self.first], source, matte)
        elif self._state is None or cut:
            found = self._search([], source, matte, 0.0)
            state = _begin([replace(one, swatches=one.target) for one in found], source, matte)
        elif handover.flash:
            return _carry(self._state, source, matte, None, 0.0)
        else:
            state = self._advance(self._state, source, matte, motion, handover)
        self._state = state
        return state

    def _advance(
        self,
        before: PersonsState,
        source: Clip | StoredClip,
        matte: Matte,
        motion: PlaneMotion | None,
        handover: Handover,
    ) -> PersonsState:
        time_s = float(source.pts[0])
        elapsed_s = abs(time_s - before.time_s) or USUAL_INTERVAL_S
        moved = _carry(before, source, matte, motion, elapsed_s)
        persons = list(moved.persons)
        waited_s = before.waited_s + elapsed_s
        if waited_s >= (_TRANSITION_SEARCH_S if handover.light or handover.content else _SEARCH_S):
            persons = self._search(persons, source, matte, handover.content_share(waited_s))
            waited_s = 0.0
        handed_over = max(handover.light_share(elapsed_s), handover.content_share(elapsed_s))
        persons = [one.settle(elapsed_s, handed_over) for one in persons if not one.is_gone]
        if moved.map is None or not persons:
            return replace(_begin(persons, source, matte), waited_s=waited_s)
        share = max(approach_share(elapsed_s, _MAP_S), handed_over)
        return PersonsState(tuple(persons), time_s, waited_s, moved.map.update(persons, matte, share))

    def _search(
        self, persons: list[Person], source: Clip | StoredClip, matte: Matte, forgotten: float
    ) -> list[Person]:
        """Update the persons with a frame's faces, after a transition has replaced a share of them."""
        persons = [one.forget(forgotten) for one in persons]
        if matte.skin.max() < SOME_SKIN:
            return persons
        canvas = Canvas.of(source).with_square_pixels(self.pixel_aspect)
        faces = sorted(self.detect(canvas), key=lambda face: -face.unit)[:_MOST_PERSONS]
        heads = [head for face in faces if (head := measure_head(canvas, matte, face))]
        if not heads:
            return persons
        light = _meter_scene(source, matte)
        size = np.array(canvas.size[::-1])
        places = [HeadPlace(head.face.centre / size, head.face.unit / size) for head in heads]
        matches = match_heads(persons, places)
        seen = []
        for index, (head, place) in enumerate(zip(heads, places, strict=True)):
            known = persons[matches[index]] if index in matches else None
            choices = self._ask(source, place)
            seen.append(self._observe(known, head, place, light, choices))
        unseen = [one for index, one in enumerate(persons) if index not in matches.values()]
        return [*seen, *(one.give_way(places) for one in unseen)][:_MOST_PERSONS]

    def _observe(
        self,
        known: Person | None,
        head: FilmedHead,
        place: HeadPlace,
        light: SceneLight,
        choices: CharacterChoices,
    ) -> Person:
        colours = self.estimate(head.crop)
        colours = replace(colours, tone_margin=colours.tone_margin + ramp(head.face.unit, *_BLURRED))
        views = 1.0
        if known is not None:
            most = max(_SETTLED_VIEWS * ramp(known.unseen_s, *_SAME_PERSON_S), 1)
            views += min(known.views, most)
            colours = known.colours.blend(colours, 1 / views if views <= _SETTLED_VIEWS else _LATER_SHARE)
        target = mix_paints(head.filmed, colours, light, choices, self.automatic)
        target = replace(target, opacity=target.opacity * (1, head.hair_shows))
        swatches = replace(target, presence=np.zeros(1)) if known is None else known.swatches
        return Person(place, colours, views, target, swatches)

    def _adopt(self, person: Person, source: Clip | StoredClip, matte: Matte) -> Person:
        """Apply the user's choices to one of `first`."""
        choices = self._ask(source, person.place)
        is_chosen = np.array([choices.skin is not None, choices.hair is not None])
        if not is_chosen.any():
            return person
        own = person.swatches
        mixed = mix_paints(own.filmed, person.colours, _meter_scene(source, matte), choices)
        paints = np.where(is_chosen[:, None], mixed.paints, own.paints)
        swatches = replace(own, paints=paints, opacity=np.maximum(own.opacity, is_chosen))
        return replace(person, target=swatches, swatches=swatches)

    def _ask(self, source: Clip | StoredClip, place: HeadPlace) -> CharacterChoices:
        if self.choose is None:
            return CharacterChoices()
        height, width = self.size[0], round(self.size[1] * self.pixel_aspect)
        face = FaceDetection(place.centre * (width, height), place.unit[1] * height, roll=0.0, score=1.0)
        return self.choose(source.pts[0], face, (height, width))


def _carry(
    before: PersonsState,
    source: Clip | StoredClip,
    matte: Matte,
    motion: PlaneMotion | None,
    elapsed_s: float,
) -> PersonsState:
    """Move the persons and their map onto the next frame, and give them its brightness."""
    if before.map is None:
        return before
    carried, gain = before.map.carry(read_rgb(source, _grid_size(matte)), motion)
    persons = tuple(one.move(motion, matte, elapsed_s).relight(gain) for one in before.persons)
    paint_gain = persons[0].brightness / (before.persons[0].brightness + 1e-9)
    return replace(before, persons=persons, map=carried.relight(gain, paint_gain))


def _meter_scene(source: Clip | StoredClip, matte: Matte) -> SceneLight:
    return SceneLight.meter(read_rgb(source, matte.size), matte.skin)


def _grid_size(matte: Matte) -> tuple[int, int]:
    return matte.skin.shape[0] // _GRID_STEP, matte.skin.shape[1] // _GRID_STEP


def _begin(persons: Sequence[Person], source: Clip | StoredClip, matte: Matte) -> PersonsState:
    time_s = float(source.pts[0])
    paint_map = PaintMap.of(persons, matte, read_rgb(source, _grid_size(matte))) if persons else None
    return PersonsState(tuple(persons), time_s, 0.0, paint_map)


def _meter_faces(persons: Sequence[Person]) -> Plane:
    """The underexposure of the faces, weighted by their area, [1, 1, 1]."""
    areas = [one.place.unit.prod() for one in persons]
    values = [one.swatches.presence[0] * one.swatches.underexposure[0] for one in persons]
    return np.full((1, 1, 1), np.average(values, weights=areas) if persons else 0, np.float32)
