"""Assembles a plate from several images. Each one only fills what those before it have left empty."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import masked_mean
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.layout import recolour
from scenivid.keyframe_rendering.cels.mesh import (
    Points,
    Size,
    Texture,
    grid_nodes,
    mix,
    sample,
    sample_inside,
    to_xy,
    view_through,
)
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.camera import sample_grid
from scenivid.keyframes.cels.handover import fit_colours
from scenivid.keyframes.cels.masks import grow, measure_depth
from scenivid.keyframes.cels.matching import (
    measure_difference,
    measure_mismatch,
    measure_texture,
    register,
)
from scenivid.keyframes.frame import resize_image
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_MIN_NEW_PX = 80
"""Area that an image must add."""
_FEATHER_PX = 4.0
_MIN_WEIGHT = 0.01
"""Weight below which a flow is noise."""
_SEAM_SIGMA = 6.0
"""Standard deviation, in pixels, over which the differences of position and of colour are averaged."""
_SAME_CONTENT = (40.0, 15.0)
"""A ramp of the difference, in 8-bit levels. Above it, the images show different things, not colours."""
_SETTLING_PX = 10.0
"""Width of the rim in which a repainted area is fitted to the paint around it."""
_INVERSION_STEPS = 5


@dataclass(frozen=True, eq=False)
class Patch:
    """An image from which a mosaic can be filled."""

    texture: Texture
    """RGB."""
    valid: Mask
    """The part to use, over the texture's box at the planning size."""
    grid: Points
    """For each of the mosaic's `nodes`, its position in the texture's plane."""


class Mosaic:
    """An image of a rectangle of the scene that is filled piece by piece."""

    def __init__(self, box: Points, scale: Points) -> None:
        """The rectangle has whole pixels at `scale`, which is the image's pixels per unit of x and of y."""
        extent = box[1] - box[0]
        width, height = np.rint(extent * scale).astype(int).tolist()
        self.texture = Texture(np.zeros((height, width, 3), np.uint8), box)
        self.size: Size = round(extent[1]), round(extent[0])
        """Of the masks."""
        self.filled = np.zeros(self.size, np.bool_)
        self.fixed = np.zeros(self.size, np.bool_)
        """Where no later seam may blend into the paint."""
        self.nodes: Points = box[0] + grid_nodes(self.size) * extent / to_xy(self.size)

    def project(self, mask: Texture, grid: Points) -> Mask:
        """Return the part of the mosaic that a mask covers; `grid` is as in `Patch`."""
        return np.asarray(
            sample_inside(mask.image.astype(np.float32), view_through(grid, mask, self.size)) > 0.5
        )

    def gains_from(self, covered: Mask) -> bool:
        """Return whether an image that covers this part would fill enough to be worth a seam."""
        return bool((covered & ~self.filled).sum() >= _MIN_NEW_PX)

    def add(self, patch: Patch, matched: bool = False) -> None:
        """Fill what is empty from a patch; `matched` fits its shapes and colours to the seam."""
        covered = self.project(Texture(patch.valid, patch.texture.box), patch.grid)
        if not self.gains_from(covered):
            return
        if matched and (covered & self.filled).sum() >= _MIN_NEW_PX:
            image, covered = self._fit(patch, covered, np.ones(self.size, np.float32))
        else:
            pixels = view_through(patch.grid, patch.texture, self.texture.size)
            image = sample(patch.texture.image, pixels, cv2.INTER_CUBIC if matched else cv2.INTER_LINEAR)
        share = (covered & ~self.fixed) * ramp(measure_depth(self.filled | ~covered), _FEATHER_PX, 0)
        if not self.filled.any():
            share[:] = 1
        # Empty pixels along the patch are overwritten too, so that nothing else bleeds into an enlarged seam.
        self._blend(image, np.maximum(share, ~self.filled & grow(covered, 1.5)))
        self.filled |= covered

    def repaint(self, patch: Patch, area: Mask) -> None:
        """Replace an area by a patch, which is fitted to the rest only along the area's rim."""
        covered = self.project(Texture(patch.valid, patch.texture.box), patch.grid)
        depth = measure_depth(area)
        image, covered = self._fit(patch, covered, ramp(depth, _SETTLING_PX, _FEATHER_PX / 2))
        self._blend(image, covered * ramp(depth, 0, _FEATHER_PX))
        self.filled |= covered & area

    def _fit(self, patch: Patch, covered: Mask, share: Plane) -> tuple[Bitmap, Mask]:
        """A patch in the mosaic's colours, and what it covers; `share` is that of the local corrections."""
        size = self.texture.size
        ours = resize_image(self.texture.image, self.size)
        small = Texture(resize_image(patch.texture.image, patch.valid.shape), patch.texture.box)
        theirs = sample(small.image, view_through(patch.grid, small, self.size))
        shares = share[..., None]
        flow = _align(ours, theirs, covered & self.filled) * shares
        covered = covered & (displace(covered.view(np.uint8), flow) > 0)
        overlap = covered & self.filled
        theirs = displace(theirs, flow)
        colours = fit_colours(theirs, ours, overlap)
        offset = _measure_offset(ours, recolour(theirs, colours), overlap) * shares
        flow = cv.resize(cv.transform(flow, np.diag(to_xy(size) / to_xy(self.size))), size[::-1])
        pixels = displace(view_through(patch.grid, patch.texture, size), flow)
        image = recolour(sample(patch.texture.image, pixels, cv2.INTER_CUBIC), colours)
        levels = cv.resize(cv.convertScaleAbs(offset.clip(-127, 127), beta=128), size[::-1])
        return cv.addWeighted(image, 1, levels, 1, -128), covered

    def _blend(self, image: Bitmap, share: np.ndarray) -> None:
        weight = cv.resize(share.astype(np.float32), self.texture.size[::-1])
        self.texture.image[:] = mix(self.texture.image, image, weight)


