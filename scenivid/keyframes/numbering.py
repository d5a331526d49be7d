"""Reads frame numbers from the names of keyframes."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

from scenivid.keyframes.files import read_keyframe
from scenivid.keyframes.frame import time_in_name
from scenivid.keyframes.outlines import EdgeOrientations
from scenivid.keyframes.search import MIN_LAYER_CORRELATION, FrameSearch

_MAX_VOTERS = 8
"""Images that are examined to decide whether frame numbers count from 0 or from 1."""
_NO_FRAME = re.compile(
    r"""
    generated[ _-]image.*                                       # an editor's name, with its identifier
    | [0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}                 # a UUID
    | (?<!\d) (
        20\d\d [-_.年]? [01]\d [-_.月]? [0-3]\d                  # 2026-12-30, 20261230
        | \d\d? [-_.] \d\d? [-_.] 20\d\d                        # 30.12.2026
        | \d\d? [.,]? [ ] (\D{3,14}[ ])? 20\d\d                 # Dec 30, 2026; 30. Dez. 2026
      ) (\D{0,7} \d\d? ([-_.:]\d\d){1,2} | \D? \d{6,9})? (?!\d) # and its time
    | \(\d+\)                                                   # a browser's count of copies
    | (?<![a-z\d]) (?![a-z\d]*00) [a-z]* \d+ [a-z] [a-z\d]+     # letters mixed with digits, such as 8f3k2
    """,
    re.VERBOSE | re.IGNORECASE,
)
"""The parts of a name whose digits are no frame number."""


@dataclass(frozen=True)
class FrameNumber:
    """A frame number in a file name, as in EbSynth projects: `00012.png`, `shot3_0012_v2.png`."""

    value: int
    padded: bool
    """Whether it has leading zeros. Other numbers often count versions or files rather than frames."""

    def find_time(self, search: FrameSearch, base: int) -> Fraction | None:
        """Return the frame's time, given the `numbering_base`; None if there is no such frame."""
        indices = _sequence_indices(search.scan.info.names)
        index = indices.get(self.value, -1) if indices else self.value - base
        if index in search.scan.numbers or (search.is_trimmed and self.padded and index >= 0):
            return search.scan.time_of(index)
        return None


def parse_frame_number(name: str) -> FrameNumber | None:
    """Find a file name's frame number. Precedence: a zero-padded number, the longest, the last."""
    runs = re.findall(r"[0-9]+", _NO_FRAME.sub(" ", Path(name).stem))
    if not runs or time_in_name(name) is not None:
        return None
    digits = max(reversed(runs), key=lambda run: (run[0] == "0", len(run)))
    return FrameNumber(int(digits), digits[0] == "0")


def numbering_base(paths: Sequence[Path], search: FrameSearch) -> int:
    """Decide whether the numbers in the images' names count from 0 or 1. The default is 1, as in FFmpeg."""
    scan = search.scan
    numbers = {path: number.value for path in paths if (number := parse_frame_number(path.name))}
    if 0 in numbers.values():
        return 0
    names_last_frame = search.settings.duration is None and scan.numbers.stop in numbers.values()
    if _sequence_indices(scan.info.names) or names_last_frame:
        return 1
    votes = 0.0
    for path, value in list(numbers.items())[:_MAX_VOTERS]:
        if value - 1 in scan.numbers and value in scan.numbers:
            frames = search.read_between(scan.time_of(value - 1), scan.time_of(value))
            earlier, *_, later = 2 * [frame.image for frame in frames]
            painting = EdgeOrientations(read_keyframe(path), earlier)
            if painting.correlation(candidate := EdgeOrientations(later)) > MIN_LAYER_CORRELATION / 2:
                votes += painting.advantage(candidate, EdgeOrientations(earlier))
    return 0 if votes > 0 else 1


def _sequence_indices(names: Sequence[str]) -> dict[int, int]:
    """Map the numbers in an image sequence's names to frame indices; empty unless each name has its own."""
    runs = [re.findall(r"[0-9]+", Path(name).stem) for name in names]
    indices = {int(digits[-1]): index for index, digits in enumerate(runs) if digits}
    return indices if len(indices) == len(names) else {}
