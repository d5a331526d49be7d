"""Finds the value ranges of an ONNX network's input and output, which may differ.

For each input range, the extremes of the output for a black-to-white chart rule out some output ranges. Of
the remaining pairs, the best is the one that changes a landscape least.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from scenivid.styles.onnx.arrays import Images, decode, resize, to_grey
from scenivid.styles.onnx.geometry import Geometry
from scenivid.styles.onnx.options import RANGES, OnnxOptions
from scenivid.styles.onnx.probing import Probe, draw_chart, draw_landscape

_BYTE_FROM = 8.0
"""Highlights above this value mean 0..255; the other ranges don't overshoot that far."""
SIGNED_BELOW = -0.05
"""An output in -1..1 draws something darker than this, which is mid-grey."""
_MAX_UNDERSHOOT = 0.6
"""How much further an unclipped output in 0..1 may fall below 0 than it rises above 1."""
_THUMBNAIL = (32, 32)
"""Size at which images are compared, so that tones count and brush strokes don't."""
_TIE = 0.02
"""Difference between two scores, or two thumbnails, that is too small to matter."""
_MIXED_PENALTY = 1.5
"""Factor on the score of two different ranges. They are rare, and could cancel a style's own brightness."""
_MIN_CORRELATION = 0.7
"""Correlation of luma below which a result, such as a line drawing, isn't meant to have its input's tones."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class _Trial:
    """The result for the landscape with one pair of ranges."""

    options: OnnxOptions
    thumbnail: Images
    score: float
    """Low for colours and contrast that are similar to the input's, and for values within the range."""
    keeps_tones: bool

    @property
    def mixed(self) -> bool:
        return self.options.value_range != self.options.output_range

    @property
    def cost(self) -> float:
        return self.score * _MIXED_PENALTY + _TIE if self.mixed else self.score


def detect_ranges(probe: Probe, geometry: Geometry) -> OnnxOptions:
    """Return the probe's options with both ranges resolved, and warn if they are a guess."""
    given = probe.options
    if "auto" not in (given.value_range, given.output_range):
        return given
    names = RANGES if given.value_range == "auto" else [given.value_range]
    trials = [trial for name in names for trial in _try_input(probe.assuming(value_range=name), geometry)]
    equal = [trial for trial in trials if not trial.mixed]
    if equal and given.value_range != "auto":
        return equal[0].options
    if (
        given.value_range == "signed"
        and given.output_range == "auto"
        and trials[0].options.output_range == "unit"
    ):
        # A pale style stays within the stated range, like a model that returns 0..1.
        advice = "if the result is too pale, add --onnx-output-range unit"
        _log.warning("%s: its output is read as -1..1, but is never negative; %s", probe.name, advice)
        return replace(given, output_range="signed")
    eligible = [trial for trial in trials if trial.keeps_tones or not trial.mixed] if equal else trials
    best = min(eligible, key=lambda trial: trial.cost)
    found = f"input {best.options.value_range}, output {best.options.output_range}"
    _log.info("%s: value ranges: %s", probe.name, found)
    rivals = (trial for trial in trials if trial.score < best.cost + _TIE)
    if any(abs(rival.thumbnail - best.thumbnail).mean() > _TIE for rival in rivals):
        advice = "if colours look wrong, set --onnx-range and --onnx-output-range"
        _log.warning("%s: its value range is a guess (%s); %s", probe.name, found, advice)
    return best.options


def _try_input(probe: Probe, geometry: Geometry) -> Iterator[_Trial]:
    """Yield a trial for each output range that is possible with the probe's input range."""
    height, width = geometry.probe_size
    border = geometry.border
    image = draw_landscape(height - border.lost[0], width - border.lost[1])
    output = border.align(probe.run(border.pad(image)), height, width)[:, :3]
    reference = resize(to_grey(image) if output.shape[1] == 1 else image, *_THUMBNAIL)
    names = [probe.options.output_range]
    if names == ["auto"]:
        names = _possible_ranges(probe.run(draw_chart(height, width))[:, :3])
    for name in names:
        options = replace(probe.options, output_range=name)
        yield _compare(reference, decode(output, options), options)


def _possible_ranges(output: Images) -> list[str]:
    """The ranges that fit the output for the chart; there is always one."""
    darkest, highlights = np.percentile(np.nan_to_num(output, posinf=0, neginf=0), (0.1, 99.9))
    if highlights > _BYTE_FROM:
        return ["byte"]
    undershoot = -darkest - max(highlights - 1, 0)
    fits = {"signed": darkest < SIGNED_BELOW, "unit": undershoot < _MAX_UNDERSHOOT}
    return [name for name in fits if fits[name]]


def _compare(reference: Images, styled: Images, options: OnnxOptions) -> _Trial:
    if not np.isfinite(styled).all():
        return _Trial(options, reference, float("inf"), keeps_tones=False)
    small = resize(styled, *_THUMBNAIL)
    colours = abs(reference - small.clip(-1, 2)).mean()
    contrast = abs(reference.std() - small.std())
    outside = abs(styled - styled.clip(0, 1)).mean()
    lumas = [to_grey(image).ravel() for image in (reference, small)]
    keeps_tones = np.ptp(lumas[1]) > 0 and np.corrcoef(lumas)[0, 1] > _MIN_CORRELATION
    return _Trial(options, small.clip(0, 1), float(colours + contrast + outside), bool(keeps_tones))
