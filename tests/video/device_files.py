"""Typical files of cameras and programs, generated with the structure that each of them writes.

The image is the same in all: red and green above, blue and white below, upright for whoever looks at it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import av
import heic_grids
import numpy as np
from colour_profiles import profile
from odd_clips import ffmpeg
from PIL import Image

from scenivid.video.container import TEXT_ERRORS

CORNERS = ((255, 0, 0), (0, 255, 0), (0, 0, 255), (255, 255, 255))
"""Of the image, row by row."""
_H264 = ("-c:v", "libx264", "-preset", "ultrafast", "-g", "15")
_HEVC = ("-c:v", "libx265", "-preset", "ultrafast", "-tag:v", "hvc1")
_QUIET = ("-x265-params", "log-level=none:pools=1")
_BT709 = ("-color_primaries", "bt709", "-color_trc", "bt709", "-colorspace", "bt709")


@dataclass(frozen=True)
class DeviceFile:
    """One kind of file, and what must come out of it."""

    name: str
    make: Callable[[Path], object]
    output: str = ".mp4"
    frames: int = 24
    seconds: float = 0.8
    """From the first frame to the end of the last."""
    audio: tuple[str, ...] = ("aac",)
    """Codec of each track of the result."""
    size: tuple[int, int] = (160, 96)
    """As it is seen."""
    late: float = 0.0
    """Seconds by which audio begins after the video."""
    notes: tuple[str, ...] = ()
    """A part of each note there must be; no others."""
    hdr: bool = False
    options: dict[str, str] = field(default_factory=dict)
    """Settings other than the usual ones."""


def scene(size: str = "160x96", rate: str = "30", frames: int = 24, sideways: str = "") -> tuple[str, ...]:
    """The image as ffmpeg's input; `sideways` lays it down as a sensor sees it."""
    boxes = "".join(
        f",drawbox={x}:{y}:iw/2:ih/2:{colour}:fill"
        for x, y, colour in (("0", "0", "red"), ("iw/2", "0", "lime"), ("0", "ih/2", "blue"))
    )
    turn = f",{sideways}" if sideways else ""
    return "-f", "lavfi", "-i", f"color=white:s={size}:r={rate}:d=9{boxes}{turn},trim=end_frame={frames}"


def tone(rate_hz: int = 48_000, seconds: float = 0.8) -> tuple[str, ...]:
    """An audio as ffmpeg's input."""
    return "-f", "lavfi", "-i", f"sine=r={rate_hz}:d={seconds}"


def turned(path: Path, clockwise: int, *words: str, audio: tuple[str, ...] = ("-c:a", "aac")) -> None:
    """A phone held upright: the sensor lies on its side, a matrix says how to turn it."""
    sideways = {90: "transpose=2", 180: "hflip,vflip", 270: "transpose=1"}[clockwise]
    plain = path.with_name(f"plain{path.suffix}")
    ffmpeg(
        *scene("96x160" if clockwise != 180 else "160x96", sideways=sideways),
        *tone(),
        *words,
        *audio,
        str(plain),
    )
    ffmpeg("-display_rotation", str(-clockwise), "-i", str(plain), "-map", "0", "-c", "copy", str(path))


def iphone_hdr(path: Path) -> None:
    """HEVC of 10 bits in HLG, on its side, with Apple's metadata."""
    tags = "color_primaries=bt2020:color_trc=arib-std-b67:colorspace=bt2020nc"
    filters = f"scale=out_color_matrix=bt2020,format=yuv420p10le,setparams={tags}"
    made = ("-metadata", "make=Apple", "-metadata", "model=iPhone", "-movflags", "use_metadata_tags")
    turned(path, 90, *_HEVC, *_QUIET, "-vf", filters, *made)


def iphone_photo(path: Path) -> None:
    """HEIC in tiles, in Display P3."""
    colour = profile("display-p3")
    box = (12 + len(colour)).to_bytes(4, "big") + b"colrprof" + colour
    half = np.repeat(np.array(CORNERS, np.uint8).reshape(2, 2, 3), 48, 0)
    heic_grids.heic_grid(path, np.repeat(half, 80, 1), box)


