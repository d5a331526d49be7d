"""The benchmark's clips: the repository's sample clip, and public footage that the user provides."""

from __future__ import annotations

import subprocess
from collections.abc import Generator, Sequence
from contextlib import closing
from fractions import Fraction
from itertools import cycle, islice
from pathlib import Path

import av
import imageio_ffmpeg

from scenivid.pixels import interleave
from scenivid.video.open import open_video, probe
from scenivid.video.tonemap import REFERENCE_WHITE

SAMPLE = Path(__file__).resolve().parents[2] / "examples" / "clip.mp4"
SCENES = "crowd", "magician", "highway"
"""The clips that single tables use. eval/README.md gives all sources."""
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
    bounce: bool = False,
    keep_rate: bool = False,
) -> Path:
    """Write the first `frames` frames of `source` as 8-bit 4:2:0 H.264. HDR is tone-mapped.

    Args:
        size: width and height, both even.
        crf: 0 is lossless.
        bounce: extend a shorter source by playing it backwards and forwards, which adds no cuts.
        keep_rate: use the source's frame rate instead of `RATE_HZ`.
    """
    with (
        av.open(str(source)) as read,
        av.open(str(output), "w") as written,
        closing(_decode_sdr(source, read)) as sdr,
    ):
        rate_hz = round(read.streams.video[0].guessed_rate or RATE_HZ) if keep_rate else RATE_HZ
        stream = written.add_stream("libx264", rate_hz, options={"preset": "veryfast", "crf": str(crf)})
        context = stream.codec_context
        (context.width, context.height), context.pix_fmt = size, "yuv420p"
        context.colorspace = context.color_primaries = context.color_trc = context.color_range = _BT709
        count = 0
        decoded = islice(sdr, frames)
        if bounce:
            forwards = list(decoded)
            decoded = islice(cycle(forwards + forwards[-2:0:-1]), frames)
        for frame in decoded:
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


def convert_to_hlg(source: Path) -> Path:
    """Write a 10-bit HLG copy of an excerpt beside it, with the same codec and quality."""
    output = source.with_stem(f"{source.stem}-hlg")
    filters = f"zscale=t=arib-std-b67:p=bt2020:m=bt2020nc:npl={REFERENCE_WHITE},format=yuv420p10le"
    options = f"-v error -y -vf {filters} -c:v libx264 -preset veryfast -crf {CAMERA_CRF}".split()
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-i", source, *options, output], check=True)
    return output


class Clips:
    """Finds the sources, and writes excerpts of them into the folder `work`."""

    def __init__(
        self, folders: Sequence[Path], work: Path, scale: float = 1, kept: Path | None = None
    ) -> None:
        """`scale` shrinks every excerpt, for tests.

        Raises:
            OSError: a clip is missing from the folders, or several files have its name.
        """
        self.work = work
        self.kept = (kept or work).resolve()
        """The folder for the excerpts and renders of every clip."""
        self._scale = scale
        self._sources = {"sample": SAMPLE}
        files = {path.resolve(): path.stem.split("-") for one in folders for path in one.glob("*.mp4")}
        self.everything = {"-".join(words): path for path, words in sorted(files.items())}
        """Every clip in the folders, by the stem of its file."""
        if len(self.everything) < len(files):
            raise OSError("two clips in --data have the same name: rename one")
        for name in SCENES:
            found = [path for path, words in files.items() if name in words]
            if len(found) != 1:
                raise OSError(f"--data needs one {name}.mp4, but has {len(found)}: see eval/README.md")
            self._sources[name] = found[0]

    def scaled(self, name: str, height: int, frames: int, crf: int = 0) -> Path:
        """The first frames of a clip at this height; lossless by default."""
        path = self.work / f"{name}-{height}-{frames}-{crf}.mp4"
        if not path.exists():
            info, half = probe(self._sources[name]), height * self._scale / 2
            size = 2 * round(half * info.width / info.height), 2 * round(half)
            excerpt(self._sources[name], self.work / "part.mp4", size, frames, crf).rename(path)
        return path

    def extended(self, stem: str, side: int, frames: int, folder: Path) -> Path:
        """Write one of `everything` into a folder, with this shorter side and exactly this length."""
        info = probe(self.everything[stem])
        half = side * self._scale / min(info.width, info.height) / 2
        size = 2 * round(half * info.width), 2 * round(half * info.height)
        folder.mkdir(parents=True, exist_ok=True)
        return excerpt(
            self.everything[stem], folder / f"{stem}.mp4", size, frames, bounce=True, keep_rate=True
        )
