"""Hardware encoders (NVIDIA NVENC, Intel Quick Sync, AMD AMF, Apple VideoToolbox), tested before use."""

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
"""These encoders' names for the pixel formats that they accept; Quick Sync uses nv12 for the first."""
_DEVICE_ENCODERS = {"cuda": "nvenc", "xpu": "qsv", "mps": "videotoolbox"}
"""The encoder that belongs to each type of PyTorch device."""
_SPEEDS = {
    "nvenc": {"preset": ("p1", "p2", "p3", "p4", "p4", "p5", "p6", "p7", "p7")},
    "qsv": {"preset": ("veryfast", "veryfast", *PRESETS[2:])},
    "amf": {"quality": ("speed",) * 4 + ("balanced",) * 2 + ("quality",) * 3},
}
"""Each encoder's value for each of `PRESETS`; VideoToolbox has no presets."""
_SESSIONS = 2
"""A run keeps two encoders open, for the output and for the current segment. Consumer GPUs allow only a few
sessions across all programs."""
_LAMBDA = 118
"""FF_QP2LAMBDA, by which a quality number is multiplied for `global_quality`."""
_QUICK_SYNC_TICK = Fraction(1, 90_000)
"""Quick Sync's internal time base in seconds, whatever time base it is given."""


@dataclass(frozen=True)
class HardwareEncoder:
    """A hardware encoder that opens on this machine; names are FFmpeg's."""

    name: str
    pix_fmt: str
    options: Options


def candidate_encoders(codec: Codec, device: str, mode: str) -> list[str]:
    """FFmpeg's names of the encoders to try, starting with that of `device`.

    Args:
        device: the device that runs the model.
        mode: 'auto' tries only the encoder of `device`, 'gpu' all of them, 'cpu' none.
    """
    preferred = _DEVICE_ENCODERS.get(device.partition(":")[0])
    order = sorted(codec.hardware_encoders, key=lambda kind: kind != preferred)
    return [
        f"{codec.name}_{kind}" for kind in order if mode == "gpu" or (mode == "auto" and kind == preferred)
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
    """Return the first of `names` that opens; or None, with the reasons for the user.

    Args:
        quality: the CRF; 0 is the best.
        preset: one of `PRESETS`.
        device: 'cuda:1' encodes on the second GPU, if that is NVENC.
    """
    if pix_fmt not in _FORMATS or info.width % 2 or info.height % 2:
        return None, [f"no GPU encoder supports {info.width}x{info.height} as {pix_fmt}"]
    failures: dict[str, list[str]] = {}
    for name in names:
        stored = "nv12" if name.endswith("_qsv") and pix_fmt == "yuv420p" else _FORMATS[pix_fmt]
        encoder = HardwareEncoder(name, stored, _options(name, codec, quality, preset, device))
        reason = _failure_reason(encoder, info)
        if not reason:
            return encoder, []
        failures.setdefault(reason, []).append(name)
    return None, [f"{', '.join(failed)} can't be used ({reason})" for reason, failed in failures.items()]


def opens(name: str) -> bool:
    """Whether FFmpeg's encoder `name` can be opened on this machine."""
    try:
        _open_encoder(name, (1280, 720), "nv12", {})
    except (FFmpegError, ValueError):
        return False
    return True


def _failure_reason(encoder: HardwareEncoder, info: VideoInfo) -> str:
    """Why an encoder can't be used; empty if it can."""
    if encoder.name.endswith("_qsv") and info.time_base < _QUICK_SYNC_TICK:
        return "it can't keep timestamps finer than 1/90000 s"
    sessions = []
    try:
        for _ in range(_SESSIONS):
            sessions.append(
                _open_encoder(encoder.name, (info.width, info.height), encoder.pix_fmt, encoder.options)
            )
    except (FFmpegError, ValueError) as exc:
        if sessions:
            return "it has no free encoder session"
        if isinstance(exc, av.error.PermissionError | av.error.UnknownError):
            return "no such GPU, or no driver for it"
        return getattr(exc, "strerror", None) or "not in this build of PyAV"
    return ""


def _open_encoder(name: str, size: tuple[int, int], pix_fmt: str, options: Options) -> CodecContext:
    context = av.CodecContext.create(name, "w")
    assert isinstance(context, VideoCodecContext)
    (context.width, context.height), context.pix_fmt = size, pix_fmt
    context.time_base = Fraction(1, 25)
    context.options = dict(options)
    context.open()
    return context


def _options(name: str, codec: Codec, quality: float, preset: str, device: str) -> Options:
    """Constant-quality options that approximate the software encoder's CRF."""
    assert codec.crf is not None
    kind, fraction = name.rpartition("_")[2], quality / codec.crf[1]
    if kind == "videotoolbox":  # 1 to 100 (best); not supported on Intel Macs
        return {"flags": "+qscale", "global_quality": f"{_LAMBDA * round(100 - 99 * fraction)}"}
    options = speed_options(_SPEEDS[kind], preset)
    if kind == "qsv":  # ICQ, 1 to 51
        return options | {"global_quality": f"{max(1, round(51 * fraction))}"}
    if kind == "amf":
        max_qp, qp_options = codec.amf
        qps = {key: min(max_qp, round(max_qp * fraction) + 2 * (key == "qp_b")) for key in qp_options}
        return options | {"rc": "cqp"} | {key: f"{qp}" for key, qp in qps.items()}
    options |= {"tune": "hq", "rc": "vbr", "b": "0"}
    options["cq"] = f"{max(quality, 1):g}"  # 0 would leave the quality to the encoder
    return options | ({"gpu": device.removeprefix("cuda:")} if device.startswith("cuda:") else {})
