"""Tone mapping from HDR (PQ or HLG) to BT.709 SDR, and its inverse.

Display light in cd/m² → BT.2390 roll-off from 1000 cd/m² to an SDR white of 203 cd/m² → gamut of
BT.709 → BT.1886 gamma. The curve is fixed, so brightness never flickers with the content.
203 cd/m² is the HDR reference white of ITU-R BT.2408. What is darker than 88 cd/m² keeps its light
exactly; what is brighter is rolled off instead of clipped, so that diffuse white ends at 90 % signal.

Phones expose ordinary walls above the reference white, where that curve has little contrast left. Their
curve, `compress_phone_light`, spreads the compression over the whole range.

`tonemap_reversibly` evaluates these formulas with NumPy, and is the reference for `tonemap_kernels`, which
all other tone mapping uses.

`restore_hdr` inverts the curve, but makes nothing brighter than the source is nearby, so that white areas
that a style adds to a dark source don't glow.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

import cv2
import numpy as np
import numpy.typing as npt

from scenivid.imaging.colour import LUMA_709
from scenivid.pixels import Clip, StoredClip, convert_depth
from scenivid.video.info import ColorInfo, VideoInfo
from scenivid.video.tonemap_kernels import LUMA_2020, fit_curve, map_planes, map_planes_to_rgb, map_rgb
from scenivid.video.yuv import SDR_LAYOUT, DecodedClip

REFERENCE_WHITE = 203.0
"""cd/m² of SDR white, and of diffuse white in HDR (ITU-R BT.2408)."""
PEAK = 1000.0
"""cd/m² that become SDR white: the usual peak of mastering displays; brighter light is clipped."""

Array = npt.NDArray[Any]

# SMPTE ST 2084.
_M1 = 2610 / 16384
_M2 = 2523 / 4096 * 128
_C1 = 3424 / 4096
_C2 = 2413 / 4096 * 32
_C3 = 2392 / 4096 * 32
# ARIB STD-B67 / ITU-R BT.2100.
_A = 0.17883277
_B = 0.28466892
_C = 0.55991073
_HLG_GAMMA = 1.2  # of a display with a peak of 1000 cd/m²
_SDR_GAMMA = 2.4  # ITU-R BT.1886
_LUMA_2020 = np.array(LUMA_2020, np.float32)
_LUMA_709 = np.array(LUMA_709, np.float32)
_CHROMATICITIES = {
    "bt709": ((0.640, 0.330), (0.300, 0.600), (0.150, 0.060)),
    "bt2020": ((0.708, 0.292), (0.170, 0.797), (0.131, 0.046)),
    "smpte432": ((0.680, 0.320), (0.265, 0.690), (0.150, 0.060)),
}
"""x, y of red, green and blue, all with white D65."""
_D65 = (0.3127, 0.3290)
_CELL = 16
"""Side, in pixels, of the cells in which the maximum gain is recorded."""
_PHONE_SLOPE = 2.5
"""Of the phone curve at black. Greys then lie between Apple's SDR export and ITU-R BT.2446, method A."""
_PHONE_KNEE = 0.01
"""The fraction of the peak up to which the phone curve is linear."""
_STANDARD_KNEE = 0.08784
"""The fraction of the peak up to which `roll_off` leaves light unchanged."""
_BLACK = 1e-4
"""cd/m² that stand for no light in a ratio."""


@dataclass(frozen=True, eq=False)
class HdrResidual:
    """What tone mapping removed from a frame, to restore it later."""

    gain: npt.NDArray[np.float32]
    """Largest factor by which light was reduced around each cell of 16 x 16 pixels, 1 or more."""
    saturation: npt.NDArray[np.uint16]
    """The fraction of each pixel's distance from grey that remains, scaled to 65535, [H, W]."""

    def without_detail(self) -> HdrResidual:
        """Keep only the saturation of wide areas, so that no shape of the source shows in a drawing."""
        least_change = _local_max(self.saturation / np.float32(65535))
        size = self.saturation.shape[::-1]
        return HdrResidual(
            self.gain, _quantize(cv2.resize(least_change, size, interpolation=cv2.INTER_LINEAR))
        )


