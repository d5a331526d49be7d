"""Make the manual's images of faces, water, `--only` and a talking head.

    python -m media.make_effect_images docs --lake LAKE.jpg --portraits A.jpg B.jpg
    python -m media.make_effect_images docs --talker movie-hello.mp4

The manual's lake is summer_1am of KDE's plasma-workspace-wallpapers, and movie-hello.mp4 is in the
Debian package forensics-samples-files. An image whose input is not given stays as it is.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
from PIL import Image

from media.make_demo_clip import ASTRONAUT, first_frame, write_video
from media.make_images import save
from scenivid import StylizeSettings, frames
from scenivid.style_tools.sheet import contact_sheet

SOURCE = StylizeSettings(style="none")
ANIME = StylizeSettings(style="anime")
TALK_START = Fraction(1, 2)
TALK_CROP = (122, 88, 300, 266)
"""The speaker in the webcam inset of movie-hello.mp4."""
TALK_SIZE = 540, 540
TALK_STEP = 3
"""Reduces its 30 fps to the rate of the animation."""
FRAME_MS = 100
EXCERPT_SECONDS = Fraction(2)
ANIMATION_QUALITY = 65


def render(source: Path, settings: StylizeSettings) -> list[Image.Image]:
    """The frames of a video or an image under `settings`."""
    return [Image.fromarray(frame.pixels) for frame in frames(source, settings)]


def faces(portraits: Sequence[Path], pictures: Path) -> None:
    """Square portraits, and below them the same in `anime`, at the resolution at which it draws video."""
    rows = (SOURCE, replace(ANIME, size="540p"))
    shown = [("", render(path, settings)[0]) for settings in rows for path in portraits]
    save(contact_sheet(shown, 320, len(portraits), labels=False), pictures / "people.jpg")


def water(lake: Path, pictures: Path) -> None:
    """A lake that mirrors two painted skies."""
    variants = {"source": SOURCE, "--style anime": ANIME, "--sky day": replace(ANIME, sky="day")}
    shown = [(label, render(lake, replace(one, size="720p"))[0]) for label, one in variants.items()]
    save(contact_sheet(shown, 520, len(shown)), pictures / "water.jpg")


def only(pictures: Path) -> None:
    """The demo clip's astronaut with either part stylized."""
    parts = ("people", "background")
    shown = [(f"--only {part}", first_frame(ASTRONAUT, replace(ANIME, only=part))) for part in parts]
    save(contact_sheet(shown, 720, len(shown)), pictures / "only.jpg")


def talking(talker: Path, pictures: Path) -> None:
    """A talking head, which is cut out and enlarged before it is stylized."""
    excerpt = render(talker, replace(SOURCE, start=TALK_START, duration=EXCERPT_SECONDS))
    source = [frame.resize(TALK_SIZE, Image.Resampling.LANCZOS, TALK_CROP) for frame in excerpt]
    with TemporaryDirectory() as scratch:
        inset = Path(scratch) / "inset.mp4"
        write_video(map(np.asarray, source), inset, TALK_SIZE, crf=14)
        result = render(inset, ANIME)
    pairs = list(zip(source, result, strict=True))[::TALK_STEP]
    sheets = [
        contact_sheet([("source", before), ("--style anime", after)], 300, 2) for before, after in pairs
    ]
    save_animation(sheets, FRAME_MS, pictures / "talking.webp")


def save_animation(
    images: Iterable[Image.Image], frame_ms: int | list[int], output: Path, quality: int = ANIMATION_QUALITY
) -> None:
    """Write a WebP file that loops, with one duration for all images or one for each."""
    first, *rest = images
    first.save(output, save_all=True, append_images=rest, duration=frame_ms, loop=0, quality=quality)


def main() -> None:
    """Write the images whose inputs the command line names."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("docs", type=Path, help="the manual's folder")
    parser.add_argument("--portraits", type=Path, nargs="+", help="square portraits")
    parser.add_argument("--lake", type=Path, help="a photograph of calm water under a sky")
    parser.add_argument("--talker", type=Path, help="movie-hello.mp4 of forensics-samples")
    args = parser.parse_args()
    pictures = args.docs / "pictures"
    pictures.mkdir(parents=True, exist_ok=True)
    only(pictures)
    inputs = {faces: args.portraits, water: args.lake, talking: args.talker}
    for make, source in inputs.items():
        if source:
            make(source, pictures)


if __name__ == "__main__":
    main()
