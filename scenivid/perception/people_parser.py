"""The built-in people parser. weights/people_parser.md is its model card."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from scenivid.perception.segmenter import Segmenter

WEIGHTS = Path(__file__).parents[1] / "weights" / "people_parser.safetensors"
BACKGROUND, SKIN, HAIR, FACIAL_HAIR, CLOTHES, HAT, GLASSES = range(7)
"""The classes, in the order of the output's channels. Glasses include all that is seen through the lenses."""


@cache
def people_parser() -> Segmenter:
    """The parser, loaded once for all runs of a process."""
    return Segmenter(WEIGHTS, "Finding people")
