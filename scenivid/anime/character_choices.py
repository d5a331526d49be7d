"""What the user has chosen for a person, in place of what `--faces anime` would estimate."""

from __future__ import annotations

import re
from dataclasses import dataclass, fields, replace
from typing import Any, Literal, get_args

from scenivid.errors import ConfigError

Rgb = tuple[float, float, float]
"""sRGB in 0..1."""
Design = Literal["soft", "sharp", "round", "simple"]
"""The designs of eyes and brows."""
DESIGNS: tuple[Design, ...] = get_args(Design)
Beard = Literal["none", "moustache", "goatee", "full"]
Glasses = Literal["none", "clear", "dark"]
NAMED_VALUES: dict[str, tuple[str, ...]] = {
    "design": DESIGNS,
    "beard": get_args(Beard),
    "glasses": get_args(Glasses),
}
"""The values of the keys that aren't colours."""
_HAIR_COLOURS = {
    "blond": "#e3c07b",
    "blonde": "#e3c07b",
    "platinum": "#ece4cf",
    "platinum blond": "#ece4cf",
    "platinum blonde": "#ece4cf",
    "strawberry blond": "#dc9f6b",
    "strawberry blonde": "#dc9f6b",
    "dark blond": "#b08d57",
    "dark blonde": "#b08d57",
    "light brown": "#8c6544",
    "brunet": "#54392a",
    "brunette": "#54392a",
    "dark brown": "#402c22",
    "chestnut": "#74432b",
    "auburn": "#8a3a24",
    "ginger": "#c8642a",
    "redhead": "#b84a24",
    "copper": "#b8622f",
}
"""The usual words for hair that CSS lacks."""


@dataclass(frozen=True)
class CharacterChoices:
    """The colours are the lit paints in daylight. None leaves a choice to the estimate."""

    skin: Rgb | None = None
    hair: Rgb | None = None
    eyes: Rgb | None = None
    design: Design | None = None
    beard: Beard | None = None
    glasses: Glasses | None = None
    lips: Rgb | Literal["none"] | None = None
    """The colour of lipstick, or "none" for bare lips."""
    frames: Rgb | None = None
    """The colour of the glasses, if the person wears any."""

    @classmethod
    def parse(cls, text: str) -> CharacterChoices:
        """Read any of the fields as `skin=#RRGGBB,design=NAME,…`, or raise `ConfigError`."""
        keys = [field.name for field in fields(cls)]
        values: dict[str, Any] = {}
        for pair in text.lower().split(","):
            key, equals, value = map(str.strip, pair.partition("="))
            if not equals:
                raise ConfigError(
                    "expected choices such as skin=#8D5A3C,design=soft or, for one face,"
                    f" 40%,30%:hair=#E07AA0; got {text!r}"
                )
            if key not in keys:
                raise ConfigError(f"unknown key {key!r}; known keys: {', '.join(keys)}")
            if key in values:
                raise ConfigError(f"{key} is given twice in {text!r}; repeat the option for each face")
            values[key] = _parse_value(key, value)
        return cls(**values)

    def __str__(self) -> str:
        """The form that `parse` reads."""
        chosen = {key: value for key, value in vars(self).items() if value is not None}
        return ",".join(
            f"{key}={one if isinstance(one, str) else format_colour(one)}" for key, one in chosen.items()
        )

    def __or__(self, other: CharacterChoices) -> CharacterChoices:
        """Override these choices with those that `other` makes."""
        return replace(self, **{key: value for key, value in vars(other).items() if value is not None})


def _parse_value(key: str, text: str) -> str | Rgb:
    if key in NAMED_VALUES:
        return _parse_name(key, text)
    if key == "lips" and text == "none":
        return text
    if key == "hair":
        text = _HAIR_COLOURS.get(" ".join(text.replace("-", " ").split()), text)
    return parse_colour(key, text)


def _parse_name(key: str, text: str) -> str:
    name = text.replace("mustache", "moustache")
    if name not in NAMED_VALUES[key]:
        raise ConfigError(f"{key} must be one of {', '.join(NAMED_VALUES[key])}, got {text!r}")
    return name


def parse_colour(key: str, text: str) -> Rgb:
    from PIL import ImageColor

    code = re.fullmatch("#?([0-9a-f]{3}|[0-9a-f]{6})", text)
    try:
        # A colour with alpha has four values, and is refused too.
        red, green, blue = list(ImageColor.getrgb(f"#{code[1]}" if code else text.replace(" ", "")))
    except ValueError as exc:
        forms = "#RRGGBB, #RGB or a CSS name, such as #8D5A3C or teal"
        others = {"hair": ", or a word such as blonde, brunette or ginger", "lips": ", or none"}.get(key, "")
        raise ConfigError(f"{key} must be a colour as {forms}{others}, got {text!r}") from exc
    return red / 255, green / 255, blue / 255


def format_colour(rgb: Rgb) -> str:
    return "#" + bytes(round(255 * min(max(channel, 0), 1)) for channel in rgb).hex().upper()
