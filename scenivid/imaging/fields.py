"""Filters that accept both NumPy arrays, [C, h, w], and tensors, [N, C, h, w], so callers are written once.

Borders are replicated.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import cache, lru_cache
from typing import Any, Concatenate, ParamSpec, Protocol, TypeAlias, TypeVar

import cv2
import numpy as np

from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.resampling import resize, resize_bilinear
from scenivid.imaging.tensors import resize_area, sample_border, sampling_grid
from scenivid.machine.lazy import torch


class Field(Protocol):
    """An image of floats: a NumPy array, [C, h, w], or a batch of them as a tensor, [N, C, h, w]."""

    @property
    def shape(self) -> tuple[int, ...]: ...
    def clip(self, low: Any, high: Any, /) -> Field: ...
    def __getitem__(self, index: Any, /) -> Field: ...
    def __add__(self, other: Any, /) -> Field: ...
    def __radd__(self, other: Any, /) -> Field: ...
    def __sub__(self, other: Any, /) -> Field: ...
    def __rsub__(self, other: Any, /) -> Field: ...
    def __mul__(self, other: Any, /) -> Field: ...
    def __rmul__(self, other: Any, /) -> Field: ...
    def __truediv__(self, other: Any, /) -> Field: ...
    def __rtruediv__(self, other: Any, /) -> Field: ...
    def __neg__(self) -> Field: ...
    def __abs__(self) -> Field: ...


Value: TypeAlias = Field | float
_Field = TypeVar("_Field", bound=Field)
_Rest = ParamSpec("_Rest")


def keeps_type(
    function: Callable[Concatenate[Any, _Rest], Any],
) -> Callable[Concatenate[_Field, _Rest], _Field]:
    """Tell the type checker that a function with a branch for each library returns the kind that it takes."""
    return function


@keeps_type
def join(x: Any, *others: Any) -> Any:
    """Concatenate the channels."""
    return np.concatenate((x, *others)) if isinstance(x, np.ndarray) else torch.cat((x, *others), 1)


def split(x: Field) -> list[Field]:
    """Split into images of one channel."""
    return [x[..., index : index + 1, :, :] for index in range(int(x.shape[-3]))]


def is_blank(x: Any) -> bool:
    """Whether an array is 0 everywhere. A tensor never counts as that, since the host would wait for it."""
    return isinstance(x, np.ndarray) and not x.any()


@keeps_type
def image_mean(x: Any) -> Any:
    """The mean of each channel, keeping all axes."""
    if isinstance(x, np.ndarray):
        return np.array([[[cv2.mean(plane)[0]]] for plane in x], np.float32)
    return x.mean((-2, -1), keepdim=True)


@keeps_type
def mix_channels(x: Any, weights: tuple[float, float, float], bias: float) -> Any:
    """The weighted sum of three channels plus `bias`, keeping the channel axis."""
    if isinstance(x, np.ndarray):
        total = cv2.addWeighted(x[0], weights[0], x[1], weights[1], bias)
        return cv2.scaleAdd(x[2], weights[2], total, total)[None]
    return sum((weight * x[:, index : index + 1] for index, weight in enumerate(weights)), bias)


def transform_channels(x: _Field, matrix: Plane) -> _Field:
    """Multiply the first three channels by a matrix, [3, 3]."""
    return join(*(mix_channels(x, tuple(row), 0.0) for row in matrix.tolist()))


@keeps_type
def sum_channels(x: Any) -> Any:
    """Sum the channels, keeping the channel axis."""
    return x.sum(-3)[..., None, :, :]


@keeps_type
def zero_border(x: Any, margin: int) -> Any:
    """Set the outermost `margin` rows and columns to zero."""
    middle = x[..., margin:-margin, margin:-margin]
    if isinstance(x, np.ndarray):
        return np.pad(middle, ((0, 0), (margin, margin), (margin, margin)))
    return torch.nn.functional.pad(middle, [margin] * 4)


@keeps_type
def rescale(x: Any, factor: float) -> Any:
    """Resize bilinearly by `factor`; at 0.5 that is a 2×2 average."""
    if isinstance(x, np.ndarray):
        return resize_bilinear(x, (int(factor * x.shape[1]), int(factor * x.shape[2])))
    return torch.nn.functional.interpolate(x, scale_factor=factor, mode="bilinear", align_corners=False)


@keeps_type
def resize_to(x: Any, size: Sequence[int]) -> Any:
    """Resize bilinearly to a height and width."""
    if isinstance(x, np.ndarray):
        return x if x.shape[1:] == tuple(size) else resize_bilinear(x, (size[0], size[1]))
    if x.shape[2:] == tuple(size):
        return x
    return torch.nn.functional.interpolate(x, tuple(size), mode="bilinear", align_corners=False)


@keeps_type
def resample(x: Any, size: Sequence[int]) -> Any:
    """As `resize_to`, but it averages areas where that would alias."""
    if x.shape[-2:] == tuple(size) or x.shape[-1] < size[1]:
        return resize_to(x, size)
    if isinstance(x, np.ndarray):
        return np.array([resize(plane, tuple(size)) for plane in x])
    return resize_area(x, size)


def average_areas(x: Any, size: Sequence[int]) -> Any:
    """Shrink with exact area weights. `resample` aliases an array that shrinks along one axis only."""
    if isinstance(x, np.ndarray):
        return np.array([cv.resize(plane, (size[1], size[0]), interpolation=cv2.INTER_AREA) for plane in x])
    return resize_area(x, size)


def downsample(x: _Field, factor: int) -> _Field:
    """`resample` by a whole factor. Sides are rounded up."""
    return resample(x, [-(-side // factor) for side in x.shape[-2:]])


@keeps_type
def max_pool(x: Any, side: int) -> Any:
    """The maximum of one channel in blocks of `side` pixels a side. Sides are rounded up."""
    if isinstance(x, np.ndarray):
        return cv2.dilate(x[0], np.ones((side, side), np.uint8), anchor=(0, 0))[None, ::side, ::side]
    return torch.nn.functional.max_pool2d(x, side, ceil_mode=True)


@keeps_type
def image_quantile(x: Any, share: float) -> Any:
    """The value that this share of the pixels of one channel doesn't exceed, keeping all axes."""
    rank = max(int(share * x.shape[-2] * x.shape[-1]), 1)
    if isinstance(x, np.ndarray):
        return np.partition(x, rank - 1, None)[rank - 1].reshape(1, 1, 1)
    return x.flatten(1).kthvalue(rank, 1).values.view(-1, 1, 1, 1)


