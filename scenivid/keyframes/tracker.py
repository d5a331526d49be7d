"""Tracks a painted keyframe, and the keyframes synthesized for new content, from frame to frame.

The correspondences with the keyframe (the *anchor*) are tracked everywhere, even where another one is
used. At each step they are smoothed and then registered against the keyframe itself, so drift doesn't
accumulate, and the keyframe returns wherever the source looks like it again. Errors are in 8-bit levels.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.imaging.filters import square_kernel
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframe_rendering.correspondences import (
    Correspondences,
    Mask,
    compose,
    identity_map,
    in_bounds,
    sample_exemplars,
    warp,
)
from scenivid.keyframe_rendering.flow import (
    FILL_SIGMA,
    estimate_flow,
    fill_flat_areas,
    follow_figure,
    local_error,
    local_mean,
    pin_background,
    static_background,
    texture_confidence,
    to_grey,
)
from scenivid.keyframe_rendering.redraw import detect_change, grow_mask
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Bitmap

_PAINTED_LIMITS = 26.0, 0.24
"""Colour error and structure error (0 to 1) up to which a pixel still matches a painted keyframe."""
_SYNTHESIZED_LIMITS = 26.0, 0.16
"""The limits for a synthesized exemplar, which is cheap to replace."""
_REACQUIRE_LIMITS = 16.0, 0.18
"""The limits for a keyframe to return where it was lost, or to be recognised in another shot."""
_STRUCTURE_SIGMA = 4.0
"""Standard deviation, in pixels, of the structure error's blur."""
_STRUCTURE_FLOOR = 4.0
"""The contrast that is hardly visible."""
_MAX_AREA_CHANGE = 5.0
"""Largest factor by which the area of paint may grow or shrink."""
_MIN_SYNTHESIS_PX = 19
"""Side of the smallest area that gets a synthesized exemplar; smaller ones are redrawn in each frame."""
_MIN_REGISTERED_FRACTION = 0.03
"""Up to this fraction of a frame, synthesized areas only follow the flow, which saves a third of the time."""
_CORRECTION_SIGMA = 1.5
"""Standard deviation, in pixels, of the blur of the corrections from registration."""
_RIPPLE_SIGMA = 4.0
"""Standard deviation, in pixels, of the blur that removes ripples from the anchor."""
_MAX_RIPPLE_PX = 3.0
"""The largest size of those ripples."""
_MISMATCH_ERROR = 14.0
"""Error at which a correspondence has lost most of its weight."""
_SMOOTHING_TOLERANCE = 1.0
"""Error by which the smoothed anchor may match worse and still be preferred."""
_MIN_IMPROVEMENT = 0.5
"""Error that a correction must remove; a smaller gain would only fit the noise."""
_SEPARATE_OBJECT_PX = 10.0
"""Difference from the surrounding offsets beyond which a changed area is a separate object."""
_DAMPING = 6.0
"""Squared luma gradient, in levels per pixel, below which sub-pixel corrections fade out."""
_CAMERA_CONFIDENCE = 0.95
"""The `texture_confidence` that a pixel needs to be used for estimating the camera's motion."""
_CAMERA_ERROR_RATIOS = 1.25, 1.6
"""Ratio of the error with the camera's motion to that with a pixel's own motion, up to which the first is
used and from which the second is."""
_NOISE = 2.0
"""Error that noise causes."""
_STRIDE_PX = 6
_MIN_SAMPLES = 50
_INLIER_PX = 1.0
"""Reprojection error up to which a sample moves with the camera."""
_MIN_HOMOGRAPHY_INLIERS = 0.45
"""Fraction of inliers that a homography needs."""
_MIN_SIMILARITY_INLIERS = 0.2
"""Fraction of inliers that the fallback, a similarity transform, needs."""


@dataclass(frozen=True, eq=False)
class TrackingState:
    """The correspondences of one frame with the keyframes, and where they are still reliable."""

    image: Bitmap
    mapping: Correspondences
    """Where each pixel takes its paint from."""
    matched: Mask
    """Where the source of that paint still looks like the frame."""
    anchor: Correspondences | None
    """The position of each pixel in the keyframe; None if only synthesized exemplars are tracked."""

    def replace_where(self, mask: Mask, mapping: Correspondences) -> TrackingState:
        """Return a copy that uses `mapping`, and counts as matched, where the mask is set."""
        return replace(self, mapping=self.mapping.replace_where(mask, mapping), matched=self.matched | mask)


