"""Converts PyAV's rational numbers, which from version 19 on have a type of their own."""

from __future__ import annotations

from fractions import Fraction
from typing import Protocol


class Rational(Protocol):
    """An int, a `Fraction` or an `AVRational`."""

    @property
    def numerator(self) -> int: ...

    @property
    def denominator(self) -> int: ...


def to_fraction(value: Rational) -> Fraction:
    """The same number with exact arithmetic; that of an `AVRational` is limited to 32 bits."""
    return Fraction(value.numerator, value.denominator)