@keeps_type
def resize_cubic(x: Any, size: Sequence[int]) -> Any:
    """Resize one channel bicubically to a height and width."""
    if x.shape[-2:] == tuple(size):
        return x
    if isinstance(x, np.ndarray):
        return cv.resize(x[0], (size[1], size[0]), interpolation=cv2.INTER_CUBIC)[None]
    return torch.nn.functional.interpolate(x, tuple(size), mode="bicubic", align_corners=False)


def shrink(x: _Field, halvings: int = 1) -> _Field:
    """Halve the resolution several times. Odd sides are rounded up."""
    for _ in range(halvings):
        x = resize_to(x, [(side + 1) // 2 for side in x.shape[-2:]])
    return x


def coarse_blur(x: _Field, sigma: float) -> _Field:
    """Blur with a wide Gaussian. The result has a lower resolution, at which `sigma` is about two pixels."""
    halvings = max(int(np.log2(sigma / 1.4)), 0)
    return gaussian_filter(shrink(x, halvings), sigma / 2**halvings)


def average_pool(x: _Field, side: int) -> _Field:
    """Average blocks of `side` pixels a side; `side` is a power of two that divides the height and width."""
    return x if side == 1 else average_pool(rescale(x, 0.5), side // 2)


def box_filter(x: _Field, side: int) -> _Field:
    """Average the square around each pixel; `side` is odd."""
    return separable_filter(x, [1 / side] * side, [1 / side] * side)


def gaussian_filter(x: _Field, sigma: float, tail: float = 2.5) -> _Field:
    """Blur with a Gaussian that is truncated at `tail` times `sigma`."""
    taps = _gaussian_taps(sigma, tail)
    return separable_filter(x, taps, taps)


@lru_cache
def _gaussian_taps(sigma: float, tail: float) -> tuple[float, ...]:
    return tuple(cv2.getGaussianKernel(2 * round(tail * sigma) + 1, sigma).ravel().tolist())


@keeps_type
def dilate(x: Any, side: int) -> Any:
    """The maximum of one channel in the square around each pixel; `side` is odd."""
    if isinstance(x, np.ndarray):
        return cv2.dilate(x[0], np.ones((side, side), np.uint8))[None]
    pool = torch.nn.functional.max_pool2d
    return pool(pool(x, (side, 1), 1, (side // 2, 0)), (1, side), 1, (0, side // 2))


@keeps_type
def erode(x: Any, side: int) -> Any:
    """The minimum, as `dilate`."""
    if isinstance(x, np.ndarray):
        return cv2.erode(x[0], np.ones((side, side), np.uint8))[None]
    return -dilate(-x, side)


@keeps_type
def sample_at_offsets(image: Any, offset: Any) -> Any:
    """Resize a tensor to the size of `offset`, [N, 2, H, W], displacing each sample by its (x, y) pixels."""
    return sample_border(image, sampling_grid(offset))


@keeps_type
def separable_filter(x: Any, horizontal: Sequence[float], vertical: Sequence[float]) -> Any:
    """Correlate each channel with an odd number of taps along each axis."""
    if isinstance(x, np.ndarray):
        result, kernels = np.empty_like(x), (np.array(horizontal, np.float32), np.array(vertical, np.float32))
        for plane, output in zip(x, result, strict=True):
            cv2.sepFilter2D(plane, -1, *kernels, output, borderType=cv2.BORDER_REPLICATE)
        return result
    F, channels = torch.nn.functional, int(x.shape[1])
    x = F.pad(x, [len(horizontal) // 2] * 2 + [len(vertical) // 2] * 2, mode="replicate")
    place = x.dtype, x.device, torch.cuda.current_stream(x.device) if x.is_cuda else None
    x = F.conv2d(x, _kernel(tuple(horizontal), channels, *place), groups=channels)
    return F.conv2d(x, _kernel(tuple(vertical), channels, *place).transpose(2, 3), groups=channels)


@cache
def _kernel(taps: tuple[float, ...], channels: int, dtype: Any, device: Any, _stream: Any) -> Any:
    """A row of taps for each channel, [C, 1, 1, taps]. Cached for each CUDA stream, as a copy waits."""
    with torch.inference_mode(False):  # training may be the next to use it
        return torch.tensor([[[taps]]] * channels, dtype=dtype, device=device)
