"""What others do against flicker: our versions solve their equations, and steady a still scene."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
from make_frames import panning, save, texture
from scripts import load_script
from suite.artefacts import FLICKERS
from suite.baselines import METHODS, clipped, laplacian, solve

from scenivid.evaluation.warping import PairFlow


def still(frames: int = 10) -> np.ndarray:
    return np.repeat(texture(48, 64).numpy(), frames, axis=0)


def unmoved(height: int, width: int) -> PairFlow:
    return PairFlow(np.zeros((height, width, 2), np.float32), np.ones((height, width), bool))


def jumps(frames: np.ndarray) -> float:
    return float(np.abs(np.diff(frames[3:], axis=0)).mean())


@pytest.mark.parametrize("kind", FLICKERS)
def test_a_still_scene_flickers_on_purpose_and_each_method_steadies_it(kind: str) -> None:
    source = still()
    painted = 1 - source
    spoilt = FLICKERS[kind](source, painted, np.random.default_rng(0))
    assert spoilt.shape == painted.shape and spoilt.dtype == np.float32 and jumps(spoilt) > 1e-3
    back = [unmoved(48, 64)] * (len(source) - 1)
    for name, method in METHODS.items():
        steadied = np.stack(list(method(source, spoilt, back)))
        assert np.array_equal(steadied[0], spoilt[0])
        assert jumps(steadied) < 0.99 * jumps(spoilt), name


def test_the_solver_solves_its_equation() -> None:
    draw = np.random.default_rng(0)
    trust = draw.random((48, 64), np.float32) * (draw.random((48, 64)) > 0.3)
    wanted = (trust * draw.standard_normal((48, 64))).astype(np.float32)
    found = solve(trust, wanted)
    assert np.linalg.norm(trust * found - laplacian(found) - wanted) < 1e-3 * np.linalg.norm(wanted)


def test_clipping_keeps_the_past_among_the_colours_around() -> None:
    frames = np.stack([np.zeros((3, 16, 16), np.float32), np.ones((3, 16, 16), np.float32)])
    assert (list(clipped(frames, frames, [unmoved(16, 16)]))[1] == 1).all()


def test_the_table_has_a_row_for_each_method(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    script = load_script("eval/compare_deflickering.py")
    monkeypatch.setattr(script, "FLICKERS", {"hue": FLICKERS["hue"]})
    clip = save(tmp_path / "clip", panning(10, 64, 96))
    monkeypatch.setattr("sys.argv", ["compare", str(clip), "--frames", "10", "--long-side", "96"])
    assert script.main() == 0
    rows = capsys.readouterr().out.splitlines()[2:]
    assert len(rows) == 2 + len(METHODS)
    figures = [[float(cell) for cell in row.split("|")[2:-1]] for row in rows]
    assert figures[0][0] == 1 and all(row[0] < 0.9 for row in figures[1:])
