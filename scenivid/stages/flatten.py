"""The stages that turn line art into a drawing; see `anime.drawing.steps`. Only one is ordered."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import repeat
from typing import Any

import numpy as np

from scenivid.anime.drawing.history import (
    Continuity,
    compare,
    find_new_cels,
    find_relabelled,
    history_weight,
    review,
    stabilize,
    stabilize_pencil,
    update_newness,
)
from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.lettering import restore_print
from scenivid.anime.drawing.objects import ObjectPaint, Print, paint_objects
from scenivid.anime.drawing.steps import Analysis, DrawingOptions, analyse, draw
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.fields import Field, Value, resize_to
from scenivid.imaging.planes import Plane
from scenivid.motion.handover import Handover
from scenivid.stages.backend import Backend
from scenivid.stages.deflicker.formulas import DEFAULT_CONSISTENCY
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage

_HANDED_OVER = 0.5
"""Share of the surfaces' history that each frame of a transition drops."""


@dataclass(frozen=True)
class DrawingPlan:
    """How a run draws the output of a model whose card has `flats`."""

    options: DrawingOptions
    layered: bool
    """Whether the matte separates cels from the background."""
    stroke_size: tuple[int, int]
    """Height and width at which strokes are drawn."""
    consistency: float = DEFAULT_CONSISTENCY


def flatten_stages(backend: Backend[Any], plan: DrawingPlan, workers: int = 1) -> list[Stage]:
    """The stages that flatten and light the colours, and draw the strokes. They need `Expose`."""
    blend = _Stabilize(backend, history_weight(plan.consistency / DEFAULT_CONSISTENCY))
    return [_FindSurfaces(backend, plan, workers), blend, _Fill(backend, plan, workers)]


@dataclass(eq=False)
class _FindSurfaces(Stage):
    backend: Backend[Any]
    plan: DrawingPlan
    workers: int
    name: str = "surfaces"
    provides = "surfaces"
    needs = ("stylized", "light")
    uses = ("guarded", "deflickered", "objects")

    def __call__(self, part: Part) -> Part:
        if part.skipped or len(part.failed) == len(part.cuts) or not (drawing := self.backend.drawing(part)):
            return part
        assert part.light is not None
        matte = source = None
        people: Value = 1.0
        if self.plan.layered:
            matte = self.backend.upload([np.stack([one.subjects, one.skin, one.hair]) for one in part.mattes])
            people = self.backend.upload([one.people[None] for one in part.mattes])
            source = self.backend.source_luma(part)
        analysis = analyse(drawing, part.light, self.plan.options, matte, source, part.heads, people)
        return replace(part, stylized=None, heads=None, analysis=analysis)


@dataclass(frozen=True, eq=False)
class DrawingHistory:
    """What the next frame needs of a drawn one."""

    lightness: Field
    surfaces: Surfaces
    pencil: Field | None
    newness: Field
    """From `update_newness`."""
    mean_lightness: Field
    """The lightness, averaged like the surfaces, so that it has the content that they show."""


