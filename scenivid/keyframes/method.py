"""Chooses for each shot whether its keyframes are animated as cels or follow the optical flow.

Optical flow moves each pixel by itself. It tears a figure wherever it loses the filmed one, and wherever a
painted outline lies beside the filmed one. So figures are cels, unless the flow is shown to keep them whole,
or the keyframe is only a filtered frame: synthesis then repeats the filter wherever the flow is lost.
"""

from __future__ import annotations

import logging
from collections.abc import Sequence
from itertools import groupby

import numpy as np

from scenivid.errors import ConfigError, DependencyError
from scenivid.imaging.planes import cv
from scenivid.imaging.ramps import ramp
from scenivid.keyframe_rendering.cels.mesh import grid_nodes
from scenivid.keyframes.cels.camera import fit_flow
from scenivid.keyframes.cels.masks import grow
from scenivid.keyframes.cels.matching import (
    measure_difference,
    measure_mismatch,
    measure_texture,
    register,
    squared_length,
)
from scenivid.keyframes.cels.sightings import glance_at_figures
from scenivid.keyframes.filtered import is_filtered
from scenivid.keyframes.frame import resize_image
from scenivid.keyframes.outlines import correlate_outlines
from scenivid.keyframes.sampled import SampledKeyframe
from scenivid.keyframes.scan import FrameSampler, SampledFrame
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Effort
from scenivid.motion.sampler import displace

_EXAMINED = 3
"""Keyframes of a shot that are examined."""
_MIN_FIGURES = 0.004
"""Fraction of a frame that its figures must cover."""
_UNTOUCHED_LEVELS = 6
_MAX_UNTOUCHED = 0.5
"""Fraction of the figures that may be the filmed ones, within that many levels. Those must move as filmed."""
_PAINTING_SIDE = 512
"""Longer side at which a painting is examined, in pixels."""
_SURROUNDINGS_PX = 8
"""Margin around the figures that must be filtered too, at that size. Enlarged outlines lie there."""
_MAX_REACH_S = 2.0
"""Longest time from a keyframe at which the flow is tried."""
_WRONG_LEVELS = 10.0
"""Mismatch from which a warp doesn't reproduce a pixel."""
_OUTLINE_PX = 4
"""Distance from the filmed figures within which outlines are theirs, at the tracking size."""
_MOVED_PX = 2.0
"""Distance from the background's motion, at that size, from which a part of a figure has moved."""
_MAX_TORN = 0.02
"""The share of the figures that the flow may tear: less than a hand."""
_TRACED = (0.75, 0.45)
"""A ramp of the correlation of their painted and filmed outlines, over which any motion tears them."""
_log = logging.getLogger(__name__)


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
    for index in examined:
        torn = _measure_tearing(sampler, keyframes[index], _find_farthest(samples, keyframes, index))
        _log.debug("optical flow would tear %.0f %% of the figures in %s", 100 * torn, keyframes[index].name)
        if torn > _MAX_TORN:
            return True
    return False


def _find_farthest(
    samples: Sequence[SampledFrame], keyframes: Sequence[SampledKeyframe], index: int
) -> SampledFrame:
    """The most distant frame that is nearer to this keyframe than to any other."""
    times = np.array([float(one.time) for one in samples])
    distances = np.abs(times[:, None] - [float(keyframe.sample.time) for keyframe in keyframes])
    is_own = (distances.argmin(1) == index) & (distances[:, index] <= _MAX_REACH_S)
    return samples[int(np.argmax(np.where(is_own, distances[:, index], -1)))]


def _measure_tearing(sampler: FrameSampler, keyframe: SampledKeyframe, distant: SampledFrame) -> float:
    """The share of a keyframe's redrawn figures that the flow to a distant frame tears; 0 without any."""
    example = keyframe.example
    size = working_size(*keyframe.size, _PAINTING_SIDE)
    source, painting = resize_image(example.source, size), resize_image(example.painting, size)
    figures = glance_at_figures(source)
    untouched = measure_difference(source, painting) <= _UNTOUCHED_LEVELS
    if figures.mean() < _MIN_FIGURES or untouched[figures].mean() > _MAX_UNTOUCHED:
        return 0.0
    if is_filtered(source, painting, grow(figures, _SURROUNDINGS_PX)):
        return 0.0
    first, second = sampler.load_image(keyframe.sample), sampler.load_image(distant)
    size = first.shape[0], first.shape[1]
    figures = grow(resize_image(figures.view(np.uint8), size) > 0, _OUTLINE_PX)
    flow = register(first, second, Effort.BRISK)
    lost = measure_mismatch(first, displace(second, flow)) > _WRONG_LEVELS
    camera = fit_flow(flow, measure_texture(first) * ~grow(figures, 2 * _OUTLINE_PX))[0] - grid_nodes(size)
    moved = squared_length(flow - cv.resize(camera, size[::-1])) > _MOVED_PX**2
    displaced = ramp(correlate_outlines(source, painting, figures), *_TRACED)
    return float(np.maximum(lost, displaced * moved)[figures].mean())
