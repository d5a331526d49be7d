"""What one view of a head is compared by: its colours, and the embedding of its face."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, invert, map_points, sample_at
from scenivid.imaging.planes import cv
from scenivid.perception.faces.embedding import crop_face, embed_crop
from scenivid.perception.faces.face import Face
from scenivid.perception.faces.head import Head, parser_view
from scenivid.perception.faces.snapshot import snapshot_view
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import CLOTHES, FACE, HAIR, HAT

CUES = {
    "level of the face": 0.33,
    "level of the hair": 0.41,
    "level of the clothes": 0.72,
    "hue of the face": 0.072,
    "hue of the hair": 0.13,
    "hue of the clothes": 0.12,
    "amount of hair": 0.17,
    "pattern of the face": 0.22,
}
"""The mean difference of each between strangers, which `eval/cast.py --parts cues` measures."""
_UNKNOWN = 0.5
"""What a cue counts for if either view lacks it: halfway between the same person and a stranger."""
_REGIONS = ([FACE], [HAIR, HAT], [CLOTHES])
_BANDS = ((0.1, 0.5), (0.5, 0.9))
"""Quantiles of luma between which a region is averaged, so that a pattern has two colours."""
_PURITY = 4
"""Power of the parser's probability in a pixel's weight. A soft border holds other things."""
_OWN_SIGMA = 1.5
"""Head units to either side over which a pixel's weight falls, since it may be a neighbour's."""
_LEAST_AREA = 0.008
"""The share of the crop below which a region's colour is unknown."""
_FLARE = 0.08
"""Added to colours before their logarithm is taken."""
_MONOCHROME = 0.025
"""The spread of a crop's colours around their main axis, divided by that along it, below which they are all
one tint. Dull colour footage has twice as much."""
_PATTERN_POINTS = np.arange(0, 468, 4)
"""Every fourth point of the mesh is enough for a median."""
_COPY_CORRELATION = 0.92
"""Of the patterns of a face and its smaller copy. Strangers stay below 0.8, even in one light."""
_COPY_DISTANCE = 0.5
"""The `Appearance.distance` within which a copy lies, though its hair and its clothes may be cropped."""
_BLACK = 0.04
"""Added to a level at the mesh before its logarithm is taken, because noise doesn't shrink with it."""
_BLUR_PX = 1.0
"""In pixels of a snapshot, so that the landmarks' jitter doesn't count."""


