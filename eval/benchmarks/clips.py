"""The benchmark's clips: the repository's sample clip, and public footage that the user provides."""

from __future__ import annotations

import subprocess
from collections.abc import Generator, Sequence
from contextlib import closing
from fractions import Fraction
from itertools import islice
from pathlib import Path

import av
import imageio_ffmpeg

from scenivid.pixels import interleave
from scenivid.video.open import open_video, probe

SAMPLE = Path(__file__).resolve().parents[2] / "examples" / "clip.mp4"
CHOSEN = (
    *("sunset-haze-drone", "lawn-clouds", "autumn-trees-river-portrait", "night-city-aerial"),
    *("brown-chair-man-falls", "beige-door-man-bag", "kitchen-wood-cabinets-man", "wood-room-man-sheep"),
    *("couple-profiles", "taichi-older-man", "boxer-gloves-face", "d0"),
)
"""Scenery, rooms and people. eval/README.md gives the rule that chooses them, and clips.tsv their sources."""
TIMED = "lawn-clouds", "beige-door-man-bag", "d0"
_FULL_HD = 1920, 1080
CAMERA_CRF = 18
"""The quality of the clips that are timed; decoding lossless ones would cost more than usual."""
RATE_HZ = 25
_BT709 = 1
"""FFmpeg's number for the matrix, the primaries and the transfer curve; also that of limited range."""


def excerpt(
    source: Path,
    output: Path,
    size: tuple[int, int],
    frames: int,
    crf: int = CAMERA_CRF,
    keep_rate: bool = False,
) -> Path:
    """Write the first `frames` frames of `source` as 8-bit 4:2:0 H.264. HDR is tone-mapped.

    Args:
        size: width and height, both even.
        crf: 0 is lossless.
        keep_rate: use the source's frame rate instead of `RATE_HZ`.
    """
    with (
        av.open(str(source)) as read,
        av.open(str(output), "w") as written,
        closing(_decode_sdr(source, read)) as sdr,
    ):
        rate_hz = round(float(read.streams.video[0].guessed_rate or RATE_HZ)) if keep_rate else RATE_HZ
        stream = written.add_stream("libx264", rate_hz, options={"preset": "veryfast", "crf": str(crf)})
        context = stream.codec_context
        (context.width, context.height), context.pix_fmt = size, "yuv420p"
        context.colorspace = context.color_primaries = context.color_trc = context.color_range = _BT709
        count = 0
        for frame in islice(sdr, frames):
            scaled = frame.reformat(*size, "yuv420p", interpolation="LANCZOS")
            scaled.pts, scaled.time_base = count, Fraction(1, rate_hz)
            scaled.pict_type = av.video.frame.PictureType.NONE
            written.mux(stream.encode(scaled))
            count += 1
        written.mux(stream.encode())
    if count < frames:
        raise ValueError(f"{source} has {count} frames, but {frames} are needed")
    return output


def _decode_sdr(source: Path, container: av.container.InputContainer) -> Generator[av.VideoFrame, None, None]:
    if not probe(source).color.hdr:
        yield from container.decode(video=0)
        return
    with open_video(source) as reader:
        for clip in reader.sdr_clips(1):
            rgb = av.VideoFrame.from_ndarray(interleave(clip.array[0]), "rgb24")
            yield rgb.reformat(format="yuv444p", dst_colorspace="ITU709", dst_color_range="MPEG")


def _encode(words: Sequence[str], output: Path) -> Path:
    options = f"-nostdin -v error -y -c:v libx264 -preset veryfast -crf {CAMERA_CRF}".split()
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), *words, *options, output], check=True)
    return output


class Clips:
    """Finds the sources, and writes excerpts of them into the folder `work`."""

    def __init__(
        self, folders: Sequence[Path], work: Path, scale: float = 1, kept: Path | None = None
    ) -> None:
        """`scale` shrinks every excerpt, for tests."""
        self.work = work
        self.kept = (kept or work).resolve()
        """The folder for the sources and their renders."""
        self._scale = scale
        self._files = {
            path.resolve()
            for one in folders
            for pattern in ("*.mp4", "*/*.mp4")
            for path in one.glob(pattern)
        }

    def find(self, name: str) -> Path:
        """The file of a clip, in the folders or their subfolders.

        Raises:
            OSError: it is missing, or several files have its name.
        """
        found = [path for path in self._files if path.stem == name]
        if len(found) != 1:
            raise OSError(f"--data needs one {name}.mp4, but has {len(found)}: see eval/README.md")
        return found[0]

    def sample(self, height: int, frames: int) -> Path:
        """The first frames of the repository's sample clip at this height."""
        info = probe(SAMPLE)
        size = self._shrink(height * info.width / info.height, height)
        return excerpt(SAMPLE, self.work / "sample.mp4", size, frames)

    def original(self, name: str, frames: int | None) -> Path:
        """A clip at its own size and frame rate: its file, or a lossless copy of at most `frames`."""
        source = self.find(name)
        if frames is None:
            return source
        info = probe(source)
        size = self._shrink(info.width, info.height)
        count = min(frames, info.frames or frames)
        return excerpt(source, self.work / f"{name}.mp4", size, count, crf=0, keep_rate=True)

    def join_timed(self, frames: int, output: Path) -> Path:
        """Join this many frames of each of `TIMED`, enlarged and cropped to 1080p. A shorter clip loops."""
        width, height = self._shrink(*_FULL_HD)
        fill = f"scale={width}:{height}:force_original_aspect_ratio=increase:flags=lanczos"
        shot = f"trim=end_frame={frames},{fill},crop={width}:{height},setsar=1"
        numbers = range(len(TIMED))
        graph = "".join(f"[{number}:v]{shot}[shot{number}];" for number in numbers)
        graph += "".join(f"[shot{number}]" for number in numbers)
        graph += f"concat={len(TIMED)},settb=1/{RATE_HZ},setpts=N,format=yuv420p"
        rate = "-r", str(RATE_HZ)  # also for the inputs, or a slower clip's frame would be repeated
        inputs = [
            word for name in TIMED for word in (*rate, "-stream_loop", "-1", "-i", str(self.find(name)))
        ]
        output.parent.mkdir(parents=True, exist_ok=True)
        return _encode([*inputs, "-filter_complex", graph, "-an", *rate], output)

    def _shrink(self, width: float, height: float) -> tuple[int, int]:
        return 2 * round(width * self._scale / 2), 2 * round(height * self._scale / 2)
