"""Random phrases, icons and emoji, rendered once from the fonts of Debian packages."""

from __future__ import annotations

import unicodedata
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, ImageDraw, ImageFont

from scenivid.errors import DataError

FONT_FOLDER = Path("/usr/share/fonts")
EM_PX = 72
"""The size at which phrases and icons are rendered."""
_EMOJI_PX = 109
"""The only size of Noto Color Emoji."""
_ASCII = "eeeeeaaaaoooiiitttnnnsssrrrhhllddccuummwfgyppbvkjxzq"
_LATIN = _ASCII + "éñü"
_SIGNS = "!?.,:'-+%$#@&\"/"
_HERSHEY_SHARE = 0.06
"""Of the phrases, those that OpenCV's putText draws."""


def _letters(first: int, last: int) -> str:
    return "".join(one for one in map(chr, range(first, last + 1)) if unicodedata.category(one)[0] in "LM")


@dataclass(frozen=True)
class Family:
    """Font files from which phrases are drawn."""

    package: str
    pattern: str
    """Matches the files' names."""
    share: float = 1.0
    """How often it is used, relative to the others."""
    alphabet: str = _LATIN


FAMILIES = (
    Family("fonts-inter", "Inter-*.otf", 3),
    Family("fonts-inter", "Inter-*B[ol]*[dk].otf", 6),
    Family("fonts-roboto-unhinted", "Roboto*.ttf", 3),
    Family("fonts-open-sans", "OpenSans-*.ttf", 2),
    Family("fonts-lato", "Lato-[BHMRS]*.ttf", 2),
    Family("fonts-league-spartan", "LeagueSpartan-*.otf", 3),
    Family("fonts-league-spartan", "LeagueSpartan-*B*.otf", 3),
    Family("fonts-manrope", "Manrope-*.ttf", 2),
    Family("fonts-bebas-neue", "BebasNeue-[BR]*.otf", 2),
    Family("fonts-yanone-kaffeesatz", "YanoneKaffeesatz-*.otf"),
    Family("fonts-quicksand", "Quicksand-*.ttf"),
    Family("fonts-comfortaa", "Comfortaa-*.ttf"),
    Family("fonts-comic-neue", "ComicNeue-*.otf"),
    Family("fonts-dejavu-core", "DejaVuS*.ttf", 2),
    Family("fonts-ebgaramond", "EBGaramond12-[RI]*.otf"),
    Family("fonts-cardo", "Cardo*.ttf"),
    Family("fonts-noto-core", "NotoSerifDisplay-*.ttf", 2),
    Family("fonts-noto-core", "NotoSerif-*.ttf"),
    Family("fonts-dancingscript", "DancingScript-*.otf", 2),
    Family("fonts-kaushanscript", "KaushanScript-*.otf"),
    Family("fonts-lobstertwo", "LobsterTwo-*.otf"),
    Family("fonts-leckerli-one", "LeckerliOne-*.ttf", 0.5),
    Family("fonts-kristi", "Kristi.ttf", 1),
    Family("fonts-humor-sans", "Humor-Sans.ttf", 0.5, _ASCII),
    Family("fonts-roboto-unhinted", "Roboto-*.ttf", 1, _letters(0x430, 0x44F)),
    Family("fonts-noto-core", "Noto*Arabic-*.ttf", 1.2, _letters(0x627, 0x63A) + _letters(0x641, 0x64A)),
    Family("fonts-noto-core", "NotoS*Hebrew-*.ttf", 0.3, _letters(0x5D0, 0x5EA)),
    Family("fonts-noto-core", "NotoS*Devanagari-*.ttf", 1, _letters(0x915, 0x939) + "ािीेो"),
    Family("fonts-noto-core", "NotoS*Bengali-*.ttf", 0.3, _letters(0x995, 0x9B9)),
    Family("fonts-noto-core", "NotoSansTamil-*.ttf", 0.3, _letters(0xB85, 0xBB9)),
    Family("fonts-noto-core", "NotoS*Thai-*.ttf", 0.5, _letters(0xE01, 0xE2E)),
    Family("fonts-wqy-microhei", "wqy-microhei.ttc", 1.5, _letters(0x4E00, 0x7FFF)),
    Family("fonts-klee", "KleeOne-*.ttf", 0.7, _letters(0x3041, 0x3093) + _letters(0x30A1, 0x30F3)),
    Family("fonts-nanum", "Nanum*.ttf", 0.8, "".join(map(chr, range(0xAC00, 0xD7A4, 28)))),
)
_ICONS = Family("fonts-materialdesignicons-webfont", "materialdesignicons-webfont.ttf")
_ICON_CODES = range(0xF001, 0xF600)
_EMOJI = Family("fonts-noto-color-emoji", "NotoColorEmoji.ttf")
_EMOJI_CODES = (
    *range(0x1F600, 0x1F645),
    *range(0x1F90D, 0x1F93A),
    *range(0x1F446, 0x1F451),
    *range(0x1F493, 0x1F4B1),
    *(0x2705, 0x2728, 0x274C, 0x2764, 0x2B50, 0x1F389, 0x1F4CD, 0x1F525, 0x1F64F),
) * 8 + (*range(0x1F330, 0x1F394), *range(0x1F400, 0x1F4FD), *range(0x1F680, 0x1F6C6))
"""Faces, hands, hearts and the popular signs count eight times."""


