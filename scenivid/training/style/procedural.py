"""The teacher of the built-in styles: a flattened photograph and its outlines.

Filters flatten the image into regions, small high-contrast details are restored, and a network trained on
animation redraws the result. That takes about a second per crop, and flickers. Colour is left to the grade.
"""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.imaging.oklab import smooth_step
from scenivid.training.style.filters import (
    Array,
    blur,
    blur_along,
    domain_transform,
    kuwahara,
    luma,
    orientation,
    shock,
    warp,
)
from scenivid.training.style.realesrgan import redraw
from scenivid.training.style.recipe import Brush

_GAMMA = 0.75
"""Images are brightened for filtering, so that shapes in shadow count as much as others."""
_CLARITY_LIMIT = 0.06
"""Contrast beyond which none is added: strong edges would get halos."""
_LOST_CONTRAST = 0.018, 0.05
"""Range of lost contrast, above that of the surroundings, over which a small detail is restored."""
_OUTLINE = 0.004, 0.014
"""Slope of the photograph across a border, per pixel, at which a line begins, and at which it is full."""
_LENGTH = 22, 44
"""Pixels from end to end of a stroke at which it begins to be drawn, and at which it is full."""
_CROWDED = 0.012, 0.03
"""Share of a neighbourhood that short strokes cover, from which on it is foliage or gravel."""


def paint(brush: Brush, rgb: Array, features: Array | None = None) -> Array:
    """See `Teacher.paint`; the detail mask is empty.

    Args:
        features: 1 at eyes and mouths, which aren't flattened, [H, W].
    """
    rgb = rgb**_GAMMA
    clear = _add_local_contrast(rgb, brush.clarity)
    patches = kuwahara(clear, brush.radius)
    for _ in range(brush.merges):
        patches = np.asarray(
            cv2.bilateralFilter(shock(patches, brush.radius / 2, 2), 17, 0.07, 6), np.float32
        )
    patches = kuwahara(shock(patches, 0.42 * brush.radius, 0.3 * brush.radius), brush.radius)
    fine = blur_along(clear, orientation(clear, 1.5).tangent, 1)
    share = _lost_details(fine, patches)
    if features is not None:
        share = np.maximum(share, features)
    drawn = redraw(patches + share[..., None] * (fine - patches))
    flat = _limit_contrast(drawn, rgb)
    if brush.merges:
        flat = _flatten_chroma(domain_transform(flat, flat, 24, 0.05))
    line = _prune_strokes(outlines(drawn, rgb), drawn, features)
    return np.dstack([flat ** (1 / _GAMMA), line, np.zeros_like(line)])


def outlines(drawn: Array, photo: Array) -> Array:
    """The line field, [H, W]: on the dark side of long borders of a drawing.

    Only where the photograph has a sharp edge, too, and no tangle around it: not in shading or leaves.
    """
    forms = orientation(drawn, 2.2)
    normal, soft = forms.normal, blur(drawn, 1)

    def across(rgb: Array) -> Array:
        return (warp(rgb, normal) - warp(rgb, -normal)) / 2

    step = across(soft)
    slope, sharp = (np.sqrt(luma(one * one)) for one in (step, across(blur(photo, 0.8) - blur(photo, 3))))
    beside = (warp(slope, 1.8 * normal) + warp(slope, -1.8 * normal)) / 2
    ridge = smooth_step((slope - beside) / (slope + 0.003), 0.08, 0.5)
    tangle = blur(slope * (1 - orientation(drawn, 6).coherence), 9)
    evidence = np.minimum(0.7 * slope, cv2.dilate(sharp, np.ones((3, 3)))) * forms.coherence - 0.9 * tangle
    line = ridge * smooth_step(blur_along(evidence, forms.tangent, 7), *_OUTLINE)
    line = warp(line, 0.7 * np.tanh(80 * luma(step))[..., None] * normal)
    sky = smooth_step(cv2.erode(soft[..., 2], np.ones((7, 7))), 0.5, 0.7) * smooth_step(
        soft[..., 2] - soft[..., 0], -0.05, 0
    )
    green = soft[..., 1] - np.maximum(0.97 * soft[..., 0], soft[..., 2])
    leaves = smooth_step(
        cv2.erode(green, np.ones((7, 7))), 0, 0.03
    )  # on both sides of the border, as the sky
    return np.asarray(
        smooth_step(blur_along(line * (1 - sky) * (1 - leaves), forms.tangent, 2), 0.05, 0.85), np.float32
    )


