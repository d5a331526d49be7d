"""Two tiny shots from the demo clip, a face and a sky, in each form in which people bring their footage."""

import subprocess
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import av
import cv2
import imageio_ffmpeg
import numpy as np
from PIL import Image, ImageDraw, ImageFont

import scenivid
from scenivid.pixels import convert_depth

DEMO = Path(__file__).resolve().parents[2] / "examples" / "demo.mp4"
HEIGHT = 96
WIDTH = 128
CUT = 3
"""The first frame of the second shot."""
_TO_HLG = "zscale=tin=bt709:pin=bt709:t=arib-std-b67:p=bt2020:m=bt2020nc:r=tv:npl=203,format=yuv420p10le"
_H264 = "-crf 10 -pix_fmt yuv420p"
INPUTS = {
    "8-bit": ("in.mp4", f"-f lavfi -i sine=d=0.25 {_H264}"),
    "10-bit": ("in.mkv", "-crf 10 -pix_fmt yuv422p10le"),
    "hlg": ("in.mov", f"-vf {_TO_HLG} -c:v libx265 -crf 10 -x265-params log-level=none"),
    "alpha": ("in.mov", "-vf format=rgba,drawbox=w=8:c=black@0:t=fill:replace=1 -c:v png"),
    "odd": ("in.mp4", f"-vf crop={WIDTH - 1}:{HEIGHT - 1}:0:0 -crf 10 -pix_fmt yuv444p"),
    "rotated": ("in.mp4", f"-vf transpose=clock {_H264}"),
    "60fps": ("in.mp4", _H264),
    "vfr": ("in.mkv", f"-vf settb=1/1000,setpts=30*N+2*N*N -fps_mode vfr -enc_time_base 1/1000 {_H264}"),
    "folder": ("in/%04d.png", ""),
    "photo": ("in.jpg", "-frames:v 1 -q:v 2"),
}
"""The file name and FFmpeg's options for each kind."""
CAPTIONED_INPUTS = "8-bit", "hlg", "folder"


@dataclass(frozen=True)
class Input:
    path: Path
    """It is alone in its folder."""
    frames: np.ndarray
    """What it shows, uint8 RGB, [T, H, W, 3]."""
    keyframes: list[str]
    """The values of `--painted`, one for each shot."""
    mask: Path


@cache
def demo_frames():
    """All frames of the demo clip at 480x270. Its three shots have 24 each."""
    with av.open(str(DEMO)) as file:
        frames = (cv2.cvtColor(one.to_ndarray(), cv2.COLOR_YUV2RGB_I420) for one in file.decode(video=0))
        return [cv2.resize(frame, (480, 270), interpolation=cv2.INTER_AREA) for frame in frames]


def paint(frame):
    """Stand in for an artist: flatter and warmer colours."""
    return np.uint8(cv2.medianBlur(frame, 3) // 32 * 28 + (50, 25, 0))


def read_frames(path):
    """Any result as uint8 RGB or RGBA, [T, H, W, C]. HDR is tone-mapped."""
    return np.stack([convert_depth(frame.pixels, np.uint8) for frame in scenivid.frames(path, style="none")])


def encode(frames, path, options, rate_hz=24):
    """Write RGB frames with FFmpeg."""
    height, width = frames[0].shape[:2]
    path.parent.mkdir(parents=True, exist_ok=True)
    raw = f"-f rawvideo -pix_fmt rgb24 -s {width}x{height} -r {rate_hz} -i -"
    _ffmpeg(*raw.split(), *options.split(), path, data=np.stack(frames).tobytes())
    return path


def write_inputs(folder):
    """Return an `Input` for each of `INPUTS`."""
    frames = _pan_over(demo_frames()[30][:168, 100:330])
    return {kind: _write_input(kind, frames, folder) for kind in INPUTS}


def write_captioned_inputs(folder, part=slice(None)):
    """The same for `CAPTIONED_INPUTS`, with a caption. A smaller one isn't found in such small frames."""
    frames = np.stack([_add_caption(frame) for frame in _pan_over(demo_frames()[30][:230, 60:375])])[part]
    return {kind: _write_input(kind, frames, folder) for kind in CAPTIONED_INPUTS}


def _pan_over(portrait):
    """The frames of a shot of this portrait, and of one of a lake."""
    scenes = portrait, demo_frames()[0][:200, 150:430]
    face, lake = (cv2.resize(one, (WIDTH + CUT, HEIGHT), interpolation=cv2.INTER_AREA) for one in scenes)
    return np.stack([scene[:, left : left + WIDTH] for scene in (face, lake) for left in range(CUT)])


def _add_caption(frame):
    image, font = Image.fromarray(frame), ImageFont.load_default(24)
    outline = {"stroke_width": 2, "stroke_fill": "black"}
    ImageDraw.Draw(image).text((WIDTH / 2, HEIGHT - 14), "See you", "yellow", font, "mm", **outline)
    return np.array(image)


def _write_input(kind, frames, folder):
    name, options = INPUTS[kind]
    path = encode(frames, folder / kind / name, options, 60 if kind == "60fps" else 24)
    if kind == "rotated":
        _ffmpeg("-display_rotation", "90", "-i", path.rename(folder / "sideways.mp4"), "-c", "copy", path)
    path = path.parent if kind == "folder" else path
    shown = {"odd": frames[:, :-1, :-1], "photo": frames[:1]}.get(kind, frames).copy()
    if kind == "alpha":
        shown[:, :, :8] = 0
    times = [frame.pts for frame in scenivid.frames(path, style="none")]
    assert len(times) == len(shown), kind
    keyframes = []
    for number in range(0, len(shown), CUT):
        Image.fromarray(paint(shown[number])).save(key := folder / f"{kind}-{number}.png")
        keyframes.append(f"{key}@{float(times[number]):.3f}")
    mask = np.full(shown.shape[1:3], 255, np.uint8)
    mask[:, -20:] = 0
    Image.fromarray(mask).save(folder / f"{kind}-mask.png")
    return Input(path, shown, keyframes, folder / f"{kind}-mask.png")


def _ffmpeg(*arguments, data=b""):
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-v", "error", *arguments], input=data, check=True)
