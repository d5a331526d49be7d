"""Runs an ONNX network as a stylizer, converting layout, value range, channel order and size.

The receptive field is unknown, so tiles are cross-faded over 64 pixels, which is close but not exact. For a
network of fixed size, frames are scaled to fit and padded, and the result is scaled back. With a tile size,
it gets tiles of its own size instead; that keeps detail, but normalisation layers then see each tile alone.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Any

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from scenivid.errors import CheckpointError
from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine.cores import Threads
from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage, pad_planes
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer
from scenivid.styles.onnx.openvino_session import PROVIDER
from scenivid.styles.onnx.options import RANGES, OnnxOptions
from scenivid.styles.onnx.session import check_output_size, run_session
from scenivid.styles.tiling import check_tile, round_up, run_blended

Images = NDArray[Any]
"""float32, [N, C, H, W]."""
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
    tile: int | None = None
    """The tile size of `paint`."""

    def __post_init__(self) -> None:
        self.multiple, self.paint_size = self.options.multiple, self.card.paint
        if self.lines:
            self.ink = DEFAULT_INK if self.card.ink is None else self.card.ink

    def for_size(
        self,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None = None,
        device: torch.device | str = "cpu",
        engine: str = "auto",
    ) -> Stylizer:
        # With ONNX Runtime, a tiled run reports the engine "torch", which resuming compares.
        in_torch = (tile or engine == "openvino") and PROVIDER not in self.session.get_providers()
        if str(device) != "cpu" or (in_torch and find_spec("torch")):
            return super().for_size(size, threads, tile, device, engine)
        sized = copy(self)
        sized.tile = tile
        return sized

    def paint(self, rgb: PlanarImage, cut: bool, state: StyleState | None) -> tuple[PlanarImage, None]:
        return np.ascontiguousarray(self._stylize(rgb[None], self.tile)[0]), None

    def translate(
        self, image: torch.Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[torch.Tensor, None]:
        calls = 1 if self.dynamic_batch and image.device.type == "cuda" else len(image)
        styled = [self._stylize(part, tile) for part in np.split(image.float().cpu().numpy(), calls)]
        return torch.from_numpy(np.concatenate(styled)).to(image.device), None

    def _stylize(self, image: Images, tile: int | None) -> Images:
        height, width = image.shape[-2:]

        if tile is not None:
            check_tile(tile)
            window = self._input_size(tile, tile)
            if height > window[0] or width > window[1]:
                padded = _pad_to(image, max(height, window[0]), max(width, window[1]))
                overlap = min(_OVERLAP, min(window) // 4)
                return run_blended(self._run, padded, *window, overlap)[..., :height, :width]
        if self.size == (None, None):
            padded = np.stack([pad_planes(planes, self.multiple) for planes in image])
            return self._run(padded)[..., :height, :width]
        return self._run_fixed_size(image)

    def _run_fixed_size(self, image: Images) -> Images:
        """Run a network of fixed size: scale the frames to fit, pad them, and scale the result back."""
        height, width = image.shape[-2:]
        scale = min((self.size[0] or float("inf")) / height, (self.size[1] or float("inf")) / width)
        inner = max(round(height * scale), 1), max(round(width * scale), 1)

        styled = self._run(_pad_to(resize(image, *inner), *self._input_size(*inner)))
        return resize(styled[..., : inner[0], : inner[1]], height, width).clip(0, 1)

    def _input_size(self, height: int, width: int) -> tuple[int, int]:
        """Return the network's fixed input size; on a dynamic axis, the given side rounded up."""
        return self.size[0] or round_up(height, self.multiple), self.size[1] or round_up(width, self.multiple)

    def _run(self, image: Images) -> Images:
        """Stylize [N, 3, H, W] in [0, 1], whose size the network must accept."""
        array = encode(image, self.options, self.dtype)
        output = run_session(self.session, array, self.card.name)
        check_output_size(output_size(output, self.options), image.shape[-2], image.shape[-1], self.card.name)
        styled = decode(output, self.options, self.card.name)
        if styled.shape[-2:] != image.shape[-2:]:  # the network upscales, or crops a few rows
            styled = resize(styled, *image.shape[-2:])
        return styled.clip(0, 1)


def encode(image: Images, options: OnnxOptions, dtype: Any) -> NDArray[Any]:
    """Convert images in [0, 1], [N, 3, H, W], to the network's input format."""
    scale, offset = RANGES.get(options.value_range, RANGES["unit"])
    if options.channels == "bgr":
        image = image[:, ::-1]
    if options.layout == "nhwc":
        image = image.transpose(0, 2, 3, 1)
    array = image * scale + offset
    return np.ascontiguousarray(array.round() if dtype is np.uint8 else array, dtype=dtype)


def decode(output: NDArray[Any], options: OnnxOptions, name: str) -> Images:
    """Convert a network's output to images, [N, 3 or 4, H, W]; the fourth channel is an outline map.

    Raises:
        CheckpointError: the output isn't a batch of images.
    """
    scale, offset = RANGES.get(options.value_range, RANGES["unit"])
    axis = 3 if options.layout == "nhwc" else 1
    if output.ndim != 4 or output.shape[axis] not in (3, 4) or not output.size:
        raise CheckpointError(f"{name} is not an image-to-image network: it returns {list(output.shape)}")
    image = np.asarray(output, dtype=np.float32)
    if options.layout == "nhwc":
        image = image.transpose(0, 3, 1, 2)
    colours, lines = (image[:, :3] - offset) / scale, image[:, 3:]
    return np.concatenate([colours[:, ::-1] if options.channels == "bgr" else colours, lines], 1)


def output_size(output: NDArray[Any], options: OnnxOptions) -> tuple[int, ...]:
    """Height and width of a network's output."""
    if output.ndim != 4:
        return (1, 1)  # `decode` reports the error
    return output.shape[1:3] if options.layout == "nhwc" else output.shape[2:4]


def resize(image: Images, height: int, width: int) -> Images:
    """Resize with an antialiased bicubic filter."""
    planes = map(Image.fromarray, image.reshape(-1, *image.shape[2:]))
    resized = [np.asarray(plane.resize((width, height), Image.Resampling.BICUBIC)) for plane in planes]
    return np.reshape(resized, (*image.shape[:2], height, width))


def _pad_to(image: Images, height: int, width: int) -> Images:
    return np.pad(image, ((0, 0), (0, 0), (0, height - image.shape[2]), (0, width - image.shape[3])), "edge")
