"""Runs a stateless model on overlapping horizontal bands of a frame, which need less memory than one call."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import ceil

import numpy as np

from scenivid.imaging.colour import Matrix
from scenivid.imaging.planes import Plane
from scenivid.pixels import PlanarImage
from scenivid.styles.interface import StyleState, Stylizer, StylizerWrapper
from scenivid.styles.tiling import round_up

_STRIDE = 16
"""Bands start at multiples of this, so that the model's coarsest level samples them as in a whole frame."""
_MAX_OVERLAP = 0.1
"""The fraction of the frame that bands may cover twice."""
_BAND_PIXELS = 1280 * 240
"""Size of a band. At 720p, three bands take a tenth longer than one call, and need about 50 MB less."""
_FADE = 16
"""Rows over which one band fades into the next. A hard seam would show, as it stays in place during a pan."""


@dataclass(frozen=True)
class Bands:
    """Two or more bands of one size. The last one may reach beyond the frame."""

    size: tuple[int, int]
    """Height and width of each."""
    tops: tuple[int, ...]
    """The first row of each."""


def plan_bands(size: tuple[int, int], context: int) -> Bands | None:
    """Divide a frame for a model with this `Stylizer.context`; None if it is too small to gain from that."""
    height, width = size
    overlap = max(2 * context, _FADE)
    count = min(ceil(height * width / _BAND_PIXELS), 1 + int(_MAX_OVERLAP * height / overlap))
    if count == 1:
        return None
    rows = round_up(height, _STRIDE)
    band = round_up(ceil((rows - overlap) / count) + overlap, _STRIDE)
    count = ceil((rows - overlap) / (band - overlap))
    tops = tuple(round_up((rows - band) * index // (count - 1), _STRIDE) for index in range(count))
    return Bands((band, width), tops)


class BandedStylizer(StylizerWrapper):
    """Stylizes whole frames with a stateless model that was compiled for the size of a band."""

    def __init__(self, stylizer: Stylizer, bands: Bands) -> None:
        super().__init__(stylizer)
        self._bands = bands

    def paint(self, rgb: PlanarImage, cut: bool, state: StyleState | None) -> tuple[PlanarImage, None]:
        results = [self.stylizer.paint(band, cut, None)[0] for band in self._split(rgb)]
        return self._join(results, rgb.shape[1]), None

    def paint_planes(self, rgb: PlanarImage, matrix: Matrix) -> tuple[Plane, Plane, Plane | None] | None:
        results = []
        for band in self._split(rgb):
            if (planes := self.stylizer.paint_planes(band, matrix)) is None:
                return None
            results.append([plane for plane in planes if plane is not None])
        luma, chroma, *line = (self._join(list(parts), rgb.shape[1]) for parts in zip(*results, strict=True))
        return luma, chroma, line[0] if line else None

    def _split(self, rgb: PlanarImage) -> Iterator[PlanarImage]:
        for top in self._bands.tops:
            yield rgb.take(np.arange(top, top + self._bands.size[0]), axis=1, mode="clip")

    def _join(self, parts: list[Plane], height: int) -> Plane:
        """Cross-fade the bands of a plane, which may be subsampled, in the middle of their overlaps."""
        *channels, rows, width = parts[0].shape
        step = self._bands.size[0] // rows
        fade = _FADE // step
        ramp = np.linspace(0, 1, fade + 2, dtype=np.float32)[1:-1, None]
        joined = np.empty((*channels, ceil(height / step), width), np.float32)
        joined[..., :rows, :] = parts[0]
        tops = [top // step for top in self._bands.tops]
        for above, top, part in zip(tops[:-1], tops[1:], parts[1:], strict=True):
            out = joined[..., top : top + rows, :]
            first = (above + rows - top - fade) // 2
            last = first + fade
            out[..., first:last, :] += ramp * (part[..., first:last, :] - out[..., first:last, :])
            out[..., last:, :] = part[..., last : out.shape[-2], :]
        return joined
