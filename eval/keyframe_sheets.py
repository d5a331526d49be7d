"""Measure where returned sheets and keyframes land, with a stylized reference in place of an image editor.

    python eval/keyframe_sheets.py [--only sheets|singles] PAIR…

Each PAIR is a folder with a source.mp4 and a frame-synchronous reference.mp4. The reference's frames are
pasted into the source's sheet, which is then saved in several forms, without its name or metadata. Two of
its frames are also aligned as single keyframes: as they are, and shifted or zoomed by 5 %.
"""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
from PIL import Image, ImageDraw

from scenivid import KeyframeSheet, PaintedImage, StylizeSettings, save_sheets
from scenivid.imaging.planes import cv
from scenivid.keyframes.align import IDENTITY, Affine, align, warp_to_frame
from scenivid.keyframes.frame import read_frame, resize_image
from scenivid.keyframes.paintings import find_paintings
from scenivid.keyframes.rendering.flow import estimate_flow
from scenivid.keyframes.scan import scan_video
from scenivid.keyframes.search import FrameSearch
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

_KINDS = ("sheets", "singles")
_SETTINGS = StylizeSettings()
_TOLERANCE = 0.01
"""Displacement, as a fraction of the width, within which a panel has landed; of each side for a keyframe."""
_GRID_PX = 8
"""Distance between the pixels to whose optical flow an affine transform is fitted."""
_MEASURED_SIDE = 320
_SINGLE_TIMES = (Fraction(0), Fraction(1))
_MOVES = {
    "shifted right": np.array([[1, 0, 0.05], [0, 1, 0]]),
    "shifted up": np.array([[1, 0, 0], [0, 1, -0.05]]),
    "zoomed in": np.array([[1.05, 0, -0.025], [0, 1.05, -0.025]]),
    "zoomed out": np.array([[0.95, 0, 0.025], [0, 0.95, 0.025]]),
}
"""Transforms from the frame to a single keyframe, as `Alignment.transform` should find them."""
_CORNERS = np.array([[0, 1, 0, 1], [0, 0, 1, 1], [1, 1, 1, 1]])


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


def count_aligned(pair: Path) -> tuple[Counter[str], int]:
    """Count the single keyframes whose corners are put back after each move, and those that were tried."""
    aligned: Counter[str] = Counter()
    for time in _SINGLE_TIMES:
        frame, painting = (
            read_frame(pair / name, time, _SETTINGS).image for name in ("source.mp4", "reference.mp4")
        )
        unmoved = align(frame, painting)
        aligned["unmoved"] += _is_near(unmoved.transform, IDENTITY)
        for name, move in _MOVES.items():
            found = align(frame, warp_to_frame(painting, painting, cv.invertAffineTransform(move))).transform
            is_undone = _is_near(found, move)
            # Many references are themselves off their source, which an alignment then corrects too.
            is_fitted = _is_near(found, move @ np.vstack([unmoved.closest, [0, 0, 1]]))
            aligned[f"{name}, undone"] += is_undone
            aligned[f"{name}, undone or at the reference's closest fit"] += is_undone or is_fitted
    return aligned, len(_SINGLE_TIMES)


def _is_near(transform: Affine, other: Affine) -> bool:
    return bool(np.abs((transform - other) @ _CORNERS).max() < _TOLERANCE)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pairs", nargs="+", type=Path)
    parser.add_argument("--only", choices=_KINDS)
    arguments = parser.parse_args()
    for kind in [arguments.only] if arguments.only else _KINDS:
        landed: Counter[str] = Counter()
        total = 0
        for pair in arguments.pairs:
            with TemporaryDirectory() as folder:
                own, count = count_landed(pair, Path(folder)) if kind == "sheets" else count_aligned(pair)
            print(f"{pair.name}: {', '.join(map(str, own.values()))} of {count}")
            landed.update(own)
            total += count
        for form, count in landed.items():
            print(f"{form}: {count} of {total}")


if __name__ == "__main__":
    main()
