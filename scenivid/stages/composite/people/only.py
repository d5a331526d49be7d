"""The layer of `--only people|background`."""

from __future__ import annotations

from typing import Any

import numpy as np

from scenivid.stages.composite.people.geometry import View, chained, inverted, ramps, warped
from scenivid.stages.composite.people.parsing import Parser, Parts, parse
from scenivid.stages.composite.scene import Scene


class Only:
    """Restores the source outside the people, or inside them."""

    def __init__(self, parser: Parser, stylized: str) -> None:
        """`stylized` is 'people' or 'background'."""
        self._parser, self._stylized = parser, stylized
        self._parts: Parts | None = None
        self._frames = 0

    def __call__(self, scene: Scene, /) -> None:
        if scene.cut:
            self._parts, self._frames = None, 0
        update = parse(self._parser, scene.displayed, scene.best_motion, self._parts, self._frames)
        self._parts, self._frames = update.parts if update else None, self._frames + 1
        if self._parts is None:
            result = "nothing was stylized" if self._stylized == "people" else "everything was stylized"
            scene.skipped("only", f"No person was found for --only {self._stylized}, so {result}.")
            if self._stylized == "people":
                scene.result.mix(scene.source, 1.0)
            return
        scene.applied("only")
        pixels = View.over((0, 0, *scene.displayed.size[::-1]), scene.result.size)
        to_grid = chained(inverted(self._parts.current_grid.matrix), pixels.matrix)
        matte = self._parts.current(ramps(self._parts.person, 0.3, 0.7) * self._parts.opacity)
        matte = warped(matte, to_grid, pixels.size)
        scene.result.mix(scene.source, np.subtract(1, matte) if self._stylized == "people" else matte)

    def state(self) -> object:
        return self._parts, self._frames

    def restore(self, state: Any, /) -> None:
        self._parts, self._frames = state
