"""Black bars aren't stylized: the image is mirrored into them for the stages, and they are restored later."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging import colour
from scenivid.imaging.letterbox import Bars, LumaSampler, rgb_luma_sampler
from scenivid.motion.entering import Margins
from scenivid.pixels import Clip, Pixels, StoredClip
from scenivid.stages.formats import convert_format, convert_layout


@dataclass(frozen=True, eq=False)
class Letterboxed:
    """A source frame that has black bars."""

    source: Clip | StoredClip
    bars: Bars

    @property
    def margins(self) -> Margins:
        """The parts of `filled` that are mirrored."""
        source = self.source
        height, width = (source.luma if isinstance(source, StoredClip) else source.array).shape[-2:]
        rows, columns = self.bars.content((height, width))
        return Margins(
            rows.start / height, 1 - rows.stop / height, columns.start / width, 1 - columns.stop / width
        )

    @property
    def filled(self) -> Clip | StoredClip:
        """The frame with its image mirrored into the bars."""
        source = self.source
        if isinstance(source, StoredClip):
            luma = mirror_into_bars(source.luma, self.bars, source.luma.shape[1:])
            chroma = mirror_into_bars(source.chroma[0], self.bars, source.luma.shape[1:])[None]
            return replace(source, luma=luma, chroma=chroma)
        pixels = mirror_into_bars(source.array[0], self.bars, source.array.shape[2:])[None]
        return Clip(pixels, source.pts, source.durations, source.opacity)


def mirror_into_bars(planes: Pixels, bars: Bars, size: tuple[int, ...]) -> Pixels:
    """Fill the bars of [C, h, w] by reflection. `size` is the height and width to which `bars` refer."""
    height, width = planes.shape[1:]
    rows, columns = bars.content((size[0], size[1]), (height, width))
    borders = rows.start, height - rows.stop, columns.start, width - columns.stop
    out = np.empty(planes.shape, planes.dtype)
    for plane, target in zip(planes, out, strict=True):
        cv2.copyMakeBorder(plane[rows, columns], *borders, cv2.BORDER_REFLECT, dst=target)
    return out


def restore_bars(result: Clip | StoredClip, originals: Sequence[Letterboxed | None]) -> Clip | StoredClip:
    """Copy the source's bars into finished frames. `originals` has an entry for each frame, or is empty."""
    if not any(originals):
        return result
    if isinstance(result, StoredClip):
        (original,) = originals
        assert original is not None and isinstance(original.source, StoredClip)
        yuv = convert_layout(original.source, result.layout)
        luma = _paste_inside(result.luma, yuv.luma, original.bars)
        return replace(result, luma=luma, chroma=_paste_inside(result.chroma, yuv.chroma, original.bars, 2))
    pixels = result.array.copy()
    for frame, original in zip(pixels, originals, strict=True):
        if original is not None:
            rgb = convert_format(original.source, frame.dtype.type, None)
            assert isinstance(rgb, Clip)
            frame[:] = _paste_inside(frame, rgb.array[0], original.bars)
    return Clip(pixels, result.pts, result.durations, result.opacity)


def _paste_inside(result: Pixels, source: Pixels, bars: Bars, subsampling: int = 1) -> Pixels:
    """Return the source with the result pasted between its bars; both are [..., h, w].

    A chroma sample that is half inside a bar comes from the source, or the bar would be tinted.
    """
    height, width = result.shape[-2:]
    rows = slice(-(-bars.top // subsampling), height - -(-bars.bottom // subsampling))
    columns = slice(-(-bars.left // subsampling), width - -(-bars.right // subsampling))
    out = source.copy()
    out[..., rows, columns] = result[..., rows, columns]
    return out


def clip_luma(clip: Clip | StoredClip) -> LumaSampler:
    """Give the bar detector access to the full-range luma of a clip's only frame."""
    if isinstance(clip, Clip):
        return rgb_luma_sampler(clip.array[0])
    luma, (levels, _) = clip.luma[0], colour.levels(clip.layout.full_range)
    scale = 255 / levels.scale

    def sample(rows: slice, columns: slice) -> Pixels:
        values = cv2.convertScaleAbs(luma[rows, columns], alpha=scale, beta=-levels.offset * scale)
        return np.asarray(values, np.uint8)

    return LumaSampler((luma.shape[0], luma.shape[1]), sample)
