"""Checks the output of models from elsewhere, since the kernels that read it trust its layout and range."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.errors import CheckpointError
from scenivid.machine.lazy import torch
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper, to_numpy

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.imaging.colour import Matrix
    from scenivid.pixels import PlanarImage

_CHANNELS = (3, 4)
"""RGB, or RGB and an outline map."""
_SHADOW = 0.2
_HIGHLIGHT = 0.8
"""A frame with values beyond both of these shows the whole range of a model."""
_MIN_BYTE_MEAN = 8.0
"""A mean of a result that no overshoot explains. In [0, 255], a dim frame already exceeds it."""
_SIGNED_PEAKS = 0.5, 1.1
"""In [-1, 1], the result of a frame with shadows and highlights reaches this far to both sides of 0.
A high contrast also overshoots above 1."""


class CheckedStylizer(StylizerWrapper):
    """Raises `CheckpointError` if a model has another layout or range than `Stylizer` specifies.

    The range is judged up to the first frame that has shadows and highlights, so that no later frame can end
    a long run. Overshoot is clipped. NaN and infinity are left to `--on-error`.
    """

    def __init__(self, stylizer: Stylizer) -> None:
        super().__init__(stylizer)
        self._is_range_checked = False

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        return CheckedStylizer(self.stylizer.for_size(*arguments, **keywords))

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        output, state = self._unpack(self.stylizer.paint(rgb, cut, state))
        self._check_layout(output.shape)
        styled = to_numpy(output)
        self._check_range(rgb, styled)
        return styled.clip(0, 1) if np.isfinite(styled).all() else styled, state

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        if (planes := self.stylizer.paint_planes(rgb, matrix)) is not None:
            self._check_range(rgb, planes[0])
        return planes

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        output, state = self._unpack(self.stylizer.translate(image, cuts, state, tile))
        if output.shape[:1] != image.shape[:1]:
            raise self._error(f"the shape {list(output.shape)} for a batch of {len(image)}")
        self._check_layout(output.shape[1:])
        styled = torch.as_tensor(output, device=image.device)
        self._check_range(image, styled)
        return torch.where(styled.isfinite(), styled.clamp(0, 1), styled), state

    def _check_range(self, source: PlanarImage | Tensor, result: PlanarImage | Tensor) -> None:
        if self._is_range_checked or not np.isfinite(styled := to_numpy(result)).all():
            return
        shows_range = bool(source.min() < _SHADOW and source.max() > _HIGHLIGHT)
        low, high = _SIGNED_PEAKS
        is_signed = shows_range and low < -styled.min() < high and low < styled.max() < high
        if is_signed or styled.mean() > _MIN_BYTE_MEAN:
            raise self._error(f"values from {styled.min():.3g} to {styled.max():.3g}")
        self._is_range_checked = shows_range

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
