"""Where the settings say that the stylized frames come from."""

from pathlib import Path

import pytest

from scenivid.engine.settings import StylizeSettings, with_keyframes
from scenivid.engine.style_source import (
    KeyframeSource,
    ModelSource,
    PrestylizedSource,
    find_model_source,
    find_style_source,
)

CACHE = Path("keyframes.npz")


def test_the_settings_have_the_values_of_the_style():
    run = StylizeSettings("anime", inference_size=360, interpolate=2, glow=0.25)
    assert (find_style_source(run).style, find_style_source(run).name, run.layers) == ("anime", "ink", "on")
    assert (run.inference_size, run.interpolate, run.effects.glow) == (360, 2, 0.25)


@pytest.mark.parametrize(
    ("over", "background"), [(None, None), ("none", ModelSource()), ("cel", ModelSource("cel", "cel"))]
)
def test_the_path_of_keyframes_is_never_a_model(over, background):
    run = with_keyframes(StylizeSettings(), CACHE, over)
    assert find_style_source(run) == KeyframeSource(CACHE, background)
    assert find_model_source(run).name == (over or "none")


def test_a_prestylized_video_replaces_the_model():
    run = StylizeSettings(painted_film=Path("other.mp4"), painted_fps=12)
    assert (find_style_source(run), find_model_source(run).name) == (
        PrestylizedSource(Path("other.mp4"), 12),
        "none",
    )
