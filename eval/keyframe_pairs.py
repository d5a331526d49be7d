"""Animate frames of a stylized reference with `--painted`, and compare the result with the whole reference.

    python eval/keyframe_pairs.py PAIR… --out DIR [--keyframes one] [--variant NAME=[OPTIONS][@TREE]…]

Each PAIR is a folder with a source.mp4 and a frame-synchronous reference.mp4. The keyframes are the
reference's first frame (`one`), a frame of each second (`second`), or the four frames that the variant
suggests. A variant is this checkout, or TREE, a checkout of another version, with options of `stylize`.
DIR/KEYFRAMES receives:

    NAME/PAIR.mkv   the results, which a later run reuses; delete a folder to render it again
    table.md        the patch errors, the worst frame's popping, lag, processor time and memory
    blind-*.png     with --blind, frames midway between seconds: the source, then the others in random order
    key.json        that order
"""

from __future__ import annotations

import argparse
import json
import random
import shlex
import shutil
import sys
import zlib
from bisect import bisect_left
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from fractions import Fraction
from itertools import pairwise, product
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory

import cv2
import numpy as np
from PIL import Image
from programs import HERE, Program

from scenivid import StylizeSettings, stylize
from scenivid.cli.bench.baselines import ResourceUsage
from scenivid.evaluation.popping import PoppingMeter
from scenivid.evaluation.warping import pair_flow
from scenivid.imaging.planes import cv
from scenivid.keyframe_rendering.correspondences import warp
from scenivid.keyframe_rendering.flow import estimate_flow, local_error
from scenivid.keyframes.frame import frame_file_name, read_frames, resize_image, time_in_name
from scenivid.machine.paths import cache_dir
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

_SCENIVID = sys.executable, "-m", "scenivid"
_SUGGESTED = 4
_COLUMNS = (
    "Patch error",
    "First frame's",
    "Encoding's",
    "Worst popping / reference",
    "Lag, %",
    "Reference's lag, %",
    "CPU, s",
    "MB",
)
_MEASURED_SIDE = 360
"""Shorter side at which all figures are measured, in pixels."""
_SEARCH_PX = 4
"""Distance within which a patch may lie elsewhere than in the reference."""
_BLOCK_PX = 16
_WORST_SHARE = 0.05
"""Fraction of the blocks whose error counts."""
_FRAME_STEP = 3
"""Frames between those whose patch error is measured."""
_BLIND_FRAMES = 2
_BLIND_SIDE = 720
"""Longer side of each panel, in pixels."""
_DISTURBED_GAIN = 0.07
"""Standard deviation of a disturbed keyframe's gain in each channel."""
_DISTURBED_SHIFT = 0.007
"""Standard deviation of its smooth displacement, as a fraction of the longer side."""
_DISTURBED_BLOBS = 12
"""Small shapes that are added to it, as an image model invents details."""


@dataclass(frozen=True)
class Variant:
    """A version of scenivid, with options of `stylize`."""

    name: str
    options: tuple[str, ...]
    tree: Path

    @classmethod
    def parse(cls, text: str) -> Variant:
        name, _, rest = text.partition("=")
        options, _, tree = rest.partition("@")
        return cls(name, tuple(shlex.split(options)), Path(tree or HERE).resolve())


@dataclass(frozen=True)
class Figures:
    """The measurements of one result."""

    patch_error: float
    first_error: float
    encoding_error: float
    """In 8-bit levels: the mean, that of the first frame, and that of the encoded reference's first frame."""
    worst_popping: float
    """Of the worst frame, divided by that of the reference's worst frame."""
    lag: float
    reference_lag: float
    """Both in per cent. The reference lags too, wherever it has displaced an outline."""
    cpu_s: float
    peak_mb: float


def read_video(path: Path) -> tuple[list[Fraction], list[Bitmap]]:
    """Return the time and the RGB image of each frame."""
    frames = list(read_frames(path, Fraction(0), None, StylizeSettings(inference_size="full")))
    return [frame.time for frame in frames], [frame.image for frame in frames]


def disturb(image: Bitmap, seed: int) -> Bitmap:
    """Change a keyframe's colours, shapes and details, independently of other keyframes."""
    rng = np.random.default_rng(seed)
    height, width = image.shape[:2]
    side = max(height, width)
    shifts = rng.normal(0, _DISTURBED_SHIFT * side, (2, 5, 7)).astype(np.float32)
    offset = np.stack([cv2.resize(axis, (width, height), interpolation=cv2.INTER_CUBIC) for axis in shifts])
    result = warp(image, offset, cv2.INTER_CUBIC)
    for x, y, radius in rng.random((_DISTURBED_BLOBS, 3)) * (width, height / 3, side / 80):
        colour = 0.7 * result[int(y), int(x)]
        cv.circle(result, (int(x), int(y)), int(radius) + 2, colour.tolist(), -1, cv2.LINE_AA)
    return np.asarray(np.clip(result * rng.normal(1, _DISTURBED_GAIN, 3), 0, 255), np.uint8)


