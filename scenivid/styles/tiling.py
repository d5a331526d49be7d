"""Tiled inference for large frames: exact if the receptive field is known, and cross-faded otherwise."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, TypeVar

import numpy as np
from numpy.typing import NDArray

from scenivid.errors import ConfigError
from scenivid.machine.devices import available_memory, free_memory
from scenivid.machine.lazy import torch

if TYPE_CHECKING:
    from torch import Tensor

Image = TypeVar("Image", "Tensor", NDArray[Any])
MIN_TILE = 64
"""Minimum side of a tile, in pixels: smaller ones would be mostly margin."""
_SIZES = (2048, 1536, 1024, 768, 512, 384, 256)
"""Sides of tiles, in pixels, from which `auto_tile` chooses the largest that fits."""
MEMORY_FRACTION = 0.5
"""Fraction of the free memory that `--tile auto` and `--batch auto` plan to use."""

Run = Callable[["Tensor"], "Tensor"]
"""A network that maps [N, 3, H, W] to [N, C, H, W]."""


@dataclass(frozen=True)
class TileBox:
    """Rows top ≤ y < bottom and columns left ≤ x < right."""

    top: int
    bottom: int
    left: int
    right: int

    @property
    def shape(self) -> tuple[int, int]:
        return self.bottom - self.top, self.right - self.left

    def crop(self, image: Image) -> Image:
        """Crop this box from [..., H, W], as a view."""
        return image[..., self.top : self.bottom, self.left : self.right]

    def expand(self, margin: int, height: int, width: int) -> TileBox:
        """This box with a margin on every side, cut off at the frame's edges."""
        return TileBox(
            max(self.top - margin, 0),
            min(self.bottom + margin, height),
            max(self.left - margin, 0),
            min(self.right + margin, width),
        )

    def relative_to(self, outer: TileBox) -> TileBox:
        """This box in the coordinates of a box around it."""
        top, left = self.top - outer.top, self.left - outer.left
        return TileBox(top, top + self.shape[0], left, left + self.shape[1])


def boxes(height: int, width: int, tile: int) -> Iterator[TileBox]:
    """Disjoint boxes of at most `tile` pixels a side that cover the frame, row by row."""
    for top in range(0, height, tile):
        for left in range(0, width, tile):
            yield TileBox(top, min(top + tile, height), left, min(left + tile, width))


def windows(
    height: int, width: int, tile: int, margin: int, multiple: int, min_width: int
) -> Iterator[tuple[TileBox, TileBox]]:
    """Yield disjoint boxes that cover the frame, row by row, each with the window to run the network on.

    All windows have the same shape, and include a margin around their box except at the frame's edges.

    Args:
        height, width, margin, min_width: multiples of `multiple`.
        tile: side of a box in pixels, at least 64. Boxes at the frame's edges are larger by the margin saved.
        multiple: the sides of all windows and boxes are multiples of this.
        min_width: minimum width of a window, unless the frame is narrower.
    """
    check_tile(tile)
    tile = round_up(tile, multiple)
    for (top, bottom), (highest, lowest) in _intervals(height, tile, margin, multiple, 0):
        for (left, right), (first, last) in _intervals(width, tile, margin, multiple, min_width):
            yield TileBox(top, bottom, left, right), TileBox(highest, lowest, first, last)


def run_tiled(run: Run, image: Tensor, tile: int, radius: int, multiple: int) -> Tensor:
    """Run a network tile by tile with the same result as on the whole frame.

    Each tile is computed with a margin of at least `radius`, aligned to `multiple`, and the margin is thrown
    away; at the frame's own edges there is no margin, so the network pads as it would without tiles.

    Args:
        run: A network in which an output pixel depends on input pixels within `radius` only.
        image: [N, C, H, W], H and W multiples of `multiple`.
        tile: Side of a tile in pixels, margin not counted; rounded up to `multiple`.
    """
    check_tile(tile)
    height, width = image.shape[-2:]
    tile, margin = round_up(tile, multiple), round_up(radius, multiple)
    result: Tensor | None = None
    for box in boxes(height, width, tile):
        window = box.expand(margin, height, width)
        part = run(window.crop(image))
        if result is None:
            result = part.new_empty((part.shape[0], part.shape[1], height, width))
        box.crop(result).copy_(box.relative_to(window).crop(part))
    assert result is not None, "a frame has at least one pixel"
    return result


