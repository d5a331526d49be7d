"""The data, the tables and the plot of the ablation with a known truth."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image
from scripts import load_script

from scenivid.styles.checkpoint import save_checkpoint
from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.training.data.datasets import find_pairs
from scenivid.training.translator.recipe import Recipe
from scenivid.training.translator.run import model_card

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


def test_an_error_of_a_tenth_is_20_db() -> None:
    assert ablation.psnr(torch.full((2, 3, 4, 4), 0.1), torch.zeros(2, 3, 4, 4)) == pytest.approx(20)


def test_a_row_shows_the_spread_of_several_seeds_only() -> None:
    assert ablation.format_row("a", [(0.2, 10), (0.4, 11)], (2, 1)) == "| a | 0.30 ± 0.10 | 10.5 ± 0.5 |"
    assert ablation.format_row("b", [(0.2, 10)], (2, 1)) == "| b | 0.20 | 10.0 |"


def _save_flat_style(path, step, level, **card_fields):
    """Save a translator whose output is `level` everywhere, with the model card that training writes."""
    recipe = Recipe(translator=TranslatorParams(2, 4))
    net = Translator(recipe.translator)
    torch.nn.init.zeros_(net.model[-2].weight)
    torch.nn.init.constant_(net.model[-2].bias, np.arctanh(2 * level - 1))
    path.parent.mkdir(exist_ok=True)
    save_checkpoint(path, net, replace(model_card(recipe, step), **card_fields))


def _l1(images, reference):
    return (images - reference).abs().mean((1, 2, 3))


@pytest.fixture
def folder(tmp_path):
    """Data and runs in one folder. The truth is black, so a flat style's distance is its level."""
    ablation._write([_flat(255)], tmp_path / "heldout/source")
    ablation._write([_flat(0)], tmp_path / "heldout/target")
    _save_flat_style(tmp_path / "start/style.safetensors", 2000, 0.8)
    _save_flat_style(tmp_path / "paper-1/b.safetensors", 500, 0.6)
    _save_flat_style(tmp_path / "paper-1/a.safetensors", 1000, 0.4)
    _save_flat_style(tmp_path / "paper-1/style.safetensors", 1500, 0.2)
    return tmp_path


def test_a_curve_begins_at_start_and_follows_the_steps_in_the_model_cards(folder):
    curves = ablation.measure_curves(folder, folder, _l1)
    assert curves == {"paper-1": pytest.approx({0: 0.8, 500: 0.6, 1000: 0.4, 1500: 0.2}, abs=1 / 255)}
    assert list(curves["paper-1"]) == [0, 500, 1000, 1500]


def test_a_style_without_a_step_count_is_refused(folder):
    _save_flat_style(folder / "paper-1/other.safetensors", 1, 0.5, recipe="imported")
    with pytest.raises(SystemExit, match=r"other\.safetensors has no step count"):
        ablation.measure_curves(folder, folder, _l1)


def test_measure_plots_the_runs_and_keeps_snapshots_out_of_the_table(folder, monkeypatch, capsys):
    plot = folder / "lpips.svg"
    monkeypatch.setattr(ablation, "load_lpips", lambda backbone: _l1)
    monkeypatch.setattr("sys.argv", ["ablation.py", "measure", str(folder), str(folder), "--plot", str(plot)])
    ablation.main()
    assert "| paper | 0.200 | 14.0 |" in capsys.readouterr().out
    assert all(label in plot.read_text(encoding="utf-8") for label in ("paper-1", "untouched photo"))
