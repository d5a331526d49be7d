"""Descriptions of a video file and its streams."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

from scenivid.notes import Note
from scenivid.video.side_data import SideData


@dataclass(frozen=True)
class ColorInfo:
    """How the stored samples map to light. Names are FFmpeg's (`bt709`, `smpte170m`, `smpte2084`, …)."""

    matrix: str
    """YUV matrix actually used to decode, never 'unspecified' (a guess is made and noted)."""
    full_range: bool
    """Whether values span 0..255, not 16..235."""
    primaries: str
    transfer: str
    tagged: bool
    """Whether the file has colour tags; if not, the other fields are guessed."""

    remarks: tuple[str, ...] = ()
    """Notes for the user about the guess."""
    kept: bool = False
    """Whether PQ or HLG is written as it is, without tone mapping."""
    tone_map: str = "standard"
    """The curve that converts HDR to SDR: 'standard' or 'phone'."""

    @property
    def hdr(self) -> bool:
        """Whether the source is PQ or HLG and needs tone mapping."""
        return self.transfer in {"smpte2084", "arib-std-b67"} and not self.kept


@dataclass(frozen=True)
class AudioInfo:
    """One audio track."""

    codec: str
    channels: int
    sample_rate_hz: int
    language: str | None


@dataclass(frozen=True)
class VideoInfo:
    """One video stream, as it is shown: sizes are after rotation."""

    path: Path
    width: int
    """Pixels, after rotation."""
    height: int
    """Pixels, after rotation."""
    rotation: int
    """Degrees clockwise that the reader has applied: 0, 90, 180 or 270."""
    sample_aspect: Fraction
    """Pixel aspect ratio (width divided by height), after rotation."""
    rate_hz: Fraction
    """Average frame rate (24 for an image sequence); a hint for display and codecs, timing comes from pts."""
    frames: int | None
    """Number of frames: counted by `open_video`, or read from the header by `probe`; None if unknown."""
    duration: Fraction | None
    """Seconds from the first frame to the end of the last; None if unknown."""
    start: Fraction
    """Presentation time of the first frame, in seconds."""
    time_base: Fraction
    """Unit of the stream's pts, in seconds."""
    bit_depth: int
    """Bits per component: 8, 10, 12 or 16."""
    chroma: str
    """Stored chroma sampling: '420', '422', '444', '411', '440', 'rgb' or 'gray'."""
    codec: str
    container: str
    """FFmpeg's name of the container, or 'frames' for still images and image sequences."""
    stream_index: int
    """Which stream of the container is read (the best one, not merely the first)."""
    color: ColorInfo
    audio: tuple[AudioInfo, ...]
    subtitles: int
    """Number of subtitle tracks."""
    alpha: bool = False
    """Whether frames carry transparency: clips then have `alpha`."""
    plays: int = 0
    """How often an animated image (GIF, APNG, WebP) plays; 0 for an endless loop."""
    names: tuple[str, ...] = ()
    """File names of an image sequence, in reading order; empty for a video."""
    profiles: bool = False
    """Whether images stay in the colour space of their ICC profile, which the output must then embed."""
    side_data: SideData = SideData()
    """HDR10, 360° and 3D metadata."""
    order: str = ""
    """The value of `--order` that gives `names`; empty unless their order is in doubt."""

    @property
    def shape(self) -> tuple[int, int, Fraction]:
        """Width, height and pixel aspect ratio."""
        return self.width, self.height, self.sample_aspect

    @property
    def square_size(self) -> tuple[int, int]:
        """Width and height after stretching the frame to square pixels; neither side shrinks."""
        aspect = self.sample_aspect
        return round(self.width * max(aspect, Fraction(1))), round(self.height / min(aspect, Fraction(1)))


def tone_map_note(color: ColorInfo) -> str:
    """The note on converting HDR to SDR. For HLG it names both curves, since the choice rests on metadata."""
    note = f"HDR ({color.transfer}) {Note.TONE_MAPPED}, BT.709, 8 bits"
    if color.tone_map == "phone":
        return f"{note}, with the curve for phones (if it is too dark, use --tone-map standard)"
    if color.transfer == "arib-std-b67":
        return f"{note}, with the standard curve (if it is too bright, use --tone-map phone)"
    return note
