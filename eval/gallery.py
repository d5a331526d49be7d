"""Render clips with several styles or versions, and write contact sheets, crops and a table.

    python eval/gallery.py CLIPS… --out DIR --style anime anime@TREE "ink --consistency 0" [--duration 1]

CLIPS are videos of one shot each, or folders of them. A style may be followed by options of `stylize`, and by
@TREE, a checkout of another version (`git worktree add TREE COMMIT`). DIR receives:

    STYLE/CLIP.mkv     the results, which a later run reuses; delete a folder to render it again
    sheet-N.png        the middle frame of each clip, as wide as on a phone: the source, then each style
    crops-CLIP.png     consecutive frames at full size, where the clip moves most
    popping-CLIP.png   each style's worst popping, below the source: both frames, then the pixels in magenta
    lag-CLIP.png       the same for lag
    table.md           E_warp divided by the source's, popping and lag (docs/metrics.md), and processor time
                       including start-up
    key.json           with --blind, the order of the styles in each row of the sheets
"""

from __future__ import annotations

import argparse
import json
import random
import re
import shlex
import zlib
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageDraw, ImageOps
from programs import HERE, stylize
from shot_flicker import Flicker, measure_videos

from scenivid import ScenividError, Window
from scenivid.evaluation.hotspots import Hotspot
from scenivid.evaluation.lockstep import open_lockstep
from scenivid.video.formats import VIDEO_SUFFIXES

_PHONE_WIDTH = 400
"""Width of a frame on the sheets, in pixels."""
_ROWS = 3
"""Clips on each sheet."""
_CROP_SIDE = 320
"""In pixels."""
_CROP_FRAMES = 4
_COLUMNS = "E_warp / source", "Popping, %", "Worst popping, %", "Lag, %", "Worst lag, %", "CPU, s"


@dataclass(frozen=True)
class Result:
    """A stylized clip."""

    path: Path
    cpu_s: float


def render(clip: Path, variant: str, duration: Fraction | None, out: Path) -> Result:
    """Stylize a clip as `STYLE [OPTIONS][@TREE]`, unless `out` has that result."""
    words, _, tree = variant.partition("@")
    style, *options = shlex.split(words) + (["--duration", str(float(duration))] if duration else [])
    name = re.sub(r"\W+", "-", variant)[-60:] + f"-{zlib.crc32(repr((variant, duration)).encode()):08x}"
    path = out.resolve() / name / f"{clip.stem}.mkv"
    timing = path.with_suffix(".json")
    if not (path.is_file() and timing.is_file()):
        path.parent.mkdir(parents=True, exist_ok=True)
        style = str(Path(style).resolve()) if Path(style).is_file() else style
        program = stylize(style, "standard", Path(tree or HERE), options)
        timing.write_text(json.dumps(program.used(clip.resolve(), path).cpu_s))
    return Result(path, json.loads(timing.read_text()))


