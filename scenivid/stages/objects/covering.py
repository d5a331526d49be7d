"""Tells the layer of the faces which things stand in front of them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from scenivid.anime.faces.cast import Cast
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.planes import cv
from scenivid.perception.people_parser import Parser
from scenivid.stages.frame import Part
from scenivid.stages.objects.guard import HeadCrop, guard_matte
from scenivid.stages.objects.things import UNDER_OUTLINE, Thing, unite
from scenivid.stages.overlays.stage import find_own_faces
from scenivid.stages.pipeline import Stage


@dataclass(eq=False)
class CoverFaces(Stage):
    """Give each frame that has faces its `Cast.cover`."""

    things: Sequence[Thing]
    open_parser: Callable[[], Parser]
    workers: int = 1
    name = "object covers"
    provides = "object covers"
    needs = ("persons",)

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        return replace(part, casts=tuple(self._cover(part, *one) for one in enumerate(part.casts)))

    def _cover(self, part: Part, index: int, cast: Cast) -> Cast:
        if not cast.people.faces:
            return cast
        mattes = {thing: thing.matte(part.source.pts[index]) for thing in self.things}
        if not (found := {thing: matte for thing, matte in mattes.items() if matte is not None}):
            return cast
        source = Canvas.of(part.source.part(index, index + 1))
        heads = [HeadCrop(place, source, self.open_parser) for place in find_own_faces(part, index)]
        cover = unite([guard_matte(matte, thing.colours, heads) for thing, matte in found.items()])
        return replace(cast, cover=cv.dilate(cover, UNDER_OUTLINE))
