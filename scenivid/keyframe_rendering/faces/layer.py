"""Draws one person's painted face in one frame, and joins it to what optical flow has propagated."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import gaussian_blur, square_kernel
from scenivid.imaging.geometry import Array, View, compose, follow, invert, sample_at
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.correspondences import Correspondences
from scenivid.keyframe_rendering.faces.painting import SHUT, PaintedFace, composite
from scenivid.keyframe_rendering.faces.patch import Patch, blend
from scenivid.keyframe_rendering.faces.pose import GRID, Pose
from scenivid.keyframe_rendering.faces.realism import refine_positions, transfer_expression
from scenivid.keyframe_rendering.faces.warp import MeshWarp, Shape
from scenivid.keyframe_rendering.regression import ColourRegressor
from scenivid.perception.faces.face import EYE_CORNERS
from scenivid.perception.faces.head import FINE
from scenivid.pixels import Bitmap

# Ramps of the distance from the face's outline, which is negative outside.
_OPACITY = (-0.24, -0.12)  # the jaw line lies well within the opaque part
_REALISTIC_OPACITY = (0.0, 0.2)  # the flow follows a filmed silhouette more closely than the mesh does
_FOLLOWS_FLOW = (-0.06, -0.22)  # the warp bends to meet the flow's, so that no line doubles where they blend
_INTERIOR = (0.24, 0.34)  # nearer to the outline, the parser's border isn't evidence of an occlusion
_BESIDE = (-0.01, -0.07)  # beyond the jaw line

_OTHER_CONTENT = (35.0, 70.0)  # a ramp of the difference from the keyframe's source, in 8-bit levels
_FOREHEAD = 1.3  # a factor of the mesh's height above the eyes, which ends below the hair
_SAME_POINT = (0.22, 0.1)  # a ramp of the distance between the two warps; beyond it, the flow is elsewhere
_FLOW_SIGMA = 1.0  # smooths their difference, in pixels of the grid

_COVERED = (0.5, 0.8)  # a ramp of the parser's probability
_RIM = square_kernel(0.6 * GRID.unit)  # an occluder is followed this far across the outline
_BEYOND = (0.2, 0.35)  # a ramp of the distance outside the keyframe, over which its border is repeated
_EYE_RADII = (0.48, 0.36)  # of the area that is taken from another keyframe
_EYE_EDGE = (1.1, 0.85)  # a ramp of the distance from its middle, in those radii
_LIGHT_SLACK = 0.25  # a smaller relative change of the skin's brightness leaves the paint alone
_ALIASING = 1.3  # a painting that is reduced by more than this factor is blurred first


@dataclass(frozen=True, eq=False)
class Appearance:
    """One person in one frame."""

    pose: Pose
    weights: Mapping[PaintedFace, float]
    """The paintings to draw. What is missing to a sum of 1 is left to the flow."""
    donors: Sequence[PaintedFace]
    """Paintings of this person that may lend open or shut eyes, or the inside of the mouth."""
    exemplars: Mapping[PaintedFace, int]
    """The index in the frame's correspondences of each painting that the flow uses too."""

    @property
    def level(self) -> float:
        return min(sum(self.weights.values()), 1.0)

    @property
    def is_detached(self) -> bool:
        """Whether the paint is a set of separate strokes, which the flow then leaves out."""
        return all(face.attached is not None for face in (*self.weights, *self.exemplars))


@dataclass(frozen=True, eq=False)
class FaceLayer:
    """A drawn face on a rectangle of the frame."""

    window: tuple[slice, slice]
    paint: Bitmap
    opacity: Array
    is_detached: bool
    """Whether it is added to the frame's paint, instead of replacing it."""
    is_speaking: bool
    """Whether its lips are parted."""

    def crop(self, top: int, left: int, size: tuple[int, int]) -> FaceLayer | None:
        """Return its part in a rectangle of the frame, with a window in that; None if there is none."""
        starts = [span.start - offset for span, offset in zip(self.window, (top, left), strict=True)]
        rows, columns = (
            slice(max(start, 0), min(start + length, limit))
            for start, length, limit in zip(starts, self.opacity.shape, size, strict=True)
        )
        if rows.start >= rows.stop or columns.start >= columns.stop:
            return None
        own = tuple(
            slice(span.start - start, span.stop - start)
            for span, start in zip((rows, columns), starts, strict=True)
        )
        return replace(self, window=(rows, columns), paint=self.paint[own], opacity=self.opacity[own])

    def lay_over(self, frame: Bitmap) -> None:
        """Blend it into an RGB or RGBA frame, in place."""
        under = frame[self.window]
        paint = composite(self.paint, under) if self.is_detached else self.paint
        if paint.shape != under.shape:
            paint = cv.cvtColor(paint, cv2.COLOR_RGBA2RGB)
        under[:] = blend(under, paint, self.opacity)


