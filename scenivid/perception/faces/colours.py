"""Estimates a person's skin and hair colour in good light. weights/person_colours.md is the model card."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from functools import cache
from pathlib import Path

import numpy as np

from scenivid.imaging.colour import LUMA
from scenivid.imaging.geometry import Array, View
from scenivid.imaging.trees import blend_leaves
from scenivid.perception.faces.head_network import HeadNetwork

WEIGHTS = Path(__file__).parents[2] / "weights" / "person_colours.safetensors"

CROP_PX = 96
"""The side of the model's input."""
CROP_UNITS = 4.8
"""The same in head units. It holds the hair around the face, and the neck."""

_FACE = slice(CROP_PX // 3, -CROP_PX // 3)  # the rows and columns that show only the face
_FACE_LEVEL = 0.4  # the mean to which those pixels are scaled
_BLACK = 0.01  # added to that mean before dividing by it
_HEADROOM = 1.5  # above white, because a bright background is evidence of a dark face


class Hair(StrEnum):
    """The classes of hair colour, in the order of the model's output."""

    BLACK = "black"
    DARK_BROWN = "dark brown"
    BROWN = "brown"
    DARK_BLOND = "dark blond"
    BLOND = "blond"
    RED = "red"
    GREY = "grey"
    WHITE = "white"
    DYED = "dyed"
    """Any colour that hair doesn't have by nature, such as blue or pink."""
    HIDDEN = "hidden"
    """Covered, or bald."""


OUTPUTS = {"skin": 2, "hair": len(Hair)}
"""Their lengths. They are the tone with the logarithm of its margin, and the logits of `Hair`."""

# Lit skin and hair in a well-exposed photograph, as 8-bit sRGB. They are references, not paints.
TONES = np.arange(1, 11)
"""The steps of the Monk Skin Tone Scale, from the lightest to the darkest."""
_SKIN_COLOURS = np.array([
    (215, 184, 168), (206, 169, 150), (195, 155, 133), (186, 140, 115), (171, 124, 97),
    (156, 108, 82), (138, 94, 72), (115, 79, 62), (91, 65, 54), (71, 53, 47),
])  # fmt: skip
HAIR_COLOURS = {
    Hair.BLACK: (42, 39, 38),
    Hair.DARK_BROWN: (71, 56, 49),
    Hair.BROWN: (102, 77, 60),
    Hair.DARK_BLOND: (134, 110, 86),
    Hair.BLOND: (184, 159, 126),
    Hair.RED: (141, 81, 52),
    Hair.GREY: (136, 131, 127),
    Hair.WHITE: (195, 189, 183),
}


@dataclass(frozen=True)
class LitSkin:
    """A person's skin that is lit far better than their face. The mean of several views is one too."""

    weight: float = 0.0
    """How clearly there is any, 0..1."""
    weighted_luma: float = 0.0

    @property
    def luma(self) -> float:
        return self.weighted_luma / (self.weight + 1e-9)


@dataclass(frozen=True, eq=False)
class PersonColours:
    """What one person's skin and hair would look like in good, neutral light."""

    tone: float
    """The skin on Monk's scale, 1..10."""
    tone_margin: float
    """The uncertainty of `tone`: by how many steps the skin may be darker."""
    hair_probabilities: Array
    """For each class of `Hair`, [10]."""
    lit_skin: LitSkin = LitSkin()
    """The model sees only the head, and leaves this empty."""

    def blend(self, other: PersonColours, share: float) -> PersonColours:
        """Add another estimate of one person. Frames share their errors, so the margin doesn't shrink."""
        return blend_leaves(self, other, share)

    @property
    def skin(self) -> Array:
        """The colour of `tone`, RGB in 0..1."""
        return skin_colour(self.tone)

    def guarded_tone(self, filmed: Array) -> float:
        """The tone to paint: that of the filmed skin, unless the person is certainly lighter than that.

        Lightening dark skin is the worse error, so this is preferable to `tone` for drawing.

        Args:
            filmed: the colour of the lit skin in the frame, RGB in 0..1.
        """
        return min(apparent_tone(filmed), self.tone + self.tone_margin)

    @property
    def hair_class(self) -> Hair:
        """The most probable class."""
        return list(Hair)[self.hair_probabilities.argmax()]

    @property
    def hair(self) -> Array | None:
        """The expected colour, RGB in 0..1; None if the hair is probably dyed or hidden."""
        if self.hair_class not in HAIR_COLOURS:
            return None
        return np.asarray(np.average(_NATURAL_HAIR, 0, self.hair_probabilities[: len(HAIR_COLOURS)]) / 255)


_NATURAL_HAIR = np.array(list(HAIR_COLOURS.values()))


class ColourEstimator:
    """The built-in model. Deterministic, one thread per call; calls may be concurrent.

    Raises:
        DependencyError: OpenVINO isn't installed or doesn't load.
        CheckpointError: the weights are missing or damaged.
    """

    def __init__(self, weights: Path = WEIGHTS) -> None:
        self._network = HeadNetwork(weights, list(OUTPUTS), CROP_PX, "Estimating skin and hair colours")

    def __call__(self, crop: Array) -> PersonColours:
        """Estimate the colours of the head in a `head_view`: sRGB in 0..1, [CROP_PX, CROP_PX, 3]."""
        skin, hair = self._network(normalise(crop))
        odds = np.exp(hair - hair.max())
        return PersonColours(float(skin[0].clip(*TONES[[0, -1]])), float(np.exp(skin[1])), odds / odds.sum())


@cache
def colour_estimator() -> ColourEstimator:
    """The built-in model, loaded once for all runs of a process."""
    return ColourEstimator()


def head_view(centre: Array, unit: float, roll: float) -> View:
    """The model's crop for a `Face` or a `FaceDetection` with these attributes."""
    return View.square(centre, CROP_UNITS * unit, CROP_PX, roll)


def skin_colour(tone: float) -> Array:
    """Lit skin of a tone on Monk's scale in a well-exposed photograph, RGB in 0..1."""
    return np.array([np.interp(tone, TONES, channel) for channel in _SKIN_COLOURS.T]) / 255


def apparent_tone(skin: Array) -> float:
    """The tone, 1..10, whose `skin_colour` has the luma of this RGB colour."""
    return float(np.interp(-skin @ LUMA, -_SKIN_COLOURS @ LUMA / 255, TONES))


def normalise(crop: Array) -> Array:
    """The network's input, [3, CROP_PX, CROP_PX]. It is relative to the face, so exposure cancels out."""
    gain = _FACE_LEVEL / (float(crop[_FACE, _FACE].mean()) + _BLACK)
    return np.asarray(2 * (crop * gain).clip(0, _HEADROOM) - 1, np.float32).transpose(2, 0, 1)
