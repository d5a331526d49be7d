"""The embedded looks: how each is painted, inked and graded. Only a new brush needs training."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.styles.pyramid.palette import Palette


@dataclass(frozen=True)
class Brush:
    """How the teacher lays out patches of colour."""

    radius: float
    """Of a patch, in pixels."""
    clarity: float
    """Contrast added within surfaces, as a share of their own."""
    melts: int = 0
    """How often patches of like colour are joined."""


@dataclass(frozen=True)
class Emphasis:
    """What a trained network's last layer is scaled by. Losses make it hedge where it can't foresee the
    teacher; this takes some of that back, at the price of flicker."""

    offset: float = 1.0
    """Flatter patches."""
    side: float = 1.0
    """Crisper borders."""
    line: float = 1.0
    """Thinner lines, and fewer faint ones."""
    detail: float = 0.0
    """Added to the logit of `share`: what may be a small face is kept."""
    share: float = 1.0
    """Of that logit, before: what hardly looks like one, such as gravel, goes."""


@dataclass(frozen=True)
class Look:
    """One embedded style."""

    brush: Brush
    emphasis: Emphasis
    ink: float
    """How dark its lines are by default, 0..1."""
    grade: Palette
    shading: float = 0.0
    patches: float = 0.0
    """See `PyramidParams`."""


LOOKS = {
    "aozora": Look(
        Brush(radius=6, clarity=1.0),
        Emphasis(1.1, 1.35, 1.2, 4.9, 1.8),
        ink=0.27,
        grade=Palette(
            curve=(0, 0.105, 0.228, 0.333, 0.431, 0.528, 0.625, 0.722, 0.816, 0.907, 1),
            lift_shade=(0, 0, 0, 0.035, 0.06, 0.06, 0.05, 0.035, 0.03, 0.02),
            lift_light=(0, 0, 0.01, 0.05, 0.075, 0.075, 0.085, 0.11, 0.1, 0.045),
            cool=(0, 0, 0, 0.014, 0.028, 0.03, 0.024, 0.012, 0.008, 0.014),
            gain=(1.25, 1.25, 1.3, 1.7, 2.1, 2.1, 2.4, 3.0, 3.0, 1.7),
            limit=(0.18, 0.15, 0.15, 0.16, 0.16, 0.15, 0.13, 0.15, 0.165, 0.14),
            turn_shade=(0, 0, 0, 16, 24, 22, 24, 12, -2, -14),
            turn_light=(0, 0, 0, -7, 4, 4, 18, 9, -12, -10),
        ),
    ),
    "cel": Look(
        Brush(radius=6, clarity=0.4, melts=2),
        Emphasis(0.72, 1.8, 1.0, 5.1, 1.8),
        ink=0.79,
        grade=Palette(
            curve=(0, 0.105, 0.224, 0.329, 0.429, 0.528, 0.627, 0.725, 0.82, 0.911, 1),
            lift_shade=(0, 0, 0, 0.02, 0.035, 0.035, 0.03, 0.02, 0.02, 0.015),
            lift_light=(0, 0, 0, 0.025, 0.045, 0.045, 0.05, 0.06, 0.055, 0.025),
            cool=(0, 0, 0, 0.004, 0.008, 0.01, 0.01, 0.006, 0.004, 0.008),
            gain=(1.25, 1.3, 1.35, 1.55, 1.75, 1.75, 1.9, 2.2, 2.2, 1.5),
            limit=(0.16, 0.125, 0.125, 0.14, 0.14, 0.135, 0.12, 0.135, 0.15, 0.12),
            turn_shade=(0, 0, 0, 12, 18, 12, 10, 8, 0, -8),
            turn_light=(0, 0, 0, -4, 11, 6, 5, 6, -5, -3),
        ),
        shading=0.9,
    ),
    "gouache": Look(
        Brush(radius=10, clarity=1.1),
        Emphasis(1.25, 2.3, 1.3, 5.5, 1.8),
        ink=0.0,
        grade=Palette(
            curve=(0, 0.105, 0.228, 0.332, 0.429, 0.524, 0.62, 0.719, 0.816, 0.905, 0.99),
            lift_shade=(0, 0, 0, 0.03, 0.045, 0.045, 0.04, 0.03, 0.03, 0.03),
            lift_light=(0, 0, 0.015, 0.04, 0.05, 0.04, 0.04, 0.06, 0.06, 0.025),
            cool=(0, 0, 0, 0.004, 0.016, 0.02, 0.008, 0, 0, 0.004),
            gain=(1.3, 1.3, 1.45, 2.1, 2.0, 1.9, 1.8, 1.9, 1.8, 1.9),
            limit=(0.15, 0.125, 0.13, 0.135, 0.12, 0.095, 0.085, 0.09, 0.1, 0.1),
            turn_shade=(0, 0, 0, 4, 20, 28, 12, -4, -6, 12),
            turn_light=(0, 0, 0, -9, -14, -18, 0, -24, -34, 10),
        ),
        patches=1.0,
    ),
}
