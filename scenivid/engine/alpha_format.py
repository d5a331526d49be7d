"""Decides which outputs have alpha, chooses a format that keeps it, and checks one that the user names."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.engine.style_source import KeyframeSource, find_style_source
from scenivid.errors import ConfigError, InputError
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.machine.filenames import file_suffix
from scenivid.notes import Note
from scenivid.objects.selection import has_only
from scenivid.video.formats import JPEG, codec_for, container_for
from scenivid.video.open import probe
from scenivid.video.transparency import is_transparent
from scenivid.video.writing.encoding.encoders import choose_encoding
from scenivid.video.writing.writer import is_standard_output, supported_options

_ALPHA_CODECS = {".mov": "prores", ".mkv": "ffv1"}


def keep_transparency(
    source: Path, output: Path, settings: StylizeSettings, is_painted: bool = False
) -> tuple[Path, StylizeSettings]:
    """Return the output and the settings, changed if they would lose the alpha of `source` or of `outside`.

    A codec or a pixel format in `settings` is always used.

    Args:
        is_painted: whether the run has painted keyframes. ProRes would hold only their paint.
    """
    suffix, codec = output.suffix.lower(), settings.codec
    if suffix in (".bmp", *JPEG):
        suffix = ".png"
    elif (suffix, codec) == (".mp4", "vp9"):  # only Matroska stores its alpha
        suffix = ".webm"
    elif suffix in (".mp4", ".mov", ".mkv") and codec is None and settings.pixel_format is None:
        suffix, codec = _choose_video_format(source, settings, is_painted)
    else:
        return output, settings
    if settings.outside != "transparent" and not _has_transparency(source, settings):
        return output, settings
    if suffix != output.suffix.lower():
        output = output.with_suffix(suffix)
    return output, replace(settings, codec=codec)


def choose_codec(output: Path, settings: StylizeSettings) -> str | None:
    """The codec of `settings`, or else one with alpha if the output's default lacks that for a cut-out."""
    if settings.codec is None and settings.outside == "transparent":
        return _ALPHA_CODECS.get(file_suffix(output))
    return settings.codec


def check_alpha_kept(output: Path, settings: StylizeSettings, writer_notes: Iterable[str]) -> None:
    """Raise `ConfigError` if `--outside transparent` has nothing to cut out, or the writer would drop it."""
    if settings.outside != "transparent":
        return
    if not (settings.effects.only or settings.mask or settings.shots or has_only(settings.object)):
        raise ConfigError(
            "--outside transparent needs a part to cut out: pass --only or --mask, or use --object"
        )
    if any(Note.TRANSPARENCY_LOST in note for note in writer_notes):
        raise ConfigError(
            f"{output} has no alpha for --outside transparent: write ProRes in .mov, VP9 in .webm,"
            " or PNG images"
        )


def check_alpha_early(source: Path, output: Path, settings: StylizeSettings) -> None:
    """The same before a writer is open. Of the outputs, it judges only video files."""
    if settings.outside != "transparent":
        return
    notes: Iterable[str] = ()
    if "codec" in supported_options(output, settings.codec, settings.stream, is_moving=True):
        codec = codec_for(container_for(output), choose_codec(output, settings))
        info = replace(probe(source, settings.reading), alpha=True)
        notes = choose_encoding(codec, info, None, "cpu", pixel_format=settings.pixel_format).notes
    check_alpha_kept(output, settings, notes)


def decide_keyframe_alpha(settings: StylizeSettings, output: Path) -> tuple[bool, list[str]]:
    """Decide whether transparent painted keyframes are written with alpha instead of being composited.

    Returns:
        The decision, and for transparent keyframes, a note that explains it to the user.
    """
    if not isinstance(source := find_style_source(settings), KeyframeSource):
        return False, []
    keyframes = read_keyframes(source.cache)
    if keyframes is None or not keyframes.transparent or settings.strength == 0:
        return False, []
    note = "the keyframes have transparency: the paint was"
    if source.background is not None:
        style = source.background.style
        background = "the video" if style == "none" else f"the style {style}"
        return False, [f"{note} composited over {background}"]
    if is_standard_output(output):
        has_alpha = settings.stream == "png"
    elif settings.codec == "prores":
        has_alpha = settings.pixel_format is None or settings.pixel_format.startswith("yuva")
    else:
        has_alpha = file_suffix(output) in ("", ".png")
    if has_alpha:
        return True, [f"{note} written with alpha; --style none composites it over the video"]
    return False, [f"{note} composited over the video; --codec prores or PNG frames keep the alpha"]


def _choose_video_format(source: Path, settings: StylizeSettings, is_painted: bool) -> tuple[str, str | None]:
    """The suffix, and the codec unless it is the default. VP9 with alpha can't be resumed."""
    has_rate_control = settings.crf is not None or settings.preset is not None
    if has_rate_control or is_painted or source.suffix.lower() == ".webm":
        return ".webm", None
    suffix = ".mkv" if source.suffix.lower() == ".mkv" else ".mov"
    return suffix, _ALPHA_CODECS[suffix]


def _has_transparency(source: Path, settings: StylizeSettings) -> bool:
    try:
        return is_transparent(probe(source, settings.reading))
    except (InputError, OSError):  # the run reports it
        return False
