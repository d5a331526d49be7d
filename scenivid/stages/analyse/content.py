"""What the overlay network sees in a source frame. It runs only when its result is asked for, and once."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cached_property, partial

import numpy as np

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey, Plane
from scenivid.imaging.reduced_rgb import read_luma, read_rgb
from scenivid.perception.overlays import Lettering, OverlayNetwork, network_size
from scenivid.perception.person import HeadPlace
from scenivid.pixels import Clip, StoredClip
from scenivid.stages.copy_guard import OverlaySearch, Tile, search_overlays

TileSearch = Callable[[Clip | StoredClip, Sequence[Tile]], list[HeadPlace]]
"""Finds the faces in tiles of a frame."""


@dataclass(frozen=True, eq=False)
class ContentReader:
    """The network, for frames of one height and width."""

    size: tuple[int, int]
    overlay_network: OverlayNetwork
    face_finder: TileSearch | None = None
    """None if the run draws no faces."""

    def read(self, source: Clip | StoredClip) -> Content:
        return Content(source, self)


@dataclass(frozen=True, eq=False)
class Content:
    """One frame."""

    source: Clip | StoredClip
    reader: ContentReader

    @cached_property
    def luma(self) -> Grey:
        """At the size of `overlays`. It has 8 bits, because several frames wait in the queues."""
        return read_luma(self.source, self._size)

    @cached_property
    def lettering(self) -> Lettering:
        return self.reader.overlay_network(read_rgb(self.source, self._size))

    @property
    def overlays(self) -> Plane:
        """The probability of a caption or a logo, [h, w]."""
        return self.lettering.overlays

    def search_faces(self, opacity: Grey, before: OverlaySearch | None = None) -> OverlaySearch | None:
        """Search overlays with this matte, as in `search_overlays`; None if the run draws no faces."""
        if (find := self.reader.face_finder) is None:
            return None
        return search_overlays(before, opacity, self.luma, partial(find, self.source))

    def read_rgb(self) -> Grey:
        """The colours at that size, [3, h, w]."""
        return np.stack([to_uint8(plane) for plane in read_rgb(self.source, self._size)])

    @property
    def _size(self) -> tuple[int, int]:
        return network_size(*self.reader.size)
