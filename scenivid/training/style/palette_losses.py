"""The losses with which `palette_fit` fits a LUT. Colours are rows, [..., 3]; sRGB is in [0, 1]."""

from __future__ import annotations

from collections.abc import Callable
from math import cos, radians, sin

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.imaging.ramps import smoothstep
from scenivid.pixels import luma

Grade = Callable[[Tensor], Tensor]
"""Maps sRGB colours."""

_BLACK = 1 / 255
"""Darker values are raised to this one, since the gradient of Oklab is infinite at 0."""
_LIGHTNESS_WEIGHT = 0.45
"""Weight of lightness in a palette. Much of an image's lightness is subject rather than style."""
_PALETTE_SIZE = 32
"""Example colours among which the nearest is found. More would include the mixed colours of edges."""
_ACCENTS = 256
"""The same for clear colours, whose counterparts may be rare."""
_CLEAR_CHROMA = 0.02, 0.09
"""Oklab chroma over which a tinted grey becomes a clear colour."""
_MIN_HUE_KEPT = 0.04
"""Chroma of its own hue that a clear colour keeps, or examples without blue would turn the sea brown."""
_VIVID_CHROMA = 0.12, 0.2
"""Oklab chroma over which a colour becomes that of a sign, a lamp or bright clothes."""
_MIN_VIVID_KEPT = 0.6
"""Fraction of its chroma that such a colour keeps in its own hue."""
_LEAF_HUE = radians(145)
_LEAF_REACH = radians(45)
"""Oklab hues within this angle of `_LEAF_HUE` are green; yellow and teal are not."""
_HAIR_TONES = 0.35, 0.55
"""Oklab lightness over which a grey ceases to be that of dark hair or of dark skin in shadow."""
_CLOUD_TONES = 0.7, 0.85
"""Oklab lightness over which a grey becomes that of a cloud."""
_WHITES = 0.9, 0.95, 1.0
"""In sRGB. They span a cell of the LUT, which would otherwise bend sharply at its last node."""
_MAX_WHITE_CHROMA = 0.055
"""Oklab chroma of cream."""
_LINE_TONES = 0.2, 0.45
"""Oklab lightness over which a colour ceases to be that of a line."""
_SHADE_STEP = 0.06
"""Depth of a faint shadow, in sRGB."""
_MIN_SHADE_KEPT = 0.9
"""Fraction of that depth which must remain."""
_SKIN_LIGHT = 0.025
"""How much skin may change in Oklab lightness."""
_WARM_HUES = radians(35), radians(60)
"""Oklab hue of skin that looks neither flushed nor sallow."""
_MIN_SKIN_GAIN = 1.1
"""Least factor on the chroma of skin, which looks grey among more vivid colours."""
_MAX_SKIN_SATURATION = 0.13
"""Ratio of chroma to lightness up to which skin may gain more."""
_BLANK_VARIANCE = 1e-4
"""Added to the variance of images, so that blank ones have a contrast."""
_GAIN_RANGE = 0.5, 1.05
"""Contrast gains that count in the drift. A LUT must not hide drift by raising the contrast."""
_MIN_SLOPE = 0.8
"""Flatter slopes count as this one, since other footage may lack the colours that have them."""
_DRIFT_EXPONENT = 3
"""The drift that `scenivid eval flicker` reports grows roughly with this power of a LUT's slope."""


def to_oklab(rgb: Tensor) -> Tensor:
    """Convert sRGB colours to Oklab, [n, 3]."""
    lab: Tensor = rgb_to_oklab(rgb.reshape(-1, 3).T[:, None].clamp(min=_BLACK))
    return lab[:, 0].T


def palette_features(lab: Tensor) -> Tensor:
    """The coordinates in which palettes are compared, [n, 4].

    With chroma among them, grey is no compromise between two vivid colours.
    """
    return torch.column_stack([_LIGHTNESS_WEIGHT * lab[:, 0], lab[:, 1:], _chroma(lab)])


def sliced_distance(features: Tensor, examples: Tensor, directions: Tensor) -> Tensor:
    """The sliced Wasserstein distance between equally many `palette_features`, along directions [k, 4]."""
    first, second = ((F.normalize(directions) @ one.T).sort().values for one in (features, examples))
    return F.l1_loss(first, second)


def mean_distance(first: Tensor, second: Tensor) -> Tensor:
    """The mean Euclidean distance between corresponding rows."""
    return F.pairwise_distance(first, second).mean()


def nearest_distance(features: Tensor, examples: Tensor) -> Tensor:
    """The mean distance of `palette_features` from the nearest of a few shuffled examples."""
    palette = examples[:_PALETTE_SIZE]
    return mean_distance(features, palette[torch.cdist(features.detach(), palette).argmin(1)])


def accent_loss(before: Tensor, after: Tensor, examples: Tensor) -> Tensor:
    """Pull each clear Oklab colour towards the hue of the example that was nearest before the grade.

    Without it, a fit may give the whole image the examples' commonest hue, or a mixture that they lack.
    """
    palette = examples[:_ACCENTS]
    nearest = palette[torch.cdist(palette_features(before), palette_features(palette)).argmin(1)]
    return torch.mean(_chroma(after - nearest) * smoothstep(_chroma(before), *_CLEAR_CHROMA))


