"""Parses the `[grade]` table and the LUT of a style file into a function from RGB to RGB.

The order is: tone curve and curves over hue (see `pyramid.palette`), global adjustments, LUT. Models evaluate
the function once into a 3D LUT, so a grade's complexity costs nothing per frame.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

import numpy as np

from scenivid.errors import ConfigError, InputError
from scenivid.imaging.colour import LUMA_709
from scenivid.imaging.oklab import linear_to_srgb, oklab_to_linear, rgb_to_oklab, to_gamut
from scenivid.machine.paths import cached_by_file
from scenivid.styles.colour_lut import NODES, Array, bake_lut, trilinear
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.pyramid.palette import Palette
from scenivid.styles.pyramid.params import GradeFunction
from scenivid.styles.style_file import check_keys
from scenivid.video.cube import CubeFile, read_cube

HUE_NAMES = ("rose", "skin", "sand", "yellow", "grass", "green", "cyan", "sky", "blue", "purple")
"""The keys of `[grade.hues]`, one for each of `palette.HUES`."""
_HUE_KEYS = {
    "saturation": ("gain", 0, 8),
    "limit": ("limit", 0.01, 1),
    "lift-shadows": ("lift_shade", -0.5, 0.5),
    "lift-midtones": ("lift_light", -0.5, 0.5),
    "shift-shadows": ("turn_shade", -180, 180),
    "shift-highlights": ("turn_light", -180, 180),
    "cool": ("cool", -0.2, 0.2),
}
"""The keys of each hue, with their field of `Palette` and their range."""
_RANGES = {
    "exposure": (-4, 4),
    "contrast": (0.25, 4),
    "saturation": (0, 4),
    "temperature": (-1, 1),
    "tint": (-1, 1),
    "hue": (-180, 180),
}
_COLOURS = ("shadows", "highlights", "black", "white")
_LUMINANCE = np.array(LUMA_709, np.float32)
_PIVOT = 0.46
"""The sRGB value of 18 % grey, which contrast leaves unchanged."""
Rgb = tuple[float, ...]


@dataclass(frozen=True)
class Adjustments:
    """The global controls of a colour grade, in the order in which they apply."""

    exposure: float = 0.0
    """Exposure change in stops."""
    temperature: float = 0.0
    """White balance, from -1 (blue) to 1 (orange)."""
    tint: float = 0.0
    """White balance, from -1 (green) to 1 (magenta)."""
    contrast: float = 1.0
    """Slope of an S-curve at middle grey."""
    saturation: float = 1.0
    hue: float = 0.0
    """Rotation in Oklab, in degrees."""
    shadows: Rgb = (0.0, 0.0, 0.0)
    highlights: Rgb = (1.0, 1.0, 1.0)
    """Split toning: the chroma of these sRGB colours is added to dark and to light tones."""
    black: Rgb = (0.0, 0.0, 0.0)
    white: Rgb = (1.0, 1.0, 1.0)
    """Output levels: the sRGB colours that black and white become."""

    def __call__(self, rgb: Array) -> Array:
        warm, pink = self.temperature, self.tint
        gains = np.exp2([0.5 * warm, -0.3 * pink, -0.7 * warm])
        gains *= 2**self.exposure / (gains @ _LUMINANCE)
        linear = oklab_to_linear(rgb_to_oklab(rgb)) * _as_pixel(gains)
        rgb = linear_to_srgb(linear.clip(0, 1)).clip(0, 1)
        dark = _PIVOT * (rgb / _PIVOT) ** self.contrast
        bright = 1 - (1 - _PIVOT) * ((1 - rgb) / (1 - _PIVOT)) ** self.contrast
        light, a, b = rgb_to_oklab(np.where(rgb < _PIVOT, dark, bright))
        chroma = (a + 1j * b) * self.saturation * np.exp(1j * np.radians(self.hue))
        for colour, weights in ((self.shadows, (0, 1, 0, 0)), (self.highlights, (0, 0, 1, 0))):
            _, a, b = rgb_to_oklab(_as_pixel(colour))
            chroma = chroma + (a + 1j * b) * np.interp(light, (0, 0.35, 0.8, 1), weights)
        rgb = to_gamut(np.stack([light, chroma.real, chroma.imag]).astype(np.float32))
        black, white = _as_pixel(self.black), _as_pixel(self.white)
        return np.asarray(black + rgb.clip(0, 1) * (white - black), np.float32)


@dataclass(frozen=True)
class ColourGrade:
    """What a style file changes about its model's colours; false if it changes nothing."""

    curve: tuple[float, ...] | None = None
    """Replaces `Palette.curve`."""
    hues: tuple[tuple[str, int, float], ...] = ()
    """Values that replace those of the model's `Palette`: field, index of the hue, value."""
    amount: float | None = None
    """Replaces `Palette.strength`."""
    adjustments: Adjustments = Adjustments()
    lut: bytes = field(default=b"", repr=False)
    """The float32 bytes of the `bake_lut` result. Remote workers read it from here, so they don't need the
    file."""
    drawing: LutModule | None = field(default=None, repr=False)
    """The `drawing_lut` of the model's card, which precedes the adjustments. The weights identify it."""

    def __bool__(self) -> bool:
        return self != ColourGrade()

    @property
    def digest(self) -> str:
        """A hash of all values and of the LUT's contents."""
        return hashlib.sha256(repr(self).encode() + self.lut).hexdigest()[:20]

    def adjust(self, exposure: float, saturation: float) -> ColourGrade:
        """Add stops to the exposure, and multiply the saturation."""
        own = self.adjustments
        adjusted = replace(own, exposure=own.exposure + exposure, saturation=own.saturation * saturation)
        return replace(self, adjustments=adjusted)

    def split(self) -> tuple[ColourGrade | None, ColourGrade | None]:
        """Split into the curves, which replace a model's own, and the rest, which is applied after them."""
        curves = replace(self, adjustments=Adjustments(), lut=b"", drawing=None)
        rest = ColourGrade(adjustments=self.adjustments, lut=self.lut, drawing=self.drawing)
        return curves or None, rest or None

    def combine_with(self, model_grade: GradeFunction | None) -> GradeFunction:
        """Combine this grade with a model's own, which is None if its colours are baked into its weights."""
        steps: list[GradeFunction] = []
        if model_grade is not None and not isinstance(model_grade, Palette):
            steps.append(model_grade.attenuate(1.0 if self.amount is None else self.amount))
        if isinstance(model_grade, Palette) or self.curve or self.hues:
            steps.append(self.palette(model_grade if isinstance(model_grade, Palette) else Palette()))
        return _CombinedGrade(tuple(steps), self)

    def finish(self, rgb: Array) -> Array:
        """Apply the adjustments and the LUTs to an sRGB image, [3, h, w]."""
        if self.drawing is not None:
            rgb = self.drawing(rgb)
        if self.adjustments != Adjustments():
            rgb = self.adjustments(rgb)
        if self.lut:
            rgb = trilinear(np.frombuffer(self.lut, np.float32).reshape(NODES, NODES, NODES, 3), rgb)
        return rgb

    def palette(self, base: Palette) -> Palette:
        """Return a model's tone and hue curves with the values of this grade."""
        curves: dict[str, Any] = {name: list(getattr(base, name)) for name, _, _ in _HUE_KEYS.values()}
        for name, index, value in self.hues:
            curves[name][index] = value
        amount = base.strength if self.amount is None else self.amount
        return replace(base, curve=self.curve or base.curve, strength=amount, **curves)


