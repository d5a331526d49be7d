"""Which compositing layers a run has, and their order."""

from __future__ import annotations

from scenivid.stages.composite.effects import Effects
from scenivid.stages.composite.scene import Layer


def drawing_layers(effects: Effects) -> list[Layer]:
    """The layers that draw, back to front. Modules are imported only when their layer is used."""
    layers: list[Layer] = []
    return layers


def masking_layers(effects: Effects) -> list[Layer]:
    """The layers that restore parts of the source, with `scene.result.mix(scene.source, share)`."""
    layers: list[Layer] = []
    return layers
