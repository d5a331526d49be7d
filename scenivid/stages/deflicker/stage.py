"""The deflickering stage."""

from __future__ import annotations

from typing import Any

from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage


class Deflicker(Stage):
    """Blend each stylized frame with its history. A cut or a failed frame starts a new history."""

    name = "deflicker"
    provides = "deflickered"
    needs = ("stylized",)
    uses = ("guarded",)

    def __init__(self, backend: Backend[Any], consistency: float, sensitive: bool = False) -> None:
        """`consistency` and `sensitive` are as in `tensors.deflicker`."""
        self._sensitive = sensitive
        self._backend, self._consistency = backend, consistency
        self._history: Any = None

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        outputs: list[Any] = []
        for index, cut in enumerate(part.cuts):
            if index in part.failed:
                output = self._history = None
            else:
                history = None if cut else self._history
                output, self._history = self._backend.deflicker(
                    part, index, history, self._consistency, self._sensitive
                )
            outputs.append(output)
        done: Part = self._backend.with_deflickered(part, outputs)
        return with_state(done, self)

    def state(self) -> object:
        return self._backend.save_history(self._history)

    def restore(self, state: Any) -> None:
        self._history = self._backend.load_history(state, self._consistency)
