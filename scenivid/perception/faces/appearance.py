"""What one view of a head is compared by: its colours, and the embedding of its face."""

from __future__ import annotations

from dataclasses import dataclass, field

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array
from scenivid.perception.faces.embedding import embed_face
from scenivid.perception.faces.head import Head, parser_view
from scenivid.perception.faces.identity import pattern_change, read_appearance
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
_MESH_STEP = 4
"""Every fourth point of the mesh is enough for a median."""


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
    """A sample of `read_appearance`, [n, 3]; None without landmarks."""
    embedding: Array | None = field(default=None, repr=False)
    """The result of `embed_face`; None without landmarks or without the model."""

    @classmethod
    def read(cls, models: PeopleModels, head: Head, has_mesh: bool) -> Appearance:
        face = head.face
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
            pattern=read_appearance(face, head.frame)[::_MESH_STEP] if has_mesh else None,
            embedding=embed_face(models, face, head.frame) if has_mesh and models.has_embedding else None,
        )

    def differences(self, other: Appearance) -> Array:
        """For each of `CUES`; NaN if it is unknown."""
        pattern = np.nan
        if self.pattern is not None and other.pattern is not None:
            pattern = pattern_change(self.pattern, other.pattern)
        levels = abs(self.levels - other.levels).mean(1)
        hues = abs(self.hues - other.hues).mean((1, 2))
        return np.array([*levels, *hues, abs(self.hair - other.hair), pattern])

    def distance(self, other: Appearance) -> float:
        """By the colours alone: about 0.15 between two views in one take, and 1 between strangers."""
        cues = self.differences(other) / list(CUES.values())
        return float(np.where(np.isnan(cues), _UNKNOWN, cues).mean())


def _average_bands(colours: Array, weights: Array) -> Array:
    if weights.mean() < _LEAST_AREA:
        return np.full((len(_BANDS), 3), np.nan)
    order = np.argsort(colours @ LUMA, kind="stable")
    ranks = np.cumsum(weights[order], dtype=float) / weights.sum(dtype=float)
    means = [np.average(colours[order], 0, np.diff(ranks.clip(*band), prepend=band[0])) for band in _BANDS]
    return np.asarray(np.log(np.array(means) + _FLARE))
