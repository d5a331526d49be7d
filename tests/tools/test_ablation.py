"""The data, the tables and the plot of the ablation with a known truth."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import numpy as np
import pytest
import torch
from PIL import Image
from scripts import load_script

from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.training.data.datasets import find_pairs
from scenivid.training.run.checkpoint import save_checkpoint
from scenivid.training.translator.recipe import Recipe
from scenivid.training.translator.translation import FeatureGenerator

ablation = load_script("train/ablation.py")


def _flat(level: int) -> np.ndarray:
    return np.full((ablation.SIDE, ablation.SIDE, 3), level, np.uint8)


def _levels(folder: Path) -> list[int]:
    return [int(np.array(Image.open(path))[0, 0, 0]) for path in sorted(folder.iterdir())]


def test_no_photo_is_in_two_sets_and_held_out_targets_are_exact(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(ablation, "HELD_OUT", 3)
    monkeypatch.setattr(ablation, "PAIRS", 2)
    monkeypatch.setattr(ablation, "stylize", lambda images: [image + 1 for image in images])
    levels = list(range(10, 130, 10))
    for level in levels:
        Image.fromarray(_flat(level)).save(tmp_path / f"{level}.jpg", quality=100)
    out = tmp_path / "out"
    ablation.prepare(tmp_path, out)
    sources = [
        level for name in ("photos", "pairs/source", "heldout/source") for level in _levels(out / name)
    ]
    assert sorted(sources + [level - 1 for level in _levels(out / "paintings")]) == levels
    assert _levels(out / "heldout/target") == [level + 1 for level in _levels(out / "heldout/source")]
    assert _levels(out / "identity/source") == _levels(out / "identity/target") == _levels(out / "photos")
    assert len(find_pairs(out / "pairs")) == 2


def test_one_pair_in_ten_is_mismatched() -> None:
    images = [_flat(level) for level in range(20)]
    sources, targets = ablation.degrade_pairs(images, images, np.random.default_rng(0))
    assert sum(not np.array_equal(*pair) for pair in zip(sources, targets, strict=True)) == 2


def test_pairs_are_softer_and_misaligned() -> None:
    rng = np.random.default_rng(0)
    image = rng.integers(0, 256, _flat(0).shape, np.uint8)
    (source,), (target,) = ablation.degrade_pairs([image], [image], rng)
    assert max(source.std(), target.std()) < image.std() / 2
    assert not np.array_equal(source, target)


def _l1(images, reference):
    return (images - reference).abs().mean((1, 2, 3))


def test_an_error_of_a_tenth_is_20_db_and_a_cast_only_if_all_images_share_it():
    error, truth = torch.full((2, 3, 4, 4), 0.1), torch.full((2, 3, 4, 4), 0.5)
    shared = ablation.score(truth + error, truth, _l1)
    assert shared == pytest.approx({"lpips": 0.1, "psnr": 20, "cast": 25.5 * 3**0.5}, rel=1e-5)
    error[1] *= -1
    assert ablation.score(truth + error, truth, _l1) == pytest.approx(shared | {"cast": 0}, abs=1e-4)


def _save_flat_checkpoint(path, step, last, averaged=None):
    """Save a checkpoint of translators whose outputs have these levels everywhere."""
    recipe = Recipe(translator=TranslatorParams(2, 4))

    def network(level):
        net = Translator(recipe.translator)
        torch.nn.init.zeros_(net.model[-2].weight)
        torch.nn.init.constant_(net.model[-2].bias, np.arctanh(2 * level - 1))
        return net

    state = {"g": FeatureGenerator(network(last))} | ({"ema": network(averaged)} if averaged else {})
    path.parent.mkdir(exist_ok=True)
    save_checkpoint(SimpleNamespace(state=lambda: state), recipe, step, path)


@pytest.fixture
def folder(tmp_path):
    """Data and runs in one folder. The truth is black, so a flat output's distance is its level."""
    ablation._write([_flat(255)], tmp_path / "heldout/source")
    ablation._write([_flat(0)], tmp_path / "heldout/target")
    _save_flat_checkpoint(tmp_path / "start/checkpoint.pt", 2000, 0.8)
    _save_flat_checkpoint(tmp_path / "paper/checkpoint-b.pt", 500, 0.6, 0.7)
    _save_flat_checkpoint(tmp_path / "paper/checkpoint-a.pt", 1000, 0.4, 0.5)
    _save_flat_checkpoint(tmp_path / "paper/checkpoint.pt", 1500, 0.2, 0.1)
    return tmp_path


def test_a_curve_follows_the_steps_of_the_checkpoints_and_is_measured_once(folder):
    photos, truth = torch.ones(1, 3, 8, 8), torch.zeros(1, 3, 8, 8)
    curve = ablation.measure_curve(folder / "paper", photos, truth, _l1)
    assert list(curve) == [500, 1000, 1500]
    assert [one["last"]["lpips"] for one in curve.values()] == pytest.approx([0.6, 0.4, 0.2])
    assert [one["averaged"]["lpips"] for one in curve.values()] == pytest.approx([0.7, 0.5, 0.1])
    assert ablation.measure_curve(folder / "paper", photos, truth, lpips=None) == curve


def test_measure_tabulates_the_last_step_and_draws_the_plot_and_the_sheet(folder, monkeypatch, capsys):
    plot, sheet = folder / "lpips.svg", folder / "sheet.png"
    arguments = ["measure", folder, folder, "--plot", plot, "--sheet", sheet]
    monkeypatch.setattr(ablation, "load_lpips", lambda backbone: _l1)
    monkeypatch.setattr("sys.argv", ["ablation.py", *map(str, arguments)])
    ablation.main()
    assert capsys.readouterr().out.splitlines()[3:] == [
        "| start | 2000 | last | 0.800 | 1.9 | 353.3 |",
        "| paper | 1500 | last | 0.200 | 14.0 | 88.3 |",
        "| paper | 1500 | averaged | 0.100 | 20.0 | 44.2 |",
    ]
    assert all(label in plot.read_text(encoding="utf-8") for label in ("paper", "untouched photo"))
    assert sheet.is_file()
