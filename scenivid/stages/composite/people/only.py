"""The layer of `--only people|background`."""

from __future__ import annotations

from typing import Any

import cv2
import numpy as np

from scenivid.perception.people import BODY_SIDE, MESH_SIDE, PeopleModels
from scenivid.stages.composite.people.geometry import Array, ramps
from scenivid.stages.composite.people.landmarks import detect, search_tiles, tiles_due
from scenivid.stages.composite.people.matte import Matte, next_matte
from scenivid.stages.composite.scene import Scene
from scenivid.stages.plane_tools import resized

_PATIENCE = 150
"""Frames for which figures are followed after the last sight of a face or a body."""
_BODY_INTERVAL = 6
"""Frames between two searches for bodies."""


class Only:
    """Restores the source outside the people, or inside them."""

    def __init__(self, models: PeopleModels, stylized: str) -> None:
        """`stylized` is 'people' or 'background'."""
        self._models, self._stylized = models, stylized
        self._matte: Matte | None = None
        self._frames = self._unseen = 0

    def __call__(self, scene: Scene, /) -> None:
        if scene.cut:
            self._matte, self._frames = None, 0
        heads = self._heads(scene)
        self._frames += 1
        self._unseen = 0 if len(heads) else self._unseen + 1
        self._matte = next_matte(
            self._models, scene, self._matte if self._unseen < _PATIENCE else None, heads
        )
        if self._matte is None:
            scene.note(
                f"--only {self._stylized}: some frames show no person, so all of each counts as background"
            )
            if self._stylized == "people":
                scene.result.mix(scene.source, 1.0)
            return
        edge = (0.7, 0.3) if self._stylized == "people" else (0.3, 0.7)
        scene.result.mix(scene.source, ramps(resized(self._matte.values, scene.result.size), *edge))

    def state(self) -> object:
        return self._matte, self._frames, self._unseen

    def restore(self, state: Any, /) -> None:
        self._matte, self._frames, self._unseen = state

    def _heads(self, scene: Scene) -> Array:
        """Heads as `next_matte` takes them, from this frame's share of the search."""
        faces = detect(self._models, scene.source, tiles_due(scene.source.size, self._frames))
        heads = [
            (*view.to_frame(np.array([0.5, 0.5])), view.scale * MESH_SIDE / 3.6)
            for view, score in faces
            if score > 0.65
        ]
        if self._frames % _BODY_INTERVAL == 0:
            tiles = search_tiles(scene.source.size, BODY_SIDE, 2)
            for tile in tiles if self._frames == 0 else [tiles[self._frames // _BODY_INTERVAL % len(tiles)]]:
                for body in self._models.bodies(tile.read(scene.source, cv2.BORDER_CONSTANT)):
                    heads.append((*tile.to_frame(body[:2]), body[4] * tile.scale * BODY_SIDE / 13))
        return np.array(heads).reshape(-1, 3)
