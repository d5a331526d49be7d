"""Finds where painted lips part, moves them as the filmed ones move, and fills the opening.

*Lips* are the inner edges of the upper and the lower lip from left to right, [2, 11, 2], in head coordinates.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import product

import cv2
import numpy as np

from scenivid.anime.faces.cel import Cel, Mask, between, stroke
from scenivid.anime.faces.mouth import draw_opening
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.geometry import Array, View, compose, curve, invert, lerp, map_points, sample_at
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import halve
from scenivid.keyframe_rendering.faces.patch import Patch, blend
from scenivid.keyframe_rendering.faces.pose import Pose
from scenivid.perception.faces.face import MOUTH_BOTTOM, MOUTH_TOP

INNER_LIPS = np.array([MOUTH_TOP, MOUTH_BOTTOM])
WIDE_GAP = 0.11
"""From this gap on, a painting shows enough of the inside of the mouth to lend it to other keyframes."""

_SLIT = 0.025  # a narrower gap is a line
_SEARCH = np.linspace(-0.06, 0.06, 13)  # vertical moves of an edge's corners and middle towards a line
_BESIDE_LINE = (0, 0.03)  # where the paint is lighter than on a line
_MOVE_COST = 120.0  # 8-bit levels of contrast that a move by one head unit must gain
_EXTENSIONS = np.linspace(0, 0.12, 13)  # by which the line may continue beyond the landmarks of a corner
_LINE_ENDS = 0.4  # the share of its contrast at which it ends
_CORNER_LIFT = 0.04 * np.linspace(-1, 1, len(MOUTH_TOP)) ** 2  # in a smile: paint lacks the cheeks' help
_INSIDE_SIZE = (48, 128)  # rows and columns in which the inside is stored
_STRETCH = (1.5, 2.0)  # a ramp of a painted gap's growth, over which another inside replaces it
_OUTLINE = (0.6, 1.0, 0.9, 1.0, 0.6)  # the widths of the line around the opening, in pens
_UNDER_LINE = 0.06  # by which an opening grows, since that line would hide a narrow one
_MAX_TEETH = 0.14  # the widest opening that teeth may fill; a wider one shows the throat below them
_MARGIN = 0.05  # around the opening, for that line
_COLOURED = (3.0, 30.0)  # a ramp of the chroma around the mouth, in 8-bit levels: a grey painting stays grey


@dataclass(frozen=True, eq=False)
class PaintedMouth:
    """The mouth in a painting."""

    lips: Array
    filmed: Array
    """The lips in the frame under it."""
    mood: float
    """The smile minus the frown in that frame."""
    inside: Array
    """The paint between the lips, stretched to a rectangle."""
    line: Array
    """The colour of the line between them, RGB in 0..1."""
    white: Array | None
    """The colour of teeth; None if the video's own mouth shows through the painting."""

    @classmethod
    def of(cls, painting: Array, pose: Pose, mesh: Array, white: Array | None) -> PaintedMouth:
        """Find the mouth near the painting's landmarks `mesh`, which are in head coordinates."""
        matrix = pose.face.matrix
        lips = filmed = filmed_lips(pose)
        if white is not None:
            grey = cv2.cvtColor(painting, cv2.COLOR_RGBA2GRAY).astype(np.float32)
            lips = _find_lips(grey, matrix, mesh[INNER_LIPS], filmed)
        rows, columns = _INSIDE_SIZE
        x = np.linspace(lips[0, 0, 0], lips[0, -1, 0], columns)
        top, bottom = (np.column_stack([x, np.interp(x, *curve(edge).T)]) for edge in lips)
        inside = sample_at(painting, map_points(matrix, np.linspace(top, bottom, rows)))
        return cls(
            lips,
            filmed,
            pose.smile - pose.frown,
            inside,
            np.percentile(inside[0, :, :3], 15, axis=0) / 255,
            white,
        )

    @property
    def gap(self) -> float:
        return gap_of(self.lips)

    @property
    def scale(self) -> float:
        """Its width divided by the filmed one's."""
        return float(np.ptp(self.lips[..., 0]) / np.ptp(self.filmed[..., 0]))

    def move(self, pose: Pose) -> Array:
        """Return the painted lips in another pose. They meet whenever the filmed ones have closed."""
        now = filmed_lips(pose)
        motion = now - self.filmed
        middle = (self.lips + lerp(motion.mean((0, 1)), motion, self.scale)).mean(0)
        if self.white is not None:
            middle[:, 1] -= (pose.smile - pose.frown - self.mood) * _CORNER_LIFT
        painted, before, after = (lips[1] - lips[0] for lips in (self.lips, self.filmed, now))
        kept = ramp(gap_of(now), 0, gap_of(self.filmed)) if gap_of(self.filmed) > 0 else 1.0
        opening = self.scale * after + kept * (painted - self.scale * before)
        opening[:, 1] = opening[:, 1].clip(0)
        if self.white is not None:
            opening[:, 1] += _UNDER_LINE * np.tanh((after - before)[:, 1].clip(0) / WIDE_GAP)
        return np.array([middle - opening / 2, middle + opening / 2])

    def fill(self, layer: Array, matrix: Array, lips: Array, teeth: float, widest: PaintedMouth) -> None:
        """Paint the opening into a warped face, to whose pixels `matrix` maps head coordinates.

        Args:
            widest: the most open mouth among this person's keyframes.
        """
        gap = gap_of(lips)
        patch = Patch.around(lips.reshape(-1, 2), _MARGIN, matrix, layer.shape)
        if patch is None or not (gap or self.gap):
            return
        paint = layer[patch.window]
        replaced = ramp(gap, 0, _SLIT)
        if self.gap:
            paint[:] = self._stretch_inside(paint, patch, lips)
            replaced = ramp(gap / self.gap, *_STRETCH)
            if self.white is not None and gap < _SLIT:
                paint[:] = self._draw(paint, patch, lips, 0.0, self.white)
        if not replaced:
            return
        if self.white is None:
            other = blend(paint, np.zeros_like(paint), _cover_opening(patch, lips)[0])
        else:
            other = self._draw(paint, patch, lips, teeth, self.white)
            if widest.gap >= WIDE_GAP and (kept := ramp(gap / widest.gap, *_STRETCH[::-1])):
                other = cv2.addWeighted(other, 1 - kept, widest._stretch_inside(paint, patch, lips), kept, 0)
        paint[:] = cv2.addWeighted(paint, 1 - replaced, other, replaced, 0)

    def _stretch_inside(self, paint: Array, patch: Patch, lips: Array) -> Array:
        """Fill the opening with the painted inside. A closing lip hides it, so the teeth keep their size."""
        coverage, down = _cover_opening(patch, lips)
        across = (patch.x - lips[0, 0, 0]) / np.ptp(lips[0, :, 0])
        down *= min(gap_of(lips) / self.gap, 1)
        places = np.dstack([across, down]) * np.subtract(_INSIDE_SIZE[::-1], 1)
        return blend(paint, sample_at(self.inside, places), coverage)

    def _draw(self, paint: Array, patch: Patch, lips: Array, teeth: float, white: Array) -> Array:
        """Fill the opening with the artwork of `--faces anime`."""
        height, width = patch.view.size
        size = 2 * height, 2 * width  # or the thinnest lines would hide a small mouth's teeth
        matrix = compose(invert(View.over((0, 0, width, height), size).matrix), patch.from_head)
        canvas = Canvas(np.zeros(size, np.float32), np.zeros((2, *size), np.float32), RGB_MATRIX)
        colours = paint[..., :3].reshape(-1, 3)[::7]
        cel = Cel(canvas, matrix, ramp(np.ptp(colours, axis=1).mean(), *_COLOURED))
        top, bottom = (curve(edge) for edge in lips)
        cel.paint(Mask(values=np.ones(size, np.float32)), self.line)
        draw_opening(cel, top, bottom, teeth, _MAX_TEETH, white, self.line)
        outline = [stroke(edge, _OUTLINE, cel.pen) for edge in (top, bottom)]
        cel.fill(outline[0], self.line)
        coverage = Mask(values=np.zeros(size, np.float32))
        coverage.add(cel.shape(between(top, bottom), *outline))
        drawn = cv2.cvtColor(
            cv2.convertScaleAbs(canvas.read(size=(height, width)), alpha=255), cv2.COLOR_RGB2RGBA
        )
        return blend(paint, drawn, halve(coverage.values))


