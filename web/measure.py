"""Measure the browser app in headless Chromium, without a GPU. Run `make web` first.

python web/measure.py examples/clip.mp4 --seconds 10

For each clip and quality, it prints what the app chose and estimated, the job's wall time, and the processor
time per frame of all of the browser's processes. A clip that is too short is played forwards and backwards.
"""

from __future__ import annotations

import argparse
import itertools
import json
import sys
import tempfile
from fractions import Fraction
from pathlib import Path

import av
import psutil

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests" / "web"))
from browser_page import choose, finished, launched, served, start_over

from scenivid import FlickerSettings, evaluate_flicker

RATE = 30
"""Frames per second of the measured video."""


def main() -> None:
    """Print a line of JSON for each clip and quality."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("clips", nargs="+", type=Path)
    parser.add_argument("--seconds", type=float, default=1, help="length, up to 12")
    parser.add_argument("--height", type=int, default=720, help="shorter side of the source")
    parser.add_argument("--style", default="aozora")
    parser.add_argument(
        "--quality", nargs="+", default=["auto"], choices=["auto", "draft", "standard", "best"]
    )
    parser.add_argument("--flicker", action="store_true", help="also measure E_warp and sharpness")
    options = parser.parse_args()
    count = round(min(options.seconds, 12) * RATE)  # the app trims longer videos
    with tempfile.TemporaryDirectory() as scratch, served() as address, launched() as browser:
        source, result, page = Path(scratch) / "source.mp4", Path(scratch) / "result.mp4", browser.new_page()
        page.set_default_timeout(0)
        page.goto(address)
        for clip, quality in itertools.product(options.clips, options.quality):
            write_looped(clip, source, count, options.height)
            choose(page, source, options.style, None if quality == "auto" else quality)
            page.wait_for_function(
                "!document.querySelector('canvas.thumbnail:not([data-ready]), .stage .slow')"
            )
            estimate, before = page.locator(".estimate", has_text="about").inner_text(), processor_seconds()
            seconds = finished(page, result)
            row = {
                "clip": clip.stem,
                "quality": page.locator("label:has([name=quality]:checked)").inner_text(),
                "estimate": estimate,
                "seconds": round(seconds, 1),
                "fps": round(count / seconds, 2),
                "cpu_seconds_per_frame": round((processor_seconds() - before) / count, 3),
            }
            start_over(page)
            if options.flicker:
                row |= flicker(source, result, count)
            sys.stdout.write(json.dumps(row) + "\n")
            sys.stdout.flush()


def write_looped(clip: Path, path: Path, count: int, side: int) -> None:
    """Write `count` frames of a clip, with this shorter side."""
    with av.open(str(clip)) as file:
        frames = list(itertools.islice(file.decode(video=0), count))
    scale = side / min(frames[0].width, frames[0].height)
    width, height = (2 * round(length * scale / 2) for length in (frames[0].width, frames[0].height))
    with av.open(str(path), "w") as file:
        video = file.add_stream(
            "libx264", RATE, {"crf": "12", "preset": "superfast"}, width=width, height=height
        )
        for index, frame in zip(range(count), itertools.cycle(frames + frames[-2:0:-1]), strict=False):
            pixels = frame.to_ndarray(width=width, height=height, format="yuv420p", interpolation="AREA")
            scaled = av.VideoFrame.from_ndarray(pixels, "yuv420p")
            scaled.pts, scaled.time_base = index, Fraction(1, RATE)
            file.mux(video.encode(scaled))
        file.mux(video.encode())


def flicker(source: Path, result: Path, count: int) -> dict[str, float]:
    """E_warp and sharpness of a result, divided by those of the source at the same size."""
    with av.open(str(result)) as file:
        context = file.streams.video[0].codec_context
        side = min(context.width, context.height)
    write_looped(source, same_size := source.with_name("same-size.mp4"), count, side)
    found = evaluate_flicker(same_size, result, settings=FlickerSettings(perceptual=False)).to_dict()
    return {key: round(found[key], 3) for key in ("e_warp_over_source", "sharpness_ratio")}


def processor_seconds() -> float:
    """What the browser's processes have used so far."""
    children = psutil.Process().children(recursive=True)
    return float(sum(sum(child.cpu_times()[:2]) for child in children if "chrom" in child.name()))


if __name__ == "__main__":
    main()
