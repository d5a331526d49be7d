"""Frame numbers in file names, as EbSynth's users write them: `00012.png`, `shot3_0012_v2.png`."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from scenivid.keyframes.frame import time_in_name


@dataclass(frozen=True)
class FrameNumber:
    """The number in a file name."""

    value: int
    padded: bool
    """Whether it has leading zeros. Other numbers often count versions or files rather than frames."""


def parse_frame_number(name: str) -> FrameNumber | None:
    """The most likely frame number: one with leading zeros, then the longest, then the last."""
    found = [] if time_in_name(name) is not None else re.findall(r"[0-9]+", Path(name).stem)
    if not found:
        return None
    padded, _, _, digits = max((one[0] == "0", len(one), place, one) for place, one in enumerate(found))
    return FrameNumber(int(digits), padded)


def sequence_numbers(names: Sequence[str]) -> dict[int, int]:
    """For each number in the names of an image sequence, the frame's index; empty unless each has its own."""
    found = [re.findall(r"[0-9]+", Path(name).stem) for name in names]
    numbers = {int(digits[-1]): index for index, digits in enumerate(found) if digits}
    return numbers if len(numbers) == len(names) else {}
