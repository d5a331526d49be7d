"""The interface that all models implement, whatever engine runs them. Importing it doesn't need PyTorch."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import cached_property
from threading import Lock
from typing import TYPE_CHECKING, Any, TypeAlias

import numpy as np

from scenivid.errors import ConfigError
from scenivid.imaging.resampling import resize_bilinear
from scenivid.machine.lazy import functional as F
from scenivid.machine.lazy import torch
from scenivid.pixels import PlanarImage

if TYPE_CHECKING:
    from pathlib import Path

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
    """The network needs H and W to be multiples of this. The stylizer pads, so callers needn't."""
    radius: int | None = None
    """Radius of the receptive field, in pixels; None if it is the whole frame."""
    bytes_per_pixel: float = 400.0
    """Peak working memory per pixel of one frame, for `--tile auto`."""
    native_tile: int | None = None
    """For a network of fixed size, the side in pixels that `--tile auto` means."""
    companions: tuple[Path, ...] = ()
    """Further weights files that were found and loaded with it, which a resumed run checks."""
    strength: float = 1.0
    """The strength that the model itself applies, 0 < s ≤ 1. The caller blends with the source for less."""
    paint_size: int | None = None
    """Preferred inference size, as the shorter side in pixels; None for any."""
    ink: float | None = None
    """Default darkness of its outlines, 0..1; None if it outputs no outline map."""
    stateless: bool = False
    """Whether frames may be stylized in parallel threads and in any order."""
    context: int | None = None
    """Margin, a multiple of 16 pixels, with which a stateless model gives nearly the same result on part of
    a frame. With 16, large frames are stylized in bands on a CPU, which saves memory; None prevents that."""
    precision: str = "own"
    engine: str = "own"
    """The values of `--precision` and `--engine` that are in effect; "own" where there is no choice."""

    @cached_property
    def name(self) -> str:
        """The name on the model card."""
        return self.card.name

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        """Stylize the next frame, as a NumPy array.

        Args:
            rgb: float32 in [0, 1], [3, H, W], any H and W; it is not modified.
            cut: Whether a new shot begins with this frame.
            state: The state that the previous frame's call returned; None at the start.

        Returns:
            The frame, float32 in [0, 1], and the next state, or None. The frame is [3, H, W], or [4, H, W] if
                the colours are followed by an outline map (1 on a line), which the caller draws.
        """
        if type(self).translate is Stylizer.translate:
            raise NotImplementedError(f"{type(self).__name__} must implement paint or translate")
        return TensorAdapter(self, None).paint(rgb, cut, state)

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        """Like `paint`, for a tensor of consecutive frames, [N, 3, H, W], on the stylizer's device.

        Args:
            tile: Side of a tile in pixels, at least 64; None for the whole frame at once.
        """
        frames = []
        for rgb, cut in zip(image.float().contiguous().cpu().numpy(), cuts, strict=True):
            styled, state = self.paint(rgb, cut, state)
            frames.append(to_numpy(styled))
        return torch.from_numpy(np.stack(frames)).to(image.device), state

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        """An optional fast path for stateless models: like `paint`, but it returns YCbCr planes.

        The result is luma, half-size chroma and the outline map. None, the default, makes the caller use
        `paint`.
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
        """Return the stylizer to use for frames of this size. Models that are compiled override this.

        Args:
            size: Height and width of the frames.
            threads: How many frames are stylized in parallel, and with how many threads each.
            engine: As `--engine`.

        Raises:
            ConfigError: The model can't run in that engine.
        """
        if type(self).translate is Stylizer.translate:
            return self
        untiled_cpu = str(device) == "cpu" and tile is None
        if untiled_cpu and engine == "openvino":
            raise ConfigError(f"{self.card.name} can't run with --engine {engine}: use --engine auto")
        return TensorAdapter(self, tile, device, engine="own" if untiled_cpu else "torch")


class StylizerWrapper(Stylizer):
    """Delegates to another stylizer, and copies its attributes."""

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
    """Implements `paint` with another stylizer's `translate`, on its device and in tiles."""

    def __init__(
        self, stylizer: Stylizer, tile: int | None, device: torch.device | str = "cpu", engine: str = "torch"
    ) -> None:
        super().__init__(stylizer)
        self.tile, self.device, self.engine = tile, device, engine
        # Parallel calls would take too much memory on a GPU.
        self.lock: AbstractContextManager[object] = nullcontext() if str(device) == "cpu" else Lock()

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        with self.lock, torch.inference_mode():
            image = torch.from_numpy(rgb)[None].to(self.device)
            styled, state = self.translate(image, [cut], state, self.tile)
            return to_numpy(styled[0]), state


class UpscalingStylizer(StylizerWrapper):
    """Upscales frames to `size` (see `families.upscaled_size`), stylizes them, and scales the result back."""

    def __init__(self, stylizer: Stylizer, size: tuple[int, int]) -> None:
        super().__init__(stylizer)
        self._size = size

    def paint(
        self, rgb: PlanarImage, cut: bool, state: StyleState | None
    ) -> tuple[PlanarImage, StyleState | None]:
        styled, state = self.stylizer.paint(resize_bilinear(rgb, self._size), cut, state)
        return resize_bilinear(styled, (rgb.shape[1], rgb.shape[2])), state

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: StyleState | None, tile: int | None
    ) -> tuple[Tensor, StyleState | None]:
        upscaled = F.interpolate(image, self._size, mode="bilinear", align_corners=False)
        styled, state = self.stylizer.translate(upscaled, cuts, state, tile)
        return F.interpolate(styled.float(), image.shape[-2:], mode="bilinear", align_corners=False), state


def as_stylizer(model: Any) -> Stylizer:
    """Adapt any object with a `card` and a `translate` method to the `Stylizer` interface."""
    if isinstance(model, Stylizer):
        return model
    adapted = StylizerWrapper(model)
    adapted.stateless, adapted.engine = False, "own"  # its attributes of these names may mean anything
    adapted.precision = precision_name(getattr(model, "dtype", None))
    return adapted


def to_numpy(image: Any) -> PlanarImage:
    """Convert a model's result, an array or a tensor on any device, to contiguous float32."""
    is_tensor = hasattr(image, "detach")  # without importing PyTorch
    return np.ascontiguousarray(image.detach().float().cpu().numpy() if is_tensor else image, np.float32)


def precision_name(dtype: object) -> str:
    """The value of `--precision` for a torch dtype; "own" for anything else."""
    return _PRECISIONS.get(str(dtype), "own")
