"""Deflickering of RGB tensors on any device; `formulas` explains the method."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import wraps
from os import PathLike
from typing import TYPE_CHECKING, Any, ParamSpec, TypeVar

from scenivid.imaging.colour import RGB_TO_YCBCR, YCBCR_TO_RGB
from scenivid.imaging.fields import downsample, transform_channels
from scenivid.machine.arguments import check_flags
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import Motion, estimate_motion
from scenivid.stages.deflicker.formulas import FrameMotion, History, advance

if TYPE_CHECKING:
    from torch import Tensor


_P = ParamSpec("_P")
_T = TypeVar("_T")


@dataclass(frozen=True, eq=False)
class DeflickerState:
    """The state of `deflicker` between frames, all float32. h and w count blocks of 8×8 pixels, rounded
    up."""

    source: Tensor
    """Previous source frame, [1, 3, H, W] in [0, 1]."""
    output: Tensor
    """Previous deflickered frame, [1, 3 or 4, H, W] in [0, 1]."""
    mean: Tensor
    """The recursive mean of the stylized frames: luma, Cb, Cr and any line field, [1, 3 or 4, H, W]."""
    reference: Tensor
    """The source's block colours, averaged with the same rates and gains; RGB, [1, 3, h, w]."""
    light: Tensor
    """The same without the gains."""
    age: Tensor
    """Number of frames for which each pixel has been visible, ≥ 1, at half size, [1, 1, ⌈H/2⌉, ⌈W/2⌉]."""
    contrast: Tensor
    """The regression sums of the two bands of luma detail, averaged over time, [1, 4, h, w]."""
    grey: Tensor | None = None
    """The source's luma at half size, averaged with the same rates; None means the luma of `source`."""
    mean_luma: Tensor | None = None
    """The same at full size and warped like `mean`, so it has the content that `mean` shows, [1, 1, H, W]."""
    mean_chroma: Tensor | None = None
    """The chroma of `mean_luma`, [1, 2, ⌈H/2⌉, ⌈W/2⌉]."""


def _refuse_files(function: Callable[_P, _T]) -> Callable[_P, _T]:
    """Refer a call with paths to `deflicker_video`, before Python reports its missing arguments."""

    @wraps(function)
    def checked(*args: _P.args, **kwargs: _P.kwargs) -> _T:
        if any(isinstance(value, str | PathLike) for value in (*args, *kwargs.values())):
            raise TypeError(
                "deflicker takes the tensors of one frame; for files, use scenivid.deflicker_video"
            )
        return function(*args, **kwargs)

    return checked


@_refuse_files
def deflicker(
    source: Tensor,
    styled: Tensor,
    memory: DeflickerState | None,
    motion: Motion | None,
    consistency: float,
    *,
    sensitive: bool = False,
) -> tuple[Tensor, DeflickerState]:
    """Blend a stylized frame with its history, warped by the optical flow of the source.

    If a source frame is identical to the previous one, so is the output.

    Args:
        source: the frame before stylization, [1, 3, H, W], float in [0, 1].
        styled: the stylized frame, of the same shape or with a line field as a fourth channel. It must be
            finite, or NaN spreads to the state and to all later frames.
        memory: the state that the previous call returned; None at the first frame of a shot.
        motion: from `source` to the previous source frame; None if nothing moves.
        consistency: 0 returns `styled` itself, and 1 keeps the history as long as the source allows.
        sensitive: also follow small changes on restless surfaces, such as water or patterned cloth. It suits
            a result that is filtered again afterwards.

    Returns:
        The deflickered frame, in [0, 1] and of the dtype of `styled`, and the state for the next frame.
    """
    check_flags(sensitive=sensitive)
    now, frame = source.float(), styled.float()
    if memory is None or consistency <= 0:
        return styled, _to_state(now, frame, History.begin(_subsample(now), _to_image(frame)))
    if motion is None:
        motion = estimate_motion(None, now, memory.source)
    flow = FrameMotion(motion.flow, motion.confidence, motion.assumed)
    image, history = advance(
        _to_history(memory), _subsample(now), _to_image(frame), flow, consistency, sensitive
    )
    planes: Any = image
    rgb = torch.cat((transform_channels(torch.cat(planes[:2], 1), YCBCR_TO_RGB).clamp(0, 1), *planes[2:]), 1)
    is_repeat = (now == memory.source).all()
    state = _to_state(now, torch.where(is_repeat, memory.output, rgb), history)
    return state.output.to(styled.dtype), replace(state, mean=torch.where(is_repeat, memory.mean, state.mean))


def _to_image(frame: Tensor) -> tuple[Tensor, ...]:
    """Convert RGB, with any line field as a fourth channel."""
    return _split(transform_channels(frame, RGB_TO_YCBCR)) + _split(frame)[2:]


def _split(planes: Tensor) -> tuple[Tensor, ...]:
    return (planes[:, :1], planes[:, 1:3], *([planes[:, 3:]] if planes.shape[1] > 3 else []))


def _subsample(rgb: Tensor) -> tuple[Tensor, Tensor]:
    luma, chroma = _to_image(rgb)
    return luma, downsample(chroma, 2)


def _to_history(state: DeflickerState) -> History:
    source = source_mean = _subsample(state.source)
    if state.mean_luma is not None and state.mean_chroma is not None:
        source_mean = state.mean_luma, state.mean_chroma
    mean = _split(state.mean)
    return History(
        source, source_mean, mean, state.reference, state.light, state.age, state.contrast, state.grey
    )


def _to_state(source: Tensor, output: Tensor, history: Any) -> DeflickerState:
    fields = history.reference, history.light, history.age, history.contrast, history.grey
    return DeflickerState(source, output, torch.cat(history.mean, 1), *fields, *history.source_mean)
