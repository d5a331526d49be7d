"""Reads frame numbers that have a sign or a decimal fraction: `shot.-003.png`, `frame_0.25.png`."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from fractions import Fraction
from itertools import pairwise, takewhile
from statistics import median_low

_NUMBER = re.compile(r"-?[0-9]+(?:\.[0-9]+)?")
_NUMERIC_RUN = re.compile(r"[-.0-9]*[0-9]")
_SIGN = re.compile(r"(?:^|[-_.= (])-$")
"""A hyphen that all names have is a sign only if something else already separates the number."""
_DIGITS = "0123456789"
_MAX_JITTER = 0.25
"""Fraction of the usual step by which a regular one may differ, since times are rounded."""
_MIN_REGULAR = 0.7
"""Share of the steps that must be regular. The others follow lost frames."""


@dataclass(frozen=True)
class SignedNumbers:
    """The values of the one number in which some names differ."""

    values: Mapping[str, Fraction]
    """By file name, in rising order."""
    is_likely: bool
    """Whether the names suggest this reading. Otherwise, the hyphen or the dot probably only separates."""


def read_signed_numbers(names: Sequence[str]) -> SignedNumbers | None:
    """Return None unless the names differ in just one number, which has a sign or a fraction in some."""
    numbers = _extract_numbers([name.rpartition(".")[0].lower() for name in names])
    if not all(map(_NUMBER.fullmatch, numbers)) or all(map(str.isdecimal, numbers)):
        return None
    values = [Fraction(number) for number in numbers]
    has_negative_zero = any(number[0] == "-" and not Fraction(number) for number in numbers)
    if len({*values}) < max(2, len(values)) or has_negative_zero:
        return None
    rising = dict(sorted(zip(names, values, strict=True), key=lambda item: item[1]))
    regularity = _measure_regularity([after - before for before, after in pairwise(sorted(values))])
    return SignedNumbers(rising, _suggests_sign(values) and _suggests_fraction(numbers, regularity))


def mask_numbers(name: str) -> str:
    """The name without its suffix, its numbers, and their hyphens and dots."""
    return _NUMERIC_RUN.sub("/", name.rpartition(".")[0].lower())


def common_prefix(names: Sequence[str]) -> str:
    """The text with which all names begin."""
    columns = takewhile(lambda letters: len(set(letters)) == 1, zip(*names, strict=False))
    return "".join(letters[0] for letters in columns)


def _extract_numbers(stems: list[str]) -> list[str]:
    """Remove the text that all names have before and after the number in which they differ."""
    prefix = common_prefix(stems).rstrip(_DIGITS)
    if not any(stem.startswith("-", len(prefix)) for stem in stems):
        prefix = re.sub(r"[0-9]+\.$", "", prefix)  # a whole part that never changes
        prefix = prefix[:-1] if _SIGN.search(prefix) else prefix
    rests = [stem[len(prefix) :] for stem in stems]
    suffix = common_prefix([rest[::-1] for rest in rests]).rstrip(_DIGITS)
    return [rest[: len(rest) - len(suffix)] for rest in rests]


def _suggests_sign(values: Sequence[Fraction]) -> bool:
    """Two sequences, `a-1, a-2` and `a1, a2`, leave a gap at zero, unlike one that passes it."""
    pairs = list(pairwise(sorted(values)))
    at_zero = [after - before for before, after in pairs if before < 0 <= after]
    others = [after - before for before, after in pairs if not before < 0 <= after]
    return not (at_zero and others) or at_zero[0] <= (1 + _MAX_JITTER) * max(others)


def _suggests_fraction(numbers: Sequence[str], regularity: float) -> bool:
    """Whether any dots are decimal points, and don't separate a camera or a scene from its frame number."""
    parts = [number.partition(".") for number in numbers]
    fractions = [fraction for _, _, fraction in parts]
    shortest, longest = min(map(len, fractions)), max(map(len, fractions))
    if not longest:
        return True
    if shortest == longest:
        return regularity == 1 and len(numbers) > 2
    if not shortest:
        return regularity >= _MIN_REGULAR
    if any(fraction.endswith("0") for fraction in fractions if len(fraction) > shortest):
        return False
    if any(fraction.startswith("0") for fraction in fractions if len(fraction) > shortest):
        return True  # a frame number is never padded beyond the shortest
    counters = sorted((whole, int(fraction)) for whole, _, fraction in parts)
    steps = [Fraction(after[1] - before[1]) for before, after in pairwise(counters) if before[0] == after[0]]
    return regularity > _measure_regularity(steps)


def _measure_regularity(steps: Sequence[Fraction]) -> float:
    """The share of the steps that are about as long as the usual one."""
    if not steps:
        return 0.0
    usual = median_low(steps)
    return sum(abs(step - usual) <= _MAX_JITTER * usual for step in steps) / len(steps)
