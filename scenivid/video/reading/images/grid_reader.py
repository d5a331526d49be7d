"""Reading HEIC and AVIF images that are stored as a grid of tiles."""

from __future__ import annotations

from collections.abc import Generator
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import numpy as np
from av.container import InputContainer
from av.packet import Packet
from av.video.frame import VideoFrame

from scenivid.errors import InputError
from scenivid.pixels import Clip, Pixels
from scenivid.video.container import check_size, open_container, stream_of, too_large_error
from scenivid.video.describe import describe
from scenivid.video.headers.heif import HeifGrid, read_grid
from scenivid.video.info import VideoInfo
from scenivid.video.reading.clips import frames_to_clips
from scenivid.video.reading.diagnostics import ReadDiagnostics
from scenivid.video.reading.images.profiles import read_profile
from scenivid.video.reading.reader import VideoReader
from scenivid.video.reading.settings import ReadSettings


def describe_grid(path: Path, settings: ReadSettings) -> VideoInfo:
    """Describe the assembled image; raises InputError if it is damaged or too large."""
    return _read_layout(path, settings)[1]


def grid_reader(path: Path, settings: ReadSettings) -> VideoReader:
    """Read the assembled image as one frame; raises InputError if it is damaged or too large."""
    grid, info, tile = _read_layout(path, settings)
    profile = read_profile(path)
    if settings.keep_profiles and profile:
        info, profile = replace(info, profiles=True), b""

    def produce(batch: int, diagnostics: ReadDiagnostics) -> Generator[Clip, None, None]:
        image = np.zeros((3, grid.height, grid.width), np.uint16 if tile.bit_depth > 8 else np.uint8)
        with open_container(path) as container:
            for index, frame in _decode_tiles(container, grid, path, settings):
                clip = next(frames_to_clips(iter([frame]), tile, 1, diagnostics))
                _paste(image, clip.array[0], index, grid)
        yield Clip(np.ascontiguousarray(_orient(image, grid))[None], (Fraction(0),), (None,))

    reader = VideoReader(info, "pyav (a grid of tiles)", 1, produce, strict=settings.strict)
    reader.profile = profile
    return reader


def _read_layout(path: Path, settings: ReadSettings) -> tuple[HeifGrid, VideoInfo, VideoInfo]:
    """Return the tile layout of a HEIC or AVIF image, the image's description, and that of one tile."""
    grid = read_grid(path)
    if grid is None:
        raise InputError(
            f"{path}: a photograph stored as a grid of tiles, of which only one would be read:"
            " save it as PNG or JPEG first"
        )
    if grid.width * grid.height > settings.max_pixels:
        raise too_large_error(path, grid.width, grid.height, settings.max_pixels)
    with open_container(path) as container:
        _, frame = next(_decode_tiles(container, grid, path, settings))
        stream = next(stream for stream in container.streams.video if stream.id == grid.tiles[0])
        tile = replace(describe(container, stream, frame, path, settings.tone_map), rotation=0, alpha=False)
    if tile.width * grid.columns < grid.width or tile.height * grid.rows < grid.height:
        raise InputError(f"{path}: damaged: its tiles don't cover the image")
    quarters = sum(count for kind, count in grid.transforms if kind == "turn")
    size = (grid.width, grid.height) if quarters % 2 == 0 else (grid.height, grid.width)
    info = replace(tile, width=size[0], height=size[1], frames=1, duration=None, start=Fraction(0))
    return grid, info, tile


def _decode_tiles(
    container: InputContainer, grid: HeifGrid, path: Path, settings: ReadSettings
) -> Generator[tuple[int, VideoFrame], None, None]:
    """Yield each tile with its index in the grid, in order."""
    streams = {stream.id: stream for stream in container.streams.video}
    packets: dict[int, Packet[Any]] = {}
    for item_id in grid.tiles:
        if item_id not in streams:
            raise InputError(f"{path}: damaged: a tile of the image is missing")
        check_size(streams[item_id], path, settings.max_pixels)
    try:
        for packet in container.demux(list(streams.values())):
            if packet.size:
                packets.setdefault(stream_of(packet).id, packet)
        for index, item_id in enumerate(grid.tiles):
            context, tile_packet = streams[item_id].codec_context, packets.get(item_id)
            frames = [] if tile_packet is None else [*context.decode(tile_packet), *context.decode(None)]
            if not frames:
                raise InputError(f"{path}: damaged: tile {index + 1} of {len(grid.tiles)} can't be decoded")
            yield index, frames[0]
    except (av.FFmpegError, OSError) as exc:
        raise InputError(f"{path}: damaged: a tile can't be decoded ({exc.strerror})") from exc


def _paste(image: Pixels, tile: Pixels, index: int, grid: HeifGrid) -> None:
    height, width = tile.shape[1:]
    y, x = index // grid.columns * height, index % grid.columns * width
    target = image[:, y : y + height, x : x + width]  # the last tiles may extend beyond the image
    target[:] = tile[:, : target.shape[1], : target.shape[2]]


def _orient(image: Pixels, grid: HeifGrid) -> Pixels:
    for kind, amount in grid.transforms:
        image = np.rot90(image, amount, (1, 2)) if kind == "turn" else np.flip(image, 1 + amount)
    return image