def run_blended(
    run: Callable[[NDArray[Any]], NDArray[Any]],
    image: NDArray[Any],
    height: int,
    width: int,
    overlap: int,
    lost: tuple[int, int] = (0, 0),
) -> NDArray[Any]:
    """Run a network with an unknown receptive field on height × width windows, cross-faded over `overlap` px.

    Approximate: a network that normalises over its input sees each window as an image of its own.

    Args:
        image: [N, C, H, W] with at least the size of one window and `lost`.
        lost: Rows and columns by which the network's output is smaller than its input; the result is too.
    """
    total = None
    weights = np.zeros((image.shape[-2] - lost[0], image.shape[-1] - lost[1]), np.float32)
    fade = np.outer(_ramp(height, overlap), _ramp(width, overlap))
    for top in _starts(weights.shape[0], height, overlap):
        for left in _starts(weights.shape[1], width, overlap):
            box = TileBox(top, top + height, left, left + width)
            part = run(image[..., top : box.bottom + lost[0], left : box.right + lost[1]])
            if total is None:
                total = np.zeros((*part.shape[:2], *weights.shape), np.float32)
            box.crop(total)[:] += part * fade
            box.crop(weights)[:] += fade
    assert total is not None, "a frame has at least one pixel"
    return total / weights


def auto_tile(
    height: int, width: int, batch: int, bytes_per_pixel: float, device: torch.device | None
) -> int | None:
    """The largest tile with which a network fits half of the free memory; None if the whole frame does.

    Args:
        batch: Number of frames stylized at once.
        bytes_per_pixel: Peak working memory of the network for each pixel of a frame.
        device: None for the CPU.
    """
    on_cpu = device is None or device.type == "cpu"
    budget = (available_memory() if device is None else free_memory(device)) * MEMORY_FRACTION
    if on_cpu:  # a CPU stylizes one frame at a time
        batch = 1
    if height * width * batch * bytes_per_pixel <= budget:
        return None
    fitting = [size for size in _SIZES if size * size * batch * bytes_per_pixel <= budget]
    return fitting[0] if fitting else _SIZES[-1]


def smaller_tiles(side: int) -> list[int]:
    """The sides below `side` from which `auto_tile` chooses, from the largest."""
    return [size for size in _SIZES if size < side]


def check_tile(tile: int) -> None:
    """Raise a ConfigError for a tile smaller than `MIN_TILE`."""
    if tile < MIN_TILE:
        raise ConfigError(f"a tile must be at least {MIN_TILE} pixels, got {tile}")


def _intervals(
    length: int, tile: int, margin: int, multiple: int, min_width: int
) -> Iterator[tuple[tuple[int, int], tuple[int, int]]]:
    """Divide one axis into tiles, and yield the (start, end) of each tile and of its window."""
    inner = length - 2 * margin
    count = max(-(-inner // tile), 1)
    window = min(max(round_up(-(-inner // count), multiple) + 2 * margin, min_width), length)
    begin = 0
    while begin < length:
        first = min(max(begin - margin, 0), length - window)
        end = length if first + window == length else first + window - margin
        yield (begin, end), (first, first + window)
        begin = end


def round_up(value: int, multiple: int) -> int:
    return -(-value // multiple) * multiple


def _starts(length: int, window: int, overlap: int) -> list[int]:
    """Evenly spaced window positions from edge to edge; neighbours overlap by at least `overlap`."""
    step = max(window - overlap, 1)
    count = -(-(length - window) // step) + 1
    return [round(index * (length - window) / max(count - 1, 1)) for index in range(count)]


def _ramp(length: int, overlap: int) -> NDArray[Any]:
    """Cross-fade weights that rise from just above 0 to 1 over `overlap` pixels, and fall at the end."""
    position = np.arange(1, length + 1, dtype=np.float32)
    return np.asarray(np.minimum(position, position[::-1]) / max(overlap, 1)).clip(max=1)
