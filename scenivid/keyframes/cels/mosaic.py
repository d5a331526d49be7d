"""Assembles a plate from several images. Each one only fills what those before it have left empty."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import masked_mean, ramps
from scenivid.imaging.planes import cv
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
from scenivid.keyframes.rendering.cels.layout import recolour
from scenivid.keyframes.rendering.cels.mesh import (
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
from scenivid.keyframes.rendering.correspondences import Mask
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
_EDGE_PX = 2
"""Width of the edge of what is filled, into which the pixels beyond have bled."""
_INPAINT_SIGMA = 2.0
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
        image = sample(
            patch.texture.image,
            view_through(patch.grid, patch.texture, self.texture.size),
            cv2.INTER_CUBIC if matched else cv2.INTER_LINEAR,
        )
        if matched and (covered & self.filled).sum() >= _MIN_NEW_PX:
            flow = self._align(image, covered)
            covered &= displace(covered.view(np.uint8), flow) > 0
            scale = to_xy(self.texture.size) / to_xy(self.size)
            image = displace(image, cv.resize(flow * scale, self.texture.size[::-1]), cv2.INTER_CUBIC)
            image = self._match_colours(image, covered & self.filled)
        share = covered * ramps(measure_depth(self.filled | ~covered), _FEATHER_PX, 0)
        if not self.filled.any():
            share[:] = 1
        # Empty pixels are overwritten too, so that no black bleeds into an enlarged seam.
        self._blend(image, np.maximum(share, ~self.filled))
        self.filled |= covered

    def inpaint(self) -> None:
        """Fill the rest smoothly from its surroundings."""
        if self.filled.all() or not self.filled.any():
            return
        small = resize_image(self.texture.image, self.size).astype(np.float32)
        smooth = masked_mean(small, grow(self.filled, -_EDGE_PX).astype(np.float32), _INPAINT_SIGMA)
        image = cv.resize(cv.convertScaleAbs(smooth), self.texture.size[::-1], interpolation=cv2.INTER_CUBIC)
        self._blend(image, ramps(measure_depth(self.filled), _EDGE_PX + 1, _EDGE_PX - 1))

    def _blend(self, image: Bitmap, share: np.ndarray) -> None:
        weight = cv.resize(share.astype(np.float32), self.texture.size[::-1])
        self.texture.image[:] = mix(self.texture.image, image, weight)

    def _align(self, image: Bitmap, covered: Mask) -> Points:
        """The smooth flow by which an image's lines meet those of the mosaic."""
        ours, theirs = (resize_image(one, self.size) for one in (self.texture.image, image))
        overlap = covered & self.filled
        ours = np.where(overlap[..., None], ours, theirs)
        flow = register(ours, theirs)
        agreement = ramps(measure_mismatch(ours, displace(theirs, flow)), *_SAME_CONTENT)
        weight = measure_texture(ours) * grow(overlap, -3) * agreement
        return masked_mean(
            flow * (weight / (weight + np.float32(_MIN_WEIGHT)))[..., None],
            weight + np.float32(1e-4),
            _SEAM_SIGMA,
        )

    def _match_colours(self, image: Bitmap, overlap: Mask) -> Bitmap:
        ours = resize_image(self.texture.image, self.size)
        image = recolour(image, fit_colours(resize_image(image, self.size), ours, overlap))
        theirs = resize_image(image, self.size)
        same = ramps(cv.blur(measure_difference(ours, theirs).astype(np.float32), (5, 5)), *_SAME_CONTENT)
        offset = masked_mean(ours.astype(np.float32) - theirs, same * grow(overlap, -1), _SEAM_SIGMA)
        levels = cv.resize(cv.convertScaleAbs(offset.clip(-127, 127) + 128), self.texture.size[::-1])
        return np.asarray(cv.addWeighted(image, 1, levels, 1, -128))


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
