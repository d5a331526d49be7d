"""The stages for frames painted elsewhere, all of them or a few; `Paint` then leaves them as they are."""

from __future__ import annotations

from dataclasses import replace
from fractions import Fraction
from typing import Protocol

import numpy as np

from scenivid.imaging.letterbox import Bars
from scenivid.keyframes.rendering.renderer import KeyframeRenderer
from scenivid.pixels import PlanarImage
from scenivid.stages.bars import mirror_into_bars
from scenivid.stages.frame import Frame, with_state
from scenivid.stages.plan import Plan


class Paintings(Protocol):
    """Frames painted elsewhere."""

    def picture(self, number: int, pts: Fraction, size: tuple[int, int], cut: bool = False) -> PlanarImage:
        """The painting of a frame, [3, *size], the caller's.

        Args:
            number: the frame's, in the part that is made.
            pts: its time.
            size: height and width wanted.
            cut: it begins a shot, which the painting before it doesn't show.
        """


class Fetch:
    """Give each frame its painting."""

    name, workers = "fetch", 1

    def __init__(self, plan: Plan, paintings: Paintings) -> None:
        self._plan, self._paintings = plan, paintings

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        painted = self._paintings.picture(frame.number, frame.source.pts[0], self._plan.small, frame.cut)
        if frame.letterboxed:
            painted = mirror_into_bars(painted, frame.letterboxed[0].bars, self._plan.size)
        return with_state(replace(frame, painted=painted), self)

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """Do nothing: this stage has no state, since paintings are found by their time."""


class PropagateKeyframes:
    """Paint each frame with the strokes of painted ones."""

    name = "carry"

    def __init__(self, plan: Plan, paintings: KeyframeRenderer) -> None:
        self._plan, self._paintings, self.workers = plan, paintings, plan.workers

    def __call__(self, frame: Frame) -> Frame:
        if frame.skipped:
            return frame
        assert frame.rgb is not None
        bars = frame.letterboxed[0].bars if frame.letterboxed else Bars()
        painted = render_within_bars(self._paintings, frame.rgb, frame.source.pts[0], bars, self._plan.size)
        return with_state(replace(frame, painted=painted), self)

    def state(self) -> object:
        return None

    def restore(self, state: None) -> None:
        """Do nothing: this stage has no state, since stations are found by their time."""


def render_within_bars(
    paintings: KeyframeRenderer, rgb: PlanarImage, time: Fraction, bars: Bars, size: tuple[int, int]
) -> PlanarImage:
    """`KeyframeRenderer.painted` for a frame that is mirrored into its bars; the keyframes show the bars themselves.

    Args:
        size: height and width that the bars are given for.
    """
    if not bars or not paintings.indexed:
        return paintings.painted(rgb, time)
    barred, picture = np.zeros_like(rgb), (slice(None), *bars.content(size, (rgb.shape[1], rgb.shape[2])))
    barred[picture] = rgb[picture]
    return mirror_into_bars(paintings.painted(barred, time), bars, size)
