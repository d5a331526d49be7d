"""What becomes of the transparency of painted keyframes: it is composited, or written as alpha."""

from __future__ import annotations

from pathlib import Path

from scenivid.engine.settings import StylizeSettings
from scenivid.keyframes.rendering.coverage import read_keyframes
from scenivid.video.writing.writer import is_standard_output


def layer_output(settings: StylizeSettings, output: Path) -> tuple[bool, list[str]]:
    """Whether the output gets transparent keyframes' paint alone, with its alpha; and a note on that."""
    keyframes = read_keyframes(settings.carried)
    if keyframes is None or not keyframes.transparent or settings.strength == 0:
        return False, []
    said = "the keyframes have transparency"
    if settings.style != str(settings.carried):
        below = "the video" if settings.style == "none" else f"the style {settings.style}"
        return False, [f"{said}: the paint was composited over {below}"]
    if _is_for_compositing(settings, output):
        return True, [f"{said}: the paint was written with alpha; --style none composites it over the video"]
    return False, [
        f"{said}: the paint was composited over the video; --codec prores or PNG frames keep the alpha"
    ]


def _is_for_compositing(settings: StylizeSettings, output: Path) -> bool:
    """Whether the output is ProRes 4444 or PNG."""
    if is_standard_output(output):
        return settings.stream == "png"
    if settings.codec == "prores":
        return settings.pixel_format is None or settings.pixel_format.startswith("yuva")
    return output.is_dir() or output.suffix.lower() in ("", ".png")