def write_keyframes(pair: Path, kind: str, variant: Variant, disturbed: bool, folder: Path) -> None:
    """Save frames of the reference under the names that `scenivid frame` would give them."""
    source = pair / "source.mp4"
    times, images = read_video(pair / "reference.mp4")
    wanted = [Fraction(0)] if kind == "one" else [Fraction(second) for second in range(round(times[-1]) + 1)]
    if kind == "suggested":
        with TemporaryDirectory() as exported:
            words = *_SCENIVID, "frame", "{source}", "{result}", "--suggest", str(_SUGGESTED)
            Program(words, variant.tree).used(source, Path(exported, "frames"))
            wanted = [time_in_name(file.name) or Fraction(0) for file in Path(exported, "frames").iterdir()]
    folder.mkdir(parents=True)
    for number in {min(range(len(times)), key=lambda n: abs(times[n] - time)) for time in wanted}:
        image = disturb(images[number], number) if disturbed else images[number]
        Image.fromarray(image).save(folder / frame_file_name(source, times[number]), compress_level=1)


def render(pair: Path, kind: str, variant: Variant, disturbed: bool, result: Path) -> ResourceUsage:
    """Animate a pair's keyframes, with nothing tracked beforehand, unless the result exists."""
    usage, keyframes = result.with_suffix(".json"), result.with_suffix("")
    if not usage.is_file():
        shutil.rmtree(keyframes, ignore_errors=True)
        write_keyframes(pair, kind, variant, disturbed, keyframes)
        with TemporaryDirectory() as home:
            for shared in cache_dir().iterdir():  # models and compiled code
                if shared.name != "painted":
                    Path(home, shared.name).symlink_to(shared)
            words = *_SCENIVID, "stylize", "{source}", "{result}", "--overwrite", "--painted", str(keyframes)
            program = Program((*words, *variant.options), variant.tree, (("SCENIVID_HOME", home),))
            usage.write_text(json.dumps(asdict(program.used(pair / "source.mp4", result))))
    return ResourceUsage(**json.loads(usage.read_text()))


