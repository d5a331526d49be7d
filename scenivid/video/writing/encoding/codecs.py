"""The codecs: what is offered, stored and refused in the name of one is read from its entry here.

docs/formats.md has a row for each.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from scenivid.video.info import VideoInfo

Options = dict[str, str]
"""Settings by FFmpeg's names."""
Speeds = Mapping[str, Sequence[object]]
"""The option for how hard an encoder tries, and what each of `PRESETS` is to it; empty if there is none."""

PRESETS = (
    "ultrafast", "superfast", "veryfast", "faster", "fast", "medium", "slow", "slower", "veryslow",
)  # fmt: skip
"""x264's presets, from fast with large files to slow with small ones."""
ENCODERS = ("auto", "cpu", "gpu")
"""What can be asked for: the encoder of the card that paints, none in hardware, or any that is here."""


@dataclass(frozen=True)
class SoftwareEncoder:
    """An encoder on the CPU."""

    name: str
    """FFmpeg's."""
    speeds: Speeds = field(default_factory=dict)
    options: Options = field(default_factory=dict)
    unasked: Options = field(default_factory=dict)
    """More of them, where nobody asks for a preset."""
    large: Options = field(default_factory=dict)
    """More of those, for frames larger than 1280x720."""
    fitting: Callable[[VideoInfo, str, float], Options] = lambda info, pix_fmt, quality: {}
    """More that depend on the source, the pixel format and the quality number (0 where there is none)."""
    threads: tuple[int, int] = (0, 0)
    """Fewest and most; 0 leaves them to it.

    Where the bytes depend on them, it must not be the machine that decides. Each holds frames of its own
    and waits for the others, so that there are no more than encode several times faster than is painted.
    """


@dataclass(frozen=True)
class Codec:
    """What a codec can hold, and what it gets where nobody asks for more."""

    name: str
    encoders: tuple[SoftwareEncoder, ...]
    """In order of preference: the first that this build of FFmpeg has is used."""
    suffixes: tuple[str, ...]
    """Of the containers that hold it."""
    matroska: bytes = b""
    """Its name in Matroska."""
    restorable: Literal["always", "opaque", "never"] = "always"
    """When packets are no more than their bytes, so that they can be stored in pieces."""
    mov_tag: str | None = None
    """Its tag in MP4 and MOV, where players want another than FFmpeg's."""
    crf: tuple[float, float, float] | None = None
    """Lowest, highest and default quality number; None where there is no such thing."""
    preset: str | None = None
    """Preset on the CPU, by default; so quick that 960x540 encodes faster than it is stylised."""
    hardware_encoders: tuple[str, ...] = ()
    """Encoders in hardware, in order of preference: the second half of FFmpeg's names, as in h264_nvenc."""
    amf: tuple[int, tuple[str, ...]] = (51, ("qp_i", "qp_p"))
    """Of AMD's encoder: the worst quality number, and its options for the kinds of frames."""
    chromas: tuple[str, ...] = ("420",)
    """Chroma formats used by default: 4:2:0 alone for codecs of which many players support nothing else."""
    depths: tuple[int, ...] = (8,)
    """Bits per component that are used by default, the smallest first."""
    odd_420: bool = False
    """Whether 4:2:0 may have an odd width or height."""
    odd_422: bool = True
    """Whether 4:2:2 may have an odd width: FFmpeg's ProRes loses the last column's colour."""
    full_range: bool = True
    """Whether luma may use all numbers."""
    pixels: tuple[str, str] | None = None
    """Pixel formats of 8 bits and of more, where they aren't planes of luma and chroma."""
    alpha: tuple[str, str] | None = None
    """The same with room for transparency, where there are any."""
    formats: tuple[str, ...] = ()
    """Pixel formats that it takes, where FFmpeg doesn't say."""


def speed_options(speeds: Speeds, preset: str) -> Options:
    """Options that make an encoder try as hard as `preset` says."""
    return {option: str(steps[PRESETS.index(preset)]) for option, steps in speeds.items()}


def _levels(info: VideoInfo, names: tuple[str, str], colour: int, light: int) -> list[str]:
    """Levels of HDR10 for the stream itself: many televisions look for them there only.

    Args:
        names: an encoder's, for the levels of the content and of the display.
        colour: its numbers for a coordinate of 1.
        light: its numbers for 1 cd/m².
    """
    levels = info.side_data.levels
    if not info.color.kept or levels is None:
        return []
    most, mean = levels.content
    darkest, brightest = levels.luminance
    told = [f"{names[0]}={most},{mean}"]
    if levels.primaries and brightest:
        points = [f"{round(value * colour, 5):g}" for value in levels.primaries]
        red, green, blue, white = (f"({x},{y})" for x, y in zip(points[::2], points[1::2], strict=True))
        limits = f"({round(brightest * light, 4):.9g},{round(darkest * light, 4):.9g})"
        told.append(f"{names[1]}=G{green}B{blue}R{red}WP{white}L{limits}")
    return told


def _x265(info: VideoInfo, pix_fmt: str, quality: float) -> Options:
    return {"x265-params": ":".join(_levels(info, ("max-cll", "master-display"), 50_000, 10_000))}


def _svt_av1(info: VideoInfo, pix_fmt: str, quality: float) -> Options:
    best = [f"crf={quality:g}"] if quality < 1 else []  # FFmpeg's own option takes 0 for "not set"
    return {"svtav1-params": ":".join(best + _levels(info, ("content-light", "mastering-display"), 1, 1))}


