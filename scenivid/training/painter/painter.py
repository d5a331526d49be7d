"""The procedural painter: flattens photographs, draws their lines, and grades their colours.

It is deterministic and local (about 80 px around each pixel at a shorter side of 540), so that a small
convolutional network can learn it, and so that no pixel depends on what else a frame shows. Lengths are in
pixels.
"""

from __future__ import annotations

from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.ink import apply_ink
from scenivid.imaging.oklab import rgb_to_oklab, to_gamut
from scenivid.imaging.ramps import smoothstep
from scenivid.training.painter.filters import (
    bilateral,
    chroma,
    dark_lines,
    gaussian,
    gradient_magnitude,
    hue,
    hue_weight,
    kuwahara,
    step_height,
)
from scenivid.training.painter.styles import PainterStyle, at_strength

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


def analyse_scene(lab: Tensor) -> SceneMaps:
    """Compute the maps of photographs in Oklab, [N, 3, H, W]."""
    denoised = bilateral(lab, gaussian(lab, 0.7), 0.03, 2)
    colours = torch.cat([denoised[:, :1], _COLOUR_WEIGHT * denoised[:, 1:]], 1)
    fine, coarse = step_height(colours, 1.0), step_height(colours, 3.5)
    texture = smoothstep(gaussian((fine - 1.15 * coarse).clamp(min=0), 5.0), 0.012, 0.045)
    c, h = chroma(denoised), hue(denoised)
    wide = gaussian(denoised, 5.0)
    cw, hw = chroma(wide), hue(wide)
    orange = 0.45 * hue_weight(hw, 60, 40) * smoothstep(cw, 0.08, 0.14)
    green = hue_weight(hw, 125, 34) + orange + 0.45 * hue_weight(hw, 0, 35)
    foliage = texture * (0.2 + smoothstep(cw, 0.008, 0.035) * 0.9 * green).clamp(max=1)
    colourful = smoothstep(c, 0.02, 0.045)
    skin = hue_weight(h, 55, 24, 4) * colourful * (1 - smoothstep(c, 0.12, 0.17)) * (1 - texture)
    skin = smoothstep(gaussian(skin * smoothstep(denoised[:, :1], 0.3, 0.5), 5.0), 0.25, 0.6)
    blue = hue_weight(h, 256, 44, 4) * colourful * smoothstep(denoised[:, :1], 0.4, 0.6)
    sky = grow_region(blue, 1 - smoothstep(gaussian(fine, 6.0), 0.03, 0.08))
    base = gaussian(denoised[:, :1], 9.0)
    contrast = (gaussian((denoised[:, :1] - base) ** 2, 12.0) + 1e-6).sqrt()
    gain = 1 / (contrast / 0.10).clamp(0.55, 1.0)
    return SceneMaps(denoised, fine, coarse, texture, foliage, skin, sky, gain)


def grow_region(colour: Tensor, smooth: Tensor) -> Tensor:
    """Keep a colour mask where a smooth area is near, so that a sky reaches the edges of objects."""
    return colour * gaussian(F.max_pool2d(colour * smooth, 15, 1, 7), 2.0)


def paint_sky(flat: Tensor, scene: SceneMaps, amount: float) -> tuple[Tensor, Tensor]:
    """Repaint skies: smooth gradients, clouds with lit tops and lavender shade, and tones in an overcast.

    Args:
        flat: Oklab, [N, 3, H, W].
        amount: 0 leaves the sky unchanged, and 1 repaints it fully.

    Returns:
        The repainted image, and a mask of where lines are suppressed, [N, 1, H, W].
    """
    sky, denoised = scene.sky, scene.denoised
    blurred = gaussian(denoised, 1.5)
    light, colour = blurred[:, :1], chroma(blurred)
    edges = gaussian(scene.fine, 4.0)
    wide = gaussian(torch.cat([sky, sky * blurred], 1), 18.0)
    zone, mean = smoothstep(wide[:, :1], 0.06, 0.3), wide[:, 1:] / (wide[:, :1] + 1e-3)
    fine = gaussian(torch.cat([sky, sky * flat], 1), 5.0)
    smooth = fine[:, 1:] / (fine[:, :1] + 1e-3)
    flat = flat + amount * sky * smoothstep(fine[:, :1], 0.3, 0.8) * (smooth - flat)
    # Cloud cover: how far a pixel's colour is from the surrounding blue.
    along = (blurred[:, 1:] * mean[:, 1:]).sum(1, keepdim=True)
    cloud = (1 - along / chroma(mean).clamp(min=0.02) ** 2).clamp(0, 1)
    brighter, smoothness = light - mean[:, :1], 1 - smoothstep(edges, 0.05, 0.13)
    pale = zone * smoothstep(brighter, -0.10, 0.02) * smoothness * (1 - smoothstep(colour, 0.09, 0.14))
    crisp = smoothstep(1.9 * gaussian(cloud, 1.0) - 0.9 * gaussian(cloud, 9.0), 0.35, 0.55)
    body = pale * crisp
    around = gaussian(torch.cat([body, body * light], 1), 9.0)
    lit = smoothstep(light - around[:, 1:] / (around[:, :1] + 1e-3) + 0.3 * (light - 0.88), -0.012, 0.014)
    tone = torch.cat([0.86 + 0.115 * lit, 0.006 - 0.006 * lit, -0.034 + 0.042 * lit], 1)
    base = torch.where(cloud < 0.5, smooth + 0.35 * (flat - smooth), flat)
    target = base + crisp * (0.3 * flat + 0.7 * tone - base)
    flat = flat + amount * 0.85 * pale * smoothstep(cloud, 0.06, 0.2) * (target - flat)
    flat = torch.lerp(flat, _paint_overcast(flat, scene, blurred, edges, zone), amount)
    warm = hue_weight(hue(blurred), 60, 45) * smoothstep(colour, 0.03, 0.06) * smoothstep(light, 0.55, 0.75)
    warm = 0.6 * warm * (1 - smoothstep(edges, 0.06, 0.14)) * (1 - scene.skin)
    return flat, torch.maximum(zone * smoothstep(brighter, -0.3, -0.14), gaussian(warm, 4.0))


