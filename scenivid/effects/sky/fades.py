"""Follows fades from and to black, so that the sky is read in full light and only dimmed afterwards."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import closing
from dataclasses import dataclass, replace
from fractions import Fraction

import numpy as np

from scenivid.effects.scene import Scene
from scenivid.effects.sky.daylight import SAMPLES, value_of
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import luma_of
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
from scenivid.jit.kernels import lerp
from scenivid.motion.handover import Handover, approach_share

LaterFrames = Callable[[Fraction], Generator[tuple[Fraction, Canvas], None, None]]
"""Yields each frame in the seconds after this timestamp, reduced, with its own timestamp."""

_QUANTILES = (0.5, 0.98)
"""Of a frame's brightness. A fade dims both, whereas a bright object that leaves dims only the highlights."""
_BLACK = 0.03
"""The highlights of a frame that shows nothing."""
_UNLIT = 0.1
"""The same below which a shot's first frame is assumed to fade in. A night has lamps or a brighter sky."""
_DARK = 0.5
"""The same below which it may."""
_GONE = 0.15
"""The gain below which a shot has faded out. What brightens after that may be another."""
_FAINT = 0.4
"""The gain below which a fade passes for a transition to another shot."""
_SHOWN_GAINS = ((0.0, 0.6, 0.9), (0.0, 0.6, 1.0))
"""From the measured gain to the applied one. Small changes are those of an automatic exposure."""
_SPEEDS = (0.15, 0.05)
"""The change of the gain in a second, over which a fade becomes a real dusk or dawn."""
_SPEED_S = 0.1
"""Time constant with which that is measured."""
_ADAPT_S = 0.7
"""The same with which a light that has settled becomes the shot's own."""
_BRIGHTENED = 1.25
"""The factor of its first levels from which a shot is known to fade in."""
_WINDOW_S = 0.2
"""The time over which the look-ahead must see the frames brighten."""
_LARGEST_STEP = 0.3
"""A frame whose highlights are brighter by more than this begins another shot."""


@dataclass(frozen=True, eq=False)
class Fade:
    """The light of a shot after a frame."""

    lit: Plane
    """The `_QUANTILES` without the fade."""
    levels: Plane
    """Those of the frame."""
    speed: float = 0.0
    """Of its highlights, as a share of the lit ones in a second."""
    first: Plane | None = None
    """While a shot may be fading in to an unknown level, the levels with which it began."""
    begins: bool = False
    """Whether the frame is the first of a shot, also after black."""
    is_relit: bool = False
    """Whether the frame's `Handover` is caused by the fade."""
    settled_s: float | None = None
    """The `Handover.settled_s` that it has caused."""
    ending: Canvas | None = None
    """In the first frame of a fade-in, its last one. The first has too few levels to compose a sky from."""

    @property
    def gain(self) -> float:
        """The factor by which the frame is dimmed."""
        if self.levels[-1] < _BLACK:
            return 1.0
        return float(np.interp(_measure_gain(self.levels, self.lit), *_SHOWN_GAINS))

    @property
    def is_unsettled(self) -> bool:
        """Whether the shot is fading in, and its full light is unknown."""
        return self.first is not None and (
            self.first[-1] < _UNLIT or _has_brightened(self.first, self.levels)
        )

    def undo(self, scene: Scene) -> Scene:
        """The scene as it would be without the fade."""
        lit = replace(scene, cut=True) if (self.begins or self.is_unsettled) and not scene.cut else scene
        if self.is_relit:
            lit = replace(lit, handover=Handover())
        elif self.settled_s is not None and self.settled_s == scene.handover.settled_s:
            lit = replace(lit, handover=replace(scene.handover, settled_s=None))
        source = scene.source
        if self.ending is not None:
            luma, *chroma = (resize(plane, source.size) for plane in (self.ending.luma, *self.ending.chroma))
            return replace(lit, source=Canvas(luma, np.stack(chroma), self.ending.matrix))
        # A tracker takes what is left of a change of brightness for motion, so here the gain is exact.
        gain = _measure_gain(self.levels, self.lit)
        if self.levels[-1] >= _BLACK and (self.gain < 1 or (gain < 1 and abs(self.speed) > max(_SPEEDS))):
            return replace(lit, source=Canvas(source.luma / gain, source.chroma / gain, source.matrix))
        return lit

    def compare(self, filmed: Plane, drawn: Plane, sky: Plane) -> tuple[Plane, float]:
        """A frame's RGB in full light, and the gain of the style's sky, whose exposure may shorten a fade."""
        if self.gain == 1:
            return filmed, 1.0
        lit = filmed / np.float32(self.gain)
        ratio = (luma_of(drawn) * sky).sum() / ((luma_of(lit) * sky).sum() + 1e-6)
        return lit, float(np.clip(ratio, self.gain, 1))


