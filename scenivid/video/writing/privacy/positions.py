"""Whether a text reads as a geographic position.

No camera's wording is listed. A useful position needs two precise numbers, whatever surrounds them. So the
numbers with a known, harmless meaning are removed, and no two precise ones may remain close together.
Coarser numbers count only in a notation that marks them as coordinates.
"""

from __future__ import annotations

import html
import math
import re
import unicodedata
from itertools import pairwise
from urllib.parse import unquote

_MAX_DISTANCE = 200
"""Characters between the two numbers of a position, which is enough for a few cues of dialogue."""
_RECEIVER_DECIMALS = re.compile(r"[.,]\d{6}")
"""GPS receivers write this many and people hardly do, so such numbers form a pair at any distance."""
_CONSTANTS = tuple(str(number) for number in (math.pi, math.e, math.sqrt(2), (1 + math.sqrt(5)) / 2))
"""The precise numbers that people recite."""


def _any_of(*patterns: str) -> re.Pattern[str]:
    return re.compile("|".join(patterns), re.IGNORECASE)


_START = r"(?<!\d)(?<!\d\.)"
"""The start of a number, as opposed to a later part of a date or a version."""
_LETTER = r"[a-zß-öø-ɏḀ-ỿ]"
"""Of the Latin script. In others, a position may follow a word without a space."""
_WORD_START = rf"(?<!{_LETTER})(?<!{_LETTER}{{2}}['’])"
_WORD_END = rf"(?!['’]?{_LETTER})"
"""An apostrophe joins the parts of "it's" and "n'est"."""
_UNITS = (
    r"[kcm]?m(?!/h)|km/h|mph|mi|miles?|ft|feet|sec|ms|kg|[kmg]?hz|fps|db|[kmg]b|percent|dollars?|euros?"
    r"|(?:(?:k|ch|qu)il[oóô]|[cz]ent[ií]|mill?[ií])?"
    r"(?:m[eè]t(?:ers?|ern|res?|ros?|ri|ry|rów)|grams?|se[ckg][ou]nd(?:s|es?|en|os?|i|y)?)"
)
_COMMON_INTEGER = r"(?:1\d{3}|20\d\d|[1-9]\d{1,7}00)"
"""A year or a round amount."""
_SHORT_WORD = r"(?:[eosw]|est|este|sur)"
"""The points of the compass that are also common words, such as "and" and "or"."""
_AMOUNT = r"(?:\d{1,9}\.\d{1,5}|\d{1,3},\d{1,5}|(?<!\d,)\d{1,9})"
_ORDINARY = _any_of(
    r"(?<![\d.])\d\d?:[0-5]\d:[0-5]\d(?:[.,:;]\d++(?!\.\d))?",  # a time or a timecode
    r"(?<![\w.])\d\d?:[0-5]\d[.,]\d{1,3}(?![.]?\d)",  # a lap time
    r"(?<![\d.,])(?:19|20)\d\d[01]\d[0-3]\d(?![.]?\d)",  # a date without separators
    rf"{_START}{_AMOUNT} ?(?:[%€]|(?:{_UNITS})\b)(?![ :=]{{0,3}}\d)",  # else the unit is the next number's
    rf"[$€£¥] ?{_AMOUNT}(?![.,;]?\d)",
    r"\bS\d{1,4}E\d{1,4}\b(?![.,]\d)",  # an episode
    # Two years or amounts with such a word between them. A longitude in degrees and minutes has five digits.
    rf"(?<![\d.,]){_COMMON_INTEGER}s?\W{{1,3}}{_SHORT_WORD}\W{{1,3}}{_COMMON_INTEGER}(?![.,]?\d)",
    rf"(?<![\d.,])[1-9]\d{{3}}\W{{1,3}}(?-i:{_SHORT_WORD}) [1-9]\d{{3}}(?![.,]?\d)",
    r"(?<=\d )(?-i:lat)(?=: \d{1,4} (?!deg|l[on]|[nsd]\b)[a-z])",  # years, in Polish
)
_STYLING = _any_of(
    r"\\(?:pos|move|org|fade?|i?clip|t)\([-\d.,\smlb]*",
    r"\\(?:fr[xyz]?|fsc[xy]|fsp?|fa[xy]|[xy]?bord|[xy]?shad|blur|be|k[fo]?)-?[\d.]+",
    r"\bm -?[\d.]+ -?[\d.]+ [lb](?: +(?:[mnlbspc]\b|-?[\d.]+))+",
)
"""The override tags and drawings of ASS subtitles, whose numbers are pixels."""
_MARKUP = re.compile(r"</?[a-z][^<>]{0,200}>|\{[^{}]{0,200}\}", re.IGNORECASE)

