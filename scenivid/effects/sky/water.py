"""Mirrors the new sky in water. The reflection is added to the drawing, whose lines and shapes stay."""

from __future__ import annotations

from dataclasses import dataclass

import cv2
import numpy as np

from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import masked_means, wide_blur
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.placement import add, to_host, update
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep
from scenivid.imaging.regions import region_mean
from scenivid.imaging.resampling import resize
from scenivid.imaging.row_band import RowBand


@dataclass(frozen=True)
class _Water:
    """What counts as water. A border in open water would show, so all of it mirrors or none."""

    open_from: float = 0.8
    """The segmenter's probability of open water."""
    least_area: float = 0.02
    """Share of the frame below which open water is left alone."""
    sky_below: Range = (0.08, 0.03)
    """Height of the open water above a pixel, in frame heights. Below more, sky is surf or a reflection."""
    reach: float = 1 / 8
    """Distance over which the probability is averaged, as a fraction of the long side."""
    shore: float = 0.12
    """Step of colour, summed over RGB, that stops the averaging. Waves have smaller ones."""
    possible: float = 0.2
    """The averaged probability from which a pixel may be water."""
    certain: float = 0.7
    certain_share: Range = (0.72, 0.8)
    """Share of the possible water that must be certain."""
    edge: Range = (0.3, 0.75)
    """Averaged probabilities over which the reflection fades in."""
    far_shore: Range = (0.02, 0.2)
    """Share of water in the row at which the mirror lies, which is close to the horizon."""
    bright_quantile: float = 0.85
    """The quantile of the water's luma that mirrors open sky, without glints."""
    reflectance: Range = (0.35, 0.52)
    """That luma relative to the sky's. Darker water mirrors little, and shade can pass for it."""


@dataclass(frozen=True)
class _Reflection:
    """The look of the reflection."""

    opacity: float = 0.8
    shows: Range = (0.2, 0.65)
    """Luma relative to the bright water's, so that a dark bank or a boat keeps its own reflection."""
    gain: Range = (0.35, 0.85)
    """Its brightness relative to the sky, at a reflectance of 0 and of 1."""
    depths: tuple[float, float, float] = (0.0, 0.08, 0.01)
    """The water's own colour as Y, Cb and Cr, which makes up the rest."""
    kept_detail: float = 1 / 100
    """Radius of the drawing's details that stay, as a fraction of the long side."""
    ripple_size: float = 1 / 80
    """Radius of the source's details that count as ripples, in frame heights."""
    ripple_length_px: int = 5
    """Ripples are smoothed horizontally over this length."""
    ripple_shift: float = 0.3
    """How far a ripple with a contrast of 1 would displace the reflection, in frame heights."""
    ripple_limit: float = 0.06
    """Contrast beyond this is an object's, and displaces no more."""
    smear_px: int = 3
    """Height over which the reflection is blurred."""


_WATER = _Water()
_REFLECTION = _Reflection()
_FLARE = 0.01
"""Added to a luma before a division, for black frames."""


def above_water(probability: Plane) -> Plane:
    """1 where there can be sky, given the probability of water, [h, w]."""
    height = np.cumsum(probability > _WATER.open_from, axis=0, dtype=np.float32)
    height /= len(probability)
    return smoothstep(height, *_WATER.sky_below)


def whole_water(probability: Plane, rgb: Plane) -> Plane | None:
    """All the water of an image, 0..1; None if there is little, or a part of it is in doubt."""
    if np.mean(probability > _WATER.open_from) < _WATER.least_area:
        return None
    without_glints = cv.medianBlur(rgb, 5)
    spread = region_mean(probability, without_glints, max(probability.shape) * _WATER.reach, _WATER.shore)
    share = float(np.sum(spread > _WATER.certain) / (np.sum(spread > _WATER.possible) + 1))
    certainty = smoothstep(share, *_WATER.certain_share)
    return np.float32(certainty) * smoothstep(spread, *_WATER.edge) if certainty else None


