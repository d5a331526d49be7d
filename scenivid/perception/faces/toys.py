"""Tells the face of a doll or a figurine from a person's, which the detectors and the parser can't."""

from __future__ import annotations

import numpy as np

from scenivid.imaging.geometry import Array, map_points, sample_at
from scenivid.perception.faces.head import Head
from scenivid.perception.matte import Matte
from scenivid.perception.scene_model import SceneClass

_CHEST = np.mgrid[-1.2:1.2:5j, 2.4:4.8:5j].reshape(2, -1).T  # probes in head coordinates
# The scene model's probability of a thing. Both are needed: a person can hide either behind what they hold.
_ON_FACE = 0.35
_ON_CHEST = 0.8


def is_toy(head: Head, matte: Matte | None) -> bool:
    """Whether a face and the body below it are parts of a thing. Without the scene model, none is."""
    if matte is None or matte.scene is None:
        return False
    things = matte.scene.classes[SceneClass.THING] * matte.scene.trust
    scale = np.divide(things.shape, head.frame.size)[::-1]

    def measure(probes: Array) -> float:
        return float(sample_at(things, (map_points(head.face.matrix, probes) + 0.5) * scale - 0.5).mean())

    return measure(head.probes) > _ON_FACE and measure(_CHEST) > _ON_CHEST
