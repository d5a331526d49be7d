"""The stages of `--object`. One corrects the matte of the drawing, and one masks the finished frames.

Masks come after the inbetweens, as captions do, so that filmed pixels are never warped. Both stages run on
the host, and have no state.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import reduce
from typing import TYPE_CHECKING, Any, cast

import numpy as np

from scenivid.anime.character_choices import CharacterChoices, Rgb
from scenivid.anime.faces.cast import Kept
from scenivid.effects.masks.only import refine_mask
from scenivid.effects.masks.spill import remove_spill
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.fields import resize_to
from scenivid.imaging.filters import gaussian_blur, square_kernel, to_uint8
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp, smoothstep
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte, SelectedThings
from scenivid.perception.person import HeadPlace, Person
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.backend import Backend
from scenivid.stages.composite.stage import read_alpha
from scenivid.stages.frame import Frame, Part
from scenivid.stages.gaps import GapStage
from scenivid.stages.overlays.copying import read_like
from scenivid.stages.overlays.faces import map_features, map_protection
from scenivid.stages.overlays.stage import find_own_faces, join_frames
from scenivid.stages.overlays.tracking import Overlays
from scenivid.stages.pipeline import Stage

if TYPE_CHECKING:
    from scenivid.stages.persons.stage import Chooser

_COVERED = 0.7
"""The share of a face's features that a matte must cover to contain that face."""
_WORN = (0.3, 0.7)
"""The share of a thing that the parser takes for people, over which it is lit like them."""
_STEADY_LINE = 2.0
_LINE_EDGE = (0.3, 0.7)
"""A blur of a matte, and a ramp of the result, which take the wobble out of its outline."""
_UNDER_OUTLINE = square_kernel(1)
"""A matte's error, which the outline hides. A kept thing shrinks by it, and a paint spreads by it."""


@dataclass(frozen=True, eq=False)
class Thing:
    """One value of `--object`."""

    action: str
    matte: Callable[[Fraction], Plane | None]
    """Its opacity in the frame with a timestamp, or None where it is absent. All have one size."""
    colour: Rgb | None = None
    roles: Collection[int] = ()
    """The people whose faces the selection contained."""


@dataclass(frozen=True)
class _Faces:
    """The faces of a frame that must not be uncovered."""

    drawn: tuple[HeadPlace, ...]
    stylized: tuple[HeadPlace, ...]
    """Those that were selected for `only`."""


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


@dataclass(eq=False)
class PlaceObjects(Stage):
    """Enter the things in each frame's matte, for a drawing with layers."""

    backend: Backend[Any]
    things: Sequence[Thing]
    name = "objects"
    provides = "objects"
    needs = ("matte",)
    uses = ("overlays", "persons")

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        mattes = tuple(map(self._place, part.mattes, part.source.pts))
        part = replace(part, mattes=mattes)
        if part.paints is None or not any(matte.selected for matte in mattes):
            return part
        # Clothes are dyed where they resemble skin, which would follow the parser's doubts about the thing.
        cels = [resize(one.selected.cels, one.size) if one.selected else 0 * one.skin for one in mattes]
        spared = resize_to(self.backend.upload([cel[None] for cel in cels]), part.paints.clothes.shape[-2:])
        return replace(part, paints=replace(part.paints, clothes=part.paints.clothes * (1 - spared)))

    def _place(self, matte: Matte, pts: Fraction) -> Matte:
        planes = ((thing, thing.matte(pts)) for thing in self.things if thing.action != "only")
        if not (found := {thing: plane for thing, plane in planes if plane is not None}):
            return matte
        cels, people = 0 * next(iter(found.values())), matte.people
        paints = {}
        for thing, plane in found.items():
            if thing.action != "keep":
                cels = np.maximum(cels, plane)
                people = _decide_people(people, resize(plane, matte.size))
            if thing.colour is not None:
                paints[self.things.index(thing)] = cv.dilate(plane, _UNDER_OUTLINE), thing.colour
        outlined = _unite([plane for thing, plane in found.items() if thing.action == "keep"])
        if outlined is not None:
            outlined = smoothstep(gaussian_blur(outlined, _STEADY_LINE), *_LINE_EDGE)
        small = resize(cels, matte.size)
        return replace(
            matte,
            subjects=np.maximum(matte.subjects, small),
            people=people,
            skin=matte.skin * (1 - small),
            hair=matte.hair * (1 - small),
            selected=SelectedThings(cels, outlined, paints),
        )