def tonemap(clip: Clip, info: VideoInfo) -> Clip:
    """Turn an HDR clip into SDR.

    Args:
        clip: full-range R'G'B' as the reader gives it, uint8 or uint16.
        info: of its source; `info.color.transfer` is 'smpte2084' (PQ) or 'arib-std-b67' (HLG),
            `info.color.primaries` is usually 'bt2020'.

    Returns:
        uint8 pixels in BT.709, same size and times.

    Raises:
        ValueError: `info` is not HDR.
    """
    tables = _kernel_tables(info.color)
    pixels = np.empty(clip.array.shape, np.uint8)
    for hdr, sdr in zip(clip.array, pixels, strict=True):
        map_rgb(np.require(convert_depth(hdr, np.uint16), None, ["C", "W"]), sdr, *tables)
    opacity = None if clip.opacity is None else convert_depth(clip.opacity, np.uint8)
    return Clip(pixels, clip.pts, clip.durations, opacity)


def tonemap_planes(clip: DecodedClip, info: VideoInfo) -> StoredClip:
    """Like `tonemap`, but from the decoder's planes, as uint16, to those of SDR video."""
    matrix, tables = clip.rgb_matrix, _kernel_tables(info.color)
    luma, chroma = np.empty(clip.luma.shape, np.uint8), np.empty(clip.chroma.shape, np.uint8)
    for index in range(len(luma)):
        map_planes(clip.luma[index], clip.chroma[index], matrix, luma[index], chroma[index], *tables)
    return StoredClip(luma, chroma, SDR_LAYOUT, clip.pts, clip.durations)


def tonemap_planes_to_rgb(clip: DecodedClip, info: VideoInfo) -> Clip:
    """Like `tonemap`, but from the decoder's planes, as uint16."""
    matrix, tables = clip.rgb_matrix, _kernel_tables(info.color)
    count, height, width = clip.luma.shape
    pixels = np.empty((count, 3, height, width), np.uint8)
    for luma, chroma, sdr in zip(clip.luma, clip.chroma, pixels, strict=True):
        map_planes_to_rgb(luma, chroma, matrix, sdr, *tables)
    return Clip(pixels, clip.pts, clip.durations)


def as_sdr(clip: Clip, info: VideoInfo) -> Clip:
    """Tone-map a clip if it is HDR; return an SDR clip unchanged."""
    return tonemap(clip, info) if info.color.hdr else clip


def tonemap_reversibly(clip: Clip, info: VideoInfo) -> tuple[Clip, list[HdrResidual]]:
    """Tone-map to uint16, and return each frame's residual for `restore_hdr`."""
    _require_hdr(info.color)
    matrix = _to_bt709(info.color.primaries)
    frames, residuals = [], []
    for frame in clip.array:
        linear, ratio = _sdr_light(frame, info.color)
        linear, saturation = _compress_gamut(_apply_matrix(matrix, linear))
        frames.append(_quantize(_power(linear, 1 / _SDR_GAMMA)))
        residuals.append(HdrResidual(_local_max(1 / ratio), _quantize(saturation)))
    opacity = None if clip.opacity is None else convert_depth(clip.opacity, np.uint16)
    return Clip(np.stack(frames), clip.pts, clip.durations, opacity), residuals


def restore_hdr(clip: Clip, residuals: list[HdrResidual], info: VideoInfo) -> Clip:
    """Convert SDR frames, stylized or not, to HDR with the brightness and colours of their source.

    Args:
        clip: BT.709 as from `tonemap_reversibly`, uint8 or uint16.

    Returns:
        uint16 R'G'B' with the source's transfer curve and primaries.
    """
    matrix = np.linalg.inv(_to_bt709(info.color.primaries)).astype(np.float32)
    frames = [
        _restore_frame(frame, residual, info.color, matrix)
        for frame, residual in zip(clip.array, residuals, strict=True)
    ]
    return Clip(np.stack(frames), clip.pts, clip.durations, clip.opacity)