class Tracker:
    """Tracks keyframes by the optical flow of their source frames. All images and masks have one size."""

    def __init__(self, sources: Sequence[Bitmap], strokes: Sequence[Mask], figures: Sequence[Bitmap]) -> None:
        """Begin with the source frames of the painted keyframes.

        Args:
            strokes: where each keyframe has opaque strokes, which no synthesized keyframe may replace.
            figures: the `figure_mask` of each keyframe if they are transparent; else empty.
        """
        self._dis, self._strokes, self._figures = Dis(Effort.BRISK), strokes, figures
        self.sources = dict(enumerate(sources))
        """The source frame of each keyframe and, at higher indices, of each synthesized exemplar in use."""

    def start_at(self, index: int) -> TrackingState:
        """Return the tracking state at the frame of keyframe `index`, where each pixel maps to itself."""
        mapping = identity_map(self.sources[index].shape[:2], index)
        anchor = mapping if index < len(self._strokes) else None
        return TrackingState(self.sources[index], mapping, mapping.exact, anchor)

    def match_keyframe(self, image: Bitmap, index: int) -> TrackingState:
        """Return the state at a frame of another shot, by matching it directly against a keyframe."""
        flow = estimate_flow(self._dis, image, self.sources[index])
        anchor = compose(identity_map(image.shape[:2], index), flow)
        return TrackingState(image, anchor, self._errors(image, anchor).within(*_REACQUIRE_LIMITS), anchor)

    def step(self, last: TrackingState, image: Bitmap) -> TrackingState:
        """Track from the last frame to a nearby one, forwards or backwards in time."""
        confidence = texture_confidence(image)
        flow = fill_flat_areas(estimate_flow(self._dis, image, last.image), confidence)
        flow = pin_background(flow, confidence)
        mapping = compose(last.mapping, flow)
        synthesized = mapping.index >= len(self._strokes)
        matched = np.zeros_like(synthesized)
        if synthesized.mean() > _MIN_REGISTERED_FRACTION:
            mapping = self._snap_to_camera(image, self._register(image, mapping, confidence), confidence)
        if synthesized.any():
            matched = self._errors(image, mapping).within(*_SYNTHESIZED_LIMITS)
        if last.anchor is None:
            return TrackingState(image, mapping, matched, None)
        anchor = self._correct_drift(image, compose(last.anchor, flow), confidence)
        index = int(anchor.index[0, 0])
        if self._figures:
            source, figure = self.sources[index], self._figures[index]
            anchor.offset[:] = follow_figure(anchor.offset, image, source, figure, confidence)
        anchor.offset[:, static_background(anchor.offset, confidence)] = 0
        errors = self._errors(image, anchor)
        strokes = warp(self._strokes[index].view(np.uint8), anchor.offset, cv2.INTER_NEAREST) > 0
        strokes &= errors.within(_PAINTED_LIMITS[0], 1)
        reacquired = large_areas(errors.within(*_REACQUIRE_LIMITS))
        synthesized = large_areas(synthesized & ~reacquired & errors.usable) | (synthesized & ~errors.usable)
        synthesized &= ~strokes
        matched = np.where(synthesized, matched, strokes | errors.within(*_PAINTED_LIMITS))
        return TrackingState(image, anchor.replace_where(synthesized, mapping), matched, anchor)

    def predict(self, mapping: Correspondences) -> Bitmap:
        """Assemble the frame that `mapping` predicts from the keyframes' source frames."""
        return sample_exemplars(self.sources, mapping)

    def error(self, image: Bitmap, mapping: Correspondences, side: int = 7) -> Plane:
        """Return the local mean absolute error, 0 to 255, of predicting `image` through `mapping`."""
        return local_error(image, self.predict(mapping), side)

    def _smooth(self, image: Bitmap, anchor: Correspondences, confidence: Plane) -> Correspondences:
        """Smooth the offsets into the painted keyframe, and fill them in where they don't match the frame."""
        inside = in_bounds(anchor.offset)
        trust = np.exp(-np.square(self.error(image, anchor) / _MISMATCH_ERROR))
        if (trust * inside).mean() < 0.05:
            return anchor
        ripples = anchor.offset - np.stack([_fast_blur(plane, _RIPPLE_SIGMA) for plane in anchor.offset])
        offset = anchor.offset - ripples * (np.abs(ripples).max(axis=0) < _MAX_RIPPLE_PX)
        lost = np.clip(1.5 - 3 * trust, 0, 1) * inside
        offset += lost * (local_mean(offset, trust**2 * inside * (confidence + np.float32(0.1))) - offset)
        return replace(anchor, offset=offset)

    def _register(self, image: Bitmap, mapping: Correspondences, confidence: Plane) -> Correspondences:
        """Correct a mapping by the flow from the frame to its prediction, wherever that lowers the error."""
        predicted = self.predict(mapping)
        flow = estimate_flow(self._dis, image, predicted)
        correction = [cv2.GaussianBlur(plane * confidence, (0, 0), _CORRECTION_SIGMA) for plane in flow]
        corrected = compose(mapping, np.stack(correction))
        better = self.error(image, corrected) < local_error(image, predicted) - _MIN_IMPROVEMENT
        return mapping.replace_where(better & (mapping.index == corrected.index), corrected)

    def _correct_drift(self, image: Bitmap, anchor: Correspondences, confidence: Plane) -> Correspondences:
        """Remove the drift that the offsets into the painted keyframe accumulate from frame to frame."""
        refined = self._register(image, self._smooth(image, anchor, confidence), confidence)
        improvement = self.error(image, anchor) - self.error(image, refined)
        anchor = anchor.replace_where(cv2.blur(improvement, (9, 9)) > -_SMOOTHING_TOLERANCE, refined)
        # The flow crumples an open eye to make it look closed. Such areas follow their surroundings.
        change = grow_mask(detect_change(image, self.predict(anchor)), 9) / np.float32(255)
        delta = local_mean(anchor.offset, (change == 0) * (confidence + np.float32(0.1))) - anchor.offset
        anchor.offset[:] += delta * (change * (np.abs(delta).max(axis=0) < _SEPARATE_OBJECT_PX))
        unchanged = np.subtract(1, change, dtype=np.float32)
        for _ in range(2):
            anchor = compose(anchor, _subpixel_flow(image, self.predict(anchor), unchanged))
        return self._snap_to_camera(image, anchor, confidence)

    def _snap_to_camera(self, image: Bitmap, mapping: Correspondences, confidence: Plane) -> Correspondences:
        """Use the camera's motion wherever it explains the frame about as well as the pixels' own motion.

        Otherwise the errors of single pixels add up from frame to frame and bend strokes.
        """
        rigid = mapping.offset.copy()
        for index in mapping.used_indices():
            uses = mapping.index == index
            if (
                camera := camera_offsets(mapping.offset, uses & (confidence > _CAMERA_CONFIDENCE))
            ) is not None:
                np.copyto(rigid, camera, where=uses)
        weight = np.square(np.square(confidence)) + np.float32(1e-3)  # edges count more than noise
        error, rigid_error = (
            _fast_blur(weight * (self.error(image, candidate, 3) + _NOISE), FILL_SIGMA)
            for candidate in (mapping, replace(mapping, offset=rigid))
        )
        low, high = _CAMERA_ERROR_RATIOS
        blend = np.clip((high - rigid_error / error) / (high - low), 0, 1)
        return replace(mapping, offset=mapping.offset + blend * (rigid - mapping.offset))

    def _errors(self, image: Bitmap, mapping: Correspondences) -> _MatchErrors:
        predicted = self.predict(mapping)
        colour = local_error(cv.GaussianBlur(image, (0, 0), 2.0), cv.GaussianBlur(predicted, (0, 0), 2.0))
        usable = in_bounds(mapping.offset) & ~_is_distorted(mapping)
        return _MatchErrors(colour, _structure_error(image, predicted), usable)


