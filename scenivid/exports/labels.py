"""The "Before" and "After" badges of a comparison, in the languages of the web UI.

Their lettering is in `labels.png`, because Pillow's font has no Japanese or Chinese, and a server often has
no other. `media/make_labels.py` sets it from `TEXTS`.
"""

from __future__ import annotations

from functools import cache
from pathlib import Path

import numpy as np
from PIL import Image, ImageDraw

from scenivid.imaging.planes import Plane
from scenivid.pixels import Pixels

TEXTS = {
    "en": ("Before", "After"),
    "de": ("Vorher", "Nachher"),
    "es": ("Antes", "Después"),
    "ja": ("変換前", "変換後"),
    "zh": ("之前", "之后"),
}
LETTERING = Path(__file__).with_suffix(".png")
"""White on black, with a row for each language and a column for each text."""
EM_PX = 80
"""The font size in that image."""
CELL_WIDTH_PX = 6 * EM_PX
CELL_HEIGHT_PX = round(1.7 * EM_PX)
_PADDING_PX = round(0.75 * EM_PX)
_BOX_OPACITY = 0.65


def add_label(image: Pixels, is_after: bool, language: str) -> Pixels:
    """A copy with a badge in an upper corner. "After" is on the right, where a wipe reveals it first."""
    _, height, width = image.shape
    box, letters = _badge(language, is_after, max(8, round((height * width) ** 0.5 / 26)))
    margin = min(height, width) // 24
    rows, columns = box.shape
    if margin + rows > height or margin + columns > width:
        return image
    left = width - margin - columns if is_after else margin
    labelled = image.copy()
    region = labelled[:, margin : margin + rows, left : left + columns]
    region[:] = region * (1 - _BOX_OPACITY * box) * (1 - letters) + 255 * letters
    return labelled


@cache
def _badge(language: str, is_after: bool, em_px: int) -> Plane:
    """The coverage of a rounded box and of its text, from 0 to 1, [2, h, w]."""
    x = is_after * CELL_WIDTH_PX
    y = list(TEXTS).index(language) * CELL_HEIGHT_PX
    with Image.open(LETTERING) as sheet:
        cell = sheet.crop((x, y, x + CELL_WIDTH_PX, y + CELL_HEIGHT_PX))
    left, *_, right = np.flatnonzero(np.asarray(cell).any(axis=0)).tolist()
    letters = cell.crop((left - _PADDING_PX, 0, right + _PADDING_PX, cell.height))
    box = Image.new("L", letters.size)
    ImageDraw.Draw(box).rounded_rectangle((0, 0, box.width - 1, box.height - 1), box.height / 2, 255)
    size = round(box.width * em_px / EM_PX), round(box.height * em_px / EM_PX)
    return np.array([np.asarray(layer.resize(size)) / 255 for layer in (box, letters)], np.float32)
