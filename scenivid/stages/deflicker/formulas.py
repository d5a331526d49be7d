"""Causal deflickering of fields. `planes.py` applies it on a CPU, and `tensors.py` to RGB tensors.

A recursive mean m of the stylized frames y follows the optical flow of the source:

    m ← m' + r (y − m')        m' is m warped, and multiplied by the source's change of lighting
    o = m + κ₁ m₁ + κ₂ m₂      m₁, m₂: two bands of m's detail, restored to the strength that they have in y

The rate r is small where the flow is reliable. It is 1 where it isn't (disocclusion, wrong flow), where
the lighting has changed by more than a gain explains, and where the source differs sharply from its own
recursive mean (`motion.changes`) or lacks detail that this mean still has (`motion.ghosts`).
Subpixel motion blurs the history by resampling it, so moving pixels have a
shorter history. Blending along the flow follows Karis 2014 (temporal anti-aliasing), and using the source to
make a black-box stylization consistent follows Lai et al. 2018.

The change of lighting may move m' towards y, but hardly past it or away from it, so m stays within the range
of the stylized frames even if the gain is wrong in every frame.
"""

from __future__ import annotations

import math
from dataclasses import dataclass

from scenivid.imaging.colour import RGB_TO_YCBCR, YCBCR_TO_RGB
from scenivid.imaging.fields import (
    Field,
    average_areas,
    box_filter,
    downsample,
    join,
    resample,
    resize_to,
    split,
    sum_channels,
    transform_channels,
)
from scenivid.imaging.filters import blend_channels
from scenivid.imaging.pointwise import (
    clip,
    clip_between,
    exp,
    lerp,
    local_mean,
    maximum,
    minimum,
    pointwise,
    sqrt,
    square,
    stack,
)
from scenivid.motion.changes import find_changes
from scenivid.motion.consistency import slope_of
from scenivid.motion.ghosts import find_ghosts
from scenivid.motion.grain import drift_check
from scenivid.motion.sampler import warp_fields

Image = tuple[Field, ...]
"""Luma, chroma at half or full size and, in a stylized frame, any line field."""
DEFAULT_CONSISTENCY = 0.7
"""Makes a strongly flickering network nearly as stable as its source, without losing sharpness."""
BLOCK = 8
"""Side, in pixels, of the blocks over which lighting and contrast are measured. Finer detail is sharpened."""
MAX_AGE = 1000.0
"""Largest age of the history, in frames; a larger one would make no difference."""
MAX_SHARPENING = 0.25
"""Largest fraction by which a band of detail is amplified."""
MIN_LIGHT_CHANGE = 0.012
"""Relative change of lighting up to which no gain is applied, since codecs flicker by as much."""
MAX_LIGHT_CHANGE = 0.25
"""Largest relative change of lighting that a gain follows; beyond it, the history is wrong."""
DARK_OFFSET = 0.02
"""Added to both colours of a ratio, in [0, 1], so that dark pixels don't blow it up."""
MAX_OVERSHOOT = 0.02
"""How far a change of lighting may move the history past the stylized frame, in [0, 1]. Without this margin,
the frame's own flicker would hold back a fade."""
LIGHT_TOLERANCE = 0.05
"""Difference between the frame's and the history's lighting, in [0, 1], at which trust falls to 1/e."""
MISALIGNMENT = 0.1
"""Misalignment of the history, in blocks, that the comparison of lighting tolerates."""
GAIN_BLURS = 4
"""Number of 3×3 box blurs for the gains, since lighting changes smoothly."""
FAINTEST_GHOST = {False: 2.5 / 255, True: 1 / 255}
"""Slope of the luma per half-size pixel below which faded detail is left in the history, by `sensitive`.
Codecs drop faint detail too, and a restless model flickers wherever its history goes."""
MIN_DETAIL = 1e-6
"""Mean square of detail in a block below which the block counts as flat."""

# The rate of still pixels is floor ** (consistency ** power). A lower floor keeps the history longer.
_STILL_FLOOR = 0.0025
_STILL_POWER = 1.615

# The same for moving pixels. It is higher, since resampling blurs their history in every frame.
_MOVING_FLOOR = 0.12
_MOVING_POWER = 0.64

MOVING_PX = 0.3
"""Speed, in pixels per frame, from which a pixel counts as fully moving."""


