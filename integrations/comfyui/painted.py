"""Nodes for frames that something else painted: all of them, steadied, or a few, and the rest like them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import cv2
import numpy as np
import torch
from torch import Tensor

import scenivid

from .host import CONSISTENCY, DEVICE, Host, arrays, batch_of

_FARTHEST = 16
"""Frames from one painted frame to the next, at most."""
_MISSING = 8
"""At the end; the last painted frame stands for them."""


class ScenividSteadyPainted:
    """Deflickers frames that were stylized one by one, given the frames of their source."""

    CATEGORY = "scenivid"
    FUNCTION = "steady"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("images",)
    DESCRIPTION = (
        "Takes the flicker out of frames that were painted one by one, by the motion of their source."
    )

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        """What ComfyUI shows."""
        told = "One frame of so many is painted; the others are drawn from these"
        every = ("INT", {"default": 1, "min": 1, "max": _FARTHEST, "tooltip": told})
        return {
            "required": {
                "images": ("IMAGE",),
                "painted": ("IMAGE",),
                "consistency": CONSISTENCY,
                "painted_every": every,
                "device": DEVICE,
            }
        }

    def steady(
        self,
        images: Tensor,
        painted: Tensor,
        consistency: float,
        painted_every: int = 1,
        device: str = "auto",
    ) -> tuple[Tensor]:
        """Steady.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1]: the frames before they were painted.
            painted: [T / painted_every, h, w, 3 or 4]: the same, painted, of any size.

        Returns:
            [T, H, W, 3], float32 in [0, 1].
        """
        from scenivid.engine.prestylized.deflicker import deflicker_settings

        if len(painted) * painted_every < len(images) - _MISSING:
            raise ValueError(
                f"{len(painted)} painted frames for {len(images)}: paint them all, or set painted_every to "
                f"{round(len(images) / len(painted))} if they are spread evenly"
            )
        with _folders(images[..., :3], painted[..., :3], painted_every) as (source, film):
            wanted = scenivid.StylizeSettings(consistency=consistency, device=device)
            settings = deflicker_settings(source, film, wanted, checked=True)
            return (_made(source, settings, images[..., :3]),)


class ScenividChooseFrames:
    """The frames of a video in, those that together show most of it out, to be painted."""

    CATEGORY = "scenivid"
    FUNCTION = "choose"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("to_paint",)
    DESCRIPTION = (
        "Chooses the frames that show most of a video, to paint them and have the rest painted like them."
    )

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        """What ComfyUI shows."""
        return {"required": {"images": ("IMAGE",), "count": ("INT", {"default": 1, "min": 1, "max": 100})}}

    def choose(self, images: Tensor, count: int) -> tuple[Tensor]:
        """Choose.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1].

        Returns:
            [count or fewer, H, W, 3], in the order of the video, at its full size.
        """
        from scenivid.keyframes.suggest import suggest

        with TemporaryDirectory(prefix="scenivid-") as folder:
            source = _saved(images[..., :3], Path(folder) / "frames")
            look = scenivid.StylizeSettings(paint="full")
            files = suggest(source, count, Path(folder) / "chosen", look).files
            return (torch.stack([_read(path) for path in files]).to(images.device),)


class ScenividPaintLike:
    """The frames of a video and one or a few of them painted in; all of them painted like these out."""

    CATEGORY = "scenivid"
    FUNCTION = "paint"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("images",)
    DESCRIPTION = "Carries the strokes of one or a few painted frames of a video through all of it."

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        """What ComfyUI shows."""
        minutes = ("FLOAT", {"default": 3.0, "min": 0.1, "max": 30.0, "step": 0.1,
                             "tooltip": "Has no effect any more: nothing is learnt"})  # fmt: skip
        return {
            "required": {
                "images": ("IMAGE",),
                "painted": ("IMAGE",),
                "consistency": CONSISTENCY,
                "minutes": minutes,
                "device": DEVICE,
            }
        }

    def paint(
        self,
        images: Tensor,
        painted: Tensor,
        consistency: float,
        minutes: float = 3.0,
        device: str = "auto",
    ) -> tuple[Tensor]:
        """Paint.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1].
            painted: [any, h, w, 3 or 4]: some of these frames, painted, of any size, in any order.

        Returns:
            [T, H, W, 3], float32 in [0, 1].
        """
        from scenivid.keyframes.prepare import keyframe_settings

        with _folders(images[..., :3], painted[..., :3]) as (source, pictures):
            for file in sorted(pictures.iterdir()):  # digits in a name would be read as a frame number
                file.rename(file.with_stem(file.stem.translate(str.maketrans("0123456789", "abcdefghij"))))
            wanted = scenivid.StylizeSettings(consistency=consistency, device=device)
            settings = keyframe_settings(source, pictures, wanted, minutes, _shown)
            return (_made(source, settings, images[..., :3]),)


@contextmanager
def _shown(title: str, unit: str) -> Iterator[Any]:
    """Show how far scenivid is with what comes before the first frame."""
    yield Host(1).at


@contextmanager
def _folders(images: Tensor, painted: Tensor, every: int = 1) -> Iterator[tuple[Path, Path]]:
    """Both as folders of pictures, for as long as they are needed."""
    with TemporaryDirectory(prefix="scenivid-") as folder:
        yield _saved(images, Path(folder) / "frames"), _saved(painted, Path(folder) / "painted", every)


def _saved(images: Tensor, folder: Path, every: int = 1) -> Path:
    folder.mkdir()
    for number, pixels in enumerate(arrays(images)):
        done, data = cv2.imencode(".bmp", np.ascontiguousarray(pixels[..., ::-1]))
        assert done, "any size that fits into memory"
        (folder / f"{number * every:06d}.bmp").write_bytes(data)
    return folder


def _read(path: Path) -> Tensor:
    pixels = cv2.imdecode(np.frombuffer(path.read_bytes(), np.uint8), cv2.IMREAD_COLOR)
    return torch.from_numpy(pixels[..., ::-1].astype(np.float32) / 255)


def _made(source: Path, settings: scenivid.StylizeSettings, like: Tensor) -> Tensor:
    return batch_of((pixels for pixels, _ in scenivid.frames(source, settings)), like)
