"""What the networks see in a source frame. Each runs only when its result is asked for, and then once."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from scenivid.imaging.colour import LUMA_709
from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane, cv
from scenivid.imaging.reduced_rgb import read_rgb
from scenivid.perception.matte import parser_input_size
from scenivid.perception.overlays import network_size
from scenivid.perception.people_parser import Parser
from scenivid.pixels import Clip, StoredClip


@dataclass(frozen=True, eq=False)
class ContentReader:
    """The networks, for frames of one height and width."""

    size: tuple[int, int]
    overlay_network: Callable[[Plane], Plane]
    parser: Parser | None = None
    """Only `Content.classes` needs it."""
    pixel_aspect: float = 1.0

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

    @cached_property
    def classes(self) -> Plane:
        """The result of the people parser, as the matte stage would get it."""
        assert self.reader.parser is not None
        height, width = self.reader.size
        size = parser_input_size(height, width * self.reader.pixel_aspect)
        return self.reader.parser(cv.merge(list(read_rgb(self.source, size))))
