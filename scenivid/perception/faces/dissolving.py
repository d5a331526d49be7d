"""How much of a face a dissolve or a fade has left. The rest of the frame may stay as it is.

A dissolve weakens all edges of a head by the same factor, and what shows through has its edges elsewhere.
The median of their ratios to the usual edges is therefore the share that is left. A turn, a hand or a jolt
changes the edges too, so the comparison begins anew after those.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import numpy as np

from scenivid.imaging.geometry import Array, lerp
from scenivid.imaging.ramps import ramp
from scenivid.motion.handover import approach_share
from scenivid.perception.faces.identity import is_abrupt
from scenivid.perception.faces.placement import FOUND
from scenivid.perception.faces.snapshot import sample_edges
from scenivid.perception.faces.tracking import FaceTrack

_TURN = 0.15
"""Radians by which a head may turn before its edges no longer match."""
_MEMORY_S = 1.0
"""Time constant with which a lasting change, such as softer light, becomes the usual."""
_FAINTEST = 0.05
"""The least share by which edges are divided."""

# Ramps of `Remainder.share`. Speech and small movements leave more than half of it.
_FEATURES = (0.1, 0.5)
_COVER = (0.15, 0.35)


@dataclass(frozen=True, eq=False)
class Remainder:
    """What is left of a face after a frame."""

    share: float
    """Of the usual strength of its edges, 0..1."""
    usual: Array
    """Those edges, as from `sample_edges`."""
    axes: Array
    """`Face.axes` when the comparison began."""

    @property
    def feature_opacity(self) -> float:
        """Of the drawn features. The flat skin beneath them still hides the filmed ones."""
        return float(ramp(self.share, *_FEATURES))

    @property
    def cover(self) -> float:
        """The highest level of the whole drawing, once no model finds the face any longer."""
        return float(ramp(self.share, *_COVER))


def measure_remainder(before: Remainder | None, track: FaceTrack, elapsed_s: float, step: float) -> Remainder:
    """The state after one more frame. `step` is how far a `Fader` moves in those `elapsed_s`."""
    assert track.snapshot is not None
    edges = sample_edges(track.snapshot)
    if before is None:
        return Remainder(1.0, edges, track.face.axes)
    if not _is_comparable(before, track):
        is_found = track.has_mesh or track.slip is not None  # the parser alone sees eyes in a faint ghost
        share = min(before.share + step * is_found, 1.0)
        return Remainder(share, edges / max(share, _FAINTEST), track.face.axes)
    usual = before.usual + 1e-9
    median = np.quantile(edges / usual, 0.5, weights=abs(usual), method="inverted_cdf")
    rate = approach_share(elapsed_s, _MEMORY_S) if track.has_mesh else 0.0
    return replace(before, share=float(median.clip(0, 1)), usual=lerp(before.usual, edges, rate))


def _is_comparable(before: Remainder, track: FaceTrack) -> bool:
    """Whether the snapshot shows the head as before. One that only a detector finds doesn't stay in place."""
    has_turned = track.presence > FOUND and abs(track.face.axes - before.axes).max() > _TURN
    has_slipped = not track.unseen and (track.slip is not None or not track.has_mesh)
    return not (has_turned or has_slipped or is_abrupt(track))
