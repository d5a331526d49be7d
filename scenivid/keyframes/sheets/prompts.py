"""Prompts for image editors. They keep the layout and people's skin tones, and name no studio or artist."""

from __future__ import annotations

_TEMPLATE = (
    "Redraw every panel of this sheet as {style}. Use the same character designs and colours in all panels. "
    "Keep the aspect ratio, the panels and their borders, and keep every pose, expression and object exactly "
    "where it is. Keep each person's skin tone, hair and clothes. Add no text."
)
_STYLES = {
    "anime": "a still from an anime film, with clean outlines, flat cel shading and a painted background",
    "cartoon": "a flat cartoon, with bold outlines, simple shapes and bright colours",
    "watercolor": "a watercolour illustration, with soft washes and fine pencil outlines",
    "manga": "a black-and-white manga drawing, with ink lines and flat grey tones",
}
SHEET_PROMPTS = {name: _TEMPLATE.format(style=style) for name, style in _STYLES.items()}
"""A prompt for each of a few styles."""
