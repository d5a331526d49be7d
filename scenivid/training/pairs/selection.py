"""Selects the pairs whose two images have matching segmentations.

The official filter compares a cross-entropy of probability-like scores with a threshold close to chance
(docs/paper.md). Here a pair's score is the mean IoU of its two segmentations, and the threshold is
calibrated: a pair must agree better than nearly all *mismatched* pairs, made by shuffling partners, do.
"""

from __future__ import annotations

from dataclasses import dataclass

import torch
from torch import Tensor

from scenivid.errors import ConfigError, DataError
from scenivid.training.pairs.segmenters import PairSegmenter

_MIN_AREA = 0.02
"""Minimum fraction of an image that a label must cover. Smaller areas are mostly segmentation noise."""


@dataclass(frozen=True)
class SelectionSettings:
    """Conditions that a pair must meet."""

    false_accept: float = 0.02
    """Fraction of mismatched pairs that may pass the agreement threshold."""
    min_classes: int = 2
    """Classes that must be in both images, each on at least 2 % of the area."""
    best_share: float = 1.0
    """Maximum fraction of the calibration pairs that passes. Below 1, the threshold rises to drop the worst.
    Ties are broken at random."""
    calibration_pairs: int = 192

    def __post_init__(self) -> None:
        if not 0 <= self.false_accept < 1 or not 0 < self.best_share <= 1:
            raise ConfigError("selection: false_accept must be in [0, 1), and best_share in (0, 1]")
        if self.min_classes < 1 or self.calibration_pairs < 8:
            raise ConfigError("selection: min_classes must be at least 1, and calibration_pairs at least 8")


@dataclass(frozen=True)
class PairScore:
    """How well the two images of a pair agree."""

    agreement: float
    """Mean IoU of the labels, 0..1."""
    classes: int
    """Labels that cover at least 2 % of both images."""


@dataclass(frozen=True)
class Calibration:
    """The agreement threshold, and the statistics from which it was derived."""

    threshold: float
    """Agreement a pair must reach."""
    matched_mean: float
    mismatched_mean: float
    separation: float
    """Probability that a matched pair agrees better than a mismatched one (area under the ROC curve)."""
    matched_kept: float
    """Fraction of the matched calibration pairs that passes."""
    mismatched_kept: float
    pairs: int
    tied_kept: float = 1.0
    """Fraction of the pairs exactly at the threshold that passes, see `best_share`."""


def score_labels(first: Tensor, second: Tensor) -> PairScore:
    """Agreement of two label maps.

    Mean IoU over the labels that cover at least 2 % of either image: one that is large in one image and
    absent in the other counts as 0.

    Args:
        first, second: int64 [h, w], labels ≥ 0 that mean the same in both.
    """
    count = int(max(first.max(), second.max())) + 1
    a = torch.bincount(first.flatten(), minlength=count).double()
    b = torch.bincount(second.flatten(), minlength=count).double()
    both = torch.bincount(first[first == second].flatten(), minlength=count).double()
    area = float(first.numel())
    present = torch.maximum(a, b) >= _MIN_AREA * area
    iou = both[present] / (a + b - both)[present]
    shared = torch.minimum(a, b) >= _MIN_AREA * area
    return PairScore(float(iou.mean()), int(shared.sum()))


def score_pairs(segmenter: PairSegmenter, real: Tensor, anime: Tensor) -> list[PairScore]:
    """Score each pair of [N, 3, H, W] float in [0, 1]."""
    first, second = segmenter.label_pairs(real, anime)
    return [score_labels(a.cpu(), b.cpu()) for a, b in zip(first, second, strict=True)]


def calibrate(
    segmenter: PairSegmenter, real: Tensor, anime: Tensor, settings: SelectionSettings, chunk: int = 16
) -> Calibration:
    """Set the threshold from matched pairs and from the same images with partners shifted by half the set.

    Args:
        real, anime: [N, 3, H, W] float in [0, 1], N ≥ 8, matched.

    Raises:
        DataError: too few pairs.
    """
    if len(real) < 8:
        raise DataError(f"calibration needs at least 8 pairs, got {len(real)}")
    shifted = anime.roll(len(anime) // 2, dims=0)
    matched, mismatched = (
        torch.tensor(
            [
                score.agreement
                for i in range(0, len(real), chunk)
                for score in score_pairs(segmenter, real[i : i + chunk], partner[i : i + chunk])
            ]
        )
        for partner in (anime, shifted)
    )
    return calibration_of(matched, mismatched, settings)


def calibration_of(matched: Tensor, mismatched: Tensor, settings: SelectionSettings) -> Calibration:
    """The threshold from agreements [N] of matched and [M] of mismatched pairs."""
    threshold, tied_kept = float(mismatched.quantile(1 - settings.false_accept)), 1.0
    if settings.best_share < 1:
        lowest, tie_break = _top_fraction_cutoff(matched, settings.best_share)
        if lowest >= threshold:
            threshold, tied_kept = lowest, tie_break
    above = (matched[:, None] > mismatched[None]).double().mean()
    equal = (matched[:, None] == mismatched[None]).double().mean()
    return Calibration(
        threshold=threshold,
        matched_mean=float(matched.mean()),
        mismatched_mean=float(mismatched.mean()),
        separation=float(above + equal / 2),
        matched_kept=_kept_fraction(matched, threshold, tied_kept),
        mismatched_kept=_kept_fraction(mismatched, threshold, tied_kept),
        pairs=len(matched),
        tied_kept=tied_kept,
    )


def _top_fraction_cutoff(agreements: Tensor, fraction: float) -> tuple[float, float]:
    """Return the lowest agreement in the top `fraction`, and the fraction of its ties that is included."""
    values, counts = torch.unique(agreements, return_counts=True)
    at_least = counts.flip(0).cumsum(0).flip(0) / len(agreements)
    last = int((at_least >= fraction).sum()) - 1
    above = float(at_least[last + 1]) if last + 1 < len(values) else 0.0
    return float(values[last]), (fraction - above) / (float(at_least[last]) - above)


def _kept_fraction(agreements: Tensor, threshold: float, tied_kept: float) -> float:
    above, tied = agreements > threshold, agreements == threshold
    return float(above.double().mean() + tied_kept * tied.double().mean())


def passes(
    score: PairScore, calibration: Calibration, settings: SelectionSettings, tie_break: float = 0.0
) -> bool:
    """Whether a pair is kept. The random number `tie_break`, in [0, 1), decides exactly at the threshold."""
    reaches = score.agreement > calibration.threshold or (
        score.agreement == calibration.threshold and tie_break < calibration.tied_kept
    )
    return reaches and score.classes >= settings.min_classes
