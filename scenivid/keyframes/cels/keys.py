"""The keyframes of a shot, which are loaded and cut into layers when they are needed."""

from __future__ import annotations

import zlib
from collections.abc import Callable, Iterable, Sequence
from functools import cache, cached_property, lru_cache
from typing import TypeVar

import numpy as np

from scenivid.keyframe_rendering.cels.mesh import MeshCel
from scenivid.keyframes.cels.captions import cover_captions
from scenivid.keyframes.cels.cutout import Cutout, cut_figures, cut_out
from scenivid.keyframes.cels.figures import Figure, find_figures
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.inpainting import fill_smoothly
from scenivid.keyframes.cels.masks import grow
from scenivid.keyframes.cels.remnants import CutKeyframe
from scenivid.keyframes.cels.sightings import Sighting, sight_figures
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.outlines import correlate_outlines
from scenivid.keyframes.synthesis import ExamplePair

_Masks = TypeVar("_Masks", Cutout, Sighting)
NEARBY = 4
"""Keyframes on each side of an interval whose figures may be used in it. This bounds the memory."""
_FIGURE_MARGIN_PX = 16
_MIN_TEXTURE = 0.15
"""The share of a frame that textured background must cover, for its outlines to say anything."""
_SAME_SCENE = 0.1
"""Correlation of the backgrounds' outlines from which a painting shows the filmed place."""


class Keys:
    """The keyframes of a shot, numbered from 0 in order of time."""

    def __init__(
        self,
        footage: Footage,
        frames: Sequence[int],
        load: Callable[[int], ExamplePair],
        save_cel: Callable[[int, MeshCel], None],
    ) -> None:
        """`save_cel` receives each cel once, with its number."""
        self.frames = list(frames)
        """The frame of each keyframe."""
        self.example = lru_cache(4)(lambda keyframe: self._erase_captions(load(keyframe), keyframe))
        """Return a keyframe with its source frame."""
        self.cutout = lru_cache(3)(self._cut_out)
        """Return the masks of a keyframe's figures."""
        self.figures = lru_cache(2 * NEARBY + 2)(self._find_figures)
        """Return a keyframe's figures."""
        self._footage = footage
        self._checksum = cache(lambda keyframe: zlib.crc32(self.example(keyframe).painting.tobytes()))
        self._save_cel = save_cel
        self._saved: set[int] = set()

    def nearest(self, number: int) -> int:
        """Return the keyframe that is nearest to a frame."""
        return int(np.abs(np.subtract(self.frames, number)).argmin())

    @cached_property
    def replaces_scene(self) -> bool:
        """Whether the painted background is another place, so that the filmed one must not show."""
        footage, cutout = self._footage, self.cutout(0)
        scene = ~grow(cutout.painted | cutout.filmed | footage.bars, _FIGURE_MARGIN_PX)
        if (footage.confidence(self.frames[0]) * scene).mean() < _MIN_TEXTURE:
            return False
        return (
            correlate_outlines(footage.image(self.frames[0]), self.example(0).painting, scene) < _SAME_SCENE
        )

    def _identify(self, keyframes: Iterable[int]) -> list[tuple[int, int]]:
        """Return what a cached step that reads these keyframes depends on."""
        return [(self.frames[keyframe], self._checksum(keyframe)) for keyframe in keyframes]

    def _erase_captions(self, example: ExamplePair, keyframe: int) -> ExamplePair:
        if not (captions := self._footage.captions(self.frames[keyframe])):
            return example
        hole = cover_captions(captions, self._footage.size)
        return ExamplePair(
            fill_smoothly(example.source, hole), fill_smoothly(example.painting, hole), example.valid
        )

    def _cached(self, kind: type[_Masks], keyframes: Sequence[int], compute: Callable[[], _Masks]) -> _Masks:
        key = kind.__name__, self._identify(keyframes)
        return kind(*self._footage.cache.get(key, lambda: list(vars(compute()).values())))

    def _cut_alone(self, keyframe: int) -> CutKeyframe:
        """The cut that doesn't depend on other keyframes."""
        footage, number, example = self._footage, self.frames[keyframe], self.example(keyframe)
        sighting = self._cached(Sighting, [keyframe], lambda: sight_figures(footage, number, example))
        small = resize_image(example.painting, footage.size)
        (figures,) = footage.cache.get(
            ("cut", self._identify([keyframe])), lambda: [cut_figures(small, sighting)]
        )
        return CutKeyframe(number, small, figures, sighting)

    def _cut_out(self, keyframe: int) -> Cutout:
        used = [one for one in (keyframe, keyframe - 1, keyframe + 1) if 0 <= one < len(self.frames)]
        return self._cached(Cutout, used, lambda: cut_out(self._footage, *map(self._cut_alone, used)))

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
