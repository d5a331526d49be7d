"""Colour tags (the code points of H.273 and FFmpeg): reading them, and choosing those of an output."""

from __future__ import annotations

from dataclasses import dataclass

from av.video.codeccontext import VideoCodecContext
from av.video.format import VideoFormat
from av.video.frame import VideoFrame
from av.video.reformatter import Colorspace

from scenivid.video.info import ColorInfo

MATRIX_TAGS = {
    0: "gbr",
    1: "bt709",
    4: "fcc",
    5: "bt470bg",
    6: "smpte170m",
    7: "smpte240m",
    8: "ycgco",
    9: "bt2020nc",
    10: "bt2020c",
    11: "smpte2085",
    12: "chroma-derived-nc",
    13: "chroma-derived-c",
    14: "ictcp",
    15: "ipt-c2",
    16: "ycgco-re",
    17: "ycgco-ro",
}
"""AVColorSpace to FFmpeg's name; missing codes are unspecified or reserved."""

PRIMARIES_TAGS = {
    1: "bt709",
    4: "bt470m",
    5: "bt470bg",
    6: "smpte170m",
    7: "smpte240m",
    8: "film",
    9: "bt2020",
    10: "smpte428",
    11: "smpte431",
    12: "smpte432",
    22: "ebu3213",
}
"""AVColorPrimaries to FFmpeg's name."""

TRANSFER_TAGS = {
    1: "bt709",
    4: "gamma22",
    5: "gamma28",
    6: "smpte170m",
    7: "smpte240m",
    8: "linear",
    9: "log",
    10: "log_sqrt",
    11: "iec61966-2-4",
    12: "bt1361e",
    13: "iec61966-2-1",
    14: "bt2020-10",
    15: "bt2020-12",
    16: "smpte2084",
    17: "smpte428",
    18: "arib-std-b67",
}
"""AVColorTransferCharacteristic to FFmpeg's name."""

SWSCALE_MATRICES = {
    "bt709": Colorspace.ITU709,
    "fcc": Colorspace.FCC,
    "bt470bg": Colorspace.ITU601,
    "smpte170m": Colorspace.ITU601,
    "smpte240m": Colorspace.SMPTE240M,
    "bt2020nc": Colorspace.BT2020,
}
"""Matrices that swscale can apply, by FFmpeg's name of the tag."""

LIMITED = 1
"""AVColorRange for luma in 16..235."""
FULL = 2
"""AVColorRange for luma in 0..255."""
RGB = 0
"""The identity matrix: the samples are RGB."""
_BT709 = 1
"""BT.709 has this code as matrix, primaries and transfer function."""
_IMPLIED_BY_MATRIX = {
    "gbr": ("bt709", "iec61966-2-1"),
    "fcc": ("bt470m", "gamma22"),
    "bt470bg": ("bt470bg", "smpte170m"),
    "smpte170m": ("smpte170m", "smpte170m"),
    "smpte240m": ("smpte240m", "smpte240m"),
    "bt2020nc": ("bt2020", "bt2020-10"),
}
"""The primaries and the transfer function that are assumed for each matrix if they are untagged."""


def color_info(frame: VideoFrame) -> ColorInfo:
    """Interpret the colour tags of a decoded frame, guessing missing ones as players do.

    Untagged frames of at least 1280 columns or 720 rows, as stored, count as BT.709.
    """
    pix_fmt, width, height = frame.format, frame.width, frame.height
    color_range, primaries, transfer = frame.color_range, frame.color_primaries, frame.color_trc
    rgb = pix_fmt.is_rgb or pix_fmt.has_palette
    name = MATRIX_TAGS.get(frame.colorspace, "")
    if rgb:
        name = "gbr"
    elif name == "gbr":  # impossible for a YUV pixel format
        name = ""
    tagged = bool(name)
    if not name:
        if PRIMARIES_TAGS.get(primaries) == "bt2020":
            name = "bt2020nc"
        else:
            name = "bt709" if width >= 1280 or height >= 720 else "smpte170m"
    gray = pix_fmt.name.startswith(("gray", "ya"))  # FFmpeg's convention: full range unless tagged
    full_range = (
        rgb or color_range == FULL or pix_fmt.name.startswith("yuvj") or (gray and color_range != LIMITED)
    )
    remarks = []
    wide = "bt2020" in {PRIMARIES_TAGS.get(primaries), name.removesuffix("nc").removesuffix("c")}
    if wide and transfer not in TRANSFER_TAGS:
        remarks.append(
            "BT.2020 colour without a transfer function: assuming SDR; if it is HDR, it will look washed out"
        )
    elif not tagged and primaries not in PRIMARIES_TAGS and width >= 3840 and component_bits(pix_fmt) > 8:
        remarks.append(f"no colour tags: assuming {name}, although 10-bit video of this size may be BT.2020")
    implied_primaries, implied_transfer = _IMPLIED_BY_MATRIX.get(name, ("bt709", "bt709"))
    return ColorInfo(
        matrix=name,
        full_range=full_range,
        primaries=PRIMARIES_TAGS.get(primaries) or implied_primaries,
        transfer=TRANSFER_TAGS.get(transfer) or implied_transfer,
        tagged=tagged,
        remarks=tuple(remarks),
    )


def has_alpha(pix_fmt: VideoFormat) -> bool:
    """Whether frames of this pixel format carry transparency."""
    return pix_fmt.has_palette or any(component.is_alpha for component in pix_fmt.components)


def component_bits(pix_fmt: VideoFormat) -> int:
    """Bits per colour component as stored; floating point counts as 16."""
    if pix_fmt.has_palette:
        return 8
    if "f32" in pix_fmt.name or "f16" in pix_fmt.name:
        return 16
    return max(8, *(part.bits for part in pix_fmt.components if not part.is_alpha))


@dataclass(frozen=True)
class ColourTags:
    """The colour description of an output, in the code points of H.273 and FFmpeg."""

    matrix: int
    color_range: int
    """FFmpeg's number of the range: 1 limited, 2 full."""
    primaries: int
    transfer: int


def output_tags(color: ColorInfo, pix_fmt: str, full_range: bool = True) -> ColourTags:
    """Choose the output's tags: those of the source if it has usable ones, or else limited-range BT.709.

    RGB pixel formats get the identity matrix. A source that is RGB, tone-mapped or untagged becomes BT.709.

    Args:
        pix_fmt: the output's pixel format.
        full_range: whether the codec supports full range.
    """
    primaries = _code_of(PRIMARIES_TAGS, color.primaries)
    transfer = _code_of(TRANSFER_TAGS, color.transfer)
    keep_source_tags = color.tagged and not color.hdr
    if VideoFormat(pix_fmt).is_rgb and pix_fmt != "pal8":
        return ColourTags(RGB, FULL, *((primaries, transfer) if keep_source_tags else (_BT709, _BT709)))
    if not keep_source_tags or color.matrix not in SWSCALE_MATRICES:
        return ColourTags(_BT709, LIMITED, _BT709, _BT709)
    color_range = FULL if color.full_range and full_range else LIMITED
    return ColourTags(_code_of(MATRIX_TAGS, color.matrix), color_range, primaries, transfer)


def apply_tags(target: VideoCodecContext | VideoFrame, tags: ColourTags) -> None:
    """Write the tags on an encoder (before it opens) or on a frame."""
    target.colorspace = tags.matrix
    target.color_range = tags.color_range
    target.color_primaries = tags.primaries
    target.color_trc = tags.transfer


def _code_of(tags: dict[int, str], name: str) -> int:
    return next((code for code, tag_name in tags.items() if tag_name == name), 2)  # 2 is 'unspecified'
