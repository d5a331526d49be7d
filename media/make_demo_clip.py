"""Make examples/demo.mp4: python -m media.make_demo_clip LAKE ASTRONAUT DOG

LAKE       images/land/myrabella8@2x.jpg of the Debian package endless-sky-high-dpi
ASTRONAUT  skimage/data/astronaut.png of scikit-image
DOG        original-files/movie1/VID_20191220_170832.mp4 of the Debian package forensics-samples-files

A virtual camera zooms into the two photographs. The dog is hand-held footage.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
from PIL import Image, ImageOps

from scenivid import StylizeSettings, frames

DEMO = Path(__file__).resolve().parents[1] / "examples" / "demo.mp4"
SIZE = 960, 540
RATE = 24
SHOT_FRAMES = 24
LAKE, ASTRONAUT, DOG = SHOTS = range(3)
CREDIT = (
    "Adapted from photographs by Myrabella (Wikimedia Commons, CC-BY-SA-3.0) and NASA (public domain), "
    "and a video by Joao Eriberto Mota Filho (CC-BY-SA-4.0). "
    "Licence: CC-BY-SA-4.0, https://creativecommons.org/licenses/by-sa/4.0/"
)


def push_in(photo: Path) -> Iterator[np.ndarray]:
    """Zoom slowly into the top of a photograph."""
    image = ImageOps.fit(Image.open(photo).convert("RGB"), SIZE, Image.Resampling.LANCZOS, centering=(0.5, 0))
    for zoom in np.linspace(1, 1.06, SHOT_FRAMES):
        matrix = cv2.getRotationMatrix2D((SIZE[0] / 2, SIZE[1] / 5), 0, zoom)
        yield cv2.warpAffine(np.asarray(image), matrix, SIZE, flags=cv2.INTER_CUBIC)


def read_frames(clip: Path, style: str) -> Iterator[np.ndarray]:
    """A clip in a style, as RGB frames of `SIZE`."""
    for frame in frames(clip, StylizeSettings(style=style)):
        yield cv2.resize(frame.pixels, SIZE, interpolation=cv2.INTER_AREA)


def first_frame(shot: int, settings: StylizeSettings) -> Image.Image:
    """The first frame of one of the demo clip's `SHOTS` under `settings`."""
    excerpt = replace(settings, start=Fraction(shot * SHOT_FRAMES, RATE), duration=Fraction(1, RATE))
    (frame,) = frames(DEMO, excerpt)
    return Image.fromarray(frame.pixels)


def write_video(images: Iterable[np.ndarray], path: Path, size: tuple[int, int], crf: int) -> None:
    """Encode RGB frames as H.264 with the credit."""
    with av.open(str(path), "w", options={"movflags": "+faststart"}) as file:
        file.metadata["comment"] = CREDIT
        stream = file.add_stream("libx264", rate=RATE, options={"crf": str(crf), "preset": "slow"})
        context = stream.codec_context
        (context.width, context.height), context.pix_fmt = size, "yuv420p"
        context.colorspace = context.color_primaries = context.color_trc = 1  # BT.709
        for image in images:
            frame = av.VideoFrame.from_ndarray(image, "rgb24")
            file.mux(stream.encode(frame.reformat(format="yuv420p", dst_colorspace="ITU709")))
        file.mux(stream.encode())


def main(lake: Path, astronaut: Path, dog: Path) -> None:
    """Write the three shots."""
    footage = islice(read_frames(dog, "none"), SHOT_FRAMES)
    write_video([*push_in(lake), *push_in(astronaut), *footage], DEMO, SIZE, 21)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
