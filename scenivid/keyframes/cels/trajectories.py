"""Tracks each pixel of a filmed figure, and so gives its lattice targets that don't depend on its stiffness.

A lattice that only followed the flow from frame to frame would spring back a little in each, and lose any
limb that moves slowly. All planes lie on the figure's rectangle in its keyframe, where nothing overlaps.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from scenivid.imaging.filters import gaussian_blur, masked_mean
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.mesh import Points, Texture, mix, sample, sample_inside
from scenivid.keyframes.cels.figures import Figure
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.matching import measure_match, measure_texture, register
from scenivid.motion.sampler import displace

_TRUSTED = (0.5, 0.85)
"""A ramp of `measure_match`, over which a pixel keeps its own position. Others return to the lattice."""
_MATCH_SIGMA = 3.0
"""Standard deviation, in pixels, over which that match is averaged."""
_TRUSTED_WEIGHT = 2.0
"""Weight of a trusted pixel, compared with one that only follows the flow."""
_FLOW_SIGMA = 5.0
"""Standard deviation, in pixels, over which the flow is averaged, since the background drags its edges."""
_ASTRAY_WEIGHT = 0.03
"""Weight of the flow outside the matte."""


@dataclass(frozen=True, eq=False)
class Targets:
    """Where a figure has moved during some frames."""

    points: Points
    """For each vertex in the last frame, [n, 2]."""
    weights: Plane
    path: Points
    """The mean displacement in each frame after the first, [frames, 2]."""


class Trajectories:
    """The positions of a figure's pixels in the latest frame."""

    def __init__(self, footage: Footage, figure: Figure) -> None:
        self._footage = footage
        self._figure = figure
        filmed, margin, _, beyond = (plane * np.float32(1 / 255) for plane in cv.split(figure.masks))
        self._with_margin = margin * (1 - beyond)
        self._inner = gaussian_blur(filmed * (1 - beyond), 1.0) ** 2
        self._texture = measure_texture(figure.source)
        self._pixels = np.zeros((*filmed.shape, 2), np.float32)
        self._trust = np.zeros_like(filmed)

    def advance(self, vertices: Points, frames: Sequence[int]) -> Targets:
        """Follow the flow through adjacent frames, and register the figure with the last one.

        Args:
            vertices: the lattice in the first frame, where the previous call has ended.
        """
        footage, lattice, paint = self._footage, self._figure.lattice, self._figure.cel.paint
        stiff = lattice.interpolate(vertices - np.float32(0.5), paint)
        pixels = self._blend(stiff, self._pixels)
        _, weight = footage.checked_flow(frames[0], frames[1])
        weight = sample_inside(weight * np.maximum(footage.subjects(frames[0]), _ASTRAY_WEIGHT), pixels)
        shares = weight * self._inner
        steps = []
        for number, neighbour in pairwise(frames):
            flow = masked_mean(sample(footage.flow(number, neighbour), pixels), shares**2, _FLOW_SIGMA)
            steps.append(shares.ravel() @ flow.reshape(-1, 2) / (shares.sum() + np.float32(1e-3)))
            pixels += flow
        self._register(pixels, frames[-1])
        weight += self._trust * (_TRUSTED_WEIGHT * self._texture - weight)
        offsets = Texture(self._pixels - stiff, paint.box)
        moved, weights = lattice.gather(lattice.rest, offsets, weight * self._inner)
        return Targets(vertices + moved - lattice.rest, weights, np.cumsum(steps, axis=0))

    def forget(self) -> None:
        """Let all pixels begin again from the lattice."""
        self._trust = np.zeros_like(self._trust)

    def _register(self, pixels: Points, number: int) -> None:
        """Remove the drift of the pixels that still look as they did in the keyframe."""
        source, image = self._figure.source, self._footage.image(number)
        seen = sample(image, pixels)
        registered = displace(pixels, register(mix(seen, source, self._with_margin), seen))
        match = measure_match(sample_inside(image, registered), source)
        self._trust = ramp(masked_mean(match, self._inner, _MATCH_SIGMA), *_TRUSTED)
        self._pixels = self._blend(pixels, registered)

    def _blend(self, doubted: Points, trusted: Points) -> Points:
        return np.asarray(cv.blendLinear(doubted, trusted, 1 - self._trust, self._trust))
