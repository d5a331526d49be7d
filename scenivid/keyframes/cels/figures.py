"""Turns the figures that were cut out of a keyframe into cels, each with its lattice."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import sample_at
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.layout import MAX_FIGURES
from scenivid.keyframe_rendering.cels.mesh import MeshCel, Points, Size, Texture
from scenivid.keyframe_rendering.correspondences import Mask
from scenivid.keyframes.cels.cutout import Cutout, trace_alpha
from scenivid.keyframes.cels.footage import Footage
from scenivid.keyframes.cels.lattice import Lattice
from scenivid.keyframes.cels.masks import grow, measure_depth
from scenivid.keyframes.cels.mouths import Mouth
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.step_cache import Arrays
from scenivid.pixels import Bitmap

_BORDER_PX = 30
"""Distance by which a figure that the frame cuts off is continued beyond it."""
_OPAQUE_BORDER_PX = 16
"""Distance from which it fades out, into what is redrawn behind it."""
_MARGIN_PX = 4
"""Filmed background around a figure that moves with it, so that registration sees its silhouette."""
_SLACK_PX = 4
"""Margin of a cel's rectangle, which holds its soft edge."""
_EDGE_SIGMA = 0.8
_EDGE = (0.08, 0.33)
"""A blur of the hole in the plate, and the ramp that makes `MeshCel.with_rim` opaque over all of it."""


@dataclass(frozen=True, eq=False)
class Figure:
    """A connected figure of a keyframe. The images cover one rectangle, at the planning size."""

    number: int
    """Of its cel."""
    keyframe: int
    lattice: Lattice
    cel: MeshCel
    source: Bitmap
    """The filmed figure, RGB."""
    masks: Bitmap
    """The filmed figure, the same with a margin, its head, and what lies beyond the frame, [h, w, 4]."""
    in_matte: float
    """The fraction of the filmed figure that its frame's matte covers."""
    mouths: list[Mouth]

    @property
    def identity(self) -> Arrays:
        """What a cached step that tracks it depends on."""
        return self.source, self.masks, self.cel.alpha, self.lattice.rest, self.lattice.triangles

    @property
    def area(self) -> float:
        """Of the filmed figure within its frame, in pixels."""
        return float(self.masks[..., 0][self.masks[..., 3] == 0].sum()) / 255


def find_figures(
    footage: Footage, number: int, keyframe: int, painting: Bitmap, cutout: Cutout
) -> Iterator[tuple[Figure, MeshCel]]:
    """Yield the figures in the painting of a frame, each with its cel at the painting's resolution."""
    size = footage.size
    small = resize_image(painting, size)
    distance = measure_depth(cutout.labels == 0)
    beyond = np.pad(np.zeros(size, np.uint8), _BORDER_PX, constant_values=255)
    for index in range(cutout.labels.max()):
        painted = cutout.labels == index + 1
        is_nearest = measure_depth(~painted) <= distance
        filmed, hole = cutout.filmed & is_nearest, cutout.painted & is_nearest
        with_margin = grow(filmed, _MARGIN_PX)
        extent = np.pad(hole | with_margin, _BORDER_PX, "edge")
        left, top, width, height = cv.boundingRect(cv.dilate(extent.view(np.uint8), square_kernel(_SLACK_PX)))
        window = np.s_[top : top + height, left : left + width]
        box = np.array([(left, top), (left + width, top + height)], np.float32) - _BORDER_PX
        planes = cv.convertScaleAbs(np.dstack([filmed, with_margin, cutout.heads.clip(0, 1)]), alpha=255)
        masks = np.dstack([_crop(planes, box, size).image, beyond[window]])
        lattice = Lattice.cover(Texture(grow(extent, 2)[window], box), masks[..., 2] / np.float32(255))
        alpha = trace_alpha(painting, painted)
        coarse = _make_cel(small, resize_image(alpha, size), lattice, box, size)
        source = _crop(footage.image(number), box, size).image
        in_matte = float(footage.subjects(number)[filmed].sum() / max(filmed.sum(), 1))
        mouths = [
            Mouth.of(row, footage.image(number))
            for row in cutout.mouths
            if sample_at(painted.view(np.uint8), row[None, :2])[0]
        ]
        figure = Figure(
            keyframe * MAX_FIGURES + index, keyframe, lattice, coarse, source, masks, in_matte, mouths
        )
        with_rim = _fade_out(_crop(_enlarge_mask(hole, painting.shape), box, size), size)
        yield figure, replace(_make_cel(painting, alpha, lattice, box, size), with_rim=with_rim)


def _enlarge_mask(mask: Mask, shape: tuple[int, ...]) -> Bitmap:
    soft = cv.resize(gaussian_blur(mask.astype(np.float32), _EDGE_SIGMA), shape[1::-1])
    return np.asarray(cv.convertScaleAbs(ramp(soft, *_EDGE), alpha=255))


def _make_cel(painting: Bitmap, alpha: Bitmap, lattice: Lattice, box: Points, size: Size) -> MeshCel:
    faded = _fade_out(_crop(alpha, box, size), size)
    return MeshCel(_crop(painting, box, size), faded, lattice.rest, lattice.triangles)


def _crop(image: Bitmap, box: Points, size: Size) -> Texture:
    """Cut the pixels around a box out of a frame of any resolution, repeating its border."""
    scale = np.array(image.shape[1::-1]) / size[::-1]
    low, high = np.floor(box[0] * scale + 1e-6).astype(int), np.ceil(box[1] * scale - 1e-6).astype(int)
    columns, rows = (np.arange(low[axis], high[axis]).clip(0, image.shape[1 - axis] - 1) for axis in (0, 1))
    return Texture(image.take(rows, 0).take(columns, 1), np.array([low / scale, high / scale], np.float32))


def _fade_out(alpha: Texture, size: Size) -> Bitmap:
    """Fade the part of a figure's alpha that lies beyond the frame."""
    across, down = (
        ramp(
            np.abs(np.linspace(alpha.box[0, axis], alpha.box[1, axis], count) - side / 2) - side / 2,
            _BORDER_PX,
            _OPAQUE_BORDER_PX,
        )
        for axis, (count, side) in enumerate(zip(alpha.size[::-1], size[::-1], strict=True))
    )
    return np.asarray(np.rint(alpha.image * down[:, None] * across), np.uint8)
