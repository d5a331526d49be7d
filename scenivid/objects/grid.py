"""The frames in which the model looks. They count from the source's first, so all things share them."""

from __future__ import annotations

from dataclasses import dataclass

_USUAL_S, _LEAST_S = 0.45, 0.11
"""The time from one sample to the next on a CPU, and the same in the fastest motion."""
_MAX_SPACING = 27
"""In frames. It bounds the memory at high frame rates."""
_COARSE_FRAMES = 4
"""Frames in each usual step through which the flow of a long step is chained."""


@dataclass(frozen=True)
class Grid:
    """The lengths of steps, in frames. A step ends at a multiple of its length."""

    usual: int
    least: int
    is_dense: bool = False
    """Whether every frame near the thing is sampled, which a GPU can afford."""

    @classmethod
    def of(cls, rate_hz: float, is_dense: bool) -> Grid:
        usual = min(max(round(_USUAL_S * rate_hz), 1), _MAX_SPACING)
        return cls(usual, 1 if is_dense else max(round(_LEAST_S * rate_hz), 1), is_dense)

    @property
    def stretch(self) -> int:
        """The frames whose mattes are made and cached together."""
        return 2 * self.usual

    @property
    def medium(self) -> int:
        return 4 * self.usual

    @property
    def long(self) -> int:
        return 8 * self.usual

    @property
    def reach(self) -> int:
        """The frames after a stretch on which its mattes can depend."""
        return self.medium + self.stretch

    def is_coarse(self, frame: int) -> bool:
        """Whether a long step reads this frame."""
        return frame % self.usual * _COARSE_FRAMES % self.usual < _COARSE_FRAMES

    def list_coarse(self, first: int, last: int) -> list[int]:
        """Both frames, and the coarse ones between them, in either direction."""
        return [one for one in list_frames(first, last) if one in (first, last) or self.is_coarse(one)]


@dataclass(frozen=True)
class Leg:
    """Frames of one shot, in the order in which a thing is followed through them."""

    origin: int
    """The frame of the selection, or else the shot's first."""
    end: int
    """The last frame in that direction, or any that is too far away to matter."""

    @property
    def step(self) -> int:
        return 1 if self.end >= self.origin else -1

    def move(self, frame: int, distance: int) -> int:
        """Go on by this many frames, or back if they are negative, without leaving the leg."""
        first, last = sorted((self.origin, self.end))
        return min(max(frame + self.step * distance, first), last)

    def before(self, frame: int, spacing: int) -> int:
        """The previous multiple of `spacing`, or the origin."""
        return self.move(frame, -((self.step * frame - 1) % spacing + 1))

    def after(self, frame: int, spacing: int) -> int:
        """The next multiple of `spacing`, or the end."""
        return self.move(frame, spacing - self.step * frame % spacing)

    def shorten(self, frame: int, reach: int) -> Leg:
        """The leg up to `reach` frames beyond this one."""
        return Leg(self.origin, self.move(frame, reach))


def list_frames(first: int, last: int) -> range:
    """Both frames and all between them, in either direction."""
    step = 1 if last >= first else -1
    return range(first, last + step, step)
