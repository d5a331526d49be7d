"""The procedural painter's styles, for `train lite`. The built-in styles use `styles/pyramid/palette.py`."""

from __future__ import annotations

from dataclasses import dataclass, replace

from scenivid.errors import ConfigError

_MIN_BRUSH_SCALE = 0.35
"""Size of the brushes at strength 0, relative to strength 1."""


@dataclass(frozen=True)
class PainterStyle:
    """The painter's parameters. Lengths are in pixels at a shorter side of 540."""

    brush: float
    """Radius of the wide Kuwahara filter, for texture and flat areas."""
    fine: float
    """Radius of the narrow Kuwahara filter, for structure."""
    keep: float
    """How strongly details are protected from flattening; 1 is normal, and less loses more."""
    melt: float
    """Range sigma of the bilateral filter, as a distance in Oklab."""
    passes: int
    """Passes of the bilateral filter."""
    steps: float
    """Lightness levels of the cel shading, between black and white."""
    cel: float
    """Strength of the cel shading, 0 (smooth) to 1."""
    dabs: float
    """Strength of the three-tone clumps in foliage, 0..1."""
    line: float
    """Width (sigma) of lines."""
    faint: float
    """Contrast, in Oklab, of the faintest edge that gets a line."""
    full: float
    """Contrast at which a line reaches full strength."""
    ink: float
    """How dark lines are drawn by default, 0..1."""
    sky: float
    """Repainting of skies and clouds, 0..1."""
    lift: float
    """How much shadows are brightened."""
    air: float
    """How much midtones are brightened."""
    contrast: float
    """Gain of local contrast."""
    chroma: float
    """Gain of chroma."""
    vivid: float
    """Additional gain for dull colours that aren't grey."""
    limit: float
    """Upper limit of boosted chroma."""
    hues: float
    """How far the hues of greens, blues and skin shift towards those of paintings, 0..1."""
    shadow: tuple[float, float]
    """Oklab (a, b) added in shadows."""
    light: tuple[float, float]
    """Oklab (a, b) added in highlights."""
    glow: float
    """Bloom around highlights, 0..1."""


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
    """Look up a style by name.

    Raises:
        ConfigError: there is none.
    """
    if name not in PAINTER_STYLES:
        raise ConfigError(f"unknown painter style {name!r}; available: {', '.join(sorted(PAINTER_STYLES))}")
    return PAINTER_STYLES[name]


def at_strength(style: PainterStyle, strength: float) -> PainterStyle:
    """Weaken a style: smaller brushes, softer shading, less grading. 1 keeps it, and 0 hardly paints."""
    if strength == 1:
        return style
    size = _MIN_BRUSH_SCALE + (1 - _MIN_BRUSH_SCALE) * strength
    return replace(
        style,
        brush=style.brush * size,
        fine=style.fine * size,
        keep=style.keep + (1.6 - style.keep) * (1 - strength),
        melt=style.melt * size,
        steps=style.steps / size,
        cel=style.cel * strength,
        dabs=style.dabs * strength,
        sky=style.sky * strength,
        lift=style.lift * strength,
        air=style.air * strength,
        contrast=1 + (style.contrast - 1) * strength,
        chroma=1 + (style.chroma - 1) * strength,
        vivid=style.vivid * strength,
        limit=style.limit + (0.35 - style.limit) * (1 - strength),
        hues=style.hues * strength,
        shadow=(style.shadow[0] * strength, style.shadow[1] * strength),
        light=(style.light[0] * strength, style.light[1] * strength),
        glow=style.glow * strength,
    )
