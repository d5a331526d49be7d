"""The baseline methods solve their equations, and reduce the flicker of a static scene."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
from deflickering import comparison
from deflickering.artefacts import FLICKERS
from deflickering.baselines import METHODS, laplacian, solve, taa
from make_frames import panning, save, texture

from scenivid.evaluation.warping import PairFlow

pytestmark = pytest.mark.torch


def still(frames: int = 10) -> np.ndarray:
    return np.repeat(texture(48, 64).numpy(), frames, axis=0)


def zero_flow(height: int, width: int) -> PairFlow:
    return PairFlow(np.zeros((height, width, 2), np.float32), np.ones((height, width), bool))


def mean_change(frames: np.ndarray) -> float:
    return float(np.abs(np.diff(frames[3:], axis=0)).mean())


@pytest.mark.parametrize("kind", FLICKERS)
def test_each_method_reduces_artificial_flicker_in_a_static_scene(kind: str) -> None:
    source = still()
    stylized = 1 - source
    flickering = FLICKERS[kind](source, stylized, np.random.default_rng(0))
    assert (
        flickering.shape == stylized.shape
        and flickering.dtype == np.float32
        and mean_change(flickering) > 1e-3
    )
    backward = [zero_flow(48, 64)] * (len(source) - 1)
    for name, method in METHODS.items():
        result = np.stack(list(method(source, flickering, backward)))
        assert np.array_equal(result[0], flickering[0])
        assert mean_change(result) < 0.99 * mean_change(flickering), name


def test_the_solver_solves_its_equation() -> None:
    rng = np.random.default_rng(0)
    weight = rng.random((48, 64), np.float32) * (rng.random((48, 64)) > 0.3)
    rhs = (weight * rng.standard_normal((48, 64))).astype(np.float32)
    solution = solve(weight, rhs)
    assert np.linalg.norm(weight * solution - laplacian(solution) - rhs) < 1e-3 * np.linalg.norm(rhs)


def test_taa_clamps_the_history_to_the_neighbourhood() -> None:
    frames = np.stack([np.zeros((3, 16, 16), np.float32), np.ones((3, 16, 16), np.float32)])
    assert (list(taa(frames, frames, [zero_flow(16, 16)]))[1] == 1).all()


def test_the_table_has_a_row_for_each_method(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(comparison, "FLICKERS", {"hue": FLICKERS["hue"]})
    clip = save(tmp_path / "clip", panning(10, 64, 96))
    untouched, *others = comparison.compare([clip], 10, 96, "aozora").values()
    assert len(others) == 1 + len(METHODS)
    assert untouched["Hue"] == [1] and all(row["Hue"][0] < 0.9 for row in others)