def pq_to_light(signal: Array) -> Array:
    """PQ signal in [0, 1] to cd/m² in [0, 10000] (ST 2084 EOTF)."""
    power = np.clip(signal, 0, 1) ** (1 / _M2)
    light: Array = 10000 * (np.maximum(power - _C1, 0) / (_C2 - _C3 * power)) ** (1 / _M1)
    return light


def light_to_pq(light: Array) -> Array:
    """cd/m² to PQ signal in [0, 1]."""
    power = np.clip(np.asarray(light) / 10000, 0, 1) ** _M1
    signal: Array = ((_C1 + _C2 * power) / (1 + _C3 * power)) ** _M2
    return signal


def hlg_to_scene(signal: Array) -> Array:
    """HLG signal in [0, 1] to scene light in [0, 1] (BT.2100 inverse OETF)."""
    signal = np.asarray(signal)
    return np.where(signal <= 0.5, signal**2 / 3, (np.exp((signal - _C) / _A) + _B) / 12)


def scene_to_hlg(scene: Array) -> Array:
    """Scene light in [0, 1] to HLG signal in [0, 1] (BT.2100 OETF)."""
    high = _A * np.log(np.maximum(12 * scene - _B, 1e-9)) + _C
    signal: Array = np.where(scene <= 1 / 12, np.sqrt(3 * scene), high)
    return signal


def roll_off(light: Array) -> Array:
    """Display light in [0, 10000] cd/m² to [0, 203] cd/m² (ITU-R BT.2390, section 5.4.1).

    The identity up to the knee, then a Hermite spline in PQ that reaches 203 at 1000 with slope 0.
    """
    peak = light_to_pq(np.array(PEAK))
    top = light_to_pq(np.array(REFERENCE_WHITE)) / peak
    knee = 1.5 * top - 0.5
    signal = np.minimum(light_to_pq(light) / peak, 1)
    t = np.maximum((signal - knee) / (1 - knee), 0)
    # P(t) = (2t³-3t²+1)·knee + (t³-2t²+t)·(1-knee) + (-2t³+3t²)·top
    spline = (
        (2 * t**3 - 3 * t**2 + 1) * knee + (t**3 - 2 * t**2 + t) * (1 - knee) + (3 * t**2 - 2 * t**3) * top
    )
    return np.where(signal < knee, light, pq_to_light(spline * peak))


def compress_phone_light(light: Array) -> Array:
    """Display light in [0, 10000] cd/m² to [0, 203] cd/m², by a Reinhard curve that reaches 203 at 1000."""
    relative = np.minimum(light / PEAK, 1)
    gain = _PHONE_SLOPE / (1 + (_PHONE_SLOPE - 1) * np.maximum(relative, _PHONE_KNEE))
    return np.asarray(REFERENCE_WHITE * relative * gain)


@dataclass(frozen=True)
class _ToneCurve:
    """Maps HDR light to SDR light, both in cd/m²."""

    apply: Callable[[Array], Array]
    knee: float
    """The fraction of the peak up to which it is linear."""
    emphasis: float = 0
    """See `fit_curve`. A curve with a low knee needs a small relative error."""

    def ratio(self, light: Array) -> Array:
        """The factor by which light of this brightness is scaled, as float32."""
        light = np.maximum(light, _BLACK)
        return np.asarray(self.apply(light) / light, np.float32)


_CURVES = {
    "standard": _ToneCurve(roll_off, _STANDARD_KNEE),
    "phone": _ToneCurve(compress_phone_light, _PHONE_KNEE, emphasis=-0.75),
}


def _require_hdr(color: ColorInfo) -> None:
    if not color.hdr:
        raise ValueError(f"{color.transfer} is not HDR")


