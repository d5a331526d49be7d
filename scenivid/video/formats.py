"""Output container formats: the codecs that they support, and the precision of their timestamps."""

from __future__ import annotations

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
"""Suffixes of JPEG files; Windows and Edge write the last one."""
STILL_SUFFIXES = (".png", *JPEG, ".webp", ".tif", ".tiff", ".bmp")
"""Suffixes of the images that can form an image sequence, in lower case."""
ANIMATED_CODECS = ("apng", "gif", "webp")
AUDIO_MODES = ("auto", "copy")
"""The values of `--audio`."""
MAX_TIMESCALE = 2**31 - 1
"""Ticks per second: FFmpeg's time bases are signed 32-bit integers."""


@dataclass(frozen=True)
class ContainerFormat:
    """The capabilities of one output container."""

    suffix: str
    muxer: str
    """FFmpeg's name of the muxer."""
    codec: str
    """The default video codec."""
    tick: Fraction | None
    """Unit of its timestamps in seconds; None where the source's own unit can be used, so pts are exact."""
    from_zero: bool = False
    """True where the first frame is always shown at 0 s."""
    exact_end: bool = False
    """Whether the last packet's duration sets the length of the track (the mov family)."""
    audio_encoder: str | None = None
    """FFmpeg's encoder for audio that can't be copied; None if the container has no audio."""
    subtitle_encoder: str | None = None
    """FFmpeg's encoder for text subtitles that can't be copied; None if the container has none."""
    covers: Literal["none", "track", "attachment", "atom"] = "none"
    """How cover art is stored: as a one-frame track, as an attachment, or as an atom added afterwards."""
    side_data: tuple[str, ...] = ()
    """The kinds of side data that it can store."""
    playable_audio: tuple[str, ...] | None = None
    """The audio codecs that all of its players support; None if any that it can store will do."""

    @property
    def marks_ambisonics(self) -> bool:
        """Whether FFmpeg can write the SA3D box, by which players recognize ambisonic audio."""
        return self.muxer == "mp4"


_SIDE_DATA = ("levels of HDR10", "360°", "3D")
_MP4_FILE = ContainerFormat(
    ".mp4",
    "mp4",
    "h264",
    None,
    exact_end=True,
    audio_encoder="aac",
    subtitle_encoder="mov_text",
    covers="track",
    side_data=_SIDE_DATA,
    playable_audio=("aac", "mp3"),
)
CONTAINERS = (
    _MP4_FILE,
    replace(_MP4_FILE, suffix=".m4v"),
    replace(
        _MP4_FILE, suffix=".mov", muxer="mov", covers="atom", side_data=_SIDE_DATA[:1], playable_audio=None
    ),
    ContainerFormat(
        ".mkv",
        "matroska",
        "h264",
        Fraction(1, 1000),
        audio_encoder="aac",
        subtitle_encoder="subrip",
        covers="attachment",
        side_data=_SIDE_DATA,
    ),
    ContainerFormat(
        ".webm",
        "webm",
        "vp9",
        Fraction(1, 1000),
        audio_encoder="libopus",
        subtitle_encoder="webvtt",
        side_data=_SIDE_DATA,
    ),
    ContainerFormat(".gif", "gif", "gif", Fraction(1, 100), from_zero=True),
    ContainerFormat(".apng", "apng", "apng", Fraction(1, 1000), from_zero=True),
)


def container_for(output: Path) -> ContainerFormat:
    """The container for the suffix of `output`; raises an OutputError that lists the supported ones."""
    suffix = output.suffix.lower()
    for container in CONTAINERS:
        if container.suffix == suffix:
            return container
    known = ", ".join([*(container.suffix for container in CONTAINERS), ".webp", ".y4m"])
    raise OutputError(
        f"{output}: '{suffix}' is not a supported output container; use one of {known}, or for an image "
        "sequence a name without a suffix, or one that ends with /"
    )


_HDR = [name for name, codec in CODECS.items() if codec.depths[-1] > 8]
"""Codecs of 10 bits and more, which players expect HDR in."""


def codec_for(container: ContainerFormat, codec: str | None, hdr: bool = False) -> str:
    """Return `codec`, or the default for None; raises OutputError if the container can't store it or HDR."""
    if hdr and codec not in {None, *_HDR}:
        raise OutputError(f"{codec} can't store HDR: choose {' or '.join(_HDR[:2])}, or omit --hdr")
    if codec is None:
        capable = [name for name in _HDR if container.suffix in CODECS[name].suffixes]
        if hdr and not capable:
            raise OutputError(f"{container.suffix} can't store HDR: use .mp4 or .mkv, or omit --hdr")
        return capable[0] if hdr else container.codec
    suffixes = ALL_CODECS[codec].suffixes if codec in ALL_CODECS else ()
    if not suffixes:
        known = ", ".join(sorted(name for name, other in ALL_CODECS.items() if other.suffixes))
        raise OutputError(f"'{codec}' is not a supported output codec; use one of {known}")
    if container.suffix not in suffixes:
        raise OutputError(
            f"{codec} can't be stored in {container.suffix}: name the output {' or '.join(suffixes)}"
        )
    return codec


def video_time_base(container: ContainerFormat, time_base: Fraction) -> Fraction:
    """The encoder's time base: that of the source, if the container can represent it."""
    if container.from_zero:
        assert container.tick is not None
        return container.tick
    if time_base.denominator > MAX_TIMESCALE or time_base <= 0:
        return Fraction(1, 1_000_000)
    return time_base
