"""Chooses for each shot whether its keyframes are animated as cels or follow the optical flow.

Optical flow moves each pixel by itself. That suits a painterly keyframe whose outlines lie on the filmed
ones, and a scene or an action that no stiff sheet can follow. It tears flat colours and displaced outlines as
soon as a figure moves.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby

import cv2
import numpy as np

from scenivid.errors import ConfigError, DependencyError
from scenivid.imaging.filters import ramp, square
from scenivid.imaging.planes import cv
from scenivid.keyframes.cels.camera import fit_flow
from scenivid.keyframes.cels.masks import find_centre, grow
from scenivid.keyframes.cels.matching import (
    measure_difference,
    measure_mismatch,
    measure_texture,
    register,
)
from scenivid.keyframes.cels.sightings import glance_at_figures
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.outlines import EdgeOrientations
from scenivid.keyframes.rendering.cels.mesh import Texture, sample, view_through
from scenivid.keyframes.rendering.correspondences import Mask
from scenivid.keyframes.rendering.flow import to_grey
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import FrameSampler, SampledFrame
from scenivid.motion.consistency import working_size
from scenivid.motion.sampler import displace
from scenivid.pixels import Bitmap

_EXAMINED = 3
"""Keyframes of a shot that are examined."""
_MIN_FIGURES = 0.004
"""Fraction of a frame that its figures must cover."""
_UNTOUCHED_LEVELS = 6
_MAX_UNTOUCHED = 0.5
"""Fraction of the figures that may be the filmed ones, within that many levels. Those must move as filmed."""
_PAINTING_SIDE = 512
"""Longer side at which a painting is examined, in pixels."""
_FLAT_LEVELS = 8
"""Range of a 3 × 3 neighbourhood up to which paint is flat."""
_MAX_REACH_S = 2.0
"""Longest time from a keyframe at which the warps are compared."""
_SUDDEN_S = 0.2
"""Time from a keyframe at which `_Evidence.sudden` is measured."""
_WRONG_LEVELS = 10.0
"""Mismatch from which a warp doesn't reproduce a pixel."""
_FLATNESS_WEIGHT = 1.5
_MAX_LOOSE_SCENE = 0.1
_MELTING_WEIGHT = 0.9
_CUT_OFF_WEIGHT = 4.6
_TRACED = (0.6, 0.75)
"""A ramp of `_Evidence.fit`, over which a painting counts as traced from its frame."""
_TRACED_WEIGHT = 0.3
_BIAS = 0.27
"""The weights of `_Evidence.favours_flow`. They were set on 15 clips with keyframes from video models."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class _Evidence:
    """What one keyframe says about the two methods. All are fractions."""

    fit: float
    """The correlation of the painting's edges with the frame's."""
    flatness: float
    """Of the painting's pixels, those without a gradient."""
    loose_scene: float
    """Of the background, what dense flow reproduces in a distant frame, and a stiff sheet doesn't."""
    melting: float
    """Of the figures, what dense flow doesn't reproduce there."""
    sudden: float
    """The same a moment after the keyframe. A cel can't follow such action, and holds its pose."""
    cut_off: float
    """Of the frame's border, what the figures cover. A cel lacks what enters from there."""

    @property
    def favours_flow(self) -> float:
        """Positive if optical flow is expected to look better."""
        painting = self.fit - _FLATNESS_WEIGHT * self.flatness + _TRACED_WEIGHT * ramp(self.fit, *_TRACED)
        figures = (_CUT_OFF_WEIGHT * self.cut_off - _MELTING_WEIGHT) * self.melting + self.sudden
        return painting + min(self.loose_scene, _MAX_LOOSE_SCENE) + figures + _BIAS


def choose_cel_shots(
    propagation: str, sampler: FrameSampler, keyframes: Sequence[SampledKeyframe]
) -> set[int]:
    """Return the shots to animate as cels. Only those with keyframes can be.

    Args:
        propagation: one of `options.PROPAGATIONS`.
        keyframes: in order of time.

    Raises:
        ConfigError: cels are asked for, but a keyframe is transparent.
    """
    layer = next((keyframe for keyframe in keyframes if keyframe.has_alpha), None)
    if propagation == "cels" and layer:
        raise ConfigError(
            f"--propagation cels needs opaque keyframes, but {layer.path} is transparent: use flow"
        )
    if propagation == "flow" or layer:
        return set()
    shots = {shot: list(own) for shot, own in groupby(keyframes, lambda keyframe: keyframe.sample.shot)}
    try:
        return {shot for shot, own in shots.items() if propagation == "cels" or _prefers_cels(sampler, own)}
    except DependencyError:  # the people parser can't run here
        return set()