def middle_frames(videos: Sequence[Path], window: Window, count: int) -> list[list[Image.Image]]:
    """For each video of `count` frames, some consecutive frames from the middle."""
    first = max(0, (count - _CROP_FRAMES) // 2)
    with open_lockstep(videos, Window(duration=window.duration, max_frames=first + _CROP_FRAMES)) as together:
        moments = [np.rint(255 * one.frames).astype(np.uint8) for one in together if one.index >= first]
    return [[Image.fromarray(np.dstack(frame)) for frame in video] for video in zip(*moments, strict=True)]


def busiest_box(frames: Sequence[Image.Image]) -> tuple[int, int, int, int]:
    """The square in which the first and the last frame differ most."""
    first, last = (np.asarray(frames[index].convert("L"), np.float32) for index in (0, -1))
    side = min(_CROP_SIDE, *first.shape)
    sums = cv2.blur(np.abs(last - first), (side, side), anchor=(0, 0))
    left, top = cv2.minMaxLoc(sums[: first.shape[0] - side + 1, : first.shape[1] - side + 1])[3]
    return left, top, left + side, top + side


def label(image: Image.Image, text: str) -> Image.Image:
    """Write into the image's corner, and return it."""
    ImageDraw.Draw(image).text((4, 2), text, "white", font_size=13, stroke_width=2, stroke_fill="black")
    return image


def save_grid(rows: Sequence[Sequence[Image.Image]], path: Path) -> None:
    """Write rows of equally wide images."""
    Image.fromarray(np.vstack([np.hstack([np.asarray(image) for image in row]) for row in rows])).save(path)


def save_hotspots(hotspots: Sequence[Hotspot | None], names: Sequence[str], path: Path) -> None:
    """Write the pictures of the videos that have a hotspot, one below the other."""
    rows = [
        [label(Image.fromarray(spot.picture), f"{name}: {spot.share:.1%} in frame {spot.frame}")]
        for spot, name in zip(hotspots, names, strict=True)
        if spot
    ]
    if rows:
        save_grid(rows, path)
    else:
        path.unlink(missing_ok=True)


def table_figures(flicker: Flicker, cpu_s: float) -> list[float]:
    """One video's figures, in the order of the table's columns."""
    shares = flicker.popping.mean, flicker.popping.peak, flicker.lag.mean, flicker.lag.peak
    return [flicker.e_warp_over_source, *(100 * share for share in shares), cpu_s]


def write_gallery(clips: Sequence[Path], args: argparse.Namespace) -> None:
    """Render and measure all clips, printing the table as it grows."""
    window, names = Window(duration=args.duration, long_side=args.long_side), ["source", *args.style]
    table, figures, rows, key = [], [], [], {}

    def add_row(*cells: str) -> None:
        table.append(f"| {' | '.join(cells)} |\n")
        print(table[-1], end="", flush=True)

    def add_figures(title: str, videos: Sequence[Sequence[float]]) -> None:
        for name, values in zip(names, videos, strict=True):
            add_row(title, f"`{name}`", *(f"{value:.2f}" for value in values))

    add_row("Clip", "Style", *_COLUMNS)
    add_row("---", "---", *["--:"] * len(_COLUMNS))
    for clip in clips:
        results = [render(clip, variant, args.duration, args.out) for variant in args.style]
        videos = [clip, *(result.path for result in results)]
        measured = measure_videos(videos, window, args.blur)
        figures.append(list(map(table_figures, measured, [0, *(result.cpu_s for result in results)])))
        add_figures(clip.stem, figures[-1])
        save_hotspots([one.popping.worst for one in measured], names, args.out / f"popping-{clip.stem}.png")
        save_hotspots([one.lag.worst for one in measured], names, args.out / f"lag-{clip.stem}.png")

        frames = middle_frames(videos, window, measured[0].frames)
        box = busiest_box(frames[0])
        crops = [[label(one.crop(box), name) for one in row] for row, name in zip(frames, names, strict=True)]
        save_grid(crops, args.out / f"crops-{clip.stem}.png")
        order, captions = list(range(1, len(names))), args.style
        if args.blind:
            random.Random(clip.stem).shuffle(order)
            key[clip.stem] = {chr(ord("A") + place): names[index] for place, index in enumerate(order)}
            captions = list(key[clip.stem])
        size = _PHONE_WIDTH, min(_PHONE_WIDTH, _PHONE_WIDTH * frames[0][0].height // frames[0][0].width)
        small = [ImageOps.pad(frames[index][-1], size) for index in (0, *order)]
        rows.append(list(map(label, small, [clip.stem, *captions])))
    add_figures("Median", np.nanmedian(figures, 0).tolist())
    (args.out / "table.md").write_text("".join(table), "utf-8")
    for start in range(0, len(rows), _ROWS):
        save_grid(rows[start : start + _ROWS], args.out / f"sheet-{start // _ROWS + 1}.png")
    if args.blind:
        (args.out / "key.json").write_text(json.dumps(key, indent=1))


def main(arguments: Sequence[str] | None = None) -> None:
    """Parse the command line and write the gallery."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--style", nargs="+", default=["ink", "anime"])
    parser.add_argument("--duration", type=Fraction, help="in seconds; by default the whole clip")
    parser.add_argument("--long-side", type=int, help="measure at no more than this size")
    parser.add_argument("--blur", type=float, default=0, help="in pixels, to measure; 4 merges halftone dots")
    parser.add_argument("--blind", action="store_true", help="shuffle the styles on the sheets")
    args = parser.parse_args(arguments)
    clips = []
    for path in args.clips:
        found = sorted(one for one in path.glob("*") if one.suffix.lower() in VIDEO_SUFFIXES)
        if not found and not path.is_file():
            parser.error(f"{path} is neither a video nor a folder of videos")
        clips += found or [path]
    if len({clip.stem for clip in clips}) < len(clips):
        parser.error("two clips have the same name: rename one")
    try:
        write_gallery(clips, args)
    except (ScenividError, RuntimeError, OSError) as exc:
        parser.exit(1, f"error: {exc}\n")


if __name__ == "__main__":
    main()
