"""Finds the plain background of a title card or an end card, which keeps its colour like an overlay.

No camera films so even a colour, unless it is clipped. White and black therefore don't count, and the drawing
hardly changes them anyway.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.stages.overlays.tracking import FADE_STEP, Overlays, OverlayTrack

_SAMPLES = np.s_[:, ::8, ::8]
_EVEN = 2.5 / 255
"""The difference from the card's colour that compression causes."""
_CARD = (0.7, 0.8)
"""The share of a frame with that colour over which it becomes a card."""
_UNCLIPPED = (0.06, 0.92)
"""The least level of the colour's brightest channel, and the greatest of its darkest one."""
_BACKGROUND = (14 / 255, 6 / 255)
"""The difference from that colour over which a pixel is kept."""


def add_card(track: OverlayTrack, before: OverlayTrack | None, rgb: Plane) -> OverlayTrack:
    """Add the background of a card to a frame's overlays. A card begins with an overlay, and fades in."""
    earlier = 0.0 if before is None else before.card
    if track.overlays is None and not earlier:
        return track
    colour = np.median(rgb[_SAMPLES], (1, 2), keepdims=True)
    if colour.max() < _UNCLIPPED[0] or colour.min() > _UNCLIPPED[1]:
        return track
    share = ramp(float(np.mean(np.abs(rgb[_SAMPLES] - colour).max(0) < _EVEN)), *_CARD)
    card = share if before is None else float(np.clip(share, earlier - FADE_STEP, earlier + FADE_STEP))
    if not card:
        return track
    background = to_uint8(card * ramp(np.abs(rgb - colour).max(0), *_BACKGROUND))
    own = track.overlays or Overlays(0 * background, 0 * background)
    return replace(track, card=card, overlays=replace(own, opacity=np.maximum(own.opacity, background)))
