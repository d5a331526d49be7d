"""A face in a painted keyframe, analysed once so that it can take any pose."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.geometry import Array, compose, invert, lerp, map_points, sample_at, warp_affine
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.faces.eye_shape import find_eye
from scenivid.keyframe_rendering.faces.eyes import PaintedEye, limit_gaze, lower_lid
from scenivid.keyframe_rendering.faces.mouth import PaintedMouth
from scenivid.keyframe_rendering.faces.patch import blend
from scenivid.keyframe_rendering.faces.pose import GRID, Pose
from scenivid.keyframe_rendering.faces.realism import is_realistic
from scenivid.perception.faces.face import BROWS, CHEEKS, EYE_RINGS, LIPS, OVAL, Face
from scenivid.pixels import Bitmap

SHUT = 0.3
"""The `Pose.openness` below which an eye counts as shut."""

_RETOUCHED = (8.0, 24.0)  # a ramp of the difference from the frame, in 8-bit levels, to the paint's opacity
_UNTOUCHED = 3  # the median difference up to which a face is the filmed one, with strokes on it
_OPAQUE = 200  # the mean alpha from which paint hides a feature
_SKIN = [*CHEEKS[0], *CHEEKS[1], 168, 6, 197, 195, 5, 9, 8, 122, 351, 196, 419, 206, 426]  # mesh points
_ON_FACE = 0.25  # the share of a stroke that must lie on the face for all of it to follow the mesh
_AROUND_LIPS = (1.2, 1.8)  # in their width and height; lipstick doesn't reach this far
_WHITE_GAIN = 1.3  # teeth divided by the skin's brightest channel
_WHITE_LEVELS = (0.55, 0.96)  # their limits
_WHITE_TINT = 0.18  # the share of the skin's hue in them


@dataclass(frozen=True, eq=False)
class PaintedFace:
    """One face in one keyframe."""

    pose: Pose
    paint: Bitmap
    """The whole keyframe."""
    mesh: Array
    """The painting's landmarks, in the head coordinates of `pose`, [468, 2]."""
    eyes: tuple[PaintedEye | None, ...]
    """None for an eye that is shut, hidden or not painted."""
    bare_eyes: tuple[bool, ...]
    """Whether each eye comes from the video, because the paint is transparent or realistic there."""
    mouth: PaintedMouth
    is_retouched: bool
    """Whether `paint` holds the strokes of an opaque keyframe that otherwise shows the filmed face."""
    attached: Bitmap | None
    """In a transparent keyframe, 255 on the face's strokes; None if they are part of a larger figure."""
    source: Bitmap
    """The frame under the painting, RGB."""
    is_realistic: bool = False

    @classmethod
    def of(
        cls, paint: Bitmap, frame: Bitmap, pose: Pose, landmarks: Array, is_drawn: bool = False
    ) -> PaintedFace:
        """Analyse a keyframe, given the RGB frame under it and its own landmarks in pixels.

        Args:
            is_drawn: it is known not to be realistic, which shut eyes wouldn't show.
        """
        face = pose.face
        rgb = composite(paint, frame)
        inside = _fill_face(face, paint.shape)
        difference = _difference(rgb, frame)
        is_opaque = paint[..., 3][inside].min() == 255
        is_retouched = bool(is_opaque and np.median(difference[inside]) <= _UNTOUCHED)
        attached = None if is_opaque else _find_attached(paint, inside, face)
        if is_retouched:
            opacity = cv.morphologyEx(
                ramp(difference.astype(np.float32), *_RETOUCHED), cv2.MORPH_CLOSE, square_kernel(1)
            )
            paint = blend(np.zeros_like(paint), paint, opacity)
        elif attached is not None:
            paint = paint & attached[..., None]

        def is_covered(points: Array, scale: float | tuple[float, float] = 1.0) -> bool:
            probes = map_points(face.matrix, lerp(points.mean(0), points, np.array(scale)))
            return bool(sample_at(paint, probes)[:, 3].mean() > _OPAQUE)

        if (
            not is_drawn
            and is_covered(face.mesh)
            and is_covered(face.lids[:, -1])
            and is_realistic(rgb, frame, face)
        ):
            mouth = PaintedMouth.of(paint, pose, face.mesh, None)
            return cls(
                pose,
                paint,
                face.mesh,
                (None, None),
                (True, True),
                mouth,
                is_retouched,
                attached,
                frame,
                is_realistic=True,
            )
        mesh = map_points(invert(face.matrix), landmarks) if is_covered(face.mesh) else face.mesh
        skin = np.median(sample_at(rgb, map_points(face.matrix, mesh[_SKIN])), axis=0)
        bare_eyes = tuple(not is_covered(ring, 0.5) for ring in mesh[EYE_RINGS])
        eyes = []
        for side, ring in enumerate(mesh[EYE_RINGS]):
            is_open = not bare_eyes[side] and pose.openness[side] >= SHUT
            shape = find_eye(rgb, face.matrix, ring, mesh[BROWS[side]], skin) if is_open else None
            eyes.append(PaintedEye.of(paint, face.matrix, shape) if shape else None)
        white = _choose_white(skin / 255) if is_covered(mesh[LIPS], _AROUND_LIPS) else None
        mouth = PaintedMouth.of(paint, pose, mesh, white)
        return cls(pose, paint, mesh, tuple(eyes), bare_eyes, mouth, is_retouched, attached, frame)

    def animate_eyes(self, image: Bitmap, pose: Pose) -> Bitmap:
        """Return `paint` or `source` with the lids and the gaze of another pose."""
        result = image.copy()
        for side, eye in enumerate(self.eyes):
            painted = self.pose.openness[side]
            closure = ramp(pose.openness[side], painted, 0) if painted >= SHUT else 0.0
            if eye is not None:
                eye.animate(result, closure, limit_gaze(pose.gaze) - limit_gaze(self.pose.gaze))
            elif self.bare_eyes[side]:
                lower_lid(result, self.pose.face, side, closure)
        return result


