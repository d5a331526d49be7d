"""Formats commands that users can paste into their shell."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterable

_VARIABLE_START = re.compile(r"%(?=[^\W\d][\w()]*[%:])")
"""The Command Prompt replaces `%NAME%` even between quotes. A quote within the name prevents that."""


def format_command(arguments: Iterable[str]) -> str:
    """The `scenivid` command with these arguments, quoted for Windows' Command Prompt, or else for sh."""
    words = ["scenivid", *arguments]
    return " ".join(map(_quote_for_cmd, words)) if sys.platform == "win32" else shlex.join(words)


def _quote_for_cmd(word: str) -> str:
    if re.fullmatch(r"[\w.:/\\-]+", word, re.ASCII):
        return word
    return "%".join(map(_double_quote, _VARIABLE_START.split(word)))


def _double_quote(text: str) -> str:
    """Backslashes are doubled before a quote, which they would otherwise escape."""
    return '"' + re.sub(r'(\\+)(?="|\Z)', r"\1\1", text).replace('"', '""') + '"'
