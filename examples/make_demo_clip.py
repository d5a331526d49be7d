"""Make examples/demo.mp4, with a person, an object and a scene: python examples/make_demo_clip.py FOLDER

FOLDER is `skimage/data` of scikit-image. A virtual camera films two of its photographs, and the third shot is
from examples/clip.mp4.
"""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path

import av
import cv2
import numpy as np
from PIL import Image, ImageOps

from scenivid import StylizeSettings, frames

DEMO = Path(__file__).resolve().with_name("demo.mp4")
SIZE, RATE, SHOT_FRAMES = (960, 540), 24, 30
CREDIT = (
    "Adapted from photographs by NASA (public domain), Rachel Michetti (CC0) and Chris Pickel (sfiera.net). "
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


def main(folder: Path) -> None:
    """Write the three shots."""
    scene = islice(read_frames(DEMO.with_name("clip.mp4"), "none"), SHOT_FRAMES)
    write_video([*push_in(folder / "astronaut.png"), *push_in(folder / "coffee.png"), *scene], DEMO, SIZE, 21)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