def draw_face(
    appearance: Appearance, image: Bitmap, mapping: Correspondences | None, model: ColourRegressor | None
) -> FaceLayer | None:
    """Draw a face for the source frame `image`; None if it is outside the frame.

    `mapping` is needed if the appearance has exemplars, and `model` if one of its paintings is realistic.
    """
    pose = appearance.pose
    faces = list(appearance.weights)
    shape = Shape.average([Shape.of(face, pose) for face in faces], list(appearance.weights.values()))
    height, width = faces[0].paint.shape[:2]
    to_painting = View.over((0, 0, width, height), (image.shape[0], image.shape[1])).matrix
    matrix = compose(invert(to_painting), pose.face.matrix)
    outline = np.vstack([pose.face.outline, shape.outline])
    outline[:, 1] *= np.where(outline[:, 1] < 0, _FOREHEAD, 1)
    extent = GRID.points[[0, 0, -1, -1], [0, -1, 0, -1]] if appearance.is_detached else outline
    if (patch := Patch.around(extent, -_OPACITY[0], matrix, image.shape)) is None:
        return None
    drawing = _FaceDrawing(
        appearance, shape, patch, _measure_depth(outline), image, mapping, model, matrix, to_painting
    )
    paint, opacity = drawing.draw(faces[0])
    total = appearance.weights[faces[0]]
    for face in faces[1:]:
        total += appearance.weights[face]
        share = appearance.weights[face] / total
        paint, opacity = (
            cv.addWeighted(old, 1 - share, new, share, 0)
            for old, new in zip((paint, opacity), drawing.draw(face), strict=True)
        )
    return FaceLayer(
        patch.window, paint, patch.from_grid(opacity * appearance.level), appearance.is_detached, pose.parted
    )


