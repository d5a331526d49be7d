"""The measurements of styles, on inputs whose results are known."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
import torch
from measure.faces import Face, crowd, drift, portraits
from measure.shimmer import change, lanczos, linear, pulse, shift_image, views
from PIL import Image
from scripts import load_script


def waves(size: tuple[int, int], right: float = 0, down: float = 0) -> np.ndarray:
    """A soft pattern that can be drawn at any offset, [H, W, 3] in [0, 1]."""
    y, x = np.mgrid[: size[0], : size[1]].astype(np.float64)
    wave = 0.5 + 0.25 * np.sin((x + right) * 0.5) + 0.2 * np.cos((y + down) * 0.4)
    return np.repeat(wave[..., None], 3, 2).astype(np.float32)


def test_an_image_is_shifted_by_fractions_of_a_pixel() -> None:
    inner = slice(12, -12)
    for kernel, error in ((lanczos, 0.002), (linear, 0.03)):
        difference = shift_image(waves((64, 80)), 1.37, -0.51, kernel) - waves((64, 80), 1.37, -0.51)
        assert abs(difference[inner, inner]).max() < error


def test_a_linear_filter_does_not_shimmer_and_a_threshold_does() -> None:
    frames = views(waves((160, 240)), 3)
    assert frames[0].shape == (1, 3, 80, 120)
    stable = change([0.5 * view for view in frames])
    assert stable == pytest.approx(0.25 * change(frames), rel=1e-3)
    assert change([(view > 0.5).float() for view in frames]) > 20 * change(frames)


def test_contrast_that_swells_slowly_in_a_few_rows_is_a_pulse() -> None:
    frames = views(waves((400, 300)), 16)
    swollen = [view.clone() for view in frames]
    for number, view in enumerate(swollen):
        view[..., 90:120, :] += 0.02 * number * (view[..., 90:120, :] - 0.5)
    assert change(swollen) < 2 * change(frames)
    assert pulse(frames) < 0.5 and pulse(swollen) > 3


def test_a_face_is_kept_if_it_is_detected_at_the_same_position() -> None:
    here, moved_on = Face(10, 10, 40, 40, 0.9, (20 + 20j, 25 + 30j)), Face(60, 10, 90, 40, 0.9)
    assert drift([here, moved_on], [Face(12, 11, 42, 41, 0.7, (21 + 20j, 25 + 33j))]) == [0.1]
    assert drift([here], []) == []


def test_portraits_become_a_crowd_with_faces_of_one_size() -> None:
    photo = np.zeros((300, 400, 3), np.uint8)
    photo[110:190, 160:240] = 255
    (portrait,) = portraits(lambda _: [Face(160, 110, 240, 190, 0.9), Face(0, 0, 80, 80, 0.9)], photo)
    assert portrait.shape == (208, 208, 3)  # what is cut off by the frame is left out
    montage = crowd([portrait], 24)
    for left in (0, 62, 124):
        assert (montage[31, left : left + 62, 0] > 64).sum() == pytest.approx(24, abs=2)


def test_the_table_has_a_column_for_each_style(tmp_path: Path) -> None:
    script = load_script("train/measure_styles.py")
    Image.new("RGB", (1920, 1080), (90, 120, 40)).save(tmp_path / "large.png")
    Image.new("RGB", (640, 480)).save(tmp_path / "small.png")
    assert [photo.shape for photo in script.large_photos(tmp_path, 5)] == [(1080, 1920, 3)]
    noise = torch.rand(1, 3, 80, 120, generator=torch.Generator().manual_seed(0))
    row = script.shimmer_and_edges(lambda view: 0.5 * view, {"roof": [noise, noise]}, [[noise, noise]])
    assert row.pop("pulse: roof") == pytest.approx(0.5 * pulse([noise, noise]), abs=0.05)
    assert row == {"moved: roof": 0.25, "moved: photos": 0.25, "edges": 0.5}
    assert script.table({"a": row, "b": {"letters": 0.9}}).splitlines()[-1].split() == ["letters", "0.9"]
