"""Checks the output of models from elsewhere, since the kernels that read it trust its layout and range."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, TypeVar

import numpy as np

from scenivid.errors import CheckpointError
from scenivid.machine.lazy import torch
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper, to_numpy

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.imaging.colour import Matrix
    from scenivid.pixels import PlanarImage

Result = TypeVar("Result", bound=Sequence[Any])

_CHANNELS = (3, 4)
"""RGB, or RGB and an outline map."""
_USUAL_RANGE = -0.5, 4.0
"""A first result within these limits can't be in [-1, 1] or [0, 255], unless its source is black."""
_BLACK = 0.05
"""A frame is black if none of its values is higher."""
_MIN_BYTE_MEAN = 8.0
"""A mean of the test pattern's result that no overshoot explains. In [0, 255], it is near 128."""
_SIGNED_PEAKS = 0.5, 1.1
"""In [-1, 1], that result reaches this far to both sides of 0. A high contrast also overshoots above 1."""


class CheckedStylizer(StylizerWrapper):
    """Raises `CheckpointError` if a model has another layout or range than `Stylizer` specifies.

    The range is judged once, at the first frame, so that no later frame can end a long run. Overshoot is
    clipped. NaN and infinity are left to `--on-error`.
    """

    def __init__(self, stylizer: Stylizer) -> None:
        super().__init__(stylizer)
        self._is_range_checked = False

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        return CheckedStylizer(self.stylizer.for_size(*arguments, **keywords))

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        def run(frame: PlanarImage) -> tuple[PlanarImage, StyleState | None]:
            styled, after = self._unpack(self.stylizer.paint(frame, cut, state))
            self._check_layout(styled.shape)
            return to_numpy(styled), after

        styled, state = self._run_checked(run, rgb)
        return styled.clip(0, 1) if np.isfinite(styled).all() else styled, state

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        if (planes := self.stylizer.paint_planes(rgb, matrix)) is not None and not self._is_range_checked:
            self._run_checked(lambda frame: self.stylizer.paint_planes(frame, matrix) or planes, rgb)
        return planes

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        def run(frames: Tensor | PlanarImage) -> tuple[Tensor, StyleState | None]:
            batch = torch.as_tensor(frames).to(image)
            styled, after = self._unpack(self.stylizer.translate(batch, cuts, state, tile))
            if styled.shape[:1] != image.shape[:1]:
                raise self._error(f"the shape {list(styled.shape)} for a batch of {len(image)}")
            self._check_layout(styled.shape[1:])
            return torch.as_tensor(styled, device=image.device), after

        styled, state = self._run_checked(run, image)
        return torch.where(styled.isfinite(), styled.clamp(0, 1), styled), state

    def _run_checked(self, run: Callable[[Any], Result], image: PlanarImage | Tensor) -> Result:
        """Return `run(image)`. If the first result leaves the range in doubt, a test pattern decides."""
        result = run(image)
        if not self._is_range_checked:
            low, high = _USUAL_RANGE
            if image.max() <= _BLACK or result[0].min() < low or result[0].max() > high:
                self._check_range(to_numpy(run(_test_pattern(image.shape))[0]))
                result = run(image)  # a model that keeps its own state would remember the pattern
            self._is_range_checked = True
        return result

    def _check_range(self, styled: PlanarImage) -> None:
        if not np.isfinite(styled).all():
            return
        low, high = _SIGNED_PEAKS
        is_signed = low < -styled.min() < high and low < styled.max() < high
        if is_signed or styled.mean() > _MIN_BYTE_MEAN:
            raise self._error(f"values from {styled.min():.3g} to {styled.max():.3g}")

    def _unpack(self, result: object) -> tuple[Any, StyleState | None]:
        if not (isinstance(result, tuple | list) and len(result) == 2):
            raise self._error(f"{type(result).__name__} instead of a pair")
        if not hasattr(result[0], "shape"):
            raise self._error(f"{type(result[0]).__name__} instead of an array")
        return result[0], result[1]

    def _check_layout(self, shape: Sequence[int]) -> None:
        if len(shape) != 3 or shape[0] not in _CHANNELS or 0 in shape:
            raise self._error(f"a frame of shape {list(shape)}")

    def _error(self, returned: str) -> CheckpointError:
        return CheckpointError(
            f"the style {self.card.name} returned {returned}:"
            " it must return (image, state), with each frame as float32 [3, H, W] in [0, 1]"
        )


def _test_pattern(shape: Sequence[int]) -> PlanarImage:
    """Gradients from black in one corner to white in the opposite one, [..., 3, H, W]."""
    across, down = np.meshgrid(np.linspace(0, 1, shape[-1]), np.linspace(0, 1, shape[-2]))
    return np.broadcast_to([across, (across + down) / 2, down], shape).astype(np.float32, order="C")
