"""Draws the outlines that a model predicts over its flat colours, for tensors."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor

DEFAULT_INK = 0.6
"""Darkness of lines for styles that don't set one."""
TINT = (0.20, 0.15, 0.21)
"""Red, green and blue that remain under a full line, whatever lies below: ink is slightly violet."""
LOCAL = 0.24
"""How much of the underlying colour is added to `TINT`, so that lines look richer than grey."""
_DENSEST = 1.2
"""The largest amount of ink. The silhouettes of cels exceed 1, so that they are dark on pale colours too."""


def compose(flat: Tensor, line: Tensor, ink: float = DEFAULT_INK) -> Tensor:
    """Draw lines over flat colour: a line multiplies what lies below it, so skin gets brown lines.

        out = flat · (1 − a · (1 − tint − local · flat)),   a = clamp(ink · line, 0, 1.2)

    Args:
        flat: RGB in [0, 1], [N, 3, H, W], float.
        line: 0 where there is no line, 1 in the middle of a full one, [N, 1, H, W].
        ink: darkness of lines, 0 (none) to 1.

    Returns:
        RGB in [0, 1], the shape of `flat`. `flat` itself where `line` or `ink` is 0.
    """
    tint = _tint(flat.dtype, flat.device)
    amount = (ink * line).clamp(0, _DENSEST)
    return flat * (1 - amount * (1 - tint - LOCAL * flat))


@cache
def _tint(dtype: torch.dtype, device: torch.device) -> Tensor:
    """`TINT`, [3, 1, 1]; copied to a device once, since a copy from the host waits for it."""
    with torch.inference_mode(False):  # training may be the next to use it
        return torch.tensor(TINT, dtype=dtype, device=device)[:, None, None]


def apply_ink(styled: Tensor, ink: float | None = None) -> Tensor:
    """Convert a model's output to RGB, drawing its outlines, if it has any, over its colours.

    Args:
        styled: [N, 3, H, W], or [N, 4, H, W] with a line field.
        ink: darkness of the lines, 0 to 1; None = `DEFAULT_INK`.

    Returns:
        [N, 3, H, W].
    """
    if styled.shape[1] == 3:
        return styled
    return compose(styled[:, :3], styled[:, 3:], DEFAULT_INK if ink is None else ink)
