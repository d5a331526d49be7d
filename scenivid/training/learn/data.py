"""Collects the examples, photographs or painted pairs of `styles learn`, and holds some out for metrics."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.errors import DataError, InputError
from scenivid.imaging.tensors import resize_area
from scenivid.keyframes.align import AlignedPair, align_pair
from scenivid.keyframes.frame import resize_image, time_in_name
from scenivid.pixels import to_float
from scenivid.stages.finish.planes import size_for_inference
from scenivid.styles.card import DEFAULT_INFERENCE_SIZE
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode, decode_without_bars, keep_decodable, scan
from scenivid.training.run.log import save_png
from scenivid.training.style.examples import MAX_EXAMPLES
from scenivid.video.open import open_video

_MAX_EXAMPLES = 500
"""Limits the time for reading the example images."""
_OPEN_PHOTOS = Path("data/open/photos")
"""Where train/prepare_open_data.py puts the openly licensed photographs."""
_EXAMPLE_CLIP = Path(__file__).with_name("example.mp4")
"""A 640×336 clip, small enough to cost little of the time budget. It shows a public-domain photograph,
images/land/fields0.jpg of the Debian package endless-sky-data."""
_MAX_FRAMES = 48
"""Approximate number of evenly spaced frames that are taken from a video as content."""
_MAX_PHOTOS = 200
"""More photographs take minutes to decode, and add little to a short run."""
_MAX_HELD_OUT = 6
"""Maximum number of held-out photographs."""
_MIN_FOR_HOLD_OUT = 4
"""Number of examples from which some are held out."""
_SHORT_SIDE = 540
"""Shorter side, in pixels, of extracted frames and of the images that are measured."""


@dataclass(frozen=True, eq=False)
class LearningData:
    """The example images (style) and photographs (content) of a run. Held-out ones are only measured."""

    inputs: tuple[ImageEntry, ...]
    """All example files, including damaged ones. They identify the run."""
    examples: tuple[ImageEntry, ...]
    held_out_examples: tuple[ImageEntry, ...]
    """The same as `examples` if there are too few to hold any out."""
    photos: tuple[ImageEntry, ...]
    held_out_photos: tuple[ImageEntry, ...]
    clip: Path | None
    """A video on which flicker can be measured."""
    content_origin: str
    """Where the photographs come from, for the model card."""
    notes: tuple[str, ...]

    @property
    def held_out(self) -> bool:
        """Whether the metrics come from examples that weren't trained on."""
        return self.held_out_examples != self.examples


