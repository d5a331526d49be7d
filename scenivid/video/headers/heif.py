"""The layout of HEIC and AVIF images that are stored as a grid of tiles (ISO/IEC 23008-12)."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

from scenivid.video.headers.animation import read_header
from scenivid.video.headers.boxes import child_boxes, find_box

_BRANDS = {b"heic", b"heix", b"heim", b"heis", b"mif1", b"mif2", b"msf1", b"avif", b"avis"}
_HEADER_BYTES = 2**20
"""Enough to recognise a grid and to find the colour profile, which precede the pixel data."""
_MAX_FILE_BYTES = 2**26
"""How much is read to find the tiles; photographs are smaller."""
_PRIMARY = re.compile(rb"pitm(?:\x00.{3}(..)|\x01.{3}(....))", re.DOTALL)
_GRIDS = re.compile(rb"infe(?:\x02.{3}(..)|\x03.{3}(....)).{2}grid", re.DOTALL)


@dataclass(frozen=True)
class HeifGrid:
    """The arrangement of an image's tiles."""

    rows: int
    columns: int
    width: int
    """Width of the whole image, in pixels; the last column of tiles may extend beyond it."""
    height: int
    tiles: tuple[int, ...]
    """Item IDs, row by row; FFmpeg's streams have them as their `id`."""
    transforms: tuple[tuple[str, int], ...]
    """Steps that orient the image, in order: ("turn", quarter turns anticlockwise), or ("mirror", 0 to swap
    top and bottom, 1 to swap left and right)."""


def is_grid(path: Path) -> bool:
    """Whether the image is a grid of tiles, which FFmpeg exposes as one stream each."""
    head = read_header(path, _HEADER_BYTES)
    if head[4:8] != b"ftyp" or head[8:12] not in _BRANDS:
        return False
    primary = _PRIMARY.search(head)
    grids = {int.from_bytes(short or long, "big") for short, long in _GRIDS.findall(head)}
    return bool(grids) and (primary is None or int.from_bytes(primary[1] or primary[2], "big") in grids)


def read_grid(path: Path) -> HeifGrid | None:
    """Read the arrangement of the tiles; None if it is missing or inconsistent."""
    with path.open("rb") as file:
        data = file.read(_MAX_FILE_BYTES)
    meta = find_box(data, b"meta")[4:]
    pitm = find_box(meta, b"pitm")
    primary = _read_uint(pitm, 4, 4 if pitm[:1] == b"\1" else 2)
    tiles = _tile_items(find_box(meta, b"iref"), primary)
    layout = _item_data(find_box(meta, b"iloc"), primary, data, find_box(meta, b"idat"))
    if len(layout) < 8:
        return None
    side_bytes = 4 if layout[1] & 1 else 2
    rows, columns = layout[2] + 1, layout[3] + 1
    width, height = _read_uint(layout, 4, side_bytes), _read_uint(layout, 4 + side_bytes, side_bytes)
    if len(tiles) != rows * columns or not width or not height:
        return None
    return HeifGrid(rows, columns, width, height, tiles, _transforms(find_box(meta, b"iprp"), primary))


def heif_profile(path: Path) -> bytes:
    """The colour profile (ICC) of a photograph; empty where it has none."""
    head = read_header(path, _HEADER_BYTES)
    pos = head.find(b"colrprof") - 4
    if head[4:8] != b"ftyp" or pos < 0:
        return b""
    return head[pos + 12 : pos + _read_uint(head, pos, 4)]


def _read_uint(data: bytes, pos: int, width: int) -> int:
    return int.from_bytes(data[pos : pos + width], "big")


def _tile_items(iref: bytes, item: int) -> tuple[int, ...]:
    """Return the IDs of the tiles of the grid image `item`, from the body of the `iref` box."""
    id_size = 4 if iref[:1] == b"\1" else 2
    for body in (box.body for box in child_boxes(iref[4:]) if box.name == b"dimg"):
        if _read_uint(body, 0, id_size) == item:
            count = _read_uint(body, id_size, 2)
            return tuple(_read_uint(body, id_size + 2 + index * id_size, id_size) for index in range(count))
    return ()


def _item_data(iloc: bytes, item: int, data: bytes, idat: bytes) -> bytes:
    """The data of `item`, which must be stored in a single extent."""
    if len(iloc) < 8:
        return b""
    version = iloc[0]
    offset, length, base = iloc[4] >> 4, iloc[4] & 15, iloc[5] >> 4
    index = iloc[5] & 15 if version else 0
    id_size = 4 if version == 2 else 2
    pos = 6 + id_size
    for _ in range(_read_uint(iloc, 6, id_size)):
        item_id = _read_uint(iloc, pos, id_size)
        pos += id_size
        in_idat = version > 0 and iloc[pos + 1 : pos + 2] == b"\1"
        pos += (2 if version else 0) + 2
        begin = _read_uint(iloc, pos, base)
        pos += base
        extents = _read_uint(iloc, pos, 2)
        pos += 2
        if item_id == item and extents == 1:
            begin += _read_uint(iloc, pos + index, offset)
            size = _read_uint(iloc, pos + index + offset, length)
            return (idat if in_idat else data)[begin : begin + size]
        pos += extents * (index + offset + length)
        if pos > len(iloc):
            break
    return b""


def _transforms(iprp: bytes, item: int) -> tuple[tuple[str, int], ...]:
    """The rotations and mirrorings of `item`."""
    properties = [(box.name, box.body) for box in child_boxes(find_box(iprp, b"ipco"))]
    transforms: list[tuple[str, int]] = []
    for body in (box.body for box in child_boxes(iprp) if box.name == b"ipma"):
        id_size, wide_index = (4 if body[:1] >= b"\1" else 2), _read_uint(body, 3, 1) & 1
        pos = 8
        for _ in range(_read_uint(body, 4, 4)):
            item_id, count = _read_uint(body, pos, id_size), _read_uint(body, pos + id_size, 1)
            pos += id_size + 1
            for _ in range(count if item_id == item else 0):
                index = _read_uint(body, pos, 1 + wide_index) & (0x7FFF if wide_index else 0x7F)
                pos += 1 + wide_index
                name, value = properties[index - 1] if 0 < index <= len(properties) else (b"", b"")
                if name == b"irot":
                    transforms.append(("turn", _read_uint(value, 0, 1) & 3))
                elif name == b"imir":
                    transforms.append(("mirror", _read_uint(value, 0, 1) & 1))
            pos += 0 if item_id == item else count * (1 + wide_index)
            if pos > len(body):
                break
    return tuple(transforms)