@dataclass(frozen=True, eq=False)
class _FaceDrawing:
    """Draws any of a person's paintings in one frame. Paint lies on `patch`, and planes on `GRID`."""

    appearance: Appearance
    shape: Shape
    patch: Patch
    depth: Array
    """The signed distance from the face's outline."""
    image: Bitmap
    mapping: Correspondences | None
    model: ColourRegressor | None
    matrix: Array
    """From head coordinates to the frame."""
    to_painting: Array
    """From the frame's pixels to those of a painting, which may have another size."""

    def draw(self, face: PaintedFace) -> tuple[Bitmap, Array]:
        """Return the paint and its opacity."""
        pose = self.appearance.pose
        warp = MeshWarp.fit(face, self.shape)
        paint = self._sample(face, warp)
        opacity = 1 - self._find_occlusion(face, warp.on_grid)
        if not self.appearance.is_detached:
            opacity *= ramp(self.depth, *(_REALISTIC_OPACITY if face.is_realistic else _OPACITY))
            opacity *= 1 - self._find_new_surroundings(face, warp.on_grid)
        for side, corners in enumerate(pose.face.mesh[EYE_CORNERS]):
            is_shut = pose.openness[side] < SHUT
            if face.bare_eyes[side] or is_shut == (face.pose.openness[side] < SHUT):
                continue
            distance = np.linalg.norm((GRID.points - corners.mean(0)) / _EYE_RADII, axis=2)
            zone = ramp(distance.astype(np.float32), *_EYE_EDGE)
            donors = (one for one in self.appearance.donors if is_shut == (one.pose.openness[side] < SHUT))
            if donor := next(donors, None):
                paint = blend(
                    paint, self._sample(donor, MeshWarp.fit(donor, self.shape)), self.patch.from_grid(zone)
                )
            elif not is_shut:  # no keyframe shows it open, so it is redrawn from the video
                opacity *= 1 - zone
        return paint, opacity

    def _sample(self, face: PaintedFace, warp: MeshWarp) -> Bitmap:
        pose = self.appearance.pose
        painting = face.animate_eyes(face.paint, pose)
        if (reduction := face.pose.face.unit * self.patch.view.scale) > _ALIASING:
            painting = gaussian_blur(painting, 0.4 * np.sqrt(reduction**2 - _ALIASING**2))
        positions = warp.on_patch(self.patch, self._bend_to_flow(face, warp.on_grid))
        image = self.image[self.patch.window]
        source = face.animate_eyes(face.source, pose) if face.is_realistic else None
        if source is not None:
            positions = refine_positions(positions, source, image, self.patch)
        paint: Bitmap = cv.remap(painting, positions, None, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REPLICATE)
        if source is not None:
            assert self.model is not None
            expected = sample_at(source, positions)
            return transfer_expression(paint, expected, image, self.patch, pose.face, self.model)
        widest = max((one.mouth for one in self.appearance.donors), key=lambda mouth: mouth.gap)
        face.mouth.fill(paint, self.patch.from_head, self.shape.lips, pose.teeth, widest)
        gain = float(follow(1, (pose.brightness + 1e-3) / (face.pose.brightness + 1e-3), _LIGHT_SLACK))
        if gain < 1:
            paint = cv.multiply(paint, (gain, gain, gain, 1))
        if face.is_retouched:
            paint = composite(paint, cv.cvtColor(image, cv2.COLOR_RGB2RGBA))
        return paint

    def _bend_to_flow(self, face: PaintedFace, positions: Array) -> Array:
        """What to add to the mesh's positions to meet the flow's: around the face, and in a handover."""
        if self.mapping is None or face not in self.appearance.exemplars:
            return np.zeros_like(positions)
        pixels = cv.transform(GRID.points, self.matrix)
        offsets = cv.merge([sample_at(plane, pixels) for plane in self.mapping.offset])
        index = cv.remap(self.mapping.index, pixels, None, cv2.INTER_NEAREST, borderValue=-1)
        difference = cv.transform(pixels + offsets, self.to_painting) - positions
        trust = ramp(np.linalg.norm(difference, axis=2) / face.pose.face.unit, *_SAME_POINT)
        trust *= index == self.appearance.exemplars[face]
        share = ramp(self.depth, *_FOLLOWS_FLOW) * (not self.appearance.is_detached)
        share = np.maximum(share, 1 - self.appearance.level)
        return np.asarray(gaussian_blur(difference * trust[..., None], _FLOW_SIGMA) * share[..., None])

    def _find_new_surroundings(self, face: PaintedFace, positions: Array) -> Array:
        """1 where something else lies beside the face than in the keyframe, such as the neck in a turn."""
        now = sample_at(self.image, cv.transform(GRID.points, self.matrix))
        difference = cv.absdiff(now, sample_at(face.source, positions)).max(2).astype(np.float32)
        changed = cv.dilate(ramp(gaussian_blur(difference, FINE), *_OTHER_CONTENT), square_kernel(1))
        return np.asarray(changed * ramp(_measure_depth(self.shape.outline), *_BESIDE))

    def _find_occlusion(self, face: PaintedFace, positions: Array) -> Array:
        """1 where this frame or the keyframe doesn't show the face. Hair that lies on it in both stays."""
        to_grid = invert(compose(face.pose.face.matrix, GRID.view.matrix))
        visible, hair = cv2.split(self.appearance.pose.parts / np.float32(255))
        was_visible, was_hair = cv2.split(
            sample_at(face.pose.parts, cv.transform(positions, to_grid)) / np.float32(255)
        )
        interior = ramp(_measure_depth(self.appearance.pose.face.outline), *_INTERIOR)
        objects = ramp(1 - np.minimum(visible + hair, was_visible + was_hair), *_COVERED)
        objects = np.minimum(objects, cv.dilate(objects * interior, _RIM))
        strands = ramp(hair - cv.dilate(was_hair, square_kernel(2)), *_COVERED) * interior
        height, width = face.paint.shape[:2]
        x, y = cv2.split(positions)
        beyond = np.maximum.reduce([-x, -y, x - width, y - height]) / face.pose.face.unit
        return np.asarray(np.maximum.reduce([objects, strands, ramp(beyond, *_BEYOND)]))


def _measure_depth(points: Array) -> Array:
    """The signed distance from the convex hull of points, on `GRID`: that from the nearest side's line."""
    hull = cv.convexHull(points.astype(np.float32))[:, 0]
    sides = np.roll(hull, -1, axis=0) - hull
    lengths = np.linalg.norm(sides, axis=1)
    is_side = lengths > 1e-3  # the direction of a shorter one is rounding error
    normals = sides[is_side, ::-1] * np.array([-1, 1], np.float32) / lengths[is_side, None]
    distances = normals @ GRID.points.reshape(-1, 2).T - (normals * hull[is_side]).sum(1, keepdims=True)
    return np.asarray(distances.min(0).reshape(GRID.view.size))
