"""The painter's local scene analysis (edges, texture, foliage, skin, sky), and its repainting of skies."""

from __future__ import annotations

from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.oklab import smooth_step
from scenivid.training.painter.filters import bilateral, chroma, gaussian, hue, hue_weight, step_height

_COLOUR_WEIGHT = 1.6
"""Weight of a difference in colour, relative to one in lightness."""


@dataclass(frozen=True, eq=False)
class SceneMaps:
    """What the painter detects in a batch. Maps are [N, 1, H, W] in 0..1 unless stated otherwise."""

    denoised: Tensor
    """The photograph without its noise, Oklab, [N, 3, H, W]."""
    fine: Tensor
    """Edge strength at the scale of a line, as a distance in Oklab."""
    coarse: Tensor
    """Edge strength at three times that scale."""
    texture: Tensor
    """Dense detail without large edges: leaves, gravel, ripples."""
    foliage: Tensor
    """Texture in the colours of leaves or blossom."""
    skin: Tensor
    """Smooth skin-coloured regions, including the eyes and mouth within them."""
    sky: Tensor
    """Confidence of blue sky."""
    gain: Tensor
    """Gain on small differences: 1 where contrast is strong, more in haze, dusk and shadow."""
    k: float
    """Scale factor of all lengths: the image's shorter side divided by 540."""


def analyse_scene(lab: Tensor, k: float) -> SceneMaps:
    """Compute the maps of photographs in Oklab, [N, 3, H, W]."""
    denoised = bilateral(lab, gaussian(lab, 0.7 * k), 0.03, 2, max(1, round(k)))
    colours = torch.cat([denoised[:, :1], _COLOUR_WEIGHT * denoised[:, 1:]], 1)
    fine, coarse = step_height(colours, 1.0 * k), step_height(colours, 3.5 * k)
    texture = smooth_step(gaussian((fine - 1.15 * coarse).clamp(min=0), 5.0 * k), 0.012, 0.045)
    c, h = chroma(denoised), hue(denoised)
    wide = gaussian(denoised, 5.0 * k)
    cw, hw = chroma(wide), hue(wide)
    orange = 0.45 * hue_weight(hw, 60, 40) * smooth_step(cw, 0.08, 0.14)
    green = hue_weight(hw, 125, 34) + orange + 0.45 * hue_weight(hw, 0, 35)
    foliage = texture * (0.2 + smooth_step(cw, 0.008, 0.035) * 0.9 * green).clamp(max=1)
    colourful = smooth_step(c, 0.02, 0.045)
    skin = hue_weight(h, 55, 24, 4) * colourful * (1 - smooth_step(c, 0.12, 0.17)) * (1 - texture)
    skin = smooth_step(gaussian(skin * smooth_step(denoised[:, :1], 0.3, 0.5), 5.0 * k), 0.25, 0.6)
    blue = hue_weight(h, 256, 44, 4) * colourful * smooth_step(denoised[:, :1], 0.4, 0.6)
    sky = grow_region(blue, 1 - smooth_step(gaussian(fine, 6.0 * k), 0.03, 0.08), k)
    base = gaussian(denoised[:, :1], 9.0 * k)
    contrast = (gaussian((denoised[:, :1] - base) ** 2, 12.0 * k) + 1e-6).sqrt()
    gain = 1 / (contrast / 0.10).clamp(0.55, 1.0)
    return SceneMaps(denoised, fine, coarse, texture, foliage, skin, sky, gain, k)


