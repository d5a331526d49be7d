"""The layer that grades a whole frame, for styles whose model can't do it: skies and faces come after it."""

from __future__ import annotations

from collections.abc import Callable

from scenivid.effects.scene import Scene
from scenivid.imaging import colour
from scenivid.styles.colour_lut import Array, apply_to_planes, bake_lut, pack_lut


class Grading:
    """Applies a colour grade as a 3D LUT."""

    def __init__(self, grade: Callable[[Array], Array]) -> None:
        self._table = pack_lut(bake_lut(grade))

    def __call__(self, scene: Scene) -> None:
        canvas = scene.result
        planes = colour.to_rgb(canvas.luma, canvas.chroma, canvas.matrix)
        apply_to_planes(self._table, planes)
        canvas.luma[:], canvas.chroma[:] = colour.to_planes(planes, canvas.matrix, canvas.step == 1)
