"""Checks the output of models from elsewhere, since the kernels that read it trust its layout and range."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.errors import CheckpointError
from scenivid.machine.lazy import torch
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.imaging.colour import Matrix
    from scenivid.pixels import PlanarImage

_CHANNELS = (3, 4)
"""RGB, or RGB and an outline map."""
_LOWEST = -0.5
"""Values down to this are overshoot, which is clipped later. Lower ones suggest [-1, 1]."""
_HIGHEST = 4.0
"""The same for highlights. Higher values suggest [0, 255]."""
_MAX_OUTLIERS = 0.01
"""The share of values that may lie beyond those limits, as at sharpened edges."""
_STRIDE = 4
"""Pixels between the samples from which the range is judged."""


class CheckedStylizer(StylizerWrapper):
    """Raises `CheckpointError` if a model returns another layout or range than `Stylizer` specifies.

    Every frame is checked, because a black one fits any range. NaN and infinity are left to `--on-error`.
    """

    def for_size(self, *arguments: Any, **keywords: Any) -> Stylizer:
        return CheckedStylizer(self.stylizer.for_size(*arguments, **keywords))

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        styled, state = self._unpack(self.stylizer.paint(rgb, cut, state), np.ndarray)
        self._check_layout(styled)
        self._check_range(styled[..., ::_STRIDE, ::_STRIDE], styled.dtype)
        return np.ascontiguousarray(styled, np.float32), state

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        planes = self.stylizer.paint_planes(rgb, matrix)
        if planes is not None:
            self._check_range(planes[0][..., ::_STRIDE, ::_STRIDE], planes[0].dtype)
        return planes

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        styled, state = self._unpack(self.stylizer.translate(image, cuts, state, tile), torch.Tensor)
        if styled.shape[:1] != image.shape[:1]:
            raise self._error(f"the shape {list(styled.shape)} for a batch of {len(image)}")
        self._check_layout(styled[0])
        self._check_range(styled[..., ::_STRIDE, ::_STRIDE].detach().float().cpu().numpy(), styled.dtype)
        return styled, state

    def _unpack(self, result: object, array_type: type) -> tuple[Any, StyleState | None]:
        if not (isinstance(result, tuple | list) and len(result) == 2):
            raise self._error(f"{type(result).__name__} instead of a pair")
        if not isinstance(result[0], array_type):
            raise self._error(f"{type(result[0]).__name__} instead of {array_type.__name__}")
        return result[0], result[1]

    def _check_layout(self, frame: PlanarImage | Tensor) -> None:
        if frame.ndim != 3 or frame.shape[0] not in _CHANNELS or 0 in frame.shape:
            raise self._error(f"a frame of shape {list(frame.shape)}")

    def _check_range(self, samples: PlanarImage, dtype: object) -> None:
        outliers = (samples < _LOWEST) | (samples > _HIGHEST)
        if outliers.mean() > _MAX_OUTLIERS and np.isfinite(samples).all():
            raise self._error(f"{dtype} values from {samples.min():.3g} to {samples.max():.3g}")

    def _error(self, returned: str) -> CheckpointError:
        return CheckpointError(
            f"the style {self.card.name} returned {returned}:"
            " it must return (image, state), with each frame as float32 [3, H, W] in [0, 1]"
        )