def patch_error(result: Bitmap, reference: Bitmap, dis: Dis) -> float:
    """The error of the worst blocks, after the reference has been warped onto the result.

    A clean drawing in a slightly different pose scores well, and a smear or grain doesn't.
    """
    aligned = warp(reference, estimate_flow(dis, result, reference))
    padded = cv.copyMakeBorder(aligned, *[_SEARCH_PX] * 4, cv2.BORDER_REPLICATE)
    height, width = result.shape[:2]
    error = np.full((height, width), np.inf, np.float32)
    for top, left in product(range(2 * _SEARCH_PX + 1), repeat=2):
        np.minimum(error, local_error(result, padded[top : top + height, left : left + width]), out=error)
    blocks = cv2.resize(error, (width // _BLOCK_PX, height // _BLOCK_PX), interpolation=cv2.INTER_AREA)
    return float(np.sort(blocks, axis=None)[-round(_WORST_SHARE * blocks.size) :].mean())


def measure(pair: Path, result: Path, usage: ResourceUsage) -> Figures:
    """Compare a result with the reference, unless its figures are stored."""
    stored = result.with_suffix(".figures.json")
    if stored.is_file() and stored.stat().st_mtime >= result.stat().st_mtime:
        return Figures(**json.loads(stored.read_text()))
    videos = [read_video(path)[1] for path in (pair / "source.mp4", pair / "reference.mp4", result)]
    size = tuple(
        round(side * _MEASURED_SIDE / min(videos[0][0].shape[:2])) for side in videos[0][0].shape[:2]
    )
    moments = [
        np.array([resize_image(image, size) for image in images]) for images in zip(*videos, strict=True)
    ]
    dis, meter, popping = Dis(), PoppingMeter(len(videos)), []
    errors = [patch_error(ours, reference, dis) for _, reference, ours in moments[1::_FRAME_STEP]]
    for number, (before, now) in enumerate(pairwise(moments), 1):
        flows = (estimate_flow(dis, *images) for images in ((before[0], now[0]), (now[0], before[0])))
        flow = pair_flow(*(np.dstack(list(planes)) for planes in flows))
        planes = (np.moveaxis(frames, 3, 1) / np.float32(255) for frames in (before, now))
        popping.append(meter.add(number, next(planes), next(planes), flow)["popping"])
    _, reference_worst, worst = np.max(popping, axis=0).tolist()
    _, reference_lag, lag = (100 * tally.mean for tally in meter.lag)
    if not (encoded := result.parents[1] / f"encoded-{result.name}").exists():
        stylize(pair / "reference.mp4", encoded, style="none", duration=Fraction(1))
    _, first_reference, first = moments[0]
    first_error, encoding_error = (
        patch_error(one, first_reference, dis)
        for one in (first, resize_image(read_video(encoded)[1][0], size))
    )
    figures = Figures(
        fmean(errors),
        first_error,
        encoding_error,
        worst / reference_worst,
        lag,
        reference_lag,
        usage.cpu_s,
        usage.peak_mb,
    )
    stored.write_text(json.dumps(asdict(figures)))
    return figures


def write_blind_sheets(pair: Path, results: dict[str, Path], folder: Path) -> dict[str, list[str]]:
    """Draw some frames of the source and of the other videos; return their random order on each sheet."""
    rng = random.Random(zlib.crc32(f"{folder.name}/{pair.name}".encode()))
    paths = {"source": pair / "source.mp4", "reference": pair / "reference.mp4", **results}
    videos = {name: read_video(path)[1] for name, path in paths.items()}
    size = working_size(videos["source"][0].shape[0], videos["source"][0].shape[1], _BLIND_SIDE)
    columns = 2 if size[1] > size[0] else len(videos)
    orders = {}
    times = read_video(paths["source"])[0]
    midway = [bisect_left(times, second + 0.5) for second in range(int(times[-1] + 0.5))] or [len(times) // 2]
    for number in rng.sample(midway, min(_BLIND_FRAMES, len(midway))):
        name = f"blind-{pair.name}-{number}.png"
        orders[name] = rng.sample(sorted(videos.keys() - {"source"}), len(videos) - 1)
        sheet = Image.new("RGB", (columns * size[1], -(-len(videos) // columns) * size[0]))
        for index, video in enumerate(("source", *orders[name])):
            panel = Image.fromarray(resize_image(videos[video][number], size))
            sheet.paste(panel, (index % columns * size[1], index // columns * size[0]))
        sheet.save(folder / name, compress_level=1)
    return orders


def format_table(figures: dict[str, dict[str, Figures]], variants: Sequence[str]) -> str:
    """A row for each pair, with the variants side by side, and the means of the pairs that all have."""
    rows = {pair: [list(asdict(row[name]).values()) for name in variants] for pair, row in figures.items()}
    rows["mean"] = np.mean(list(rows.values()), axis=0).tolist()
    lines = [
        f"| {' / '.join(variants)} | {' | '.join(_COLUMNS)} |",
        "|---" + "|--:" * len(_COLUMNS) + "|",
    ]
    for pair, row in rows.items():
        cells = (" / ".join(f"{value:.1f}" for value in column) for column in zip(*row, strict=True))
        lines.append(f"| {pair} | {' | '.join(cells)} |")
    return "\n".join(lines) + "\n"


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("pairs", nargs="+", type=Path)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--keyframes", choices=("one", "second", "suggested"), default="second")
    parser.add_argument("--variant", nargs="+", type=Variant.parse, default=[Variant.parse("new")])
    parser.add_argument("--disturb", action="store_true", help="change each keyframe independently")
    parser.add_argument(
        "--blind", action="store_true", help="write sheets for a blind comparison, and no table"
    )
    options = parser.parse_args(arguments)
    out = options.out.resolve() / (options.keyframes + "-disturbed" * options.disturb)
    figures: dict[str, dict[str, Figures]] = {}
    orders: dict[str, list[str]] = {}
    for pair in (path.resolve() for path in options.pairs):
        results = {variant.name: out / variant.name / f"{pair.name}.mkv" for variant in options.variant}
        try:
            usages = {
                variant.name: render(pair, options.keyframes, variant, options.disturb, results[variant.name])
                for variant in options.variant
            }
        except RuntimeError as error:
            print(f"{pair.name} is left out, because a variant failed: {error}", file=sys.stderr)
            continue
        if options.blind:
            orders |= write_blind_sheets(pair, results, out)
        else:
            figures[pair.name] = {name: measure(pair, results[name], usages[name]) for name in results}
    if not (figures or orders):
        sys.exit("no pair could be rendered")
    if options.blind:
        (out / "key.json").write_text(json.dumps(orders, indent=1))
        return
    table = format_table(figures, [variant.name for variant in options.variant])
    (out / "table.md").write_text(table)
    print(table)


if __name__ == "__main__":
    main()
