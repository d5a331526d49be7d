"""Colour tables as text: .cube in the dialects of Adobe and of DaVinci Resolve, and Panasonic's .vlt.

A file holds a curve for each channel (1D), a cube (3D), or both: the curve then comes first, in the file and
in use. Sources: Adobe's "Cube LUT Specification 1.0"; "Cube LUT Format Specification" in Resolve's developer
documentation.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import numpy.typing as npt

from scenivid.errors import InputError

Colours = npt.NDArray[np.float64]
"""[N, 3]: red, green, blue; 0 is black and 1 white."""
Limits = tuple[Colours, Colours]
"""Lowest and highest value that a table is made for, [3] each."""
_LARGEST_CURVE, _LARGEST_CUBE = 65536, 256
"""Entries of a curve, and values along each side of a cube, at most (Adobe's specification)."""
_BLACK, _WHITE = 64 / 1023, 940 / 1023
"""Where black and white lie for tables that are meant for video range (Resolve's specification)."""
_COMMENT = re.compile(r"#.*")
_KEYWORD = re.compile(r"^[ \t]*([A-Za-z]\w*)(.*)$", re.MULTILINE)
_LARGEST = 2**29
"""Bytes of a table, at most: 256 values a side, the most that there are, need less."""
_BYTE_ORDER_MARKS = {b"\xff\xfe": "utf-16", b"\xfe\xff": "utf-16"}
_VLT_WHITE = 4095
"""Panasonic's tables hold whole numbers of 12 bits."""


@dataclass(frozen=True, eq=False)
class CubeFile:
    """What is done to colours from 0 to 1, in this order; None for nothing."""

    curve: Colours | None
    """For each of 65536 values from 0 to 1."""
    cube: Colours | None
    """[N³, 3], red changing fastest."""
    output_curve: Colours | None
    """A curve again, for what comes out."""

    def cube_text(self) -> str:
        """The cube alone, in the form that every program reads."""
        assert self.cube is not None
        rows = "%.9g %.9g %.9g\n" * len(self.cube)  # at once: there may be millions
        return f"LUT_3D_SIZE {round(len(self.cube) ** (1 / 3))}\n{rows % tuple(self.cube.flat)}"


def read_cube(path: Path) -> CubeFile:
    """Read a file in UTF-8 or UTF-16.

    Raises:
        InputError: it can't be read, or is no such table.
    """
    try:
        with path.open("rb") as file:
            data = file.read(_LARGEST)
    except OSError as exc:
        raise InputError(f"{path}: the LUT can't be read ({exc.strerror})") from exc
    try:
        return parse(data.decode(_BYTE_ORDER_MARKS.get(data[:2], "utf-8-sig"), errors="replace"))
    except ValueError as exc:
        raise InputError(f"{path}: {exc}") from exc


def parse(text: str) -> CubeFile:
    """Read a table whose keywords stand anywhere; unknown ones mean nothing to colours.

    Raises:
        ValueError: it is none, or damaged; the error says how.
    """
    plain = _COMMENT.sub("", "\n".join(text.splitlines()))
    words = {name.upper(): rest.split() for name, rest in _KEYWORD.findall(plain)}
    rows = _KEYWORD.sub("", plain).split()
    long, side = _size(words, "LUT_1D_SIZE", _LARGEST_CURVE), _size(words, "LUT_3D_SIZE", _LARGEST_CUBE)
    if not (long or side):
        raise ValueError("not a LUT: expected a .cube file with LUT_3D_SIZE or LUT_1D_SIZE")
    expected = long + side**3
    if len(rows) != 3 * expected:
        raise ValueError(f"the LUT is damaged: {len(rows) / 3:g} colours instead of {expected}")
    try:
        colours = np.array(rows, np.float64).reshape(expected, 3)
    except ValueError as exc:
        raise ValueError("the LUT is damaged: some of its entries are not numbers") from exc
    if not np.isfinite(colours).all():
        raise ValueError("the LUT is damaged: some of its entries are not numbers")
    if "panasonic vlt" in text[:1000].lower():
        colours /= _VLT_WHITE
    return _without_ranges(colours[:long], colours[long:], words)


def _without_ranges(curve: Colours, cube: Colours, words: dict[str, list[str]]) -> CubeFile:
    """The table for colours from 0 to 1: what else it is made for becomes a part of its curve."""
    values = plain = np.repeat(np.linspace(0, 1, 65536)[:, None], 3, axis=1)
    after = None
    if "LUT_IN_VIDEO_RANGE" in words:
        values = _BLACK + values * (_WHITE - _BLACK)
    if "LUT_OUT_VIDEO_RANGE" in words:
        after = (plain - _BLACK) / (_WHITE - _BLACK)
    if len(curve):
        places = np.linspace(0, 1, len(curve))
        values = _placed(values, _limits(words, "LUT_1D_INPUT_RANGE", True))
        values = np.stack([np.interp(values[:, one], places, curve[:, one]) for one in range(3)], axis=1)
    if len(cube):
        values = _placed(values, _limits(words, "LUT_3D_INPUT_RANGE", not len(curve)))
    return CubeFile(None if np.array_equal(values, plain) else values, cube if len(cube) else None, after)


def _placed(values: Colours, limits: Limits) -> Colours:
    """How far values lie between two limits."""
    low, high = limits
    placed: Colours = ((values - low) / (high - low)).clip(0, 1)
    return placed


def _size(words: dict[str, list[str]], name: str, largest: int) -> int:
    if name not in words:
        return 0
    size = int(words[name][0]) if words[name] and words[name][0].isdecimal() else 0
    if not 2 <= size <= largest:
        raise ValueError(f"the LUT is damaged: {name} must be in 2..{largest}")
    return size


def _limits(words: dict[str, list[str]], name: str, first: bool) -> Limits:
    """Resolve's keyword `name`, or Adobe's, which stand for the first part of a table."""
    low, high = words.get("DOMAIN_MIN", ["0"]), words.get("DOMAIN_MAX", ["1"])
    try:
        if name in words:
            low, high = ([value] for value in words[name])
        elif not first:
            low, high = ["0"], ["1"]
        limits = tuple(np.broadcast_to(np.array(value, np.float64), 3) for value in (low, high))
    except ValueError as exc:
        raise ValueError("the LUT is damaged: its input range is not numeric") from exc
    if not (limits[0] < limits[1]).all():
        raise ValueError("the LUT is damaged: its input range is empty")
    return limits[0], limits[1]
