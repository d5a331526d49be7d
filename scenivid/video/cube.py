"""Reading LUT files: .cube in the Adobe and DaVinci Resolve dialects, and Panasonic's .vlt.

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
"""Minimum and maximum of a LUT's input range, [3] each."""
_MAX_CURVE_SIZE = 65536
"""Entries of a curve (Adobe's specification)."""
_MAX_CUBE_SIZE = 256
"""Entries along each side of a cube (Adobe's specification)."""

# Black and white levels of LUTs for video range (Resolve's specification).
_BLACK = 64 / 1023
_WHITE = 940 / 1023

_COMMENT = re.compile(r"#.*")
_KEYWORD = re.compile(r"^[ \t]*([A-Za-z]\w*)(.*)$", re.MULTILINE)
_MAX_FILE_BYTES = 2**29
"""More than the largest cube needs."""
_BYTE_ORDER_MARKS = {b"\xff\xfe": "utf-16", b"\xfe\xff": "utf-16"}
_VLT_WHITE = 4095
"""Panasonic's LUTs contain 12-bit integers."""


@dataclass(frozen=True, eq=False)
class CubeFile:
    """A parsed LUT for colours in [0, 1]: an input curve, a 3D table and an output curve, each optional."""

    curve: Colours | None
    """The input curve, sampled at 65536 values from 0 to 1."""
    cube: Colours | None
    """[N³, 3], red changing fastest."""
    output_curve: Colours | None
    """Applied after the cube, sampled like `curve`."""

    def cube_text(self) -> str:
        """Return the 3D table, without the curves, as the text of a .cube file."""
        assert self.cube is not None
        template = "%.9g %.9g %.9g\n" * len(self.cube)  # at once: there may be millions
        return f"LUT_3D_SIZE {round(len(self.cube) ** (1 / 3))}\n{template % tuple(self.cube.flat)}"


def read_cube(path: Path) -> CubeFile:
    """Read and parse a .cube or .vlt LUT file, in UTF-8 or UTF-16.

    Raises:
        InputError: it can't be read, or is not a valid LUT.
    """
    try:
        with path.open("rb") as file:
            data = file.read(_MAX_FILE_BYTES)
    except OSError as exc:
        raise InputError(f"{path}: the LUT can't be read ({exc.strerror})") from exc
    try:
        return parse(data.decode(_BYTE_ORDER_MARKS.get(data[:2], "utf-8-sig"), errors="replace"))
    except ValueError as exc:
        raise InputError(f"{path}: {exc}") from exc


def parse(text: str) -> CubeFile:
    """Parse the text of a LUT. Keywords may appear anywhere, and unknown ones are ignored.

    Raises:
        ValueError: it is not a LUT, or it is damaged.
    """
    body = _COMMENT.sub("", "\n".join(text.splitlines()))
    keywords = {name.upper(): rest.split() for name, rest in _KEYWORD.findall(body)}
    entries = _KEYWORD.sub("", body).split()
    curve_size = _read_size(keywords, "LUT_1D_SIZE", _MAX_CURVE_SIZE)
    cube_size = _read_size(keywords, "LUT_3D_SIZE", _MAX_CUBE_SIZE)
    if not (curve_size or cube_size):
        raise ValueError("not a LUT: expected a .cube file with LUT_3D_SIZE or LUT_1D_SIZE")
    expected = curve_size + cube_size**3
    if len(entries) != 3 * expected:
        raise ValueError(f"the LUT is damaged: {len(entries) / 3:g} colours instead of {expected}")
    try:
        colours = np.array(entries, np.float64).reshape(expected, 3)
    except ValueError as exc:
        raise ValueError("the LUT is damaged: some of its entries are not numbers") from exc
    if not np.isfinite(colours).all():
        raise ValueError("the LUT is damaged: some of its entries are not numbers")
    if "panasonic vlt" in text[:1000].lower():
        colours /= _VLT_WHITE
    return _normalize_ranges(colours[:curve_size], colours[curve_size:], keywords)


def _normalize_ranges(curve: Colours, cube: Colours, keywords: dict[str, list[str]]) -> CubeFile:
    """Fold the declared input and output ranges into the curves, so that the LUT works on [0, 1]."""
    values = identity = np.repeat(np.linspace(0, 1, 65536)[:, None], 3, axis=1)
    output_curve = None
    if "LUT_IN_VIDEO_RANGE" in keywords:
        values = _BLACK + values * (_WHITE - _BLACK)
    if "LUT_OUT_VIDEO_RANGE" in keywords:
        output_curve = (identity - _BLACK) / (_WHITE - _BLACK)
    if len(curve):
        positions = np.linspace(0, 1, len(curve))
        values = _normalize(values, _read_input_range(keywords, "LUT_1D_INPUT_RANGE", True))
        values = np.stack([np.interp(values[:, c], positions, curve[:, c]) for c in range(3)], axis=1)
    if len(cube):
        values = _normalize(values, _read_input_range(keywords, "LUT_3D_INPUT_RANGE", not len(curve)))
    return CubeFile(
        None if np.array_equal(values, identity) else values, cube if len(cube) else None, output_curve
    )


def _normalize(values: Colours, limits: Limits) -> Colours:
    """Map the range `limits` to [0, 1], clipping."""
    low, high = limits
    normalized: Colours = ((values - low) / (high - low)).clip(0, 1)
    return normalized


def _read_size(keywords: dict[str, list[str]], name: str, maximum: int) -> int:
    if name not in keywords:
        return 0
    size = int(keywords[name][0]) if keywords[name] and keywords[name][0].isdecimal() else 0
    if not 2 <= size <= maximum:
        raise ValueError(f"the LUT is damaged: {name} must be in 2..{maximum}")
    return size


def _read_input_range(keywords: dict[str, list[str]], name: str, is_first: bool) -> Limits:
    """Read a LUT's input range from Resolve's keyword `name`, or if `is_first`, from DOMAIN_MIN/MAX."""
    low, high = keywords.get("DOMAIN_MIN", ["0"]), keywords.get("DOMAIN_MAX", ["1"])
    try:
        if name in keywords:
            low, high = ([value] for value in keywords[name])
        elif not is_first:
            low, high = ["0"], ["1"]
        limits = tuple(np.broadcast_to(np.array(value, np.float64), 3) for value in (low, high))
    except ValueError as exc:
        raise ValueError("the LUT is damaged: its input range is not numeric") from exc
    if not (limits[0] < limits[1]).all():
        raise ValueError("the LUT is damaged: its input range is empty")
    return limits[0], limits[1]