def large_areas(mask: Mask) -> Mask:
    """Remove the areas of a mask that are too small to be worth synthesizing a keyframe for."""
    return np.asarray(
        cv2.morphologyEx(mask.view(np.uint8), cv2.MORPH_OPEN, square_kernel(_MIN_SYNTHESIS_PX // 2)) > 0
    )


def camera_offsets(offset: Plane, mask: Mask) -> Plane | None:
    """Fit the camera's motion by RANSAC to the offsets from a frame to a keyframe, [2, h, w], in `mask`.

    Returns:
        The offsets that the camera's motion alone would cause, [2, h, w]; None if no model fits.
    """
    row, column = np.nonzero(mask[::_STRIDE_PX, ::_STRIDE_PX])
    if len(row) < _MIN_SAMPLES:
        return None
    points = _STRIDE_PX * np.stack([column, row], axis=1).astype(np.float32)
    targets = points + offset[:, ::_STRIDE_PX, ::_STRIDE_PX][:, row, column].T
    homography, inliers = cv2.findHomography(points, targets, cv2.RANSAC, _INLIER_PX, maxIters=300)
    if homography is None or inliers.mean() < _MIN_HOMOGRAPHY_INLIERS:
        similarity, inliers = cv2.estimateAffinePartial2D(points, targets, ransacReprojThreshold=_INLIER_PX)
        if similarity is None or inliers.mean() < _MIN_SIMILARITY_INLIERS:
            return None
        homography = np.vstack([similarity, [0, 0, 1]])
    rows, columns = np.indices(mask.shape, np.float32)
    projected = cv2.perspectiveTransform(np.dstack([columns, rows]), homography)
    return np.stack([projected[..., 0] - columns, projected[..., 1] - rows])


@dataclass(frozen=True, eq=False)
class _MatchErrors:
    """The colour and structure errors, per pixel, between a frame and the warped source of its keyframes."""

    colour: Plane
    structure: Plane
    usable: Mask
    """Where the paint comes from inside its exemplar and isn't distorted."""

    def within(self, max_colour: float, max_structure: float) -> Mask:
        return np.asarray(self.usable & (self.colour < max_colour) & (self.structure < max_structure))


def _subpixel_flow(image: Bitmap, predicted: Bitmap, weight: Plane) -> Plane:
    """Estimate flow of up to one pixel between nearly equal images: one step of Lucas & Kanade (1981)."""
    first, second = (
        cv2.GaussianBlur(to_grey(rgb).astype(np.float32), (5, 5), 0) for rgb in (image, predicted)
    )
    dx, dy = (cv2.Sobel(second, -1, *axis, scale=1 / 8) for axis in ((1, 0), (0, 1)))
    dt = first - second
    dt -= cv2.blur(dt, (15, 15))  # lighting
    products = dx * dx, dy * dy, dx * dy, dx * dt, dy * dt
    xx, yy, xy, xt, yt = (cv2.blur(cv2.blur(product * weight, (7, 7)), (7, 7)) for product in products)
    xx, yy = xx + _DAMPING, yy + _DAMPING
    return np.asarray(np.clip(np.stack([yy * xt - xy * yt, xx * yt - xy * xt]) / (xx * yy - xy * xy), -1, 1))


def _structure_error(image: Bitmap, predicted: Bitmap) -> Plane:
    """Return the local difference of two images' band-passed luma, relative to its contrast, 0 to 1."""
    lumas = (cv.GaussianBlur(to_grey(rgb).astype(np.float32), (0, 0), 1.0) for rgb in (image, predicted))
    first, second = (luma - _fast_blur(luma, 5.0) for luma in lumas)
    contrast = _fast_blur(np.abs(first) + np.abs(second), _STRUCTURE_SIGMA)
    return np.asarray(_fast_blur(np.abs(first - second), _STRUCTURE_SIGMA) / (contrast + _STRUCTURE_FLOOR))


def _fast_blur(plane: Plane, sigma: float) -> Plane:
    """Approximate a Gaussian blur by two box filters, whose cost doesn't grow with their size."""
    side = 2 * round(1.22 * sigma) + 1
    return np.asarray(cv2.blur(cv2.blur(plane, (side, side)), (side, side)), np.float32)


def _is_distorted(mapping: Correspondences) -> Mask:
    """Return where the mapping's Jacobian stretches or compresses paint too much to look like strokes."""
    # Offsets into different exemplars can't be compared.
    seam = cv2.morphologyEx(mapping.index, cv2.MORPH_GRADIENT, square_kernel(1)) > 0
    ux, uy, vx, vy = (
        _fast_blur(cv.Sobel(plane, -1, *axis, scale=1 / 8) * ~seam, 3.0)
        for plane in mapping.offset
        for axis in ((1, 0), (0, 1))
    )
    area = np.abs((1 + ux) * (1 + vy) - uy * vx)
    return np.asarray((area > _MAX_AREA_CHANGE) | (area < 1 / _MAX_AREA_CHANGE))
