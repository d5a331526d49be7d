"""The one interface of models, whatever runs them. It can be imported without PyTorch."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import cached_property
from threading import Lock
from typing import TYPE_CHECKING, Any, TypeAlias

import numpy as np

from scenivid.errors import ConfigError
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage, resize_bilinear

if TYPE_CHECKING:
    from torch import Tensor

    from scenivid.imaging.colour import Matrix
    from scenivid.machine.cores import Threads
    from scenivid.styles.card import ModelCard

StyleState: TypeAlias = object
"""A stylizer's state between two calls; opaque to everyone else."""
_PRECISIONS = {"torch.float32": "fp32", "torch.bfloat16": "bf16", "torch.float16": "fp16"}


class Stylizer:
    """A model that is ready to stylize frames.

    A subclass sets `card` and implements `paint` (one frame, NumPy) or `translate` (a batch, PyTorch). Each
    is the default implementation of the other.
    """

    card: ModelCard
    multiple: int = 1
    """The network's own constraint on H and W. The stylizer pads, so callers needn't."""
    radius: int | None = None
    """Radius, in pixels, of what an output pixel depends on; None for the whole frame."""
    bytes_per_pixel: float = 400.0
    """Peak working memory for each pixel of one frame, for `--tile auto`."""
    strength: float = 1.0
    """Strength at which it stylizes, 0 < s ≤ 1. The caller reaches less by blending with the source."""
    paint_size: int | None = None
    """Shorter side, in pixels, at which it works best; None for any."""
    ink: float | None = None
    """Default darkness of its lines, 0..1; None if it gives no line field."""
    stateless: bool = False
    """Whether frames may be stylized in parallel threads and in any order."""
    context: int | None = None
    """Margin, a multiple of 16 pixels, with which a stateless model gives nearly the same result on part of
    a frame. `--quality standard` then runs it only where the frame has changed; None always runs it whole."""
    precision: str = "own"
    engine: str = "own"
    """The values of `--precision` and `--engine` that are in effect; "own" where there is no choice."""

    @cached_property
    def name(self) -> str:
        """The name on its card."""
        return self.card.name

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        """Stylize the next frame on the host.

        Args:
            rgb: float32 in [0, 1], [3, H, W], any H and W; only read.
            cut: Whether a new shot begins here.
            state: What the call for the frame before returned; None at the start.

        Returns:
            float32 in [0, 1], [3, H, W], or [4, H, W] with a line field behind flat colours, for
            `scenivid.imaging.ink.compose`; and the state for the next call, None if there is none.
        """
        if type(self).translate is Stylizer.translate:
            raise NotImplementedError(f"{type(self).__name__} must implement paint or translate")
        return TensorAdapter(self, None).paint(rgb, cut, state)

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        """`paint` for consecutive frames, [N, 3, H, W], on the stylizer's device.

        Args:
            tile: Side of a tile in pixels, at least 64; None for the whole frame at once.
        """
        frames = []
        for rgb, cut in zip(image.float().contiguous().cpu().numpy(), cuts, strict=True):
            painted, state = self.paint(rgb, cut, state)
            frames.append(painted)
        return torch.from_numpy(np.stack(frames)).to(image.device), state

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        """A shortcut for stateless models: luma, half-size chroma and line field of what `paint` gives.

        None, the default, makes the caller use `paint`.
        """
        return None

    def for_size(
        self,
        size: tuple[int, int],
        threads: Threads,
        tile: int | None = None,
        device: torch.device | str = "cpu",
        engine: str = "auto",
    ) -> Stylizer:
        """The stylizer that a run calls for its frames. A model that is compiled for a size overrides this.

        Args:
            size: Height and width of the frames.
            threads: Frames at once, and threads for each.
            engine: As `--engine`.

        Raises:
            ConfigError: The model can't run in that engine.
        """
        if type(self).translate is Stylizer.translate:
            return self
        plain = str(device) == "cpu" and tile is None
        if plain and engine in ("openvino", "onnx"):
            raise ConfigError(f"{self.card.name} can't run with --engine {engine}: use --engine auto")
        return TensorAdapter(self, tile, device, engine="own" if plain else "torch")


class StylizerWrapper(Stylizer):
    """A stylizer that passes frames to another one, and has its attributes."""

    def __init__(self, stylizer: Stylizer) -> None:
        self.stylizer = stylizer
        for name in Stylizer.__annotations__:
            if hasattr(stylizer, name):
                setattr(self, name, getattr(stylizer, name))

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        return self.stylizer.translate(image, cuts, state, tile)


class TensorAdapter(StylizerWrapper):
    """Gives frames on the host to a stylizer's `translate`, on its device and in tiles."""

    def __init__(
        self,
        stylizer: Stylizer,
        tile: int | None,
        device: torch.device | str = "cpu",
        turns: AbstractContextManager[object] | None = None,
        engine: str = "torch",
    ) -> None:
        """`lock` is held during a call. On a GPU it is a lock: parallel calls would take too much memory."""
        super().__init__(stylizer)
        self.tile, self.device, self.engine = tile, device, engine
        self.lock = turns or (nullcontext() if str(device) == "cpu" else Lock())

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        with self.lock, torch.inference_mode():
            painted, after = self.translate(
                torch.from_numpy(rgb)[None].to(self.device), [cut], state, self.tile
            )
            return np.ascontiguousarray(painted[0].float().cpu().numpy()), after


class UpscalingStylizer(StylizerWrapper):
    """Enlarges frames to `size`, height and width, for a stylizer; see `families.upscaled_size`."""

    def __init__(self, painter: Stylizer, size: tuple[int, int]) -> None:
        super().__init__(painter)
        self._size = size

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        painted, state = self.stylizer.paint(resize_bilinear(rgb, self._size), cut, state)
        return resize_bilinear(painted, (rgb.shape[1], rgb.shape[2])), state

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        large = F.interpolate(image, self._size, mode="bilinear", align_corners=False)
        painted, state = self.stylizer.translate(large, cuts, state, tile)
        return F.interpolate(painted.float(), image.shape[-2:], mode="bilinear", align_corners=False), state


def as_stylizer(given: Any) -> Stylizer:
    """A `Stylizer` for any object with a `card` and a `translate`, which need not derive from it."""
    if isinstance(given, Stylizer):
        return given
    adapted = StylizerWrapper(given)
    adapted.stateless, adapted.engine = False, "own"  # its attributes of these names may mean anything
    adapted.precision = precision_name(getattr(given, "dtype", None))
    return adapted


def precision_name(dtype: object) -> str:
    """The value of `--precision` for a torch dtype; "own" for anything else."""
    return _PRECISIONS.get(str(dtype), "own")