def filmed_lips(pose: Pose) -> Array:
    lips = pose.face.mesh[INNER_LIPS]
    return lips if pose.parted else np.array([lips.mean(0)] * 2)


def gap_of(lips: Array) -> float:
    return float((lips[1, :, 1] - lips[0, :, 1]).max())


def _cover_opening(patch: Patch, lips: Array) -> tuple[Array, Array]:
    """The opening's coverage, and each pixel's position from the upper lip, 0, to the lower one, 1."""
    top, bottom = (patch.height_of(curve(edge)) for edge in lips)
    coverage = (patch.cover(patch.y - top) - patch.cover(patch.y - bottom)).clip(0)
    return coverage, ((patch.y - top) / np.maximum(bottom - top, 1e-4)).clip(0, 1)


def _find_lips(grey: Array, matrix: Array, lips: Array, filmed: Array) -> Array:
    """Move the landmarks of the lips onto the painted lines."""

    def contrast(points: Array) -> Array:
        above, on, below = (
            sample_at(grey, map_points(matrix, points + np.multiply(side, _BESIDE_LINE)))
            for side in (-1, 0, 1)
        )
        return np.asarray((np.minimum(above, below) - on).clip(0))

    along = np.interp(lips[0, :, 0], lips[0, [0, -1], 0], (-1, 1))
    bends = np.array([along * (along - 1) / 2, 1 - along**2, along * (along + 1) / 2])

    def snap(edge: Array, moves: Array) -> Array:
        candidates = edge + (moves @ bends)[..., None] * (0, 1)
        return np.asarray(
            candidates[(contrast(candidates).mean(1) - _MOVE_COST * abs(moves).mean(1)).argmax()]
        )

    opening = lips[1] - lips[0]
    if gap_of(lips) < WIDE_GAP / 2:  # the model overlooks a narrow gap in a painting, or imagines one
        opening = (filmed[1] - filmed[0]) * (gap_of(filmed) < WIDE_GAP)
    top = snap(lips[0], np.array(list(product(_SEARCH, repeat=3))))
    bottom = snap(top + opening, _SEARCH[:, None] * (0, 0.5, 0)) if opening.any() else top
    lips = np.array([top, bottom if gap_of(np.array([top, bottom])) > _SLIT else top])
    faint = _LINE_ENDS * np.median(contrast(top))
    middle = lips.mean(0)
    for corner, inner in ((0, 2), (-1, -3)):
        direction = middle[corner] - middle[inner]
        beyond = middle[corner] + _EXTENSIONS[:, None] * direction / (np.linalg.norm(direction) + 1e-6)
        lips[:, corner] = beyond[np.cumprod(contrast(beyond[1:]) > faint).sum()]
    return lips
