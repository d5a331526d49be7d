"""Bars are no part of the picture: stages see it mirrored into them, and in the end they are as they came."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.letterbox import Bars, LumaSampler, rgb_luma_sampler
from scenivid.pixels import Clip, Pixels, StoredClip
from scenivid.stages.formats import convert_format


@dataclass(frozen=True, eq=False)
class Letterboxed:
    """A frame that has bars."""

    source: Clip | StoredClip
    """A clip of one frame, as it was read."""
    bars: Bars

    @property
    def picture(self) -> Clip | StoredClip:
        """The same frame with its picture mirrored into the bars."""
        source = self.source
        if isinstance(source, StoredClip):
            luma = mirror_into_bars(source.luma, self.bars, source.luma.shape[1:])
            chroma = mirror_into_bars(source.chroma[0], self.bars, source.luma.shape[1:])[None]
            return replace(source, luma=luma, chroma=chroma)
        pixels = mirror_into_bars(source.array[0], self.bars, source.array.shape[2:])[None]
        return Clip(pixels, source.pts, source.durations, source.opacity)


def mirror_into_bars(planes: Pixels, bars: Bars, size: tuple[int, ...]) -> Pixels:
    """Planes of a frame, [C, h, w], with the picture mirrored into the bars.

    Args:
        size: height and width that the bars are given for; the planes may have another.
    """
    height, width = planes.shape[1:]
    rows, columns = bars.content((size[0], size[1]), (height, width))
    around = rows.start, height - rows.stop, columns.start, width - columns.stop
    out = np.empty(planes.shape, planes.dtype)
    for plane, place in zip(planes, out, strict=True):
        cv2.copyMakeBorder(plane[rows, columns], *around, cv2.BORDER_REFLECT, dst=place)
    return out


def restore_bars(made: Clip | StoredClip, barred: Sequence[Letterboxed | None]) -> Clip | StoredClip:
    """Finished frames with the bars that their sources have.

    Args:
        barred: of each frame, None where it has none; empty if that is so for all.
    """
    if not any(barred):
        return made
    if isinstance(made, StoredClip):
        (one,) = barred
        assert one is not None
        source = convert_format(one.source, None, made.layout)
        assert isinstance(source, StoredClip)
        luma = _framed(made.luma, source.luma, one.bars)
        return replace(made, luma=luma, chroma=_framed(made.chroma, source.chroma, one.bars, 2))
    pixels = made.array.copy()
    for frame, one in zip(pixels, barred, strict=True):
        if one is not None:
            source = convert_format(one.source, frame.dtype.type, None)
            assert isinstance(source, Clip)
            frame[:] = _framed(frame, source.array[0], one.bars)
    return Clip(pixels, made.pts, made.durations, made.opacity)


def _framed(made: Pixels, source: Pixels, bars: Bars, shrunk: int = 1) -> Pixels:
    """The source, and within its bars what was made; both [..., H, W], of the frame's size over `shrunk`.

    What lies half in a bar is the source's: colours would show in the dark.
    """
    height, width = made.shape[-2:]
    rows = slice(-(-bars.top // shrunk), height - -(-bars.bottom // shrunk))
    columns = slice(-(-bars.left // shrunk), width - -(-bars.right // shrunk))
    framed = source.copy()
    framed[..., rows, columns] = made[..., rows, columns]
    return framed


def clip_luma(clip: Clip | StoredClip) -> LumaSampler:
    """The luma of a clip's only frame."""
    if isinstance(clip, Clip):
        return rgb_luma_sampler(clip.array[0])
    luma, (held, _) = clip.luma[0], colour.levels(clip.layout.full_range)
    scale = 255 / held.scale

    def part(rows: slice, columns: slice) -> Pixels:
        return np.asarray(
            cv2.convertScaleAbs(luma[rows, columns], alpha=scale, beta=-held.offset * scale), np.uint8
        )

    return LumaSampler((luma.shape[0], luma.shape[1]), part)
