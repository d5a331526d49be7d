"""The artwork of the four designs of eyes and brows. `design_choice.py` chooses one, and `eyes.py` draws it.

An eye runs from its inner corner near x = -0.5 to its outer one near 0.5, and y points down. Lengths are in
eye widths unless stated otherwise. Sequences run from the nose outwards, and have the same length in every
design, so that designs can be mixed.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import astuple, dataclass

import numpy as np

from scenivid.anime.character_choices import Design

Pair = tuple[float, float]
Oval = tuple[float, float, float, float]
"""A centre and two radii, in radii of the iris."""


@dataclass(frozen=True, eq=False)
class EyeDesign:
    """An open eye and its brow at rest, on a person with average proportions."""

    width: float
    """In filmed eye widths."""
    height: float
    upper_x: Sequence[float]
    """The control points of the upper lid. Two that lie close together make a corner."""
    upper_y: Sequence[float]
    """In eye heights."""
    lower_x: Sequence[float]
    """The control points of the lower lid, between the ends of the upper one."""
    lower_y: Sequence[float]

    upper_line: Sequence[float]
    """The widths of the line along the upper lid of a bare eye."""
    lower_line: Sequence[float]
    """The same along the lower lid; 0 leaves a gap."""
    wing: Pair
    """The tip of the upper line, from the outer corner."""
    crease: Pair
    """The opacity of the lid's fold where none was filmed, and where one was."""

    iris: Pair
    """Its radii, in eye widths and in eye heights."""
    iris_lift: float
    """How far it rests above the middle, in eye heights."""
    pupil: float
    """In radii of the iris."""
    gloss: float
    """The opacity of the glow and the shadow in the iris."""
    spark: Oval
    """The main reflection."""
    glint: Oval
    """A second one, unless its radii are 0."""

    brow_line: Sequence[float]
    """The brow's widths, as shares of the filmed thickness."""
    brow_arch: Sequence[float]
    """Its height above the straight line along the filmed brow, in head units."""
    brow_span: Pair
    """Where it begins and ends, as shares of the filmed length."""


