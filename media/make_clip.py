"""Make examples/clip.mp4 and its packaged copy: a camera pans across a photograph, with audio.

    python -m media.make_clip "PATH/TO/images/land/city14-sfiera@2x.jpg"

The photograph is by Chris Pickel (sfiera.net), CC-BY-SA-4.0, from the Debian package endless-sky-high-dpi.
The clip is an adaptation of it under the same licence. The audio, a breeze and a few notes, is computed here.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np

ROOT = Path(__file__).resolve().parents[1]
WIDTH = 1280
HEIGHT = 720
RATE = 24
SECONDS = 3
AUDIO_HZ = 44100
FOCAL_PX = 1500
"""The photograph's assumed focal length: a horizontal field of view of 51°."""
CREDIT = (
    "Adapted from a photograph by Chris Pickel (sfiera.net), endless-sky images/land/city14-sfiera. "
    "Licence: CC-BY-SA-4.0, https://creativecommons.org/licenses/by-sa/4.0/"
)


def grade(photo: np.ndarray) -> np.ndarray:
    """The photograph without its green cast, and with its shadows lifted. Both are uint8 RGB."""
    sky = photo[: len(photo) // 3].mean((0, 1))
    balanced = (photo / 255 * sky.mean() / sky).clip(0, 1)
    lifted = 2.9 * balanced / (1 + 2.25 * balanced)
    grey = lifted.mean(2, keepdims=True)
    return np.rint((grey + 1.25 * (lifted - grey)).clip(0, 1) * 255).astype(np.uint8)


def frames(photo: np.ndarray) -> Iterator[np.ndarray]:
    """The views of a pinhole camera that pans to the right, tilts up and zooms in a little."""
    rows, columns = photo.shape[:2]
    to_photo = np.array([[FOCAL_PX, 0, columns / 2], [0, FOCAL_PX, rows / 2], [0, 0, 1]])
    corners = np.array([[[0, 0], [WIDTH, 0], [0, HEIGHT], [WIDTH, HEIGHT]]], float)
    for phase in np.linspace(0, 1, RATE * SECONDS):
        ease = (phase + phase * phase * (3 - 2 * phase)) / 2
        tilt, pan, zoom = np.radians(0.1 + 0.9 * ease), np.radians(-3.6 + 7 * ease), 1.11 + 0.05 * ease
        camera = np.array([[FOCAL_PX * zoom, 0, WIDTH / 2], [0, FOCAL_PX * zoom, HEIGHT / 2], [0, 0, 1]])
        homography = to_photo @ cv2.Rodrigues(np.array([tilt, pan, 0]))[0] @ np.linalg.inv(camera)
        footprint = cv2.perspectiveTransform(corners, homography)
        assert (footprint >= 0).all() and (footprint < (columns, rows)).all(), (
            "the view leaves the photograph"
        )
        flags = cv2.INTER_LANCZOS4 | cv2.WARP_INVERSE_MAP
        yield cv2.warpPerspective(photo, homography, (WIDTH, HEIGHT), None, flags, cv2.BORDER_REPLICATE)


def synthesize_audio() -> np.ndarray:
    """Float stereo in [-1, 1], [2, samples]."""
    rng = np.random.default_rng(1)
    samples = AUDIO_HZ * SECONDS
    t = np.arange(samples) / AUDIO_HZ
    noise = np.fft.rfft(rng.standard_normal((2, samples)))
    hertz = np.fft.rfftfreq(samples, 1 / AUDIO_HZ)
    breeze = np.fft.irfft(noise / (1 + (hertz / 350) ** 2), samples)
    mix = 0.08 * breeze / breeze.std() * (0.6 + 0.4 * np.sin(2 * np.pi * t / SECONDS - 1))
    for start, pitch in ((0.1, 523.25), (0.7, 659.25), (1.3, 783.99), (1.9, 1046.5)):
        since = np.clip(t - start, 0, None)
        mix = mix + 0.12 * (t >= start) * np.exp(-3 * since) * np.sin(2 * np.pi * pitch * since)
    fade = np.clip(np.minimum(t, SECONDS - t) / 0.1, 0, 1)
    return (np.clip(mix, -1, 1) * fade).astype(np.float32)


def main(photo: Path, output: Path) -> None:
    """Encode the video and the audio into `output`."""
    image = grade(cv2.cvtColor(cv2.imread(str(photo)), cv2.COLOR_BGR2RGB))
    with av.open(str(output), "w", options={"movflags": "+faststart"}) as file:
        video = file.add_stream("libx264", rate=RATE, options={"crf": "23", "preset": "slow"})
        context = video.codec_context
        context.width, context.height, context.pix_fmt = WIDTH, HEIGHT, "yuv420p"
        context.colorspace = context.color_primaries = context.color_trc = 1  # BT.709
        audio = file.add_stream("aac", rate=AUDIO_HZ, layout="stereo")
        file.metadata["title"] = "scenivid example clip"
        file.metadata["comment"] = CREDIT
        for index, pixels in enumerate(frames(image)):
            frame = av.VideoFrame.from_ndarray(pixels, "rgb24")
            frame = frame.reformat(format="yuv420p", dst_colorspace="ITU709", dst_color_range="MPEG")
            frame.pts, frame.time_base = index, Fraction(1, RATE)
            file.mux(video.encode(frame))
        file.mux(video.encode())
        wave = av.AudioFrame.from_ndarray(synthesize_audio(), "fltp", "stereo")
        wave.sample_rate, wave.pts, wave.time_base = AUDIO_HZ, 0, Fraction(1, AUDIO_HZ)
        fifo = av.AudioFifo()
        fifo.write(wave)
        while (part := fifo.read(1024, partial=True)) is not None:
            file.mux(audio.encode(part))
        file.mux(audio.encode())


if __name__ == "__main__":
    main(Path(sys.argv[1]), ROOT / "examples" / "clip.mp4")
    shutil.copy(ROOT / "examples" / "clip.mp4", ROOT / "scenivid" / "ui" / "static")
