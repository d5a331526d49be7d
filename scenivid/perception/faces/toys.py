"""Tells the face of a doll or a figurine from a person's, which the detectors and the parser can't."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.geometry import Array, map_points, sample_at
from scenivid.perception.faces.head import Head
from scenivid.perception.matte import Matte
from scenivid.perception.scene_model import SceneClass

_CHEST = np.mgrid[-1.2:1.2:5j, 2.4:4.8:5j].reshape(2, -1).T  # probes in head coordinates
_CROWN = np.mgrid[-0.7:0.7:5j, -1.4:-0.8:3j].reshape(2, -1).T
# The scene model's probability of a thing. The face alone proves nothing, since a cup may hide it.
_ON_FACE = 0.35
_ON_REST = 0.8


def is_toy(head: Head, matte: Matte | None) -> bool:
    """Whether a face is part of a thing, as are its body or, if a hand holds that, its crown."""
    if matte is None or matte.scene is None:
        return False
    things = matte.scene.classes[SceneClass.THING] * matte.scene.trust
    scale = np.divide(things.shape, head.frame.size)[::-1]

    def measure(probes: Array) -> float:
        return float(sample_at(things, (map_points(head.face.matrix, probes) + 0.5) * scale - 0.5).mean())

    return measure(head.probes) > _ON_FACE and max(measure(_CHEST), measure(_CROWN)) > _ON_REST
