"""Choosing the encoder, pixel format and quality of an output."""

from __future__ import annotations

import contextlib
import re
from collections.abc import Sequence
from dataclasses import dataclass

import av
import numpy as np
from av.video.format import VideoFormat

from scenivid.errors import ConfigError, OutputError
from scenivid.notes import Note
from scenivid.pixels import Depth
from scenivid.video.colour_tags import component_bits, has_alpha
from scenivid.video.info import VideoInfo, tone_map_note
from scenivid.video.writing.encoding import hardware
from scenivid.video.writing.encoding.codecs import (
    ALL_CODECS,
    ENCODERS,
    PRESETS,
    Codec,
    Options,
    SoftwareEncoder,
    speed_options,
)

_LARGE = 1280 * 720
"""Pixels of a frame above which an encoder's memory matters."""


@dataclass(frozen=True)
class Encoding:
    """The codec, encoder, pixel format and encoder options that were chosen for an output."""

    codec: Codec
    encoder: str
    """FFmpeg's name: 'libx264', 'h264_nvenc', …"""
    pix_fmt: str
    options: Options
    depth: Depth
    """The dtype of the pixels to write: uint8, or uint16 if more than 8 bits are stored."""
    notes: tuple[str, ...] = ()
    """Notes for the user about differences from the source."""
    threads: int = 0
    """The encoder's thread count; 0 lets it choose."""

    @property
    def restartable(self) -> bool:
        """Whether segments from separate encoder instances can be joined into one track."""
        if self.codec.restorable == "opaque":
            return not has_alpha(VideoFormat(self.pix_fmt))
        return self.codec.restorable == "always"


def choose_encoding(
    codec: str,
    info: VideoInfo,
    crf: float | None,
    device: str,
    *,
    preset: str | None = None,
    pixel_format: str | None = None,
    encoder: str = "auto",
) -> Encoding:
    """Choose the encoder, pixel format and options for storing `info`'s frames as `codec`.

    Most codecs use what every player supports: 8-bit 4:2:0, or 10 bits if the source has more and the main
    profile allows it. ProRes and FFV1 follow the source's chroma sampling and depth; FFV1 stores RGB, so it
    is lossless. An odd size that 4:2:0 can't store becomes 4:4:4 rather than losing a row. Tone-mapped HDR is
    stored in 8 bits.

    Args:
        codec: a name in `ALL_CODECS`.
        crf: constant quality, smaller is better; None for the codec's default.
        device: the device that runs the model.
        preset: one of PRESETS; None for the codec's default.
        pixel_format: FFmpeg's name of what to store instead: 'yuv422p', 'yuv420p10', …
        encoder: 'auto' tries the hardware encoder of `device`, 'gpu' tries all of them, 'cpu' none.

    Raises:
        ConfigError: `crf`, `preset` or `pixel_format` is out of range or means nothing to this codec, or
            there is no such `encoder`.
        OutputError: this build of FFmpeg has no encoder for `codec`.
    """
    if encoder not in ENCODERS:
        raise ConfigError(f"encoder must be one of {', '.join(ENCODERS)}, got {encoder!r}")
    entry = ALL_CODECS[codec]
    quality = _resolve_crf(entry, crf)
    resolved_preset = _resolve_preset(entry, preset)
    notes: list[str] = []
    if info.color.hdr:
        notes.append(f"{tone_map_note(info.color)}; use --hdr keep to preserve HDR")
    source_depth = 8 if info.color.hdr else info.bit_depth
    depth = next((count for count in entry.depths if count >= source_depth), entry.depths[-1])
    chroma = _default_chroma(entry, info)
    if pixel_format is None:
        pix_fmt = _default_pixel_format(entry, info, chroma, depth)
        notes += _loss_notes(entry, info, pix_fmt, source_depth)
    else:
        pix_fmt = _check_pixel_format(pixel_format, entry, info)
        depth = component_bits(VideoFormat(pix_fmt))
        source_depth = max(source_depth, depth)  # stylized frames have more levels than the source
    if info.alpha and not has_alpha(VideoFormat(pix_fmt)):
        notes.append(f"{codec} as {pix_fmt} {Note.TRANSPARENCY_LOST}")
    if info.alpha and codec == "gif":
        notes.append(
            "GIF has no partial transparency: semi-transparent pixels became fully transparent or opaque"
        )
    dtype: Depth = np.uint16 if depth > 8 and source_depth > 8 else np.uint8
    if names := hardware.candidate_encoders(entry, device, encoder):
        assert quality is not None
        gpu, reasons = hardware.first_usable_encoder(
            names, entry, info, pix_fmt, quality, preset or "medium", device
        )
        if gpu is not None:
            return Encoding(entry, gpu.name, gpu.pix_fmt, gpu.options, dtype, tuple(notes))
        notes.append(f"{'; '.join(reasons)}: {Note.ENCODER_FALLBACK}")
    elif encoder == "gpu":
        notes.append(f"no GPU encoder supports {codec}: {Note.ENCODER_FALLBACK}")
    chosen = _software_encoder(entry)
    options = _merge_options(
        chosen.options,
        chosen.default_options if preset is None else {},
        chosen.large_frame_options if preset is None and info.width * info.height > _LARGE else {},
        {} if resolved_preset is None else speed_options(chosen.speeds, resolved_preset),
        {} if quality is None else {"crf": f"{quality:g}"},
        chosen.source_options(info, pix_fmt, quality or 0),
    )
    min_threads, max_threads = chosen.threads
    threads = max(min_threads, min(max_threads, round(info.height / 360)))
    return Encoding(entry, chosen.name, pix_fmt, options, dtype, tuple(notes), threads)


