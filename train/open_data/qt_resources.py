"""Unpacks Qt's binary resource files (.rcc), in which some packages keep their photographs."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path

_DIRECTORY = 2
"""Flag of a tree node; the other flags mark compressed files, which photographs never are."""


def resources(path: Path) -> Iterator[tuple[str, bytes]]:
    """The base name and content of each uncompressed file in a resource file."""
    blob = path.read_bytes()
    version, tree, contents, names = struct.unpack_from(">4I", blob, 4)
    pending = [0]
    while pending:
        node = tree + pending.pop() * (22 if version > 1 else 14)
        name, flags, children, offset = struct.unpack_from(">IHII", blob, node)
        if flags & _DIRECTORY:
            pending += range(offset, offset + children)
        elif not flags:
            (letters,) = struct.unpack_from(">H", blob, names + name)
            (size,) = struct.unpack_from(">I", blob, contents + offset)
            text = blob[names + name + 6 :][: 2 * letters].decode("utf-16-be")
            yield Path(text).name, blob[contents + offset + 4 : contents + offset + 4 + size]
