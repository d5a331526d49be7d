"""The layer of `--only`."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.masks.spill import remove_spill
from scenivid.effects.outcomes import Outcomes
from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size
from scenivid.perception.matte import Matte

_MASK_SIDE = 960
"""Long side in pixels up to which the matte's border is refined."""
_EDGE = (0.2, 0.8)
"""The values of the matte between which the mask fades."""
_NOTHING_FOUND = {
    "people": "No person was found for --only people, so nothing was stylized.",
    "subjects": "No person was found for --only subjects, nor an animal or object, so nothing was stylized.",
    "background": "No person was found for --only background, so everything was stylized.",
}


@dataclass(frozen=True)
class Only:
    """Restores the source outside one part of `Scene.matte`."""

    stylized: str
    """'people', 'subjects', or 'background', which is all but the people."""

    def __call__(self, scene: Scene, /) -> None:
        assert scene.matte is not None
        outside = 1 - self.find_stylized(scene.matte, scene.reduced, scene.outcomes)
        if scene.result.alpha is not None:
            remove_spill(scene.result, outside)
        scene.result.mix(scene.source, outside)

    def find_stylized(
        self, matte: Matte, source: Canvas, outcomes: Outcomes, added: Plane | None = None
    ) -> Plane:
        """1 on the part, and on what is `added` to it, which is a result of `refine_mask`."""
        mask = refine_mask(matte.subjects if self.stylized == "subjects" else matte.people, source)
        is_found = mask.max() > 0.5
        if self.stylized == "background":
            mask = 1 - mask
        elif added is not None:
            is_found = True
        outcomes.record("only", None if is_found else (0, _NOTHING_FOUND[self.stylized]))
        return mask if added is None else np.maximum(mask, added)


def refine_mask(coarse: Plane, source: Canvas) -> Plane:
    """Upscale a plane of a `Matte`, with a crisp border along the source's edges."""
    size = working_size(*source.size, _MASK_SIDE)
    image = np.ascontiguousarray(np.moveaxis(source.read(size=size), 2, 0))
    step = max(size[0] // len(coarse), 1)
    return np.asarray(smoothstep(joint_bilateral(resize(coarse, size)[None], image, image, step)[0], *_EDGE))
