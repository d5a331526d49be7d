"""The data, the tables and the figures of the ablation with a known truth."""

import json
from pathlib import Path

import numpy as np
import pytest
import torch
from PIL import Image, ImageDraw
from scripts import load_script

from scenivid.styles.checkpoint import save_checkpoint
from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.training.run.saved_recipe import to_dict
from scenivid.training.translator.recipe import Recipe
from scenivid.training.translator.run import STYLE_FILE, model_card

ablation = load_script("train/ablation.py")
portraits = load_script("train/prepare_portraits.py")


def _save_flat(path: Path, level: int) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    Image.new("RGB", (16, 16), (level,) * 3).save(path)
    return path


def _levels(folder: Path) -> list[int]:
    return [int(np.array(Image.open(path))[0, 0, 0]) for path in sorted(folder.iterdir())]


def _l1(images, reference):
    return (images - reference).abs().mean((1, 2, 3))


def test_no_photo_is_in_two_sets_and_held_out_targets_are_exact(tmp_path, monkeypatch):
    def brighten(files):
        return [Image.open(file).point(lambda level: level + 1) for file in files]

    monkeypatch.setattr(portraits, "HELD_OUT", 3)
    monkeypatch.setattr(portraits, "PAINTINGS", 2)
    monkeypatch.setattr(portraits, "stylize", brighten)
    levels, out = list(range(10, 130, 10)), tmp_path / "out"
    portraits.prepare({_save_flat(tmp_path / f"{one}.png", one): portraits.EYES for one in levels}, out)
    sources = _levels(out / "photos") + _levels(out / "heldout/source")
    assert sorted(sources + [level - 1 for level in _levels(out / "paintings")]) == levels
    assert _levels(out / "heldout/target") == [level + 1 for level in _levels(out / "heldout/source")]
    assert _levels(out / "identity/source") == _levels(out / "identity/target") == _levels(out / "photos")


@pytest.mark.parametrize("count", [456, 600])
def test_photos_without_faces_are_cropped_to_their_centre(tmp_path, monkeypatch, capsys, count):
    photo = Image.new("RGB", (96, 32), "red")
    photo.paste("blue", (24, 0, 72, 32))
    for number in range(count):
        photo.save(tmp_path / f"{number}.png")
    monkeypatch.setattr(portraits, "find_frontal_faces", lambda files: {})
    chosen = portraits.choose_photos(tmp_path)
    assert list(chosen.values()) == [None] * count and "cropping" in capsys.readouterr().out
    assert portraits.align(photo, None).getcolors() == [(64 * 64, (0, 0, 255))]


def test_tilted_eyes_are_aligned():
    image, eyes = Image.new("RGB", (400, 300)), np.array([[170, 120], [220, 145]])
    for eye, colour in zip(eyes, ("red", "lime"), strict=True):
        ImageDraw.Draw(image).ellipse([*(eye - 4), *(eye + 4)], colour)
    aligned = np.asarray(portraits.align(image, eyes / image.size))
    found = [np.argwhere(aligned[..., channel] > 128).mean(0)[::-1] + 0.5 for channel in (0, 1)]
    np.testing.assert_allclose(found, portraits.EYES * portraits.SIDE, atol=1)


def test_an_error_of_a_tenth_is_20_db_and_a_cast_only_if_all_images_share_it():
    error, truth = torch.full((2, 3, 4, 4), 0.1), torch.full((2, 3, 4, 4), 0.5)
    shared = ablation.score(truth + error, truth, _l1)
    assert shared == pytest.approx({"lpips": 0.1, "psnr": 20, "cast": 25.5 * 3**0.5}, rel=1e-5)
    error[1] *= -1
    assert ablation.score(truth + error, truth, _l1) == pytest.approx(shared | {"cast": 0}, abs=1e-4)


@pytest.fixture
def folder(tmp_path):
    """Data and runs in one folder. The truth is black, so a flat output's distance is its level."""
    _save_flat(tmp_path / "heldout/source/0.png", 255)
    _save_flat(tmp_path / "heldout/target/0.png", 0)
    recipe = Recipe(translator=TranslatorParams(2, 4))
    for name, level in {"paper-0": 0.2, "paper-1": 0.6, "adapted": 0.1}.items():
        net = Translator(recipe.translator)
        torch.nn.init.zeros_(net.model[-2].weight)
        torch.nn.init.constant_(net.model[-2].bias, np.arctanh(2 * level - 1))
        save_checkpoint(tmp_path / name / STYLE_FILE, net, model_card(recipe, 1))
        checkpoint = {"step": 7, "recipe": to_dict(recipe), "state": {"ema": net.state_dict()}, "rng": {}}
        torch.save(checkpoint, tmp_path / name / "checkpoint.pt")
    for level in 0, 51:
        _save_flat(tmp_path / f"pairs/{level}.png", level)
    records = [
        {"source": "0.png", "target": "0.png", "agreement": 0.9, "kept": True},
        {"source": "0.png", "target": "51.png", "agreement": 0.1, "kept": False},
    ]
    (tmp_path / "pairs/manifest.jsonl").write_text("\n".join(map(json.dumps, records)))
    return tmp_path


def test_the_tables_give_the_range_of_the_seeds_and_the_figure_has_every_stage(folder, monkeypatch, capsys):
    figure, sheet = folder / "figure.png", folder / "sheet.png"
    arguments = [folder, folder, "--figure", figure, "--sheet", sheet]
    monkeypatch.setattr(ablation, "load_lpips", lambda backbone: _l1)
    monkeypatch.setattr("sys.argv", ["ablation.py", *map(str, arguments)])
    ablation.main()
    out = capsys.readouterr().out
    assert "| paper | 2 | 0.400 (0.200-0.600) |" in out
    assert "| pairs | 0.50 | 0.100 | 1 of 2 |" in out
    rows = np.array_split(np.asarray(Image.open(figure))[:, -20, 0], 7)
    assert [np.median(row) for row in rows] == pytest.approx([0, 0, 0, 51, 255, 26, 0], abs=1)
    assert sheet.is_file()


def test_prepare_runs_the_script_that_replaced_it(monkeypatch):
    calls = []
    monkeypatch.setattr(ablation.prepare_portraits, "choose_photos", lambda folder: folder)
    monkeypatch.setattr(ablation.prepare_portraits, "prepare", lambda *folders: calls.append(folders))
    monkeypatch.setattr("sys.argv", ["ablation.py", "prepare", "photos", "data"])
    ablation.main()
    assert calls == [(Path("photos"), Path("data"))]


@pytest.mark.slow  # matplotlib lists the fonts
def test_measure_takes_its_former_arguments(folder, monkeypatch, capsys):
    arguments = ["measure", folder, folder, "--sheet", folder / "sheet.png", "--plot", folder / "plot.png"]
    monkeypatch.setattr(ablation, "load_lpips", lambda backbone: _l1)
    monkeypatch.setattr("sys.argv", ["ablation.py", *map(str, arguments)])
    ablation.main()
    assert "| paper | 2 | 0.400" in capsys.readouterr().out
    assert (folder / "sheet.png").is_file() and (folder / "plot.png").is_file()
    black = torch.zeros(1, 3, 16, 16)
    with torch.no_grad():
        assert ablation.measure_curve(folder / "paper-1", black, black, _l1) == pytest.approx({7: 0.6})
