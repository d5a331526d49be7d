"""Measure what gets the paint of the skin, in whole renders.

    PYTHONPATH=train python eval/skin_paint.py DATA --out FOLDER [--tree CHECKOUT]

Each video of scene_regions.toml is rendered with magenta skin. The figures are the shares of its regions that
have that colour. FOLDER keeps the renders, which a later run reuses.
"""

from __future__ import annotations

import argparse
import tomllib
from collections import defaultdict
from pathlib import Path

import cv2
import numpy as np
from programs import HERE, stylize
from scene_model import read_still

_REGIONS = Path(__file__).with_name("scene_regions.toml")
_MARKER = "skin=#FF00FF"
_MOST_GREEN = 0.5
"""The green of the marker, relative to its red and blue. It counts half-covered pixels, but nothing pink."""
_AFTER_S = 0.5
"""A render ends this long after its last still."""


def is_marked(rgb: np.ndarray) -> np.ndarray:
    """True where an image has the marker's hue, in light or in shade."""
    red, green, blue = np.moveaxis(rgb.astype(float), 2, 0)
    return np.asarray(green < _MOST_GREEN * np.minimum(red, blue))


def render_marked(source: Path, result: Path, duration: str, tree: Path) -> None:
    """Render the beginning of a video with magenta skin, unless the result exists."""
    if not result.exists():
        options = "--character", _MARKER, "--duration", duration
        stylize("anime", "standard", tree, options).used(source.resolve(), result)


def parse_arguments(description: str | None) -> argparse.Namespace:
    """Read the command line, and create the folder of the renders."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--tree", type=Path, default=HERE, help="default: this checkout")
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)
    return args


def main() -> None:
    args = parse_arguments(__doc__)
    regions = tomllib.loads(_REGIONS.read_text("utf-8"))["regions"]
    pixels = defaultdict(list)
    for region in regions:
        video = region["video"]
        result = args.out.resolve() / f"{Path(video).name}.mp4"
        duration = max(one["at"] for one in regions if one["video"] == video) + _AFTER_S
        render_marked(args.data / f"{video}.mp4", result, str(duration), args.tree)
        marked = is_marked(read_still(result, region["at"]))
        outline = np.array(region["outline"], np.int32).reshape(-1, 2)
        pixels[region["kind"]].append(
            marked[cv2.fillPoly(np.zeros(marked.shape, np.uint8), [outline], [1]) > 0]
        )
    for kind, parts in sorted(pixels.items()):
        each = ", ".join(f"{100 * one.mean():.0f}" for one in parts)
        print(f"{kind}: {np.concatenate(parts).mean():.1%} painted ({each})")


if __name__ == "__main__":
    main()
