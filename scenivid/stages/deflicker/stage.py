"""The stages that blend each frame with a history: deflickering, and flat colours."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from scenivid.stages.backend import Backend
from scenivid.stages.frame import Part, with_state
from scenivid.stages.pipeline import Stage


class _Recurrent(Stage):
    """Pass a history from each stylized frame to the next. A cut or a failed frame starts a new one."""

    def __init__(
        self, backend: Backend[Any], step: Callable[[Any, int, Any, float], Any], amount: float
    ) -> None:
        self._backend, self._step, self._amount = backend, step, amount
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
                output, self._history = self._step(part, index, history, self._amount)
            outputs.append(output)
        done: Part = self._backend.with_deflickered(part, outputs)
        return with_state(done, self)


class Deflicker(_Recurrent):
    """Blend each stylized frame with its history."""

    name = "deflicker"

    def __init__(self, backend: Backend[Any], consistency: float) -> None:
        super().__init__(backend, backend.deflicker, consistency)

    def state(self) -> object:
        return self._backend.save_history(self._history)

    def restore(self, state: Any) -> None:
        self._history = self._backend.load_history(state, self._amount)


class Flatten(_Recurrent):
    """Fill a drawing with flat colours and shadow tones; see `styles.pyramid.flats`."""

    name = "flatten"

    def __init__(self, backend: Backend[Any], amount: float) -> None:
        super().__init__(backend, backend.flatten, amount)

    def state(self) -> object:
        return self._history

    def restore(self, state: Any) -> None:
        self._history = state
