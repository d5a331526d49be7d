"""The layer of `--only`."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.effects.masks.spill import remove_spill
from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize
from scenivid.motion.consistency import working_size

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
        coarse = scene.matte.subjects if self.stylized == "subjects" else scene.matte.people
        mask = refine_mask(coarse, scene.reduced)
        if mask.max() > 0.5:
            scene.applied("only")
        else:
            scene.skipped("only", _NOTHING_FOUND[self.stylized])
        outside = mask if self.stylized == "background" else np.subtract(1, mask)
        if scene.result.alpha is not None:
            remove_spill(scene.result, outside)
        scene.result.mix(scene.source, outside)


def refine_mask(coarse: Plane, source: Canvas) -> Plane:
    """Upscale a plane of a `Matte`, with a crisp border along the source's edges."""
    size = working_size(*source.size, _MASK_SIDE)
    image = np.ascontiguousarray(np.moveaxis(source.read(size=size), 2, 0))
    step = max(size[0] // len(coarse), 1)
    return np.asarray(smoothstep(joint_bilateral(resize(coarse, size)[None], image, image, step)[0], *_EDGE))
