"""In which pixel format a result is stored, what that loses, and which ones may be asked for."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Sequence

import av

from scenivid.errors import ConfigError
from scenivid.video.info import VideoInfo
from scenivid.video.writing.encoding.codecs import Codec

_ASKED = re.compile(r"(yuva?4(20|22|44)p|gbra?p)(\d\d)?(le)?|bgr0|bgra|rgba?|rgb24")
"""Pixel formats that frames are made into."""
_HELD_BY = {"411": "422", "440": "444"}
"""Chroma sampling stored in place of one that codecs don't have: the next that loses nothing."""


def _default_chroma(codec: Codec, info: VideoInfo) -> str:
    """How finely colour is sampled: "420", "422", "444", "rgb" or "pal"."""
    if "420" in codec.chromas and _has_odd_size(info) and not codec.odd_420:
        return "444"
    if info.width % 2 and not codec.odd_422:
        return "444"
    sampled = _HELD_BY.get(info.chroma, info.chroma)
    if sampled in codec.chromas:
        return sampled
    if info.chroma == "rgb" and "444" in codec.chromas:
        return "444"
    return codec.chromas[0]


def _default_pixel_format(codec: Codec, info: VideoInfo, chroma: str, depth: int) -> str:
    """The pixel format, by FFmpeg's name, where nobody asks for one."""
    formats = codec.alpha if info.alpha and codec.alpha is not None else codec.pixels
    if formats is not None:
        return formats[depth > 8]
    return f"yuv{chroma}p" if depth == 8 else f"yuv{chroma}p{depth}le"


def _loss_notes(codec: Codec, info: VideoInfo, chroma: str, depth: int, wanted: int) -> list[str]:
    """Notes on what is lost for the sake of players, and how to keep it."""
    sampled = _HELD_BY.get(info.chroma, info.chroma)
    fewer = sampled in {"422", "444"} and chroma == "420"
    shallower = depth < wanted
    notes = []
    if fewer or shallower:
        kept = f"yuv{sampled if sampled in {'422', '444'} else '420'}p{'10' if wanted > 8 else ''}"
        source = " ".join(
            ([_colons(info.chroma)] if fewer else []) + ([f"{wanted} bits"] if shallower else [])
        )
        way = f"--pixel-format {kept} keeps more" if _has(codec, kept) else "ffv1 in .mkv keeps all"
        notes.append(
            f"stored as {_colons(chroma)}, {depth} bits, for compatibility with players (source: {source}); "
            f"{way}"
        )
    if _has_odd_size(info) and chroma == "444" and info.chroma != "444" and not codec.odd_420:
        notes.append(
            f"{info.width}x{info.height} is stored as 4:4:4 so that no row is lost ({codec.name} with 4:2:0 "
            "needs even sizes); some players can't play it"
        )
    return notes


def _check_pixel_format(name: str, codec: Codec, info: VideoInfo) -> str:
    """The pixel format that the user named, by FFmpeg's full name."""
    known = [each for each in _formats(codec) if _ASKED.fullmatch(each)]
    found = next((each for each in (name, f"{name}le") if each in known), None)
    if found is None:
        raise ConfigError(
            f"--pixel-format {name} can't be stored as {codec.name}; use one of {', '.join(known)}"
        )
    if "420" in found and _has_odd_size(info) and not codec.odd_420:
        raise ConfigError(
            f"--pixel-format {name}: {codec.name} with 4:2:0 needs even sizes, the source is "
            f"{info.width}x{info.height}; omit it"
        )
    if "422" in found and info.width % 2 and not codec.odd_422:
        raise ConfigError(
            f"--pixel-format {name}: {codec.name} with 4:2:2 needs an even width, the source is "
            f"{info.width}x{info.height}; omit it"
        )
    return found


def _formats(codec: Codec) -> Sequence[str]:
    if codec.formats:
        return codec.formats
    for encoder in codec.encoders:
        with contextlib.suppress(ValueError):
            return [each.name for each in av.Codec(encoder.name, "w").video_formats or ()]
    return []


def _has(codec: Codec, name: str) -> bool:
    return bool({name, f"{name}le"} & set(_formats(codec)))


def _has_odd_size(info: VideoInfo) -> bool:
    """Whether 4:2:0 would halve a side that has no half."""
    return bool(info.width % 2 or info.height % 2)


def _colons(chroma: str) -> str:
    return ":".join(chroma)
