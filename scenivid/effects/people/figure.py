"""Drawing the figures of a frame: clothes, skin, facial hair and hair, back to front."""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.effects.people.cel import Cel, Mask, stroke
from scenivid.effects.people.face import JAW, LIP_BOTTOM, LIP_TOP, Face
from scenivid.effects.people.geometry import Array, Patch, View, bounds, curve, invert, map_points
from scenivid.effects.people.paints import mix
from scenivid.effects.people.palette import SKIN_INK, SKIN_SHADOW
from scenivid.effects.people.parsing import Parts
from scenivid.effects.people.shapes import Material, Shapes
from scenivid.imaging.filters import blur_within, fast_blur, ramps
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize

_CLOTH_SHADOW, _HAIR_SHADOW, _INK = (0.77, 0.76, 0.84), (0.66, 0.63, 0.72), (0.3, 0.26, 0.32)
"""Filters for `Cel.multiply`; shadows are a little bluer than the paint."""
_STUBBLE = 0.6, 0.6, 0.64
"""The filter for the densest stubble."""
_STUBBLE_ROWS = (0.38, 9), (0.58, 15), (0.77, 21), (0.94, 27)
"""Each row of stubble strokes: its position from the mouth (0) to the jaw (1), and its number of strokes."""
_AROUND_EYES = [70, 9, 300, 265, 449, 6, 229, 35]
"""Mesh points inside which everything is skin, under the drawn eyes."""
_JAW_REACH = 1.7
"""Half the width of the region that `shape_jaw` warps, in head units."""
Faces = list[tuple[Face, float, float]]
"""The faces that get features, each with the opacity of its eyes and of its mouth."""


