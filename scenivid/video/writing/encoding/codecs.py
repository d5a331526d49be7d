"""The table of output codecs, with their encoders, containers and defaults.

docs/formats.md has a row for each.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

if TYPE_CHECKING:
    from scenivid.video.info import VideoInfo

Options = dict[str, str]
"""Encoder options, by FFmpeg's names."""
Speeds = Mapping[str, Sequence[object]]
"""Maps an encoder's speed option to its value for each of `PRESETS`; empty if it has no such option."""

PRESETS = (
    "ultrafast", "superfast", "veryfast", "faster", "fast", "medium", "slow", "slower", "veryslow",
)  # fmt: skip
"""x264's presets, from fast with large files to slow with small ones."""
ENCODERS = ("auto", "cpu", "gpu")
"""The encoder choices: that of the GPU that runs the model, software only, or any hardware encoder."""


@dataclass(frozen=True)
class SoftwareEncoder:
    """An FFmpeg encoder that runs on the CPU, with its options and thread limits."""

    name: str
    """FFmpeg's name."""
    speeds: Speeds = field(default_factory=dict)
    options: Options = field(default_factory=dict)
    default_options: Options = field(default_factory=dict)
    """Added if no preset is given."""
    large_frame_options: Options = field(default_factory=dict)
    """Added if no preset is given and the frames are larger than 1280x720."""
    source_options: Callable[[VideoInfo, str, float], Options] = lambda info, pix_fmt, quality: {}
    """Returns the options that depend on the source, the pixel format and the CRF (0 if there is none)."""
    threads: tuple[int, int] = (0, 0)
    """Minimum and maximum thread count; 0 lets the encoder choose.

    If the output depends on the count, it must not vary with the machine. Each thread buffers frames, so the
    maximum is just enough to encode several times faster than frames are stylized.
    """


@dataclass(frozen=True)
class Codec:
    """The capabilities and defaults of a codec."""

    name: str
    encoders: tuple[SoftwareEncoder, ...]
    """In order of preference: the first that this build of FFmpeg has is used."""
    suffixes: tuple[str, ...]
    """The containers that support it."""
    matroska: bytes = b""
    """Its Matroska codec ID."""
    restorable: Literal["always", "opaque", "never"] = "always"
    """Whether its packets can be stored in segments as plain bytes; 'opaque' means only without alpha."""
    mov_tag: str | None = None
    """Its tag in MP4 and MOV, where players want another than FFmpeg's."""
    crf: tuple[float, float, float] | None = None
    """Minimum, maximum and default CRF; None if the quality is fixed."""
    preset: str | None = None
    """The default software preset, with which 960x540 encodes faster than it is stylized."""
    hardware_encoders: tuple[str, ...] = ()
    """In order of preference, by the suffixes of FFmpeg's names, as in h264_nvenc."""
    amf: tuple[int, tuple[str, ...]] = (51, ("qp_i", "qp_p"))
    """For AMD's encoder: the maximum QP, and the QP option of each frame type."""
    chromas: tuple[str, ...] = ("420",)
    """Chroma formats used by default: 4:2:0 alone for codecs of which many players support nothing else."""
    depths: tuple[int, ...] = (8,)
    """Bits per component that are used by default, the smallest first."""
    odd_420: bool = False
    """Whether 4:2:0 may have an odd width or height."""
    odd_422: bool = True
    """Whether 4:2:2 may have an odd width: FFmpeg's ProRes loses the last column's colour."""
    full_range: bool = True
    """Whether it supports full range."""
    pixels: tuple[str, str] | None = None
    """The pixel formats for 8 bits and for more, if they aren't planar YUV."""
    alpha: tuple[str, str] | None = None
    """The pixel formats with alpha, for 8 bits and for more; None if it has none."""
    formats: tuple[str, ...] = ()
    """The supported pixel formats, if FFmpeg doesn't list them."""


def speed_options(speeds: Speeds, preset: str) -> Options:
    """The encoder options that correspond to an x264 preset."""
    return {option: str(steps[PRESETS.index(preset)]) for option, steps in speeds.items()}