@dataclass(eq=False)
class _Stabilize(Stage):
    """Blend each frame's surfaces with those of the previous one. A cut or a failed frame starts anew."""

    backend: Backend[Any]
    weight: float
    """From `history_weight`."""
    name: str = "flatten"
    provides = "stable surfaces"
    needs = ("surfaces",)

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        if part.analysis is None:
            self._state = None
            return with_state(part, self)
        frames = self._unstack(part.analysis)
        if part.motion:
            frames = list(self._blend(part, part.analysis, frames))
        self._state = None if len(frames) - 1 in part.failed else frames[-1]
        surfaces = self.backend.stack([frame.surfaces for frame in frames])
        pencils = [frame.pencil for frame in frames if frame.pencil is not None]
        pencil = self.backend.stack(pencils) if pencils else None
        analysis = replace(part.analysis, surfaces=surfaces, pencil=pencil)
        return with_state(replace(part, analysis=analysis), self)

    def _unstack(self, analysis: Analysis) -> list[DrawingHistory]:
        """Each frame as it is without a predecessor."""
        images = self.backend.unstack(analysis.image.lightness)
        surfaces = self.backend.unstack(analysis.surfaces)
        pencils = repeat(None) if analysis.pencil is None else self.backend.unstack(analysis.pencil)
        return list(map(DrawingHistory, images, surfaces, pencils, repeat(0 * images[0]), images))

    def _blend(
        self, part: Part, analysis: Analysis, frames: list[DrawingHistory]
    ) -> Iterator[DrawingHistory]:
        backend = self.backend
        size = analysis.image.lightness.shape[-2:]
        warp = backend.warper(part, size)
        warp_pencil = None if analysis.pencil is None else backend.warper(part, analysis.pencil.shape[-2:])
        last = self._state
        previous = backend.stack([frame.lightness for frame in (last or frames[0], *frames[:-1])])
        continuities = backend.unstack(
            compare(analysis.image.lightness, previous, warp(previous, slice(None)), self.weight)
        )
        entered = backend.unstack(backend.entered(part, size))

        def follow(index: int, now: DrawingHistory, history: DrawingHistory) -> DrawingHistory:
            place = slice(index, index + 1)
            warped, newness, mean = warp((history.surfaces, history.newness, history.mean_lightness), place)
            newness = update_newness(newness, entered[index], find_new_cels(now.surfaces, warped))
            continuity = _drop_history(continuities[index], newness, part.handovers[index])
            continuity, hold, mean = review(
                continuity, now.lightness, history.lightness, mean, now.surfaces, warped, self.weight
            )
            if now.surfaces.mattes and part.mattes[index].scene:
                hold = replace(hold, relabelled=find_relabelled(now.surfaces, warped))
            surfaces = stabilize(now.surfaces, history.surfaces, warped, continuity, hold)
            pencil = now.pencil
            if warp_pencil:
                assert pencil is not None and history.pencil is not None
                pencil = stabilize_pencil(
                    pencil, history.pencil, warp_pencil(history.pencil, place), continuity
                )
            return DrawingHistory(now.lightness, surfaces, pencil, newness, mean)

        for index, frame in enumerate(frames):
            blended = frame if last is None or part.cuts[index] else follow(index, frame, last)
            last = None if index in part.failed else blended
            yield blended


def _drop_history(continuity: Continuity, newness: Field, handover: Handover) -> Continuity:
    """Keep less of it where content is new, and in a transition, whose frames differ too little to tell."""
    keep = continuity.keep * (1 - newness)
    if pace := max(handover.light, handover.content):
        keep = keep * (1 - _HANDED_OVER * pace)
    return replace(continuity, keep=keep)


@dataclass(eq=False)
class _Fill(Stage):
    backend: Backend[Any]
    plan: DrawingPlan
    workers: int
    name: str = "fill"
    provides = "drawing"
    needs = ("stable surfaces",)
    uses = ("print", "object paints")

    def __call__(self, part: Part) -> Part:
        if part.analysis is None:
            return part
        assert part.light is not None
        size = self.plan.stroke_size
        alpha = getattr(part.source, "opacity", None)
        if alpha is not None:
            alpha = resize_to(self.backend.upload(alpha / np.float32(np.iinfo(alpha.dtype).max)), size)
        options = self.plan.options
        drawing = draw(part.analysis, part.light, options, size, alpha, part.paints)
        lettering = None
        if (printed := self._upload([one.printed for one in part.mattes])) is not None:
            source, layers = self.backend.source_luma(part), Layers.of(part.analysis.surfaces.mattes)
            chroma = part.analysis.drawing.chroma
            drawing = restore_print(drawing, chroma, source, printed, layers, options.scale)
            lettering = Print(source, printed)
        drawing = paint_objects(drawing, part.analysis, self._list_paints(part), lettering, options.amount)
        drawn: Part = self.backend.with_drawing(replace(part, analysis=None, paints=None), drawing)
        return drawn

    def _list_paints(self, part: Part) -> list[ObjectPaint]:
        frames = [one.selected.paints if one.selected else {} for one in part.mattes]
        colours = {number: one.colour for paints in frames for number, one in paints.items()}
        listed = []
        for number, colour in sorted(colours.items()):
            absent = 0 * next(paints[number].planes for paints in frames if number in paints)
            planes = self.backend.upload([one[number].planes if number in one else absent for one in frames])
            rgb = self.backend.upload([np.array(colour, np.float32)[:, None, None]] * len(frames))
            listed.append(ObjectPaint(planes, rgb))
        return listed

    def _upload(self, planes: Sequence[Plane | None]) -> Any:
        """A plane for each frame, in which None stands for zeros; None if all are that."""
        if (first := next((one for one in planes if one is not None), None)) is None:
            return None
        return self.backend.upload([(0 * first if one is None else one)[None] for one in planes])