@dataclass(frozen=True, eq=False)
class Figures:
    """The people of one frame, ready to be drawn."""

    frame: Cel
    """The frame to draw on, with coordinates in square pixels."""
    parts: Parts
    shapes: Shapes

    def draw(self, faces: Faces) -> tuple[Mask, Mask]:
        """Draw everything but the features of faces, to which the filmed lines give way.

        Returns:
            The coverage of the visible skin, and of that with the facial hair.
        """
        self._clear_wisps()
        self._draw_clothes()
        lower_face = self._draw_skin(faces)
        beard, _ = self._draw_hair(self.shapes.beard)
        _, hair = self._draw_hair(self.shapes.hair)
        # Anime draws the eyes over the tips of a fringe, but not over hair that really hides them.
        lower_face.erase(hair.inside(-0.05 * self.shapes.unit))
        skin = Mask(lower_face.left, lower_face.top, lower_face.values.copy())
        skin.erase(beard)
        return skin, lower_face

    @property
    def _pen(self) -> float:
        """The width of an outline in pixels."""
        return max(min(0.024 * self.shapes.unit, min(self.frame.canvas.size) / 220), 1.15)

    def _distance(self, patch: Patch, like: Mask | None = None) -> Mask:
        """A shape's signed distance in the current frame, in its pixels."""
        cel = self.frame.through(self.parts.current_grid.matrix)
        return cel.image(self._moved(patch), 1 / cel.pixel, like)

    def _moved(self, patch: Patch) -> Patch:
        return patch if self.parts.warp is None else self.parts.warp.move(patch)

    def _cover(self, patch: Patch, within: Mask) -> Mask:
        return self._distance(patch, within).inside() * within

    def _paint(self, mask: Mask, colour: Array) -> None:
        """`colour` is RGB, or an RGB image that covers the grid."""
        size = (colour.shape[0], colour.shape[1]) if colour.ndim > 1 else (1, 1)
        self.frame.through(View.over(self.parts.grid.extent, size).matrix).paint(mask, colour)

    def _clear_wisps(self) -> None:
        """Paint the background over the filmed hair that would show outside the outline."""
        grid, patch = self.parts.current_grid, self._moved(self.shapes.wisps)
        if min(height := len(patch.values), width := patch.values.shape[1]) < 8:
            return
        left, top = max(patch.left - 12, 0), max(patch.top - 12, 0)
        clear = self.parts.current(self.shapes.backdrop)[
            top : patch.top + height + 12, left : patch.left + width + 12
        ]
        corners = np.array([(left, top), np.add((left, top), clear.shape[::-1])])
        view = View.over(map_points(grid.matrix, corners - 0.5) + 0.5, (len(clear) // 4, clear.shape[1] // 4))
        weight, sigma = resize(clear, view.size) + 1e-4, max(0.15 * self.shapes.unit / view.scale, 1.5)
        colours = cv.merge([blur_within(plane, weight, sigma) for plane in cv.split(self.frame.read(view))])
        self.frame.through(view.matrix).paint(self.frame.through(grid.matrix).image(patch), colours)

    def _draw_clothes(self) -> None:
        region = self.shapes.clothes
        edge = self._distance(region.edge)
        cover, ink = edge.inside(self._pen / 2), edge.border(1.1 * self._pen)
        self._paint(cover, region.colour)
        for patch, colour in region.overlays:
            self._paint(self._cover(patch, cover), colour)
        self.frame.multiply(self._cover(region.shadow, cover), _CLOTH_SHADOW)
        ink.add(self._cover(self.shapes.lines, cover), 0.85)
        self.frame.multiply(ink, _INK)

    def _draw_skin(self, faces: Faces) -> Mask:
        """Draw the skin, and return its coverage."""
        region = self.shapes.skin
        edge = self._distance(region.edge)
        cover, ink = edge.inside(self._pen / 2), edge.border(self._pen)
        lines, shade = (
            self._cover(self.shapes.lines, cover),
            Mask(cover.left, cover.top, np.zeros_like(cover.values)),
        )
        shade.add(self._cover(region.shadow, cover))
        rims, lenses = (
            self._distance(self.shapes.glasses).border(1.3 * self._pen),
            self._cover(self.shapes.lenses, cover),
        )
        for face, opacity, lower in faces:
            head, jaw = self.frame.through(face.matrix), face.outline[: len(JAW)]
            lips, oval = face.mesh[LIP_TOP + LIP_BOTTOM[::-1]], head.shape(curve(face.outline, closed=True))
            for outline, share in (
                (curve(face.mesh[_AROUND_EYES], closed=True), opacity),
                (1.2 * lips - 0.2 * lips.mean(0), lower),
            ):
                cover.add(inner := head.shape(outline), share)
                ink.erase(inner, share)
            outline = curve(1.05 * face.outline, closed=True)
            lines.erase(head.shape(outline), lower)
            if lower < opacity:
                lines.erase(head.shape(np.minimum(outline, (9, 0.4))), opacity)
            if rims.values.size:
                for mask in (rims, lenses):
                    mask.erase(head.shape([(-1.7, -0.8), (1.7, -0.8), (1.7, 0.9), (-1.7, 0.9)]), opacity)
            drop = np.interp(np.linspace(-1, 1, len(jaw)), [-1, -0.55, 0, 0.55, 1], [0, 0.3, 0.42, 0.3, 0])
            under = head.shape(curve(jaw * (0.97, 1) + drop[:, None] * (0, 1))) * cover
            under.erase(oval)
            shade.add(under, lower)
            # The jaw gets its line where it lies before the neck; elsewhere it has the outline of the skin.
            line = head.shape(
                stroke(curve(jaw[2:-2]), [0.1, 1.1, 1.3, 1.1, 1.3, 1.1, 0.1], self._pen * head.pixel)
            )
            ink.add(line * Mask(edge.left, edge.top, ramps(edge.values, self._pen, 2.5 * self._pen)), lower)
        ink.add(lines, 0.85)
        ink.add(rims)
        self._paint(cover, region.colour)
        self.frame.multiply(shade, SKIN_SHADOW)
        self._draw_stubble(faces, cover, ink)
        self.frame.paint(lenses, self.shapes.lens_colour)
        self.frame.multiply(ink, SKIN_INK)
        return cover

    def _draw_stubble(self, faces: Faces, skin: Mask, ink: Mask) -> None:
        """Tint the skin, and add short strokes to `ink`. They are attached to the landmarks."""
        if not self.shapes.stubble.values.size:
            return
        density = self.frame.through(self.parts.current_grid.matrix).image(self._moved(self.shapes.stubble))
        density *= skin
        self.frame.multiply(density * density, _STUBBLE)
        for face, _, opacity in faces:
            head = self.frame.through(face.matrix)
            strokes = head.shape(*_stubble_strokes(face, max(0.011, 0.5 * head.pixel)))
            ink.add(strokes * replace(density, values=ramps(density.values, 0.12, 0.6)), 0.85 * opacity)

    def _draw_hair(self, region: Material) -> tuple[Mask, Mask]:
        """Draw hair or a beard, and return its coverage and its signed distance."""
        edge = self._distance(region.edge)
        cover, ink = edge.inside(self._pen / 2), edge.border(self._pen)
        self._paint(cover, region.colour)
        self.frame.multiply(self._cover(region.shadow, cover), _HAIR_SHADOW, region.ink)
        for patch, colour in region.overlays:
            self._paint(self._cover(patch, cover), colour)
        ink.add(self._cover(self.shapes.lines, cover), 0.8)
        self.frame.multiply(ink, _INK, region.ink)
        return cover, edge


def _stubble_strokes(face: Face, half_width: float) -> Array:
    """Thin diamonds on the upper lip, chin and cheeks that point away from the nose, [n, 4, 2]."""
    mesh, jaw, lip = face.mesh, curve(face.outline[: len(JAW)]), curve(face.mesh[LIP_TOP])
    mouth = curve(mesh[LIP_BOTTOM])

    def spaced(path: Array, count: int, margin: float) -> Array:
        points: Array = path[np.linspace(margin * len(path), (1 - margin) * len(path) - 1, count).astype(int)]
        return points

    rows = [mix(spaced(mouth, count, 0), spaced(jaw, count, 0.08), share) for share, count in _STUBBLE_ROWS]
    rows.append(spaced(lip, 10, 0.02) + 0.42 * (mesh[2] - mesh[0]))
    centres = np.concatenate(rows)
    x, y, size = np.random.default_rng(0).uniform(-1, 1, (3, len(centres), 1))
    centres += np.hstack([0.02 * x, 0.025 * y])
    along = (centres - mesh[6]) * (0.7, 1)
    along /= np.linalg.norm(along, axis=1, keepdims=True) + 1e-6
    across, along = along[:, ::-1] * (half_width, -half_width), along * (0.052 + 0.014 * size)
    return np.asarray(np.stack([centres - along, centres + across, centres + along, centres - across], 1))


def shape_jaw(head: Cel, face: Face, amount: float) -> None:
    """Narrow the jaw and shorten the chin a little, as character designs do, by warping what has been drawn.

    Every face changes by the same few percent, so that faces differ as much as before.
    """
    mesh, canvas = face.mesh, head.canvas
    middle, chin = float(mesh[[172, 397, 152], 0].mean()), float(mesh[152, 1])
    corners = np.array([(x + middle, y) for x in (-_JAW_REACH, _JAW_REACH) for y in (0.1, chin + 1.1)])
    if not amount or (box := bounds(map_points(head.matrix, corners), canvas.size)) is None:
        return
    left, top, right, bottom = canvas.aligned(box)
    cells = (np.mgrid[:32, :32][::-1].transpose(1, 2, 0) + 0.5) / 32
    x, y = map_points(invert(head.matrix), (left, top) + cells * (right - left, bottom - top)).transpose(
        2, 0, 1
    )
    near = np.interp(abs(x - middle), [0, 0.95, _JAW_REACH - 0.05], [1, 1, 0])
    narrower = (x - middle) * near * np.interp(y, [0.2, 1.2, chin, chin + 1.0], [0, 0.085, 0.13, 0])
    shorter = near * np.interp(y, [0.2, 0.8, chin, chin + 1.0], [0, 0.035, 0.13, 0])
    shift = fast_blur(
        (np.dstack([narrower, shorter]) @ head.matrix[:, :2].T * amount).astype(np.float32), 0.9
    )
    for planes, step, how in (
        ([canvas.luma], 1, cv2.INTER_CUBIC),
        (canvas.chroma, canvas.step, cv2.INTER_LINEAR),
    ):
        field = cv.resize(shift / step, ((right - left) // step, (bottom - top) // step))
        for plane in planes:
            region = plane[top // step : bottom // step, left // step : right // step]
            region[:] = cv.remap(
                region, field, None, how | cv2.WARP_RELATIVE_MAP, borderMode=cv2.BORDER_REPLICATE
            )
