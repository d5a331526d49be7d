"""In-memory frame types, and all conversions of value range, bit depth and padding."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from types import EllipsisType
from typing import TYPE_CHECKING, Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import LUMA_601
from scenivid.machine.lazy import functional, torch

if TYPE_CHECKING:
    from torch import Tensor

Pixels = NDArray[Any]
"""Integer pixel values: uint8 (0..255) or uint16 (0..65535)."""
PlanarImage = NDArray[np.float32]
"""RGB in [0, 1], [3, H, W]. A model's output may have a fourth plane, the line field."""
Bitmap = NDArray[np.uint8]
"""RGB, [H, W, 3], the layout of image files and OpenCV."""
Depth = type[np.uint8] | type[np.uint16]
"""The dtype of integer pixels, which determines their bit depth."""

# Mean and deviation of R, G and B over ImageNet: many pretrained networks take input normalised by them.
IMAGENET_MEAN = (0.485, 0.456, 0.406)
IMAGENET_STD = (0.229, 0.224, 0.225)


@dataclass(frozen=True, eq=False, repr=False, init=False)
class Clip:
    """Consecutive frames of one video. It accepts tensors or NumPy arrays, and can be read as either.

    The fields are arrays, so `dataclasses.replace` and anything else that reads all fields needs no PyTorch.
    """

    __match_args__ = ("pixels", "pts", "durations", "alpha")

    array: Pixels
    """Full-range RGB, uint8 (0..255) or uint16 (0..65535), [T, 3, H, W], T ≥ 1."""
    pts: tuple[Fraction, ...]
    """Presentation time of each frame, in seconds, exactly as in the container (with its start offset)."""
    durations: tuple[Fraction | None, ...] | None = None
    """Duration of each frame in seconds, where the container states it; same length as `pts`."""
    opacity: Pixels | None = None
    """[T, 1, H, W], in the dtype of `array`; None for opaque frames. The colours are not premultiplied, but
    are black where it is 0, so that hidden colours never become visible."""

    def __init__(
        self,
        pixels: Tensor | Pixels | None = None,
        pts: tuple[Fraction, ...] = (),
        durations: tuple[Fraction | None, ...] | None = None,
        alpha: Tensor | Pixels | EllipsisType | None = ...,
        *,
        array: Pixels | None = None,
        opacity: Pixels | None = None,
    ) -> None:
        """`pixels` and `alpha` take precedence over `array` and `opacity`, which `replace` passes too."""
        if pixels is not None:
            array = _as_array(pixels)
        if alpha is not ...:
            opacity = None if alpha is None else _as_array(alpha)
        if array is None:
            raise TypeError("a Clip needs pixels")
        vars(self).update(array=array, pts=pts, durations=durations, opacity=opacity)
        self.__post_init__()

    def __post_init__(self) -> None:
        if self.array.dtype not in (np.uint8, np.uint16):
            raise TypeError(f"pixels must be uint8 or uint16, got {self.array.dtype}")
        if self.array.ndim != 4 or self.array.shape[1] != 3 or self.array.shape[0] != len(self.pts):
            raise ValueError(f"pixels {self.array.shape} don't fit {len(self.pts)} pts")
        if self.opacity is not None and (
            self.opacity.dtype != self.array.dtype or self.opacity.shape != self.array[:, :1].shape
        ):
            raise ValueError(f"alpha {self.opacity.shape} doesn't fit pixels {self.array.shape}")

    @property
    def pixels(self) -> Tensor:
        """`array` as a tensor on the CPU that shares its memory. It needs PyTorch."""
        return _as_tensor(self.array)

    @property
    def alpha(self) -> Tensor | None:
        """`opacity` as such a tensor."""
        return None if self.opacity is None else _as_tensor(self.opacity)

    def __len__(self) -> int:
        return len(self.pts)

    def part(self, begin: int, end: int) -> Clip:
        """Frames `begin` to `end` − 1, without copying."""
        if (begin, end) == (0, len(self)):
            return self
        return Clip(
            self.array[begin:end],
            self.pts[begin:end],
            None if self.durations is None else self.durations[begin:end],
            None if self.opacity is None else self.opacity[begin:end],
        )


class HasBitDepth:
    """Base class for consumers of clips of a fixed bit depth."""

    depth: Depth

    @property
    def dtype(self) -> torch.dtype:
        """`depth` as a torch dtype."""
        return torch.uint8 if self.depth is np.uint8 else torch.uint16


@dataclass(frozen=True)
class Layout:
    """Colour matrix and range of stored luma and chroma."""

    matrix: str
    """FFmpeg's name: bt709, smpte170m, …"""
    full_range: bool


