"""Spans: the least and the greatest value that each quantized convolution sees, for int8."""

from __future__ import annotations

from collections.abc import Iterable

from scenivid.errors import ConfigError

Spans = tuple[tuple[float, float], ...]


def checked(spans: Iterable[tuple[float, float]], convolutions: int, network: str) -> Spans:
    """Spans as a card holds them; none are right, too.

    Args:
        convolutions: how many are quantized.

    Raises:
        ConfigError: there are too few or too many, or one has no width.
    """
    found = tuple((float(low), float(high)) for low, high in spans)
    if found and (len(found) != convolutions or not all(low < high for low, high in found)):
        raise ConfigError(
            f"{network}: spans takes the least and greatest value of each of {convolutions} convolutions"
        )
    return found
