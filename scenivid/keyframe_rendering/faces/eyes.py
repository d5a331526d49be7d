"""Makes a painted eye blink and look around, in the painting's own pixels."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from scenivid.imaging.geometry import Array, compose, curve, invert, lerp, warp_affine
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.faces.eye_shape import EyeShape
from scenivid.keyframe_rendering.faces.patch import Patch, blend, spread_paint
from scenivid.perception.faces.face import OUTWARDS, Face

_MARGIN = 0.16  # around the eye, from which the lid takes its colours
_HALO_PX = 1.5  # how far the blur of a painted edge reaches
_FEATHER = 0.025  # over which the lid fades into the painting
_SKIN_SPREAD = 35.0  # 8-bit levels from the usual colour around the eye, beyond which paint isn't skin
_INK_PERCENTILE = 6  # the darkest paint of an eye is its line colour

_CORNER_HEIGHT = 0.56  # where shut lids end, as a share of the eye's height from its top
_SAG = 0.13  # of their line, in eye widths
_SHUT_WIDTHS = (0.035, 0.06)  # the limits of that line's thickness
_THINNEST_PX = 1.5  # a thinner line turns grey
_INKED = (0.25, 0.75)  # a ramp of the closure, over which the painted lashes become that line
_LOWER_LID = (0.45, 1.0)  # the same for the rise of the lower lid
_ONSET = 0.08  # the closure at which the lid is opaque

_UPPER_LID = [0, *range(9, 16), 8]  # in `Face.lids`
_LID_HEIGHT = 0.13  # the skin above a filmed eye that stretches in a blink
_LID_TRAVEL = 0.9  # the share of the opening that it covers; the lashes fill the rest

_GAZE_GAIN = (0.9, 0.5)  # a large iris has less room than a real one, above all vertically
_GAZE_LIMIT = np.array([0.21, 0.05])  # in eye widths
_SOFT_DEPTH = 0.06  # without whites, paint this far inside the opening moves in full


@dataclass(frozen=True, eq=False)
class Eyeball:
    """An iris and the whites behind it, each completed where it is hidden."""

    whites: Array
    iris: Array
    disc: Array
    """The coverage of the iris."""


@dataclass(frozen=True, eq=False)
class PaintedEye:
    """An open eye, taken apart into layers. Images are float32 on `patch`."""

    shape: EyeShape
    patch: Patch
    lid: Array
    """The painting with skin in place of the eye."""
    ink: Array
    """The colour of its lines."""
    opening: Array
    """`EyeShape.opening`."""
    ball: Eyeball | None

    @classmethod
    def of(cls, painting: Array, matrix: Array, shape: EyeShape) -> PaintedEye | None:
        """Separate the layers; None if the eye is outside the painting, to which `matrix` maps the head."""
        patch = Patch.around(np.vstack([shape.top, shape.bottom]), _MARGIN, matrix, painting.shape)
        if patch is None:
            return None
        to_shape = compose(invert(shape.view.matrix), patch.view.matrix)
        extent, brow, opening, iris = (
            warp_affine(plane, to_shape, patch.view.size)
            for plane in (shape.extent, shape.brow, shape.opening, shape.iris)
        )
        halo = _HALO_PX * patch.view.scale
        around = (extent < -halo) & (extent > -halo - _MARGIN / 2)
        if not (around.any() and (extent > 0).any()):
            return None
        paint = painting[patch.window].astype(np.float32)
        unlike = np.linalg.norm(paint - np.median(paint[around], axis=0), axis=2)
        skin = spread_paint(paint, around * np.exp(-((unlike / _SKIN_SPREAD) ** 2)))
        colours = paint[extent > 0]
        levels = colours[:, :3].mean(1) - colours[:, 3]
        ink = colours[levels <= np.percentile(levels, _INK_PERCENTILE)].mean(0)
        ball = None
        if shape.whites is not None:
            whites = warp_affine(shape.whites, to_shape, patch.view.size)
            shown = patch.cover(np.minimum(iris - halo / 2, opening))
            ball = Eyeball(
                blend(paint, spread_paint(paint, ramp(whites, 0, halo) ** 2), patch.cover(iris + 2 * halo)),
                blend(spread_paint(paint, shown), paint, shown),
                patch.cover(iris),
            )
        hidden = ramp(extent + halo, -_FEATHER, 0) * patch.cover(extent - brow)
        return cls(shape, patch, blend(paint, skin, hidden), ink, opening, ball)

    @property
    def width(self) -> float:
        return float(np.ptp(self.shape.top[:, 0]))

    def animate(self, painting: Array, closure: float, gaze: Array) -> None:
        """Redraw the eye in a copy of its painting.

        Args:
            closure: from 0, as painted, to 1, shut.
            gaze: the change of `limit_gaze` since the keyframe, in eye widths: right and down.
        """
        paint = painting[self.patch.window].astype(np.float32)
        if gaze.any() and closure < 1:
            paint = self._look(paint, gaze * self.width)
        if closure > 0:
            paint = lerp(paint, self._close(paint, closure), ramp(closure, 0, _ONSET))
        painting[self.patch.window] = np.rint(paint)

    def _look(self, paint: Array, shift: Array) -> Array:
        patch = self.patch
        if self.ball is None:
            share = ramp(self.opening, 0, max(_SOFT_DEPTH, 1.5 * abs(shift[0])))
            return patch.shift(paint, share * shift[0], share * shift[1])
        iris, disc = (patch.shift(layer, *shift) for layer in (self.ball.iris, self.ball.disc))
        onset = ramp(np.hypot(*shift), 0, patch.view.scale)
        return blend(
            paint,
            blend(self.ball.whites, iris, disc),
            onset * patch.cover(self.opening + patch.view.scale / 2),
        )

    def _close(self, paint: Array, closure: float) -> Array:
        """Slide the painted lashes down over the eye, with skin behind them."""
        patch = self.patch
        shape = self.shape
        top = patch.height_of(shape.top)
        bottom = patch.height_of(shape.bottom)
        along = 2 * (patch.x - float(shape.top[:, 0].mean())) / self.width
        arch = (1 - along**2).clip(0)
        corners = float(lerp(shape.top[:, 1].min(), shape.bottom[:, 1].max(), _CORNER_HEIGHT))
        shut = corners + _SAG * self.width * arch
        line = max(float(np.clip(shape.lash, *_SHUT_WIDTHS)), _THINNEST_PX * patch.view.scale) * np.sqrt(arch)
        upper = lerp(top, shut - line, closure)
        rise = ramp(closure, *_LOWER_LID)
        lower = lerp(bottom, shut, rise)
        inked = ramp(closure, *_INKED)

        lashes = patch.shift(paint, 0, upper - top)
        result = blend(paint, lashes, patch.cover(upper + lerp(shape.lash, line / 2, inked) - patch.y))
        below = patch.cover(np.maximum(patch.y - lower, (abs(along) - 1) * self.width / 2))
        hidden = patch.cover(upper + inked * line / 2 - patch.y) + below * ramp(rise, 0, 2 * _ONSET)
        result = blend(result, self.lid, np.maximum(hidden.clip(0, 1), ramp(closure, 1 - _ONSET, 1)))
        stroke = patch.cover(patch.y - upper) - patch.cover(patch.y - upper - line)
        return lerp(result, self.ink, inked * stroke[..., None])


def limit_gaze(gaze: Array) -> Array:
    """Convert a filmed gaze to a painted iris's offset, which must stay inside the eye."""
    return np.asarray((gaze * _GAZE_GAIN).clip(-_GAZE_LIMIT, _GAZE_LIMIT))


def lower_lid(image: Array, face: Face, side: int, closure: float) -> None:
    """Stretch what lies on a filmed upper lid, such as make-up, down over the eye, in place."""
    lids = face.lids[side]
    if not closure or (patch := Patch.around(lids, _LID_HEIGHT, face.matrix, image.shape)) is None:
        return
    top, bottom = (patch.height_of(curve(edge[:: -OUTWARDS[side]])) for edge in (lids[_UPPER_LID], lids[:9]))
    drop = _LID_TRAVEL * closure * (bottom - top).clip(0)
    above = (patch.y - top + _LID_HEIGHT) / (_LID_HEIGHT + drop)
    below = (bottom - patch.y) / (bottom - top - drop).clip(1e-4)
    image[patch.window] = patch.shift(image[patch.window], 0, drop * np.minimum(above, below).clip(0, 1))
