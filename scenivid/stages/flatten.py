"""The stages that turn line art into a drawing; see `anime.drawing.steps`. Only one is ordered."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.anime.drawing.history import compare, stabilize, stabilize_pencil, update_newness
from scenivid.anime.drawing.steps import DrawingOptions, analyse, draw
from scenivid.imaging.fields import resize_to
from scenivid.stages.backend import Backend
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


def flatten_stages(backend: Backend[Any], plan: DrawingPlan, workers: int = 1) -> list[Stage]:
    """The stages that flatten and light the colours, and draw the strokes. They need `Expose`."""
    return [_FindSurfaces(backend, plan, workers), _Stabilize(backend), _Fill(backend, plan, workers)]


@dataclass(eq=False)
class _FindSurfaces(Stage):
    backend: Backend[Any]
    plan: DrawingPlan
    workers: int
    name: str = "surfaces"

    def __call__(self, part: Part) -> Part:
        if part.skipped or len(part.failed) == len(part.cuts) or not (drawing := self.backend.drawing(part)):
            return part
        assert part.light is not None
        matte = source = None
        if self.plan.layered:
            matte = self.backend.upload([np.stack([one.subjects, one.skin, one.hair]) for one in part.mattes])
            source = self.backend.source_luma(part)
        analysis = analyse(drawing, part.light, self.plan.options, matte, source, part.heads)
        return replace(part, stylized=None, heads=None, analysis=analysis)


@dataclass(eq=False)
class _Stabilize(Stage):
    """Blend each frame's surfaces with those of the previous one. A cut or a failed frame starts anew."""

    backend: Backend[Any]
    name: str = "flatten"

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        if part.analysis is None:
            self._state = None
            return with_state(part, self)
        backend = self.backend
        images = backend.unstack(part.analysis.image.lightness)
        frames = backend.unstack(part.analysis.surfaces)
        pencils = [] if part.analysis.pencil is None else backend.unstack(part.analysis.pencil)
        last_image, history, newness, *last_pencil = self._state or (images[0], None, 0 * images[0])
        if part.motion:
            size = last_image.shape[-2:]
            warp = backend.warper(part, size)
            warp_pencil = backend.warper(part, pencils[0].shape[-2:]) if pencils else None
            previous = backend.stack([last_image, *images[:-1]])
            batch = compare(part.analysis.image.lightness, previous, warp(previous, slice(None)))
            entered = backend.unstack(backend.entered(part, size))
            for index, continuity in enumerate(backend.unstack(batch)):
                if history is None or part.cuts[index]:
                    newness = 0 * images[index]
                else:
                    frame = slice(index, index + 1)
                    warped, newness = warp((history, newness), frame)
                    newness = update_newness(newness, entered[index])
                    keep = continuity.keep * (1 - newness)
                    handover = part.handovers[index]
                    if pace := max(handover.light, handover.content):  # each frame changes too little to tell
                        keep = keep * (1 - _HANDED_OVER * pace)
                    kept = replace(continuity, keep=keep)
                    frames[index] = stabilize(frames[index], history, warped, kept)
                    if warp_pencil:
                        last = pencils[index - 1] if index else last_pencil[0]
                        pencils[index] = stabilize_pencil(
                            pencils[index], last, warp_pencil(last, frame), kept
                        )
                history = None if index in part.failed else frames[index]
        else:
            newness = 0 * images[-1]
        state = images[-1], frames[-1], newness, *pencils[-1:]
        self._state = None if len(frames) - 1 in part.failed else state
        pencil = backend.stack(pencils) if pencils else None
        analysis = replace(part.analysis, surfaces=backend.stack(frames), pencil=pencil)
        return with_state(replace(part, analysis=analysis), self)


@dataclass(eq=False)
class _Fill(Stage):
    backend: Backend[Any]
    plan: DrawingPlan
    workers: int
    name: str = "fill"

    def __call__(self, part: Part) -> Part:
        if part.analysis is None:
            return part
        assert part.light is not None
        size = self.plan.stroke_size
        alpha = getattr(part.source, "opacity", None)
        if alpha is not None:
            alpha = resize_to(self.backend.upload(alpha / np.float32(np.iinfo(alpha.dtype).max)), size)
        drawing = draw(part.analysis, part.light, self.plan.options, size, alpha, part.paints)
        drawn: Part = self.backend.with_drawing(replace(part, analysis=None, paints=None), drawing)
        return drawn
