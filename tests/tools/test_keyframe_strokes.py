"""The measurement of painted frames tells strokes that last from those that melt."""

from __future__ import annotations

import cv2
import numpy as np
from paintings import scene
from scripts import load_script


def test_strokes_that_melt_are_told_from_those_that_last() -> None:
    script, wide = load_script("eval/keyframe_strokes.py"), scene(1, 260, 140)[..., ::-1]
    painted = script.painted(np.ascontiguousarray(wide))
    source, lasting = (
        [part[:128, 3 * step : 3 * step + 192] for step in range(5)] for part in (wide, painted)
    )
    melting = [cv2.GaussianBlur(frame, (0, 0), 1 + abs(step - 2)) for step, frame in enumerate(lasting)]
    strong, weak = (script.strengths(script.Shot(source), 2, lasting[2], made) for made in (lasting, melting))
    assert np.nanmin(strong) > 0.8 and np.nanmax(strong) < 1.25
    assert np.nanmax(weak[0]) < 0.5 and script.Found(weak, 0, 0).jump > 2 * script.Found(strong, 0, 0).jump
