"""Typical files are preserved: frames, times, audio, colours, upright, and no note without need."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import av
import numpy as np
import pytest
from device_files import CORNERS, FILES, DeviceFile
from identity import read

from scenivid.engine import StylizeSettings, stylize
from scenivid.video.container import TEXT_ERRORS
from scenivid.video.open import open_video, probe

SETTINGS = StylizeSettings(style="none", device="cpu")


@pytest.mark.parametrize("device_file", FILES, ids=lambda device_file: Path(device_file.name).stem)
@pytest.mark.torch
def test_it_comes_out_whole(tmp_path: Path, device_file: DeviceFile) -> None:
    source, output = tmp_path / device_file.name, tmp_path / f"out{device_file.output}"
    device_file.make(source)
    report = stylize(source, output, replace(SETTINGS, **device_file.options))
    assert (report.frames, report.frames_lost) == (device_file.frames, 0)
    assert len(report.notes) == len(device_file.notes), report.notes
    assert all(any(part in note for note in report.notes) for part in device_file.notes), report.notes
    made = probe(output)
    assert (made.width, made.height, made.rotation) == (*device_file.size, 0)
    assert made.sample_aspect == probe(source).sample_aspect

    before, after = read(source), read(output)
    assert [time - after.pts[0] for time in after.pts] == pytest.approx(
        [time - before.pts[0] for time in before.pts], abs=1e-3
    )
    if device_file.seconds:
        with open_video(output) as reader:
            assert float(reader.info.duration or 0) == pytest.approx(device_file.seconds, abs=0.005)
    _check_colours(after.pixels[-1].numpy() / float(65535 if made.bit_depth > 8 else 255), device_file)
    assert tuple(track.codec for track in made.audio) == device_file.audio
    if device_file.audio:
        with av.open(str(output), **TEXT_ERRORS) as file:
            begins = float(next(file.decode(audio=0)).time or 0) - float(after.pts[0])
        assert begins == pytest.approx(device_file.late, abs=0.06)


def _check_colours(image: np.ndarray, device_file: DeviceFile) -> None:
    """`image` is [3, H, W] in [0, 1]."""
    height, width = image.shape[1:]
    spots = [image[:, y, x] for y in (height // 4, 3 * height // 4) for x in (width // 4, 3 * width // 4)]
    for spot, corner in zip(spots, CORNERS, strict=True):
        expected = np.array(corner) / 255
        if device_file.hdr:  # other lights: hue and order
            assert (spot > spot.max() * 0.6).tolist() == (expected > 0.5).tolist(), spots
        else:
            assert np.abs(spot - expected).max() < 0.06, spots
