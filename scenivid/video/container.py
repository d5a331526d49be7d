"""Opening media files with PyAV, without following references to other files, and with clear errors."""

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
from scenivid.video.headers.animation import BROWSER_DELAY_MS, FAST_DELAY_MS, fast_delay_offsets, read_header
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
"""Formats that contain their own media. Formats that refer to other files or addresses (playlists, scripts,
capture devices, numbered images) are excluded: they could pull in unrelated data, or never end."""

TEXT_ERRORS: dict[str, Any] = {"metadata_errors": "surrogateescape"} if av.__version__ < "19" else {}
"""Options for `av.open`, the default from PyAV 19 on: text that isn't UTF-8 keeps its bytes."""

_UNLIMITED_US = str(10**15)
"""Microseconds of media that FFmpeg may analyse, so that only the probe size limits it."""
_APNG_TIMING = {"max_fps": str(1000 // FAST_DELAY_MS - 1), "default_fps": str(1000 // BROWSER_DELAY_MS)}
"""Options that turn APNG frame delays of 10 ms or less into 100 ms, as browsers do."""
PIPE_TIMEOUT_S = 10.0
"""How long to wait for the first data on a pipe."""


def open_container(
    path: Path,
    pipe: IO[bytes] | None = None,
    max_pixels: int | None = None,
    image_rate_hz: Fraction | None = None,
    skip_decode: bool = False,
) -> InputContainer:
    """Open exactly the file `path` for reading, and nothing that it refers to.

    Args:
        pipe: the stream to read if `path` is a pipe; it is not closed with the container.
        max_pixels: larger frames are not decoded during probing.
        image_rate_hz: frame rate of a stream of images, which has no timestamps.
        skip_decode: the caller doesn't need FFmpeg to probe the pixel format; see `skip_decode_options`.

    Raises:
        InputError: the file is missing, unreadable, or not in one of the `DEMUXERS` formats.
    """
    options = {"format_whitelist": DEMUXERS, "protocol_whitelist": "file"}
    limits = {} if max_pixels is None else decoder_limits(max_pixels)
    if image_rate_hz is not None:  # among the `limits`, since PyAV 19 warns where a demuxer has no use for it
        limits["framerate"] = f"{image_rate_hz.numerator}/{image_rate_hz.denominator}"
    if skip_decode and pipe is None:
        limits |= skip_decode_options(path)
    try:
        if pipe is not None:
            return _av_open(pipe, limits, options)
        if fast_delays := fast_delay_offsets(path):
            return _av_open(_PatchedFile(path, fast_delays=fast_delays), limits, options)
        container = _av_open(ffmpeg_url(path), limits | _APNG_TIMING, options)
        offsets = missed_track_offsets(container, path)
        if offsets is None:
            return container
        container.close()
        file = _PatchedFile(path, offsets)
        options |= {"probesize": str(file.excerpt_bytes), "analyzeduration": _UNLIMITED_US}
        container = _av_open(file, limits, options)
        file.expose_whole_file()
        container.seek(0, unsupported_byte_offset=True)
        return container
    except FileNotFoundError as exc:
        raise InputError(f"{path}: {_why_missing(path)}") from exc
    except PermissionError as exc:
        raise InputError(f"{path}: no permission to read it") from exc
    except (av.FFmpegError, OSError, ValueError) as exc:
        raise InputError(f"{path}: {_explain_open_failure(path)}") from exc


def _av_open(
    file: str | IO[bytes] | _PatchedFile, limits: dict[str, str], options: dict[str, str]
) -> InputContainer:
    container: InputContainer = av.open(file, "r", options=limits, container_options=options, **TEXT_ERRORS)
    return container


@contextlib.contextmanager
def open_pipe(path: Path) -> Iterator[IO[bytes]]:
    """Open the pipe `path` and wait for its first data.

    Raises:
        InputError: it can't be opened, or no data arrive in time.
    """
    if str(path) == "-":
        yield sys.stdin.buffer
        return
    # POSIX would wait for a writer, maybe for ever. On Windows, the writer has created the pipe.
    flags = 0 if sys.platform == "win32" else os.O_NONBLOCK
    try:
        descriptor = os.open(path, os.O_RDONLY | flags)
    except OSError as exc:
        raise InputError(f"{path}: can't be read ({exc.strerror})") from exc
    with os.fdopen(descriptor, "rb") as pipe:
        if sys.platform != "win32":
            if not select.select([descriptor], [], [], PIPE_TIMEOUT_S)[0]:
                raise InputError(f"{path}: no data arrived on this pipe for {PIPE_TIMEOUT_S:g} s")
            os.set_blocking(descriptor, True)
        yield pipe


def packets_of(container: InputContainer, streams: Stream | Sequence[Stream]) -> Iterator[Packet[Any]]:
    """Demux these streams; each ends with an empty packet that flushes its decoder.

    If FFmpeg discovers more streams while demuxing, PyAV 18 may raise IndexError after the last packet.
    """
    with contextlib.suppress(IndexError):
        yield from container.demux(streams if isinstance(streams, Stream) else list(streams))


def stream_of(packet: Packet[Any]) -> Stream:
    """The stream of a demuxed packet. Unlike `stream_index`, it is also right for the empty last packet."""
    stream: Stream | None = packet.stream
    assert stream is not None
    return stream


def is_pipe(path: Path) -> bool:
    """Whether `path` can be read only once, from its beginning: a FIFO, or `-` for the standard input."""
    return str(path) == "-" or path.is_fifo() or path.is_char_device()


def video_stream(container: InputContainer, path: Path) -> VideoStream:
    """The video stream that FFmpeg considers best, ignoring cover art; raises InputError if there is none."""
    covers = Disposition.attached_pic | Disposition.timed_thumbnails
    videos = [stream for stream in container.streams.video if not stream.disposition & covers]
    if not videos:
        others = sorted({stream.type for stream in container.streams})
        contents = f"only {', '.join(others)}" if others else "nothing"
        raise InputError(f"{path}: contains no video stream ({contents})")
    best = container.streams.best("video")
    stream = next((stream for stream in videos if best is not None and stream.index == best.index), videos[0])
    if stream.codec_context is None:
        raise InputError(f"{path}: its video codec is unknown to this build of FFmpeg")
    return stream


def plain_text(text: str) -> str:
    """Make text from a file safe to print: bytes that aren't UTF-8 become U+FFFD."""
    return text.encode(errors="surrogateescape").decode(errors="replace")


def check_size(stream: VideoStream, path: Path, max_pixels: int) -> None:
    """Reject frames that are too large according to the header, and limit the decoder accordingly.

    Raises:
        InputError: a frame has more than `max_pixels`.
    """
    width, height = stream.codec_context.width, stream.codec_context.height
    if width * height > max_pixels:
        raise too_large_error(path, width, height, max_pixels)
    stream.codec_context.options = decoder_options(stream, max_pixels)


def decoder_limits(max_pixels: int) -> dict[str, str]:
    """Options that stop FFmpeg from decoding oversized frames, with a margin because it counts padding."""
    return {"max_pixels": str(min(2**31 - 1, 2 * max_pixels + 2**16))}


def decoder_options(stream: VideoStream, max_pixels: int) -> dict[str, Any]:
    """Return decoder options that limit the frame size and site untagged chroma left, as players do.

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

    That frame would take a sixteenth of a second at 3840×2160. Other formats get no options.
    """
    return {"skip_frame": "all"} if read_header(path, 8)[4:] == b"ftyp" else {}


def too_large_error(path: Path, width: int, height: int, max_pixels: int) -> InputError:
    """The error for a frame with more than `max_pixels`."""
    return InputError(
        f"{path}: a frame of {width}x{height} has {width * height / 1e6:.0f} million pixels, more than the "
        f"{max_pixels / 1e6:g} million allowed; raise --max-pixels if this is intended"
    )


def decoder_of(stream: VideoStream) -> VideoCodecContext:
    """Decoder for `stream`: libvpx for VP8 and VP9 with transparency, which FFmpeg's own decoders drop."""
    name = {"vp8": "libvpx", "vp9": "libvpx-vp9"}.get(stream.codec_context.name)
    tags = {key.lower(): value for key, value in stream.metadata.items()}  # a copied tag is in upper case
    if name is None or tags.get("alpha_mode") != "1" or name not in av.codecs_available:
        return stream.codec_context
    context = av.CodecContext.create(name, "r")
    assert isinstance(context, VideoCodecContext)
    context.options = stream.codec_context.options
    return context


def _explain_open_failure(path: Path) -> str:
    if is_pipe(path):
        return "this pipe delivered no streamable video"
    try:
        with path.open("rb") as file:
            head = file.read(12)
    except FileNotFoundError:
        return _why_missing(path) + ("; for an image sequence, give its folder" if "%" in path.name else "")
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


def _why_missing(path: Path) -> str:
    return cloud.NOT_DOWNLOADED if path.name in cloud.undownloaded_files(path.parent) else "no such file"


_EXCERPT_BYTES = 2**18


class _PatchedFile(io.RawIOBase):
    """A file for `av.open` that can expose only excerpts at first, and can lengthen a GIF's delays."""

    def __init__(self, path: Path, offsets: Sequence[int] = (), fast_delays: Sequence[int] = ()) -> None:
        """
        Args:
            offsets: until `expose_whole_file`, only the start and excerpts from these offsets are read.
            fast_delays: increasing offsets of the bytes that are replaced by the delay that browsers use.

        Raises:
            OSError: it can't be read.
        """
        self._file = path.open("rb", buffering=0)
        self._length = os.fstat(self._file.fileno()).st_size
        self._offsets = (0, *(offset for offset in offsets if offset >= _EXCERPT_BYTES)) if offsets else ()
        self._fast_delays = fast_delays
        self._position = 0
        self.name = str(path)

    @property
    def excerpt_bytes(self) -> int:
        """Total size of the parts of the file that can be read before `expose_whole_file` is called."""
        return _EXCERPT_BYTES * len(self._offsets)

    def expose_whole_file(self) -> None:
        self._offsets = ()

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def read(self, size: int = -1) -> bytes:
        begin, limit = self._position, size
        if self._offsets:
            index, skip = divmod(self._position, _EXCERPT_BYTES)
            if index >= len(self._offsets):
                return b""
            begin, limit = self._offsets[index] + skip, min(size, _EXCERPT_BYTES - skip)
        self._file.seek(begin)
        data = self._file.read(limit)
        self._position += len(data)
        first = bisect_left(self._fast_delays, begin)
        last = bisect_left(self._fast_delays, begin + len(data))
        if first < last:
            buffer = bytearray(data)
            for position in self._fast_delays[first:last]:
                buffer[position - begin] = BROWSER_DELAY_MS // 10
            data = bytes(buffer)
        return data

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        """Move to an offset; offsets from the end refer to the real file."""
        self._position = offset + (0, self._position, self._length)[whence]
        return self._position

    def close(self) -> None:
        self._file.close()
        super().close()