def _resolve_crf(codec: Codec, crf: float | None) -> float | None:
    if codec.crf is None:
        if crf is not None:
            raise ConfigError(f"--crf doesn't apply to {codec.name}, which has a fixed quality: omit it")
        return None
    low, high, default = codec.crf
    if crf is None:
        return default
    if not low <= crf <= high:
        raise ConfigError(f"--crf {crf:g} is outside {low:g}..{high:g}, the range of {codec.name}")
    return crf


def _resolve_preset(codec: Codec, preset: str | None) -> str | None:
    if preset is None:
        return codec.preset
    if preset not in PRESETS:
        raise ConfigError(f"preset must be one of {', '.join(PRESETS)}, got {preset!r}")
    if codec.preset is None:
        raise ConfigError(f"--preset doesn't apply to {codec.encoders[0].name}: omit it")
    return preset


def _merge_options(*parts: Options) -> Options:
    """Merge options; values of list options such as x264-params are joined with colons."""
    merged: Options = {}
    for name, value in ((name, value) for part in parts for name, value in part.items() if value):
        merged[name] = f"{merged[name]}:{value}" if name.endswith("-params") and name in merged else value
    return merged


def _software_encoder(codec: Codec) -> SoftwareEncoder:
    for encoder in codec.encoders:
        with contextlib.suppress(ValueError):  # PyAV's UnknownCodecError is one
            av.Codec(encoder.name, "w")
            return encoder
    names = ", ".join(encoder.name for encoder in codec.encoders)
    raise OutputError(f"this build of PyAV has no encoder for {codec.name} ({names}): choose another")


_SUPPORTED_FORMATS = re.compile(r"(yuva?4(20|22|44)p|gbra?p)(\d\d)?(le)?|bgr0|bgra|rgba?|rgb24")
"""The pixel formats that we can convert frames to."""
_CHROMA_SUBSTITUTES = {"411": "422", "440": "444"}
"""For chroma formats that codecs don't support, the nearest one that loses nothing."""


