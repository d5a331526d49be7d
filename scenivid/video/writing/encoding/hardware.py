"""Encoders in hardware, tried before they are used: NVIDIA's NVENC, Intel's Quick Sync, AMD's AMF and Apple's
VideoToolbox."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction

import av
from av.codec import CodecContext
from av.error import FFmpegError
from av.video.codeccontext import VideoCodecContext

from scenivid.video.info import VideoInfo
from scenivid.video.writing.encoding.codecs import PRESETS, Codec, Options, speed_options

_FORMATS = {"yuv420p": "yuv420p", "yuv420p10le": "p010le", "yuv444p": "yuv444p"}
"""Name that these encoders use for each pixel format that one of them accepts; Quick Sync has nv12 for the
first."""
_PAINTERS = {"cuda": "nvenc", "xpu": "qsv", "mps": "videotoolbox"}
"""Encoder of the card that frames are painted on, by the type of torch's device."""
_SPEEDS = {
    "nvenc": {"preset": ("p1", "p2", "p3", "p4", "p4", "p5", "p6", "p7", "p7")},
    "qsv": {"preset": ("veryfast", "veryfast", *PRESETS[2:])},
    "amf": {"quality": ("speed",) * 4 + ("balanced",) * 2 + ("quality",) * 3},
}
"""What each of `PRESETS` is to them; Apple's have none."""
_AT_ONCE = 2
"""Encoders that a run keeps open: that of the result and that of the current piece. Consumer cards allow few
at a time for all programs together."""
_LAMBDA = 118
"""FF_QP2LAMBDA, by which a quality number is multiplied for `global_quality`."""
_QUICK_SYNC_TICK = Fraction(1, 90_000)
"""Seconds in which Quick Sync counts the times of frames, whatever the unit it is given."""


@dataclass(frozen=True)
class HardwareEncoder:
    """An encoder that has opened here."""

    name: str
    """FFmpeg's."""
    pix_fmt: str
    """What it takes, by FFmpeg's name."""
    options: Options


def candidate_encoders(codec: Codec, device: str, wanted: str) -> list[str]:
    """Encoders to try, by FFmpeg's names, that of the card that paints first.

    Args:
        device: that frames are painted on.
        wanted: 'auto' tries no other card's, 'gpu' all, 'cpu' none.
    """
    painter = _PAINTERS.get(device.partition(":")[0])
    order = sorted(codec.hardware_encoders, key=lambda kind: kind != painter)
    return [
        f"{codec.name}_{kind}" for kind in order if wanted == "gpu" or (wanted == "auto" and kind == painter)
    ]


def first_usable_encoder(
    names: Sequence[str],
    codec: Codec,
    info: VideoInfo,
    pix_fmt: str,
    quality: float,
    preset: str,
    device: str,
) -> tuple[HardwareEncoder | None, list[str]]:
    """The first encoder that can be used; or None, and in words why none can.

    Args:
        names: FFmpeg's.
        pix_fmt: what is to be stored.
        quality: the number asked for; 0 is the best.
        preset: one of `PRESETS`.
        device: 'cuda:1' encodes on the second card, if that is NVENC.
    """
    if names and (pix_fmt not in _FORMATS or info.width % 2 or info.height % 2):
        return None, [f"no GPU encoder supports {info.width}x{info.height} as {pix_fmt}"]
    refused: dict[str, list[str]] = {}
    for name in names:
        stored = "nv12" if name.endswith("_qsv") and pix_fmt == "yuv420p" else _FORMATS[pix_fmt]
        encoder = HardwareEncoder(name, stored, _options(name, codec, quality, preset, device))
        reason = _why_not(encoder, info)
        if not reason:
            return encoder, []
        refused.setdefault(reason, []).append(name)
    return None, [f"{', '.join(those)} can't be used ({reason})" for reason, those in refused.items()]


def opens(name: str) -> bool:
    """Whether this machine has what FFmpeg's encoder `name` needs."""
    try:
        _opened(name, (1280, 720), "nv12", {})
    except (FFmpegError, ValueError):
        return False
    return True


def _why_not(encoder: HardwareEncoder, info: VideoInfo) -> str:
    """Why an encoder can't be used; empty if it can."""
    if encoder.name.endswith("_qsv") and info.time_base < _QUICK_SYNC_TICK:
        return "it can't keep timestamps finer than 1/90000 s"
    held = []
    try:
        for _ in range(_AT_ONCE):
            held.append(_opened(encoder.name, (info.width, info.height), encoder.pix_fmt, encoder.options))
    except (FFmpegError, ValueError) as exc:
        if held:
            return "it has no free encoder session"
        if isinstance(exc, av.error.PermissionError | av.error.UnknownError):
            return "no such GPU, or no driver for it"
        return getattr(exc, "strerror", None) or "not in this build of PyAV"
    return ""


def _opened(name: str, size: tuple[int, int], pix_fmt: str, options: Options) -> CodecContext:
    context = av.CodecContext.create(name, "w")
    assert isinstance(context, VideoCodecContext)
    (context.width, context.height), context.pix_fmt = size, pix_fmt
    context.time_base = Fraction(1, 25)
    context.options = dict(options)
    context.open()
    return context


def _options(name: str, codec: Codec, quality: float, preset: str, device: str) -> Options:
    """Constant quality, as near to that of the encoder on the CPU as the numbers of the others allow."""
    assert codec.crf is not None
    kind, share = name.rpartition("_")[2], quality / codec.crf[1]
    if kind == "videotoolbox":  # 1 to 100, the best; Macs with Intel's processors have none
        return {"flags": "+qscale", "global_quality": f"{_LAMBDA * round(100 - 99 * share)}"}
    options = speed_options(_SPEEDS[kind], preset)
    if kind == "qsv":  # ICQ, 1 to 51
        return options | {"global_quality": f"{max(1, round(51 * share))}"}
    if kind == "amf":
        worst, frames = codec.amf
        steps = {each: min(worst, round(worst * share) + 2 * (each == "qp_b")) for each in frames}
        return options | {"rc": "cqp"} | {each: f"{step}" for each, step in steps.items()}
    options |= {"tune": "hq", "rc": "vbr", "b": "0"}
    options["cq"] = f"{max(quality, 1):g}"  # 0 would leave the quality to the encoder
    return options | ({"gpu": device.removeprefix("cuda:")} if device.startswith("cuda:") else {})
