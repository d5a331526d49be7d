"""Restores the source in the finished frames, for `keep` and `only`.

Masks come after the inbetweens, as captions do, so that filmed pixels are never warped.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, cast

import numpy as np

from scenivid.effects.masks.only import Only, refine_mask
from scenivid.effects.masks.spill import remove_spill
from scenivid.effects.outcomes import Outcomes
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour_set import ALL_COLOURS
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import Parser
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.backend import Backend
from scenivid.stages.composite.stage import read_alpha
from scenivid.stages.frame import Frame, Part
from scenivid.stages.gaps import GapStage
from scenivid.stages.objects.guard import HeadCrop, guard_matte, withhold_head
from scenivid.stages.objects.outline import Outline
from scenivid.stages.objects.things import UNDER_OUTLINE, Thing, contains_face, unite
from scenivid.stages.overlays.copying import read_like
from scenivid.stages.overlays.stage import find_own_faces, join_frames
from scenivid.stages.pipeline import Stage

_HELD = 0.1
"""The share of a pixel from which the parser takes it for something that a person holds."""
_SAME_THING = (0.3, 0.5)
"""The share of that area that selected things must cover to be what is held."""
_Drawings = Sequence[tuple[Part, int]]
"""The frames whose faces count in a frame, each as a part and an index."""


@dataclass(eq=False)
class MaskObjects(Stage):
    """Restore the source on the things of `keep`, and around those of `only` and the part of `--only`."""

    backend: Backend[Any]
    things: Sequence[Thing]
    open_parser: Callable[[], Parser]
    cuts_out: bool = False
    """As in `Composite`."""
    outline: Outline | None = None
    """Of kept things."""
    only: Only | None = None
    """`--only`, which this stage applies in place of `Composite`, so that things can add to its part."""
    outcomes: Outcomes = field(default_factory=Outcomes)
    workers: int = 1
    name = "object masks"
    provides = "object masks"
    needs = ("result",)
    uses = ("matte", "persons", "corrected", "composited", "gaps")

    def __call__(self, part: Part) -> Part:
        return self.mask(part, None)

    def mask(self, part: Part, neighbours: Sequence[Frame] | None) -> Part:
        """`neighbours` are the drawings whose faces an inbetween has."""
        if part.result is None:
            return part
        self.backend.wait(part)
        frames = []
        for index in range(len(part.cuts)):
            drawings = [(part, index)] if neighbours is None else [(one, 0) for one in neighbours]
            source, result = (one.part(index, index + 1) for one in (part.source, part.result))
            matte = part.mattes[index] if part.mattes else None
            frames.append(self._mask_frame(source, result, matte, drawings))
        return replace(part, result=join_frames(part.result, frames))

    def _mask_frame(
        self, source: Clip | StoredClip, result: Clip | StoredClip, matte: Matte | None, drawings: _Drawings
    ) -> Any:
        mattes = {thing: thing.matte(source.pts[0]) for thing in self.things}
        found = {thing: plane for thing, plane in mattes.items() if plane is not None}
        has_outside = self.only is not None or any(thing.action == "only" for thing in self.things)
        if not has_outside and all(thing.action != "keep" for thing in found):
            return result
        canvas, filmed = Canvas.of(result), read_like(source, result)
        outside = self._find_outside(found, matte, filmed, drawings) if has_outside else None
        if outside is not None and not self.cuts_out:
            canvas.mix(filmed, outside)
        kept = self._keep(found, canvas, filmed, drawings)
        if outside is not None and self.cuts_out:
            if kept is not None:
                outside = resize(outside, kept.shape) * (1 - kept)
            canvas = replace(canvas, alpha=read_alpha(result))
            remove_spill(canvas, outside)
            canvas.mix(filmed, outside)
        return canvas.as_clip(result)

    def _keep(
        self, found: dict[Thing, Plane], canvas: Canvas, filmed: Canvas, drawings: _Drawings
    ) -> Plane | None:
        """Copy the kept things, and return what they and their outlines cover."""
        places = (place for part, index in drawings for place in find_own_faces(part, index))
        heads = [HeadCrop(place, filmed, self.open_parser) for place in places]
        things = (thing for thing in found if thing.action == "keep")
        if (kept := unite([guard_matte(found[thing], thing.colours, heads) for thing in things])) is None:
            return None
        covered = self.outline.draw(canvas, kept) if self.outline else kept
        canvas.mix(filmed, cv.erode(kept, UNDER_OUTLINE))
        return covered

    def _find_outside(
        self, found: dict[Thing, Plane], matte: Matte | None, filmed: Canvas, drawings: _Drawings
    ) -> Plane:
        """1 on what isn't stylized. A painted thing is, since its paint would be lost otherwise."""
        things = unite([plane for thing, plane in found.items() if thing.action in ("only", "colour")])
        inside = None if things is None else refine_mask(things, filmed)
        if self.only is not None:
            assert matte is not None
            shown = unite([plane for thing, plane in found.items() if thing.action != "draw"])
            if shown is not None and self.only.stylized == "people":
                matte = _join_to_people(matte, shown)
            inside = self.only.find_stylized(matte, filmed, self.outcomes, inside)
        outside = np.ones_like(filmed.luma) if inside is None else 1 - inside
        if self.cuts_out:  # nothing filmed shows there
            return outside
        roles = {role for thing in self.things if thing.action == "only" for role in thing.roles}
        persons = (one for part, index in drawings if part.casts for one in part.casts[index].people.persons)
        for place in (person.place for person in persons if person.role in roles):
            if contains_face(inside, place):
                outside = HeadCrop(place, filmed, self.open_parser).admit(outside, ALL_COLOURS)
            else:
                outside = withhold_head(outside, place)
        return outside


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


def _join_to_people(matte: Matte, things: Plane) -> Matte:
    """Count held things among the people. The parser's are too large, which would leave a gap around them."""
    held = matte.subjects - matte.people
    _, areas = cv.connectedComponents((held > _HELD).view(np.uint8))
    selected = np.bincount(areas.ravel(), resize(things, matte.size).ravel())
    shares = np.asarray(selected / np.maximum(np.bincount(areas.ravel()), 1), np.float32)
    joined = ramp(shares, *_SAME_THING)
    return replace(matte, people=matte.people + held * joined[areas] * (areas > 0))
