"""Finds where the shot of a given frame ends, for analyses that follow something through it."""

from __future__ import annotations

from typing import Literal

from scenivid.stages.analyse.cuts import BLANK_CONTRAST, SAME_SCENE, BgrThumbnail, detail_similarity
from scenivid.stages.analyse.transitions import TransitionDetector, View

_FLASH_LEVEL = 235
"""Mean 8-bit luma from which a frame may belong to a flash, and decides nothing."""


class ShotEnd:
    """Unlike a run, it passes over a flash of any length if the same scene follows it."""

    def __init__(self, first: BgrThumbnail) -> None:
        self._transitions = TransitionDetector().after(first, 0.0, cut=True)
        self._scene = View.of(first)
        self._has_cut = self._has_flash = False

    def check(self, image: BgrThumbnail, time_s: float, cut: bool) -> Literal["cut", "transition"] | None:
        """What ends the shot at the next frame, if anything. `time_s` grows from 0, in either direction.

        Args:
            cut: whether the source has a cut between this frame and the previous one.
        """
        self._transitions = self._transitions.after(image, time_s, cut)
        self._has_cut |= cut
        view = View.of(image)
        is_flash = view.grey.mean() > _FLASH_LEVEL > self._scene.grey.mean()
        if is_flash or view.contrast < BLANK_CONTRAST:
            self._has_flash = True
        else:
            if self._has_cut and not (
                self._has_flash and detail_similarity(view.details, self._scene.details) >= SAME_SCENE
            ):
                return "cut"
            self._has_cut = self._has_flash = False
            self._scene = view
        return "transition" if self._transitions.handover.settled_s == time_s else None
