"""Draws the overlays: captions, logos and emoji."""

from __future__ import annotations

import cv2
import numpy as np

from overlays.canvas import (
    HEIGHT,
    WIDTH,
    Canvas,
    blur,
    draw_gradient,
    draw_plate,
    draw_polygon,
    fill,
    log_uniform,
    pick_colour,
    place,
    rotate,
    smear,
    widen,
)
from overlays.glyphs import EM_PX, pick_emoji, pick_icon, render_phrase

_PHRASES = 9000
"""How many different phrases there are. Each is rendered once, and takes about 25 kB."""
_SIZES_PX = ((9, 16), (16, 30), (30, 60), (60, 135))
_SIZE_SHARES = (0.17, 0.36, 0.35, 0.12)
_LEAST_OPACITY = 0.25
_LEAST_CONTRAST = 0.15
"""Between letters and their backdrop, in the channel that differs most."""
_PLAINLY_VISIBLE = 0.2
"""The change of a pixel, summed over its channels, from which it has its full importance."""
_GROUND_IMPORTANCE = 0.45
"""Of boxes, badges and shadows, which are large and matter less than the letters."""
_DENSE_SHADOW = 0.5
"""The opacity from which a shadow is labelled."""


def draw_overlay(canvas: Canvas, rng: np.random.Generator, colour: np.ndarray | None = None) -> None:
    """Add one overlay, which may be fading or moving. With a `colour`, it is a caption without an outline."""
    before = canvas.rgb
    centre = rng.uniform(0.15, 0.85, 2) * (WIDTH, HEIGHT)
    layer = Canvas.unlabelled(before)
    if colour is not None or rng.random() < 0.72:
        _draw_caption(layer, centre, rng, colour)
    elif rng.random() < 0.67:
        _draw_logo(layer, centre, rng)
    else:
        _draw_emoji(layer, centre, rng)
    effect = rng.random()
    if effect < 0.08:
        opacity = rng.uniform(_LEAST_OPACITY, 0.9)
        layer.rgb = cv2.addWeighted(layer.rgb, opacity, before, 1 - opacity, 0)
    elif effect < 0.11:
        moved = smear(np.dstack([layer.rgb - before, layer.label]), int(rng.integers(3, 9)), rng)
        layer.rgb = before + moved[..., :3]
        layer.mark((2 * moved[..., 3]).clip(0, 1), _GROUND_IMPORTANCE)
    # Insisting on what can't be seen would teach the network to guess.
    change = cv2.transform(cv2.absdiff(layer.rgb, before), np.ones((1, 3)))
    visibility = (cv2.dilate(change, np.ones((5, 5), np.uint8)) / _PLAINLY_VISIBLE).clip(0, 1)
    canvas.rgb = layer.rgb
    canvas.mark(layer.label, layer.importance * visibility)


