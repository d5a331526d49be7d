"""LUTs as editors and cameras' makers write them."""

from __future__ import annotations

from fractions import Fraction
from pathlib import Path

import numpy as np
import numpy.typing as npt
import pytest

from scenivid.errors import InputError
from scenivid.pixels import Clip, Depth, convert_depth
from scenivid.video.colour_conversion import Lut

COLOURS = np.array([[200, 120, 60], [0, 0, 0], [255, 255, 255], [17, 90, 231]], np.uint8)
CUBE = "".join(f"{red / 2} {green} {blue}\n" for blue in (0, 1) for green in (0, 1) for red in (0, 1))
VLT = CUBE.replace("1", "4095").replace("0.5", "2047.5")
HALF_RED = COLOURS * np.array([0.5, 1, 1])
CURVE = "".join(f"{value**2} {value} {value}\n" for value in np.linspace(0, 1, 256))
SQUARED = np.stack([(COLOURS[:, 0] / 255) ** 2 * 255, COLOURS[:, 1], COLOURS[:, 2]], 1)


def through(path: Path, text: str | bytes, depth: Depth = np.uint8) -> npt.NDArray[np.float64]:
    """`COLOURS` through a LUT, in 255ths."""
    path.write_bytes(text if isinstance(text, bytes) else text.encode())
    made = Lut(path)(Clip(convert_depth(COLOURS.T[None, :, None, :], depth), (Fraction(0),))).array
    assert made.dtype == depth
    return made[0, :, 0].T * (255 / np.iinfo(depth).max)


@pytest.mark.parametrize("depth", [np.uint8, np.uint16])
@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"LUT_3D_SIZE 2\nLUT_3D_INPUT_RANGE 0.0 1.0\n{CUBE}", HALF_RED),
        (f'LUT_3D_INPUT_RANGE 0 1\n# by hand\n\nLUT_3D_SIZE 2 # a side\nTITLE "a 1"\n{CUBE}', HALF_RED),
        (f"DOMAIN_MIN 0 0 0\nDOMAIN_MAX 1 1 1\nLUT_3D_SIZE 2\n{CUBE}SOMETHING new\n", HALF_RED),
        (f"\ttitle x\n  lut_3d_size\t2\r\n{CUBE}".replace("\n", "\r"), HALF_RED),
        (f"LUT_3D_SIZE 2\n{CUBE}".encode("utf-16"), HALF_RED),
        (f"LUT_1D_SIZE 256\nLUT_1D_INPUT_RANGE 0.0 1.0\n{CURVE}", SQUARED),
        (f"LUT_3D_SIZE 2\nLUT_1D_SIZE 256\n{CURVE}{CUBE}", SQUARED * [0.5, 1, 1]),
        (f"LUT_1D_SIZE 256\n{CURVE}LUT_3D_SIZE 2\n{CUBE}", SQUARED * [0.5, 1, 1]),
        (f"#panasonic vlt file version 1.0\nLUT_3D_SIZE 2\n{VLT}", HALF_RED),
    ],
)
def test_every_dialect_gives_the_same_colours(
    tmp_path: Path, text: str | bytes, expected: npt.NDArray[np.float64], depth: Depth
) -> None:
    assert np.abs(through(tmp_path / "a.cube", text, depth) - expected).max() <= 1


def test_a_lut_is_stretched_over_the_range_it_is_made_for(tmp_path: Path) -> None:
    expected = np.clip((COLOURS / 255 - 0.25) / 0.5, 0, 1) * 255
    identity = CUBE.replace("0.5", "1")
    for text in (
        f"LUT_3D_SIZE 2\nLUT_3D_INPUT_RANGE 0.25 0.75\n{identity}",
        f"DOMAIN_MIN 0.25 0.25 0.25\nDOMAIN_MAX 0.75 0.75 0.75\nLUT_3D_SIZE 2\n{identity}",
        "LUT_1D_SIZE 2\nLUT_1D_INPUT_RANGE 0.25 0.75\n0 0 0\n1 1 1\n",
        f"LUT_1D_SIZE 2\nLUT_3D_SIZE 2\nLUT_3D_INPUT_RANGE 0.25 0.75\n0 0 0\n1 1 1\n{identity}",
    ):
        assert np.abs(through(tmp_path / "a.cube", text) - expected).max() <= 1


def test_luts_for_video_range_get_it(tmp_path: Path) -> None:
    """Resolve's specification: black is 64 and white 940 of 1023."""
    low, high = 64 / 1023, 940 / 1023
    stored = low + COLOURS / 255 * (high - low)
    identity = CUBE.replace("0.5", "1")
    taken = through(tmp_path / "in.cube", f"LUT_3D_SIZE 2\nLUT_IN_VIDEO_RANGE\n{identity}")
    assert np.abs(taken - stored * 255).max() <= 1
    both = through(tmp_path / "b.cube", f"LUT_IN_VIDEO_RANGE\nLUT_OUT_VIDEO_RANGE\nLUT_3D_SIZE 2\n{identity}")
    assert np.abs(both - COLOURS).max() <= 1


def test_a_curve_before_a_cube_loses_no_levels(tmp_path: Path) -> None:
    """Log footage has its image in few levels, which a rounding between the two would take apart."""
    steep = "LUT_1D_SIZE 2\nLUT_3D_SIZE 2\n0 0 0\n0.1 0.1 0.1\n"
    back = "".join(
        f"{10 * red} {10 * green} {10 * blue}\n" for blue in (0, 1) for green in (0, 1) for red in (0, 1)
    )
    assert np.abs(through(tmp_path / "a.cube", steep + back) - COLOURS).max() <= 1


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("words", "not a LUT"),
        ("LUT_3D_SIZE 2\n0 0 0\n", "1 colours instead of 8"),
        ("LUT_3D_SIZE 2\n" + CUBE * 2, "16 colours instead of 8"),
        ("LUT_3D_SIZE 300\n", "2..256"),
        ("LUT_3D_SIZE\n", "2..256"),
        ("LUT_3D_SIZE 2\n" + CUBE.replace("0.5", "0,5"), "numbers"),
        ("LUT_3D_SIZE 2\nLUT_3D_INPUT_RANGE 1 0\n" + CUBE, "range is empty"),
        ("LUT_3D_SIZE 2\nDOMAIN_MIN a b c\n" + CUBE, "is not numeric"),
        ("LUT_3D_SIZE 2\nDOMAIN_MIN 0 0\n" + CUBE, "is not numeric"),
    ],
)
def test_what_is_wrong_with_a_lut_is_reported(tmp_path: Path, text: str, said: str) -> None:
    with pytest.raises(InputError, match=said) as caught:
        through(tmp_path / "bad.cube", text)
    assert "bad.cube" in str(caught.value) and "\n" not in str(caught.value)
