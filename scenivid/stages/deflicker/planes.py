"""Deflickering of luma and chroma planes on a CPU; `formulas` explains the method."""

from __future__ import annotations

from typing import Any

import numpy as np

from scenivid.imaging.planes import Plane, Planes, State, check_finite, planes_from_state, planes_to_state
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.stages.deflicker.formulas import FrameMotion, History, advance

_IMAGES = {"source": "source ", "source_mean": "mean ", "mean": ""}
"""The images of a `History`, and the prefixes of their planes in a saved state."""
_FIELDS = "reference", "light", "age", "contrast", "grey"
"""Its other fields, which are saved as [h, w] or [h, w, c]."""


class PlaneDeflicker:
    """Deflickers consecutive frames, whose chroma may have half or full size. Not thread-safe.

    If a source frame is identical to the previous one, so is the result.
    """

    def __init__(self, consistency: float) -> None:
        """`consistency` is as in `tensors.deflicker`."""
        self._consistency = consistency
        self._history: History | None = None
        self._output: Planes | None = None

    def step(
        self, source: Planes, styled: Planes, motion: PlaneMotion | None, cut: bool, sensitive: bool = False
    ) -> Planes:
        """Return the deflickered frame. It and both inputs are kept, so don't modify them afterwards.

        Args:
            source: the frame before stylization.
            motion: flow of any size to the previous frame; None starts a new history, as a `cut` does.
            sensitive: as in `tensors.deflicker`.

        Raises:
            InputError: the stylized frame isn't finite; the state is unchanged.
        """
        check_finite(styled)
        if self._consistency <= 0:
            return styled
        history, output = self._history, self._output
        images = source.to_fields(), styled.to_fields()
        if cut or motion is None or history is None or output is None or _shapes(output) != _shapes(styled):
            self._history, output = History.begin(*images), styled
        elif not all(map(_equal, images[0], history.source)):
            assumed = None if motion.assumed is None else motion.assumed[None]
            flow = FrameMotion(
                np.ascontiguousarray(np.moveaxis(motion.flow, 2, 0)), motion.confidence[None], assumed
            )
            image, self._history = advance(history, *images, flow, self._consistency, sensitive)
            output = Planes.from_fields(image)
        self._output = output
        return output

    def state(self) -> State:
        """The state, as named arrays that aren't copied; empty before the first frame."""
        if self._history is None or self._output is None:
            return {}
        state = planes_to_state(self._output, "output ")
        for name, prefix in _IMAGES.items():
            state |= planes_to_state(Planes.from_fields(getattr(self._history, name)), prefix)
        for name in _FIELDS:
            if (field := getattr(self._history, name)) is not None:
                state[name] = field[0] if len(field) == 1 else np.moveaxis(field, 0, 2)
        return state

    def restore(self, state: State) -> None:
        """Continue from a copy of what `state` returned. A missing mean of the source is its last frame."""
        self._history, self._output = None, planes_from_state(state, "output ")
        if self._output is None:
            return
        values: dict[str, Any] = {}
        for name, prefix in _IMAGES.items():
            planes = planes_from_state(state, prefix)
            values[name] = planes.to_fields() if planes else values["source"]
        for name in state.keys() & _FIELDS:
            values[name] = np.array(np.moveaxis(np.atleast_3d(state[name]), 2, 0), np.float32, order="C")
        self._history = History(**values)


def _equal(plane: Plane, other: Any) -> bool:
    """Whether two planes are equal. A sparse sample is compared first, which settles most cases."""
    return np.array_equal(plane[..., ::16, ::16], other[..., ::16, ::16]) and np.array_equal(plane, other)


def _shapes(planes: Planes) -> list[tuple[int, ...]]:
    return [plane.shape for plane in planes.arrays]
