"""What docstrings and comments name in backticks is there: names, files and options."""

from __future__ import annotations

import keyword
import re
import tokenize
from collections.abc import Iterator
from pathlib import Path

from scenivid.options import OPTIONS

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = ROOT / "scenivid"
OUTSIDE = {
    *keyword.kwlist,
    *("nohup", "pythonw", "Origin"),  # programs, and a header of HTTP
    *("get_timesteps", "is_bf16_supported", "download_url_to_file"),  # of diffusers and torch
    "--force-reinstall",  # of pip
    *("get_batch", "asnumpy"),  # of decord
    "AVRational",  # of PyAV 19
    *("evaluate_WarpError.py", "utils.py"),  # of Lai et al. 2018
}
"""Names of others that our code doesn't use."""
_QUOTED = re.compile(r"(?<!`)`([^`]+)`(?!`)")
_NAME = re.compile(r"[A-Za-z_][\w.]*\w(\(\))?")
_FILE = re.compile(r"[\w./-]+\.(py|md)")
_OTHER = re.compile(r".*\.(data|html|jpg|json|mp4|png|toml)")
"""Files that users have or get."""
_ANY = re.compile(r"[A-Z]+")
"""What stands for a name."""
_OPTION = re.compile(r"--[a-z-]+")
_BEFORE_DOCSTRINGS = {tokenize.NEWLINE, tokenize.INDENT, tokenize.DEDENT, tokenize.ENCODING}


def _read(path: Path) -> tuple[list[tuple[int, str]], set[str]]:
    """Docstrings and comments with their lines, and every word of the code, its strings and its place."""
    told, words, before = [], set(path.relative_to(ROOT).with_suffix("").parts), tokenize.ENCODING
    with path.open("rb") as file:
        for token in tokenize.tokenize(file.readline):
            if token.type == tokenize.COMMENT or (
                token.type == tokenize.STRING and before in _BEFORE_DOCSTRINGS
            ):
                told.append((token.start[0], token.string))
            elif token.type not in (tokenize.OP, tokenize.NL):
                words.update(re.findall(r"\w+", token.string), _OPTION.findall(token.string))
            if token.type not in (tokenize.COMMENT, tokenize.NL):
                before = token.type
    return told, words


def _gone(text: str, files: list[set[str]]) -> Iterator[str]:
    """Names in backticks that no file knows; the parts of a dotted name must be known to one file."""
    for quoted in _QUOTED.findall(text):
        if _FILE.fullmatch(quoted):
            there = quoted in OUTSIDE or any(PACKAGE.rglob(quoted)) or (ROOT / quoted).exists()
        elif _OTHER.fullmatch(quoted):
            continue
        elif _NAME.fullmatch(quoted) or _OPTION.fullmatch(quoted):
            parts = {part for part in quoted.removesuffix("()").split(".") if not _ANY.fullmatch(part)}
            there = any(parts - OUTSIDE <= words for words in files)
        else:
            continue
        if not there:
            yield quoted


def test_what_docstrings_name_exists() -> None:
    paths = sorted(PACKAGE.rglob("*.py"))
    sources = {path.relative_to(ROOT): _read(path) for path in paths}
    files = [words for _, words in sources.values()]
    files.append({f"--{name.replace('_', '-')}" for name in OPTIONS})  # their flags are generated
    gone = [
        f"{path}:{line}: {name}"
        for path, (told, _) in sources.items()
        for line, text in told
        for name in _gone(text, files)
    ]
    assert not gone, "\n".join(["docstrings and comments name what isn't there:", *gone])
