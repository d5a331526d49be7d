"""What `--sky auto` takes from the filmed sky: its colours, and whether a painted one fits in its place.

The palettes are those of fine days. The less a shot looks like one, the more its sky is painted in its own
colours, so a mistake about the time of day can't turn dusk into noon.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import cv2
import numpy as np

from scenivid.effects.sky.daylight import SAMPLES, SKY_FROM, value_of
from scenivid.effects.sky.palettes import SkyPalette, sample_ramp
from scenivid.imaging.colour import luma_of
from scenivid.imaging.filters import square_kernel
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.planes import Plane, cv
from scenivid.imaging.pointwise import Range
from scenivid.imaging.ramps import smoothstep


@dataclass(frozen=True)
class _Reading:
    """How the filmed sky is read."""

    bands: int = 5
    """Heights at which the air's colour is read."""
    blue_weight: float = 0.7
    """Lit clouds have the most red, less this share of their blue."""
    extreme: float = 0.95
    """The quantile that stands for the lit clouds, and for the image's chroma."""
    gloomy: Range = (1.12, 0.85)
    """The sky's luma plus the lit ground's. A deep blue sky over sunlit ground is still a fine day."""
    low_sun: Range = (0.03, 0.09)
    """Red minus blue of the lit clouds."""
    drab: Range = (0.24, 0.12)
    """The image's chroma. A white sky over snow or a grey street is overcast, and not overexposed."""
    doubtful_day: float = 0.7
    """The fidelity of a day with either of those signs."""
    other_hours: float = 0.4
    """The least at any other hour. Their palettes have more colourful clouds than a camera records."""
    coloured: Range = (0.015, 0.06)
    """The image's chroma over which the sky goes from grey to full colour."""


@dataclass(frozen=True)
class _Painting:
    """How the filmed colours become a palette."""

    vividness: float = 1.15
    """How much more colourful they are painted."""
    air: tuple[float, ...] = (0.8, 0.72, 0.59, 0.49, 0.42, 0.42, 0.42)
    """Their share in each stop of a fine day's air. The zenith keeps some blue behind the clouds."""
    shade: tuple[float, ...] = (0.7, 0.7, 0.82)
    """The deepest shade of a cloud, relative to the air."""
    light: float = 1.2
    """Its full light, relative to the filmed one, so that it stands out from a plain sky too."""


@dataclass(frozen=True)
class _Fit:
    """When the filmed sky is better than a painted one."""

    edge: float = 0.06
    """The least step of colour at a skyline, relative to the sky's brightness."""
    edge_reach_px: int = 3
    """How far from the segmenter's border that step may lie."""
    faint_share: float = 0.2
    """The share of the border that may lack it. More is fog, or a border in the middle of the sky."""
    doubtful: Range = (0.2, 0.9)
    """Probabilities at which a pixel may or may not be sky."""
    doubtful_share: float = 0.27
    """The share of the sky that may be so. Twigs and a ragged skyline make less."""
    drama: float = 0.08
    """The relative spread of colour at one height in a gloomy sky. No ramp paints a storm or an afterglow."""


_READING = _Reading()
_PAINTING = _Painting()
_FIT = _Fit()
_FLARE = 0.1
"""Added to a brightness before dividing by it, so that noise in a dark sky counts little."""