@dataclass(eq=False)
class MaskObjects(Stage):
    """Restore the source on the things of `keep`, and around those of `only`."""

    backend: Backend[Any]
    things: Sequence[Thing]
    cuts_out: bool
    """As in `Composite`."""
    workers: int = 1
    name = "object masks"
    provides = "object masks"
    needs = ("result",)
    uses = ("persons", "corrected", "composited", "gaps")

    def __call__(self, part: Part) -> Part:
        return self.mask(part, None)

    def mask(self, part: Part, neighbours: Sequence[Frame] | None) -> Part:
        """`neighbours` are the drawings whose faces an inbetween has."""
        if part.result is None:
            return part
        self.backend.wait(part)
        frames = []
        for index in range(len(part.cuts)):
            sources = [(part, index)] if neighbours is None else [(one, 0) for one in neighbours]
            source, result = (one.part(index, index + 1) for one in (part.source, part.result))
            frames.append(self._mask_frame(source, result, self._find_faces(sources)))
        return replace(part, result=join_frames(part.result, frames))

    def _find_faces(self, frames: Sequence[tuple[Part, int]]) -> _Faces:
        roles = {role for thing in self.things if thing.action == "only" for role in thing.roles}
        persons = (one for part, index in frames if part.casts for one in part.casts[index].people.persons)
        drawn = tuple(face for part, index in frames for face in find_own_faces(part, index))
        return _Faces(drawn, tuple(person.place for person in persons if person.role in roles))

    def _mask_frame(self, source: Clip | StoredClip, result: Clip | StoredClip, faces: _Faces) -> Any:
        kept, inside = (
            _unite([thing.matte(source.pts[0]) for thing in self.things if thing.action == action])
            for action in ("keep", "only")
        )
        has_only = any(thing.action == "only" for thing in self.things)
        if kept is None and not has_only:
            return result
        canvas, filmed = Canvas.of(result), read_like(source, result)
        if kept is not None:
            canvas.mix(filmed, _guard(cv.erode(kept, _UNDER_OUTLINE), faces.drawn))
        if has_only:
            outside = np.ones_like(canvas.luma) if inside is None else 1 - refine_mask(inside, filmed)
            if self.cuts_out:
                canvas = replace(canvas, alpha=read_alpha(result))
                remove_spill(canvas, outside)
            else:
                outside = _guard(outside, [one for one in faces.stylized if not contains_face(inside, one)])
            canvas.mix(filmed, outside)
        return canvas.as_clip(result)


class MaskInbetweens(GapStage):
    """`MaskObjects` for a run with people and inbetweens. These wait for the faces of the next drawing."""

    provides = MaskObjects.provides
    needs = MaskObjects.needs
    uses = MaskObjects.uses

    def __init__(self, masks: MaskObjects) -> None:
        super().__init__(masks.name, masks.workers)
        self._masks = masks

    def _is_in_gap(self, frame: Frame) -> bool:
        return not frame.casts

    def _finish_key_frame(self, frame: Frame) -> Frame:
        return cast(Frame, self._masks(frame))

    def _as_neighbour(self, frame: Frame) -> Frame:
        return replace(frame, result=None)

    def _fill(self, frames: list[Frame], previous: Frame | None, following: Frame | None) -> list[Any]:
        drawings = [one for one in (previous, following) if one]
        return [self._masks.mask(frame, drawings) for frame in frames]


def _decide_people(people: Plane, cel: Plane) -> Plane:
    """Count all of a cel among the people, as a dress is, or none of it."""
    is_worn = ramp(float((cel * people).sum() / (cel.sum() + 1e-6)), *_WORN)
    return np.asarray(people + cel * (is_worn - people))


def _unite(mattes: Sequence[Plane | None]) -> Plane | None:
    present = [matte for matte in mattes if matte is not None]
    return reduce(np.maximum, present) if present else None


def _guard(filmed: Plane, faces: Sequence[HeadPlace]) -> Plane:
    """Remove from the share of filmed pixels what the guard of the overlays wouldn't let pass."""
    opacity = to_uint8(filmed)
    for face in faces:
        # A matte that only surrounds a head, as that of a wall does, is no camera window.
        solid = opacity * np.uint8(contains_face(filmed, face))
        if (protected := map_protection([face], Overlays(opacity, opacity, opacity, solid))) is not None:
            filmed = filmed * (1 - protected)
    return filmed
