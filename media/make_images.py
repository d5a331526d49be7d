"""Make the manual's images of the styles and their options. Run it again when the weights have changed.

    python -m media.make_images examples/clip.mp4 docs [PORTRAIT]

The strip shows examples/demo.mp4. The manual's portrait is grace_hopper.jpg of Matplotlib's sample data.
"""

from __future__ import annotations

import sys
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
from PIL import Image, ImageDraw

from examples.deflicker_any_model import FlickeringModel
from media.make_demo_clip import ASTRONAUT, LAKE, SHOTS, first_frame
from scenivid import StylizeSettings, stylize
from scenivid.keyframes.prepare import keyframe_settings
from scenivid.style_tools.sheet import contact_sheet

AT = Fraction(1)
SHOWN = ("none", "anime", "scene", "ink", "aozora", "cel", "gouache")
TEXTURED = ("manga", "watercolor", "retro")
MOVING = StylizeSettings(style="aozora", duration=Fraction(3, 2))
DETAIL = 400, 300
"""Width and height of the part of an image that is shown, at 100 %."""
STRIP_CROPS = (340, 0, 780, 540), (200, 0, 640, 540), (195, 0, 635, 540)
"""The box that the strip shows of each shot of the demo clip."""
HEAD_CROP = 320, 130, 530, 340
"""The astronaut's head, close enough to show the outlines and textures."""
SKY_CROP = 340, 0, 880, 540
"""A square of the lake's shot that includes its sky."""
STYLE_TILE_SIDE = 210
"""The side of each of a style's two images in the README; the head is then shown at 100 %."""
STYLE_COLUMNS = 3


def main() -> None:
    """Write all images."""
    clip, docs, *more = map(Path, sys.argv[1:])
    pictures = docs / "pictures"
    pictures.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory() as scratch:
        work_dir = Path(scratch)
        strip(pictures)
        all_styles(pictures)
        outlines(pictures)
        textures(clip, more, work_dir, pictures)
        skies(clip, work_dir, pictures)
        keyframe(clip, work_dir, pictures)
        flicker(clip, work_dir, pictures)


def tile(shot: int, style: str) -> tuple[str, Image.Image]:
    """The label and the cropped first frame of a shot of the demo clip."""
    image = first_frame(shot, StylizeSettings(style=style))
    return label_of(style), image.crop(STRIP_CROPS[shot])


def label_of(style: str) -> str:
    """The text under a style's image."""
    return "source" if style == "none" else style


def strip(pictures: Path) -> None:
    """The first frame of each shot of the demo clip, in each style without textures."""
    shown = [tile(shot, style) for shot in SHOTS for style in SHOWN]
    save(contact_sheet(shown, 280, len(SHOWN)), pictures / "strip.jpg")


def all_styles(pictures: Path) -> None:
    """The README's image of each built-in style."""
    shown = [head_and_sky(style) for style in (*SHOWN, *TEXTURED, "dusk", "night")]
    save(contact_sheet(shown, 2 * STYLE_TILE_SIDE, STYLE_COLUMNS), pictures / "styles.jpg")


def head_and_sky(style: str) -> tuple[str, Image.Image]:
    """The label, and a head beside a landscape, since some styles differ in only one of them."""
    side = STYLE_TILE_SIDE
    pair = Image.new("RGB", (2 * side, side))
    for column, (shot, box) in enumerate(((ASTRONAUT, HEAD_CROP), (LAKE, SKY_CROP))):
        image = first_frame(shot, StylizeSettings(style=style))
        pair.paste(image.resize((side, side), Image.Resampling.LANCZOS, box), (column * side, 0))
    return label_of(style), pair


def outlines(pictures: Path) -> None:
    """The astronaut's head with three values of `--ink`."""
    shown = [
        (f"--ink {value}", first_frame(ASTRONAUT, StylizeSettings(style="ink", ink=value)).crop(HEAD_CROP))
        for value in (0, 0.5, 1)
    ]
    save(contact_sheet(shown, DETAIL[0], len(shown)), pictures / "outlines.jpg")