def draw_lines(flat: Tensor, scene: SceneMaps, style: PainterStyle) -> Tensor:
    """Compute the line field, [N, 1, H, W] in 0..1.

    A line needs an edge both at its own scale and at three times that. Ripples, gravel and twigs have only
    the first, while defocused objects and soft clouds have only the second.

    Args:
        flat: the flattened colours, Oklab, [N, 3, H, W]; crisp even where the photograph is soft.
    """
    # Vivid colours count as dark, so that a step of colour alone has a dark side too.
    dark = torch.cat([flat[:, :1] - 0.35 * chroma(flat), 0.9 * flat[:, 1:2], 0.9 * flat[:, 2:]], 1)
    ridge = dark_lines(dark, style.line, 3.2 * style.line)
    height = ridge[:, :1].clamp(min=0) + 0.5 * (ridge[:, 1:].amax(1, True) - ridge[:, :1].abs()).clamp(min=0)
    fine = gaussian(F.max_pool2d(scene.fine, 7, 1, 3), 2.0)
    coarse = gaussian(F.max_pool2d(scene.coarse, 7, 1, 3), 2.0)
    persistent = smoothstep(coarse / (fine + 0.03), 0.35, 0.65)
    sharp = smoothstep(fine / (coarse + 0.02), 0.42, 0.62)
    texture_weight = 1 - 0.75 * scene.foliage - 0.5 * (scene.texture - scene.foliage)
    height = height * scene.gain.sqrt()
    strength = smoothstep(height, style.faint, style.full)
    strength = strength * smoothstep(coarse, 0.5 * style.faint, 1.3 * style.faint)
    line: Tensor = strength * persistent * sharp * texture_weight
    crowding: Tensor = smoothstep(gaussian(line, 8.0), 0.2, 0.45)
    return line * (1 - 0.7 * crowding)


@torch.no_grad()
def paint(rgb: Tensor, style: PainterStyle, strength: float = 1.0) -> Tensor:
    """Paint photographs.

    Args:
        rgb: [N, 3, H, W] float in [0, 1], H and W at least 48.
        strength: 1 is the full style; less paints with smaller brushes and gentler colours.

    Returns:
        [N, 4, H, W] in [0, 1]: sRGB without lines, and the line field, which `apply_ink` draws.
    """
    style = at_strength(style, strength)
    # Variances are computed as differences of means, for which TensorFloat-32 is too imprecise.
    with torch.backends.cudnn.flags(enabled=True, allow_tf32=False):
        scene = analyse_scene(rgb_to_oklab(rgb))
        flat = _flatten(scene, style)
        line = draw_lines(flat, scene, style) * (1 - 0.85 * _text_mask(scene))
        flat = _cel_shade(_clump_foliage(flat, scene, style), scene, style)
        flat, line_suppression = paint_sky(flat, scene, style.sky)
        return torch.cat([grade(flat, style), line * (1 - 0.85 * line_suppression)], 1)


def paint_composed(rgb: Tensor, style: PainterStyle) -> Tensor:
    """`paint`, with the lines drawn at the style's darkness: RGB [N, 3, H, W] in [0, 1]."""
    return apply_ink(paint(rgb, style), style.ink)