def _draw_caption(
    canvas: Canvas, centre: np.ndarray, rng: np.random.Generator, colour: np.ndarray | None
) -> None:
    size = log_uniform(rng, *_SIZES_PX[rng.choice(len(_SIZES_PX), p=_SIZE_SHARES)])
    degrees = rng.normal(0, 8) if rng.random() < 0.15 else 0.0
    stretch = rng.uniform(0.8, 1.9) if rng.random() < 0.35 else 1.0
    scale = size / EM_PX * np.array([stretch, 1])
    phrases = [
        _pick_phrase(rng, long=size < 24) for _ in range(rng.choice((1, 1, 2, 2, 3)) if size < 60 else 1)
    ]
    pitch = scale[1] * max(one.shape[0] for one in phrases) * rng.uniform(1.05, 1.6)
    centres = [
        centre + rotate(np.array([0, (row - len(phrases) // 2) * pitch]), degrees)
        for row in range(len(phrases))
    ]
    letters = np.max([place(one, at, scale, degrees) for one, at in zip(phrases, centres, strict=True)], 0)
    if size < 20:  # hairlines would vanish
        letters = (letters / max(letters.max(), 0.3)).clip(0, 1)
    elif rng.random() < 0.15:  # a codec's motion compensation frays letters over moving footage
        noise = cv2.resize(rng.standard_normal((HEIGHT // 2, WIDTH // 2), np.float32), (WIDTH, HEIGHT))
        soft = blur(letters, 0.8)
        letters = (letters + 1.2 * noise * soft * (1 - soft)).clip(0, 1)
    if colour is None:
        colour = _make_legible(canvas, letters, pick_colour(rng, white=0.45, black=0.08), rng)
        style = rng.choice(("plain", "shadow", "outline", "box"), p=(0.3, 0.2, 0.32, 0.18))
    else:
        style = rng.choice(("plain", "shadow"), p=(0.75, 0.25))
    if style == "box" and size < 60:
        padding = size * rng.uniform((0.15, 0.1), (0.7, 0.45))
        roundness, boxes = rng.choice((0, 0.3, 0.5, 1)), []
        for phrase, at in zip(phrases, centres, strict=True):
            radii = scale * phrase.shape[::-1] / 2 + padding
            boxes.append(draw_plate(at, radii, np.full(2, roundness * radii.min()), degrees))
        opacity = rng.uniform(0.45, 0.9) if rng.random() < 0.3 else 1.0
        canvas.cover(np.max(boxes, 0), _pick_contrasting(colour, rng), opacity, _GROUND_IMPORTANCE)
    elif style == "outline":
        outline = widen(letters, max(size * rng.uniform(0.02, 0.13), 0.7))
        if rng.random() < 0.3:
            _cast_shadow(canvas, outline, size, rng)
        canvas.cover(outline, _pick_contrasting(colour, rng))
    elif style == "shadow":
        _cast_shadow(canvas, letters, size, rng)
    paint = _vary(colour, rng)
    if rng.random() < 0.3:  # motion compensation also carries the footage into the letters
        paint = (paint + np.float32(rng.uniform(0.1, 0.5)) * _find_detail(canvas.rgb, rng)).clip(0, 1)
    canvas.cover(letters, paint)
    if rng.random() < 0.08:
        beside = np.array([rng.choice((-1, 1)) * (scale[0] * phrases[0].shape[1] / 2 + 0.8 * size), 0])
        _draw_emoji(canvas, centres[0] + rotate(beside, degrees), rng, 1.2 * size)


def _find_detail(rgb: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """The fine detail of an image, with blotches of noise."""
    noise = cv2.resize(rng.standard_normal((HEIGHT // 3, WIDTH // 3, 3), np.float32), (WIDTH, HEIGHT))
    return rgb - blur(rgb, 3) + np.float32(0.25) * noise


def _draw_logo(canvas: Canvas, centre: np.ndarray, rng: np.random.Generator) -> None:
    """A pictogram above lines of text, mostly on a badge."""
    radii = log_uniform(rng, 24, 105) * np.array([1 if rng.random() < 0.55 else rng.uniform(1, 1.6), 1])
    ground = pick_colour(rng, white=0.3, black=0.15) * (rng.uniform(0.15, 0.6) if rng.random() < 0.25 else 1)
    has_badge = rng.random() < 0.65
    ink = _pick_contrasting(ground, rng) if has_badge else pick_colour(rng, white=0.6, black=0.05)
    if has_badge:
        corners = radii if rng.random() < 0.7 else np.full(2, radii[1] * rng.uniform(0, 0.5))
        badge = draw_plate(centre, radii, corners)
        if rng.random() < 0.25:  # a crest
            bump = radii * rng.uniform(0.4, 0.7)
            badge = np.maximum(badge, draw_plate(centre - (0, 0.65 * radii[1]), bump, bump))
        elif rng.random() < 0.12:  # a star or a polygon
            angles = np.linspace(0, 2 * np.pi, 2 * rng.integers(3, 12), endpoint=False)
            reach = 1.15 - rng.choice((0, 0.2)) * (np.arange(len(angles)) % 2)
            badge = draw_polygon(centre + radii * (reach * [np.sin(angles), np.cos(angles)]).T)
        if rng.random() < 0.2:
            _cast_shadow(canvas, badge, radii[1], rng)
        if rng.random() < 0.3:
            canvas.cover(widen(badge, rng.uniform(1, 4)), pick_colour(rng), importance=_GROUND_IMPORTANCE)
        canvas.cover(badge, ground, importance=_GROUND_IMPORTANCE)
    if rng.random() < (0.6 if has_badge else 0.15):
        outer = radii * rng.uniform(0.85, 1)
        inner = outer - rng.uniform(1, 3.5)
        shape = corners / radii if has_badge else 1
        ring = draw_plate(centre, outer, shape * outer) - draw_plate(centre, inner, shape * inner)
        canvas.cover(ring.clip(0, 1), ink)
    icon = pick_icon(rng)
    scale = np.full(2, radii[1] * rng.uniform(0.5, 0.8) / max(icon.shape))
    drawing = place(icon, centre - (0, 0.45 * radii[1]), scale)
    if rng.random() < 0.4:  # line art
        drawing = widen(drawing, rng.uniform(0.8, 2)) - drawing
    canvas.cover(drawing, _pick_contrasting(ground, rng) if has_badge and rng.random() < 0.5 else ink)
    for row, extent in ((0.12, (1.6, 0.45)), (0.5, (1.2, 0.22)), (0.72, (0.7, 0.13)))[: rng.integers(1, 4)]:
        phrase = _pick_phrase(rng, long=row > 0.2 and rng.random() < 0.5)
        scale = np.full(2, (radii * extent / phrase.shape[::-1]).min())
        colour = _pick_contrasting(ground, rng) if has_badge and rng.random() < 0.4 else ink
        canvas.cover(place(phrase, centre + radii * (0, row), scale), colour)


def _draw_emoji(
    canvas: Canvas, centre: np.ndarray, rng: np.random.Generator, size: float | None = None
) -> None:
    scale = np.full(2, (size or log_uniform(rng, 22, 130)) / 128)
    rgba = place(pick_emoji(rng), centre, scale, rng.normal(0, 12) if rng.random() < 0.3 else 0.0)
    alpha = rgba[..., 3].copy()
    if size is None and rng.random() < 0.3:  # a sticker
        canvas.cover(widen(alpha, rng.uniform(2, 6)), np.ones(3))
    canvas.cover(alpha, (rgba[..., :3] / np.maximum(alpha, 1e-3)[..., None]).clip(0, 1), importance=0.5)


def _cast_shadow(canvas: Canvas, shape: np.ndarray, size: float, rng: np.random.Generator) -> None:
    """A hard or soft shadow, or a glow."""
    offset = np.rint(size * rng.uniform(0, 0.08) * np.array([rng.uniform(-0.4, 1), 1]))
    shadow = cv2.warpAffine(shape, np.column_stack([np.eye(2), offset]), (WIDTH, HEIGHT))
    shadow = blur(shadow, min(0.3 + size * 0.15 * rng.random() ** 1.5, 7))
    shadow = (shadow * np.float32(rng.uniform(0.3, 1.5))).clip(0, 1)
    canvas.paint(shadow, pick_colour(rng, white=0.05, black=0.8))
    canvas.mark((5 * (shadow - _DENSE_SHADOW) + 0.5).clip(0, 1), _GROUND_IMPORTANCE)


def _pick_phrase(rng: np.random.Generator, long: bool) -> np.ndarray:
    phrase = render_phrase(int(rng.integers(_PHRASES)))
    if not long:
        return phrase
    gap = np.zeros((phrase.shape[0], EM_PX // 3), np.uint8)
    return np.hstack([phrase, gap, np.roll(phrase, rng.integers(phrase.shape[1]), 1)])


def _pick_contrasting(other: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    while True:
        colour = pick_colour(rng, white=0.3, black=0.4)
        if abs(colour - other).max() > 0.35:
            return colour


def _make_legible(
    canvas: Canvas, letters: np.ndarray, colour: np.ndarray, rng: np.random.Generator
) -> np.ndarray:
    """The letters' colour, changed as far as is needed to see them."""
    behind = np.array(cv2.mean(canvas.rgb, (letters > 0.3).view(np.uint8))[:3])
    while abs(colour - behind).max() < _LEAST_CONTRAST:
        colour = (colour + rng.normal(0, 0.08, 3)).clip(0, 1)
    return colour


def _vary(colour: np.ndarray, rng: np.random.Generator) -> np.ndarray:
    """The letters' fill: one colour, a gradient, or two colours side by side."""
    choice = rng.random()
    if choice < 0.06:
        return draw_gradient(colour, pick_colour(rng, black=0))
    image = fill(colour)
    if choice < 0.22:
        image[:, rng.integers(WIDTH) :] = pick_colour(rng, black=0)
    return image