@dataclass(frozen=True)
class _CombinedGrade:
    """Curves, followed by a grade's adjustments and LUT."""

    steps: tuple[GradeFunction, ...]
    grade: ColourGrade
    strength: float = 1.0

    def attenuate(self, strength: float) -> _CombinedGrade:
        steps = tuple(step.attenuate(strength) for step in self.steps)
        return _CombinedGrade(steps, self.grade, self.strength * strength)

    def __call__(self, rgb: Array) -> Array:
        for step in self.steps:
            rgb = step(rgb)
        return np.asarray(rgb + self.strength * (self.grade.finish(rgb) - rgb), np.float32)


def parse_grade(
    values: Mapping[str, Any], model_grade: Mapping[str, Any], drawing_lut: str = ""
) -> ColourGrade | None:
    """Parse the grade and the LUT of a style file; return None if they leave the model's colours unchanged.

    Args:
        model_grade: the model's own grade, from `model_grade_values`.
        drawing_lut: that of the model's card.

    Raises:
        ConfigError: a key is unknown, a value is out of range, or the LUT can't be read.
    """
    table = check_keys(values.get("grade", {}), (*_RANGES, *_COLOURS, "curve", "hues", "amount"), "grade")
    adjustments: dict[str, Any] = {
        key: _parse_number(f"grade.{key}", table[key], *_RANGES[key]) for key in _RANGES if key in table
    }
    adjustments |= {key: _parse_colour(key, table[key]) for key in _COLOURS if key in table}
    hues = []
    for hue, controls in check_keys(table.get("hues", {}), HUE_NAMES, "grade.hues").items():
        for key, value in check_keys(controls, _HUE_KEYS, f"grade.hues.{hue}").items():
            name, low, high = _HUE_KEYS[key]
            if value != model_grade.get("hues", {}).get(hue, {}).get(key):
                hues.append((name, HUE_NAMES.index(hue), _parse_number(f"{key} of {hue}", value, low, high)))
    changed = {
        key: table[key] for key in ("curve", "amount") if key in table and table[key] != model_grade.get(key)
    }
    grade = ColourGrade(
        _parse_curve(changed["curve"]) if "curve" in changed else None,
        tuple(sorted(hues)),
        _parse_number("grade.amount", changed["amount"], 0, 1) if "amount" in changed else None,
        Adjustments(**adjustments),
        _lut(values["lut"]) if "lut" in values else b"",
    )
    if drawing_lut:
        grade = replace(grade, drawing=LutModule(drawing_lut, 1.0 if grade.amount is None else grade.amount))
    return grade or None