def grade(lab: Tensor, style: PainterStyle) -> Tensor:
    """Grade lightness, then colour: Oklab → sRGB in [0, 1], [N, 3, H, W]."""
    c, h = chroma(lab), hue(lab)
    colourful = smoothstep(c, 0.012, 0.05)  # greys stay grey
    green, azure = hue_weight(h, 122, 28) * colourful, hue_weight(h, 250, 34) * colourful
    skin = hue_weight(h, 58, 26) * colourful * (1 - smoothstep(c, 0.10, 0.15))
    # A vivid colour made lighter would turn pale: it keeps more of its own lightness.
    light = _adjust_lightness(lab[:, :1], azure, style)
    light = torch.lerp(light, lab[:, :1], 0.7 * smoothstep(c, 0.1, 0.2))
    gain = 1 + (style.chroma - 1) * colourful + style.hues * (0.22 * green + 0.4 * azure)
    gain = gain + style.vivid * colourful * (1 - smoothstep(c, 0.05, 0.13))
    # Near black the gain is reduced, because boosted chroma would seem to glow.
    gain = 1 + (gain - 1) * (0.2 + 0.8 * smoothstep(lab[:, :1], 0.12, 0.4))
    # c → limit·tanh(c·gain / limit), but never much below the original chroma.
    gain = gain * (light.clamp(min=0.05) / lab[:, :1].clamp(min=0.05)).clamp(1, 1.6) ** 0.7
    boosted = torch.maximum(style.limit * torch.tanh(c * gain / style.limit), 0.88 * c)
    boosted = boosted + 0.6 * skin * (c - boosted)
    rotation = (
        6 * green
        + 10 * hue_weight(h, 106, 13) * colourful
        - 0.25 * (h - 52) * skin
        - 8 * azure * smoothstep(h.remainder(360), 250, 285)
    )
    angle = torch.deg2rad(h + style.hues * rotation)
    light = light + style.hues * green * 0.05 * (4 * light * (1 - light)).clamp(min=0)
    a, b = boosted * angle.cos(), boosted * angle.sin()
    tint = 0.25 + 0.75 * smoothstep(gaussian(c, 8.0), 0.012, 0.05)
    dark, bright = tint * (1 - smoothstep(light, 0.2, 0.6)), tint * smoothstep(light, 0.65, 0.95)
    bright = bright * (1 - smoothstep(-b, 0.0, 0.04))
    a = a + dark * style.shadow[0] + bright * style.light[0]
    b = b + dark * style.shadow[1] + bright * style.light[1]
    rgb: Tensor = to_gamut(torch.cat([light.clamp(0, 1), a, b], 1))
    if style.glow:
        bloom = rgb * smoothstep(light, 0.8, 1.0)
        bloom = 0.5 * gaussian(bloom, 5.0) + 0.5 * gaussian(bloom, 14.0)
        rgb = 1 - (1 - rgb) * (1 - style.glow * bloom)
    return rgb


def _flatten(scene: SceneMaps, style: PainterStyle) -> Tensor:
    """Blend a wide and a narrow Kuwahara filter, sparing fine detail, then apply bilateral filters."""
    denoised, foliage = scene.denoised, scene.foliage
    big, small = kuwahara(denoised, style.brush), kuwahara(denoised, style.fine)
    lost = gaussian((small - big)[:, :1].abs(), 2.0) * scene.gain
    detailed = torch.lerp(small, denoised, _protected_detail(denoised - small, scene, style))
    flat = big + smoothstep(lost, 0.010, 0.035) * (1 - 0.5 * foliage) * (detailed - big)
    for index in range(style.passes):
        guide = flat - gaussian(flat, 9.0) * (1 - 1 / scene.gain)
        guide = (gaussian(guide, 0.6) if index == 0 else guide) * scene.gain
        tolerance = style.melt * (1.0 if index < 2 else 0.7)
        flat = bilateral(flat, guide, tolerance, 3, 1 + index % 2)
    return torch.lerp(flat, detailed, _protected_detail(detailed - flat, scene, style))


def _protected_detail(removed: Tensor, scene: SceneMaps, style: PainterStyle) -> Tensor:
    """A mask, [N, 1, H, W] in 0..1, of details that flattening must keep: letters, faces, windows."""
    lost = gaussian(removed[:, :1].abs(), 1.0)
    texture = scene.texture
    protected = smoothstep(lost * style.keep * scene.gain, 0.022, 0.06) * (1 - texture)
    protected = protected + smoothstep(lost, 0.06, 0.12) * texture * (1 - scene.foliage)
    return torch.maximum(protected, smoothstep(lost * style.keep, 0.009, 0.028) * scene.skin)


def _text_mask(scene: SceneMaps) -> Tensor:
    """A mask, [N, 1, H, W] in 0..1, of dense high-contrast strokes, which need no outlines."""
    stroke = (scene.denoised - gaussian(scene.denoised, 2.5))[:, :1].abs()
    strokes: Tensor = smoothstep(gaussian(stroke, 3.0), 0.05, 0.11)
    return strokes * scene.texture * (1 - scene.foliage)