@dataclass(frozen=True, eq=False)
class Mood:
    """The filmed sky. Colours are RGB."""

    air: Plane
    """Ramp from the skyline to the top of the frame, [n, 3]."""
    light: Plane
    """The colour of lit clouds, [3]."""
    fidelity: float
    """0 on a fine day, and 1 if the sky is painted in these colours alone."""
    saturation: float
    """0 for black-and-white footage, else 1."""
    misfit: float
    """Above 1, no painted sky fits."""

    def approach(self, other: Mood, share: float) -> Mood:
        """Go a `share` of the way to another mood."""
        return Mood(**{name: lerp(value, getattr(other, name), share) for name, value in vars(self).items()})

    def grade(self, filmed: Plane, drawn: Plane, sky: Plane) -> Mood:
        """Change the colours as the style did, so that the sky shares the ground's light.

        Args:
            filmed, drawn: the source and the stylized frame as RGB, [h, w, 3].
            sky: the probability of sky, [h, w].
        """
        weights = sky[SAMPLES].ravel() ** 2 + 1e-6
        before, after = (np.average(rgb[SAMPLES].reshape(-1, 3), 0, weights) for rgb in (filmed, drawn))
        return replace(self, air=self.air + (after - before), light=self.light + (after - before).mean())

    def recolour(self, palette: SkyPalette, heights: Plane) -> SkyPalette:
        """Move a palette towards these colours. `heights`, 0..1, are those of its air's stops in the sky."""
        # A filmed night is nearly black, so it keeps half of its palette.
        fidelity = self.fidelity * (1 - float(palette.stars[0]) / 2)
        air = _saturate(sample_ramp(self.air, heights), _PAINTING.vividness)
        light = _saturate(self.light * _PAINTING.light, _PAINTING.vividness)
        cloud = np.linspace(air.mean(0) * _PAINTING.shade, light / max(1, light.max()), len(palette.cloud))
        # Warm air is followed in full, since a mix with the palette's blue would be grey.
        warm = smoothstep(air[:, 0] - air[:, 2], *_READING.low_sun)
        shares = lerp(np.array(_PAINTING.air), 1, np.maximum(warm, fidelity))
        parts = {
            "air": lerp(palette.air, air, shares[:, None]),
            "cloud": lerp(palette.cloud, cloud, fidelity),
            "sun": palette.sun * (1 - fidelity),
        }
        return replace(palette, **{name: _saturate(rgb, self.saturation) for name, rgb in parts.items()})


def read_mood(rgb: Plane, sky: Plane, hour: str, lit_ground: float) -> Mood:
    """Read an image, [h, w, 3], given its probability of sky and the result of `read_sky`."""
    samples = rgb[SAMPLES]
    colours = samples[sky[SAMPLES] > SKY_FROM]
    bands = np.array_split(colours[::-1], min(_READING.bands, len(colours)))
    warmth = colours[:, 0] - _READING.blue_weight * colours[:, 2]
    light = colours[warmth >= np.quantile(warmth, _READING.extreme)].mean(0)
    chroma = np.quantile(value_of(samples) + value_of(-samples), _READING.extreme)
    gloom = float(smoothstep(np.median(luma_of(colours[None])) + lit_ground, *_READING.gloomy))
    brightness = float(np.median(value_of(colours))) + _FLARE
    drama = gloom * float(np.mean([band.std(0).max() for band in bands])) / brightness
    low_sun = float(smoothstep(light[0] - light[2], *_READING.low_sun))
    fidelity = _READING.other_hours
    if hour == "day":
        fidelity = _READING.doubtful_day * max(low_sun, float(smoothstep(chroma, *_READING.drab)))
        light = _saturate(light, 1 + 2 * low_sun)  # the day's palette has no warmth to add
        bands = [band[band[:, 0] <= np.median(band[:, 0])] for band in bands]  # without the clouds
    air = np.array([band.mean(0) for band in bands])
    air[0] = lerp(air[0], light, low_sun)
    return Mood(
        air=sample_ramp(air, np.linspace(0, 1, _READING.bands, dtype=np.float32)),
        light=light,
        fidelity=max(gloom, fidelity),
        saturation=float(smoothstep(chroma, *_READING.coloured)),
        misfit=max(_measure_patchiness(rgb, sky, brightness), 0 if hour == "night" else drama / _FIT.drama),
    )


def _measure_patchiness(rgb: Plane, sky: Plane, brightness: float) -> float:
    """Above 1 if the sky has no clear skyline, or was found only in part."""
    inside = (sky > 0.5).view(np.uint8)
    steps = value_of(cv.morphologyEx(rgb, cv2.MORPH_GRADIENT, square_kernel(1)))
    at_border = cv.dilate(steps, square_kernel(_FIT.edge_reach_px))[inside > cv.erode(inside, None)]
    # A short border, as around a bird, is no patch.
    faint = np.sum(at_border < _FIT.edge * brightness) / max(len(at_border), sky.shape[1])
    possible, certain = (np.count_nonzero(sky > level) for level in _FIT.doubtful)
    return float(max(faint / _FIT.faint_share, (1 - certain / possible) / _FIT.doubtful_share))


def _saturate(rgb: Plane, factor: float) -> Plane:
    grey = luma_of(rgb.reshape(1, -1, 3).astype(np.float32)).reshape(*rgb.shape[:-1], 1)
    return np.asarray(np.clip(grey + factor * (rgb - grey), 0, 1), np.float32)
