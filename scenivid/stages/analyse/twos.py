"""Which frames are drawn when drawings are held, as in anime: every second one, or third where little
moves."""

from __future__ import annotations

from fractions import Fraction

from scenivid.imaging.planes import Plane, Planes, State
from scenivid.motion.camera import fit_camera
from scenivid.motion.overlays import static_overlays
from scenivid.motion.planes import MotionAnalyser
from scenivid.stages.analyse.key_frames import FrameChoice

_LITTLE_PX = 0.5
"""Independent motion since the last drawing, in pixels of the search, up to which it is held for a third
frame."""
_RATE_HZ = 31
"""Frame rate above which drawings are held by time instead of frames: two frames would be too short to
see."""


class TwosSelector(MotionAnalyser):
    """Chooses the frames that are drawn, and finds motion against the last one. One thread at a time."""

    def __init__(self, height: int, width: int) -> None:
        """`height`, `width`: of the frames, any."""
        super().__init__(height, width)
        self._since, self._at_s, self._afresh = 0, Fraction(0), True
        self._luma: Plane | None = None
        """Of the last frame that was drawn; no state, since a run resumes with a drawing."""

    def seek(self, source: Planes, cut: bool, last: bool, at_s: Fraction) -> FrameChoice:
        """Decide on the next frame.

        Args:
            source: the frame before stylisation; not kept.
            cut: it begins a shot.
            last: the piece ends with it, so it must be drawn, and so must the next one.
            at_s: when it is shown.
        """
        now, before = self._matcher.frame(source), self._last
        self._since += 1
        sought = FrameChoice(now, True)
        if before is not None and not cut:
            match = self._matcher.match(now, before)
            camera = fit_camera(match.found, match.likeness)
            frames = 3 if camera.others_px < _LITTLE_PX else 2
            held = self._since < frames or at_s - self._at_s < Fraction(frames, _RATE_HZ)
            if held and not last and not self._afresh:
                assert self._luma is not None
                return FrameChoice(
                    now, False, camera=camera, overlays=static_overlays(source.luma, self._luma, camera.view)
                )
            sought = FrameChoice(now, True, match, self._matcher.motion(now, before, match), camera)
        self._last, self._since, self._at_s, self._afresh = now, 0, at_s, last
        self._luma = source.luma.copy()
        return sought

    def restore(self, state: State) -> None:
        super().restore(state)
        self._afresh = True
