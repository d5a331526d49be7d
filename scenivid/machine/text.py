"""Text files that people write."""

from __future__ import annotations

from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from pathlib import Path

from scenivid.errors import ConfigError


def read_text(path: Path) -> str:
    """Read UTF-8, or the UTF-16 with a byte order mark that Notepad and PowerShell write.

    Raises:
        ConfigError: it is something else, such as Windows' own code pages.
        OSError: it can't be read.
    """
    data = path.read_bytes()
    try:
        text = data.decode("utf-16" if data[:2] in (BOM_UTF16_LE, BOM_UTF16_BE) else "utf-8-sig")
    except UnicodeDecodeError:
        text = "\0"
    if "\0" in text:  # as every second character of UTF-16 without a mark may be
        raise ConfigError(f"{path} isn't UTF-8: save as UTF-8 in your editor")
    return text
