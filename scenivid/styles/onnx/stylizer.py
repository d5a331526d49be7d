"""Runs an ONNX network as a stylizer, converting layout, value range, channel order and size.

The receptive field is unknown, so tiles are cross-faded over 64 pixels, which is close but not exact. For a
network of fixed size, frames are scaled to fit and padded, and the result is scaled back. With a tile size,
it gets tiles of its own size instead; that keeps detail, but normalisation layers then see each tile alone.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from numpy.typing import NDArray
from torch import Tensor

from scenivid.errors import CheckpointError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.pixels import pad, unpad
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer
from scenivid.styles.onnx.options import RANGES, OnnxOptions
from scenivid.styles.onnx.session import check_output_size, run_session
from scenivid.styles.tiling import check_tile, round_up, run_blended

InputSize = tuple[int | None, int | None]
"""The height and width of a network's input; None for a dynamic axis."""
_OVERLAP = 64
"""Pixels over which neighbouring tiles are cross-faded. More hides seams better, but repeats more work."""


@dataclass(eq=False)
class OnnxStylizer(Stylizer):
    """A stateless image-to-image ONNX network."""

    card: ModelCard
    session: Any
    options: OnnxOptions
    """Format of its input and output, with every "auto" resolved."""
    size: InputSize
    dynamic_batch: bool
    """Whether it takes any number of frames at once."""
    dtype: Any
    """The NumPy dtype of its input."""
    lines: bool = False
    """Whether a fourth channel of its output is an outline map."""
    bytes_per_pixel: float = 2500.0

    def __post_init__(self) -> None:
        self.multiple, self.paint_size = self.options.multiple, self.card.paint
        if self.lines:
            self.ink = DEFAULT_INK if self.card.ink is None else self.card.ink

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        if tile is not None:
            check_tile(tile)
        step = len(image) if self.dynamic_batch and image.device.type == "cuda" else 1
        styled = [self._stylize(part, tile) for part in torch.split(image.float(), step)]
        return torch.cat(styled), None

    def _stylize(self, image: Tensor, tile: int | None) -> Tensor:
        height, width = image.shape[-2:]

        if tile is not None:
            window = self._input_size(tile, tile)
            if height > window[0] or width > window[1]:
                padded = _pad_to(image, max(height, window[0]), max(width, window[1]))
                overlap = min(_OVERLAP, min(window) // 4)
                return run_blended(self._run, padded, *window, overlap)[..., :height, :width]
        if self.size == (None, None):
            padded, padding = pad(image, self.multiple)
            return unpad(self._run(padded), padding)
        return self._run_fixed_size(image)

    def _run_fixed_size(self, image: Tensor) -> Tensor:
        """Run a network of fixed size: scale the frames to fit, pad them, and scale the result back."""
        height, width = image.shape[-2:]
        scale = min((self.size[0] or float("inf")) / height, (self.size[1] or float("inf")) / width)
        inner = max(round(height * scale), 1), max(round(width * scale), 1)

        styled = self._run(_pad_to(_resize(image, *inner), *self._input_size(*inner)))
        return _resize(styled[..., : inner[0], : inner[1]], height, width).clamp(0, 1)

    def _input_size(self, height: int, width: int) -> tuple[int, int]:
        """Return the network's fixed input size; on a dynamic axis, the given side rounded up."""
        return self.size[0] or round_up(height, self.multiple), self.size[1] or round_up(width, self.multiple)

    def _run(self, image: Tensor) -> Tensor:
        """Stylize [N, 3, H, W] in [0, 1], whose size the network must accept."""
        array = encode(image, self.options, self.dtype)
        output = run_session(self.session, array, self.card.name)
        check_output_size(output_size(output, self.options), image.shape[-2], image.shape[-1], self.card.name)
        styled = decode(output, self.options, self.card.name).to(image.device)
        if styled.shape[-2:] != image.shape[-2:]:  # the network upscales, or crops a few rows
            styled = _resize(styled, *image.shape[-2:])
        return styled.clamp(0, 1)


def encode(image: Tensor, options: OnnxOptions, dtype: Any) -> NDArray[Any]:
    """Convert images in [0, 1], [N, 3, H, W], to the network's input format."""
    scale, offset = RANGES.get(options.value_range, RANGES["unit"])
    if options.channels == "bgr":
        image = image.flip(1)
    if options.layout == "nhwc":
        image = image.permute(0, 2, 3, 1)
    array = (image.float() * scale + offset).cpu().numpy()
    return np.ascontiguousarray(array.round() if dtype is np.uint8 else array, dtype=dtype)


def decode(output: NDArray[Any], options: OnnxOptions, name: str) -> Tensor:
    """Convert a network's output to images, [N, 3 or 4, H, W]; the fourth channel is an outline map.

    Raises:
        CheckpointError: the output isn't a batch of images.
    """
    scale, offset = RANGES.get(options.value_range, RANGES["unit"])
    axis = 3 if options.layout == "nhwc" else 1
    if output.ndim != 4 or output.shape[axis] not in (3, 4):
        raise CheckpointError(f"{name} is not an image-to-image network: it returns {list(output.shape)}")
    image = torch.from_numpy(np.asarray(output, dtype=np.float32))
    if options.layout == "nhwc":
        image = image.permute(0, 3, 1, 2)
    colours, lines = (image[:, :3] - offset) / scale, image[:, 3:]
    return torch.cat([colours.flip(1) if options.channels == "bgr" else colours, lines], 1)


def output_size(output: NDArray[Any], options: OnnxOptions) -> tuple[int, ...]:
    """Height and width of a network's output."""
    if output.ndim != 4:
        return (1, 1)  # `decode` reports the error
    return output.shape[1:3] if options.layout == "nhwc" else output.shape[2:4]


def _pad_to(image: Tensor, height: int, width: int) -> Tensor:
    return F.pad(image, (0, width - image.shape[-1], 0, height - image.shape[-2]), mode="replicate")


def _resize(image: Tensor, height: int, width: int) -> Tensor:
    return F.interpolate(image, (height, width), mode="bicubic", align_corners=False, antialias=True)
