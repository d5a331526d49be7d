"""The keyframes of a shot, which are loaded and cut into layers when they are needed."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import lru_cache
from pathlib import Path
from typing import TypeVar

import numpy as np

from scenivid.keyframes.cels.cutout import Cutout, cut_out
from scenivid.keyframes.cels.figures import Figure, find_figures
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.sightings import Sighting, complete, sight_figures
from scenivid.keyframes.rendering.cels.mesh import Cel
from scenivid.keyframes.synthesis import ExamplePair

_Masks = TypeVar("_Masks", Cutout, Sighting)
NEARBY = 4
"""Keyframes on each side of an interval whose figures may be used in it. This bounds the memory."""


class Keys:
    """The keyframes of a shot, numbered from 0 in order of time."""

    def __init__(
        self,
        footage: Footage,
        frames: Sequence[int],
        load: Callable[[int], ExamplePair],
        folder: Path,
        save_cel: Callable[[int, Cel], None],
    ) -> None:
        """`folder` holds their masks, and `save_cel` receives each cel once, with its number."""
        self.frames = list(frames)
        """The frame of each keyframe."""
        self.example = lru_cache(2)(load)
        """Return a keyframe with its source frame."""
        self.cutout = lru_cache(2)(lambda keyframe: self._stored(Cutout, keyframe, self._cut_out))
        """Return the masks of a keyframe's figures."""
        self.figures = lru_cache(2 * NEARBY + 2)(self._find_figures)
        """Return a keyframe's figures."""
        self._footage = footage
        self._folder = folder
        self._save_cel = save_cel
        self._saved: set[int] = set()

    def nearest(self, number: int) -> int:
        """Return the keyframe that is nearest to a frame."""
        return int(np.abs(np.subtract(self.frames, number)).argmin())

    def _stored(self, kind: type[_Masks], keyframe: int, compute: Callable[[int], _Masks]) -> _Masks:
        """Compute a keyframe's masks once, and keep them on disk."""
        file = self._folder / f"{kind.__name__}-{keyframe}.npz"
        if not file.is_file():
            np.savez(file, **vars(compute(keyframe)))
        with np.load(file) as arrays:
            return kind(**arrays)

    def _sight(self, keyframe: int) -> Sighting:
        return sight_figures(self._footage, self.frames[keyframe], self.example(keyframe).painting)

    def _cut_out(self, keyframe: int) -> Cutout:
        number, sighting = self.frames[keyframe], self._stored(Sighting, keyframe, self._sight)
        for other in (keyframe - 1, keyframe + 1):
            if 0 <= other < len(self.frames):
                seen = self._stored(Sighting, other, self._sight)
                sighting = complete(self._footage, sighting, number, seen, self.frames[other])
        return cut_out(self._footage, number, self.example(keyframe).painting, sighting)

    def _find_figures(self, keyframe: int) -> list[Figure]:
        painting = self.example(keyframe).painting
        figures = []
        for figure, cel in find_figures(
            self._footage, self.frames[keyframe], keyframe, painting, self.cutout(keyframe)
        ):
            figures.append(figure)
            if figure.number not in self._saved:
                self._saved.add(figure.number)
                self._save_cel(figure.number, cel)
        return figures
