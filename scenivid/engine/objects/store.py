"""The cached mattes and samples of one selection."""

from __future__ import annotations

import io
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import cv2
import numpy as np

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.imaging.planes import Grey, cv
from scenivid.machine.compiled_cache import matte_cache
from scenivid.objects.grid import Leg
from scenivid.objects.sampling import Sample

Mattes = Sequence[Grey | None]
"""Opacities in 0..255; None where the thing is absent."""


@dataclass(frozen=True)
class MatteStore:
    """An entry is a list of mattes. It is named by the `repr` of a place, which is all that determines it."""

    source: SourceAnalysis
    key: str
    """It identifies the selection."""

    def save(self, place: object, mattes: Mattes) -> None:
        arrays: dict[str, Any] = {
            str(number): cv.imencode(".png", one)[1] for number, one in enumerate(mattes) if one is not None
        }
        with io.BytesIO() as file:
            np.savez(file, count=len(mattes), **arrays)
            matte_cache().write(self.source.name_entry(self.key, place), file.getvalue())

    def load(self, place: object) -> Mattes | None:
        if (content := self._read(place)) is None:
            return None
        with np.load(io.BytesIO(content)) as arrays:
            files = [arrays.get(str(number)) for number in range(arrays["count"])]
        return [None if one is None else cv.imdecode(one, cv2.IMREAD_GRAYSCALE) for one in files]

    def list_found(self, place: object) -> list[int] | None:
        """The numbers of an entry's mattes that show the thing. None of them is decompressed."""
        if (content := self._read(place)) is None:
            return None
        with np.load(io.BytesIO(content)) as arrays:
            return [int(key) for key in arrays.files if key.isdigit()]

    def save_sample(self, leg: Leg, sample: Sample) -> None:
        self.save((leg, sample.frame), [sample.matte, sample.rival])

    def load_sample(self, leg: Leg, frame: int) -> Sample | None:
        planes = self.load((leg, frame))
        return None if planes is None else Sample(frame, *planes)

    def _read(self, place: object) -> bytes | None:
        return matte_cache().read(self.source.name_entry(self.key, place))
