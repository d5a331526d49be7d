"""Reads the text files that users write, however their editor has saved them.

Every function raises `ConfigError` for invalid contents, and `OSError` if the file can't be read.
"""

from __future__ import annotations

import json
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from scenivid.errors import ConfigError

_JSON_ADVICE = "use straight double quotes, and no comments, trailing commas or single backslashes"


def read_text(path: Path) -> str:
    """Read UTF-8, or the UTF-16 with a byte order mark that Notepad and PowerShell write."""
    data = path.read_bytes()
    try:
        text = data.decode("utf-16" if data[:2] in (BOM_UTF16_LE, BOM_UTF16_BE) else "utf-8-sig")
    except UnicodeDecodeError:  # for example, a Windows code page
        text = "\0"
    if "\0" in text:  # UTF-16 without a byte order mark decodes to text with NULs
        raise ConfigError(f"{path} isn't UTF-8: save as UTF-8 in your editor")
    # Joining files leaves byte order marks at the start of later lines.
    return text.replace("\r\n", "\n").replace("\r", "\n").replace("\n\ufeff", "\n")


def read_json(path: Path) -> Any:
    """Parse a JSON file. A repeated key is an error, since all but its last value would be lost."""
    if not (text := read_text(path)).strip():
        raise ConfigError(f"{path} is empty: save or export it again")
    return _parse_json(text, path, 1, _JSON_ADVICE)


def read_json_lines(path: Path) -> Iterator[tuple[int, Any]]:
    """Yield the number and the value of each line of a JSON Lines file that isn't blank."""
    for number, line in enumerate(read_text(path).split("\n"), 1):
        if line.strip():
            yield (
                number,
                _parse_json(line, path, number, f"write one whole object on each line; {_JSON_ADVICE}"),
            )


def _parse_json(text: str, path: Path, first_line: int, advice: str) -> Any:
    def to_dict(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        values = {}
        for key, value in pairs:
            if key in values:
                raise ValueError(f"it has the key {key!r} twice; merge the two entries")
            values[key] = value
        return values

    try:
        return json.loads(text, object_pairs_hook=to_dict)
    except json.JSONDecodeError as exc:
        place = f"line {first_line + exc.lineno - 1}, column {exc.colno}"
        raise ConfigError(f"{path} {place} is not valid JSON ({exc.msg}): {advice}") from exc
    except (ValueError, RecursionError) as exc:  # also a huge number, or endless brackets
        raise ConfigError(f"{path} can't be read: {exc}") from exc