_DEGREES = r"(?:[°*度]|deg(?:rees?)?|(?-i:d)|grad)"
_MINUTES = r"(?:['′’‘分]|m(?:in(?:utes?)?)?\b|m(?=\d))"
_SEXAGESIMAL = r"[0-5]?\d(?:[.,]\d{1,9})?"
_PRECISE_DECIMAL = rf"{_START}(?:\d{{1,8}}\.|\d{{1,3}}[,٫·])(?!0+\b)\d{{4,}}+(?!\.\d)"
_PRECISE = _any_of(
    _PRECISE_DECIMAL,
    rf"{_START}\d{{1,3}}[.,]\d{{3}} ?°",
    rf"{_START}\d{{1,3}} ?{_DEGREES} ?{_SEXAGESIMAL} ?{_MINUTES}",
    rf"{_START}\d{{1,3}} ?° ?[0-5]?\d[ .,]\d+",
    rf"{_START}\d{{1,3}} [0-5]?\d(?: [0-5]?\d\.\d+|\.\d{{3}})",  # degrees and minutes without signs
    rf"{_START}\d{{1,3}}/1,? ?\d+/10*,? ?\d+/10*\b",  # the rationals of EXIF
)

_ANGLE = (
    rf"{_START}(?:\d{{1,5}}[.,]\d{{2,}}+|\d{{4,10}}|\d{{1,3}}(?:[.,]\d)?(?= ?(?:°|度|deg))"
    r"|\d{1,3}\.\d(?=(?-i:[NSEW]))"
    rf"|\d{{1,3}}(?=[ :;,-]\d\d?[ :;,.-]\d))(?: ?{_DEGREES})?(?:\W{{1,3}}{_SEXAGESIMAL}){{0,2}}"
)
"""A number that is too detailed for a count, with any minutes and seconds."""
_NORTH = rf"{_WORD_START}(?:N(?!\.?°)|S|north|south|nord|süd|sud|norte|sur){_WORD_END}"
_EAST = rf"{_WORD_START}(?:[EWO]|east|west|ost|est|ouest|o?este){_WORD_END}"
_GAP = r"\W{0,6}(?:(?:and|by) )?"
_LABELS = (
    rf"(?<!{_LETTER})(?:gps ?)?(?:lat(?:itud[eo]?)?|lon(?:gitud[eo]?)?|lng|gps|gnss|coord(?:inate)?s?"
    r"|breite(?:ngrad)?|längengrad|широта|долгота)|[纬緯经経]度|北[纬緯]|[东東][经経]|위도|경도"
)
_THREE_DECIMALS = r"\d{1,3}\.(?!\d00\b)\d{3,}+"
_LONG_INTEGER = r"(?!\d{1,3}0+\b)0?[1-9]\d{5,9}(?!\d)"
"""Round numbers, such as 1.500 and 2500000, are amounts."""
_PLUS_DIGIT = "[2-9CFGHJMPQRVWX]"
_NOTATION = _any_of(
    *(
        pattern
        for first, second in ((_NORTH, _EAST), (_EAST, _NORTH))
        for pattern in (
            rf"{_ANGLE}\W{{0,3}}{first}{_GAP}{_ANGLE}\W{{0,3}}{second}",
            rf"{first}\W{{0,3}}{_ANGLE}{_GAP}{second}\W{{0,3}}{_ANGLE}",
        )
    ),
    rf"(?:{_LABELS})[\"']? ?[:=>][\s\"'(]{{0,3}}[NSEW+-]?\W{{0,2}}\d",
    rf"(?:{_LABELS})(?:_?e\d)?\W{{0,4}}[NSEW]?(?:\d{{1,5}}[.,]\d\d|\d{{1,3}} ?°|\d{{6}})",
    rf"(?:{_LABELS}|\bpos(?:ition)?|\bhome)\W{{1,4}}\d{{1,3}}\.\d+[\s,;/+-]{{1,4}}\d{{1,3}}\.\d",
    # Half of a position, whose other half may be far away.
    rf"(?-i:\b[NSEW]):? ?\d{{1,5}}[.,]\d{{4}}|{_PRECISE_DECIMAL} ?°? ?(?-i:[NSEW])\b",
    rf"\d ?° ?{_SEXAGESIMAL} ?['′’](?: ?{_SEXAGESIMAL}\W{{1,2}})? ?(?-i:[NSEW])\b",
    # Three decimals suffice if nothing but signs lies between the numbers.
    rf"{_START}{_THREE_DECIMALS}(?-i:[\s,;/|:=NSEWXY+-]{{1,5}}){_THREE_DECIMALS}(?!\.\d)",
    rf"{_START}\d{{1,3}}[.,]\d\d ?°[\s,;/+-]{{1,4}}\d{{1,3}}[.,]\d\d ?°",
    r"[+-]\d{2,6}(?:\.\d+[+-]\d{3,7}\.\d|[+-]\d{3,7}(?:[+-]\d+)?/(?!\d))",  # ISO 6709
    r"(?:G[PNLAB]|BD)(?:RMC|GGA|GLL|GNS),",  # NMEA 0183
    # Projected metres, as in UTM, or degrees that are scaled to integers.
    rf"{_START}(?!\d{{6}}\D+\d{{6}}\b){_LONG_INTEGER}(?:\.\d+)?[\s,;/|:=mNSEWXY+-]{{1,8}}{_LONG_INTEGER}",
    r"\b\d\d? ?[C-X] \d{6,7}\D{1,5}\d{7}\b",  # UTM
    r"\b\d\d?(?-i:[C-X] ?[A-Z]{2}) ?\d{3,5} ?\d{3,5}\b",  # MGRS
    r"\b(?-i:[HNOST][A-Z]) ?\d{5} ?\d{5}\b",  # the British national grid
    rf"\b(?=\d*[A-Z]){_PLUS_DIGIT}{{4,8}}\+{_PLUS_DIGIT}{{2,5}}\b",  # a plus code
    r"\b(?-i:[A-R]{2}\d\d[a-x]{2})\b",  # a Maidenhead locator
    r"\bgeo:[+-]?\d|\bgeohash\W{1,3}\w|(?<![:/])///\w+\.\w+\.\w+",
    # A short link hides its numbers.
    r"\bmaps?\.\w+\.[\w.]+/|\w\.[a-z]{2,3}/maps?\b|\b(?:openstreetmap|osm|waze|w3w|what3words|amap|mapy)\.\w+/",
)


