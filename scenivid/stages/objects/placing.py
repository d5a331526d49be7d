"""Enters the selected things in the matte, from which the drawing takes their cels."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import Any

import numpy as np

from scenivid.imaging.fields import resize_to
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte, SelectedThings
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part
from scenivid.stages.objects.things import Thing
from scenivid.stages.pipeline import Stage

_WORN = (0.3, 0.7)
"""The share of a thing that the parser takes for people, over which it is lit like them."""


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
        for thing, plane in found.items():
            if thing.action != "keep":
                cels = np.maximum(cels, plane)
                people = _decide_people(people, resize(plane, matte.size))
        small = resize(cels, matte.size)
        return replace(
            matte,
            subjects=np.maximum(matte.subjects, small),
            people=people,
            skin=matte.skin * (1 - small),
            hair=matte.hair * (1 - small),
            selected=SelectedThings(cels),
        )


def _decide_people(people: Plane, cel: Plane) -> Plane:
    """Count all of a cel among the people, as a dress is, or none of it."""
    is_worn = ramp(float((cel * people).sum() / (cel.sum() + 1e-6)), *_WORN)
    return np.asarray(people + cel * (is_worn - people))
