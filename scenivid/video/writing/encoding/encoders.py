"""Which encoder, pixel format and quality a result gets."""

from __future__ import annotations

import contextlib
from dataclasses import dataclass

import av
import numpy as np
from av.video.format import VideoFormat

from scenivid.errors import ConfigError, OutputError
from scenivid.pixels import Depth
from scenivid.video.colour_tags import component_bits, has_alpha
from scenivid.video.info import VideoInfo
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
from scenivid.video.writing.encoding.pixel_formats import (
    _check_pixel_format,
    _default_chroma,
    _default_pixel_format,
    _loss_notes,
)

_LARGE = 1280 * 720
"""Pixels of a frame above which an encoder's memory matters."""


@dataclass(frozen=True)
class Encoding:
    """How frames are compressed."""

    codec: Codec
    encoder: str
    """FFmpeg's name: 'libx264', 'h264_nvenc', …"""
    pix_fmt: str
    options: Options
    deep: bool
    """Whether more than 8 bits are stored."""
    notes: tuple[str, ...] = ()
    """What differs from the source, in words."""
    threads: int = 0
    """Of the encoder; 0 leaves them to it."""

    @property
    def depth(self) -> Depth:
        """Pixels that the writer takes: uint8, or uint16 where more than 8 bits are stored."""
        return np.uint16 if self.deep else np.uint8

    @property
    def restartable(self) -> bool:
        """Whether pieces of several encoders make one track."""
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
    """Decide how `info`'s frames are stored as `codec`.

    Most codecs store what every player shows: 4:2:0, 8 bits, and 10 where the source has more and their main
    profile does. ProRes and FFV1 follow the source's chroma sampling and depth; ffv1 stores RGB: what is
    written is what is read. An odd size that 4:2:0 can't hold is stored as 4:4:4 rather than losing a row.
    HDR is tone-mapped before it comes here and is stored in 8 bits.

    Args:
        codec: a name in `ALL_CODECS`.
        info: of the source.
        crf: constant quality, smaller is better; None for the codec's default.
        device: that frames are painted on.
        preset: one of PRESETS; None for the codec's default.
        pixel_format: FFmpeg's name of what to store instead: 'yuv422p', 'yuv420p10', …
        encoder: 'auto' tries the encoder of a card that is `device`, 'gpu' every one in hardware, 'cpu' none.

    Raises:
        ConfigError: `crf`, `preset` or `pixel_format` is out of range or means nothing to this codec, or
            there is no such `encoder`.
        OutputError: this build of FFmpeg has no encoder for `codec`.
    """
    if encoder not in ENCODERS:
        raise ConfigError(f"encoder must be one of {', '.join(ENCODERS)}, got {encoder!r}")
    entry = ALL_CODECS[codec]
    quality = _quality(entry, crf)
    effort = _preset(entry, preset)
    notes: list[str] = []
    if info.color.hdr:
        notes.append(
            f"HDR ({info.color.transfer}) was tone-mapped to SDR, BT.709, 8 bits; use --hdr keep to "
            "preserve it"
        )
    wanted = 8 if info.color.hdr else info.bit_depth
    depth = next((count for count in entry.depths if count >= wanted), entry.depths[-1])
    chroma = _default_chroma(entry, info)
    if pixel_format is None:
        pix_fmt = _default_pixel_format(entry, info, chroma, depth)
        notes += _loss_notes(entry, info, chroma, depth, wanted)
    else:
        pix_fmt = _check_pixel_format(pixel_format, entry, info)
        depth = component_bits(VideoFormat(pix_fmt))
        wanted = max(wanted, depth)  # what is painted has more levels than the source
    if info.alpha and not has_alpha(VideoFormat(pix_fmt)):
        notes.append(f"{codec} as {pix_fmt} can't store transparency: the frames were composited over black")
    if info.alpha and codec == "gif":
        notes.append(
            "GIF has no partial transparency: semi-transparent pixels became fully transparent or opaque"
        )
    deep = depth > 8 and wanted > 8
    if names := hardware.candidate_encoders(entry, device, encoder):
        assert quality is not None
        found, refused = hardware.first_usable_encoder(
            names, entry, info, pix_fmt, quality, preset or "medium", device
        )
        if found is not None:
            return Encoding(entry, found.name, found.pix_fmt, found.options, deep, tuple(notes))
        notes.append(f"{'; '.join(refused)}: encoding on the CPU")
    elif encoder == "gpu":
        notes.append(f"no GPU encoder supports {codec}: encoding on the CPU")
    chosen = _software(entry)
    options = _joined(
        chosen.options,
        chosen.unasked if preset is None else {},
        chosen.large if preset is None and info.width * info.height > _LARGE else {},
        {} if effort is None else speed_options(chosen.speeds, effort),
        {} if quality is None else {"crf": f"{quality:g}"},
        chosen.fitting(info, pix_fmt, quality or 0),
    )
    least, most = chosen.threads
    threads = max(least, min(most, round(info.height / 360)))
    return Encoding(entry, chosen.name, pix_fmt, options, deep, tuple(notes), threads)


def _quality(codec: Codec, crf: float | None) -> float | None:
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


def _preset(codec: Codec, preset: str | None) -> str | None:
    if preset is None:
        return codec.preset
    if preset not in PRESETS:
        raise ConfigError(f"preset must be one of {', '.join(PRESETS)}, got {preset!r}")
    if codec.preset is None:
        raise ConfigError(f"--preset doesn't apply to {codec.encoders[0].name}: omit it")
    return preset


def _joined(*parts: Options) -> Options:
    """All options; what an encoder takes in one string, as x264-params, is strung together."""
    found: Options = {}
    for name, value in ((name, value) for part in parts for name, value in part.items() if value):
        found[name] = f"{found[name]}:{value}" if name.endswith("-params") and name in found else value
    return found


def _software(codec: Codec) -> SoftwareEncoder:
    for encoder in codec.encoders:
        with contextlib.suppress(ValueError):  # PyAV's UnknownCodecError is one
            av.Codec(encoder.name, "w")
            return encoder
    names = ", ".join(encoder.name for encoder in codec.encoders)
    raise OutputError(f"this build of PyAV has no encoder for {codec.name} ({names}): choose another")