@lru_cache
def _kernel_tables(color: ColorInfo) -> tuple[Array, Array, float, Array]:
    """Return the arguments `light`, `curves`, `knee` and `gamut` of `tonemap_kernels`."""
    _require_hdr(color)
    is_pq = color.transfer == "smpte2084"
    light = pq_to_light(_codes(True)) / PEAK if is_pq else hlg_to_scene(_codes(True))
    tone = _CURVES[color.tone_map]
    curves = [
        fit_curve(lambda luminance: luminance ** (0 if is_pq else _HLG_GAMMA - 1), emphasis=1),
        fit_curve(lambda brightest: tone.apply(brightest * PEAK) / REFERENCE_WHITE, tone.knee, tone.emphasis),
        fit_curve(lambda linear: linear ** (1 / _SDR_GAMMA)),
    ]
    return light.astype(np.float32), np.array(curves, np.float32), tone.knee, _to_bt709(color.primaries)


def _sdr_light(codes: Array, color: ColorInfo) -> tuple[Array, Array]:
    """Convert a PQ or HLG frame to tone-mapped linear light (1 is SDR white); also return the gain map."""
    is_16bit = codes.dtype == np.uint16
    if color.transfer == "smpte2084":
        light, curve = _pq_tables(is_16bit, color.tone_map)
        # The brightest component is rolled off and the others keep their ratio to it: hue stays.
        ratio = np.take(curve, codes.max(axis=0))
        return np.take(light, codes) * ratio, ratio
    scene = np.take(_hlg_table(is_16bit), codes)
    brightness = np.tensordot(_LUMA_2020, scene, 1)
    display = PEAK * _power(brightness, _HLG_GAMMA - 1) * scene  # BT.2100 OOTF
    # The table is in steps of the square root of light, as fine for dark as the eye is.
    brightest = np.sqrt((display.max(axis=0) / PEAK).clip(0, 1))
    ratio = np.take(_hlg_ratio(color.tone_map), (brightest * 65535).astype(np.uint16))
    return display / REFERENCE_WHITE * ratio, ratio


def _restore_frame(codes: Array, residual: HdrResidual, color: ColorInfo, matrix: Array) -> Array:
    """Convert one SDR frame, [3, H, W], to uint16 HDR."""
    linear = np.take(_sdr_table(codes.dtype == np.uint16), codes)
    grey = np.tensordot(_LUMA_709, linear, 1)
    saturation = np.maximum(residual.saturation, 1).astype(np.float32) / 65535
    source = np.maximum(_apply_matrix(matrix, grey + (linear - grey) / saturation), 0)
    brightest = np.sqrt(source.max(axis=0).clip(0, 1))
    height, width = brightest.shape
    local_gain = cv2.resize(residual.gain, (width, height), interpolation=cv2.INTER_LINEAR)
    gain = np.minimum(np.take(_gain_table(color.tone_map), (brightest * 65535).astype(np.uint16)), local_gain)
    source *= gain * REFERENCE_WHITE
    if color.transfer == "smpte2084":
        return _quantize(np.take(_pq_codes(), _fourth_root_index(source / 10000)))
    brightness = np.tensordot(_LUMA_2020, source, 1) / PEAK
    scene = source / PEAK * _power(np.maximum(brightness, 1e-9), 1 / _HLG_GAMMA - 1)
    return _quantize(np.take(_hlg_codes(), _fourth_root_index(scene)))


def _compress_gamut(linear: Array) -> tuple[Array, Array]:
    """Pull colours outside [0, 1] towards the grey of their own luminance, just far enough.

    Returns:
        The colours, and how much of each one's distance from grey is left.
    """
    luma = np.tensordot(_LUMA_709, linear, 1).clip(0, 1)
    low, high = linear.min(axis=0), linear.max(axis=0)
    below = np.where(low < 0, luma / np.maximum(luma - low, 1e-9), 1)
    above = np.where(high > 1, (1 - luma) / np.maximum(high - luma, 1e-9), 1)
    saturation = np.minimum(below, above)
    return (luma + (linear - luma) * saturation).clip(0, 1), saturation