@dataclass(frozen=True, eq=False)
class Appearance:
    """One view of a head. Colours are in log RGB, and NaN where they don't show."""

    levels: Array
    """Of each band of each region, [regions, bands]."""
    hues: Array
    """The colours minus those, [regions, bands, 3]. Black and white, or sepia, has none."""
    hair: float
    """The square root of the share of the crop that it covers."""
    pattern: Array | None = None
    """The colours at the mesh, [n, 3]; None without landmarks."""
    embedding: Array | None = field(default=None, repr=False)
    """The result of `embed_crop`; None without landmarks or without the model."""
    mirrored: Array | None = None
    """The `pattern` that the face has in a mirror. Only `read` gives it."""

    @classmethod
    def read(cls, models: PeopleModels, head: Head, has_mesh: bool) -> Appearance:
        colours = cls.read_colours(head, False)
        return colours.with_face(models, head.face, head.frame) if has_mesh else colours

    def with_face(self, models: PeopleModels, face: Face, frame: Canvas) -> Appearance:
        """Add what is read at the landmarks."""
        embedding = embed_crop(models, crop_face(face, frame)) if models.has_embedding else None
        mirrored = _read_pattern(face, frame, _find_opposite_points(face))
        return replace(self, pattern=_read_pattern(face, frame), embedding=embedding, mirrored=mirrored)

    def without_face(self) -> Appearance:
        """Only the mean colours, by which nobody can be recognized."""
        return Appearance(self.levels, self.hues, self.hair)

    @classmethod
    def read_colours(cls, head: Head, has_mesh: bool) -> Appearance:
        view = parser_view(head.parts.shape[1])
        colours = head.read(view).reshape(-1, 3)
        across = (np.arange(view.size[1]) - (view.size[1] - 1) / 2) * view.scale
        own = np.exp(-0.5 * (across / _OWN_SIGMA) ** 2)
        own /= own.mean()
        weights = (np.ravel(own * head.parts[classes].sum(0) ** _PURITY) for classes in _REGIONS)
        logs = np.array([_average_bands(colours, one) for one in weights])
        levels = logs.mean(2)
        *_, second, first = np.linalg.eigvalsh(np.cov(colours.T))
        has_hues = second > _MONOCHROME**2 * first
        return cls(
            levels=levels,
            hues=logs - levels[..., None] if has_hues else np.full_like(logs, np.nan),
            hair=float(np.sqrt((own * head.parts[HAIR]).mean())),
            pattern=_read_pattern(head.face, head.frame) if has_mesh else None,
        )

    def differences(self, other: Appearance) -> Array:
        """For each of `CUES`; NaN if it is unknown."""
        pattern = np.nan
        if self.pattern is not None and other.pattern is not None:
            change = self.pattern - other.pattern
            change = change - np.median(change, 0)  # exposure and white balance don't count
            pattern = np.median(abs(change).mean(1))
        levels = abs(self.levels - other.levels).mean(1)
        hues = abs(self.hues - other.hues).mean((1, 2))
        return np.array([*levels, *hues, abs(self.hair - other.hair), pattern])

    def distance(self, other: Appearance) -> float:
        """By the colours alone: about 0.15 between two views in one take, and 1 between strangers."""
        cues = self.differences(other) / list(CUES.values())
        return float(np.where(np.isnan(cues), _UNKNOWN, cues).mean())

    def is_copy_of(self, other: Appearance) -> bool:
        """Whether two faces of one frame have the same expression and light, as in an inset or a mirror."""
        if self.pattern is None or other.pattern is None or self.distance(other) > _COPY_DISTANCE:
            return False
        patterns = [one.mean(1) for one in (other.pattern, self.pattern, self.mirrored) if one is not None]
        with np.errstate(invalid="ignore"):  # a flat pattern correlates with nothing
            return bool((np.corrcoef(patterns)[0, 1:] > _COPY_CORRELATION).any())

    def distance_in_any_light(self, other: Appearance) -> float:
        """The same apart from exposure and white balance, which brings strangers to about 0.75."""
        gain = _median_of_known((self.levels - other.levels).reshape(-1, 1))
        cast = _median_of_known((self.hues - other.hues).reshape(-1, 3))
        relit = replace(other, levels=other.levels + gain, hues=other.hues + cast)
        return min(self.distance(other), self.distance(relit))


def _median_of_known(rows: Array) -> Array | float:
    known = rows[~np.isnan(rows).any(1)]
    return np.median(known, 0) if len(known) else 0.0


def _find_opposite_points(face: Face) -> Array:
    """The index of the point on the other half of the face, for each point of a pattern."""
    mesh = face.frontal - face.frontal.mean(0)
    opposite = mesh[_PATTERN_POINTS] * (-1, 1)
    return np.asarray(((opposite[:, None] - mesh) ** 2).sum(2).argmin(1))


def _read_pattern(face: Face, source: Canvas, indices: Array = _PATTERN_POINTS) -> Array:
    view = snapshot_view(face)
    rgb = cv.GaussianBlur(view.read(source), (0, 0), _BLUR_PX)
    points = map_points(invert(view.matrix), face.points[indices, :2])
    return np.asarray(np.log(sample_at(rgb, points).clip(0) + _BLACK))


def _average_bands(colours: Array, weights: Array) -> Array:
    if weights.mean() < _LEAST_AREA:
        return np.full((len(_BANDS), 3), np.nan)
    colours, weights = colours[weights > 0], weights[weights > 0]
    order = np.argsort(colours @ LUMA, kind="stable")
    ranks = np.cumsum(weights[order], dtype=float) / weights.sum(dtype=float)
    shares = np.array([np.diff(ranks.clip(*band), prepend=band[0]) for band in _BANDS])
    means = np.einsum("bn,cn->bc", shares, colours[order].T.copy()) / shares.sum(1, keepdims=True)
    return np.asarray(np.log(means + _FLARE))
