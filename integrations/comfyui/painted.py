"""Nodes for frames from another model or an artist: deflicker them, or propagate a few as keyframes."""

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

_MAX_INTERVAL = 16
"""Largest value of `painted_every`."""
_MAX_MISSING = 8
"""Frames that may be missing at the end; the last stylized frame is repeated for them."""


class ScenividSteadyPainted:
    """Deflickers frames that were stylized one by one, given the frames of their source."""

    CATEGORY = "scenivid"
    FUNCTION = "steady"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("images",)
    DESCRIPTION = "Deflickers frames that were stylized one by one, using the optical flow of their source."

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        tooltip = "Only every Nth frame is stylized; the others are interpolated"
        every = ("INT", {"default": 1, "min": 1, "max": _MAX_INTERVAL, "tooltip": tooltip})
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
        """Deflicker the stylized frames.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1]: the source frames.
            painted: [T / painted_every, h, w, 3 or 4]: the stylized frames, of any size.

        Returns:
            [T, H, W, 3], float32 in [0, 1].
        """
        from scenivid.engine.prestylized.deflicker import deflicker_settings

        if len(painted) * painted_every < len(images) - _MAX_MISSING:
            raise ValueError(
                f"{len(painted)} painted frames for {len(images)}: paint them all, or set painted_every to "
                f"{round(len(images) / len(painted))} if they are spread evenly"
            )
        with _folders(images[..., :3], painted[..., :3], painted_every) as (source, stylized):
            options = scenivid.StylizeSettings(consistency=consistency, device=device, size="source")
            settings = deflicker_settings(source, stylized, options, checked=True)
            return (_render(source, settings, images[..., :3]),)


class ScenividChooseFrames:
    """Selects the frames that best cover a video, to be painted as keyframes."""

    CATEGORY = "scenivid"
    FUNCTION = "choose"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("to_paint",)
    DESCRIPTION = "Selects the frames that best cover a video, to be painted as keyframes."

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        return {"required": {"images": ("IMAGE",), "count": ("INT", {"default": 1, "min": 1, "max": 100})}}

    def choose(self, images: Tensor, count: int) -> tuple[Tensor]:
        """Select up to `count` frames.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1].

        Returns:
            [count or fewer, H, W, 3], in the order of the video, at its full size.
        """
        from scenivid.keyframes.suggest import suggest

        with TemporaryDirectory(prefix="scenivid-") as folder:
            source = _save(images[..., :3], Path(folder) / "frames")
            settings = scenivid.StylizeSettings(inference_size="full")
            files = suggest(source, count, Path(folder) / "chosen", settings).files
            return (torch.stack([_read(path) for path in files]).to(images.device),)


class ScenividMakeSheet:
    """Puts the key poses of a video into one image, which an image model redraws in one design."""

    CATEGORY = "scenivid"
    FUNCTION = "make"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("sheet",)
    DESCRIPTION = f"Puts key poses into one image. Redraw it with: {scenivid.SHEET_PROMPTS['anime']}"

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        from scenivid.keyframes.sheets.layout import MAX_PANELS

        count = ("INT", {"default": 4, "min": 1, "max": MAX_PANELS})
        return {"required": {"images": ("IMAGE",), "count": count}}

    def make(self, images: Tensor, count: int) -> tuple[Tensor]:
        """Make a sheet of up to `count` frames.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1].

        Returns:
            The sheet, [1, h, w, 3].
        """
        with TemporaryDirectory(prefix="scenivid-") as folder:
            source = _save(images[..., :3], Path(folder) / "frames")
            (sheet,) = scenivid.save_sheets(source, folder, count=count)
            return (_read(sheet.file)[None].to(images.device),)


class ScenividPaintLike:
    """Propagates one or a few painted keyframes through a video."""

    CATEGORY = "scenivid"
    FUNCTION = "paint"
    RETURN_TYPES = ("IMAGE",)
    RETURN_NAMES = ("images",)
    DESCRIPTION = "Propagates one or a few painted keyframes through a video."

    @classmethod
    def INPUT_TYPES(cls) -> dict[str, Any]:
        minutes = ("FLOAT", {"default": 3.0, "min": 0.1, "max": 30.0, "step": 0.1,
                             "tooltip": "Has no effect"})  # fmt: skip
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
        """Propagate the keyframes.

        Args:
            images: [T, H, W, 3 or 4], float in [0, 1].
            painted: [any, h, w, 3 or 4]: painted frames or sheets of them, of any size, in any order.

        Returns:
            [T, H, W, 3], float32 in [0, 1].
        """
        from scenivid.keyframes.prepare import keyframe_settings

        with _folders(images[..., :3], painted[..., :3]) as (source, keyframes):
            for file in sorted(keyframes.iterdir()):  # digits in a name would be read as a frame number
                file.rename(file.with_stem(file.stem.translate(str.maketrans("0123456789", "abcdefghij"))))
            options = scenivid.StylizeSettings(consistency=consistency, device=device)
            settings = keyframe_settings(source, keyframes, options, shown=_show_progress)
            return (_render(source, settings, images[..., :3]),)


@contextmanager
def _show_progress(title: str, unit: str) -> Iterator[Any]:
    """Show the progress of the preparation that precedes the first frame."""
    yield Host(1).at


@contextmanager
def _folders(images: Tensor, painted: Tensor, every: int = 1) -> Iterator[tuple[Path, Path]]:
    """Write both batches as temporary image sequences."""
    with TemporaryDirectory(prefix="scenivid-") as folder:
        yield _save(images, Path(folder) / "frames"), _save(painted, Path(folder) / "painted", every)


def _save(images: Tensor, folder: Path, every: int = 1) -> Path:
    folder.mkdir()
    for number, pixels in enumerate(arrays(images)):
        ok, data = cv2.imencode(".bmp", np.ascontiguousarray(pixels[..., ::-1]))
        assert ok, "any size that fits into memory"
        (folder / f"{number * every:06d}.bmp").write_bytes(data)
    return folder


def _read(path: Path) -> Tensor:
    pixels = cv2.imdecode(np.frombuffer(path.read_bytes(), np.uint8), cv2.IMREAD_COLOR)
    return torch.from_numpy(pixels[..., ::-1].astype(np.float32) / 255)


def _render(source: Path, settings: scenivid.StylizeSettings, like: Tensor) -> Tensor:
    return batch_of((pixels for pixels, _ in scenivid.frames(source, settings)), like)