def _prefers_cels(sampler: FrameSampler, keyframes: Sequence[SampledKeyframe]) -> bool:
    samples = [one for one in sampler.samples if one.shot == keyframes[0].sample.shot]
    examined = np.unique(np.linspace(0, len(keyframes) - 1, _EXAMINED).round().astype(int))
    found = []
    for index in examined:
        time = keyframes[index].sample.time
        near = samples[int(np.argmin([abs(abs(one.time - time) - _SUDDEN_S) for one in samples]))]
        found.append(_examine(sampler, keyframes[index], near, _find_farthest(samples, keyframes, index)))
    scores = [evidence.favours_flow for evidence in found if evidence]
    _log.debug("evidence for the method of shot %d: %s", keyframes[0].sample.shot, found)
    return bool(scores) and float(np.mean(scores)) < 0


def _find_farthest(
    samples: Sequence[SampledFrame], keyframes: Sequence[SampledKeyframe], index: int
) -> SampledFrame:
    """The most distant frame that is nearer to this keyframe than to any other."""
    times = np.array([float(one.time) for one in samples])
    distances = np.abs(times[:, None] - [float(keyframe.sample.time) for keyframe in keyframes])
    is_own = (distances.argmin(1) == index) & (distances[:, index] <= _MAX_REACH_S)
    return samples[int(np.argmax(np.where(is_own, distances[:, index], -1)))]


def _examine(
    sampler: FrameSampler, keyframe: SampledKeyframe, near: SampledFrame, distant: SampledFrame
) -> _Evidence | None:
    """None if the keyframe has no painted figure."""
    example = keyframe.example
    size = working_size(*keyframe.size, _PAINTING_SIDE)
    source, painting = resize_image(example.source, size), resize_image(example.painting, size)
    figures = glance_at_figures(source)
    untouched = measure_difference(source, painting) <= _UNTOUCHED_LEVELS
    if figures.mean() < _MIN_FIGURES or untouched[figures].mean() > _MAX_UNTOUCHED:
        return None
    gradient = cv.morphologyEx(to_grey(painting), cv2.MORPH_GRADIENT, square(1))
    first, second = sampler.load_image(keyframe.sample), sampler.load_image(distant)
    figures = resize_image(figures.view(np.uint8), first.shape[:2]) > 0
    return _Evidence(
        EdgeOrientations(painting).correlation(EdgeOrientations(source)),
        float((gradient <= _FLAT_LEVELS).mean()),
        *_compare_warps(first, second, figures),
        _measure_sudden(first, sampler.load_image(near), figures),
        float(np.concatenate([*figures[[0, -1]], *figures.T[[0, -1]]]).mean()),
    )


def _measure_sudden(first: Bitmap, second: Bitmap, figures: Mask) -> float:
    """`_Evidence.sudden`. A cel does follow a figure that only travels, so the flow may begin there."""
    later = glance_at_figures(second)
    if not (later.any() and figures.any()):
        return 0.0
    travel = np.full((*figures.shape, 2), find_centre(later) - find_centre(figures), np.float32)
    mismatches = (
        measure_mismatch(first, displace(image, register(first, image)))
        for image in (second, displace(second, travel))
    )
    return min(float((mismatch[figures] > _WRONG_LEVELS).mean()) for mismatch in mismatches)


def _compare_warps(first: Bitmap, second: Bitmap, figures: Mask) -> tuple[float, float]:
    """`_Evidence.loose_scene` and `melting`."""
    size = first.shape[0], first.shape[1]
    flow = register(first, second)
    scene = ~grow(figures | glance_at_figures(second), 5)
    texture = Texture.of_frame(second, size)
    pixels = view_through(fit_flow(flow, measure_texture(first) * scene)[0], texture, size)
    scene &= ((pixels >= 0) & (pixels < size[::-1])).all(2)
    dense, stiff = (
        measure_mismatch(first, one) > _WRONG_LEVELS
        for one in (displace(second, flow), sample(second, pixels))
    )
    # A scene that is mostly hidden by the figures matters less.
    return float((stiff & ~dense & scene).sum() / max(scene.sum(), scene.size / 2)), float(
        (dense & figures).sum() / max(figures.sum(), 1)
    )