def varying(path: Path) -> None:
    """Times that jitter, as Android's recorder has them, in full range."""
    plain = path.with_name("plain.mp4")
    full = ("-pix_fmt", "yuvj420p", "-color_range", "pc", *_BT709)
    jitter = ("-vf", "settb=1/90000,setpts='N*3000+mod(N*7,5)*150'", "-fps_mode", "passthrough")
    ffmpeg(
        *scene(),
        *tone(),
        *_H264,
        "-bf",
        "0",
        *full,
        *jitter,
        "-enc_time_base",
        "1:90000",
        "-c:a",
        "aac",
        str(plain),
    )
    ffmpeg("-i", str(plain), "-map", "0", "-c", "copy", "-brand", "mp42", str(path))


def gopro(path: Path) -> None:
    """Full range, a timecode track, AAC."""
    full = ("-pix_fmt", "yuvj420p", "-color_range", "pc", *_BT709)
    code = ("-timecode", "12:30:15:00", "-metadata:s:v", "handler_name=GoPro AVC")
    ffmpeg(*scene(), *tone(), *_H264, *full, "-c:a", "aac", *code, str(path))


def dji(path: Path) -> None:
    """No audio, telemetry as subtitles, a small image as a second video track."""
    text = path.with_suffix(".srt")
    text.write_text("1\n00:00:00,000 --> 00:00:00,400\n[iso: 100] [shutter: 1/500.0]\n")
    words = ("-map", "0", "-map", "1", "-map", "2", "-c:v:0", "libx264", "-c:s", "mov_text")
    small = ("-f", "lavfi", "-i", "color=red:s=32x16:d=0.1:r=10")
    preview = ("-c:v:1", "mjpeg", "-disposition:v:1", "attached_pic")
    ffmpeg(*scene(), "-i", str(text), *small, *words, *preview, *_BT709, str(path))


def avchd(path: Path) -> None:
    """Interlaced H.264 with oblong pixels and AC-3, in packets of 192 bytes."""
    fields = ("-flags", "+ildct+ilme", "-x264-params", "tff=1", "-aspect", "16:9", *_BT709)
    ffmpeg(*scene("120x96", "25", 20), *tone(), *_H264, *fields, "-c:a", "ac3", "-mpegts_m2ts_mode", "1",
           "-f", "mpegts", str(path))  # fmt: skip


def dv(path: Path) -> None:
    """A tape: 720x576, oblong pixels, two fields, uncompressed audio."""
    ffmpeg(*scene("720x576", "25", 20), *tone(), "-c:v", "dvvideo", "-pix_fmt", "yuv420p", "-aspect", "4:3",
           "-c:a", "pcm_s16le", "-ac", "2", "-flags", "+ildct", "-f", "dv", str(path))  # fmt: skip


def obs(path: Path) -> None:
    """Several audio tracks; never finished, as after a crash."""
    whole = path.with_name("whole.mkv")
    maps = ("-map", "0", "-map", "1", "-map", "1", "-c:a", "aac")
    ffmpeg(*scene(), *tone(), *_H264, *_BT709, *maps, "-live", "1", str(whole))
    path.write_bytes(whole.read_bytes())


def zoom(path: Path) -> None:
    """25 frames a second that become fewer, audio of one channel at 32 kHz."""
    fewer = ("-vf", "select='not(mod(n,3))+lt(n,6)'", "-fps_mode", "vfr")
    ffmpeg(
        *scene("160x96", "25", 20),
        *tone(32_000),
        *_H264,
        *_BT709,
        *fewer,
        "-c:a",
        "aac",
        "-ac",
        "1",
        str(path),
    )


def browser(path: Path) -> None:
    """WebM as MediaRecorder writes it: no length, no index, Opus."""
    live = ("-live", "1", "-c:a", "libopus", "-cluster_time_limit", "300")
    ffmpeg(*scene(), *tone(), "-c:v", "libvpx", "-b:v", "1M", *live, str(path))


