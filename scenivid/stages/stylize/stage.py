"""The stage that runs the model."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any

from scenivid.errors import InputError
from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage
from scenivid.stages.stylize.palette_transfer import PaletteStylizer, hand_over_palette
from scenivid.styles.interface import StyleState, Stylizer


@dataclass(frozen=True)
class FailurePolicy:
    """What happens when the model returns NaN or infinity for a frame."""

    on_error: str
    """As `--on-error`: 'stop' ends the run, and any other value keeps the source frame."""
    notes: list[str]

    def report(self, part: Part, index: int, stylizer: Stylizer) -> None:
        """Add a note on the failed frame at `index` of a batch, or raise InputError if the run must stop."""
        where = f"frame {part.number + index + 1} (at {float(part.source.pts[index]):.3f} s)"
        problem = f"{where}: the style {stylizer.card.name} produced NaN or infinite values"
        if self.on_error == "stop":
            advice = "--precision fp32 may help, or --on-error keep to pass such frames through unchanged"
            raise InputError(f"{problem}; {advice}")
        self.notes.append(f"{problem}: the source frame was kept")


class Stylize(Stage):
    """Run the model on the source, or on the images that an earlier stage has put in its place."""

    name = "stylize"
    provides = "stylized"
    needs = ("analysis",)
    uses = ("overlays", "light", "print", "content")

    def __init__(
        self, backend: Backend[Any], stylizer: Stylizer, failures: FailurePolicy, workers: int = 1
    ) -> None:
        self._backend, self._stylizer, self._failures, self.workers = backend, stylizer, failures, workers
        self._state: StyleState | None = None

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        hands_over = isinstance(self._stylizer, PaletteStylizer) and any(one.light for one in part.handovers)
        result = None if hands_over else self._stylize(part, slice(None), self._state)
        if result is None:
            outputs, state = self._stylize_each(part, has_failed=not hands_over)
        else:
            outputs, state = [result[0]], result[1]
        if self.workers == 1:
            self._state = state
        failed = tuple(index for index, output in enumerate(outputs) if output is None)
        done: Part = self._backend.with_stylized(replace(part, failed=failed), outputs)
        return with_state(done, self)

    def _stylize(
        self, part: Part, frames: slice, state: StyleState | None
    ) -> tuple[Any, StyleState | None] | None:
        stylizer = self._stylizer
        if isinstance(stylizer, PaletteStylizer):
            stylizer = stylizer.with_overlays([one.opacity if one else None for one in part.overlays[frames]])
        return self._backend.stylize(part, frames, stylizer, state)

    def _stylize_each(self, part: Part, has_failed: bool) -> tuple[list[Any], StyleState | None]:
        """Stylize frame by frame. A failed frame gives None, and its state is discarded."""
        outputs, state = [], self._state
        for index, cut in enumerate(part.cuts):
            result = None
            if len(part.cuts) > 1 or not has_failed:
                given = hand_over_palette(state, part.handovers[index])
                result = self._stylize(part, slice(index, index + 1), given)
            if result is None:
                self._failures.report(part, index, self._stylizer)
            output, state = result or (None, None if cut else state)
            outputs.append(output)
        return outputs, state
