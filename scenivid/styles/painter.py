"""The interface of styles that paint one frame at a time, as arrays, whatever runs the network."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass
from typing import TYPE_CHECKING, Protocol, runtime_checkable

import numpy as np

from scenivid.colour import Matrix
from scenivid.machine.lazy import torch
from scenivid.pixels import Picture, resampled

if TYPE_CHECKING:
    from scenivid.styles.stylizer import StyleState, Stylizer


class Painter(Protocol):
    """A style for single frames."""

    @property
    def name(self) -> str:
        """The style's name, as on its card."""

    def paint(self, rgb: Picture, cut: bool, state: StyleState | None) -> tuple[Picture, StyleState | None]:
        """Stylise the next frame.

        Args:
            rgb: [3, H, W], any H and W; only read.
            cut: whether a new shot begins here.
            state: what the call for the frame before returned; None at the start.

        Returns:
            The picture, which is the caller's, and the state for the next call.
        """


@runtime_checkable
class PlanePainter(Protocol):
    """A painter without a memory that can make planes without the picture in between."""

    def paint_planes(self, rgb: Picture, matrix: Matrix) -> tuple[Picture, Picture, Picture | None] | None:
        """Luma, chroma at half the size, and line of what `paint` gives; None if it can't for this frame."""


@dataclass(frozen=True, eq=False)
class TensorPainter:
    """Any stylizer of ours, run by torch or by what its `translate` knows."""

    stylizer: Stylizer
    tile: int | None
    device: torch.device | str = "cpu"
    """The stylizer's; frames come from the host and return there."""
    turns: AbstractContextManager[object] = nullcontext()
    """Held while it paints: a lock where threads that paint at once would take too much memory."""

    @property
    def name(self) -> str:
        """The stylizer's."""
        return self.stylizer.card.name

    def paint(self, rgb: Picture, cut: bool, state: StyleState | None) -> tuple[Picture, StyleState | None]:
        """See `Painter`."""
        with self.turns, torch.inference_mode():
            frame = torch.from_numpy(rgb)[None].to(self.device)
            painted, after = self.stylizer.translate(frame, [cut], state, self.tile)
            return np.ascontiguousarray(painted[0].float().cpu().numpy()), after


class EnlargedPainter:
    """A painter that enlarges small frames first, see `styles.legacy.redraw.enlarged`."""

    def __init__(self, painter: Painter, size: tuple[int, int]) -> None:
        """Args:
        size: height and width that `painter` takes.
        """
        self._painter, self._size = painter, size

    @property
    def name(self) -> str:
        """The painter's."""
        return self._painter.name

    def paint(self, rgb: Picture, cut: bool, state: StyleState | None) -> tuple[Picture, StyleState | None]:
        """See `Painter`."""
        painted, state = self._painter.paint(resampled(rgb, self._size), cut, state)
        return resampled(painted, (rgb.shape[1], rgb.shape[2])), state
