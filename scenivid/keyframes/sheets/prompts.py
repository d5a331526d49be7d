"""Prompts for image editors. They keep the layout and people's skin tones, and name no studio or artist."""

from __future__ import annotations

_KEEP = "keep every pose, expression and object exactly where it is."
_PEOPLE = "Keep each person's skin tone, hair and clothes. Add no text."
_SHEET = (
    "Redraw every panel of this sheet as {style}. Use the same character designs and colours in all panels. "
    f"Keep the aspect ratio, the panels and their borders, and {_KEEP} {_PEOPLE}"
)
_FRAME = f"Redraw this image as {{style}}. Keep the aspect ratio and the framing, and {_KEEP} {_PEOPLE}"
_AFTER_EXAMPLE = (
    "Redraw the first image, a video frame, in the style of the second image, a finished drawing from the "
    "same video. Copy the drawing's character designs, skin tones, colours and lines, but not its poses. "
    f"Keep the first image's aspect ratio and framing, and {_KEEP} Return one image. Add no text."
)
_STYLES = {
    "anime": "a still from an anime film, with clean outlines, flat cel shading and a painted background",
    "cartoon": "a flat cartoon, with bold outlines, simple shapes and bright colours",
    "watercolor": "a watercolour illustration, with soft washes and fine pencil outlines",
    "manga": "a black-and-white manga drawing, with ink lines and flat grey tones",
}
SHEET_PROMPTS = {name: _SHEET.format(style=style) for name, style in _STYLES.items()}
"""A prompt for each of a few styles."""
FRAME_PROMPTS = {name: _FRAME.format(style=style) for name, style in _STYLES.items()}
"""The same for a single frame. With 'example', a finished keyframe gives the style."""
FRAME_PROMPTS["example"] = _AFTER_EXAMPLE