def _default_chroma(codec: Codec, info: VideoInfo) -> str:
    """Choose the chroma format: "420", "422", "444", "rgb" or "pal"."""
    if "420" in codec.chromas and _has_odd_size(info) and not codec.odd_420:
        return "444"
    if info.width % 2 and not codec.odd_422:
        return "444"
    source_chroma = _CHROMA_SUBSTITUTES.get(info.chroma, info.chroma)
    if source_chroma in codec.chromas:
        return source_chroma
    if info.chroma == "rgb" and "444" in codec.chromas:
        return "444"
    return codec.chromas[0]


def _default_pixel_format(codec: Codec, info: VideoInfo, chroma: str, depth: int) -> str:
    formats = codec.alpha if info.alpha and codec.alpha is not None else codec.pixels
    if formats is not None:
        return formats[depth > 8]
    return f"yuv{chroma}p" if depth == 8 else f"yuv{chroma}p{depth}le"


def _loss_notes(codec: Codec, info: VideoInfo, pix_fmt: str, source_depth: int) -> list[str]:
    """Notes on the chroma resolution and bit depth given up for compatibility, and how to keep them."""
    stored = VideoFormat(pix_fmt)
    chroma = next((name for name in ("420", "422", "444") if name in pix_fmt), codec.chromas[0])
    depth = component_bits(stored)
    source_chroma = _CHROMA_SUBSTITUTES.get(info.chroma, info.chroma)
    loses_chroma = source_chroma in {"422", "444"} and chroma == "420"
    # FFmpeg decodes ProRes 4444 as 12 bits, even what it has encoded from 10.
    loses_depth = depth < source_depth and not info.codec == codec.name == "prores"
    notes = []
    if loses_chroma or loses_depth:
        better = f"yuv{'a' * has_alpha(stored)}{source_chroma if loses_chroma else chroma}p"
        better += "10le" if source_depth > 8 else ""
        source = " ".join([_colons(info.chroma)] * loses_chroma + [f"{source_depth} bits"] * loses_depth)
        advice = "ffv1 in .mkv keeps all"
        if better != pix_fmt and better in _encoder_formats(codec):
            advice = f"--pixel-format {better.removesuffix('le')} keeps more"
        notes.append(
            f"stored as {_colons(chroma)}, {depth} bits, {Note.PIXEL_FORMAT} (source: {source}); {advice}"
        )
    if _has_odd_size(info) and chroma == "444" and info.chroma != "444" and not codec.odd_420:
        notes.append(
            f"{info.width}x{info.height} is stored as 4:4:4 so that no row is lost ({codec.name} with 4:2:0 "
            "needs even sizes); some players can't play it"
        )
    return notes


def _check_pixel_format(name: str, codec: Codec, info: VideoInfo) -> str:
    """Validate `--pixel-format`, and return FFmpeg's full name for it."""
    supported = [each for each in _encoder_formats(codec) if _SUPPORTED_FORMATS.fullmatch(each)]
    full_name = next((each for each in (name, f"{name}le") if each in supported), None)
    if full_name is None:
        raise ConfigError(
            f"--pixel-format {name} can't be stored as {codec.name}; use one of {', '.join(supported)}"
        )
    if "420" in full_name and _has_odd_size(info) and not codec.odd_420:
        raise ConfigError(
            f"--pixel-format {name}: {codec.name} with 4:2:0 needs even sizes, the source is "
            f"{info.width}x{info.height}; omit it"
        )
    if "422" in full_name and info.width % 2 and not codec.odd_422:
        raise ConfigError(
            f"--pixel-format {name}: {codec.name} with 4:2:2 needs an even width, the source is "
            f"{info.width}x{info.height}; omit it"
        )
    return full_name


def _encoder_formats(codec: Codec) -> Sequence[str]:
    if codec.formats:
        return codec.formats
    for encoder in codec.encoders:
        with contextlib.suppress(ValueError):
            return [each.name for each in av.Codec(encoder.name, "w").video_formats or ()]
    return []


def _has_odd_size(info: VideoInfo) -> bool:
    return bool(info.width % 2 or info.height % 2)


def _colons(chroma: str) -> str:
    return "a palette" if chroma == "pal" else ":".join(chroma)
