"""An animated image lasts as long as its video in a browser, at any frame rate."""

from fractions import Fraction

import numpy as np
import pytest
from PIL import Image, ImageSequence

import scenivid


def _shown_ms(path):
    """How long a browser shows each frame."""
    with Image.open(path) as image:
        stored = [frame.convert("RGB").info["duration"] for frame in ImageSequence.Iterator(image)]
    return [100 if length <= 10 else length for length in stored]


@pytest.mark.parametrize("suffix", [".gif", ".webp", ".apng"])
@pytest.mark.parametrize(
    ("rate_hz", "frames"), [(50, 10), (Fraction(60000, 1001), 13), (100, 21), (240, 47), (1000, 3)]
)
def test_frames_are_dropped_only_where_they_would_be_too_short(tmp_path, suffix, rate_hz, frames):
    for number in range(frames):
        Image.fromarray(np.full((16, 16, 3), 5 * number, np.uint8)).save(tmp_path / f"{number}.png")
    output = tmp_path / "out" / f"out{suffix}"
    output.parent.mkdir()
    notes = scenivid.stylize(
        tmp_path, output, scenivid.StylizeSettings(style="none", fps=Fraction(rate_hz))
    ).notes
    reported = any("frames omitted" in note for note in notes)
    assert reported == (rate_hz > (50 if suffix == ".gif" else 90))
    if rate_hz == 1000:  # shorter than any frame can be
        assert scenivid.probe(output).width == 16
        return
    shown = _shown_ms(output)
    assert (len(shown) < frames) == reported
    assert sum(shown) == pytest.approx(1000 * frames / rate_hz, abs=5 if suffix == ".gif" else 0.5)
