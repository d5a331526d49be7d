"""File name patterns for image sequences, as in FFmpeg and shells: `frames/%04d.png`, `frames/*.png`."""

from __future__ import annotations

import fnmatch
import re
from pathlib import Path

from scenivid.machine import atomic
from scenivid.machine.filenames import file_suffix
from scenivid.video.formats import STILL_SUFFIXES
from scenivid.video.writing.encoding.codecs import CODECS

_NUMBER = re.compile(r"%(0\d*|\d*(?!d[^\W_]))d")
"""Unless it pads with zeros, no letter or digit may follow: `100%done` and `my%20dog` are ordinary names."""


def is_pattern(path: Path) -> bool:
    """Whether `path` is a pattern; the name of an existing file never is."""
    has_wildcard = _NUMBER.search(path.name) or any(char in path.name for char in "*?[")
    return bool(has_wildcard) and not path.exists() and path.parent.is_dir()


def match_pattern(pattern: Path, names: list[str]) -> list[str]:
    """The names that match the pattern: `%04d` stands for four digits or more, `%d` for any number."""
    if _NUMBER.search(pattern.name) is None:
        return fnmatch.filter(names, pattern.name)
    return list(filter(_number_expression(pattern).fullmatch, names))


def is_numbered(output: Path) -> bool:
    """Whether an output is a pattern for numbered stills."""
    still = output.suffix.lower() in STILL_SUFFIXES
    return still and _NUMBER.search(output.name) is not None and not output.exists()


def is_image_file(output: Path) -> bool:
    """Whether an output is one image, which may be animated, rather than a video, a folder or a pattern."""
    return file_suffix(output) in STILL_SUFFIXES and not is_numbered(output)


def numbered_name(output: Path, number: int) -> str:
    """The file name that the pattern `output` gives the frame with this number."""
    return _NUMBER.sub(lambda match: str(number).zfill(int(match[1] or 0)), output.name)


def is_numbered_name(output: Path, name: str) -> bool:
    """Whether the pattern `output` gives any frame this file name."""
    digits = _number_expression(output).fullmatch(name)
    return digits is not None and numbered_name(output, int(digits[1])) == name


def default_output(source: Path, style: str, codec: str | None) -> Path:
    """Return NAME-STYLE next to the source, with a suffix for its type and `codec`."""
    if is_pattern(source):
        source = source.parent
    source = atomic.with_own_name(source)
    name, suffix = (source.name, "") if source.is_dir() else (source.stem, source.suffix.lower())
    if codec is not None:
        suffix = CODECS[codec].suffixes[0]
    elif suffix in (".heic", ".heif", ".avif"):  # can be read, but not written
        suffix = ".png"
    elif suffix not in (*STILL_SUFFIXES, ".gif", ".apng"):
        suffix = ".mp4"
    return source.parent / f"{name}-{Path(style).stem}{suffix}"


def check_output(output: Path, source: Path, overwrite: bool) -> Path:
    """Check that an output can be written and isn't the source; either may be a file name pattern.

    Returns:
        The path to write; for a pattern, its folder.

    Raises:
        OutputError: the output can't be written, or would replace the source.
    """
    if is_numbered(output):
        output = atomic.with_own_name(output.parent)
    if is_pattern(source):  # check its folder, or the one frame that would be replaced
        folder = source.parent
        if output.is_dir():
            source = folder
        elif output.parent.resolve() == folder.resolve() and match_pattern(source, [output.name]):
            source = output
    return atomic.check_output(output, source, overwrite)


def _number_expression(pattern: Path) -> re.Pattern[str]:
    """Matches the names of a pattern with numbers, which are its groups."""
    literal = [re.escape(part) for part in _NUMBER.split(pattern.name)[::2]]
    digits = [rf"(\d{{{int(width or 0) or 1},}})" for width in _NUMBER.findall(pattern.name)]
    return re.compile("".join(part + digit for part, digit in zip(literal, [*digits, ""], strict=True)))
