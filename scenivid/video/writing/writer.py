"""Opening the right writer for an output: a video file, an image, an image sequence or a pipe."""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from functools import partial
from pathlib import Path

from scenivid.errors import ConfigError, OutputError
from scenivid.machine import atomic
from scenivid.machine.arguments import convert_flag_fields
from scenivid.machine.filenames import file_suffix
from scenivid.notes import Note
from scenivid.video.formats import ANIMATED_CODECS, AUDIO_MODES, STILL_SUFFIXES, codec_for, container_for
from scenivid.video.info import VideoInfo
from scenivid.video.patterns import check_output, is_numbered
from scenivid.video.writing.animation import MILLISECOND, AnimationWriter, WebpWriter
from scenivid.video.writing.encoding.codecs import CODECS
from scenivid.video.writing.encoding.encoders import choose_encoding
from scenivid.video.writing.file_writer import FileWriter
from scenivid.video.writing.images.image_writer import SequenceWriter, StillWriter
from scenivid.video.writing.interface import Publish
from scenivid.video.writing.interface import VideoWriter as VideoWriter  # its public place is here
from scenivid.video.writing.privacy.guard import Privacy
from scenivid.video.writing.stream_writer import (
    STREAMS,
    FileSink,
    ImageStreamWriter,
    StandardOutput,
    Y4mWriter,
)
from scenivid.video.writing.tracks.selection import TrackOptions
from scenivid.video.writing.video_track.segments import WorkDirectory


@dataclass(frozen=True)
class WriterSettings:
    """The options for writing an output: its codec, quality, encoder, pixel format and so on."""

    codec: str | None = None
    """A name in `CODECS`; None for the container's default."""
    crf: float | None = None
    """Constant quality, smaller is better; None for the codec's default."""
    overwrite: bool = False
    """Replace an output that exists."""
    device: str = "cpu"
    """The device that runs the model: 'cpu', 'cuda', 'cuda:N', 'mps' or 'xpu'."""
    preset: str | None = None
    """The encoder's speed preset, by x264's names; None for the codec's default."""
    pixel_format: str | None = None
    """FFmpeg's name of the pixel format (yuv420p10, yuv422p, …); None for the most compatible one."""
    stream: str | None = None
    """The format for the standard output: 'y4m', 'png', 'ppm' or 'jpeg'; None for Y4M."""
    encoder: str = "auto"
    """'auto' uses the hardware encoder of `device` if it works, 'gpu' any hardware encoder, 'cpu' none."""
    strip_location: bool = True
    """Leave out the metadata that say where the source was recorded; otherwise a note says that they stay."""
    audio: str = "auto"
    """'auto' converts audio that some players of the container don't support; 'copy' keeps it if it fits."""
    keep_cover: bool = False
    """Copy the source's cover and other embedded images, which show it as it was filmed."""

    def __post_init__(self) -> None:
        convert_flag_fields(self, WriterSettings)


def open_writer(
    output: Path | str,
    info: VideoInfo,
    settings: WriterSettings,
    *,
    start: Fraction | None = None,
    duration: Fraction | None = None,
    work: WorkDirectory | None = None,
) -> VideoWriter:
    """Prepare to write `output`: a video in the container of its suffix, or without one a folder of PNGs.

    A still image may also be written as an image file, and an animation as .png or .webp. `-` is the standard
    output, in the format `settings.stream`.

    Everything possible is checked before any work is done: that the output may be written, that the container
    supports the codec, and that the encoder opens. Use the result in `with`.

    Args:
        output: where the result goes; a link is followed.
        info: of the source. Its size, times, colours and other tracks carry over.
        settings: the user's choices.
        start: where the source was trimmed, in seconds after its first frame. The first frame written
            then gets the source's own start time, and audio, subtitles and chapters move with it.
        duration: how much of the source was kept, in seconds.
        work: a directory for finished segments, with those that exist already; None for a temporary one.

    Raises:
        OutputError: the output can't be written.
        ConfigError: settings that make no sense together.
    """
    output = Path(output)
    if settings.audio not in AUDIO_MODES:
        raise ConfigError(f"audio must be one of {', '.join(AUDIO_MODES)}, got {settings.audio!r}")
    if settings.stream is not None and not is_standard_output(output):
        raise ConfigError(f"--stream applies only to standard output (-), not to {output}: omit it")
    suffix = file_suffix(output)
    if is_standard_output(output) or suffix == ".y4m":
        return _open_stream(output, info, settings, work)
    folder = _is_sequence(output)
    webp = not folder and suffix == ".webp" and info.frames != 1
    apng = not folder and suffix == ".png" and info.frames != 1 and info.codec in ANIMATED_CODECS
    still = not folder and not webp and not apng and suffix in STILL_SUFFIXES
    if info.color.kept and (folder or still or webp or apng):
        raise _no_hdr_error(output)
    codec_options = (settings.codec, settings.crf, settings.preset, settings.pixel_format)
    if (folder or still) and any(value is not None for value in codec_options):
        raise ConfigError(
            f"{output} is not a video file: --codec, --crf, --preset and --pixel-format don't apply to it"
        )
    if webp and codec_options != (None, settings.crf, None, None):
        raise ConfigError(f"{output}: --codec, --preset and --pixel-format don't apply to WebP")
    if not folder and not still and not webp:
        container = container_for(output.with_suffix(".apng") if apng else output)
        codec = codec_for(container, settings.codec, info.color.kept)
    target = check_output(output, info.path, settings.overwrite)
    if folder and target.is_file():
        raise OutputError(f"{output} is a file without a suffix: give the output a suffix like .mp4")
    publish = _publisher(target, settings, work)
    privacy = Privacy(settings.strip_location, settings.keep_cover)
    if folder:
        names = output if is_numbered(output) else None
        return SequenceWriter(target, info, publish, work, names, privacy)
    if still:
        return StillWriter(target, info, publish, privacy)
    if webp:
        writer = WebpWriter(target, info, settings.crf, publish)
        return AnimationWriter(writer, suffix, MILLISECOND, info.rate_hz)

    pixel_format = settings.pixel_format
    if info.alpha and codec == "vp9" and container.muxer == "mp4":  # only Matroska stores its alpha
        pixel_format = (pixel_format or "yuv420p").replace("yuva", "yuv")

    def open_file_writer(encoder: str) -> FileWriter:
        encoding = choose_encoding(
            codec,
            info,
            settings.crf,
            settings.device,
            preset=settings.preset,
            pixel_format=pixel_format,
            encoder=encoder,
        )
        return FileWriter(
            target,
            info,
            container,
            encoding,
            publish,
            start,
            duration,
            work,
            TrackOptions(privacy, copy_audio=settings.audio == "copy", is_written=work is None or work.whole),
        )

    if container.from_zero:
        assert container.tick is not None
        return AnimationWriter(open_file_writer(settings.encoder), suffix, container.tick, info.rate_hz)
    try:
        return open_file_writer(settings.encoder)
    except OutputError as refused:
        if settings.device == "cpu" and settings.encoder != "gpu":
            raise
        on_cpu = open_file_writer("cpu")  # raises again if the GPU wasn't the cause
        on_cpu.notes.append(f"{Note.ENCODER_FALLBACK}: {refused}")
        return on_cpu


