"""Compare learned styles with the default, `scene`.

    python eval/learned_styles.py sheets PHOTO... --examples FOLDER --style NEW OLD --out DIR
    python eval/learned_styles.py video CLIP... --style STYLE... --out DIR

`sheets` writes a sheet for each photo, on which a blind judge ranks the shuffled results as "could belong to
these examples". The key is written to DIR.json, so that the judge can be given the whole folder.
`video` prints drift, popping and lag in percent, and the processor time with start-up, for whole clips.
"""

from __future__ import annotations

import argparse
import json
import random
from collections.abc import Sequence
from pathlib import Path
from string import ascii_uppercase

import coherence
import numpy as np
from gallery import label, save_grid
from PIL import Image, ImageOps
from programs import stylize

import scenivid

_DEFAULT = "scene"
_TILE = 720, 480
_EXAMPLE_SIZE = _TILE[0], _TILE[1] // 2


def write_sheets(photos: Sequence[Path], examples: Path, styles: Sequence[str], out: Path) -> None:
    """Show two examples and the results of three styles on each sheet."""
    files, key = sorted(examples.iterdir()), {}
    for photo in photos:
        generator = random.Random(f"{out.name} {photo.name}")
        shown = [Image.open(file).convert("RGB") for file in generator.sample(files, min(2, len(files)))]
        stacked = np.vstack([np.asarray(ImageOps.fit(image, _EXAMPLE_SIZE)) for image in shown])
        tiles = [label(ImageOps.pad(Image.fromarray(stacked), _TILE), "examples")]
        key[photo.stem] = dict(zip(ascii_uppercase, generator.sample(styles, len(styles)), strict=False))
        for letter, style in key[photo.stem].items():
            (frame,) = scenivid.frames(photo, style=style)
            tiles.append(label(ImageOps.pad(Image.fromarray(frame.pixels), _TILE), letter))
        save_grid([tiles[:2], tiles[2:]], out / f"{photo.stem}.png")
    out.with_name(f"{out.name}.json").write_text(json.dumps(key, indent=1))


def measure_clip(clip: Path, styles: Sequence[str], out: Path) -> list[list[float]]:
    """Render a clip losslessly, and return each style's drift, popping, lag and processor seconds."""
    results = [out / f"{clip.stem}-{number}.mkv" for number in range(len(styles))]
    seconds = [
        stylize(style, "standard", options=["--codec", "ffv1"]).used(clip.resolve(), result).cpu_s
        for style, result in zip(styles, results, strict=True)
    ]
    _, figures = coherence.measure([clip, *results])
    return [
        [100 * drift, 100 * popping, 100 * lag, cpu_s]
        for (_, drift, _, popping, lag), cpu_s in zip(figures, seconds, strict=True)
    ]


def compare_videos(clips: Sequence[Path], styles: Sequence[str], out: Path) -> None:
    """Print a row for each clip and style, and then each style's sums divided by those of the first."""
    print("| Clip | Style | Drift | Popping | Lag | Seconds |\n|---|---|--:|--:|--:|--:|")
    tables = []
    for clip in clips:
        tables.append(measure_clip(clip, styles, out))
        _print_rows(clip.stem, styles, tables[-1])
    sums = np.sum(tables, 0)
    _print_rows("ratio", styles, (sums / sums[0]).tolist())


def _print_rows(name: str, styles: Sequence[str], rows: Sequence[Sequence[float]]) -> None:
    for style, row in zip(styles, rows, strict=True):
        print(f"| {name} | {style} | {' | '.join(f'{value:.3g}' for value in row)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("command", choices=("sheets", "video"))
    parser.add_argument("inputs", type=Path, nargs="+", help="photos or clips that training didn't see")
    parser.add_argument("--style", type=Path, nargs="+", required=True, help="style files")
    parser.add_argument("--examples", type=Path, help="folder of the images that the styles learned from")
    parser.add_argument("--out", type=Path, required=True, help="folder for the sheets or the renders")
    args = parser.parse_args()
    if args.command == "sheets" and (args.examples is None or len(args.style) != 2):
        parser.error("sheets needs --examples and two styles")
    styles, out = [_DEFAULT, *(str(style.resolve()) for style in args.style)], args.out.resolve()
    out.mkdir(parents=True, exist_ok=True)
    if args.command == "sheets":
        write_sheets(args.inputs, args.examples, styles, out)
    else:
        compare_videos(args.inputs, styles, out)


if __name__ == "__main__":
    main()