def _by_name(*codecs: Codec) -> dict[str, Codec]:
    return {codec.name: codec for codec in codecs}


_X264 = SoftwareEncoder(
    "libx264",
    {"preset": PRESETS},
    # Else its rate control isn't the same on every processor, nor, in small frames, on every run.
    {"x264-params": "cpu-independent=1"},
    # They save a fifth of the time that painted pictures take, at the same size and 0 to 0.2 dB less.
    unasked={"x264-params": "me=dia:partitions=i8x8,i4x4"},
    # Each frame thread and each frame of lookahead holds a frame and its analysis. At 1080p, this takes
    # 139 MB instead of 228, for a file that is 4 % smaller and 0.3 dB worse. The last two save time.
    # None may change the stream's header, as weightp would: a resumed run keeps an earlier release's pieces.
    large={"x264-params": "sliced-threads=1:rc-lookahead=6:subme=1:b-adapt=0"},
    threads=(2, 6),
)
_X265 = SoftwareEncoder(
    "libx265",
    {"preset": PRESETS},
    {"x265-params": "log-level=none"},  # it writes to stderr itself, past FFmpeg's log
    fitting=_x265,
    threads=(3, 3),
)
_SVT_AV1 = SoftwareEncoder("libsvtav1", {"preset": (12, 11, 10, 9, 8, 6, 5, 4, 2)}, fitting=_svt_av1)
_AOM = SoftwareEncoder("libaom-av1", {"cpu-used": (8, 8, 7, 7, 6, 5, 4, 3, 2)}, {"row-mt": "1"})
_VPX = SoftwareEncoder(
    "libvpx-vp9",
    {"cpu-used": (8, 7, 6, 5, 4, 3, 2, 1, 0)},
    {"deadline": "good", "row-mt": "1"},
    # Its hidden frames can't be transparent.
    fitting=lambda info, pix_fmt, quality: {"auto-alt-ref": "0"} if "yuva" in pix_fmt else {},
)
_PRORES = SoftwareEncoder(
    "prores_ks",
    options={"vendor": "apl0"},
    fitting=lambda info, pix_fmt, quality: {"profile": "4444" if "444" in pix_fmt else "hq"},
)
_FFV1 = SoftwareEncoder(
    "ffv1",
    options={"level": "3", "slicecrc": "1"},
    # Slices are cut both ways.
    fitting=lambda info, pix_fmt, quality: {"slices": "1" if min(info.width, info.height) < 2 else "4"},
)

CODECS = _by_name(
    Codec(
        "h264", (_X264,), (".mp4", ".m4v", ".mov", ".mkv"), b"V_MPEG4/ISO/AVC",
        crf=(0, 51, 17), preset="veryfast",
        hardware_encoders=("nvenc", "qsv", "amf", "videotoolbox"), amf=(51, ("qp_i", "qp_p", "qp_b")),
    ),
    Codec(
        "hevc", (_X265,), (".mp4", ".m4v", ".mov", ".mkv"), b"V_MPEGH/ISO/HEVC",
        mov_tag="hvc1",  # the only one that QuickTime plays
        crf=(0, 51, 19), preset="fast", hardware_encoders=("nvenc", "qsv", "amf", "videotoolbox"),
        depths=(8, 10),
    ),
    Codec(
        "av1", (_SVT_AV1, _AOM), (".mp4", ".m4v", ".mkv", ".webm"), b"V_AV1",
        crf=(0, 63, 26), preset="fast", hardware_encoders=("nvenc", "qsv", "amf"), amf=(255, ("qp_i", "qp_p")),
        depths=(8, 10), odd_420=True,
    ),
    Codec(
        "vp9", (_VPX,), (".mp4", ".m4v", ".mkv", ".webm"), b"V_VP9", "opaque",
        crf=(0, 63, 24), preset="fast",
        odd_420=True, alpha=("yuva420p", "yuva420p"),
    ),
    Codec(
        "prores", (_PRORES,), (".mov", ".mkv"), b"V_PRORES",
        chromas=("422", "444"), depths=(10,), odd_420=True, odd_422=False, full_range=False,
        alpha=("yuva444p10le", "yuva444p10le"),
    ),
    Codec(
        "ffv1", (_FFV1,), (".mkv",), b"V_FFV1",
        chromas=("rgb",), depths=(8, 16),
        # 16-bit RGB whatever the source's depth: the reader's RGB has that many, and all are kept.
        pixels=("bgr0", "gbrp16le"), alpha=("bgra", "gbrap16le"),
    ),
)  # fmt: skip
"""What can be chosen, by name."""
ALL_CODECS = CODECS | _by_name(
    Codec(
        "gif", (SoftwareEncoder("gif"),), (".gif",), restorable="never", chromas=("pal",), pixels=("pal8", "pal8"),
    ),
    Codec(
        "apng", (SoftwareEncoder("apng", options={"pred": "mixed"}),), (".apng",), restorable="never",
        chromas=("rgb",), depths=(8, 16), pixels=("rgb24", "rgb48be"), alpha=("rgba", "rgba64be"),
    ),
    Codec(
        "y4m", (SoftwareEncoder("rawvideo"),), (),
        chromas=("420", "422", "444"), depths=(8, 10, 12, 16), odd_420=True,
        formats=tuple(
            f"yuv{chroma}p{depth}" for depth in ("", "10le", "12le", "16le") for chroma in (420, 422, 444)
        ),
    ),
)  # fmt: skip
"""With those that only an output's suffix asks for."""
