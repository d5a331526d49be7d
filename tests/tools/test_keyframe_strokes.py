"""The measurement of painted keyframes distinguishes retained strokes from blurred ones."""

from __future__ import annotations

import cv2
import numpy as np
from paintings import scene
from scripts import load_script


def test_blurred_strokes_score_lower_than_retained_ones() -> None:
    script, wide = load_script("eval/keyframe_strokes.py"), scene(1, 260, 140)[..., ::-1]
    painted = script.paint_keyframe(np.ascontiguousarray(wide))
    source, retained = (
        [part[:128, 3 * step : 3 * step + 192] for step in range(5)] for part in (wide, painted)
    )
    blurred = [cv2.GaussianBlur(frame, (0, 0), 1 + abs(step - 2)) for step, frame in enumerate(retained)]
    strong, weak = (
        script.strengths(script.Shot(source), 2, retained[2], result) for result in (retained, blurred)
    )
    assert np.nanmin(strong) > 0.8 and np.nanmax(strong) < 1.25
    assert (
        np.nanmax(weak[0]) < 0.5
        and script.Measurement(weak, 0, 0).jump > 2 * script.Measurement(strong, 0, 0).jump
    )