def _local_max(plane: Array) -> npt.NDArray[np.float32]:
    """Return the largest value near each 16 × 16 block; upscaled, it is never below a pixel's own value."""
    height, width = plane.shape
    rows, columns = -(-height // _CELL), -(-width // _CELL)
    padded = np.pad(plane, ((0, rows * _CELL - height), (0, columns * _CELL - width)), "edge")
    cells = padded.reshape(rows, _CELL, columns, _CELL).max(axis=(1, 3)).astype(np.float32)
    nearby = cv2.dilate(cells, np.ones((5, 5), np.uint8))
    smooth: Array = cv2.blur(nearby, (3, 3), borderType=cv2.BORDER_REPLICATE)
    return smooth


def _apply_matrix(matrix: Array, colours: Array) -> Array:
    """Multiply colours, [3, H, W], by a 3 × 3 matrix."""
    product: Array = (matrix @ colours.reshape(3, -1)).reshape(colours.shape)
    return product


def _quantize(values: Array) -> Array:
    """Convert values in [0, 1] to uint16."""
    scaled: Array = np.rint(values * np.float32(65535))
    return scaled.clip(0, 65535).astype(np.uint16)


def _power(values: Array, exponent: float) -> Array:
    """Raise each value to `exponent` with OpenCV, which is several times faster than NumPy."""
    raised: Array = cv2.pow(values.reshape(-1, values.shape[-1]), exponent).reshape(values.shape)
    return raised


def _fourth_root_index(values: Array) -> npt.NDArray[np.uint16]:
    """Indices into tables spaced by the fourth root, which resolves dark values as finely as HDR codes do."""
    indices: npt.NDArray[np.uint16] = np.rint(np.sqrt(np.sqrt(values.clip(0, 1))) * 65535).astype(np.uint16)
    return indices


@lru_cache
def _pq_tables(is_16bit: bool, tone_map: str) -> tuple[Array, Array]:
    """Return two tables by PQ code value: linear light (1 is SDR white), and the tone mapping's gain."""
    light = pq_to_light(_codes(is_16bit))
    return (light / REFERENCE_WHITE).astype(np.float32), _CURVES[tone_map].ratio(light)


@lru_cache
def _hlg_table(is_16bit: bool) -> Array:
    return hlg_to_scene(_codes(is_16bit)).astype(np.float32)


@lru_cache
def _hlg_ratio(tone_map: str) -> Array:
    return _CURVES[tone_map].ratio(_codes(True) ** 2 * PEAK)


@lru_cache
def _sdr_table(is_16bit: bool) -> Array:
    """Return a table from each SDR code value to linear light, where 1 is white."""
    return (_codes(is_16bit) ** _SDR_GAMMA).astype(np.float32)


@lru_cache
def _gain_table(tone_map: str) -> Array:
    """The gain that inverts a tone curve, indexed by the square root of the SDR light."""
    light = np.concatenate([[0], np.geomspace(1e-3, PEAK, 20_000)])
    mapped = np.maximum(_codes(True) ** 2 * REFERENCE_WHITE, _BLACK)
    return np.asarray(np.interp(mapped, _CURVES[tone_map].apply(light), light) / mapped, np.float32)


@lru_cache
def _pq_codes() -> Array:
    return light_to_pq(10000 * _codes(True) ** 4).astype(np.float32)


@lru_cache
def _hlg_codes() -> Array:
    return scene_to_hlg(_codes(True) ** 4).astype(np.float32)


def _codes(is_16bit: bool) -> Array:
    levels = 65535 if is_16bit else 255
    return np.arange(levels + 1) / levels


@lru_cache
def _to_bt709(primaries: str) -> Array:
    """Return the matrix, [3, 3], from linear RGB in `primaries` (BT.2020 if unknown) to linear BT.709."""
    source = _to_xyz(_CHROMATICITIES.get(primaries, _CHROMATICITIES["bt2020"]))
    return np.linalg.solve(_to_xyz(_CHROMATICITIES["bt709"]), source).astype(np.float32)


def _to_xyz(primaries: tuple[tuple[float, float], ...]) -> Array:
    def xyz(x: float, y: float) -> Array:
        return np.array([x / y, 1.0, (1 - x - y) / y])

    columns = np.stack([xyz(*primary) for primary in primaries], axis=1)
    matrix: Array = columns * np.linalg.solve(columns, xyz(*_D65))
    return matrix
