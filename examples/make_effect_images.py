"""Make the manual's images of faces, water, `--only` and people in motion.

    python examples/make_effect_images.py docs --lake LAKE.jpg --walkers vtest.avi --portraits A.jpg B.jpg

The manual's lake is summer_1am of KDE's plasma-workspace-wallpapers, and vtest.avi is one of OpenCV's
samples. An image whose input is not given stays as it is.
"""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

from make_demo_clip import DEMO
from make_images import save
from PIL import Image

from scenivid import StylizeSettings, frames
from scenivid.engine.sheet import contact_sheet

SOURCE, ANIME = StylizeSettings(style="none"), StylizeSettings(style="anime")
WALK_START, WALK_SECONDS, WALK_FRAME_MS = Fraction(53), Fraction(2), 100
"""The excerpt of vtest.avi in which people come closest, and that file's frame duration."""
WALK_CROP = (200, 136, 768, 576)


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
    """The demo clip's first frame with either part stylized."""
    first = replace(ANIME, duration=Fraction(1, 100))
    parts = ("people", "background")
    shown = [(f"--only {part}", render(DEMO, replace(first, only=part))[0]) for part in parts]
    save(contact_sheet(shown, 720, len(shown)), pictures / "only.jpg")


def motion(walkers: Path, pictures: Path) -> None:
    """An animation of the source beside `anime`."""
    excerpts = [replace(one, start=WALK_START, duration=WALK_SECONDS) for one in (SOURCE, ANIME)]
    first, *rest = (
        contact_sheet([("source", before.crop(WALK_CROP)), ("--style anime", after.crop(WALK_CROP))], 480, 2)
        for before, after in zip(*(render(walkers, one) for one in excerpts), strict=True)
    )
    first.save(pictures / "walking.webp", save_all=True, append_images=rest, duration=WALK_FRAME_MS, loop=0)


def main() -> None:
    """Write the images whose inputs the command line names."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("docs", type=Path, help="the manual's folder")
    parser.add_argument("--portraits", type=Path, nargs="+", help="square portraits")
    parser.add_argument("--lake", type=Path, help="a photograph of calm water under a sky")
    parser.add_argument("--walkers", type=Path, help="OpenCV's vtest.avi")
    args = parser.parse_args()
    pictures = args.docs / "pictures"
    pictures.mkdir(parents=True, exist_ok=True)
    only(pictures)
    for make, source in ((faces, args.portraits), (water, args.lake), (motion, args.walkers)):
        if source:
            make(source, pictures)


if __name__ == "__main__":
    main()
