"""Opening a media file with PyAV: that file and no other, its picture, and clear errors."""

from __future__ import annotations

import contextlib
import io
import os
import select
import sys
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from fractions import Fraction
from pathlib import Path
from typing import IO, Any

import av
from av.container import InputContainer
from av.packet import Packet
from av.stream import Disposition, Stream
from av.video.codeccontext import VideoCodecContext
from av.video.stream import VideoStream

from scenivid.errors import InputError
from scenivid.machine import cloud
from scenivid.machine.atomic import ffmpeg_url
from scenivid.video.headers.animation import BROWSER_DELAY_MS, FAST_DELAY_MS, fast_delay_offsets
from scenivid.video.late_tracks import missed_track_offsets

DEMUXERS = (
    "mov,matroska,avi,mpegts,mpeg,mpegvideo,m4v,h264,hevc,vvc,av1,obu,ivf,vc1,dirac,h261,"
    "h263,avs2,avs3,cavsvideo,asf,flv,live_flv,ogg,nut,mxf,gxf,dv,rm,rl2,wtv,nsv,pva,ty,"
    "lxf,nuv,yuv4mpegpipe,dnxhd,apv,evc,ipu,gif,apng,webp_anim,jpegxl_anim,mjpeg,mjpeg_2000,"
    "mpjpeg,cine,ser,fits,4xm,bink,smk,roq,flic,film_cpk,ea,png_pipe,jpeg_pipe,webp_pipe,"
    "tiff_pipe,bmp_pipe,j2k_pipe,jpegxl_pipe,exr_pipe,dpx_pipe,psd_pipe,qoi_pipe,pam_pipe,"
    "pbm_pipe,pgm_pipe,ppm_pipe,sgi_pipe,hdr_pipe,ico,wav,w64,mp3,flac,aac,ac3,eac3,aiff,"
    "caf,au,dts,tta,wv,ape,amr"
)
"""Containers that hold their own media. Excluded are formats that name other files or addresses (playlists,
scripts, captures, numbered pictures): it could pull a stranger's data into the video, or never end."""

TEXT_ERRORS: dict[str, Any] = {"metadata_errors": "surrogateescape"} if av.__version__ < "19" else {}
"""Options for `av.open`, the default from PyAV 19 on: text that isn't UTF-8 keeps its bytes."""

