"""Runs of the engine on a small clip, and a style that fails."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from pathlib import Path
from typing import TYPE_CHECKING

import av
import numpy as np

from scenivid.engine import StylizeSettings, stylize
from scenivid.machine.lazy import torch
from scenivid.pixels import Pixels
from scenivid.styles.card import ModelCard
from scenivid.styles.lite.shape import LiteParams
from scenivid.video.open import open_video

if TYPE_CHECKING:
    from torch import Tensor

IDENTITY = StylizeSettings(style="none", codec="ffv1", device="cpu")
FRAMES = 11
SMALL = LiteParams((8, 8, 8), (0, 0), (1,), (0, 0), head=8)


SHORT_PIECES = """
import time
from scenivid.engine import session
from scenivid.engine.resume.journal import Journal
from scenivid.stages.shots import SegmentLengths

session.segment_lengths = lambda rate: SegmentLengths({frames})
if {slow}:
    add = Journal.add
    Journal.add = lambda self, *rest: (add(self, *rest), time.sleep(0.3))  # so that it is killed in time
"""
"""For a process that is killed: segments of so many frames, not of five seconds."""


class Stop(Exception):
    """Raised by a test in the middle of a run."""


def make_clip(path: Path) -> Path:
    """Eleven frames of moving colour, lossless, with an uneven rate."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", rate=25)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = 96, 64, "bgr0"
        stream.time_base = stream.codec_context.time_base = Fraction(1, 1000)
        y, x = np.mgrid[:64, :96]
        for index in range(FRAMES):
            bands = [127 + 120 * np.sin((x + k * y + 5 * index) / (7 + 3 * k)) for k in range(3)]
            frame = av.VideoFrame.from_ndarray(np.dstack(bands).astype(np.uint8), "rgb24").reformat(
                format="bgr0"
            )
            frame.pts, frame.time_base = 40 * index + 3 * (index % 3), Fraction(1, 1000)
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def random_style(folder: Path, params: LiteParams = SMALL) -> str:
    """A lite network with random weights: it changes pictures visibly, and depends on its surroundings."""
    from scenivid.styles.checkpoint import save_checkpoint  # both import torch
    from scenivid.styles.lite.network import Lite

    network = Lite(params)
    with torch.no_grad():
        for weight in network.parameters():
            weight.add_(0.02 * torch.randn_like(weight))
    path = folder / "random.safetensors"
    save_checkpoint(path, network, ModelCard(name="random", architecture="lite", params=vars(params)))
    return str(path)


def random_settings(folder: Path) -> StylizeSettings:
    """A small network with random weights, by torch in full precision on the CPU."""
    torch.manual_seed(0)
    style = random_style(folder)
    return StylizeSettings(style=style, device="cpu", engine="torch", precision="fp32")


def read_array(path: Path) -> tuple[Pixels, list[Fraction]]:
    """All frames, [T, 3, H, W], and their timestamps."""
    with open_video(path) as reader:
        clips = list(reader.clips(4))
    return np.concatenate([clip.array for clip in clips]), [pts for clip in clips for pts in clip.pts]


def read(path: Path) -> tuple[Tensor, list[Fraction]]:
    """As `read_array`, with the frames as a tensor."""
    pixels, times = read_array(path)
    return torch.from_numpy(pixels), times


def run(clip: Path, name: str, settings: StylizeSettings) -> tuple[Tensor, list[Fraction]]:
    output = clip.with_name(name)
    stylize(clip, output, settings)
    return read(output)


class Failing:
    """A style that breaks at its second call."""

    card = ModelCard(name="failing", architecture="lite")
    multiple, radius, bytes_per_pixel, strength, paint_size, ink = 1, 0, 1.0, 1.0, None, None

    def __init__(self, error: BaseException) -> None:
        self.error, self.calls = error, 0

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: None, tile: int | None
    ) -> tuple[Tensor, None]:
        self.calls += 1
        if self.calls > 1:
            raise self.error
        return image, None