def composite(paint: Bitmap, frame: Bitmap) -> Bitmap:
    """Lay premultiplied RGBA over an RGB or premultiplied RGBA image."""
    channels = frame.shape[2]
    remaining = cv.multiply(frame, cv.merge([255 - paint[..., 3]] * channels), scale=1 / 255)
    return np.asarray(cv.add(remaining, np.ascontiguousarray(paint[..., :channels])), np.uint8)


def is_face_painted(paint: Bitmap, frame: Bitmap, face: Face) -> bool:
    """Whether a keyframe changes anything in a face."""
    difference = _difference(composite(paint, frame), frame)
    return bool((difference[_fill_face(face, paint.shape)] > _RETOUCHED[1]).any())


def _difference(one: Bitmap, other: Bitmap) -> Array:
    return np.asarray(np.maximum.reduce(cv2.split(cv2.absdiff(one, other))))


def _fill_face(face: Face, shape: tuple[int, ...]) -> Array:
    mask = np.zeros(shape[:2], np.uint8)
    cv.fillPoly(mask, [np.rint(face.points[OVAL, :2]).astype(np.int32)], 1)
    return mask > 0


def _find_attached(paint: Bitmap, inside: Array, face: Face) -> Bitmap | None:
    """The strokes on a face, with the ends that stick out; None if the face is part of a larger figure."""
    count, labels = cv.connectedComponents(cv.dilate(np.ascontiguousarray(paint[..., 3]), square_kernel(1)))
    shares = np.bincount(labels[inside], minlength=count) / np.bincount(labels.ravel()).clip(1)
    shares[0] = 0
    to_grid = invert(compose(face.matrix, GRID.view.matrix))
    on_grid = warp_affine(np.ones(GRID.view.size, np.uint8), to_grid, inside.shape, cv2.BORDER_CONSTANT)
    attached = (shares > 0)[labels]
    if (shares[shares > 0] < _ON_FACE).any() or not on_grid[attached].all():
        return None
    return np.asarray(attached * np.uint8(255))


def _choose_white(skin: Array) -> Array:
    peak = skin.max() + 1e-3
    return np.asarray(np.clip(_WHITE_GAIN * peak, *_WHITE_LEVELS) * lerp(1, skin / peak, _WHITE_TINT))
