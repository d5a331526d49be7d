"""Real footage stays stable over seconds.

Both clips are by Joao Eriberto Mota Filho (CC-BY-SA-4.0), from Debian's forensics-samples-files: the webcam
of movie-hello.mp4, cropped, and VID_20191220_170832.mp4, reduced. Both have half their frame rate.
"""

from pathlib import Path

import pytest

from scenivid import evaluate_flicker

REFERENCES = Path(__file__).with_name("references")
LIMITS = {"flicker": 2, "drift": 0.01, "drift_worst": 0.4, "trailing": 0.2}
"""Those of the verdict, which come from controls and not from our results. Never raise them."""


@pytest.mark.parametrize("style", ["anime", "scene"])
@pytest.mark.parametrize("clip", ["fixed-camera", "hand-held"])
def test_a_drawing_neither_flickers_nor_drifts_nor_lags(clip, style, run_in_base, tmp_path):
    source, result = REFERENCES / f"{clip}.mp4", tmp_path / "out.mp4"
    error, _ = run_in_base("stylize", source, result, {"style": style, "precision": "fp32", "crf": 0})
    assert error is None, error
    report = evaluate_flicker(source, result, quick=True, device="cpu")
    assert report.fault is None
    for key, limit in LIMITS.items():
        assert report.value(key) <= limit, report.verdict


def test_most_popping_is_removed_when_every_frame_is_drawn(run_in_base, tmp_path):
    """The drawing's own filter leaves more than half of it, so this fails without the main filter."""
    source, popping = REFERENCES / "hand-held.mp4", []
    for consistency in 0, 0.7:
        result = tmp_path / f"{consistency}.mp4"
        options = {"precision": "fp32", "crf": 0, "quality": "best", "consistency": consistency}
        error, _ = run_in_base("stylize", source, result, options)
        assert error is None, error
        popping.append(evaluate_flicker(source, result, quick=True, device="cpu").value("popping"))
    assert popping[1] < popping[0] / 4
