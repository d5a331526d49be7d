"""Build the portrait data set of the ablation in train/results/ablation.

    python train/prepare_portraits.py PORTRAITS data/ablation

Frontal faces are aligned by their eyes, as in FFHQ, since a small StyleGAN2 can't learn unaligned ones.
If there are too few faces, all photos are cropped to their centre instead.
The built-in style `anime` draws the target domain, so every held-out photo has a true stylization.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray
from PIL import Image, ImageOps

import scenivid
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.errors import CheckpointError
from scenivid.machine.openvino_import import core
from scenivid.perception.people import PeopleModels
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode, read_each, scan
from scenivid.weights.wheel import FACES, fetch_wheel, find_extras

Points = NDArray[np.float32]
SIDE = 64
"""Side of all images, in px."""
HELD_OUT = 96
PAINTINGS = 200
MIN_FACES = 2 * (HELD_OUT + PAINTINGS)
MIN_PHOTOS = 456
"""For a folder without faces."""
EYES = np.array([[0.35, 0.44], [0.65, 0.44]])
"""Their x and y after the alignment, as fractions of the side."""
_MAX_NOSE_OFFSET = 0.3
"""Horizontal distance of a frontal face's nose from the middle of the eyes, divided by their distance."""
_MAX_EYE_DISTANCE = 0.33
"""As a fraction of the width. The crop of a closer view would be filled with its reflections."""
_DETECTION_SIDE = 192
_MIN_SCORE = 0.7
_SUPERSAMPLING = 4
"""OpenCV's warps don't antialias."""


def prepare(faces: Mapping[Path, Points | None], out: Path) -> None:
    """Split photos, given with their eyes or None, into the disjoint photos/, paintings/ and heldout/.

    identity/ pairs each image of photos/ with itself.
    """
    drawn_count = HELD_OUT + PAINTINGS
    files = sorted(faces)
    files = [files[index] for index in np.random.default_rng(0).permutation(len(files))]

    def write(image: Image.Image, index: int, *folders: str) -> None:
        aligned = align(image, faces[files[index]])
        for folder in folders:
            (out / folder).mkdir(parents=True, exist_ok=True)
            aligned.save(out / folder / f"{index:04}.png")

    for index in range(drawn_count, len(files)):
        write(_read(files[index]), index, "photos", "identity/source", "identity/target")
    for index in range(HELD_OUT):
        write(_read(files[index]), index, "heldout/source")
    for index, drawn in enumerate(stylize(files[:drawn_count])):
        write(drawn, index, "heldout/target" if index < HELD_OUT else "paintings")


def choose_photos(folder: Path) -> Mapping[Path, Points | None]:
    """Return the frontal faces with their eyes if there are enough, and otherwise all photos with None."""
    files = [entry for entry in scan(folder) if entry.offset is None]
    if len(files) < MIN_PHOTOS:
        raise SystemExit(f"{folder} has {len(files)} photos; {MIN_PHOTOS} are needed")
    try:
        if len(files) >= MIN_FACES and len(faces := find_frontal_faces(files)) >= MIN_FACES:
            return faces
        reason = f"there are fewer than {MIN_FACES} frontal faces"
    except CheckpointError as error:
        reason = str(error)
    print(f"cropping all photos to their centre, since {reason}")
    return dict.fromkeys(entry.path for entry in files)


def find_frontal_faces(files: list[ImageEntry]) -> dict[Path, Points]:
    """Return the eyes, [2, 2] as fractions of the size, of each image that shows a frontal face."""
    models = PeopleModels(core(), fetch_wheel(FACES), find_extras(FACES))
    if not models.has_yunet:
        raise CheckpointError("the alignment needs YuNet: run `scenivid weights fetch yunet`")
    faces = {}
    for file, image in read_each(files, lambda entry: (entry.path, decode(entry))):
        small = image.resize((_DETECTION_SIDE, _DETECTION_SIDE))
        points, scores = models.yunet(np.asarray(small, np.float32) / 255, _MIN_SCORE)
        if len(scores):
            best = points[scores.argmax()]
            left, right, nose = best[:3, 0]
            is_frontal = abs(nose - (left + right) / 2) < _MAX_NOSE_OFFSET * (right - left)
            if is_frontal and right - left < _MAX_EYE_DISTANCE:
                faces[file] = best[:2]
    return faces


def align(image: Image.Image, eyes: Points | None) -> Image.Image:
    """Rotate, scale and crop an image so that its eyes are at `EYES`; without eyes, crop its centre."""
    if eyes is None:
        return ImageOps.fit(image, (SIDE, SIDE), Image.Resampling.BICUBIC)
    side = _SUPERSAMPLING * SIDE
    matrix, _ = cv2.estimateAffinePartial2D(eyes * image.size, EYES * side)
    warped = cv2.warpAffine(np.asarray(image), matrix, (side, side), borderMode=cv2.BORDER_REFLECT)
    return Image.fromarray(warped).reduce(_SUPERSAMPLING)


def stylize(files: list[Path]) -> Iterator[Image.Image]:
    """Draw each image in `anime`, at its own size."""
    with tempfile.TemporaryDirectory() as inputs, tempfile.TemporaryDirectory() as outputs:
        for index, file in enumerate(files):
            _read(file).save(Path(inputs, f"{index}.png"))
        settings = scenivid.StylizeSettings(style="anime", sky="keep")
        list(run_jobs(find_jobs(Path(inputs), Path(outputs), settings, "pictures")))
        for index in range(len(files)):
            yield _read(Path(outputs, f"{index}.png"))


def _read(path: Path) -> Image.Image:
    return decode(ImageEntry(path, path.name))


def main(arguments: list[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("portraits", type=Path, help="folder of portraits or other photos")
    parser.add_argument("data", type=Path, help="folder to fill")
    args = parser.parse_args(arguments)
    try:
        prepare(choose_photos(args.portraits), args.data)
    except scenivid.ScenividError as error:
        raise SystemExit(str(error)) from error


if __name__ == "__main__":
    main()
