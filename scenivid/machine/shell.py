"""Formats commands that users can paste into their shell."""

from __future__ import annotations

import re
import shlex
import sys
from collections.abc import Iterable


def format_command(arguments: Iterable[str]) -> str:
    """The `scenivid` command with these arguments, quoted for PowerShell on Windows and for sh elsewhere."""
    words = ["scenivid", *arguments]
    return " ".join(map(_powershell_quote, words)) if sys.platform == "win32" else shlex.join(words)


def _powershell_quote(word: str) -> str:
    """Quote an argument for PowerShell, which also ends a quotation at typographic quotes."""
    if re.fullmatch(r"[\w.:/\\-]+", word, re.ASCII):
        return word
    return "'" + re.sub("['‘’‚‛]", r"\g<0>\g<0>", word) + "'"
