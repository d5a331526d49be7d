"""The Pyramid network's parameters, layer shapes and U-Net, shared by the PyTorch and OpenVINO versions."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from importlib import import_module
from typing import ClassVar, Protocol, TypeVar

from scenivid.errors import ConfigError
from scenivid.styles.colour_lut import Array
from scenivid.styles.int8 import CalibrationRanges, check_ranges, parameter_shapes
from scenivid.styles.pyramid import patches, shading
from scenivid.styles.pyramid.lut import LutModule
from scenivid.styles.pyramid.palette import Palette

LEVELS = 4
"""Number of resolutions at which the network works, from half of the frame's down to a sixteenth."""
MULTIPLE: int = 2**LEVELS
MAX_OFFSET = 8.0
"""Maximum distance on each axis, in pixels, from which an output pixel samples its colour."""
MID_GREY = 0.45
"""Subtracted from the network's inputs to centre them."""
Shape = tuple[int, ...]


class GradeFunction(Protocol):
    """A colour grade: a function of sRGB images in [0, 1], [3, h, w], that can be weakened."""

    def __hash__(self) -> int:
        """A grade is immutable, so its LUT can be cached."""

    def __call__(self, rgb: Array) -> Array: ...
    def attenuate(self, strength: float) -> GradeFunction:
        """Return a weaker grade: 1 is the grade itself, and 0 leaves an image unchanged."""


@dataclass(frozen=True)
class PyramidParams:
    """The architecture and style parameters of a Pyramid network, as its model card stores them."""

    look: GradeFunction = Palette()
    """The colour grade."""
    kept: float = 0.0
    """Fraction of the source frame that is blended into the flat image, 0..1."""
    shading: float = 0.0
    """Amount of cel shading around outlines, 0..1; see `pyramid.shading`."""
    patches: float = 0.0
    """Amount by which surfaces are flattened into broad patches, 0..1; see `pyramid.patches`."""
    widths: tuple[int, ...] = (16, 24, 32, 32)
    """Channels of each level."""
    spans: CalibrationRanges = ()
    """The int8 calibration range of each of `blocks`, measured on photographs; empty if there are none."""

    dial: ClassVar[bool] = True
    line: ClassVar[bool] = True

    def __post_init__(self) -> None:
        look: object = self.look
        if isinstance(look, Mapping) and "lut" in look:  # as a card holds it
            object.__setattr__(self, "look", LutModule(**look))
        elif isinstance(look, Mapping):  # those of model version 5 have no `lift_light`
            kind = Palette if "lift_light" in look else import_module("scenivid.styles.legacy.grade").Grade
            object.__setattr__(self, "look", kind(**look))
        object.__setattr__(self, "widths", tuple(self.widths))
        if len(self.widths) != LEVELS or any(width < 8 or width % 8 for width in self.widths):
            raise ConfigError(f"pyramid: widths must be {LEVELS} multiples of 8")
        if not all(0 <= amount <= 1 for amount in (self.kept, self.shading, self.patches)):
            raise ConfigError("pyramid: kept, shading and patches must be between 0 and 1")
        object.__setattr__(self, "spans", check_ranges(self.spans, len(self.blocks()), "pyramid"))

    @property
    def radius(self) -> int:
        """An upper bound on the radius of the receptive field, in pixels."""
        return 10 * MULTIPLE + shading.RADIUS * bool(self.shading) + patches.RADIUS * bool(self.patches)

    @property
    def context(self) -> int:
        """Margin with which part of a frame is within about 53 dB of the whole frame's result."""
        return MULTIPLE * (2 if self.shading or self.patches else 1)

    def with_strength(self, strength: float) -> PyramidParams:
        """Return parameters with a weaker colour grade and more of the source frame."""
        return replace(self, look=self.look.attenuate(strength), kept=1 - (1 - self.kept) * strength)

    def blocks(self) -> dict[str, Shape]:
        """Kernel shapes of the residual convolutions, which do most of the work. Only they use padding."""
        return {
            f"{role}{level}": (width, width, 3, 3)
            for level, width in enumerate(self.widths)
            for role in ("decode", "encode", "refine")[: level + 1]
        }

    def layers(self) -> dict[str, Shape]:
        """Shapes of all convolutions' kernels, by name. Those with an even side have a stride of 2."""
        widths = self.widths
        layers = self.blocks() | {"stem0": (widths[0], 3, 4, 4)}
        for level in range(1, LEVELS):
            layers[f"stem{level}"] = widths[level], 3, 3, 3
            layers[f"down{level}"] = widths[level], widths[level - 1], 2, 2
            layers[f"up{level}"] = widths[level - 1], widths[level], 1, 1
        return layers | {"head1": (4, widths[1], 1, 1), "head0": (10, widths[0], 1, 1)}

    def shapes(self) -> dict[str, Shape]:
        """Shapes of all weights and biases, by their keys in the state dict."""
        return parameter_shapes(self.layers().items())


Features = TypeVar("Features", bound="_Summable")
"""Feature maps: a PyTorch tensor, or a node of an OpenVINO graph."""


class _Summable(Protocol):
    def __add__(self: Features, other: Features, /) -> Features: ...


class Operations(Protocol[Features]):
    """The operations that `unet` needs from an inference engine, in addition to `+` on its tensors."""

    def convolve(self, name: str, x: Features) -> Features: ...
    def enlarge(self, x: Features) -> Features: ...
    def relu(self, x: Features) -> Features: ...
    def softsign(self, x: Features) -> Features: ...


def unet(ops: Operations[Features], images: Sequence[Features]) -> tuple[Features, Features]:
    """Run the U-Net, and return its heads' outputs at half and quarter resolution; see `pyramid.network`.

    Args:
        images: the frame at full, quarter, eighth and sixteenth resolution, minus `MID_GREY`, and padded by
            one replicated pixel.
    """

    def block(name: str, x: Features) -> Features:
        return x + ops.relu(ops.convolve(name, x))

    # Softsign makes a faint edge count nearly as much as a strong one.
    stems = [ops.convolve(f"stem{level}", image) for level, image in enumerate(images)]
    maps = [ops.softsign(stem) for stem in stems]
    finer = ops.softsign(ops.relu(stems[0]))  # relu(maps[0]), without storing the largest map
    for level in range(1, LEVELS):
        maps[level] = block(f"encode{level}", maps[level] + ops.convolve(f"down{level}", finer))
        finer = ops.relu(maps[level])
    for level in reversed(range(LEVELS)):
        maps[level] = block(f"decode{level}", maps[level])
        if level > 1:  # where pixels are few, depth is cheap
            maps[level] = block(f"refine{level}", maps[level])
        if level:
            maps[level - 1] = maps[level - 1] + ops.enlarge(ops.convolve(f"up{level}", maps[level]))
    return ops.convolve("head0", maps[0]), ops.convolve("head1", maps[1])
