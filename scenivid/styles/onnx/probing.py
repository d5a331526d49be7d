"""Runs an ONNX network on test images, to find out what its file doesn't state."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from scenivid.errors import CheckpointError
from scenivid.styles.onnx.arrays import Images, channels_first, encode
from scenivid.styles.onnx.options import OnnxOptions
from scenivid.styles.onnx.session import OPEN_TIMEOUT_S, check_output_size, run_session

PROBE_SIDE = 256
"""Side of a test image, in pixels, where the network leaves a choice. Most were trained at this size."""
_CHART_PATCHES = 12
"""Patches along each side of the chart; they are large enough to survive a strong style."""


@dataclass(frozen=True)
class Probe:
    """A network, with the input format that is assumed for it."""

    name: str
    session_for: Callable[[str], Any]
    """Maps a value range to a session, since a style image is encoded in that range too."""
    options: OnnxOptions
    dtype: Any
    grey: bool = False
    """Whether its input has one channel."""

    def assuming(self, **options: Any) -> Probe:
        """The same network, with other `OnnxOptions`."""
        return replace(self, options=replace(self.options, **options))

    def run(self, image: Images) -> Images:
        """Return the output as [1, C, H, W], with the network's own values; raises `CheckpointError`."""
        array = encode(image, self.options, self.dtype, self.grey)
        output = run_session(self.session_for(self.options.value_range), array, self.name, OPEN_TIMEOUT_S)
        return channels_first(output, self.options.layout, self.name)

    def output_size(self, size: tuple[int, int]) -> tuple[int, int] | None:
        """Return the height and width of the output for an input of `size`; None if that is rejected.

        Raises:
            CheckpointError: the network takes too long, or its output is implausibly large.
        """
        try:
            height, width = self.run(draw_chart(*size)).shape[2:]
        except CheckpointError as exc:
            if isinstance(exc.__cause__, TimeoutError):
                raise
            return None
        check_output_size((height, width), *size, self.name)
        return height, width


def draw_landscape(height: int, width: int) -> Images:
    """A test image with the colours of a photograph, [1, 3, H, W] in [0, 1]: sky, sun, hills and grain."""
    y, x = np.meshgrid(np.linspace(0, 1, height), np.linspace(0, 1, width), indexing="ij")
    ground = 1 / (1 + np.exp((0.6 + 0.08 * np.sin(9 * x) - y) * 60))
    sky = np.stack([0.35 + 0.4 * y, 0.55 + 0.3 * y, 0.9 - 0.05 * y])
    grass = np.stack([0.25 + 0.1 * x, 0.42 - 0.1 * y, 0.12 + 0.05 * x])
    sun = np.exp(-((x - 0.7) ** 2 + (y - 0.25) ** 2) * 90)
    grain = np.random.default_rng(0).uniform(-0.05, 0.05, (height, width))
    return np.asarray(sky * (1 - ground) + grass * ground + 0.5 * sun + grain, np.float32).clip(0, 1)[None]


def draw_chart(height: int, width: int) -> Images:
    """A test image of patches from black to white, [1, 3, H, W]. Its irregular edges match in one place."""
    random = np.random.default_rng(0)
    levels = random.choice(np.linspace(0, 1, 4, dtype=np.float32), (_CHART_PATCHES, _CHART_PATCHES))
    rows, columns = (
        np.searchsorted(np.sort(random.random(_CHART_PATCHES - 1)), np.linspace(0, 1, side))
        for side in (height, width)
    )
    return np.tile(levels[np.ix_(rows, columns)], (1, 3, 1, 1))
