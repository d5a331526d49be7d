"""Runs an ONNX network as a stylizer, converting layout, value range, channel order and size.

The receptive field is unknown, so tiles are cross-faded over 64 pixels, which is close but not exact. A
network of fixed size gets tiles of that size. That keeps detail, but normalisation layers then see each tile
alone; with `--tile none`, frames are scaled to fit instead, and the result is scaled back.
"""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy
from dataclasses import dataclass
from importlib.util import find_spec
from typing import Any, Literal

import numpy as np

from scenivid.imaging.ink import DEFAULT_INK
from scenivid.machine.cores import Threads
from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import StyleState, Stylizer
from scenivid.styles.onnx.arrays import Images, channels_first, decode, encode, resize
from scenivid.styles.onnx.geometry import Geometry
from scenivid.styles.onnx.openvino_session import PROVIDER
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.styles.onnx.session import check_output_size, run_session
from scenivid.styles.tiling import MIN_TILE, check_tile, run_blended

_OVERLAP = 64
"""Pixels over which neighbouring tiles are cross-faded. More hides seams better, but repeats more work."""


@dataclass(eq=False)
class OnnxStylizer(Stylizer):
    """A stateless image-to-image ONNX network."""

    card: ModelCard
    session: Any
    options: OnnxOptions
    """Format of its input and output, with every "auto" resolved."""
    geometry: Geometry
    dynamic_batch: bool
    """Whether it takes any number of frames at once."""
    dtype: Any
    """The NumPy dtype of its input."""
    grey: bool = False
    """Whether its input has one channel."""
    lines: bool = False
    """Whether a fourth channel of its output is an outline map."""
    bytes_per_pixel: float = 2500.0
    tile: int | None = None
    """The tile size, unless `translate` is given one."""

    def __post_init__(self) -> None:
        self.multiple = self.geometry.multiple
        self.paint_size = self.card.inference_size
        if fixed := [side for side in self.geometry.size if side]:
            self.tile = self.native_tile = max(*fixed, MIN_TILE)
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
        sized = copy(self)
        sized.tile = tile
        # With ONNX Runtime, a tiled run that asks for an engine reports "torch", which resuming compares.
        in_torch = engine != "auto" if tile else engine == "openvino"
        in_onnxruntime = PROVIDER not in self.session.get_providers()
        if str(device) != "cpu" or (in_torch and in_onnxruntime and find_spec("torch")):
            return Stylizer.for_size(sized, size, threads, tile, device, engine)
        return sized

    def paint(self, rgb: PlanarImage, cut: bool, state: StyleState | None) -> tuple[PlanarImage, None]:
        return np.ascontiguousarray(self._stylize(rgb[None], self.tile)[0]), None

    def translate(
        self, image: torch.Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[torch.Tensor, None]:
        calls = 1 if self.dynamic_batch and image.device.type == "cuda" else len(image)
        parts = np.split(image.float().cpu().numpy(), calls)
        styled = [self._stylize(part, tile or self.tile) for part in parts]
        return torch.from_numpy(np.concatenate(styled)).to(image.device), None

    def _stylize(self, image: Images, tile: int | None) -> Images:
        height, width = image.shape[-2:]
        border = self.geometry.border
        if tile is not None:
            check_tile(tile)
            window = self._output_size(tile, tile)
            if height > window[0] or width > window[1]:
                padded = border.pad(_pad_to(image, max(height, window[0]), max(width, window[1])))
                overlap = min(_OVERLAP, min(window) // 4)
                return run_blended(self._run, padded, *window, overlap, border.lost)[..., :height, :width]
        if self.native_tile is not None:
            return self._run_scaled(image)
        padded = border.pad(_pad_to(image, *self._output_size(height, width), "reflect"))
        return self._run(padded)[..., :height, :width]

    def _run_scaled(self, image: Images) -> Images:
        """Run a network of fixed size: scale the frames to fit, pad them, and scale the result back."""
        sides = image.shape[-2:]
        room = self._output_size(*sides)
        scale = min(room[axis] / sides[axis] for axis in (0, 1) if self.geometry.size[axis])
        height, width = (max(round(side * scale), 1) for side in sides)
        padded = _pad_to(resize(image, height, width), *self._output_size(height, width))
        styled = self._run(self.geometry.border.pad(padded))
        return resize(styled[..., :height, :width], *sides).clip(0, 1)

    def _output_size(self, height: int, width: int) -> tuple[int, int]:
        """The size that one call returns; on a dynamic axis, it is at least the given side."""
        rows, columns = self.geometry.border.lost
        height, width = self.geometry.input_size(height + rows, width + columns)
        return height - rows, width - columns

    def _run(self, image: Images) -> Images:
        """Stylize [N, 3, H, W] in [0, 1], whose size the network must accept. The result lacks the border."""
        name = self.card.name
        height, width = image.shape[-2:]
        array = encode(image, self.options, self.dtype, self.grey)
        output = channels_first(run_session(self.session, array, name), self.options.layout, name)
        check_output_size(output.shape[2:], height, width, name)
        return self.geometry.border.align(decode(output, self.options), height, width).clip(0, 1)


def _pad_to(image: Images, height: int, width: int, mode: Literal["edge", "reflect"] = "edge") -> Images:
    return np.pad(image, ((0, 0), (0, 0), (0, height - image.shape[2]), (0, width - image.shape[3])), mode)
