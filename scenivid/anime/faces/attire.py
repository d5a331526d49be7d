"""The beard and the glasses with which a person is drawn."""

from __future__ import annotations

from dataclasses import dataclass, field

from scenivid.anime.character_choices import Beard, CharacterChoices
from scenivid.anime.faces.cast import Role
from scenivid.perception.faces.accessories import Accessories


@dataclass(frozen=True)
class Attire:
    """The tracker's decisions, corrected by the user's. Numbers are opacities."""

    beard: float
    cut: Beard | None
    """None keeps the filmed one."""
    glasses: float
    dark_lenses: float
    filmed_beard: float
    filmed_glasses: float
    filmed_dark_lenses: float
    """These three are painted over, whatever is drawn in their place."""
    spared_rims: float
    """Where no glasses can be drawn, the filmed ones stay, even if they are in doubt."""
    role: Role = field(compare=False)
    """It has their shapes, if the whole video has been surveyed."""

    @classmethod
    def of(cls, seen: Accessories, choices: CharacterChoices, role: Role) -> Attire:
        beard = seen.beard.level if role.has_beard is None else float(role.has_beard)
        return cls(
            beard=float(choices.beard != "none") if choices.beard else beard,
            cut=choices.beard,
            glasses=float(choices.glasses != "none") if choices.glasses else seen.glasses.level,
            dark_lenses=float(choices.glasses == "dark") if choices.glasses else seen.dark_lenses.level,
            spared_rims=(choices.glasses != "none") * max(seen.glasses.level, seen.may_wear_glasses),
            filmed_beard=max(beard, choices.beard is not None),
            filmed_glasses=max(seen.glasses.level, choices.glasses is not None),
            filmed_dark_lenses=seen.dark_lenses.level,
            role=role,
        )
