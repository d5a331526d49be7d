"""Causal deflickering: the reference formulas, for tensors on any device. `planes.py` has a CPU version.

A recursive mean m of the stylized frames y follows the optical flow of the source:

    m ← m' + r (y − m')        m' is m warped, and multiplied by the source's change of lighting
    o = m + κ₁ m₁ + κ₂ m₂      m₁, m₂: two bands of m's detail, restored to the strength that they have in y

The rate r is small where the flow is reliable. It is 1 where it isn't (disocclusion, wrong flow), where
the lighting has changed by more than a gain explains, and where the source differs sharply from its own
recursive mean (`motion.changes`) or lacks detail that this mean still has (`motion.ghosts`).
Subpixel motion blurs the history by resampling it, so moving pixels have a
shorter history. Blending along the flow follows Karis 2014 (temporal anti-aliasing), and using the source to
make a black-box stylization consistent follows Lai et al. 2018.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import wraps
from os import PathLike
from typing import TYPE_CHECKING, Any, ParamSpec, TypeAlias, TypeVar

from scenivid.aliases import add_aliases
from scenivid.imaging.colour import LUMA_709
from scenivid.imaging.tensors import downsample, enlarge, mean3, slope
from scenivid.machine.arguments import check_arguments
from scenivid.machine.lazy import torch
from scenivid.motion.changes import find_changes
from scenivid.motion.consistency import Motion, estimate_motion
from scenivid.motion.ghosts import find_ghosts
from scenivid.motion.grain import drift_check
from scenivid.motion.warp import resize_flow, warp

if TYPE_CHECKING:
    from torch import Tensor

add_aliases(__name__)

_P = ParamSpec("_P")
_T = TypeVar("_T")
Array: TypeAlias = Any
"""A tensor or a NumPy array. The element-wise formulas that take one serve both backends."""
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
LIGHT_TOLERANCE = 0.05
"""Difference between the frame's and the history's lighting, in [0, 1], at which trust falls to 1/e."""
MISALIGNMENT = 0.1
"""Misalignment of the history, in blocks, that the comparison of lighting tolerates."""
LIGHT_BLURS = 1
"""Number of 3×3 box blurs of the source's block colours, so that repeated warping changes them less."""
GAIN_BLURS = 4
"""Number of further 3×3 box blurs for the gains, since lighting changes smoothly."""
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
class DeflickerState:
    """The state of `deflicker` between frames, all float32. h and w count blocks of 8×8 pixels, rounded
    up."""

    source: Tensor
    """Previous source frame, [1, 3, H, W] in [0, 1]."""
    output: Tensor
    """Previous deflickered frame, [1, 3 or 4, H, W] in [0, 1]."""
    mean: Tensor
    """The recursive mean of the stylized frames: luma, Cb, Cr and any line field, [1, 3 or 4, H, W]."""
    reference: Tensor
    """The source's block colours, averaged with the same rates and gains; RGB, [1, 3, h, w]."""
    light: Tensor
    """The same without the gains."""
    age: Tensor
    """Number of frames for which each pixel has been visible, ≥ 1, at half size, [1, 1, ⌈H/2⌉, ⌈W/2⌉]."""
    contrast: Tensor
    """The regression sums of the two bands of luma detail, averaged over time, [1, 4, h, w]."""
    grey: Tensor | None = None
    """The source's luma at half size, averaged with the same rates; None means the luma of `source`."""
    mean_luma: Tensor | None = None
    """The same at full size and warped like `mean`, so it has the content that `mean` shows, [1, 1, H, W]."""
    mean_chroma: Tensor | None = None
    """The chroma of `mean_luma`, [1, 2, ⌈H/2⌉, ⌈W/2⌉]."""