@dataclass(frozen=True, eq=False)
class StoredClip:
    """Consecutive frames in the format that video files store: 8-bit YCbCr 4:2:0."""

    luma: NDArray[np.uint8]
    """The luma planes, [T, H, W]; H and W are even."""
    chroma: NDArray[np.uint8]
    """Cb and Cr, [T, 2, H/2, W/2]."""
    layout: Layout
    pts: tuple[Fraction, ...]
    durations: tuple[Fraction | None, ...] | None = None

    def __post_init__(self) -> None:
        count, height, width = self.luma.shape
        if self.chroma.shape != (count, 2, height // 2, width // 2) or height % 2 or width % 2:
            raise ValueError(f"chroma {self.chroma.shape} doesn't fit luma {self.luma.shape}")
        if count != len(self.pts):
            raise ValueError(f"{count} frames don't fit {len(self.pts)} pts")

    def __len__(self) -> int:
        return len(self.pts)

    def part(self, begin: int, end: int) -> StoredClip:
        """Frames `begin` to `end` − 1, without copying."""
        durations = None if self.durations is None else self.durations[begin:end]
        return StoredClip(
            self.luma[begin:end], self.chroma[begin:end], self.layout, self.pts[begin:end], durations
        )


@dataclass(frozen=True)
class Padding:
    """Rows and columns added at the bottom and the right."""

    bottom: int
    right: int


def convert_depth(pixels: Pixels, depth: Depth) -> Pixels:
    """Convert pixels to another bit depth, rounding to nearest."""
    if pixels.dtype == depth:
        return pixels
    if depth is np.uint16:
        return pixels.astype(np.uint16) * np.uint16(257)
    return ((pixels.astype(np.uint32) + 128) // 257).astype(np.uint8)


def interleave(planes: Pixels) -> Pixels:
    """Convert planar [C, H, W] to interleaved [H, W, C]."""
    return np.asarray(cv2.merge([*planes]))


def to_float(pixels: Tensor) -> Tensor:
    """Convert integer pixels to float32 in [0, 1], with the same shape and device."""
    return pixels.to(torch.float32) / _max_value(pixels.dtype)


def to_pixels(image: Tensor, dtype: torch.dtype | None = None) -> Tensor:
    """Clamp floats to [0, 1] and round them to pixels of `dtype`: torch.uint8 (default) or torch.uint16."""
    dtype = dtype or torch.uint8
    scaled = image.float().clamp(0, 1).mul(_max_value(dtype)).round_()
    if dtype is torch.uint16:  # torch converts float to uint16 only through int32 on some devices
        return scaled.to(torch.int32).to(torch.uint16)
    return scaled.to(dtype)


def to_signed(image: Tensor) -> Tensor:
    """Map [0, 1] to [-1, 1]."""
    return image * 2 - 1


def from_signed(image: Tensor) -> Tensor:
    """Map [-1, 1] to [0, 1]."""
    return (image + 1) / 2


def luma(image: Tensor) -> Tensor:
    """Rec. 601 luma of RGB, [N, 1, H, W]."""
    red, green, blue = image.unbind(dim=1)
    return (LUMA_601[0] * red + LUMA_601[1] * green + LUMA_601[2] * blue)[:, None]


def pad(image: Tensor, multiple: int) -> tuple[Tensor, Padding]:
    """Extend [N, C, H, W] at the bottom and right until H and W divide by `multiple`.

    Reflects where the image is large enough, replicates where it is not.
    """
    height, width = image.shape[-2:]
    padding = Padding(bottom=-height % multiple, right=-width % multiple)
    if not (padding.bottom or padding.right):
        return image, padding
    mode = "reflect" if padding.bottom < height and padding.right < width else "replicate"
    return functional.pad(image, (0, padding.right, 0, padding.bottom), mode=mode), padding


def pad_planes(planes: PlanarImage, multiple: int) -> PlanarImage:
    """Like `pad`, for a NumPy array of [C, H, W]."""
    _, height, width = planes.shape
    bottom, right = -height % multiple, -width % multiple
    if not (bottom or right):
        return planes
    mode: Any = "reflect" if bottom < height and right < width else "edge"
    return np.pad(planes, ((0, 0), (0, bottom), (0, right)), mode)


def unpad(image: Tensor, padding: Padding) -> Tensor:
    height, width = image.shape[-2:]
    return image[..., : height - padding.bottom, : width - padding.right]


def _as_array(pixels: Tensor | Pixels) -> Pixels:
    return pixels if isinstance(pixels, np.ndarray) else pixels.numpy()


def _as_tensor(array: Pixels) -> Tensor:
    return torch.from_numpy(array if array.flags.writeable else array.copy())


def _max_value(dtype: torch.dtype) -> float:
    return 255.0 if dtype is torch.uint8 else 65535.0
