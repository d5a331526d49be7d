"""Which design of eyes and brows a person gets."""

from __future__ import annotations

from collections.abc import Mapping

from scenivid.anime.character_choices import Design
from scenivid.perception.faces.traits import FaceTraits

_OLD = 0.35  # the `FaceTraits.age` at which lines appear, which large eyes would contradict
# The other limits divide the portraits of eval/faces.py among the designs.
_WIDE_OPEN = 0.335  # `FaceTraits.eye_opening`
_LOW_BROWS = 0.24  # `FaceTraits.brow_height`
_LOW_BROWS_WITH_LASHES = 0.215
_HIGH_BROWS = 0.31  # a thick brow doesn't look heavy up there
_THICK_BROWS = 0.115  # `FaceTraits.brow_thickness`
_SQUARE_JAW = 0.65  # `FaceTraits.square_jaw`
_STUBBLE = -1.9  # `FaceTraits.whiskers`
_LASHES = 0.15  # `FaceTraits.lashes`


def choose_design(traits: FaceTraits) -> Design:
    """The design that is nearest to a person's shapes.

    Narrow eyes decide nothing, since the first frame may show a blink or a laugh.
    """
    if traits.age > _OLD:
        return "simple"
    has_heavy_brows = traits.brow_thickness > _THICK_BROWS and traits.brow_height < _HIGH_BROWS
    is_bold = has_heavy_brows or traits.square_jaw > _SQUARE_JAW or traits.whiskers > _STUBBLE
    is_bare = traits.lashes < _LASHES
    if traits.brow_height < (_LOW_BROWS if is_bare else _LOW_BROWS_WITH_LASHES):
        return "sharp"
    if is_bold and is_bare:
        return "simple"
    return "round" if traits.eye_opening > _WIDE_OPEN else "soft"


def cast_design(
    before: Mapping[Design, float], traits: FaceTraits, is_changing: bool, step: float
) -> dict[Design, float]:
    """The share of each design in a drawing, beginning with the person's own.

    A person keeps the design of their first frame. Only a face that `is_changing` into another, as in a
    dissolve, or into its role, gets a new one, to which the old one gives way by `step` a frame.
    """
    design = next(iter(before)) if before and not is_changing else choose_design(traits)
    others = {name: share - step for name, share in before.items() if name != design and share > step}
    return {design: 1 - sum(others.values()), **others}
