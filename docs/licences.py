"""Write the table of training data in faq.md from what `styles info` says: `python docs/licences.py`."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path

from scenivid.styles.paths import resolve_style_file
from scenivid.styles.presets import built_in
from scenivid.styles.provenance import list_caveats
from scenivid.styles.zoo import card_of

PAGE = Path(__file__).with_name("faq.md")
_TABLE = re.compile(r"^\| Styles \| Training data \|\n(?:\|.*\n)+", re.MULTILINE)


def table() -> str:
    """Return a Markdown table of each caveat and the built-in styles to which it applies."""
    styles: dict[str, list[str]] = defaultdict(list)
    for name in sorted(built_in()):
        for caveat in list_caveats(resolve_style_file(name), card_of(name)):
            styles[caveat].append(f"`{name}`")
    rows = (f"| {', '.join(names)} | {caveat} |\n" for caveat, names in styles.items())
    return "| Styles | Training data |\n|---|---|\n" + "".join(rows)


if __name__ == "__main__":
    before, after = _TABLE.split(PAGE.read_text(encoding="utf-8"))
    PAGE.write_text(before + table() + after, encoding="utf-8")
