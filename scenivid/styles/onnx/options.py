"""Options for what can't be detected in an ONNX network."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from scenivid.errors import ConfigError
from scenivid.machine.arguments import convert_flag_fields

RANGES: Mapping[str, tuple[float, float]] = {"signed": (2.0, -1.0), "unit": (1.0, 0.0), "byte": (255.0, 0.0)}
"""The scale and offset that map [0, 1] to each value range."""


@dataclass(frozen=True)
class OnnxOptions:
    """Format of a network's input and output; "auto" detects it."""

    layout: str = "auto"
    """The order of the axes: "auto", "nchw" or "nhwc"."""
    value_range: str = "auto"
    """The range of the input: "auto", "signed" for [-1, 1], "unit" for [0, 1], "byte" for 0..255."""
    channels: str = "rgb"
    """The channel order of input and output, "rgb" or "bgr"; it can't be detected."""
    multiple: int = 32
    """Frames are padded to a multiple of this, or of a larger number if the network turns out to need it."""
    tensorrt: bool = field(default=False, repr=False)  # stored fingerprints contain the repr without it
    """Compile the network with TensorRT, for NVIDIA GPUs."""
    output_range: str = field(default="auto", repr=False)
    """The range of the output. With "auto", a given `value_range` applies unless the values contradict it."""

    def __post_init__(self) -> None:
        convert_flag_fields(self, OnnxOptions)
        for name, known in (
            ("layout", ("auto", "nchw", "nhwc")),
            ("value_range", ("auto", *RANGES)),
            ("output_range", ("auto", *RANGES)),
            ("channels", ("rgb", "bgr")),
        ):
            if getattr(self, name) not in known:
                raise ConfigError(f"onnx {name} {getattr(self, name)!r}; expected one of: {', '.join(known)}")
        if self.multiple < 1:
            raise ConfigError(f"onnx multiple must be at least 1, got {self.multiple}")


def unexpected_style_image(path: str | Path) -> ConfigError:
    """The error for a style image given to a network that takes none."""
    return ConfigError(
        "--style-image and --style-predictor apply only to ONNX networks that take a style image, and "
        f"{path} doesn't; --like gives any style the palette and tone of an image"
    )