_WHOLE = str(10**15)
"""Microseconds of media that FFmpeg may analyse: no limit but the bytes it is given."""
_AS_BROWSERS = {"max_fps": str(1000 // FAST_DELAY_MS - 1), "default_fps": str(1000 // BROWSER_DELAY_MS)}
"""Options by which frames of an animated PNG that ask for 10 ms or less are shown for 100 ms."""
PIPE_TIMEOUT_S = 10.0
"""Seconds that a pipe waits for somebody to write into it."""


def open_container(
    path: Path,
    pipe: IO[bytes] | None = None,
    max_pixels: int | None = None,
    pictures_rate: Fraction | None = None,
    known: bool = False,
) -> InputContainer:
    """Open `path` for reading: the file of exactly this name, and nothing that it refers to.

    Args:
        path: a file.
        pipe: read instead, where `path` is a pipe; not closed with the container.
        max_pixels: larger pictures are not decoded to learn what they are.
        pictures_rate: frames a second of pictures one after the other, which carry no times.
        known: the picture format is known, or will be read from the first frame; see `skip_decode_options`.

    Raises:
        InputError: missing, not permitted, or no container that holds its own media.
    """
    options = {"format_whitelist": DEMUXERS, "protocol_whitelist": "file"}
    limits = {} if max_pixels is None else decoder_limits(max_pixels)
    if pictures_rate is not None:  # among the `limits`, since PyAV 19 warns where a demuxer has no use for it
        limits["framerate"] = f"{pictures_rate.numerator}/{pictures_rate.denominator}"
    if known and pipe is None:
        limits |= skip_decode_options(path)
    try:
        if pipe is not None:
            return _opened(pipe, limits, options)
        hasty = fast_delay_offsets(path)
        if hasty:
            return _opened(_PatchedFile(path, changed=hasty, byte=BROWSER_DELAY_MS // 10), limits, options)
        container = _opened(ffmpeg_url(path), limits | _AS_BROWSERS, options)
        places = missed_track_offsets(container, path)
        if places is None:
            return container
        container.close()
        file = _PatchedFile(path, places)
        options |= {"probesize": str(file.shown), "analyzeduration": _WHOLE}
        container = _opened(file, limits, options)
        file.settle()
        container.seek(0, unsupported_byte_offset=True)
        return container
    except FileNotFoundError as exc:
        raise InputError(f"{path}: {_missing(path)}") from exc
    except PermissionError as exc:
        raise InputError(f"{path}: no permission to read it") from exc
    except (av.FFmpegError, OSError, ValueError) as exc:
        raise InputError(f"{path}: {_why_not_opened(path)}") from exc


def _opened(
    file: str | IO[bytes] | _PatchedFile, limits: dict[str, str], options: dict[str, str]
) -> InputContainer:
    container: InputContainer = av.open(file, "r", options=limits, container_options=options, **TEXT_ERRORS)
    return container


@contextlib.contextmanager
def open_pipe(path: Path) -> Iterator[IO[bytes]]:
    """Open the pipe `path`, waiting until somebody writes into it.

    Raises:
        InputError: not permitted, or nobody does.
    """
    if str(path) == "-":
        yield sys.stdin.buffer
        return
    try:
        descriptor = os.open(path, os.O_RDONLY | os.O_NONBLOCK)  # else it waits for a writer, maybe for ever
    except OSError as exc:
        raise InputError(f"{path}: can't be read ({exc.strerror})") from exc
    with os.fdopen(descriptor, "rb") as pipe:
        if not select.select([descriptor], [], [], PIPE_TIMEOUT_S)[0]:
            raise InputError(f"{path}: no data arrived on this pipe for {PIPE_TIMEOUT_S:g} s")
        os.set_blocking(descriptor, True)
        yield pipe


def packets_of(container: InputContainer, streams: Stream | Sequence[Stream]) -> Iterator[Packet[Any]]:
    """The packets of some tracks, with an empty one for each at the end.

    If FFmpeg discovers more tracks on the way, PyAV 18 may look for their packets too, and fail after the
    last.
    """
    with contextlib.suppress(IndexError):
        yield from container.demux(streams)


def is_pipe(path: Path) -> bool:
    """Whether `path` can be read only once, from its beginning: a FIFO, or `-` for the standard input."""
    return str(path) == "-" or path.is_fifo() or path.is_char_device()


def video_stream(container: InputContainer, path: Path) -> VideoStream:
    """The stream FFmpeg considers best, cover art left aside.

    Raises:
        InputError: there is none.
    """
    covers = Disposition.attached_pic | Disposition.timed_thumbnails
    real = [stream for stream in container.streams.video if not stream.disposition & covers]
    if not real:
        others = sorted({stream.type for stream in container.streams})
        held = f"only {', '.join(others)}" if others else "nothing"
        raise InputError(f"{path}: contains no video stream ({held})")
    best = container.streams.best("video")
    stream = next((stream for stream in real if best is not None and stream.index == best.index), real[0])
    if stream.codec_context is None:
        raise InputError(f"{path}: its video codec is unknown to this build of FFmpeg")
    return stream


def plain_text(text: str) -> str:
    """Text from a file, fit for messages: bytes that aren't UTF-8 become U+FFFD."""
    return text.encode(errors="surrogateescape").decode(errors="replace")


def check_size(stream: VideoStream, path: Path, max_pixels: int) -> None:
    """Refuse a picture that is too large, by what the header says, and keep the decoder from making one.

    Raises:
        InputError: more than `max_pixels`, or no size at all.
    """
    width, height = stream.codec_context.width, stream.codec_context.height
    if width * height > max_pixels:
        raise too_large_error(path, width, height, max_pixels)
    stream.codec_context.options = decoder_options(stream, max_pixels)


def decoder_limits(max_pixels: int) -> dict[str, str]:
    """Options that stop FFmpeg from decoding much larger pictures than allowed; it counts padded rows."""
    return {"max_pixels": str(min(2**31 - 1, 2 * max_pixels + 2**16))}


def decoder_options(stream: VideoStream, max_pixels: int) -> dict[str, str]:
    """`decoder_limits`, and the chroma position that players assume without a tag: on even columns.

    swscale would assume a position between two columns. The option isn't set where it would override the
    file's own tag (Y4M) or where players assume otherwise (WebP); decoders that know the position override
    the option.
    """
    options = decoder_limits(max_pixels)
    if stream.codec_context.name not in ("rawvideo", "webp"):
        options["chroma_sample_location"] = "left"
    return options


def skip_decode_options(path: Path) -> dict[str, str]:
    """Options that keep FFmpeg from decoding a frame when it opens an MP4; the packets are the same.

    That frame would take a sixteenth of a second at 3840×2160. None for other files.
    """
    with contextlib.suppress(OSError), path.open("rb") as file:
        if file.read(8)[4:] == b"ftyp":
            return {"skip_frame": "all"}
    return {}


def too_large_error(path: Path, width: int, height: int, max_pixels: int) -> InputError:
    """The error for a picture beyond the limit."""
    return InputError(
        f"{path}: a frame of {width}x{height} has {width * height / 1e6:.0f} million pixels, more than the "
        f"{max_pixels / 1e6:g} million allowed; raise --max-pixels if this is intended"
    )


def decoder_of(stream: VideoStream) -> VideoCodecContext:
    """Decoder for `stream`: libvpx for VP8 and VP9 with transparency, which FFmpeg's own decoders drop."""
    name = {"vp8": "libvpx", "vp9": "libvpx-vp9"}.get(stream.codec_context.name)
    if name is None or stream.metadata.get("alpha_mode") != "1" or name not in av.codecs_available:
        return stream.codec_context
    context = av.CodecContext.create(name, "r")
    assert isinstance(context, VideoCodecContext)
    context.options = stream.codec_context.options
    return context


def _why_not_opened(path: Path) -> str:
    if is_pipe(path):
        return "this pipe delivered no streamable video"
    try:
        with path.open("rb") as file:
            head = file.read(12)
    except FileNotFoundError:
        return _missing(path) + ("; for an image sequence, give its folder" if "%" in path.name else "")
    except OSError as exc:
        return str(exc.strerror)
    if not head:
        return "an empty file"
    if head.startswith((b"ffconcat", b"#EXTM3U", b"<?xml", b"<MPD")):
        return "a playlist, which only refers to other files; give the video itself"
    if head[4:8] == b"ftyp":
        return (
            "an incomplete MP4: its index ('moov') is missing or damaged, as after an interrupted download "
            "or recording"
        )
    return "not a video file, or one too damaged to be recognised"


def _missing(path: Path) -> str:
    """Why a file isn't there."""
    return cloud.NOT_DOWNLOADED if path.name in cloud.undownloaded_files(path.parent) else "no such file"


_PIECE = 2**18
"""Bytes shown from each place."""


class _PatchedFile(io.RawIOBase):
    """An open file for `av.open`."""

    def __init__(
        self, path: Path, places: Sequence[int] = (), changed: Sequence[int] = (), byte: int = 0
    ) -> None:
        """
        Args:
            path: the file.
            places: before `settle`, nothing but the file's head and what begins at these bytes is there.
            changed: bytes that read as `byte`, increasing.
            byte: what they read as.

        Raises:
            OSError: it can't be read.
        """
        self._file = path.open("rb", buffering=0)
        self._length = os.fstat(self._file.fileno()).st_size
        self._places = (0, *(place for place in places if place >= _PIECE)) if places else ()
        self._changed, self._byte = changed, byte
        self._at = 0
        self.name = str(path)

    @property
    def shown(self) -> int:
        """Number of bytes shown from all places."""
        return _PIECE * len(self._places)

    def settle(self) -> None:
        """Present the whole file from now on, in its own order."""
        self._places = ()

    def readable(self) -> bool:
        """Always True."""
        return True

    def seekable(self) -> bool:
        """Always True."""
        return True

    def read(self, size: int = -1) -> bytes:
        """The next bytes, at most `size`."""
        begin, room = self._at, size
        if self._places:
            place, inside = divmod(self._at, _PIECE)
            if place >= len(self._places):
                return b""
            begin, room = self._places[place] + inside, min(size, _PIECE - inside)
        self._file.seek(begin)
        data = self._file.read(room)
        self._at += len(data)
        first = bisect_left(self._changed, begin)
        last = bisect_left(self._changed, begin + len(data))
        if first < last:
            changed = bytearray(data)
            for at in self._changed[first:last]:
                changed[at - begin] = self._byte
            data = bytes(changed)
        return data

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Move to an offset; offsets from the end refer to the real file."""
        self._at = offset + (0, self._at, self._length)[whence]
        return self._at

    def tell(self) -> int:
        """The current offset."""
        return self._at

    def close(self) -> None:
        """Release the file."""
        self._file.close()
        super().close()
