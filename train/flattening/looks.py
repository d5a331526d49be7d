"""The embedded looks: how each is painted, inked and graded. Only a new brush needs training."""

from __future__ import annotations

from dataclasses import dataclass

from scenivid.styles.pyramid.grade import Grade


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
    grade: Grade
    shading: float = 0.0
    patches: float = 0.0
    """See `PyramidParams`."""


LOOKS = {
    "aozora": Look(
        Brush(radius=6, clarity=1.0),
        Emphasis(1.1, 1.35, 1.2, 4.9, 1.8),
        ink=0.27,
        grade=Grade(
            curve=(0, 0.145, 0.35, 0.468, 0.568, 0.66, 0.742, 0.818, 0.885, 0.945, 1),
            gain=(1.6, 1.4, 1.6, 2.1, 2.1, 2.2, 2.8, 1.6),
            limit=(0.18, 0.12, 0.14, 0.15, 0.165, 0.14, 0.165, 0.14),
            turn_shade=(-8, -14, -8, 26, 25, 25, 4, -15),
            turn_light=(4, -6, -9, 2, 2, 16, -13, 0),
            tint_a=(0.003, -0.003, -0.006, 0.0),
            tint_b=(-0.045, -0.03, -0.014, 0.012),
        ),
    ),
    "cel": Look(
        Brush(radius=6, clarity=0.4, melts=2),
        Emphasis(0.72, 1.8, 1.0, 5.1, 1.8),
        ink=0.79,
        grade=Grade(
            curve=(0, 0.135, 0.308, 0.42, 0.514, 0.6, 0.684, 0.77, 0.855, 0.932, 1),
            gain=(1.4, 1.5, 1.55, 1.6, 1.6, 2.0, 2.0, 1.4),
            limit=(0.16, 0.098, 0.125, 0.13, 0.12, 0.12, 0.145, 0.11),
            turn_shade=(-2, -7, -6, 20, 15, 10, 4, -5),
            turn_light=(8, -2, -11, 9, 5, 5, -3, 0),
            tint_a=(0.009, 0.005, 0.001, 0.0),
            tint_b=(-0.02, -0.008, -0.004, 0.003),
        ),
        shading=0.9,
    ),
    "gouache": Look(
        Brush(radius=10, clarity=1.1),
        Emphasis(1.25, 2.3, 1.3, 5.5, 1.8),
        ink=0.0,
        grade=Grade(
            curve=(0, 0.145, 0.328, 0.428, 0.516, 0.602, 0.694, 0.79, 0.872, 0.938, 0.985),
            gain=(1.9, 1.6, 1.7, 2.3, 2.1, 1.3, 1.7, 1.6),
            limit=(0.165, 0.108, 0.128, 0.125, 0.1, 0.095, 0.11, 0.1),
            turn_shade=(-12, -20, -11, 18, 32, 20, 4, -5),
            turn_light=(12, -3, -12, -12, -28, 2, -35, 25),
            tint_a=(0.026, 0.019, 0.009, 0.005),
            tint_b=(-0.034, 0.004, 0.036, 0.045),
        ),
        patches=1.0,
    ),
}
