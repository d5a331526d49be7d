"""Streams whose images change their size on the way: calls, browsers' recordings."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
import pytest

from scenivid.video.open import open_video
from scenivid.video.reading.clips import frames_to_stored_clips
from scenivid.video.reading.diagnostics import ReadDiagnostics


@pytest.mark.parametrize("stored", [False, True])
@pytest.mark.torch
def test_a_phone_turned_during_a_call_shows_no_squashed_faces(tmp_path: Path, stored: bool) -> None:
    """The size changes twice within one track; a square stays one, with black beside it."""
    path = tmp_path / "call.mkv"
    shapes = [(160, 90), (160, 90), (90, 160), (90, 160), (160, 90)]
    with av.open(str(path), "w") as file:
        track = file.add_stream("mjpeg", rate=10, width=160, height=90, pix_fmt="yuv420p")
        track.codec_context.color_range = 2
        for number, (width, height) in enumerate(shapes):
            image = np.full((height, width, 3), 90, np.uint8)
            image[height // 2 - 20 : height // 2 + 20, width // 2 - 20 : width // 2 + 20] = 250
            data = cv2.imencode(".jpg", image, [cv2.IMWRITE_JPEG_QUALITY, 98])[1].tobytes()
            packet = av.Packet(data)
            packet.stream, packet.time_base, packet.pts, packet.dts = track, Fraction(1, 10), number, number
            packet.is_keyframe = True
            file.mux(packet)
    with open_video(path) as reader:
        if stored:
            info = replace(reader.info, codec="h264", color=replace(reader.info.color, full_range=True))
            with av.open(str(path)) as file:
                actual = ReadDiagnostics(path)
                (clip,) = frames_to_stored_clips(file.decode(video=0), info, 9, actual)
            frames, notes = clip.luma, actual.notes
        else:
            (rgb,) = reader.clips(9)
            frames, notes = rgb.pixels.numpy()[:, 1], reader.notes
    assert notes == ("the frame size changes from 160x90 to 90x160 at 0.200 s: scaled to fit the first size",)
    for frame, (width, height) in zip(frames, shapes, strict=True):
        white = np.argwhere(frame > 170)
        tall, wide = np.ptp(white, axis=0) + 1
        assert tall == pytest.approx(40 * 90 / height, abs=2) and wide == pytest.approx(tall, abs=2)
        assert (frame[:, :50].max() < 20) == (height > width)
