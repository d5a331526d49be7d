"""The stages that take the model's place: for a video stylized elsewhere, and for painted keyframes.

`Stylize` still follows them, with a stylizer that changes nothing, and applies `--like`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from fractions import Fraction
from typing import TYPE_CHECKING, Any

import numpy as np

from scenivid.imaging.letterbox import Bars
from scenivid.pixels import PlanarImage
from scenivid.stages.backend import Backend
from scenivid.stages.bars import mirror_into_bars
from scenivid.stages.frame import Frame, Part, with_state
from scenivid.stages.pipeline import Stage

if TYPE_CHECKING:
    from scenivid.keyframe_rendering.renderer import KeyframeRenderer


@dataclass(eq=False)
class Fetch(Stage):
    """Read the stylized version of each frame. For the later stages, a change of its style is a cut."""

    backend: Backend[Any]
    read: Callable[[int, Fraction, tuple[int, int], bool], tuple[PlanarImage, bool]]
    """As `PrestylizedReader.stylized_frame`."""
    name: str = "fetch"
    provides = "content"
    needs = ("analysis",)

    def __call__(self, part: Part) -> Part:
        if part.skipped:
            return part
        images, cuts, format = [], [], self.backend.format
        fetched = {} if isinstance(part, Frame) else part.fetched
        for index, (pts, cut) in enumerate(zip(part.source.pts, part.cuts, strict=True)):
            if (number := part.number + index) not in fetched:
                fetched[number] = self.read(number, pts, format.inference_size, cut)
            image, begins = fetched[number]
            cuts.append(begins)
            if part.letterboxed and (letterboxed := part.letterboxed[index]):
                image = mirror_into_bars(image, letterboxed.bars, format.size)
            images.append(image)
        part = replace(part, cut=cuts[0]) if isinstance(part, Frame) else replace(part, cuts=tuple(cuts))
        return with_state(replace(part, stylized=self.backend.upload(images)), self)


@dataclass(eq=False)
class PropagateKeyframes(Stage):
    """Render each frame from the user's painted keyframes; for planes only."""

    keyframes: KeyframeRenderer
    size: tuple[int, int]
    """Height and width of the source."""
    workers: int = 1
    name: str = "carry"
    provides = "content"
    needs = ("analysis",)

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        assert frame.rgb is not None
        image = render_within_bars(self.keyframes, frame.rgb, frame.source.pts[0], frame.bars, self.size)
        return with_state(replace(frame, stylized=image), self)


def render_within_bars(
    keyframes: KeyframeRenderer, rgb: PlanarImage, time_s: Fraction, bars: Bars, size: tuple[int, int]
) -> PlanarImage:
    """Render a frame whose image is mirrored into its bars. They are blacked out first, as in the keyframes.

    Args:
        size: the height and width to which `bars` refer.
    """
    if not bars or not keyframes.indexed:
        return keyframes.render_planes(rgb, time_s)
    letterboxed, inner = np.zeros_like(rgb), (slice(None), *bars.content(size, (rgb.shape[1], rgb.shape[2])))
    letterboxed[inner] = rgb[inner]
    return mirror_into_bars(keyframes.render_planes(letterboxed, time_s), bars, size)
