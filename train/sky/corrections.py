"""Where the models' labels are overruled, and which images are held out."""

from __future__ import annotations

import fnmatch
import re
import tomllib
import zlib
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

TRAINING_CORRECTIONS = Path(__file__).with_suffix(".toml")
EVERYDAY = "everyday-"
"""Prefix of the names of the everyday photographs."""


@dataclass(frozen=True)
class Corrections:
    """The content of a corrections file. Entries are image names without suffix, or patterns of them."""

    unusable: list[str]
    """Images whose label is wrong or ambiguous, and drawings."""
    no_sky: list[str]
    """Images without any sky, whatever the models say."""
    with_sky: list[str]
    """Exceptions to the patterns in `no_sky`."""
    ground_below: dict[str, float]
    """Fraction of the height below which there is no sky; removes water and reflections from a label."""
    sky_above: dict[str, float]
    """Fraction of the height above which everything is sky; restores clouds that the segmenter misses."""
    walls: list[str] = field(default_factory=list)
    """Portraits before a light wall, which `sky.prepare` would otherwise leave out as ambiguous."""
    maybe_water: list[str] = field(default_factory=list)
    """Images with surf, wet sand or distant water. Their ground may be either class."""
    probed: list[str] = field(default_factory=list)
    """Images whose label was model-judged to be right, whichever other list names them."""
    water: list[str] = field(default_factory=list)
    """Images with open water."""

    @classmethod
    def read(cls, path: Path = TRAINING_CORRECTIONS) -> Corrections:
        """Parse a corrections file, by default that of the training data."""
        return cls(**tomllib.loads(path.read_text("utf-8")))

    def is_unusable(self, name: str) -> bool:
        """Whether an image is left out of training and evaluation."""
        return _listed(name, self.unusable) and name not in self.probed

    def has_no_sky(self, name: str) -> bool:
        """Whether an image's label is empty."""
        return _listed(name, self.no_sky) and not _listed(name, self.with_sky) and name not in self.probed

    def may_have_water(self, name: str) -> bool:
        """Whether the models may label water in an image."""
        return name.startswith(EVERYDAY) or name in self.water or name in self.maybe_water


def is_held_out(name: str) -> bool:
    """Whether an image or cutout belongs to the validation split.

    All images of one subject or panorama fall on the same side. The split takes a third of the portraits and
    things, which measure false sky, a fifth of the everyday photographs, and a tenth of the rest.
    """
    if name.startswith(EVERYDAY):
        return zlib.crc32(name.encode()) % 5 == 0
    if name.startswith(("things-", "pmndrs-", "blender-")):
        name = re.sub(r"-\d+$", "", name)
    return zlib.crc32(name.encode()) % (3 if name.startswith(("things-", "portraits-")) else 10) == 0


def _listed(name: str, patterns: Iterable[str]) -> bool:
    return any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)