def _clump_foliage(lab: Tensor, scene: SceneMaps, style: PainterStyle) -> Tensor:
    """Turn foliage into clumps of three tones around its local mean: light ones warm, dark ones cool."""
    light = lab[:, :1]
    base = gaussian(scene.denoised, 9.0)
    local_mean = base[:, :1]
    deviation = (gaussian((scene.denoised[:, :1] - local_mean) ** 2, 9.0) + 1e-5).sqrt()
    z = gaussian(0.5 * (light + scene.denoised[:, :1]) - local_mean, 1.1) / deviation
    tone = 0.5 * (torch.tanh(4 * (z + 0.5)) + torch.tanh(4 * (z - 0.7)))
    shift = torch.cat([1.5 * deviation * tone, -0.004 * tone, 0.016 * tone], 1)
    clumps = torch.cat([local_mean, 0.5 * (base + lab)[:, 1:]], 1) + shift
    return torch.lerp(lab, clumps, scene.foliage * style.dabs)


def _cel_shade(lab: Tensor, scene: SceneMaps, style: PainterStyle) -> Tensor:
    """Quantize lightness: hard steps where it changes fast, hardly any in gentle gradients and on skin."""
    light = lab[:, :1]
    # Edges are masked out, because their gradient says nothing about the surfaces next to them.
    inside = 1 - smoothstep(scene.coarse, 0.04, 0.10)
    gradient = gradient_magnitude(gaussian(light, 2.5))
    steep = gaussian(torch.cat([inside, inside * gradient], 1), 6.0)
    steep = steep[:, 1:] / (steep[:, :1] + 0.02)
    hardness = 1 + 4 * smoothstep(steep, 0.0015, 0.008)
    tone = light * style.steps
    remainder = tone - tone.floor() - 0.5
    transition = 0.5 * torch.tanh(2 * hardness * remainder) / torch.tanh(hardness)
    stepped = (tone.floor() + 0.5 + transition) / style.steps
    amount = style.cel * (0.2 + 0.8 * smoothstep(steep, 0.0008, 0.004)) * (1 - 0.5 * scene.skin)
    return torch.cat([light + amount * (stepped - light), lab[:, 1:]], 1)


def _adjust_lightness(light: Tensor, azure: Tensor, style: PainterStyle) -> Tensor:
    """Lift the shadows of the base layer, and add the detail layer back."""
    base = _base_lightness(light)
    lit = base + style.lift * 2 * base * (1 - base) ** 3
    lit = lit + style.air * 2 * base**2 * (1 - base) * (1 - azure)
    detail = (light - base) * style.contrast
    # Detail fades near black and white instead of being cut off there.
    headroom = torch.where(detail > 0, 1.02 - lit, lit).clamp(min=0.02)
    return lit + headroom * torch.tanh(detail / headroom)


def _base_lightness(light: Tensor) -> Tensor:
    """The lightness of regions, without halos: a guided filter (He et al. 2010) at a quarter of the size."""
    height, width = light.shape[-2:]
    padded = F.pad(light, (0, -width % 4, 0, -height % 4), mode="replicate")
    small = F.avg_pool2d(padded, 4)
    mean, square = gaussian(torch.cat([small, small * small], 1), 4.0).chunk(2, 1)
    variance = (square - mean * mean).clamp(min=0)
    gain = variance / (variance + 0.01)
    coefficients = gaussian(torch.cat([gain, mean * (1 - gain)], 1), 3.0)
    coefficients = F.interpolate(coefficients, size=padded.shape[-2:], mode="bilinear", align_corners=False)
    coefficients = coefficients[..., :height, :width]
    return (coefficients[:, :1] * light.clamp(0, 1) + coefficients[:, 1:]).clamp(0, 1)


def _paint_overcast(flat: Tensor, scene: SceneMaps, blurred: Tensor, edges: Tensor, zone: Tensor) -> Tensor:
    """Raise the contrast of grey, bright, smooth areas; bright tones turn warm and dark ones lavender."""
    light = blurred[:, :1]
    bright = smoothstep(scene.denoised[:, :1], 0.66, 0.82)
    grey = bright * (1 - smoothstep(chroma(scene.denoised), 0.03, 0.06))
    grey = grow_region(grey, 1 - smoothstep(edges, 0.025, 0.06)) * (1 - zone)
    around = gaussian(torch.cat([grey, grey * light], 1), 16.0)
    relief = gaussian(light, 2.5) - around[:, 1:] / (around[:, :1] + 1e-3)
    tone = torch.tanh(relief / 0.03)
    shift = torch.cat([0.03 * tone, -0.001 - 0.002 * tone, -0.014 + 0.012 * tone], 1)
    weight: Tensor = grey * smoothstep(around[:, :1], 0.2, 0.6)
    return flat + weight * shift