def grow_region(colour: Tensor, smooth: Tensor, k: float) -> Tensor:
    """Keep a colour mask where a smooth area is near, so that a sky reaches the edges of objects."""
    reach = 2 * round(7 * k) + 1
    return colour * gaussian(F.max_pool2d(colour * smooth, reach, 1, reach // 2), 2.0 * k)


def paint_sky(flat: Tensor, scene: SceneMaps, amount: float) -> tuple[Tensor, Tensor]:
    """Repaint skies: smooth gradients, clouds with lit tops and lavender shade, and tones in an overcast.

    Args:
        flat: Oklab, [N, 3, H, W].
        amount: 0 leaves the sky unchanged, and 1 repaints it fully.

    Returns:
        The repainted image, and a mask of where lines are suppressed, [N, 1, H, W].
    """
    k, sky, denoised = scene.k, scene.sky, scene.denoised
    blurred = gaussian(denoised, 1.5 * k)
    light, colour = blurred[:, :1], chroma(blurred)
    edges = gaussian(scene.fine, 4.0 * k)
    wide = gaussian(torch.cat([sky, sky * blurred], 1), 18.0 * k)
    zone, mean = smooth_step(wide[:, :1], 0.06, 0.3), wide[:, 1:] / (wide[:, :1] + 1e-3)
    fine = gaussian(torch.cat([sky, sky * flat], 1), 5.0 * k)
    smooth = fine[:, 1:] / (fine[:, :1] + 1e-3)
    flat = flat + amount * sky * smooth_step(fine[:, :1], 0.3, 0.8) * (smooth - flat)
    # Cloud cover: how far a pixel's colour is from the surrounding blue.
    along = (blurred[:, 1:] * mean[:, 1:]).sum(1, keepdim=True)
    cloud = (1 - along / chroma(mean).clamp(min=0.02) ** 2).clamp(0, 1)
    brighter, smoothness = light - mean[:, :1], 1 - smooth_step(edges, 0.05, 0.13)
    pale = zone * smooth_step(brighter, -0.10, 0.02) * smoothness * (1 - smooth_step(colour, 0.09, 0.14))
    crisp = smooth_step(1.9 * gaussian(cloud, 1.0 * k) - 0.9 * gaussian(cloud, 9.0 * k), 0.35, 0.55)
    body = pale * crisp
    around = gaussian(torch.cat([body, body * light], 1), 9.0 * k)
    lit = smooth_step(light - around[:, 1:] / (around[:, :1] + 1e-3) + 0.3 * (light - 0.88), -0.012, 0.014)
    tone = torch.cat([0.86 + 0.115 * lit, 0.006 - 0.006 * lit, -0.034 + 0.042 * lit], 1)
    base = torch.where(cloud < 0.5, smooth + 0.35 * (flat - smooth), flat)
    target = base + crisp * (0.3 * flat + 0.7 * tone - base)
    flat = flat + amount * 0.85 * pale * smooth_step(cloud, 0.06, 0.2) * (target - flat)
    flat = torch.lerp(flat, _paint_overcast(flat, scene, blurred, edges, zone), amount)
    warm = hue_weight(hue(blurred), 60, 45) * smooth_step(colour, 0.03, 0.06) * smooth_step(light, 0.55, 0.75)
    warm = 0.6 * warm * (1 - smooth_step(edges, 0.06, 0.14)) * (1 - scene.skin)
    return flat, torch.maximum(zone * smooth_step(brighter, -0.3, -0.14), gaussian(warm, 4.0 * k))


def _paint_overcast(flat: Tensor, scene: SceneMaps, blurred: Tensor, edges: Tensor, zone: Tensor) -> Tensor:
    """Raise the contrast of grey, bright, smooth areas; bright tones turn warm and dark ones lavender."""
    k = scene.k
    light = blurred[:, :1]
    bright = smooth_step(scene.denoised[:, :1], 0.66, 0.82)
    grey = bright * (1 - smooth_step(chroma(scene.denoised), 0.03, 0.06))
    grey = grow_region(grey, 1 - smooth_step(edges, 0.025, 0.06), k) * (1 - zone)
    around = gaussian(torch.cat([grey, grey * light], 1), 16.0 * k)
    relief = gaussian(light, 2.5 * k) - around[:, 1:] / (around[:, :1] + 1e-3)
    tone = torch.tanh(relief / 0.03)
    shift = torch.cat([0.03 * tone, -0.001 - 0.002 * tone, -0.014 + 0.012 * tone], 1)
    weight: Tensor = grey * smooth_step(around[:, :1], 0.2, 0.6)
    return flat + weight * shift
