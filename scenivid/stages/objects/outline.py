"""The outline of a kept thing. It is drawn last, where no face or inbetween can break or bend it."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.anime.drawing.pen import outline_alpha
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.filters import gaussian_blur
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.resampling import resize

_STEADY_LINE = 2.0
_LINE_EDGE = (0.3, 0.7)
"""A blur of a matte, and a ramp of the result, which take the wobble out of its outline."""
_INK = np.array([(0.1, 0, 0.09), (0.25, 0, 0), (0.25, 0, 0)])
"""As in `Canvas.tint`. It keeps little of what lies below, where the style may have drawn a line already."""


@dataclass(frozen=True)
class Outline:
    width: float
    """As in `outline_alpha`, for pixels of the result."""
    opacity: float

    def draw(self, canvas: Canvas, matte: Plane) -> Plane:
        """Draw along the border of a matte of any size, and return what both cover of the canvas."""
        shape = resize(smoothstep(gaussian_blur(matte, _STEADY_LINE), *_LINE_EDGE), canvas.size)[None]
        stroke = np.asarray(outline_alpha(np.zeros_like(shape), shape, self.width))[0]
        canvas.tint(0, 0, stroke, self.opacity, _INK)
        return np.asarray(np.maximum(shape[0], stroke).clip(0, 1))
