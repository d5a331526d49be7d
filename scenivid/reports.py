"""Line charts as SVG and pages as HTML, which need neither a plotting library nor a script."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from html import escape
from importlib import resources
from itertools import cycle, groupby
from typing import Any

Point = tuple[float, float]
_COLOURS = ("#2b7de0", "#e08a2e", "#3a9d5d", "#a04fc0", "#c0504d", "#8a8f98", "#6a7f10", "#4d9db0")

# The margins of the plot area.
_LEFT = 64
_RIGHT = 32
_TOP = 12
_BOTTOM = 40

# The size of an entry in the legend.
_KEY_WIDTH = 148
_KEY_HEIGHT = 16

_MAX_MARKERS = 8
"""The points of a curve with at most this many are marked, since a single one draws no line."""


@dataclass(frozen=True)
class Axis:
    """An axis of a chart. Its range follows from the data."""

    label: str = ""
    logarithmic: bool = False
    names: Mapping[float, str] | None = None
    """The values to label, in place of round numbers."""

    def ticks(self, values: Sequence[float]) -> list[float]:
        """Return round numbers, of which the first and the last are the limits of the axis."""
        if self.logarithmic:
            powers = [math.log10(value) for value in values if value > 0] or [0.0]
            first, last = math.floor(min(powers)), math.ceil(max(powers))
            return [10.0**power for power in range(first, max(last, first + 1) + 1)]
        low, high = min(values), max(values)
        if 0 <= low < 0.7 * high or low == high:
            low, high = min(low, 0.0), max(high, 0.0) or 1.0
        min_step = (high - low) / 5
        step = 10.0 ** math.floor(math.log10(min_step))
        step *= next(factor for factor in (1, 2, 5, 10, 20) if factor * step >= min_step)
        return [index * step for index in range(math.floor(low / step), math.ceil(high / step) + 1)]

    def fraction(self, value: float, ticks: Sequence[float]) -> float:
        """Return the position of a value, from 0 to 1."""
        low, high = ticks[0], ticks[-1]
        if self.logarithmic:
            return math.log(max(value, low) / low) / math.log(high / low)
        return (value - low) / (high - low) if high > low else 0.0


def svg_chart(
    title: str,
    curves: Mapping[str, Sequence[Point | None]],
    axes: tuple[Axis, Axis],
    size: tuple[int, int],
    colours: Sequence[str] = _COLOURS,
) -> str:
    """Plot curves, with gaps at None, above their legend. `size` is (width, height); empty without points."""
    points = [point for curve in curves.values() for point in curve if point]
    if not points:
        return ""
    (across, up), (width, height) = axes, size
    x_ticks, y_ticks = across.ticks([x for x, _ in points]), up.ticks([y for _, y in points])
    bottom, columns = height - _BOTTOM, (width - _LEFT) // _KEY_WIDTH
    legend = _KEY_HEIGHT * math.ceil(len(curves) / columns)

    def x(value: float) -> float:
        return round(_LEFT + (width - _LEFT - _RIGHT) * across.fraction(value, x_ticks), 1)

    def y(value: float) -> float:
        return round(bottom - (bottom - _TOP) * up.fraction(value, y_ticks), 1)

    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" role="img" aria-label="{escape(title)}" font-size="11"'
        f' font-family="sans-serif" viewBox="0 0 {width} {height + legend}">'
        '<rect width="100%" height="100%" fill="white" style="fill: var(--card, white)"/>',
        _text((_LEFT + width - _RIGHT) / 2, height - 8, across.label),
        f'<g transform="rotate(-90)">{_text(-bottom / 2, 12, up.label)}</g>',
    ]
    for value, name in (up.names or {tick: f"{tick:g}" for tick in y_ticks}).items():
        parts.append(f'<path class="grid" stroke="#e4e4e4" d="M{_LEFT} {y(value)}H{width - _RIGHT}"/>')
        parts.append(_text(_LEFT - 6, y(value) + 4, name, "end"))
    for value, name in (across.names or {tick: f"{tick:g}" for tick in x_ticks}).items():
        parts.append(_text(x(value), bottom + 16, name))
    for index, ((name, curve), colour) in enumerate(zip(curves.items(), cycle(colours))):
        positions = [f"{x(point[0])},{y(point[1])}" if point else "" for point in curve]
        left, top = _LEFT + index % columns * _KEY_WIDTH, height + index // columns * _KEY_HEIGHT + 6
        markers = "".join(f"M{at}h0" for at in positions if at and len(curve) <= _MAX_MARKERS)
        parts += [
            f'<g fill="none" stroke="{colour}" stroke-width="1.6" stroke-linecap="round">',
            *(f'<polyline points="{" ".join(run)}"/>' for drawn, run in groupby(positions, bool) if drawn),
            f'<path stroke-width="5" d="{markers}M{left} {top}h10"/></g>',
            _text(left + 18, top + 4, name, "start"),
        ]
    return "".join([*parts, "</svg>"])


def render_page(template: str, /, **values: Any) -> str:
    """Fill a Jinja template, whose path is relative to the package. Values are escaped."""
    import jinja2

    source = resources.files("scenivid").joinpath(template).read_text(encoding="utf-8")
    environment = jinja2.Environment(autoescape=True, undefined=jinja2.StrictUndefined)
    return environment.from_string(source).render(**values)


def _text(x: float, y: float, text: str, anchor: str = "middle") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}">{escape(text)}</text>'
