"""Calibration of the tone and its margin, in which lightening dark skin is the worse error."""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from person_colours.heads import TONE_GROUPS
from scenivid.imaging.geometry import Array

DARK_FROM = 6
"""The lightest tone that the margin protects."""
TOLERANCE = 1.0
"""Steps by which a tone may be too light; the labels themselves are no more exact."""
COVERAGE = 0.93
"""The share of dark samples whose tone plus margin is within `TOLERANCE`, or darker."""
_WEAKEST_RESPONSE = 0.25  # an untrained network has none, and would get an infinite slope
_SMALLEST_FACTOR = 0.5  # a few easy heads must not calibrate the margin away


@dataclass(frozen=True)
class Calibration:
    """The calibrated tone is `slope` · tone + `offset`, and its margin is `margin_factor` · margin."""

    slope: float
    offset: float
    margin_factor: float


def calibrate(tones: Array, margins: Array, labels: Array) -> Calibration:
    """Fit the network's outputs on photographs that it wasn't trained on, [n] each.

    Regression pulls estimates towards the mean, which lightens dark skin. Fitting the outputs to the labels
    and inverting that line (classical calibration) removes this bias. Each of `TONE_GROUPS` has equal weight.
    """
    balance = np.zeros(len(labels))
    for group in TONE_GROUPS.values():
        members = np.isin(labels, group)
        balance += members / max(members.sum(), 1)
    response, intercept = np.polyfit(labels, tones, 1, w=np.sqrt(balance))
    slope = 1 / max(response, _WEAKEST_RESPONSE)
    offset = -intercept * slope
    fitted = slope * tones + offset
    needed = ((labels - TOLERANCE - fitted) / margins)[labels >= DARK_FROM]
    return Calibration(
        float(slope), float(offset), max(float(np.quantile(needed, COVERAGE)), _SMALLEST_FACTOR)
    )
