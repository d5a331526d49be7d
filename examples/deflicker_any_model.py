"""Deflicker your own model: this one posterizes, with brightness that varies from frame to frame.

    python examples/deflicker_any_model.py examples/clip.mp4 flickering.mp4 deflickered.mp4

A model is a `Stylizer` with a card and one method; the engine does the rest.
This example needs the `torch` extra.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid import ModelCard, Stylizer, StylizeSettings, stylize


class FlickeringModel(Stylizer):
    """Stylizes the same scene differently in every frame, as networks do, but reproducibly."""

    card = ModelCard("restless", "own", description="Six levels per channel, flickering")

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: int | None, tile: int | None
    ) -> tuple[Tensor, int]:
        """Stylize frames [N, 3, H, W] in [0, 1]; `state` counts the frames so far."""
        number = state or 0
        stylized = []
        for frame in image:
            random = torch.Generator().manual_seed(number)
            spots = torch.randn(1, 3, 6, 10, generator=random).to(image)
            pumping = F.interpolate(spots, frame.shape[1:], mode="bicubic")[0]
            stylized.append(((frame + 0.06 * pumping) * 5).round() / 5)
            number += 1
        return torch.stack(stylized).clamp(0, 1), number


def main() -> None:
    """Render without deflickering, then with it."""
    source, flickering, deflickered = map(Path, sys.argv[1:])
    for output, consistency in ((flickering, 0.0), (deflickered, 0.9)):
        settings = StylizeSettings(consistency=consistency, overwrite=True)
        report = stylize(source, output, settings, stylizer=FlickeringModel())
        print(f"{output}: {report.frames} frames at {report.fps:.1f} fps")


if __name__ == "__main__":
    main()