DESIGNS: Mapping[Design, EyeDesign] = {
    # An almond with a low outer corner and a large, glossy iris, under a long, fine arch.
    "soft": EyeDesign(
        width=1.36,
        height=0.5,
        upper_x=(-0.49, -0.41, -0.22, 0.02, 0.26, 0.43, 0.53),
        upper_y=(0.08, -0.3, -0.56, -0.58, -0.42, -0.16, 0.1),
        lower_x=(-0.4, -0.2, 0.04, 0.28, 0.44),
        lower_y=(0.3, 0.44, 0.5, 0.46, 0.32),
        upper_line=(0.01, 0.055, 0.09, 0.105, 0.115, 0.115, 0.08),
        lower_line=(0, 0, 0, 0.02, 0.03, 0.035, 0.015, 0.02, 0.07),
        wing=(0.07, 0.03),
        crease=(0.35, 0.8),
        iris=(0.275, 0.62),
        iris_lift=0.13,
        pupil=0.42,
        gloss=1.0,
        spark=(0.42, -0.26, 0.3, 0.19),
        glint=(-0.45, 0.45, 0.12, 0.08),
        brow_line=(0.3, 0.68, 0.72, 0.68, 0.58, 0.45, 0.28, 0.05),
        brow_arch=(-0.005, 0.025, 0.035, 0.01, -0.055),
        brow_span=(0.02, 1.03),
    ),
    # A long, angular eye whose straight lid cuts the iris, under a low brow like a blade.
    "sharp": EyeDesign(
        width=1.31,
        height=0.4,
        upper_x=(-0.52, -0.35, -0.29, 0.02, 0.33, 0.41, 0.54),
        upper_y=(0.2, -0.38, -0.48, -0.57, -0.54, -0.47, -0.16),
        lower_x=(-0.38, -0.16, 0.08, 0.3, 0.37),
        lower_y=(0.34, 0.46, 0.48, 0.4, 0.3),
        upper_line=(0.01, 0.05, 0.075, 0.085, 0.095, 0.1, 0.07),
        lower_line=(0.02, 0, 0, 0.02, 0.03, 0.035, 0.015, 0.02, 0.06),
        wing=(0.08, -0.01),
        crease=(0.25, 0.85),
        iris=(0.24, 0.7),
        iris_lift=0.2,
        pupil=0.36,
        gloss=0.8,
        spark=(0.45, -0.14, 0.27, 0.16),
        glint=(-0.45, 0.5, 0, 0),
        brow_line=(0.35, 0.6, 0.7, 0.76, 0.82, 0.82, 0.45, 0.04),
        brow_arch=(-0.035, -0.025, -0.015, 0.01, -0.055),
        brow_span=(-0.02, 1.03),
    ),
    # A tall dome with open corners, an upright iris and two large reflections, under a short, high brow.
    "round": EyeDesign(
        width=1.27,
        height=0.63,
        upper_x=(-0.48, -0.42, -0.25, 0.02, 0.3, 0.47, 0.53),
        upper_y=(-0.14, -0.32, -0.48, -0.52, -0.45, -0.27, -0.04),
        lower_x=(-0.46, -0.27, 0.02, 0.3, 0.47),
        lower_y=(0.2, 0.44, 0.49, 0.44, 0.24),
        upper_line=(0.01, 0.07, 0.1, 0.115, 0.12, 0.115, 0.07),
        lower_line=(0, 0, 0, 0.025, 0.04, 0.03, 0, 0, 0.05),
        wing=(0.02, 0.05),
        crease=(0.2, 0.6),
        iris=(0.325, 0.58),
        iris_lift=0.11,
        pupil=0.42,
        gloss=1.0,
        spark=(0.38, -0.28, 0.34, 0.25),
        glint=(-0.42, 0.46, 0.18, 0.13),
        brow_line=(0.2, 0.6, 0.72, 0.72, 0.65, 0.52, 0.34, 0.08),
        brow_arch=(0.025, 0.05, 0.055, 0.035, -0.01),
        brow_span=(0.1, 0.9),
    ),
    # A small eye in an even line, with a flat iris and one dot of light, under a blunt brow.
    "simple": EyeDesign(
        width=1.17,
        height=0.48,
        upper_x=(-0.49, -0.41, -0.26, 0.0, 0.27, 0.42, 0.52),
        upper_y=(0.1, -0.26, -0.5, -0.53, -0.46, -0.22, 0.14),
        lower_x=(-0.42, -0.22, 0.02, 0.26, 0.44),
        lower_y=(0.34, 0.43, 0.45, 0.43, 0.36),
        upper_line=(0.02, 0.055, 0.08, 0.085, 0.085, 0.07, 0.04),
        lower_line=(0, 0, 0.01, 0.025, 0.03, 0.025, 0.01, 0, 0),
        wing=(0.03, 0.03),
        crease=(0.0, 0.3),
        iris=(0.24, 0.6),
        iris_lift=0.15,
        pupil=0.6,
        gloss=0.0,
        spark=(0.36, -0.2, 0.24, 0.19),
        glint=(-0.45, 0.45, 0, 0),
        brow_line=(0.6, 0.82, 0.86, 0.86, 0.82, 0.76, 0.62, 0.3),
        brow_arch=(-0.015, 0.0, 0.005, -0.005, -0.04),
        brow_span=(0.04, 0.92),
    ),
}


def mix_designs(shares: Mapping[Design, float]) -> EyeDesign:
    """The weighted average of designs, for a face that is becoming another."""
    designs = [DESIGNS[name] for name in shares]
    if len(designs) == 1:
        return designs[0]
    fields = zip(*map(astuple, designs), strict=True)
    return EyeDesign(*(np.average(values, 0, list(shares.values())).tolist() for values in fields))