def whatsapp(path: Path) -> None:
    """Small, upright, baseline H.264, 29.97 frames a second, no colour tags."""
    ffmpeg(
        *scene("96x160", "30000/1001"),
        *tone(44_100),
        *_H264,
        "-profile:v",
        "baseline",
        "-c:a",
        "aac",
        str(path),
    )


def dvd(path: Path) -> None:
    """A program stream with oblong pixels whose audio begins later."""
    late = ("-itsoffset", "7.5", *tone(seconds=0.5))
    words = ("-map", "0", "-map", "1", "-c:v", "mpeg2video", "-b:v", "300k", "-aspect", "16:9", "-c:a", "ac3")
    ffmpeg("-v", "fatal", *scene("120x96", "25", 200), *late, *words, "-f", "vob", str(path))


def web_gif(path: Path) -> None:
    """Frames that ask for 10 ms."""
    half = np.repeat(np.array(CORNERS, np.uint8).reshape(2, 2, 3), 48, 0)
    image = Image.fromarray(np.repeat(half, 80, 1))
    others = [image.copy() for _ in range(4)]
    for number, other in enumerate(others):
        other.putpixel((number, 0), (250, 0, 0))
    image.save(path, save_all=True, append_images=others, duration=10, loop=0)


def old_avi(path: Path) -> None:
    """A webcam's: Motion JPEG, uncompressed audio, a title in an older code."""
    with av.open(str(path), "w", format="avi", **TEXT_ERRORS) as file:
        plain = path.with_name("plain.avi")
        ffmpeg(
            *scene(),
            *tone(22_050),
            "-c:v",
            "mjpeg",
            "-q:v",
            "2",
            "-pix_fmt",
            "yuvj420p",
            "-c:a",
            "pcm_s16le",
            str(plain),
        )
        with av.open(str(plain)) as source:
            tracks = {s.index: file.add_stream_from_template(s, opaque=True) for s in source.streams}
            file.metadata["title"] = "録画".encode("shift-jis").decode(errors="surrogateescape")
            for packet in source.demux():
                if packet.size:
                    packet.stream = tracks[packet.stream.index]
                    file.mux(packet)


FILES = (
    DeviceFile("iPhone, HDR.mov", iphone_hdr, size=(96, 160), hdr=True, notes=("tone-mapped",)),
    DeviceFile("iPhone, HDR kept.mov", iphone_hdr, size=(96, 160), hdr=True, options={"hdr": "keep"}),
    DeviceFile("iPhone, SDR.mov", partial(turned, clockwise=270), size=(96, 160)),
    DeviceFile("iPhone, photograph.heic", iphone_photo, ".png", 1, 0, ()),
    DeviceFile("Pixel.mp4", varying),
    DeviceFile("Samsung.mp4", lambda path: turned(path, 180, *_HEVC, *_QUIET, *_BT709)),
    DeviceFile("GoPro.MP4", gopro),
    DeviceFile("DJI.MP4", dji, audio=()),
    DeviceFile("AVCHD.MTS", avchd, frames=20, size=(120, 96), notes=("interlaced", "as AAC")),
    DeviceFile("DV tape.dv", dv, frames=20, size=(720, 576), notes=("interlaced", "as AAC")),
    DeviceFile("OBS.mkv", obs, audio=("aac", "aac")),
    DeviceFile("Zoom.mp4", zoom, frames=11, seconds=0.76),
    DeviceFile("browser.webm", browser, notes=("as AAC",)),
    DeviceFile("WhatsApp.mp4", whatsapp, size=(96, 160)),
    DeviceFile("DVD.VOB", dvd, frames=200, seconds=8, size=(120, 96), notes=("as AAC",), late=7.5),
    DeviceFile("web.gif", web_gif, frames=5, seconds=0.5, audio=()),
    DeviceFile("webcam.avi", old_avi, notes=("as AAC",)),
)
"""Sixteen devices and programs, and what their files must become."""