def textures(clip: Path, more: list[Path], work_dir: Path, pictures: Path) -> None:
    """A frame and a portrait in each textured style."""
    frame = work_dir / "frame.png"
    stylize(clip, frame, StylizeSettings(style="none", start=AT, duration=Fraction(1, 100)))
    images = [frame, *more]

    def detail(image: Path, style: str) -> Image.Image:
        stylize(image, work_dir / "result.png", StylizeSettings(style=style, overwrite=True))
        result = Image.open(work_dir / "result.png").convert("RGB")
        left = (result.width - DETAIL[0]) // 2
        top = round((result.height - DETAIL[1]) * (0.8 if result.width > result.height else 0.05))
        return result.crop((left, top, left + DETAIL[0], top + DETAIL[1]))

    shown = [(style, detail(image, style)) for image in (frame, images[-1]) for style in TEXTURED]
    save(contact_sheet(shown, DETAIL[0], len(TEXTURED)), pictures / "textures.jpg")


def skies(clip: Path, work_dir: Path, pictures: Path) -> None:
    """The clip's first frame under each painted sky."""
    first = StylizeSettings("scene", duration=Fraction(1, 100))
    variants = {
        "source": replace(first, style="none"),
        "--sky day --glow 0.5": replace(first, sky="day", glow=0.5),
        "--style dusk": replace(first, style="dusk"),
        "--style night": replace(first, style="night"),
    }
    shown = [
        (label, frames(clip, work_dir / f"sky-{number}", settings)[0])
        for number, (label, settings) in enumerate(variants.items())
    ]
    save(contact_sheet(shown, 800, 2), pictures / "skies.jpg")


def keyframe(clip: Path, work_dir: Path, pictures: Path) -> None:
    """A keyframe and a later frame. A watercolour with added balloons stands in for a painter's work."""
    short, key = work_dir / "short.mkv", work_dir / "00000.png"
    stylize(clip, short, replace(MOVING, style="none", size="540p", codec="ffv1"))
    stylize(short, key, StylizeSettings(style="watercolor", sky="dusk", duration=Fraction(1, 100)))
    painting = Image.open(key).convert("RGB")
    pen = ImageDraw.Draw(painting)
    for x, y, colour in ((250, 330, "#e8476f"), (520, 300, "#ffd34d"), (700, 350, "#4db8ff")):
        pen.line([(x, y), (x + 6, y + 75)], "#3a2a30", 2)
        pen.ellipse((x - 20, y - 26, x + 20, y + 26), colour, "#3a2a30", 2)
    painting.save(key)
    source = frames(short, work_dir / "unpainted", StylizeSettings(style="none"))
    result = frames(short, work_dir / "propagated", keyframe_settings(short, key, StylizeSettings()))
    shown = [
        ("first frame", source[0]),
        ("painted keyframe", painting),
        ("1.5 s later", source[-1]),
        ("propagated result", result[-1]),
    ]
    save(contact_sheet(shown, 640, 2), pictures / "painted.jpg")


def flicker(clip: Path, work_dir: Path, pictures: Path) -> None:
    """One row of pixels over time, for a model that flickers on purpose."""
    slices = [("source", time_slice(frames(clip, work_dir / "source", replace(MOVING, style="none"))))]
    for value in (0.0, 0.7, 1.0):
        folder = work_dir / f"restless-{100 * value:.0f}"
        after = frames(clip, folder, replace(MOVING, consistency=value), FlickeringModel())
        slices.append((f"--consistency {value:g}", time_slice(after)))
    save(contact_sheet(slices, 640, 2), pictures / "coherence.jpg")


def frames(
    clip: Path, folder: Path, settings: StylizeSettings, stylizer: FlickeringModel | None = None
) -> list[Image.Image]:
    """Frames of the clip under `settings`."""
    stylize(clip, folder, settings, stylizer=stylizer)
    return [Image.open(path).convert("RGB") for path in sorted(folder.iterdir())]


def time_slice(pictures: list[Image.Image], row: float = 0.75, stretch: int = 10) -> Image.Image:
    """One row of pixels of every frame, below each other: time runs down. What flickers shows as stripes."""
    rows = [np.asarray(picture)[round(row * picture.height)] for picture in pictures]
    return Image.fromarray(np.repeat(np.stack(rows), stretch, axis=0))


def save(picture: Image.Image, output: Path) -> None:
    """Write a JPEG of moderate size."""
    picture.save(output, quality=80, optimize=True)


if __name__ == "__main__":
    main()
