"""What planning knows about the source, the model and the device."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

import numpy as np

from scenivid.pixels import Depth, Layout
from scenivid.styles.card import ModelCard


@dataclass(frozen=True)
class SourceFacts:
    """The frames of a run. The size and the formats are as in `FrameFormat`."""

    size: tuple[int, int]
    depth: Depth | None = np.uint8
    layout: Layout | None = None
    live: bool = False
    """Whether each result is needed before the next frame arrives."""
    still: bool = False
    """Whether the source is a single image."""
    rate_hz: float | None = None
    """None for live input."""


@dataclass(frozen=True)
class ModelFacts:
    """What stylizes the frames. The fields from `card` on are those of `Stylizer`."""

    kind: Literal["model", "prestylized", "keyframes", "identity"]
    """A model, a video stylized elsewhere, painted keyframes, or nothing but `--like` and effects."""
    card: ModelCard
    preferred_side: int | None = None
    """`Stylizer.paint_size`."""
    context: int | None = None
    stateless: bool = False
    strength: float = 1.0
    ink: float | None = None
    bytes_per_pixel: float = 0.0
    has_gaps: bool = False
    """Whether the video stylized elsewhere lacks some frames."""
    drifts: bool = False
    """Whether its colours may change slowly while the source doesn't, so that it gets a colour memory."""
    has_face_models: bool = True
    """False if drawn faces are wanted, but their models are missing."""


@dataclass(frozen=True)
class DeviceFacts:
    """Where a run takes place."""

    name: str
    cores: int
    tensors: bool | None = None
    """Forces the tensor backend or the plane backend."""
    free_memory: int | None = None
    """Of a GPU, in bytes."""