def _align(ours: Bitmap, theirs: Bitmap, overlap: Mask) -> Points:
    """The smooth flow by which the lines of the second image meet those of the first."""
    ours = cv.copyTo(ours, overlap.view(np.uint8), theirs.copy())
    flow = register(ours, theirs, Effort.SPARSE)
    agreement = ramp(measure_mismatch(ours, displace(theirs, flow)), *_SAME_CONTENT)
    weight = measure_texture(ours) * grow(overlap, -3) * agreement
    trust = weight / (weight + np.float32(_MIN_WEIGHT))
    return masked_mean(flow * cv.merge([trust, trust]), weight + np.float32(1e-4), _SEAM_SIGMA)


def _measure_offset(ours: Bitmap, theirs: Bitmap, overlap: Mask) -> Plane:
    """The smooth difference of two images' colours, where they show the same."""
    same = ramp(cv.blur(measure_difference(ours, theirs).astype(np.float32), (5, 5)), *_SAME_CONTENT)
    return masked_mean(ours.astype(np.float32) - theirs, same * grow(overlap, -1), _SEAM_SIGMA)


def invert_grid(grid: Points, size: Size, points: Points) -> Points:
    """Return the positions in a frame, or beyond it, that its grid maps to `points`."""
    back = cv.findHomography(grid.reshape(-1, 2), grid_nodes(size).reshape(-1, 2))[0]
    goal = cv.perspectiveTransform(points, np.eye(3) if back is None else back)
    # The homography is meaningless beyond its horizon.
    limit = 2 * np.float32(max(size))
    result = goal = goal.clip(-limit, limit)
    for _ in range(_INVERSION_STEPS if back is not None else 0):
        reached = cv.perspectiveTransform(sample_grid(grid, result, size), back).clip(-limit, limit)
        result = (result + 0.8 * (goal - reached)).clip(-limit, limit)
    return np.asarray(result, np.float32)
