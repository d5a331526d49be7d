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
    """See `PyramidParams.shading`."""


LOOKS = {
    "aozora": Look(
        Brush(radius=6, clarity=1.0),
        Emphasis(1.1, 1.35, 1.2, 4.7, 1.8),
        ink=0.27,
        grade=Grade(
            curve=(0, 0.145, 0.35, 0.468, 0.568, 0.66, 0.742, 0.818, 0.885, 0.945, 1),
            gain=(1.6, 1.5, 1.8, 2.2, 2.3, 2.6, 2.8, 1.6),
            limit=(0.18, 0.145, 0.155, 0.16, 0.172, 0.15, 0.17, 0.14),
            turn_shade=(-8, -12, -4, 28, 25, 15, 2, -15),
            turn_light=(4, -2, -4, 2, 0, 10, -16, 0),
            tint_a=(-0.012, -0.01, -0.008, 0.0),
            tint_b=(-0.045, -0.03, -0.014, 0.012),
        ),
    ),
    "cel": Look(
        Brush(radius=6, clarity=0.4, melts=2),
        Emphasis(0.8, 1.0, 1.0, 5.3, 1.8),
        ink=0.7,
        grade=Grade(
            curve=(0, 0.125, 0.285, 0.403, 0.51, 0.61, 0.7, 0.784, 0.86, 0.93, 1),
            gain=(1.4, 1.4, 1.35, 1.55, 1.55, 1.7, 1.6, 1.4),
            limit=(0.16, 0.094, 0.118, 0.13, 0.12, 0.11, 0.125, 0.11),
            turn_shade=(-2, -7, -6, 20, 15, 10, 4, -5),
            turn_light=(8, -2, -11, 9, 5, 5, -3, 0),
            tint_a=(0.009, 0.005, 0.001, 0.0),
            tint_b=(-0.02, -0.008, -0.004, 0.003),
        ),
        shading=0.9,
    ),
    "gouache": Look(
        Brush(radius=10, clarity=1.1),
        Emphasis(1.5, 2.2, 1.3, 5.2, 1.8),
        ink=0.0,
        grade=Grade(
            curve=(0, 0.145, 0.325, 0.43, 0.523, 0.613, 0.703, 0.79, 0.865, 0.925, 0.98),
            gain=(1.7, 1.4, 1.7, 2.0, 1.8, 2.6, 2.4, 1.5),
            limit=(0.17, 0.122, 0.13, 0.135, 0.105, 0.1, 0.105, 0.1),
            turn_shade=(-10, -10, -8, 10, 30, 10, 0, -5),
            turn_light=(12, -3, -11, -14, -28, -8, -38, 25),
            tint_a=(0.026, 0.016, 0.008, 0.004),
            tint_b=(-0.024, 0.012, 0.034, 0.043),
        ),
    ),
}
