"""Looks of the painter that `train lite` learns from. The built-in styles use `styles/pyramid/palette.py`."""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.errors import ConfigError

_MIN_BRUSH_SCALE = 0.35
"""Size of the brushes at strength 0, relative to strength 1."""


@dataclass(frozen=True)
class PainterStyle:
    """One look. Lengths are in pixels of a painting whose short side is 540."""

    brush: float
    """Radius of the broad brush, for texture and calm areas."""
    fine: float
    """Radius of the fine brush, for structure."""
    keep: float
    """How well details are protected from the brush; 1 by default, less loses more."""
    melt: float
    """Oklab distance below which neighbours melt together."""
    passes: int
    """Melting passes."""
    steps: float
    """Tones between black and white."""
    cel: float
    """How hard the steps between them are, 0 (smooth) to 1."""
    dabs: float
    """Strength of light, middle and dark clumps in texture, 0..1."""
    line: float
    """Width (sigma) of lines."""
    faint: float
    """Oklab height of the faintest step that gets a line."""
    full: float
    """Height from which a line is full."""
    ink: float
    """How dark lines are drawn by default, 0..1."""
    sky: float
    """Repainting of skies and clouds, 0..1."""
    lift: float
    """Shadows are opened."""
    air: float
    """Middle tones are raised."""
    contrast: float
    """Gain of what stands out of the large-scale light."""
    chroma: float
    """Gain of chroma."""
    vivid: float
    """Additional gain for dull colours that aren't grey."""
    limit: float
    """Chroma that nothing is raised above."""
    hues: float
    """Greens, blues and skin are turned towards those of paint, 0..1."""
    shadow: tuple[float, float]
    """Oklab (a, b) added in shadows."""
    light: tuple[float, float]
    """Oklab (a, b) added in lights."""
    glow: float
    """Light that spills over, 0..1."""


PAINTER_STYLES = {
    "aozora": PainterStyle(
        brush=7.5, fine=2.7, keep=0.75, melt=0.065, passes=4, steps=6.5, cel=0.95, dabs=0.95,
        line=1.1, faint=0.04, full=0.15, ink=0.75, sky=1.0,
        lift=0.55, air=0.24, contrast=1.2, chroma=1.45, vivid=0.9, limit=0.26, hues=1.0,
        shadow=(0.010, -0.034), light=(0.003, 0.014), glow=0.15,
    ),
    "cel": PainterStyle(
        brush=6.0, fine=2.0, keep=0.75, melt=0.09, passes=4, steps=4.5, cel=1.0, dabs=0.85,
        line=1.15, faint=0.05, full=0.16, ink=1.0, sky=1.0,
        lift=0.52, air=0.22, contrast=1.15, chroma=1.3, vivid=0.75, limit=0.23, hues=1.0,
        shadow=(0.010, -0.030), light=(0.003, 0.010), glow=0.0,
    ),
    "gouache": PainterStyle(
        brush=10.0, fine=3.4, keep=0.7, melt=0.09, passes=4, steps=4.0, cel=1.0, dabs=1.0,
        line=1.2, faint=0.12, full=0.45, ink=0.0, sky=0.9,
        lift=0.7, air=0.16, contrast=1.3, chroma=1.45, vivid=0.8, limit=0.24, hues=0.7,
        shadow=(0.0, -0.060), light=(0.014, 0.075), glow=0.0,
    ),
}  # fmt: skip


def painter_style(name: str) -> PainterStyle:
    """The look of that name.

    Raises:
        ConfigError: there is none.
    """
    if name not in PAINTER_STYLES:
        raise ConfigError(f"unknown painter style {name!r}; available: {', '.join(sorted(PAINTER_STYLES))}")
    return PAINTER_STYLES[name]


def at_strength(look: PainterStyle, strength: float) -> PainterStyle:
    """A weaker version of a look: smaller brushes, fewer and softer steps, less change of colour.

    Args:
        strength: 1 is the look itself, 0 hardly paints at all.
    """
    if strength == 1:
        return look
    size = _MIN_BRUSH_SCALE + (1 - _MIN_BRUSH_SCALE) * strength
    return replace(
        look,
        brush=look.brush * size,
        fine=look.fine * size,
        keep=look.keep + (1.6 - look.keep) * (1 - strength),
        melt=look.melt * size,
        steps=look.steps / size,
        cel=look.cel * strength,
        dabs=look.dabs * strength,
        sky=look.sky * strength,
        lift=look.lift * strength,
        air=look.air * strength,
        contrast=1 + (look.contrast - 1) * strength,
        chroma=1 + (look.chroma - 1) * strength,
        vivid=look.vivid * strength,
        limit=look.limit + (0.35 - look.limit) * (1 - strength),
        hues=look.hues * strength,
        shadow=(look.shadow[0] * strength, look.shadow[1] * strength),
        light=(look.light[0] * strength, look.light[1] * strength),
        glow=look.glow * strength,
    )