def _hdr10_params(
    info: VideoInfo, names: tuple[str, str], chromaticity_scale: int, luminance_scale: int
) -> list[str]:
    """Encoder parameters that put HDR10 metadata in the bitstream, where many televisions need it.

    Args:
        names: the encoder's parameters for the content light level and the mastering display.
        chromaticity_scale: the encoder's value for a coordinate of 1.
        luminance_scale: the encoder's value for 1 cd/m².
    """
    levels = info.side_data.levels
    if not info.color.kept or levels is None:
        return []
    max_cll, max_fall = levels.content
    darkest, brightest = levels.luminance
    params = [f"{names[0]}={max_cll},{max_fall}"]
    if levels.primaries and brightest:
        points = [f"{round(value * chromaticity_scale, 5):g}" for value in levels.primaries]
        red, green, blue, white = (f"({x},{y})" for x, y in zip(points[::2], points[1::2], strict=True))
        limits = f"({round(brightest * luminance_scale, 4):.9g},{round(darkest * luminance_scale, 4):.9g})"
        params.append(f"{names[1]}=G{green}B{blue}R{red}WP{white}L{limits}")
    return params


def _x265_options(info: VideoInfo, pix_fmt: str, quality: float) -> Options:
    return {"x265-params": ":".join(_hdr10_params(info, ("max-cll", "master-display"), 50_000, 10_000))}


def _svt_options(info: VideoInfo, pix_fmt: str, quality: float) -> Options:
    best = [f"crf={quality:g}"] if quality < 1 else []  # FFmpeg's own option takes 0 for "not set"
    hdr10 = _hdr10_params(info, ("content-light", "mastering-display"), 1, 1)
    return {"svtav1-params": ":".join(best + hdr10)}


def _by_name(*codecs: Codec) -> dict[str, Codec]:
    return {codec.name: codec for codec in codecs}


_X264 = SoftwareEncoder(
    "libx264",
    {"preset": PRESETS},
    # Else its rate control isn't the same on every processor, nor, in small frames, on every run.
    {"x264-params": "cpu-independent=1"},
    # On stylized frames these save a fifth of the time, at the same size and 0 to 0.2 dB less.
    default_options={"x264-params": "me=dia:partitions=i8x8,i4x4"},
    # Each frame thread and each frame of lookahead holds a frame and its analysis. At 1080p, this takes
    # 139 MB instead of 228, for a file that is 4 % smaller and 0.3 dB worse. The last two save time.
    # None may change the stream's header, as weightp would: a resumed run keeps older segments.
    large_frame_options={"x264-params": "sliced-threads=1:rc-lookahead=6:subme=1:b-adapt=0"},
    threads=(2, 6),
)
_X265 = SoftwareEncoder(
    "libx265",
    {"preset": PRESETS},
    # It writes to stderr itself, past FFmpeg's log. A keyframe that we ask for must close its GOP.
    {"x265-params": "log-level=none", "forced-idr": "1"},
    source_options=_x265_options,
    threads=(3, 3),
)
_SVT_AV1 = SoftwareEncoder(
    "libsvtav1", {"preset": (12, 11, 10, 9, 8, 6, 5, 4, 2)}, source_options=_svt_options
)
_AOM = SoftwareEncoder("libaom-av1", {"cpu-used": (8, 8, 7, 7, 6, 5, 4, 3, 2)}, {"row-mt": "1"})
_VPX = SoftwareEncoder(
    "libvpx-vp9",
    {"cpu-used": (8, 7, 6, 5, 4, 3, 2, 1, 0)},
    {"deadline": "good", "row-mt": "1"},
    # Its alternate reference frames can't be transparent.
    source_options=lambda info, pix_fmt, quality: {"auto-alt-ref": "0"} if "yuva" in pix_fmt else {},
)
_PRORES = SoftwareEncoder(
    "prores_ks",
    options={"vendor": "apl0"},
    source_options=lambda info, pix_fmt, quality: {"profile": "4444" if "444" in pix_fmt else "hq"},
)
_FFV1 = SoftwareEncoder(
    "ffv1",
    options={"level": "3", "slicecrc": "1"},
    # Four slices need at least two rows and two columns.
    source_options=lambda info, pix_fmt, quality: {
        "slices": "1" if min(info.width, info.height) < 2 else "4"
    },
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
        crf=(0, 63, 26), preset="fast", hardware_encoders=("nvenc", "qsv", "amf"),
        amf=(255, ("qp_i", "qp_p")), depths=(8, 10), odd_420=True,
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
"""The values of `--codec`."""
ALL_CODECS = CODECS | _by_name(
    Codec(
        "gif", (SoftwareEncoder("gif"),), (".gif",), restorable="never",
        chromas=("pal",), pixels=("pal8", "pal8"),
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
"""Also includes the codecs that only the output's suffix selects."""
