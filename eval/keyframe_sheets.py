"""Measure where returned sheets land, with a stylized reference in place of an image editor.

    python eval/keyframe_sheets.py PAIR…

Each PAIR is a folder with a source.mp4 and a frame-synchronous reference.mp4. The reference's frames are
pasted into the source's sheet, which is then saved in several forms, without its name or metadata.
"""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
from PIL import Image, ImageDraw

from scenivid import KeyframeSheet, PaintedImage, StylizeSettings, save_sheets
from scenivid.imaging.planes import cv
from scenivid.keyframe_rendering.flow import estimate_flow
from scenivid.keyframes.frame import read_frame, resize_image
from scenivid.keyframes.paintings import find_paintings
from scenivid.keyframes.scan import scan_video
from scenivid.keyframes.search import FrameSearch
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

_SETTINGS = StylizeSettings()
_TOLERANCE = 0.01
"""Displacement, as a fraction of the width, within which a panel has landed."""
_GRID_PX = 8
"""Distance between the pixels to whose optical flow an affine transform is fitted."""
_MEASURED_SIDE = 320


def write_forms(sheet: KeyframeSheet, paintings: list[Bitmap], folder: Path) -> Iterator[Path]:
    """Save the redrawn sheet as editors might return it."""
    with Image.open(sheet.file) as original:
        plain = original.copy()
    outlined = Image.new("RGB", plain.size, (70, 40, 110))
    outpainted = Image.fromarray(paintings[0]).resize(plain.size)
    for painting, (left, top, right, bottom) in zip(paintings, sheet.boxes, strict=True):
        for image in (plain, outlined, outpainted):
            image.paste(Image.fromarray(painting).resize((right - left, bottom - top)), (left, top))
        ImageDraw.Draw(outlined).rectangle((left - 3, top - 3, right + 3, bottom + 3), None, "black", 8)
    forms = {
        "plain.png": plain,
        "smaller.jpg": plain.resize((plain.width * 2 // 3, plain.height * 2 // 3)),
        "stretched.webp": plain.resize((plain.width * 5 // 4, plain.height * 6 // 5)),
        "outlined-gutters.jpg": outlined,
        "outpainted-gutters.jpg": outpainted,
    }
    for name, image in forms.items():
        image.save(folder / name, quality=75, compress_level=1)
        yield folder / name


def measure_displacement(placed: Bitmap, painting: Bitmap) -> float:
    """How far a placed panel lies from the painting that it was made of, as a fraction of the width."""
    size = working_size(placed.shape[0], placed.shape[1], _MEASURED_SIDE)
    flow = estimate_flow(Dis(), resize_image(painting, size), resize_image(placed, size))
    pixels = np.indices(size, np.float32)[::-1]
    before, after = (
        one[:, ::_GRID_PX, ::_GRID_PX].reshape(2, -1).T.copy() for one in (pixels, pixels + flow)
    )
    transform, _ = cv.estimateAffine2D(before, after)
    return float(np.linalg.norm(cv.transform(before[None], transform) - before, axis=2).max()) / size[1]


def count_landed(pair: Path, folder: Path) -> tuple[Counter[str], int]:
    """Count the panels that land on their frame in each form, and those that a sheet has."""
    source = pair / "source.mp4"
    (sheet,) = save_sheets(source, folder / "sheet.png", count=4)
    paintings = [read_frame(pair / "reference.mp4", time, _SETTINGS).image for time in sheet.times]
    search = FrameSearch(source, scan_video(source, _SETTINGS), _SETTINGS)
    landed: Counter[str] = Counter()
    for file in write_forms(sheet, paintings, folder):
        landed[file.name] = sum(
            found.fits
            and found.match.frame.time == time
            and measure_displacement(found.warp()[0], painting) < _TOLERANCE
            for found, time, painting in zip(
                find_paintings([PaintedImage(file)], search), sheet.times, paintings, strict=False
            )
        )
    return landed, len(paintings)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pairs", nargs="+", type=Path)
    landed: Counter[str] = Counter()
    total = 0
    for pair in parser.parse_args().pairs:
        with TemporaryDirectory() as folder:
            own, count = count_landed(pair, Path(folder))
        print(f"{pair.name}: {', '.join(map(str, own.values()))} of {count}")
        landed.update(own)
        total += count
    for form, count in landed.items():
        print(f"{form}: {count} of {total}")


if __name__ == "__main__":
    main()