def gather_data(paths: Sequence[Path], photos: Path | None, folder: Path) -> LearningData:
    """Find the examples and the photographs, and split them into training and held-out sets.

    Args:
        paths: example images, and folders of them.
        photos: a folder of photographs, or a video; None uses the open data set or the example clip.
        folder: where frames of a video are kept.

    Raises:
        DataError: there is no usable image.
    """
    notes: list[str] = []
    examples = inputs = _find_examples(paths)
    if len(examples) > _MAX_EXAMPLES:
        notes.append(f"the first {_MAX_EXAMPLES} of {len(examples)} images are used")
        examples = examples[:_MAX_EXAMPLES]
    held_out = examples[1::5] if len(examples) >= _MIN_FOR_HOLD_OUT else []
    training = [entry for entry in examples if entry not in held_out]
    if len(training) <= MAX_EXAMPLES:  # of more, most are never read
        training = keep_decodable(training)
    held_out = keep_decodable(held_out)
    if not training:
        raise DataError("the example images can't be decoded: replace the damaged files")
    if not held_out:
        notes.append("too few images to hold one out: metrics are measured on the training images")
    content, clip, origin = _find_content(photos, folder, notes)
    content = content[:: -(-len(content) // _MAX_PHOTOS) or 1]
    every = max(2, len(content) // _MAX_HELD_OUT)
    held_out_photos = keep_decodable(content[every // 2 :: every][:_MAX_HELD_OUT])
    training_photos = [entry for entry in content if entry not in held_out_photos] or content
    if photos is None and len(training_photos) < 2 * _MAX_FRAMES + 1:
        training_photos = training_photos + training
    return LearningData(
        tuple(inputs),
        tuple(training),
        tuple(held_out or training),
        tuple(training_photos),
        tuple(held_out_photos or keep_decodable(training[:_MAX_HELD_OUT])),
        clip,
        origin,
        tuple(notes),
    )


def read_tensor(entry: ImageEntry, multiple: int = 16) -> Tensor:
    """Read an image as [1, 3, H, W] in [0, 1], at most 540p, with sides that are multiples of `multiple`.

    Raises:
        DataError: it can't be decoded.
    """
    image = to_float(torch.from_numpy(np.array(decode_without_bars(entry))).permute(2, 0, 1)[None])
    scale = _SHORT_SIDE / min(image.shape[-2:])
    if scale < 1:
        size = [max(multiple, round(side * scale)) for side in image.shape[-2:]]
        image = F.interpolate(image, size, mode="bicubic", antialias=True, align_corners=False).clamp(0, 1)
    height, width = (max(multiple, side // multiple * multiple) for side in image.shape[-2:])
    if min(image.shape[-2:]) < multiple:
        return resize_area(image, (height, width))
    return image[..., :height, :width]


def gather_pairs(before: Path, after: Path) -> tuple[list[AlignedPair], list[str]]:
    """Match the images of two folders by name, or take two single images, and align them.

    Returns:
        The pairs, at the inference size, and warnings for the user.

    Raises:
        DataError: no pair is found, or a painting doesn't match its frame.
    """
    frames, paintings = list_side(before), list_side(after)
    notes, pairs = list[str](), list[AlignedPair]()
    damage: DataError | None = None
    for painting in paintings:
        frame = frames[0] if len(frames) == len(paintings) == 1 else _matching_frame(painting.path, frames)
        if frame is None:
            notes.append(f"{painting.path} is left out: {before} has no image with the same name")
            continue
        try:
            original, painted = np.array(decode(frame)), np.array(decode(painting))
        except DataError as exc:
            notes.append(f"{exc}; its pair is left out")
            damage = exc
            continue
        height, width = original.shape[:2]
        original = resize_image(original, size_for_inference(height, width, DEFAULT_INFERENCE_SIZE))
        pair, area = align_pair(original, painted, str(painting.path), str(frame.path))
        pairs.append(pair)
        if area is not None:
            notes.append(f"{painting.path} was aligned with {frame.path}")
    if not pairs:
        raise damage or DataError(
            f"no image in {after} has the name of one in {before}: pairs are matched by name"
        )
    return pairs, notes


def list_side(path: Path) -> list[ImageEntry]:
    """List one side of the pairs: a file, the images directly in a folder, or else those in its subfolders.

    Raises:
        DataError: there is no image.
    """
    entries = [entry for entry in _find_images(path) if entry.offset is None]
    return [entry for entry in entries if entry.path.parent == path] or entries


def _matching_frame(painting: Path, frames: Sequence[ImageEntry]) -> ImageEntry | None:
    """Find the frame that a painting is named after; tools add prefixes and suffixes to names."""
    matches = [frame for frame in frames if frame.path.stem.lower() == painting.stem.lower()]
    if not matches and (time := time_in_name(painting.name)) is not None:
        matches = [frame for frame in frames if time_in_name(frame.path.name) == time]
    if not matches:
        words = re.compile(r"[\W_]+")
        padded = f" {words.sub(' ', painting.stem.lower())} "
        named = [(frame, f" {words.sub(' ', frame.path.stem.lower())} ") for frame in frames]
        matches = sorted(
            (frame for frame, name in named if name in padded), key=lambda frame: -len(frame.path.stem)
        )
    return matches[0] if matches else None


def _find_images(path: Path) -> Sequence[ImageEntry]:
    if path.is_dir():
        return scan(path)
    if not path.is_file():
        raise DataError(f"{path}: no such image or folder")
    return [ImageEntry(path, path.name)]


def _find_examples(paths: Sequence[Path]) -> list[ImageEntry]:
    unique: dict[tuple[Path, int | None], ImageEntry] = {}
    for path in paths:
        for entry in _find_images(path):
            unique.setdefault((entry.path.resolve(), entry.offset), entry)
    if not unique:
        raise DataError("no images to learn from")
    return list(unique.values())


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
        return list(scan(_OPEN_PHOTOS)), _EXAMPLE_CLIP, "the open photographs"
    notes.append(
        "no photographs: frames of the example clip and the example images are used as content; --photos "
        "(a folder, or your own clip) gives better results"
    )
    frames = _extract_frames(_EXAMPLE_CLIP, folder)
    return frames, _EXAMPLE_CLIP, "frames of the example clip and the example images"


def _extract_frames(clip: Path, folder: Path) -> list[ImageEntry]:
    """Save evenly spaced frames of a video as images in `folder`."""
    try:
        with open_video(clip) as reader:
            every = max(1, (reader.info.frames or 240) // _MAX_FRAMES)
            number = 0
            for batch in reader.sdr_clips(8):
                for pixels in batch.pixels:
                    path = folder / f"{number:06d}.png"
                    if number % every == 0 and not path.is_file() and number < every * 2 * _MAX_FRAMES:
                        save_png(_downscale(to_float(pixels[None]))[0], path)
                    number += 1
    except InputError as exc:
        raise DataError(f"--photos takes a folder of photographs or a video: {exc}") from exc
    return list(scan(folder, 32))


def _downscale(image: Tensor) -> Tensor:
    scale = _SHORT_SIDE / min(image.shape[-2:])
    return image if scale >= 1 else resize_area(image, [round(side * scale) for side in image.shape[-2:]])