def model_grade_values(params: Mapping[str, Any]) -> dict[str, Any]:
    """Return the tone and hue curves in a model card's `params` as a `[grade]` table; empty if none."""
    grade = params.get("look")
    if not isinstance(grade, Mapping) or "lift_light" not in grade:
        return {}
    try:
        palette = Palette(**grade)
    except (ConfigError, TypeError, ValueError):  # loading the model reports it
        return {}
    hues = {
        hue: {key: getattr(palette, name)[index] for key, (name, _, _) in _HUE_KEYS.items()}
        for index, hue in enumerate(HUE_NAMES)
    }
    return {"amount": palette.strength, "curve": list(palette.curve), "hues": hues}


def _parse_number(name: str, value: object, low: float, high: float) -> float:
    if isinstance(value, bool) or not isinstance(value, int | float) or not low <= value <= high:
        raise ConfigError(f"{name} must be a number from {low:g} to {high:g}, got {value!r}")
    return float(value)


def _parse_colour(key: str, value: object) -> Rgb:
    if not (isinstance(value, str) and re.fullmatch("#[0-9a-fA-F]{6}", value)):
        raise ConfigError(f'grade.{key} must be a colour such as "#203040", got {value!r}')
    return tuple(channel / 255 for channel in bytes.fromhex(value[1:]))


def _parse_curve(value: object) -> tuple[float, ...]:
    if not isinstance(value, list) or len(value) < 2:
        raise ConfigError(f"grade.curve must list at least two numbers, such as [0, 0.6, 1], got {value!r}")
    return tuple(_parse_number("each point of grade.curve", point, 0, 1) for point in value)


def _as_pixel(colour: Any) -> Array:
    return np.asarray(colour, np.float32).reshape(3, 1, 1)


def _lut(path: Path) -> bytes:
    try:
        return _load_lut(path)
    except (InputError, OSError) as exc:
        raise ConfigError(str(exc)) from exc


@partial(cached_by_file, max_size=8)
def _load_lut(path: Path) -> bytes:
    """Read a .cube file as the float32 bytes of a 33-point 3D LUT."""
    cube_file = read_cube(path)
    return bake_lut(lambda rgb: _apply_cube_file(cube_file, rgb)).tobytes()


def _apply_cube_file(cube_file: CubeFile, rgb: Array) -> Array:
    def apply_curve(curve: Any, rgb: Array) -> Any:
        if curve is None:
            return rgb
        positions = np.linspace(0, 1, len(curve))
        return np.stack(
            [np.interp(plane, positions, outputs) for plane, outputs in zip(rgb, curve.T, strict=True)]
        )

    rgb = apply_curve(cube_file.curve, rgb)
    if cube_file.cube is not None:
        side = round(len(cube_file.cube) ** (1 / 3))
        rgb = trilinear(cube_file.cube.reshape(side, side, side, 3), rgb)
    return np.asarray(apply_curve(cube_file.output_curve, rgb).clip(0, 1), np.float32)
