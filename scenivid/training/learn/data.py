"""Gathers the training material: pictures of the look, and photographs or frames to paint; some held out."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import DataError, InputError
from scenivid.imaging.tensors import resize_area
from scenivid.pixels import to_float
from scenivid.training.data.images import ImageEntry, decode, scan
from scenivid.training.run.log import save_png
from scenivid.video.open import open_video

_MAX_EXAMPLES = 500
"""Pictures of the look that are used, at most, to bound the time for reading them."""
_OPEN_PHOTOS = Path("data/open/photos")
"""Where train/prepare_open_data.py puts them."""
_MAX_FRAMES = 48
"""Frames taken from a video of content, about, evenly spaced."""
_MAX_PHOTOS = 200
"""Photographs that are used, at most: more take minutes to decode and add little in a quarter of an hour."""
_MAX_HELD_OUT = 6
"""Photographs that are held out, at most."""
_MIN_FOR_HOLD_OUT = 4
"""Pictures from which some are held out."""
_SHORT_SIDE = 540
"""Shorter side, in pixels, of the content: the size at which styles paint."""


@dataclass(frozen=True, eq=False)
class LearningData:
    """Everything that a training run uses."""

    examples: tuple[Path, ...]
    """Pictures to learn from."""
    held_out_examples: tuple[Path, ...]
    """Held-out pictures, for measuring only; the same as `examples` if there are too few."""
    photos: tuple[ImageEntry, ...]
    """Photographs to paint in training."""
    held_out_photos: tuple[ImageEntry, ...]
    """Held-out photographs, for measuring only."""
    clip: Path | None
    """A video on which flicker can be measured."""
    content_origin: str
    """Where the photographs come from, for the card."""
    notes: tuple[str, ...]

    @property
    def held_out(self) -> bool:
        """Whether the figures come from pictures that weren't learnt from."""
        return self.held_out_examples != self.examples


def gather_data(given: Sequence[Path], photos: Path | None, folder: Path) -> LearningData:
    """Find pictures and photographs.

    Args:
        given: pictures, and folders of pictures.
        photos: a folder of photographs, or a video; None takes those on this machine, and says so.
        folder: where frames of a video are kept.

    Raises:
        DataError: nothing usable.
    """
    notes: list[str] = []
    pictures = _find_examples(given)
    if len(pictures) > _MAX_EXAMPLES:
        notes.append(f"the first {_MAX_EXAMPLES} of {len(pictures)} images are used")
        pictures = pictures[:_MAX_EXAMPLES]
    held = pictures[1::5] if len(pictures) >= _MIN_FOR_HOLD_OUT else []
    learnt = [path for path in pictures if path not in held]
    if not held:
        notes.append("too few images to hold one out: metrics are measured on the training images")
    content, clip, origin = _find_content(photos, folder, notes)
    content = content[:: -(-len(content) // _MAX_PHOTOS) or 1]
    every = max(2, len(content) // _MAX_HELD_OUT)
    held_photos = content[every // 2 :: every][:_MAX_HELD_OUT]
    left = [entry for entry in content if entry not in held_photos] or content
    own = [ImageEntry(path, path.name) for path in learnt]
    if photos is None and len(left) < 2 * _MAX_FRAMES + 1:
        left = left + own
    return LearningData(
        tuple(learnt),
        tuple(held or learnt),
        tuple(left),
        tuple(held_photos or own[:_MAX_HELD_OUT]),
        clip,
        origin,
        tuple(notes),
    )


def read_tensor(entry: ImageEntry, short: int = _SHORT_SIDE, multiple: int = 16) -> Tensor:
    """A picture at the painting size, sides cut to a multiple, [1, 3, H, W] in [0, 1].

    Raises:
        DataError: it can't be decoded.
    """
    image = to_float(torch.from_numpy(np.array(decode(entry))).permute(2, 0, 1)[None])
    scale = short / min(image.shape[-2:])
    if scale < 1:
        size = [max(multiple, round(side * scale)) for side in image.shape[-2:]]
        image = F.interpolate(image, size, mode="bicubic", antialias=True, align_corners=False).clamp(0, 1)
    height, width = (max(multiple, side // multiple * multiple) for side in image.shape[-2:])
    return resize_area(image, (height, width)) if min(image.shape[-2:]) < multiple else (
        image[..., :height, :width]
    )  # fmt: skip


def _find_examples(given: Sequence[Path]) -> list[Path]:
    found: list[Path] = []
    for path in given:
        if path.is_dir():
            found += [entry.path for entry in scan(path) if entry.offset is None]
        elif not path.is_file():
            raise DataError(f"{path}: no such image")
        else:
            decode(ImageEntry(path, path.name))
            found.append(path)
    if not found:
        raise DataError("no images to learn from")
    return list(dict.fromkeys(path.resolve() for path in found))


def _find_content(
    photos: Path | None, folder: Path, notes: list[str]
) -> tuple[list[ImageEntry], Path | None, str]:
    if photos is not None and photos.is_dir():
        return list(scan(photos)), None, f"photographs of {photos.name}"
    if photos is not None:
        if not photos.is_file():
            raise DataError(f"{photos}: no such folder or video; --photos takes photographs or a clip")
        return _extract_frames(photos, folder), photos, f"frames of {photos.name}"
    if _OPEN_PHOTOS.is_dir():
        return list(scan(_OPEN_PHOTOS)), _example(), "the open photographs"
    clip = _example()
    notes.append(
        "no photographs: frames of the example clip and the example images are used as content; --photos "
        "(a folder, or your own clip) gives better results"
    )
    return _extract_frames(clip, folder), clip, "frames of the example clip and the example images"


def _example() -> Path:
    """A 640×336 clip, small enough to cost little of the time budget.

    It shows a public-domain photograph, images/land/fields0.jpg of the Debian package endless-sky-data.
    """
    return Path(__file__).with_name("example.mp4")


def _extract_frames(clip: Path, folder: Path) -> list[ImageEntry]:
    """Some frames of a video, evenly, as pictures in `folder`."""
    try:
        with open_video(clip) as reader:
            every = max(1, (reader.info.frames or 240) // _MAX_FRAMES)
            number = 0
            for part in reader.sdr_clips(8):
                for pixels in part.pixels:
                    path = folder / f"{number:06d}.png"
                    if number % every == 0 and not path.is_file() and number < every * 2 * _MAX_FRAMES:
                        save_png(_downscale(to_float(pixels[None]))[0], path)
                    number += 1
    except InputError as exc:
        raise DataError(f"--photos takes a folder of photographs or a video: {exc}") from exc
    return list(scan(folder, 32))


def _downscale(image: Tensor) -> Tensor:
    scale = _SHORT_SIDE / min(image.shape[-2:])
    if scale >= 1:
        return image
    size = [round(side * scale) for side in image.shape[-2:]]
    return resize_area(image, size)
