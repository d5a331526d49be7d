"""Paints frames with a Lite network in OpenVINO: the first editions, and what `scenivid train lite` makes.

The network takes a frame extended and channels last, and at half the size for its brush.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator, Sequence
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.colour import Matrix
from scenivid.pixels import PlanarImage
from scenivid.styles.card import ModelCard
from scenivid.styles.interface import Stylizer
from scenivid.styles.legacy.lite.paint_planes import dabbed_planes, laid_on, laid_on_planes
from scenivid.styles.legacy.lite.shape import BORDER, MULTIPLE
from scenivid.styles.tiling import TileBox

_Image = NDArray[Any]
_STRIP = 32
"""Rows that are worked on at once; even, and more than `MULTIPLE`."""


class LitePainter(Stylizer):
    """The network for frames of one size; safe to call from several threads."""

    engine, stateless = "openvino", True

    def __init__(
        self,
        name: str,
        size: tuple[int, int],
        windows: Sequence[tuple[TileBox, TileBox]],
        network: Any,
        brush: int,
        short: bool,
    ) -> None:
        """Args:
        size: height and width of the frames.
        windows: boxes of the extended frame, and what must be looked at for each; all of one shape.
        network: compiled for that shape.
        brush: radius of the flat brush under the paint; 0 for none.
        short: as `lite_graph` has it.
        """
        self.card = ModelCard(name, "lite")
        self._short = short
        self._size, self._windows, self._network, self._brush = size, windows, network, brush
        self._local = threading.local()

    def paint(self, rgb: PlanarImage, cut: bool, state: object) -> tuple[PlanarImage, None]:
        height, width = self._size
        even = height + height % 2, width + width % 2
        raw, base = self._painted(rgb)
        if even != self._size:
            rgb = np.pad(rgb, ((0, 0), (0, height % 2), (0, width % 2)))
        painted = np.empty((raw.shape[2] // 4 - 1, *even), np.float32)
        laid_on(raw, rgb, base, BORDER, painted)
        return np.ascontiguousarray(painted[:, :height, :width]), None

    def paint_planes(
        self, rgb: PlanarImage, matrix: Matrix
    ) -> tuple[PlanarImage, PlanarImage, PlanarImage | None] | None:
        """None where a side is odd."""
        if rgb.shape[1] % 2 or rgb.shape[2] % 2:
            return None
        raw, base = self._painted(rgb)
        return laid_on_planes(raw, rgb, base, BORDER, matrix)

    def _painted(self, rgb: PlanarImage) -> tuple[_Image, PlanarImage | None]:
        """What the network gives, and the image under the flat brush, for `laid_on`."""
        if len(self._windows) == 1:
            request, image, around = self._request()
            around = self._images()[1] if around is None else around
            self._fill(rgb, image, around)
            raw = self._output(request)
        else:
            image, around = self._images()
            self._fill(rgb, image, around)
            raw = self._tiled(image, around)
        return raw, None if around is None else around[:, 1:-1, 1:-1]

    def _fill(self, rgb: PlanarImage, image: _Image, around: PlanarImage | None) -> None:
        """Write the extended frame, and what is under a flat brush, if the network has one."""
        if around is None:
            extend(rgb, image, None)
            return
        small = np.empty((3, image.shape[0] // 2, image.shape[1] // 2), np.float32)
        extend(rgb, image, small)
        dabbed_planes(small, self._brush, around[:, 1:-1, 1:-1])
        around[:, 0], around[:, -1] = around[:, 1], around[:, -2]
        around[:, :, 0], around[:, :, -1] = around[:, :, 1], around[:, :, -2]

    def _tiled(self, image: _Image, around: PlanarImage | None) -> _Image:
        """What the network gives for the extended frame, tile by tile."""
        raw: _Image | None = None
        for box, wide in self._windows:
            request, place, place_around = self._request()
            np.copyto(place, image[wide.top : wide.bottom, wide.left : wide.right])
            if around is not None and place_around is not None:
                down, right = _half(wide)
                part_of = around[:, down.start : down.stop + 2, right.start : right.stop + 2]
                np.copyto(place_around, part_of)
            part = self._output(request)
            if raw is None:
                raw = np.empty((image.shape[0] // 2, image.shape[1] // 2, part.shape[2]), part.dtype)
            inner = box.relative_to(wide)
            raw[_half(box)] = part[_half(inner)]
        assert raw is not None
        return raw

    def _output(self, request: Any) -> _Image:
        """What the network gives for what lies in its input; overwritten by the next call."""
        request.infer()
        raw: _Image = request.output_tensors[0].data[0]
        return raw.view(np.uint16) if self._short else raw

    def _images(self) -> tuple[_Image, PlanarImage | None]:
        """This thread's extended frame, and that under the brush: half as large, with a pixel around it."""
        if not hasattr(self._local, "images"):
            size = extended_size(self._size)
            image = np.empty((*size, 3) if len(self._windows) > 1 else (0,), self._kind)
            self._local.images = image, np.empty(_around(size), np.float32) if self._brush else None
        images: tuple[_Image, PlanarImage | None] = self._local.images
        return images

    @property
    def _kind(self) -> type[np.uint8] | type[np.float32]:
        return np.uint8 if self._short else np.float32

    def _request(self) -> tuple[Any, _Image, PlanarImage | None]:
        """This thread's request, and the arrays that it reads: image, [H, W, 3], and base."""
        import openvino

        if not hasattr(self._local, "request"):
            size = self._windows[0][1].shape
            places: list[_Image] = [np.empty((1, size[0], size[1] // 2, 6), self._kind)]
            if len(self._network.inputs) > 1:
                places.append(np.empty((1, *_around(size)), np.float32))
            request = self._network.create_infer_request()
            for index, place in enumerate(places):
                request.set_input_tensor(index, openvino.Tensor(place, shared_memory=True))
            base = places[1][0] if len(places) > 1 else None
            self._local.request = request, places[0].reshape(*size, 3), base
        found: tuple[Any, _Image, PlanarImage | None] = self._local.request
        return found


def extended_size(size: tuple[int, int]) -> tuple[int, int]:
    """Height and width of a frame made a multiple of what the network takes, with its border around."""
    height, width = (-(-side // MULTIPLE) * MULTIPLE + 2 * BORDER for side in size)
    return height, width


def extend(rgb: PlanarImage, image: NDArray[Any], half: PlanarImage | None) -> None:
    """Mirror a frame up to the multiple, as `frames.pad` has it, then repeat its last pixels.

    Args:
        rgb: [3, h, w] in [0, 1].
        image: written to; [H, W, 3] of `extended_size`: float32, or bytes, which are rounded.
        half: written to, if it is wanted: means of 2×2 pixels of it, [3, H/2, W/2].
    """
    height, width = rgb.shape[1:]
    below, beside = image.shape[0] - height - 2 * BORDER, image.shape[1] - width - 2 * BORDER
    mirrored = below < height and beside < width
    for rows in _strips(height):
        first, last = rows.start == 0, rows.stop == height
        sides = BORDER if first else 0, below if last else 0, beside, BORDER if last else 0
        wide = [_bordered(plane[rows], *sides, mirrored) for plane in rgb]
        begin = 0 if first else rows.start + BORDER
        place = image[begin : begin + wide[0].shape[0]]
        if image.dtype == np.uint8:
            cv2.convertScaleAbs(cv2.merge(wide), dst=place, alpha=255)
        else:
            cv2.merge(wide, dst=place)
        if half is not None:
            for plane, out in zip(wide, half[:, begin // 2 :], strict=True):
                size = (plane.shape[1] // 2, plane.shape[0] // 2)
                cv2.resize(plane, size, dst=out[: size[1]], interpolation=cv2.INTER_AREA)


def _around(size: tuple[int, int]) -> tuple[int, int, int]:
    """Three channels at half the size, and a pixel on every side."""
    return 3, size[0] // 2 + 2, size[1] // 2 + 2


def _half(box: TileBox) -> tuple[slice, slice]:
    """Its rows and columns at half the size."""
    return slice(box.top // 2, box.bottom // 2), slice(box.left // 2, box.right // 2)


def _strips(height: int) -> Iterator[slice]:
    """Rows of each; the last are no fewer than the others, if there are so many."""
    count = max(1, height // _STRIP)
    for index in range(count):
        yield slice(index * _STRIP, height if index == count - 1 else (index + 1) * _STRIP)


def _bordered(
    plane: PlanarImage, above: int, below: int, beside: int, last: int, mirrored: bool
) -> PlanarImage:
    """Some rows with what is mirrored `below` and `beside` them, and what is repeated around those."""
    if below or beside:
        how = cv2.BORDER_REFLECT_101 if mirrored else cv2.BORDER_REPLICATE
        plane = np.asarray(cv2.copyMakeBorder(plane, 0, below, 0, beside, how), np.float32)
    return np.asarray(
        cv2.copyMakeBorder(plane, above, last, BORDER, BORDER, cv2.BORDER_REPLICATE), np.float32
    )
