"""Containers that can be written: which codecs they hold, and how exactly they keep time."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path
from typing import Literal

from scenivid.errors import OutputError
from scenivid.video.writing.encoding.codecs import ALL_CODECS, CODECS

MATROSKA = {"matroska", "webm"}
"""Muxers of the Matroska family."""
VIDEO_SUFFIXES = frozenset(
    (".mp4", ".m4v", ".mov", ".mkv", ".webm", ".avi", ".mpg", ".mpeg", ".ts", ".mts", ".m2ts", ".wmv", ".flv",
     ".3gp", ".ogv", ".mxf", ".y4m", ".vob")
)  # fmt: skip
"""Suffixes of videos, in lower case, by which they are recognised in a folder."""
JPEG = (".jpg", ".jpeg", ".jpe", ".jfif")
"""Suffixes of JPEG; the last one is what Windows and Edge write."""
STILL_SUFFIXES = (".png", *JPEG, ".webp", ".tif", ".tiff", ".bmp")
"""Suffixes of stills that may be frames, in lower case."""
ANIMATED_CODECS = ("apng", "gif", "webp")
"""Codecs of moving pictures."""
_USUAL = {"title", "artist", "album", "date", "comment", "genre", "copyright", "location", "creation_time"}
_LARGEST = 2**31 - 1
"""Largest number of ticks a second: FFmpeg's time bases have 32 bits with sign."""
_MOST_PLAYS = 2**16 - 1
"""Repetitions that FFmpeg's muxers for GIF and APNG accept, at most."""


@dataclass(frozen=True)
class ContainerFormat:
    """One way to store a video."""

    suffix: str
    muxer: str
    """FFmpeg's name of the muxer."""
    codec: str
    """What is stored unless another is asked for."""
    tick: Fraction | None
    """Unit of its timestamps in seconds; None where the source's own unit can be used, so pts are exact."""
    from_zero: bool = False
    """True where the first frame is always shown at 0 s."""
    exact_end: bool = False
    """Whether the last packet's duration sets the length of the track (the mov family)."""
    sound: str | None = None
    """FFmpeg's encoder for sound that can't be copied; None where there is none."""
    text: str | None = None
    """FFmpeg's encoder for text subtitles that can't be copied; None where there are none."""
    covers: Literal["none", "track", "attachment", "atom"] = "none"
    """How a cover is stored: as a track of one picture, an attached file, or in the finished index."""
    side_data: tuple[str, ...] = ()
    """What can be said of the pictures besides their colours."""


_SIDE_DATA = ("levels of HDR10", "360°", "3D")
_MP4_FILE = ContainerFormat(
    ".mp4",
    "mp4",
    "h264",
    None,
    exact_end=True,
    sound="aac",
    text="mov_text",
    covers="track",
    side_data=_SIDE_DATA,
)
CONTAINERS = (
    _MP4_FILE,
    replace(_MP4_FILE, suffix=".m4v"),
    replace(_MP4_FILE, suffix=".mov", muxer="mov", covers="atom", side_data=_SIDE_DATA[:1]),
    ContainerFormat(
        ".mkv",
        "matroska",
        "h264",
        Fraction(1, 1000),
        sound="aac",
        text="subrip",
        covers="attachment",
        side_data=_SIDE_DATA,
    ),
    ContainerFormat(
        ".webm", "webm", "vp9", Fraction(1, 1000), sound="libopus", text="webvtt", side_data=_SIDE_DATA
    ),
    ContainerFormat(".gif", "gif", "gif", Fraction(1, 100), from_zero=True),
    ContainerFormat(".apng", "apng", "apng", Fraction(1, 1000), from_zero=True),
)


def container_for(output: Path) -> ContainerFormat:
    """The container that the suffix of `output` names; raises OutputError that lists the known ones."""
    suffix = output.suffix.lower()
    for container in CONTAINERS:
        if container.suffix == suffix:
            return container
    known = ", ".join([*(container.suffix for container in CONTAINERS), ".webp", ".y4m"])
    raise OutputError(
        f"{output}: '{suffix}' is not a supported output container; use one of {known}, or a name without a "
        "suffix for an image sequence"
    )


