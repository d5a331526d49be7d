"""What the overlay network sees in a source frame. It runs only when its result is asked for, and once."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.imaging.colour import LUMA_709
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.perception.overlays import network_size
from scenivid.pixels import Clip, StoredClip


@dataclass(frozen=True, eq=False)
class ContentReader:
    """The network, for frames of one height and width."""

    size: tuple[int, int]
    overlay_network: Callable[[Plane], Plane]

    def read(self, source: Clip | StoredClip) -> Content:
        return Content(source, self)


@dataclass(frozen=True, eq=False)
class Content:
    """One frame."""

    source: Clip | StoredClip
    reader: ContentReader

    @cached_property
    def rgb(self) -> Grey:
        """At the size of `overlays`, [3, h, w]. It has 8 bits, because several frames wait in the queues."""
        return np.stack([to_uint8(plane) for plane in read_rgb(self.source, network_size(*self.reader.size))])

    @cached_property
    def luma(self) -> Grey:
        return np.asarray(cv.transform(cv.merge(list(self.rgb)), np.array([LUMA_709])))

    @cached_property
    def overlays(self) -> Plane:
        """The probability of a caption or a logo, [h, w]."""
        return self.reader.overlay_network(np.divide(self.rgb, 255, dtype=np.float32))
