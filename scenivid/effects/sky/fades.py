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
from scenivid.imaging.jit.kernels import lerp
from scenivid.imaging.planes import Plane
from scenivid.imaging.ramps import ramp
from scenivid.imaging.resampling import resize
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


@dataclass(frozen=True)
class Opening:
    """The first frame of a shot, also after black. No fade-in follows."""


@dataclass(frozen=True, eq=False)
class ForeseenOpening:
    """The first frame of a fade-in whose end the look-ahead has seen."""

    ending: Canvas
    """The last frame of the fade-in. The first has too few levels to compose a sky from."""


@dataclass(frozen=True, eq=False)
class BlindOpening:
    """The first frame of a dark shot in a source without look-ahead. It may fade in to an unknown level."""

    first: Plane
    """The levels with which the shot begins."""


@dataclass(frozen=True, eq=False)
class BlindFadeIn:
    """The frames after a `BlindOpening`, until the light steadies."""

    first: Plane


@dataclass(frozen=True)
class Running:
    """Any other frame: the shot's full light is known."""


Phase = Opening | ForeseenOpening | BlindOpening | BlindFadeIn | Running


@dataclass(frozen=True)
class Relighting:
    """The fade causes the frame's `Handover`, which the sky therefore ignores."""

    settled_s: float | None
    """The last `Handover.settled_s` that the fade has caused."""


@dataclass(frozen=True)
class Relit:
    """The frame's `Handover` is real, except for a `settled_s` that the fade has left behind."""

    settled_s: float | None


@dataclass(frozen=True, eq=False)
class Fade:
    """The light of a shot after a frame."""

    lit: Plane
    """The `_QUANTILES` without the fade."""
    levels: Plane
    """Those of the frame."""
    speed: float
    """Of its highlights, as a share of the lit ones in a second."""
    phase: Phase
    handover: Relighting | Relit

    @property
    def gain(self) -> float:
        """The factor by which the frame is dimmed."""
        if self.levels[-1] < _BLACK:
            return 1.0
        return float(np.interp(_measure_gain(self.levels, self.lit), *_SHOWN_GAINS))

    @property
    def is_unsettled(self) -> bool:
        """Whether the shot is fading in, and its full light is unknown."""
        if not isinstance(self.phase, BlindOpening | BlindFadeIn):
            return False
        return bool(self.phase.first[-1] < _UNLIT) or _has_brightened(self.phase.first, self.levels)

    def undo(self, scene: Scene) -> Scene:
        """The scene as it would be without the fade."""
        begins = self.is_unsettled or isinstance(self.phase, Opening | ForeseenOpening | BlindOpening)
        lit = replace(scene, cut=True) if begins and not scene.cut else scene
        settled_s = scene.handover.settled_s
        if isinstance(self.handover, Relighting):
            lit = replace(lit, handover=Handover())
        elif settled_s is not None and settled_s == self.handover.settled_s:
            lit = replace(lit, handover=replace(scene.handover, settled_s=None))
        source = scene.source
        if isinstance(self.phase, ForeseenOpening):
            ending = self.phase.ending
            luma, *chroma = (resize(plane, source.size) for plane in (ending.luma, *ending.chroma))
            return replace(lit, source=Canvas(luma, np.stack(chroma), ending.matrix))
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
    levels = _measure(scene.footage)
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
    phase: Phase = Running()
    if isinstance(before.phase, BlindOpening | BlindFadeIn) and not steadiness:
        phase = BlindFadeIn(before.phase.first)
    is_faint = _measure_gain(levels, lit) < _FAINT
    is_changing = bool(handover.content or handover.light or not steadiness)
    is_relighting = is_faint or (isinstance(before.handover, Relighting) and is_changing)
    cause = Relighting(handover.settled_s) if is_relighting else Relit(before.handover.settled_s)
    is_other_shot = handover.content and not is_relighting
    share = 1.0 if is_other_shot else steadiness * approach_share(elapsed_s, _ADAPT_S)
    return Fade(lerp(lit, levels, np.float32(share)), levels, speed, phase, cause)


def _begin(scene: Scene, levels: Plane, later: LaterFrames | None, after_black: bool) -> Fade:
    settled_s = scene.handover.settled_s
    fade = Fade(levels, levels, 0.0, Opening(), Relighting(settled_s) if after_black else Relit(settled_s))
    if levels[-1] < _BLACK or (levels[-1] > _DARK and not after_black):
        return fade
    if later is None:
        return replace(fade, speed=1.0, phase=BlindOpening(0 * levels if after_black else levels))
    lit, ending = _look_ahead(scene.time_s, levels, later)
    if ending is None or not _has_brightened(levels, lit):
        return fade
    return Fade(lit, levels, 1.0, ForeseenOpening(ending), Relighting(settled_s))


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