@dataclass(frozen=True, eq=False)
class Mirror:
    """How a frame's water mirrors the sky. Planes have the size of `Scene.small`."""

    cover: Plane
    """The weight of the reflection, 0..1."""
    reflectance: float
    across: Plane
    down: Plane
    """The column and the row of the sky that each pixel shows."""
    sky_band: RowBand
    """The upper rows of the frame, which hold all of the sky that is mirrored."""

    def reflect(self, result: Canvas, sky: Canvas) -> None:
        """Add the reflection of a sky that covers at least `sky_band`."""
        rows = self.sky_band.rows(result.size[0]).stop
        seen = Canvas(sky.luma[:rows], sky.chroma[:, : rows // sky.step], sky.matrix)
        painted = cv.merge(_planes(seen, self.sky_band.crop(self.cover).shape))
        smeared = cv.blur(painted, (1, _REFLECTION.smear_px))
        band = RowBand.around(self.cover, result.size[0])
        across, down, cover = map(band.crop, (self.across, self.down, self.cover))
        mirrored = cv.remap(smeared, across, down, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REFLECT)
        dimmed = cv.split(_dim(mirrored, self.reflectance))
        size = self.cover.shape
        own = masked_means(
            _planes(result, size), self.cover * self.cover, max(size) * _REFLECTION.kept_detail
        )
        for plane, new, old in zip(map(band.crop, (result.luma, *result.chroma)), dimmed, own, strict=True):
            update(add, plane, _REFLECTION.opacity * cover * (new - band.crop(old)))


def find_mirror(small: Plane, above: Plane, water: Plane, height: int) -> Mirror | None:
    """The mirror in a frame of this height; None if the water is too dark.

    Args:
        small: the source as RGB, [h, w, 3].
        above, water: the probability of sky and the result of `whole_water`, [h, w].
    """
    luma = luma_of(small)
    shape = water / water.max()
    bright = float(np.quantile(luma[shape > _WATER.certain], _WATER.bright_quantile)) + _FLARE
    reflectance = bright / (float(luma[above >= above.max() / 2].mean()) + _FLARE)
    cover = np.asarray(water * smoothstep(luma / bright, *_REFLECTION.shows), np.float32)
    cover *= smoothstep(reflectance, *_WATER.reflectance)
    if not cover.any():
        return None
    across, down = _flip(shape, _ripples(luma))
    lowest = abs(down[cover > 0]).max() + _REFLECTION.smear_px
    is_mirrored = np.arange(len(cover))[:, None] <= lowest
    return Mirror(cover, reflectance, across, down, RowBand.around(is_mirrored, height))


def _ripples(luma: Plane) -> Plane:
    """The displacement of the reflection, in pixels."""
    detail = luma - wide_blur(luma, len(luma) * _REFLECTION.ripple_size)
    ripples: Plane = cv.blur(detail, (_REFLECTION.ripple_length_px, 1))
    limit = _REFLECTION.ripple_limit
    return np.asarray(_REFLECTION.ripple_shift * len(luma) * ripples.clip(-limit, limit))


def _flip(water: Plane, ripples: Plane) -> tuple[Plane, Plane]:
    """Each pixel's column and row when flipped about the water's far shore."""
    height, width = water.shape
    below_shore = np.maximum.accumulate(smoothstep(water.mean(1), *_WATER.far_shore))
    axis = height * (1 - float(below_shore.mean()))
    # Below a high horizon, the reflection is stretched, because nothing is painted above the frame.
    depth = (np.arange(height, dtype=np.float32) + 1 - axis) * min(1.0, axis / (height - axis + 1))
    across = np.arange(width, dtype=np.float32) + ripples
    down = (axis - depth)[:, None] + ripples
    return across, down


def _dim(mirrored: Plane, reflectance: float) -> Plane:
    gain = lerp(*_REFLECTION.gain, min(reflectance, 1))
    chroma_gain = (1 + gain) / 2  # with the full dimming, a sunset would turn khaki
    depths = (1 - gain) * np.array(_REFLECTION.depths, np.float32)
    matrix = np.column_stack([np.diag([gain, chroma_gain, chroma_gain]), depths])
    return np.asarray(cv.transform(mirrored, matrix))


def _planes(canvas: Canvas, size: tuple[int, ...]) -> list[Plane]:
    return [to_host(resize(plane, size)) for plane in (canvas.luma, *canvas.chroma)]
