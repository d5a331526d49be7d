"""Finds the plain background of a title card or an end card, which keeps its colour like an overlay.

No camera films so even a colour, unless it is clipped. White and black therefore don't count, and the drawing
hardly changes them anyway. Neither does the backdrop of a subject. Colours are in 8-bit levels.
"""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from numpy.typing import NDArray

from scenivid.imaging.filters import to_uint8
from scenivid.imaging.planes import Grey
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.perception.matte import Matte
from scenivid.stages.overlays.tracking import Overlays

_SAMPLES = np.s_[:, ::8, ::8]
_EVEN = 2.5
"""The difference from the card's colour that compression causes."""
_EVEN_LUMA = 2 * _EVEN + 2
"""The same from the median luma, which may differ as much from the card's. Both are rounded."""
_CARD = (0.7, 0.8)
"""The share of a frame with that colour over which it becomes a card."""
_UNCLIPPED = (15, 235)
"""The least level of the colour's brightest channel, and the greatest of its darkest one."""
_FADE_STEP = 0.07
"""Growth of its opacity in one frame. The change fills the frame, so a faster one would be a jump."""
_BACKGROUND = (14, 6)
"""The difference from that colour over which a pixel is kept."""
_LEAST_SUBJECT = 0.005
_LEAST_UNKNOWN = 0.04
"""The share of the frame that makes a subject, and the same without a matte, when it may be a missed logo."""


def is_plain(luma: Grey) -> bool:
    """Whether a frame may be a card. For any other, `add_card` changes nothing and returns 0."""
    samples = luma[_SAMPLES[1:]]
    return bool(np.mean(np.abs(samples - np.median(samples)) < _EVEN_LUMA) >= _CARD[0])


def add_card(
    overlays: Overlays | None, earlier: float | None, rgb: Grey, matte: Matte | None = None
) -> tuple[Overlays | None, float]:
    """Add the background of a card to a frame's overlays, and return its opacity too.

    A card begins with an overlay. It fades in from the `earlier` opacity, which is None at a cut.
    """
    if overlays is None and not earlier:
        return None, 0.0
    colour = np.median(rgb[_SAMPLES], (1, 2), keepdims=True).astype(np.float32)
    if colour.max() < _UNCLIPPED[0] or colour.min() > _UNCLIPPED[1]:
        return overlays, 0.0
    differences = np.abs(rgb[_SAMPLES] - colour).max(0)
    share = ramp(float(np.mean(differences < _EVEN)), *_CARD)
    if share and _has_subject(differences > _BACKGROUND[0], overlays, matte):
        card = max((earlier or 0) - _FADE_STEP, 0.0)
    else:
        card = share if earlier is None else min(share, earlier + _FADE_STEP)
    if not card:
        return overlays, 0.0
    background = to_uint8(card * ramp(np.abs(rgb - colour).max(0), *_BACKGROUND))
    own = overlays or Overlays(*np.zeros((3, *background.shape), np.uint8))
    opacity, certain = (np.maximum(plane, background) for plane in (own.opacity, own.certain))
    return replace(own, opacity=opacity, certain=certain, on_card=own.opacity), card


def _has_subject(stands_out: NDArray[np.bool_], overlays: Overlays | None, matte: Matte | None) -> bool:
    """Whether something besides the overlays stands out. With a matte, only its subjects count."""
    others = stands_out.astype(np.float32)
    if overlays is not None:
        others *= overlays.opacity[_SAMPLES[1:]] == 0
    if matte is None:
        return bool(others.mean() > _LEAST_UNKNOWN)
    return bool(np.mean(others * resize(matte.subjects, others.shape)) > _LEAST_SUBJECT)
