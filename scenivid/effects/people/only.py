"""The layer of `--only people|background`."""

from __future__ import annotations

from typing import Any

import numpy as np

from scenivid.effects.people.geometry import View, compose, invert, warp_affine
from scenivid.effects.people.parsing import Parser, Parts, parse
from scenivid.effects.scene import Scene
from scenivid.imaging.filters import ramps

_EDGE = 0.3, 0.7  # the probabilities of a person between which the matte fades


class Only:
    """Restores the source outside the people, or inside them."""

    def __init__(self, parser: Parser, stylized: str) -> None:
        """`stylized` is 'people' or 'background'."""
        self._parser, self._stylized = parser, stylized
        self._parts: Parts | None = None
        self._frames = 0

    def __call__(self, scene: Scene, /) -> None:
        if (parts := self._find(scene)) is None:
            result = "nothing was stylized" if self._stylized == "people" else "everything was stylized"
            scene.skipped("only", f"No person was found for --only {self._stylized}, so {result}.")
            if self._stylized == "people":
                scene.result.mix(scene.source, 1.0)
            return
        scene.applied("only")
        pixels = View.over((0, 0, *scene.displayed.size[::-1]), scene.result.size)
        to_grid = compose(invert(parts.current_grid.matrix), pixels.matrix)
        matte = parts.current(ramps(parts.person, *_EDGE) * parts.opacity)
        matte = warp_affine(matte, to_grid, pixels.size)
        scene.result.mix(scene.source, np.subtract(1, matte) if self._stylized == "people" else matte)

    def state(self) -> object:
        return self._parts, self._frames

    def restore(self, state: Any, /) -> None:
        self._parts, self._frames = state

    def _find(self, scene: Scene) -> Parts | None:
        with scene.turn.in_order("only"):
            if scene.cut:
                self._parts, self._frames = None, 0
            self._parts = parse(self._parser, scene.displayed, scene.motion, self._parts, self._frames)
            self._frames += 1
            return self._parts