def _refuse_files(function: Callable[_P, _T]) -> Callable[_P, _T]:
    """Refer a call with paths to `deflicker_video`, before Python reports its missing arguments."""

    @wraps(function)
    def checked(*args: _P.args, **kwargs: _P.kwargs) -> _T:
        if any(isinstance(value, str | PathLike) for value in (*args, *kwargs.values())):
            raise TypeError(
                "deflicker takes the tensors of one frame; for files, use scenivid.deflicker_video"
            )
        return function(*args, **kwargs)

    return checked


@_refuse_files
@check_arguments
def deflicker(
    source: Tensor,
    styled: Tensor,
    memory: DeflickerState | None,
    motion: Motion | None,
    consistency: float,
    *,
    sensitive: bool = False,
) -> tuple[Tensor, DeflickerState]:
    """Blend a stylized frame with its history, warped by the optical flow of the source.

    If a source frame is identical to the previous one, so is the output.

    Args:
        source: the frame before stylization, [1, 3, H, W], float in [0, 1].
        styled: the stylized frame, of the same shape or with a line field as a fourth channel. It must be
            finite, or NaN spreads to the state and to all later frames.
        memory: the state that the previous call returned; None at the first frame of a shot.
        motion: from `source` to the previous source frame; None if nothing moves.
        consistency: 0 returns `styled` itself, and 1 keeps the history as long as the source allows.
        sensitive: also follow small changes on restless surfaces, such as water or patterned cloth. It suits
            a result that is filtered again afterwards.

    Returns:
        The deflickered frame, in [0, 1] and of the dtype of `styled`, and the state for the next frame.
    """
    now, frame = source.float(), styled.float()
    planes, light_now = _to_ycbcr(frame), _blur(downsample(now, BLOCK), LIGHT_BLURS)
    if memory is None or consistency <= 0:
        age = torch.ones_like(downsample(now[:, :1], 2))
        contrast = torch.full_like(light_now[:, :1], MIN_DETAIL).expand(-1, 4, -1, -1)
        return styled, DeflickerState(now, frame, planes, light_now, light_now, age, contrast)
    if motion is None:
        motion = estimate_motion(None, now, memory.source)
    half = (memory.age.shape[-2], memory.age.shape[-1])
    coarse = resize_flow(motion.flow, (light_now.shape[-2], light_now.shape[-1]))
    fields = warp(torch.cat((memory.reference, memory.light, memory.contrast), 1), coarse)
    reference, light, contrast = fields[:, :3], fields[:, 3:6], fields[:, 6:]

    confidence = downsample(motion.confidence, 2).sqrt()  # the checks are too strict for water and leaves
    gain = _light_gain(light_now, reference, downsample(confidence, BLOCK // 2))
    history = _relight(warp(memory.mean, motion.flow, "cubic"), gain)
    trust = confidence * enlarge(_light_agreement(light_now, light), half)
    flow, grey_now = resize_flow(motion.flow, half), downsample(_luma(now), 2)
    grey_before = downsample(_luma(memory.source), 2)
    grey = warp(grey_before if memory.grey is None else memory.grey, flow)
    if motion.assumed is not None:
        trust = trust * drift_check(grey_now - grey, enlarge(motion.assumed, half))
    luma, chroma = _subsample(now)
    mean_luma, mean_chroma = _source_mean(memory)
    mean_luma = warp(mean_luma, motion.flow, "cubic")
    mean_chroma = warp(mean_chroma, flow, "cubic")
    trust = trust * (1 - find_changes((luma, chroma), (mean_luma, mean_chroma), sensitive))
    ghosts: Array = find_ghosts(grey_now, grey_before, downsample(mean_luma, 2), FAINTEST_GHOST[sensitive])
    trust = trust * (1 - ghosts)
    trust = torch.minimum(trust, mean3(trust))
    age = (warp(memory.age, flow).clamp(min=1) * trust + 1).clamp(max=MAX_AGE)
    keep = trust * (1 - torch.maximum(1 / age, _rate(flow, consistency)))

    keep_pixels = enlarge(keep, (now.shape[-2], now.shape[-1]))
    mean = torch.lerp(planes, history, keep_pixels)
    mean_luma = torch.lerp(luma, mean_luma, keep_pixels)
    mean_chroma = torch.lerp(chroma, mean_chroma, keep)
    keep_blocks = downsample(keep, BLOCK // 2)
    reference = torch.lerp(light_now, reference * gain, keep_blocks)
    light = torch.lerp(light_now, light, keep_blocks)
    sharp, contrast = _sharpen(mean, planes, contrast, keep_blocks)

    is_repeat = (now == memory.source).all()
    output = torch.where(is_repeat, memory.output, _to_rgb(sharp).clamp(0, 1))
    mean = torch.where(is_repeat, memory.mean, mean)
    grey = torch.lerp(grey_now, grey, keep)
    state = DeflickerState(now, output, mean, reference, light, age, contrast, grey, mean_luma, mean_chroma)
    return output.to(styled.dtype), state


def blend_rates(consistency: float) -> tuple[float, float]:
    """Return the weight of the current frame where the history is reliable, for still and for moving pixels.

    Both fall from 1 at a consistency of 0 to a floor at 1. Below the floor, the history would dominate for
    hundreds of frames or, where it is resampled in each of them, become blurred.
    """
    return _STILL_FLOOR ** (consistency**_STILL_POWER), _MOVING_FLOOR ** (consistency**_MOVING_POWER)


def light_ratio(now: Array, before: Array) -> Array:
    """The gain from one colour to another; 1 where the change is less than noise and codecs cause."""
    change = (now + DARK_OFFSET) / (before + DARK_OFFSET) - 1
    noise = change.clip(-MIN_LIGHT_CHANGE, MIN_LIGHT_CHANGE)
    return 1 + (change.clip(-MAX_LIGHT_CHANGE, MAX_LIGHT_CHANGE) - noise)


def log_agreement(error: Array, gradient: Array) -> Array:
    """Logarithm of the trust in a block whose colour differs from its history's by `error`."""
    return -(((error - gradient * MISALIGNMENT).clip(min=0) / LIGHT_TOLERANCE) ** 2)


def sharpening_gain(products: Array, squares: Array) -> Array:
    """The fraction by which a band of detail is amplified, from the two sums of its regression."""
    return ((products + MIN_DETAIL) / (squares + MIN_DETAIL) - 1).clip(0, MAX_SHARPENING)


def _source_mean(memory: DeflickerState) -> tuple[Tensor, Tensor]:
    """The luma and chroma of the source's recursive mean, which begins as the previous frame."""
    if memory.mean_luma is None or memory.mean_chroma is None:
        return _subsample(memory.source)
    return memory.mean_luma, memory.mean_chroma


def _subsample(image: Tensor) -> tuple[Tensor, Tensor]:
    """Convert RGB to luma, and chroma at half size."""
    planes = _to_ycbcr(image)
    return planes[:, :1], downsample(planes[:, 1:], 2)


def _rate(flow: Tensor, consistency: float) -> Tensor:
    """`blend_rates` for each pixel, [1, 1, h, w]. The flow is [1, 2, h, w], in half-size pixels."""
    still, moving = blend_rates(consistency)
    speed_px = 2 * flow.square().sum(dim=1, keepdim=True).sqrt()
    rate: Tensor = still * (moving / still) ** (speed_px / MOVING_PX).clamp(max=1)
    return rate


def _light_gain(light: Tensor, reference: Tensor, confidence: Tensor) -> Tensor:
    """The factor by which the lighting of each block has changed since `reference`, for each colour.

    `light`, `reference` and the result are RGB, [1, 3, h, w]; `confidence` is that of the flow, [1, 1, h, w].
    """
    weight = confidence + 1e-3
    stack = _blur(torch.cat((light * weight, reference * weight, weight), 1), GAIN_BLURS)
    gain: Tensor = light_ratio(stack[:, :3] / stack[:, 6:], stack[:, 3:6] / stack[:, 6:])
    return gain


def _relight(history: Tensor, gain: Tensor) -> Tensor:
    """Multiply the block colours by `gain`, and the detail within the blocks by the luma of `gain`."""
    low = downsample(history[:, :3], BLOCK)
    factor = _luma(gain)
    offset = _to_ycbcr(_to_rgb(low) * (gain - 1)) - (factor - 1) * low
    size = (history.shape[-2], history.shape[-1])
    relit = history[:, :3] * enlarge(factor, size) + enlarge(offset, size)
    return torch.cat((relit, history[:, 3:]), 1)


def _blur(image: Tensor, times: int) -> Tensor:
    for _ in range(times):
        image = mean3(image)
    return image


def _light_agreement(light: Tensor, before: Tensor) -> Tensor:
    """1 where a block has the colour that its history has, falling to 0; [1, 3, h, w] to [1, 1, h, w]."""
    error = (light - before).abs().mean(dim=1, keepdim=True)
    return torch.exp(log_agreement(error, slope(light)))


def _sharpen(mean: Tensor, stylized: Tensor, contrast: Tensor, keep: Tensor) -> tuple[Tensor, Tensor]:
    """Restore the luma contrast that averaging and resampling remove; also returns the new `contrast`.

    Upscaling sharpens the lines. The result must not enter the history, where the gain would add up.

    Args:
        mean, stylized: planes of the history and of the stylized frame, [1, 3 or 4, H, W].
        contrast: the warped regression sums of earlier frames, [1, 4, h, w].
        keep: their weight in the new ones, [1, 1, h, w].
    """
    soft, fine = _bands(mean[:, :1])
    soft_target, fine_target = _bands(stylized[:, :1])
    sums = torch.cat((_regression_sums(soft_target, soft), _regression_sums(fine_target, fine)), 1)
    sums = torch.lerp(sums, contrast, keep)
    gain = sharpening_gain(sums[:, ::2], sums[:, 1::2])
    low, high = enlarge(gain, (mean.shape[-2], mean.shape[-1])).chunk(2, dim=1)
    return torch.cat((mean[:, :1] + low * soft + high * fine, mean[:, 1:]), 1), sums


def _regression_sums(target: Tensor, band: Tensor) -> Tensor:
    """Σ target · band and Σ band² in each block, [1, 2, h, w], to regress `target` on `band`.

    Flicker in `target` is uncorrelated with `band`, so unlike a ratio of contrasts, this amplifies no noise.
    """
    return mean3(downsample(torch.cat((target * band, band * band), 1), BLOCK))


def _bands(plane: Tensor) -> tuple[Tensor, Tensor]:
    """Split the detail within blocks into what a 3×3 box blur keeps, and the rest."""
    band = plane - enlarge(downsample(plane, BLOCK), (plane.shape[-2], plane.shape[-1]))
    soft = mean3(band)
    return soft, band - soft


def _luma(image: Tensor) -> Tensor:
    red, green, blue = image[:, :1], image[:, 1:2], image[:, 2:3]
    return LUMA_709[0] * red + LUMA_709[1] * green + LUMA_709[2] * blue


def _to_ycbcr(image: Tensor) -> Tensor:
    """Convert RGB to luma, Cb and Cr (BT.709). A fourth channel is kept."""
    luma = _luma(image)
    blue, red = (image[:, 2:3] - luma) / 1.8556, (image[:, :1] - luma) / 1.5748
    return torch.cat((luma, blue, red, image[:, 3:]), 1)


def _to_rgb(planes: Tensor) -> Tensor:
    luma = planes[:, :1]
    blue, red = luma + 1.8556 * planes[:, 1:2], luma + 1.5748 * planes[:, 2:3]
    green = (luma - LUMA_709[0] * red - LUMA_709[2] * blue) / LUMA_709[1]
    return torch.cat((red, green, blue, planes[:, 3:]), 1)
