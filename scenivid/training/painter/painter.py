"""A procedural painter: photographs in, flat colours and lines out. The lite networks learn from it.

Everything in it is local (about 80 px around each pixel at a short side of 540) and deterministic, so that
a small convolutional network can learn it, and so that nothing in it depends on what else a frame shows.
"""

from __future__ import annotations

from dataclasses import dataclass

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.imaging.ink import compose
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.training.painter.filters import (
    bilateral,
    dark_lines,
    gaussian,
    gradient_magnitude,
    kuwahara,
    rise,
)
from scenivid.training.painter.grade import grade
from scenivid.training.painter.hues import chroma
from scenivid.training.painter.scene import SceneMaps, analyse_scene
from scenivid.training.painter.sky import paint_sky
from scenivid.training.painter.styles import PainterStyle, at_strength


def draw_lines(flat: Tensor, scene: SceneMaps, look: PainterStyle) -> Tensor:
    """The line field of a painting, [N, 1, H, W] in 0..1.

    A line needs a step at its own scale and at three times that: ripples, gravel and twigs have the first
    only, what is out of focus and soft clouds have the second only.

    Args:
        flat: the melted colours, Oklab, [N, 3, H, W]; crisp even where the photograph is soft.
    """
    k = scene.k
    # Vivid colours count as dark, so that a step of colour alone has a dark side too.
    dark = torch.cat([flat[:, :1] - 0.35 * chroma(flat), 0.9 * flat[:, 1:2], 0.9 * flat[:, 2:]], 1)
    ridge = dark_lines(dark, look.line * k, 3.2 * look.line * k)
    height = ridge[:, :1].clamp(min=0) + 0.5 * (ridge[:, 1:].amax(1, True) - ridge[:, :1].abs()).clamp(min=0)
    reach = 2 * round(3 * k) + 1
    steepest = gaussian(F.max_pool2d(scene.fine, reach, 1, reach // 2), 2.0 * k)
    lasting = gaussian(F.max_pool2d(scene.coarse, reach, 1, reach // 2), 2.0 * k)
    lasts = rise(lasting / (steepest + 0.03), 0.35, 0.65)
    sharp = rise(steepest / (lasting + 0.02), 0.42, 0.62)
    crowd = 1 - 0.75 * scene.foliage - 0.5 * (scene.texture - scene.foliage)
    height = height * scene.gain.sqrt()
    strength = rise(height, look.faint, look.full) * rise(lasting, 0.5 * look.faint, 1.3 * look.faint)
    line = strength * lasts * sharp * crowd
    return line * (1 - 0.7 * rise(gaussian(line, 8.0 * k), 0.2, 0.45))


SHORT_SIDE = 540
"""Shorter side of a painting, in pixels, to which all lengths in a look refer."""


@dataclass(frozen=True, eq=False)
class PaintedLayers:
    """A painted picture before its lines are drawn over its colours."""

    flat: Tensor
    """Colours without lines, sRGB float in [0, 1], [N, 3, H, W]."""
    line: Tensor
    """Lines, 0 (none) to 1 (full), [N, 1, H, W]; `ink.compose` draws them."""


@torch.no_grad()
def paint(
    rgb: Tensor, look: PainterStyle, strength: float = 1.0, short_side: float = SHORT_SIDE
) -> PaintedLayers:
    """Paint photographs.

    Args:
        rgb: [N, 3, H, W] float in [0, 1], H and W at least 48.
        strength: 1 is the look itself; less paints with smaller brushes and gentler colours.
        short_side: of the whole picture, in pixels; brushes and lines are scaled to it. A crop is painted
            with that of the picture it comes from.
    """
    look, k = at_strength(look, strength), short_side / SHORT_SIDE
    # Variances are taken as differences of means: TensorFloat-32 would leave little of them.
    with torch.backends.cudnn.flags(enabled=True, allow_tf32=False):
        scene = analyse_scene(rgb_to_oklab(rgb), k)
        flat = _flatten(scene, look)
        line = draw_lines(flat, scene, look) * (1 - 0.85 * _text_mask(scene))
        flat = _cel_shade(_clump_foliage(flat, scene, look), scene, look)
        flat, soft = paint_sky(flat, scene, look.sky)
        return PaintedLayers(grade(flat, look, k), line * (1 - 0.85 * soft))


def paint_composed(
    rgb: Tensor, look: PainterStyle, strength: float = 1.0, short_side: float = SHORT_SIDE
) -> Tensor:
    """`paint`, with the lines drawn as dark as the look wants them: RGB [N, 3, H, W] in [0, 1]."""
    painting = paint(rgb, look, strength, short_side)
    return compose(painting.flat, painting.line, look.ink)


def _flatten(scene: SceneMaps, look: PainterStyle) -> Tensor:
    """A broad brush, a fine one for structure, none where even that would lose it; then melt."""
    k, calm, leaf = scene.k, scene.denoised, scene.foliage
    big, small = kuwahara(calm, look.brush * k), kuwahara(calm, look.fine * k)
    lost = gaussian((small - big)[:, :1].abs(), 2.0 * k) * scene.gain
    drawn = torch.lerp(small, calm, _protected_detail(calm - small, scene, look))
    flat = big + rise(lost, 0.010, 0.035) * (1 - 0.5 * leaf) * (drawn - big)
    for turn in range(look.passes):
        guide = flat - gaussian(flat, 9.0 * k) * (1 - 1 / scene.gain)
        guide = (gaussian(guide, 0.6 * k) if turn == 0 else guide) * scene.gain
        tolerance = look.melt * (1.0 if turn < 2 else 0.7)
        flat = bilateral(flat, guide, tolerance, 3, max(1, round((1, 2)[turn % 2] * k)))
    return torch.lerp(flat, drawn, _protected_detail(drawn - flat, scene, look))


def _protected_detail(loss: Tensor, scene: SceneMaps, look: PainterStyle) -> Tensor:
    """Where a brush would lose what must stay, [N, 1, H, W] in 0..1: letters, faces, windows."""
    lost = gaussian(loss[:, :1].abs(), 1.0 * scene.k)
    crowd = scene.texture
    kept = rise(lost * look.keep * scene.gain, 0.022, 0.06) * (1 - crowd)
    kept = kept + rise(lost, 0.06, 0.12) * crowd * (1 - scene.foliage)
    return torch.maximum(kept, rise(lost * look.keep, 0.009, 0.028) * scene.skin)


def _text_mask(scene: SceneMaps) -> Tensor:
    """Crowded strokes of full contrast, [N, 1, H, W] in 0..1: they are lines already."""
    k = scene.k
    stroke = (scene.denoised - gaussian(scene.denoised, 2.5 * k))[:, :1].abs()
    return rise(gaussian(stroke, 3.0 * k), 0.05, 0.11) * scene.texture * (1 - scene.foliage)


def _clump_foliage(lab: Tensor, scene: SceneMaps, look: PainterStyle) -> Tensor:
    """Texture becomes clumps of three tones around its local mean: light ones warm, dark ones cool."""
    k, light = scene.k, lab[:, :1]
    base = gaussian(scene.denoised, 9.0 * k)
    around = base[:, :1]
    away = (gaussian((scene.denoised[:, :1] - around) ** 2, 9.0 * k) + 1e-5).sqrt()
    z = gaussian(0.5 * (light + scene.denoised[:, :1]) - around, 1.1 * k) / away
    tone = 0.5 * (torch.tanh(4 * (z + 0.5)) + torch.tanh(4 * (z - 0.7)))
    shift = torch.cat([1.5 * away * tone, -0.004 * tone, 0.016 * tone], 1)
    clumps = torch.cat([around, 0.5 * (base + lab)[:, 1:]], 1) + shift
    return torch.lerp(lab, clumps, scene.foliage * look.dabs)


def _cel_shade(lab: Tensor, scene: SceneMaps, look: PainterStyle) -> Tensor:
    """Steps of lightness: hard where it changes fast, hardly any in gentle slopes (skies) and in skin."""
    k, light = scene.k, lab[:, :1]
    # The slope of an edge says nothing about what lies beside it.
    inside = 1 - rise(scene.coarse, 0.04, 0.10)
    steep = gaussian(
        torch.cat([inside, inside * gradient_magnitude(gaussian(light, 2.5 * k)) * k], 1), 6.0 * k
    )
    steep = steep[:, 1:] / (steep[:, :1] + 0.02)
    hard = 1 + 4 * rise(steep, 0.0015, 0.008)
    tone = light * look.steps
    part = tone - tone.floor() - 0.5
    stepped = (tone.floor() + 0.5 + 0.5 * torch.tanh(2 * hard * part) / torch.tanh(hard)) / look.steps
    amount = look.cel * (0.2 + 0.8 * rise(steep, 0.0008, 0.004)) * (1 - 0.5 * scene.skin)
    return torch.cat([light + amount * (stepped - light), lab[:, 1:]], 1)