def require_fonts() -> None:
    """Raise a DataError that names the packages whose fonts are missing."""
    if missing := {one.package for one in (*FAMILIES, _ICONS, _EMOJI) if not _find_files(one.pattern)}:
        raise DataError(f"fonts are missing: apt-get install {' '.join(sorted(missing))}")


@cache
def render_phrase(number: int) -> np.ndarray:
    """The coverage of a few random words, uint8, cropped to them. The number determines them."""
    rng = np.random.default_rng(number)
    if rng.random() < _HERSHEY_SHARE:
        mask = np.zeros((3 * EM_PX, 16 * EM_PX), np.uint8)
        text = _invent_words(_ASCII, rng)
        face, thickness = int(rng.integers(8)), int(rng.integers(2, 11))
        cv2.putText(mask, text, (EM_PX // 2, 2 * EM_PX), face, 2.4, 255, thickness, cv2.LINE_AA)
        return _trim(mask)
    shares = np.array([one.share for one in FAMILIES])
    family = FAMILIES[rng.choice(len(FAMILIES), p=shares / shares.sum())]
    files = _find_files(family.pattern)
    font, text = _open_font(files[rng.integers(len(files))], EM_PX), _invent_words(family.alphabet, rng)
    image = Image.new("L", (16 * EM_PX, 3 * EM_PX))
    draw, x = ImageDraw.Draw(image), EM_PX / 2
    is_spaced = family.alphabet == _LATIN and rng.random() < 0.35
    tracking = EM_PX * rng.choice([-0.07, -0.04, 0.08, 0.25])
    for part in text if is_spaced else [text]:
        draw.text((x, EM_PX / 2), part, 255, font)
        x += font.getlength(part) + tracking
    mask = np.asarray(image)
    if rng.random() < 0.2:  # heavier than any of these fonts
        mask = cv2.dilate(mask, np.ones(rng.integers(2, 6, 2), np.uint8))
    return _trim(mask)


def pick_icon(rng: np.random.Generator) -> np.ndarray:
    """The coverage of a pictogram, uint8."""
    return _render_icon(_ICON_CODES[rng.integers(len(_ICON_CODES))])


def pick_emoji(rng: np.random.Generator) -> np.ndarray:
    """An emoji as uint8 RGBA, premultiplied."""
    return _render_emoji(_EMOJI_CODES[rng.integers(len(_EMOJI_CODES))])


@cache
def _render_icon(code: int) -> np.ndarray:
    image = Image.new("L", (2 * EM_PX, 2 * EM_PX))
    ImageDraw.Draw(image).text((8, 8), chr(code), 255, _open_font(_find_files(_ICONS.pattern)[0], EM_PX))
    return _trim(np.asarray(image))


@cache
def _render_emoji(code: int) -> np.ndarray:
    image = Image.new("RGBA", (136, 128))
    font = _open_font(_find_files(_EMOJI.pattern)[0], _EMOJI_PX)
    ImageDraw.Draw(image).text((0, 0), chr(code), font=font, embedded_color=True)
    return np.asarray(image)


def _invent_words(alphabet: str, rng: np.random.Generator) -> str:
    lengths = rng.integers(1, 8, rng.integers(1, 4))
    words = ["".join(alphabet[index] for index in rng.integers(len(alphabet), size=n)) for n in lengths]
    if alphabet[0].isascii():
        if rng.random() < 0.2:
            words[0] = str(rng.integers(10 ** rng.integers(1, 5)))
        if rng.random() < 0.3:
            words[rng.integers(len(words))] += _SIGNS[rng.integers(len(_SIGNS))]
    text = " ".join(words)
    return (text, text.capitalize(), text.title(), text.upper(), text.upper())[rng.integers(5)]


def _trim(mask: np.ndarray) -> np.ndarray:
    x, y, w, h = cv2.boundingRect(mask)
    return mask[y : y + max(h, 1), x : x + max(w, 1)].copy()


@cache
def _find_files(pattern: str) -> list[Path]:
    return sorted(FONT_FOLDER.rglob(pattern))


@cache
def _open_font(path: Path, size: int) -> ImageFont.FreeTypeFont:
    return ImageFont.truetype(path, size)
