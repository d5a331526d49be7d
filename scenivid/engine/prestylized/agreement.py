"""Tells by their images which frames of two videos belong together.

Only the edges of thumbnails are compared, because a style may change every colour.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.planes import Plane
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size
from scenivid.video.info import VideoInfo
from scenivid.video.random_access import IndexedReader
from scenivid.video.reading.settings import ReadSettings

THUMBNAIL_SIDE = 192
MIN_GAIN = 0.02
"""Share of the mismatch between the videos' edges that another pairing must remove."""
MIN_AGREEMENT = 0.85
"""Weighted share of the frames that must be in favour of it."""
_PROBES = 12
"""Frames of the source on which pairings are compared."""
_EPSILON = 1e-6


@dataclass(frozen=True)
class PairingJudge:
    """Chooses among the pairings of two files. It reads a few frames of each, with readers of its own."""

    source: VideoInfo
    stylized: VideoInfo
    reading: ReadSettings

    def choose(self, first: int, pairings: Sequence[NDArray[np.int64]]) -> int:
        """Return the index of the best pairing, or 0 unless another one is plainly better than the first.

        Args:
            pairings: the numbers of the stylized frames, for the source's frames from `first` on.
        """
        numbers = np.array(pairings)
        disputed = np.flatnonzero((numbers != numbers[0]).any(0))
        if not disputed.size:
            return 0
        probes = np.unique(disputed[np.linspace(0, len(disputed) - 1, _PROBES, dtype=int)])
        source = self._read_edges(self.source, first + probes)
        stylized = self._read_edges(self.stylized, numbers[:, probes])
        similarities = np.einsum("pe,cpe->cp", source, stylized)
        gains = similarities - similarities[0]
        agrees = gains.clip(0).sum(1) > MIN_AGREEMENT * np.abs(gains).sum(1)
        mismatch = ((1 - similarities[0]) * (gains != 0)).sum(1)
        totals = gains.sum(1)
        return int(np.argmax(totals * (agrees & (totals > MIN_GAIN * mismatch))))

    def _read_edges(self, video: VideoInfo, numbers: NDArray[np.int64]) -> Plane:
        """Return the `edge_vector` of each of these frames, along a new last axis."""
        size = working_size(self.source.height, self.source.width, THUMBNAIL_SIDE)
        distinct, places = np.unique(numbers, return_inverse=True)
        with closing(IndexedReader(video.path, self.reading)) as reader:
            images = (reader.frame(int(number)).array[0] for number in distinct)
            edges = [edge_vector(resize(image.mean(0, np.float32), size)) for image in images]
        return np.array(edges)[places.reshape(numbers.shape)]


def edge_vector(luma: Plane) -> Plane:
    """A unit vector of the gradients. Their angles are doubled, so it doesn't matter which side is darker."""
    dy, dx = np.gradient(luma)
    edges = np.stack([dx * dx - dy * dy, 2 * dx * dy]) / (np.hypot(dx, dy) + _EPSILON)
    return np.asarray(edges.ravel() / (np.linalg.norm(edges) + _EPSILON))
