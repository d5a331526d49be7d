"""Gives skin, hair and clothes the colours that the photographs lack."""

from __future__ import annotations

import cv2
import numpy as np
from numpy.random import Generator

from scene.labels import ANY, CLOTHES, HAIR, SKIN, THING
from scenivid.training.segmenter.samples import blend, dye

_SKIN_TONES = np.array([(52, 34, 28), (96, 60, 44), (150, 100, 72), (200, 150, 118), (232, 190, 172)])
"""Mean sRGB of lit skin, from the darkest to the lightest."""
_HAIR_COLOURS = np.array([(130, 128, 126), (200, 198, 194), (200, 168, 112), (214, 190, 150), (165, 110, 70)])
"""Grey, white, blond, pale blond and the light brown that is closest to skin."""
_MIN_PIXELS = 20


def pick_skin_tone(rng: Generator, lightest: float = 1) -> np.ndarray:
    """A tone between the darkest and `lightest`, which is in 0..1."""
    stops = np.linspace(0, 1, len(_SKIN_TONES))
    position = rng.uniform(0, lightest)
    return np.array([np.interp(position, stops, channel) for channel in _SKIN_TONES.T])


def skin_tone_of(rng: Generator, rgb: np.ndarray, label: np.ndarray) -> np.ndarray:
    """About the mean colour of the image's skin, or a random tone if it has none."""
    skin = (label & ANY) == SKIN
    tone = rgb[skin].mean(0) if skin.sum() > _MIN_PIXELS else pick_skin_tone(rng)
    return (tone * np.exp(rng.normal(0.05, 0.12) + rng.normal(0, 0.03, 3))).clip(8, 245)


def darken_skin(rng: Generator, rgb: np.ndarray, label: np.ndarray) -> np.ndarray:
    """Give all skin one of the darker tones."""
    return _dye_class(rgb, label, SKIN, pick_skin_tone(rng, 0.55), rng.uniform(0.35, 0.6))


def lighten_hair(rng: Generator, rgb: np.ndarray, label: np.ndarray) -> np.ndarray:
    """Make the hair grey or blond."""
    return _dye_class(
        rgb, label, HAIR, rng.choice(_HAIR_COLOURS) * rng.uniform(0.7, 1), rng.uniform(0.2, 0.4)
    )


def match_clothes_to_skin(rng: Generator, rgb: np.ndarray, label: np.ndarray) -> np.ndarray:
    """Give the clothes the colour of the skin, and weaken their patterns."""
    return _dye_class(rgb, label, CLOTHES, skin_tone_of(rng, rgb, label), rng.uniform(0.1, 0.3))


def disguise_as_skin(rng: Generator, rgb: np.ndarray, label: np.ndarray, garment: np.ndarray) -> np.ndarray:
    """Make a garment, which is a boolean mask, as plain as skin and of its colour."""
    if garment.sum() < _MIN_PIXELS:
        return rgb
    plain = blend(rgb, cv2.medianBlur(rgb, int(rng.choice((3, 7, 11)))), garment)
    return dye(plain, garment, skin_tone_of(rng, rgb, label), rng.uniform(0.1, 0.25))


def match_things_to_skin(rng: Generator, rgb: np.ndarray, label: np.ndarray) -> np.ndarray:
    """The same for things."""
    return _dye_class(rgb, label, THING, skin_tone_of(rng, rgb, label), rng.uniform(0.1, 0.35))


def _dye_class(
    rgb: np.ndarray, label: np.ndarray, bit: np.uint8, colour: np.ndarray, contrast: float
) -> np.ndarray:
    certain = (label & ANY) == bit
    if certain.sum() < _MIN_PIXELS:
        return rgb
    # Without the doubtful pixels at its border, the region would keep a rim of its old colour.
    near = cv2.dilate(np.uint8(certain), np.ones((5, 5), np.uint8)) > 0
    return dye(rgb, near & (label & bit > 0), colour, contrast)
