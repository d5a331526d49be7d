"""Finds the plain background of a title card or an end card, which keeps its colour like an overlay.

No camera films so even a colour, unless it is clipped. White and black therefore don't count, and the drawing
hardly changes them anyway. Colours are in 8-bit levels.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey
from scenivid.imaging.ramps import ramp
from scenivid.stages.overlays.tracking import Overlays

_SAMPLES = np.s_[:, ::8, ::8]
_EVEN = 2.5
"""The difference from the card's colour that compression causes."""
_CARD = (0.7, 0.8)
"""The share of a frame with that colour over which it becomes a card."""
_UNCLIPPED = (15, 235)
"""The least level of the colour's brightest channel, and the greatest of its darkest one."""
_FADE_STEP = 0.07
"""Growth of its opacity in one frame. The change fills the frame, so a faster one would be a jump."""
_BACKGROUND = (14, 6)
"""The difference from that colour over which a pixel is kept."""


def add_card(overlays: Overlays | None, earlier: float | None, rgb: Grey) -> tuple[Overlays | None, float]:
    """Add the background of a card to a frame's overlays, and return its opacity too.

    A card begins with an overlay. It fades in from the `earlier` opacity, which is None at a cut.
    """
    if overlays is None and not earlier:
        return None, 0.0
    colour = np.median(rgb[_SAMPLES], (1, 2), keepdims=True).astype(np.float32)
    if colour.max() < _UNCLIPPED[0] or colour.min() > _UNCLIPPED[1]:
        return overlays, 0.0
    share = ramp(float(np.mean(np.abs(rgb[_SAMPLES] - colour).max(0) < _EVEN)), *_CARD)
    card = share if earlier is None else min(share, earlier + _FADE_STEP)
    if not card:
        return overlays, 0.0
    background = to_uint8(card * ramp(np.abs(rgb - colour).max(0), *_BACKGROUND))
    own = overlays or Overlays(0 * background, 0 * background)
    return replace(own, opacity=np.maximum(own.opacity, background)), card