def is_standard_output(output: Path) -> bool:
    """Whether a result goes to the standard output rather than to a file or a folder."""
    return str(output) == "-"


def supported_options(output: Path, codec: str | None, stream: str | None, is_moving: bool) -> set[str]:
    """Return those of codec, crf, preset, pixel_format and hdr that `open_writer` accepts for this output.

    Raises:
        OutputError: no container has the output's suffix.
    """
    suffix = file_suffix(output)
    if is_standard_output(output) or suffix == ".y4m":
        return {"pixel_format"} if stream in (None, "y4m") else set()
    if _is_sequence(output):
        return set()
    if suffix in STILL_SUFFIXES:
        return {"crf"} if suffix == ".webp" and is_moving else set()
    container = container_for(output)
    try:
        chosen = CODECS.get(codec_for(container, codec))
    except OutputError:
        return set()
    if chosen is None:  # GIF and APNG have no options
        return set()
    optional = {"crf": chosen.crf, "preset": chosen.preset, "hdr": codec is None or chosen.depths[-1] > 8}
    return {"codec", "pixel_format", *(name for name, value in optional.items() if value)}


def _is_sequence(output: Path) -> bool:
    return not file_suffix(output) or is_numbered(output)


def _publisher(target: Path, settings: WriterSettings, work: WorkDirectory | None) -> Publish:
    if work is None or (result := work.result) is None:
        return partial(atomic.publish, target=target, overwrite=settings.overwrite)

    def leave_in_work_directory(part: Path) -> None:
        if part.is_file():
            with atomic.output_errors(target):
                atomic.sync(part)
                atomic.move(part, result)

    return leave_in_work_directory


def _no_hdr_error(output: Path) -> ConfigError:
    return ConfigError(f"{output} can't store HDR: name a video (.mp4, .mov, .mkv), or omit --hdr")


def _open_stream(
    output: Path, info: VideoInfo, settings: WriterSettings, work: WorkDirectory | None
) -> VideoWriter:
    if info.color.kept:
        raise _no_hdr_error(output)
    piped = is_standard_output(output)
    kind = "y4m" if settings.stream is None else settings.stream
    if kind not in STREAMS:
        raise ConfigError(f"a stream must be one of {', '.join(STREAMS)}, got {kind!r}")
    if settings.codec is not None or settings.crf is not None or settings.preset is not None:
        raise ConfigError(f"--codec, --crf and --preset don't apply to a stream of {kind}")
    if kind != "y4m" and settings.pixel_format is not None:
        raise ConfigError(f"--pixel-format doesn't apply to a stream of {kind}")
    target = output if piped else check_output(output, info.path, settings.overwrite)
    encoding = None
    if kind == "y4m":
        encoding = choose_encoding("y4m", info, None, "cpu", pixel_format=settings.pixel_format)
    sink = StandardOutput() if piped else FileSink(target, _publisher(target, settings, work))
    try:
        return ImageStreamWriter(sink, info, kind) if encoding is None else Y4mWriter(sink, info, encoding)
    except BaseException:
        sink.abandon()
        raise
