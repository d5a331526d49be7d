"""How much processor time tile reuse saves: `--quality standard` compared with `best`.

    python eval/tile_reuse.py CLIP… [--style NAME…] [--frames 16] [--precision auto]

Clips keep their size, and the times include decoding and encoding. All runs share one process and its
compiled models. The time of a clip's first two frames is subtracted, because a shot begins with a whole
frame. Clips that are too small for tiles are listed, and left out of the medians. Styles that otherwise
reuse no tiles, because they gain too little, are made to.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from dataclasses import dataclass, replace
from pathlib import Path
from statistics import median
from unittest.mock import patch

from benchmarks.clips import excerpt

from scenivid import StylizeSettings
from scenivid.engine import plan
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.run import stylize_cached
from scenivid.stages.reuse.stages import Select
from scenivid.video.open import probe

_START_FRAMES = 2
"""A single frame would be stylized as an image."""
_MODELS_PER_STYLE = 4
"""The loaded model, and those compiled for whole frames, bands and tiles."""


@dataclass(frozen=True)
class Timing:
    """The cost of one clip with one set of options."""

    frame_ms: float
    reuses_tiles: bool


def time_frames(cache: ModelCache, start: Path, clip: Path, settings: StylizeSettings) -> Timing:
    """Measure the frames that `clip` has beyond those of `start`."""
    output = clip.with_name("result.mp4")
    stylize_cached(cache, start, output, settings)  # compiles the model for this size
    began = time.process_time()
    stylize_cached(cache, start, output, settings)
    between = time.process_time()
    report = stylize_cached(cache, clip, output, settings)
    seconds = (time.process_time() - between) - (between - began)
    return Timing(1000 * seconds / (report.frames - _START_FRAMES), Select.name in report.stages)


def _even_size(clip: Path) -> tuple[int, int]:
    info = probe(clip)
    return info.width // 2 * 2, info.height // 2 * 2


@patch.object(plan, "gains_from_tiles", lambda card, quality: not card.flats)
def main() -> None:
    """Print a row for each clip and style, and each style's median."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clips", type=Path, nargs="+")
    parser.add_argument("--style", nargs="+", default=["aozora", "cel", "gouache"])
    parser.add_argument("--frames", type=int, default=16)
    parser.add_argument("--precision", default="auto")
    args = parser.parse_args()
    if args.frames <= _START_FRAMES:
        parser.error(f"--frames must be more than {_START_FRAMES}")
    cache = ModelCache(_MODELS_PER_STYLE * len(args.style))
    savings: dict[str, list[float]] = {}
    print("| Clip | Style | Whole frames, ms | Tiles, ms | Saving |")
    for source in sorted(args.clips, key=_even_size):
        with tempfile.TemporaryDirectory(prefix="scenivid-") as work:
            start = excerpt(source, Path(work, "start.mp4"), _even_size(source), _START_FRAMES)
            clip = excerpt(source, Path(work, "clip.mp4"), _even_size(source), args.frames)
            for style in args.style:
                settings = StylizeSettings(style=style, precision=args.precision, overwrite=True)
                tiles = time_frames(cache, start, clip, settings)
                if not tiles.reuses_tiles:
                    print(f"| {source.stem} | {style} | {tiles.frame_ms:.0f} | not used | |")
                    continue
                whole = time_frames(cache, start, clip, replace(settings, quality="best"))
                saving = 1 - tiles.frame_ms / whole.frame_ms
                savings.setdefault(style, []).append(saving)
                times = f"{whole.frame_ms:.0f} | {tiles.frame_ms:.0f}"
                print(f"| {source.stem} | {style} | {times} | {saving:.0%} |", flush=True)
    for style, values in savings.items():
        spread = f"from {min(values):.0%} to {max(values):.0%}"
        print(f"{style}: median {median(values):.1%}, {spread}, on {len(values)} clips")


if __name__ == "__main__":
    main()
