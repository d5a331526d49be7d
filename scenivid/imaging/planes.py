"""A frame as float planes, the way a video stores it: luma at full size, chroma at half, or at full too.

All operations on planes are linear, so the colour matrix they came from (BT.601, BT.709, BT.2020) doesn't
matter, as long as source and stylised frames share it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import InputError

cv: Any = cv2
"""OpenCV without its type stubs, which reject many valid arguments."""
Plane = NDArray[np.float32]
Grey = NDArray[np.uint8]
State = Mapping[str, NDArray[np.generic]]
"""State of a stage between frames, as named arrays: enough to continue exactly."""
_NAMES = "luma", "chroma", "line"


@dataclass(frozen=True, eq=False)
class Planes:
    """One frame as contiguous float32 planes."""

    luma: Plane
    """Brightness from 0 to 1, [H, W]."""
    chroma: Plane
    """Cb and Cr, −0.5..0.5: means of 2×2 pixels, [2, ⌈H/2⌉, ⌈W/2⌉], or of each pixel, [2, H, W]."""
    line: Plane | None = None
    """The strength of outlines, 0..1, [H, W], if the style draws any."""

    @property
    def arrays(self) -> list[Plane]:
        """All arrays of the frame."""
        return [self.luma, self.chroma] + ([] if self.line is None else [self.line])

    def to_fields(self) -> tuple[Plane, ...]:
        """The same with an axis of channels each, as `imaging.fields` takes them."""
        return tuple(one if one.ndim == 3 else one[None] for one in self.arrays)

    @classmethod
    def from_fields(cls, fields: Sequence[Any]) -> Planes:
        """The inverse of `to_fields`."""
        luma, chroma, *line = fields
        return cls(luma[0], chroma, *(one[0] for one in line))

    def __post_init__(self) -> None:
        height, width = self.luma.shape
        half = (2, *half_size(height, width))
        if self.chroma.shape not in (half, (2, height, width)):
            raise ValueError(f"chroma of {height}×{width} luma must be {half}, got {self.chroma.shape}")
        if self.line is not None and self.line.shape != self.luma.shape:
            raise ValueError(f"line is {self.line.shape}, luma {self.luma.shape}")


def half_size(height: int, width: int) -> tuple[int, int]:
    """Size of the chroma of `height` × `width` pixels; odd sides round up."""
    return -(-height // 2), -(-width // 2)


def check_finite(frame: Planes) -> None:
    """Refuse frames with NaN or infinity. Cheap: a sum of each plane, less than 0.1 ms at 960×540.

    Raises:
        InputError: NaN or infinity; such a frame must not enter the history.
    """
    for name, plane in (("luma", frame.luma), ("chroma", frame.chroma), ("line", frame.line)):
        if plane is not None and not is_finite(plane):
            raise InputError(f"the {name} contains NaN or infinite values")


def is_finite(values: Plane) -> bool:
    """Whether an array is free of NaN and infinity; contiguous, values of a magnitude near 1."""
    # not `sum`, which adds pairwise and takes twice the time
    return bool(np.isfinite(np.einsum("i->", values.reshape(-1))))


def copy_state(state: State) -> State:
    """Copy a state, so that the stage can keep modifying its arrays."""
    return {name: np.array(array) for name, array in state.items()}


def planes_to_state(planes: Planes, prefix: str = "") -> dict[str, Plane]:
    """Name the planes, so that they can be saved in a `State`."""
    return {prefix + name: plane for name, plane in zip(_NAMES, planes.arrays, strict=False)}


def planes_from_state(state: State, prefix: str = "") -> Planes | None:
    """A copy of the planes that `planes_to_state` put into a state; None if there are none."""
    found = [np.array(state[prefix + name], np.float32) for name in _NAMES if prefix + name in state]
    return Planes(*found) if found else None
