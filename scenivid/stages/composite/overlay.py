"""The compositing layer for painted keyframes with transparency."""

from __future__ import annotations

import cv2
import numpy as np

from scenivid.effects.scene import Scene
from scenivid.stages.finish.planes import size_for_inference
from scenivid.stages.propagate.renderer import KeyframeRenderer
from scenivid.stages.stylize.fetch import render_within_bars


class Overlay:
    """Lay the tracked paint over the result, or replace the result with it."""

    def __init__(self, keyframes: KeyframeRenderer, opacity: float, alone: bool) -> None:
        """If `alone` is true, the output consists of the paint with its alpha channel."""
        self._keyframes, self._opacity, self.alone = keyframes, opacity, alone

    def __call__(self, scene: Scene, /) -> None:
        height, width = size = scene.source.size
        rgb = scene.source.read(size=size_for_inference(height, width, self._keyframes.short_side))
        layer = render_within_bars(self._keyframes, np.moveaxis(rgb, 2, 0), scene.time_s, scene.bars, size)
        *colours, alpha = (
            cv2.resize(plane, (width, height), interpolation=cv2.INTER_LINEAR) for plane in layer
        )
        if scene.result.alpha is not None:
            np.multiply(alpha, self._opacity, out=scene.result.alpha)
        left, top, across, down = cv2.boundingRect((alpha > 0).view(np.uint8))
        if across:
            box = np.s_[top : top + down, left : left + across]
            straight = np.dstack([plane[box] for plane in colours]) / np.maximum(alpha[box], 1e-6)[..., None]
            # With straight alpha, the colour is pure paint wherever there is any.
            cover = np.sign(alpha[box]) if self.alone else alpha[box] * np.float32(self._opacity)
            scene.result.over((left, top, left + across, top + down), np.minimum(straight, 1), cover)