@dataclass(frozen=True, eq=False)
class History:
    """What is kept from frame to frame. A block has 8×8 pixels, and sides are rounded up."""

    source: Image
    """The previous frame."""
    source_mean: Image
    """The recursive mean of the source, which has the content that `mean` shows."""
    mean: Image
    """The recursive mean of the stylized frames."""
    reference: Field
    """The source's block colours as RGB, averaged with the same rates and gains."""
    light: Field
    """The same without the gains."""
    age: Field
    """Number of frames for which each pixel has been visible, ≥ 1, at half size."""
    contrast: Field
    """The regression sums of the two bands of luma detail in each block, averaged over time."""
    grey: Field | None = None
    """The source's luma at half size, averaged with the same rates; None unless motion is assumed."""

    @classmethod
    def begin(cls, source: Image, styled: Image) -> History:
        """Start with the first frame of a shot."""
        grey = downsample(source[0], 2)
        light = _block_colours(grey, source[1])
        flat = 0 * light[..., :1, :, :] + MIN_DETAIL
        return cls(source, source, styled, light, light, 0 * grey + 1, join(flat, flat, flat, flat))


@dataclass(frozen=True, eq=False)
class FrameMotion:
    """As `Motion`, for one frame and at any size."""

    flow: Field
    confidence: Field
    assumed: Field | None


def advance(
    before: History, source: Image, styled: Image, motion: FrameMotion, consistency: float, sensitive: bool
) -> tuple[Image, History]:
    """Return the deflickered frame and the next history. `tensors.deflicker` describes the arguments."""
    grey_now, grey_before = downsample(source[0], 2), downsample(before.source[0], 2)
    light_now = _block_colours(grey_now, source[1])
    blocks = light_now.shape[-2:]
    reference, light, contrast, age = warp_fields(
        motion.flow, before.reference, before.light, before.contrast, before.age
    )
    source_luma, source_chroma, *mean = warp_fields(
        motion.flow, *before.source_mean, *before.mean, cubic=True
    )

    # The checks of the flow are too strict for water and leaves.
    confidence = sqrt(resample(motion.confidence, grey_now.shape[-2:]))
    changes = find_changes(source, (source_luma, source_chroma), sensitive)
    ghosts = find_ghosts(grey_now, grey_before, downsample(source_luma, 2), FAINTEST_GHOST[sensitive])
    trust = _trust(confidence, _light_agreement(light_now, light), changes, ghosts)
    grey = None
    if motion.assumed is not None:
        (grey,) = warp_fields(motion.flow, grey_before if before.grey is None else before.grey)
        trust = trust * drift_check(grey_now - grey, motion.assumed)
    still, moving = blend_rates(consistency)
    to_pixels = source[0].shape[-1] / motion.flow.shape[-1]
    u, v = split(motion.flow)
    keep, age = _history_weight(trust, age, u, v, to_pixels, still, math.log(moving / still))
    keep_blocks = resample(keep, blocks)

    gain = _light_gain(light_now, reference, resample(confidence, blocks))
    factor, offsets = _relighting(mean[0], mean[1], gain)
    luma = _blend_relit((styled[0],), (mean[0],), keep, factor, offsets[:1])
    chroma = _blend_relit(tuple(split(styled[1])), tuple(split(mean[1])), keep, factor, offsets[1:])
    lines = [_blend(now, past, keep) for now, past in zip(styled[2:], mean[2:], strict=True)]
    sharp, contrast = _sharpen(luma, styled[0], contrast, keep_blocks)
    history = History(
        source=source,
        source_mean=(_blend(source[0], source_luma, keep), _blend(source[1], source_chroma, keep)),
        mean=(luma, chroma, *lines),
        reference=lerp(light_now, (reference + DARK_OFFSET) * gain - DARK_OFFSET, keep_blocks),
        light=lerp(light_now, light, keep_blocks),
        age=age,
        contrast=contrast,
        grey=None if grey is None else _blend(grey_now, grey, keep),
    )
    return (sharp, chroma, *map(clip, lines)), history


def blend_rates(consistency: float) -> tuple[float, float]:
    """Return the weight of the current frame where the history is reliable, for still and for moving pixels.

    Both fall from 1 at a consistency of 0 to a floor at 1. Below the floor, the history would dominate for
    hundreds of frames or, where it is resampled in each of them, become blurred.
    """
    return _STILL_FLOOR ** (consistency**_STILL_POWER), _MOVING_FLOOR ** (consistency**_MOVING_POWER)