_HDR = [name for name, codec in CODECS.items() if codec.depths[-1] > 8]
"""Codecs of 10 bits and more, which players expect HDR in."""


def codec_for(container: ContainerFormat, codec: str | None, hdr: bool = False) -> str:
    """`codec`, or the container's default for None; raises OutputError where the two don't fit.

    Args:
        hdr: the result is HDR.
    """
    if hdr and codec not in {None, *_HDR}:
        raise OutputError(f"{codec} can't store HDR: choose {' or '.join(_HDR[:2])}, or omit --hdr")
    if codec is None:
        able = [name for name in _HDR if container.suffix in CODECS[name].suffixes]
        if hdr and not able:
            raise OutputError(f"{container.suffix} can't store HDR: use .mp4 or .mkv, or omit --hdr")
        return able[0] if hdr else container.codec
    homes = ALL_CODECS[codec].suffixes if codec in ALL_CODECS else ()
    if not homes:
        known = ", ".join(sorted(name for name, other in ALL_CODECS.items() if other.suffixes))
        raise OutputError(f"'{codec}' is not a supported output codec; use one of {known}")
    if container.suffix not in homes:
        raise OutputError(
            f"{codec} can't be stored in {container.suffix}: name the output {' or '.join(homes)}"
        )
    return codec


def mux_options(
    container: ContainerFormat,
    time_base: Fraction,
    offset_units: Iterable[int],
    metadata: Iterable[str],
    index_first: bool = True,
    plays: int = 0,
    spatial: bool = False,
) -> dict[str, str]:
    """Options for FFmpeg's muxer so that timestamps and metadata stay as they are.

    Args:
        container: what is written.
        time_base: of the video's timestamps, in seconds.
        offset_units: ticks per second of the other tracks that start later than zero.
        metadata: names of what is to be stored.
        plays: how often a moving picture is shown; 0 for ever.
        index_first: the mov family's index comes before the data, so that a player needn't wait for it.
        spatial: the picture is marked as 360° or 3D, for which FFmpeg wants to be asked in MP4.
    """
    if container.muxer in MATROSKA:
        # Otherwise a track that begins before zero (AAC priming) would push all others later.
        # And the file would hold a random number, so that no two were the same.
        return {"avoid_negative_ts": "disabled", "fflags": "+bitexact"}
    if container.muxer == "apng":
        return {"plays": str(min(plays, _MOST_PLAYS))}
    if container.muxer == "gif":
        again = min(plays, _MOST_PLAYS) - 1
        return {"loop": str({-1: 0, 0: -1}.get(again, again))}  # 0 is for ever, -1 never
    if not container.exact_end:
        return {}
    # An offset is stored as an empty edit, in units of the movie (1 ms by default).
    units = time_base.denominator
    for other in offset_units:
        common = math.lcm(units, other)
        units = common if common <= _LARGEST else units
    flags = "+faststart" if index_first else ""
    # The usual place for metadata is what most players look at, but it has no room for other names.
    flags += "" if _USUAL.issuperset(map(str.lower, metadata)) else "+use_metadata_tags"
    options = {
        "video_track_timescale": str(time_base.denominator),
        "movie_timescale": str(units * max(1, math.ceil(1000 / units))),
    }
    options |= {"strict": "unofficial"} if spatial else {}
    return options | ({"movflags": flags} if flags else {})


def video_time_base(container: ContainerFormat, time_base: Fraction) -> Fraction:
    """Unit in which frames are given to the encoder: the source's, if the container can count that fine."""
    if container.from_zero:
        assert container.tick is not None
        return container.tick
    if time_base.denominator > _LARGEST or time_base <= 0:
        return Fraction(1, 1_000_000)
    return time_base
