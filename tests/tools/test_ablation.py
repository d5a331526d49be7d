"""The data and the tables of the ablation with a known truth."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image
from scripts import load_script

from scenivid.training.data.datasets import find_pairs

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
