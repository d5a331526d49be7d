"""A small video of several shots, for tests of what happens at cuts."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest
from small_runs import Stop

from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import StylizeSettings, stylize

LENGTHS = (9, 5, 13, 3, 8, 10)
"""Frames of each shot."""
CUTS = (0, 9, 14, 27, 30, 38)
"""Frame with which each begins."""
DETECTED = ((0, 8), (9, 26), (27, 29), (30, 37), (38, 47))
"""The first and last frame of the shots that a run finds. It misses the cut at 14."""


def make_video(
    path: Path,
    codec: str = "libx264",
    size: tuple[int, int] = (96, 64),
    times: int = 1,
    shots: int = len(LENGTHS),
) -> Path:
    """Shots of drifting texture at an uneven rate, with audio; a key frame every five frames or so.

    Args:
        times: how many times as long the shots are.
        shots: how many of them.
    """
    width, height = size
    # Tests compare two such videos, and by itself x264 may encode small frames otherwise each time.
    x264 = {"g": "5", "bf": "2", "preset": "fast", "x264-params": "cpu-independent=1"}
    options = x264 if codec == "libx264" else {}
    with av.open(str(path), "w") as file:
        stream = file.add_stream(codec, rate=25, options=options)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = width, height, "yuv420p"
        stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        audio = file.add_stream("aac" if codec == "libx264" else "pcm_s16le", rate=8000, layout="mono")
        number = 0
        for shot, length in enumerate(LENGTHS[:shots]):
            draw = np.random.default_rng(shot)
            noise = draw.random((height + 40, width + 40, 3), np.float32)
            wide = cv2.GaussianBlur(noise, (0, 0), 2 + shot % 3)
            wide = (wide - wide.min()) / (wide.max() - wide.min()) * 200 + 20 * draw.random(3, np.float32)
            for index in range(length * times):
                shift = (index // times) % 40
                picture = np.ascontiguousarray(wide[shift : shift + height, shift : shift + width])
                frame = av.VideoFrame.from_ndarray(picture.astype(np.uint8), "rgb24").reformat(
                    format="yuv420p"
                )
                frame.pts, frame.time_base = 40 * number + 3 * (number % 3), Fraction(1, 1000)
                file.mux(stream.encode(frame))
                samples = av.AudioFrame.from_ndarray(np.full((1, 320), 100 * shot, np.int16), "s16", "mono")
                samples.sample_rate, samples.pts, samples.time_base = 8000, number * 320, Fraction(1, 8000)
                file.mux(audio.encode(samples))
                number += 1
        file.mux(stream.encode())
        file.mux(audio.encode())
    return path


def check_resumed_and_split_runs(video: Path, settings: StylizeSettings) -> None:
    """Uninterrupted, resumed and split runs write the same bytes. The video needs at least four shots."""
    whole, resumed, parts = (video.with_name(f"{name}.mp4") for name in ("whole", "resumed", "parts"))
    stylize(video, whole, settings)

    def stop(done: int, expected: int | None) -> None:
        if done == 26:  # in a shot, some frames after a finished segment
            raise Stop

    with pytest.raises(Stop):
        stylize(video, resumed, replace(settings, resume=True), stop)
    stylize(video, resumed, replace(settings, resume=True))
    stylize_in_parts(video, parts, settings, InlinePool())
    assert whole.read_bytes() == resumed.read_bytes() == parts.read_bytes()