def reads_as_position(text: str) -> bool:
    """Whether any part of the text may be a position, also across lines and inside or across markup."""
    text = _STYLING.sub(" ", _normalize(text))
    return any(map(_has_position, {text, _MARKUP.sub("", text)}))


def has_precise_decimals(text: str) -> bool:
    """The one test of `reads_as_position` that random bytes don't pass by chance."""
    return _has_pair(re.compile(_PRECISE_DECIMAL), text)


def _normalize(text: str) -> str:
    """Resolve escapes, and reduce the variants of digits, signs and spaces to one each."""
    text = html.unescape(unquote(text)).replace("º", "°").replace("˚", "°").replace("−", "-")
    text = unicodedata.normalize("NFKC", text)
    text = re.sub(r"[\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufeff]", "", text)  # invisible characters
    return re.sub(r"(?:\s|\\[Nnh])+", " ", text)


def _has_position(text: str) -> bool:
    # A time may be the minutes and seconds of an angle, so notations keep those.
    measured = _ORDINARY.sub(lambda match: match[0] if ":" in match[0] else "#x#", text)
    return bool(_NOTATION.search(measured)) or _has_pair(_PRECISE, _ORDINARY.sub("#", text))


def _has_pair(number: re.Pattern[str], text: str) -> bool:
    """Whether two different numbers of this kind may belong together."""
    found = [match for match in number.finditer(text) if not _is_constant(match[0])]
    if len({match[0] for match in found if _RECEIVER_DECIMALS.search(match[0])}) > 1:
        return True
    return any(
        first[0] != second[0] and second.start() - first.end() <= _MAX_DISTANCE
        for first, second in pairwise(found)
    )


def _is_constant(number: str) -> bool:
    """With only four decimals, it is as likely to be a place."""
    return len(number) > len("3.1415") and any(digits.startswith(number) for digits in _CONSTANTS)
