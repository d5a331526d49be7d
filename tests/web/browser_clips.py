"""Clips for the browser app's tests, and comparisons of results."""

from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np

from scenivid import StylizeSettings, frames

CLIP = Path(__file__).resolve().parents[2] / "scenivid" / "training" / "learn" / "example.mp4"


def photo():
    """320 x 168."""
    return cv2.pyrDown(next(frames(CLIP, StylizeSettings(style="none"))).pixels)


def pan(path, count, cut=None, size=(160, 96)):
    """A pan over a photograph, which is upside down and has other colours from frame `cut` on."""
    width, height = size
    scene = cv2.resize(photo(), (width + 2 * count, height), interpolation=cv2.INTER_AREA)
    views = [scene[:, 2 * index : 2 * index + width] for index in range(count)]
    return write(path, [view if cut is None or t < cut else 255 - view[::-1] for t, view in enumerate(views)])


def write(path, views):
    with av.open(str(path), "w", options={"movflags": "faststart"} if path.suffix == ".mp4" else {}) as file:
        video = file.add_stream("libx264", rate=30, options={"crf": "8"})
        video.codec_context.height, video.codec_context.width, _ = views[0].shape
        for index, view in enumerate(views):
            frame = av.VideoFrame.from_ndarray(np.ascontiguousarray(view), "rgb24")
            frame.pts, frame.time_base = index, Fraction(1, 30)
            file.mux(video.encode(frame))
        file.mux(video.encode())
    return path


def decoded(path):
    return [frame.pixels for frame in frames(path, StylizeSettings(style="none"))]


def psnr(one, other):
    return 10 * np.log10(255**2 / max(np.square(one.astype(float) - other).mean(), 1e-9))