def _block_colours(luma: Field, chroma: Field) -> Field:
    """RGB of each block, given the luma at half size. A blur makes repeated warping change it less.

    Saturated footage has colours outside the RGB gamut, and a ratio of negative channels is no gain.
    """
    blocks = downsample(luma, BLOCK // 2)
    rgb = transform_channels(join(blocks, resample(chroma, blocks.shape[-2:])), YCBCR_TO_RGB)
    return box_filter(clip(rgb), 3)


def _light_agreement(light: Field, before: Field) -> Field:
    """1 where a block has the colour that its history has, falling to 0."""
    error = sum_channels(abs(light - before)) / 3
    return _rate_light(error, slope_of(*split(light)))


@pointwise
def _rate_light(error: Field, slope: Field) -> Field:
    return exp(-square(maximum(error - MISALIGNMENT * local_mean(slope), 0) / LIGHT_TOLERANCE))


@pointwise
def _trust(confidence: Field, agreement: Field, changes: Field, ghosts: Field) -> Field:
    return confidence * agreement * (1 - changes) * (1 - ghosts)


@pointwise
def _history_weight(
    trust: Field, age: Field, u: Field, v: Field, to_pixels: float, still: float, log_ratio: float
) -> tuple[Field, Field]:
    """Return the weight of the history, and its new age.

    Args:
        to_pixels: the factor from the flow to pixels of the frame.
        still, log_ratio: the first of `blend_rates`, and the logarithm of the second divided by it.
    """
    share = minimum(trust, local_mean(trust))
    frames = minimum(maximum(age, 1) * share + 1, MAX_AGE)
    speed = sqrt(square(u) + square(v)) * to_pixels
    rate = still * exp(log_ratio * minimum(speed / MOVING_PX, 1))
    return share * (1 - maximum(1 / frames, rate)), frames


def _light_gain(light: Field, reference: Field, confidence: Field) -> Field:
    """The factor by which each colour of each block has changed; 1 for what noise and codecs cause."""
    weight = confidence + 1e-3
    sums = join(light * weight, reference * weight, weight)
    for _ in range(GAIN_BLURS):
        sums = box_filter(sums, 3)
    means = sums[..., :6, :, :] / sums[..., 6:, :, :] + DARK_OFFSET
    change = means[..., :3, :, :] / means[..., 3:, :, :] - 1
    noise = clip(change, -MIN_LIGHT_CHANGE, MIN_LIGHT_CHANGE)
    return 1 + (clip(change, -MAX_LIGHT_CHANGE, MAX_LIGHT_CHANGE) - noise)


def _relighting(luma: Field, chroma: Field, gain: Field) -> tuple[Field, tuple[Field, ...]]:
    """A factor and three offsets that multiply the block colours by `gain`, and their detail by its luma."""
    low = join(*(resample(one, gain.shape[-2:]) for one in (luma, chroma)))
    factor = transform_channels(gain, RGB_TO_YCBCR)[..., :1, :, :]
    added = transform_channels(transform_channels(low, YCBCR_TO_RGB) * (gain - 1), RGB_TO_YCBCR)
    return factor, tuple(split(added - (factor - 1) * low))


@pointwise
def _blend_relit(now: Image, past: Image, keep: Field, factor: Field, offsets: Image) -> Field:
    relit = (
        clip_between(old * factor + offset, old, new, MAX_OVERSHOOT)
        for new, old, offset in zip(now, past, offsets, strict=True)
    )
    return stack(*(lerp(new, old, keep) for new, old in zip(now, relit, strict=True)))


def _blend(now: Field, past: Field, keep: Field) -> Field:
    return blend_channels(tuple(split(now)), tuple(split(past)), keep, 1.0)


def _sharpen(mean: Field, styled: Field, contrast: Field, keep: Field) -> tuple[Field, Field]:
    """Restore the luma contrast that averaging and resampling remove; also returns the new `contrast`.

    Upscaling sharpens the lines. The result must not enter the history, where the gain would add up.

    Args:
        contrast: the warped regression sums of earlier frames.
        keep: their weight in the new ones.
    """
    detail, target = _subtract(mean, styled, downsample(mean, BLOCK), downsample(styled, BLOCK))
    # The middle columns of each block are enough, since the sums are averaged over space and time.
    terms = resize_to(_regression_terms(detail, target), (mean.shape[-2], keep.shape[-1]))
    sums = lerp(box_filter(average_areas(terms, keep.shape[-2:]), 3), contrast, keep)
    products, squares = sums[..., ::2, :, :], sums[..., 1::2, :, :]
    gains = clip((products + MIN_DETAIL) / (squares + MIN_DETAIL) - 1, 0, MAX_SHARPENING)
    return _amplify(mean, detail, *split(gains)), sums


@pointwise
def _subtract(mean: Field, styled: Field, mean_blocks: Field, styled_blocks: Field) -> tuple[Field, Field]:
    return mean - mean_blocks, styled - styled_blocks


@pointwise
def _regression_terms(detail: Field, target: Field) -> Field:
    """target · band and band², for the band that a 3×3 box blur keeps and for the rest.

    Flicker doesn't correlate with a band, so unlike a ratio of contrasts, this amplifies no noise.
    """
    soft, soft_target = local_mean(detail), local_mean(target)
    fine, fine_target = detail - soft, target - soft_target
    return stack(soft * soft_target, square(soft), fine * fine_target, square(fine))


@pointwise
def _amplify(mean: Field, detail: Field, soft_gain: Field, fine_gain: Field) -> Field:
    soft = local_mean(detail)
    return clip(mean + soft_gain * soft + fine_gain * (detail - soft))