def _prune_strokes(line: Array, drawn: Array, features: Array | None) -> Array:
    """A line field without short strokes, and with only the longest where those crowd.

    Strokes on the colours of skin count as longer, for fingers and ears; eyes and mouths keep all of theirs.
    """
    _, strokes, boxes, _ = cv2.connectedComponentsWithStats((line > 0.25).astype(np.uint8))
    length = np.hypot(boxes[:, cv2.CC_STAT_WIDTH], boxes[:, cv2.CC_STAT_HEIGHT]).astype(np.float32)
    length[0] = 0  # the ground
    length = np.asarray(cv2.dilate(length[np.asarray(strokes, np.intp)], np.ones((3, 3))), np.float32)
    red, green, blue = cv2.split(blur(drawn, 4))
    skin = smooth_step(red - green, 0.04, 0.09) * smooth_step(green - blue, -0.02, 0.01)
    kept = smooth_step(length * (1 + skin), *_LENGTH)
    crowded = smooth_step(blur(line * (1 - kept), 16), *_CROWDED)
    kept *= 1 - crowded * (1 - smooth_step(length, 1.5 * _LENGTH[1], 3 * _LENGTH[1]))
    if features is not None:
        kept = np.maximum(kept, smooth_step(blur(features, 3), 0, 0.3))
    return np.asarray(line * kept, np.float32)


def _flatten_chroma(flat: Array) -> Array:
    """Each surface in one hue and saturation, whatever lights fall on it; its brightness stays."""
    light = luma(flat)[..., None] + 0.1
    colour = (flat + 0.1) / light
    even = domain_transform(colour, np.dstack([colour, 1.5 * light]), 20, 0.12)
    return np.asarray((even * light - 0.1).clip(0, 1), np.float32)


def _add_local_contrast(rgb: Array, amount: float) -> Array:
    """More contrast between light and shade of each surface; none in its grain, or near black and white."""
    guide = blur(rgb, 1.2)
    light = luma(guide)
    forms = luma(domain_transform(rgb, guide, 3, 0.2) - domain_transform(rgb, guide, 22, 0.25))
    added = amount * _CLARITY_LIMIT * np.tanh(forms / _CLARITY_LIMIT) * smooth_step(light, 0.03, 0.2)
    added = np.where(added > 0, added * (1 - smooth_step(light, 0.65, 1)), added)
    colour = 0.5 + 0.5 * (rgb + 0.02) / (luma(rgb) + 0.02)[..., None]
    return np.asarray((rgb + added[..., None] * colour).clip(0, 1), np.float32)


def _limit_contrast(drawn: Array, photo: Array) -> Array:
    """Where contrast is strong anyway, a drawing has a little less than its photograph: more would burn
    skin out beside dark hair, and flicker most."""
    light, around = blur(luma(photo), 1.5), blur(luma(photo), 9)
    strong = smooth_step(np.sqrt(blur(np.square(light - around), 9)), 0.02, 0.07)[..., None]
    added = domain_transform(drawn - photo + 0.12 * (light - around)[..., None], drawn, 10, 0.3)
    return np.asarray((drawn - strong * added).clip(0, 1), np.float32)


def _lost_details(fine: Array, patches: Array) -> Array:
    """A mask of isolated details that flattening removed, such as eyes and wires, but not gravel."""
    lost = np.abs(luma(fine - patches))
    alone = smooth_step(blur(lost, 1.3) - 1.25 * blur(lost, 9), *_LOST_CONTRAST)
    forms = orientation(fine, 3)
    wire = np.abs(blur_along(luma(fine - patches) * forms.coherence, forms.tangent, 6)) - 1.25 * blur(lost, 9)
    return blur(cv2.dilate(np.maximum(alone, smooth_step(wire, *_LOST_CONTRAST)), np.ones((5, 5))), 1.2)