def hue_loss(before: Tensor, after: Tensor) -> Tensor:
    """Penalize clear Oklab colours whose hue is removed or reversed."""
    clear = smoothstep(_chroma(before), *_CLEAR_CHROMA)
    return torch.mean(clear * (_MIN_HUE_KEPT * clear - _kept_chroma(before, after)).relu().square())


def vivid_loss(before: Tensor, after: Tensor) -> Tensor:
    """Penalize vivid Oklab colours that are bleached or darkened. Photographs have too few to show it."""
    chroma = _chroma(before)
    bleached = (_MIN_VIVID_KEPT * chroma - _kept_chroma(before, after)).relu()
    error = bleached.square() + (_LIGHTNESS_WEIGHT * (after - before)[:, 0]).square()
    return torch.mean(smoothstep(chroma, *_VIVID_CHROMA) * error)


def green_loss(before: Tensor, after: Tensor) -> Tensor:
    """Penalize Oklab colours of sky, clouds, hair or shaded skin that become greener."""
    sky = smoothstep(-before[:, 2], *_CLEAR_CHROMA)
    dark = 1 - smoothstep(before[:, 0], *_HAIR_TONES)
    pale = smoothstep(before[:, 0], *_CLOUD_TONES)
    grey = 1 - smoothstep(_chroma(before), *_CLEAR_CHROMA)
    return torch.mean((sky + (dark + pale) * grey) * (_greenness(after) - _greenness(before)).relu())


def white_loss(grade: Grade) -> Tensor:
    """Penalize a grade that gives white a clear colour, which looks like a filter over the whole image."""
    whites = grade(torch.tensor(_WHITES)[:, None].expand(-1, 3))
    return (_chroma(to_oklab(whites)) - _MAX_WHITE_CHROMA).relu().mean()


def line_loss(before: Tensor, after: Tensor, line: Tensor | None) -> Tensor:
    """Penalize the darkest Oklab colours if they fade, or differ in hue from any `line`, [1, 3]."""
    error = (after[:, 0] - before[:, 0]).relu()
    if line is not None:
        error = error + _chroma(after - line)
    return torch.mean(error * (1 - smoothstep(before[:, 0], *_LINE_TONES)))


def shade_loss(grade: Grade, rgb: Tensor, graded: Tensor) -> Tensor:
    """Penalize a grade that flattens the shadows on sRGB colours, [n, 3], which it maps to `graded`."""
    shaded = (rgb - _SHADE_STEP).clamp(min=0)
    missing = _MIN_SHADE_KEPT * (rgb - shaded) - (graded - grade(shaded))
    return (luma(missing[..., None, None]) / _SHADE_STEP).relu().square().mean()


def skin_tone_loss(before: Tensor, after: Tensor) -> Tensor:
    """Penalize Oklab colours of skin that become lighter or darker."""
    return ((after[:, 0] - before[:, 0]).abs() - _SKIN_LIGHT).relu().square().mean()


def skin_warmth_loss(before: Tensor, after: Tensor) -> Tensor:
    """The mean squared distance of Oklab colours of skin from the nearest warm colour."""
    colour = after[:, 1:].detach()
    hue = torch.atan2(colour[:, 1], colour[:, 0]).clamp(*_WARM_HUES)
    direction = torch.column_stack([hue.cos(), hue.sin()])
    chroma = (colour * direction).sum(1).minimum(_MAX_SKIN_SATURATION * before[:, 0])
    chroma = chroma.maximum(_MIN_SKIN_GAIN * _chroma(before))
    return (after[:, 1:] - chroma[:, None] * direction).square().sum(1).mean()


def contrast_gains(before: Tensor, after: Tensor) -> Tensor:
    """The factor on the RMS contrast of each image, from its sRGB colours, [images, n, 3]."""
    old, new = (rgb.var(1).mean(1) + _BLANK_VARIANCE for rgb in (before, after))
    return (new / old).sqrt()


def predict_drift(changes: Tensor, graded_changes: Tensor, gains: Tensor) -> Tensor:
    """Estimate the factor by which a grade multiplies drift.

    Args:
        changes, graded_changes: how sRGB colours drift before and after the grade, [n, 3].
        gains: from `contrast_gains`, since a change shows more in a faded image.
    """
    slopes = graded_changes.abs().amax(1) / changes.abs().amax(1)
    gain = gains.clamp(*_GAIN_RANGE).pow(-_DRIFT_EXPONENT).mean().pow(-1 / _DRIFT_EXPONENT)
    return (slopes / gain).clamp(min=_MIN_SLOPE).pow(_DRIFT_EXPONENT).mean()


def _kept_chroma(before: Tensor, after: Tensor) -> Tensor:
    """The chroma that Oklab colours have after the grade, along their hue before it."""
    return (before[:, 1:] * after[:, 1:]).sum(1) / _chroma(before)


def _greenness(lab: Tensor) -> Tensor:
    along = cos(_LEAF_HUE) * lab[:, 1] + sin(_LEAF_HUE) * lab[:, 2]
    return (along - cos(_LEAF_REACH) * _chroma(lab)).relu()


def _chroma(lab: Tensor) -> Tensor:
    """The chroma of Oklab colours, with an offset that keeps the gradient finite at grey."""
    return (lab[:, 1:].square().sum(1) + 1e-5).sqrt()