def follow_fade(before: Fade | None, scene: Scene, elapsed_s: float, later: LaterFrames | None) -> Fade:
    """Update with the next frame; `before` is None at a cut. Without `later`, nothing is looked ahead."""
    levels = _measure(scene.small)
    handover = scene.handover
    if before is None:
        return _begin(scene, levels, later, after_black=False)
    had_faded_out = before.levels[-1] < _BLACK or (
        _measure_gain(before.levels, before.lit) < _GONE and before.speed < 0
    )
    if had_faded_out and levels[-1] > max(before.levels[-1], _BLACK):
        return _begin(scene, levels, later, after_black=True)
    lit = np.maximum(before.lit, levels)
    step = float((levels[-1] - before.levels[-1]) / lit[-1])
    speed = lerp(before.speed, step / elapsed_s, approach_share(elapsed_s, _SPEED_S))
    steadiness = ramp(abs(speed), *_SPEEDS)
    first = None if steadiness else before.first
    is_faint = _measure_gain(levels, lit) < _FAINT
    is_lingering = before.is_relit and bool(handover.content or handover.light or not steadiness)
    is_relit = bool(is_faint or is_lingering)
    share = 1.0 if handover.content and not is_relit else steadiness * approach_share(elapsed_s, _ADAPT_S)
    settled_s = handover.settled_s if is_relit else before.settled_s
    return Fade(lerp(lit, levels, np.float32(share)), levels, speed, first, False, is_relit, settled_s)


def _begin(scene: Scene, levels: Plane, later: LaterFrames | None, after_black: bool) -> Fade:
    fade = Fade(levels, levels, begins=True, is_relit=after_black, settled_s=scene.handover.settled_s)
    if levels[-1] < _BLACK or (levels[-1] > _DARK and not after_black):
        return fade
    if later is None:
        return replace(fade, speed=1.0, first=0 * levels if after_black else levels)
    lit, ending = _look_ahead(scene.time_s, levels, later)
    if not _has_brightened(levels, lit):
        return fade
    return replace(fade, lit=lit, speed=1.0, is_relit=True, ending=ending)


def _look_ahead(time_s: Fraction, levels: Plane, later: LaterFrames) -> tuple[Plane, Canvas | None]:
    """The levels at which the frames stop brightening, and the frame that has them."""
    ending = None
    since_s, earlier = time_s, levels
    with closing(later(time_s)) as frames:
        for time_s, frame in frames:
            if (seen := _measure(frame.read()))[-1] - levels[-1] > _LARGEST_STEP:
                break
            levels, ending = seen, frame
            if time_s - since_s >= _WINDOW_S:
                if levels[-1] - earlier[-1] < max(_SPEEDS) * _WINDOW_S * levels[-1]:
                    break
                since_s, earlier = time_s, levels
    return levels, ending


def _measure_gain(levels: Plane, lit: Plane) -> float:
    return float(np.max(levels / lit))


def _has_brightened(before: Plane, now: Plane) -> bool:
    return bool((now > _BRIGHTENED * before).all())


def _measure(rgb: Plane) -> Plane:
    return np.asarray(np.quantile(value_of(rgb[SAMPLES]), _QUANTILES) + 1e-3, np.float32)
