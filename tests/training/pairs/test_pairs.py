"""`train pairs`: shared w and noise, every source, selection, the folder it writes, resume."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path

import cv2
import pytest
import torch
from torch import Tensor

from scenivid.errors import ConfigError, DataError
from scenivid.styles.checkpoint import ModelCard, save_checkpoint
from scenivid.styles.lite.network import Lite, LiteParams
from scenivid.training.data.datasets import find_pairs
from scenivid.training.pairs.program import read_manifest
from scenivid.training.pairs.run import Recipe, run
from scenivid.training.pairs.sources import FolderPairs, StyleGanPairs, StyleGanSettings
from scenivid.training.recipe import load_recipe
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.network import Generator, StyleGAN2Params, mean_style, truncate
from scenivid.training.translator.run import Recipe as Style
from scenivid.training.translator.run import model_card

RECIPES = Path(__file__).resolve().parents[3] / "train" / "recipes"
TOY = StyleGAN2Params(size=32, channel_multiplier=1 / 64, style_dim=8, mapping_layers=2)


def noisy(seed: int) -> Generator:
    """A generator in which the noise planes matter."""
    torch.manual_seed(seed)
    net = Generator(TOY).requires_grad_(False)
    for name, weight in net.named_parameters():
        if name.endswith("noise.weight"):
            weight.fill_(0.3)
    return net.eval()


@pytest.fixture
def networks(tmp_path: Path) -> list[str]:
    """--set lines for a source and a target that is a slightly changed copy."""
    source, target = noisy(1), noisy(1)
    target.to_rgbs[-1].bias += 0.2
    for name, net in (("source", source), ("target", target)):
        torch.save({"g_ema": net.state_dict()}, tmp_path / f"{name}.pt")
    return [f"stylegan.{name}={(tmp_path / f'{name}.pt').as_posix()}" for name in ("source", "target")]


def toy_recipe(*sets: str) -> Recipe:
    lines = ["candidates=20", "batch=8", "segmenter=clusters", "selection.calibration_pairs=16"]
    return load_recipe(Recipe, None, [*lines, "run.tensorboard=false", *sets])


@pytest.mark.parametrize(("name", "psi"), [("paper-pairs", 0.7), ("tiny-pairs", 0.8)])
def test_recipes_parse(name: str, psi: float) -> None:
    recipe = load_recipe(Recipe, RECIPES / f"{name}.toml")
    assert recipe.stylegan.psi == psi and recipe.stylegan.share_noise


def test_a_pair_is_one_w_and_one_noise_through_both_generators() -> None:
    source, target = noisy(1), noisy(2)
    real, anime = StyleGanPairs(source, target, StyleGanSettings(psi=0.7), 3).pairs(4, 1)
    rng = generator(3, 12, 4)
    z = torch.randn(8, generator=rng)
    noise = source.make_noise(1, rng)
    w = truncate(source.style(z[None]), mean_style(source, 4096, generator(3, 11)), 0.7)
    for made, net in ((real, source), (anime, target)):
        torch.testing.assert_close(made, (net(w, noise) / 2 + 0.5).clamp(0, 1))


def test_with_one_network_both_images_are_equal_only_if_the_noise_is_shared() -> None:
    net = noisy(1)
    real, anime = StyleGanPairs(net, net, StyleGanSettings(share_noise=True), 0).pairs(0, 2)
    assert torch.equal(real, anime)
    real, anime = StyleGanPairs(net, net, StyleGanSettings(share_noise=False), 0).pairs(0, 2)
    assert not torch.allclose(real, anime, atol=1e-3)


def test_pairs_do_not_depend_on_how_they_are_batched() -> None:
    pairs = StyleGanPairs(noisy(1), noisy(2), StyleGanSettings(), 0)
    together, second = pairs.pairs(0, 4)[1], pairs.pairs(2, 2)[1]
    torch.testing.assert_close(together[2:], second, atol=1e-5, rtol=1e-5)


def test_swapping_all_layers_gives_the_source() -> None:
    real, anime = StyleGanPairs(noisy(1), noisy(2), StyleGanSettings(swap_below=64), 0).pairs(0, 2)
    assert torch.equal(real, anime)
    with pytest.raises(ConfigError, match="differ in shape"):
        StyleGanPairs(noisy(1), Generator(StyleGAN2Params(32, 1 / 64, 9, 2)), StyleGanSettings(), 0)


def test_a_run_writes_a_folder_that_the_translator_reads(networks: list[str], tmp_path: Path) -> None:
    out = run(toy_recipe(*networks, "selection.min_classes=1", "selection.best_share=0.6"), tmp_path / "out")
    rows = read_manifest(out)
    kept = [row for row in rows if row["kept"]]
    assert [row["index"] for row in rows] == list(range(20)) and 0 < len(kept) < 20
    threshold = json.loads((out / "calibration.json").read_text())["threshold"]
    assert all((float(str(row["agreement"])) >= threshold - 1e-5) == row["kept"] for row in rows)
    entries = find_pairs(out)
    assert len(entries) == len(kept) == len(list((out / "anime").iterdir()))
    assert entries[0][0].path.parent.name == "real"
    sheet = cv2.imread(str(out / "kept.jpg"))
    assert sheet is not None and sheet.shape[1] == 8 * 34 - 2
    assert (out / "dropped.jpg").exists()


def test_pairs_of_networks_without_commercial_use_say_so_and_so_does_their_style(
    networks: list[str], tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    published = (tmp_path / "source.pt").rename(tmp_path / "lhq-220000.pt")
    sets = [networks[1], f"stylegan.source={published.as_posix()}", "segmenter=none", "candidates=4"]
    out = run(toy_recipe(*sets), tmp_path / "out")
    assert [row["non_commercial"] for row in read_manifest(out)] == [["stylegan2-lhq"]] * 4
    assert "these pairs are for non-commercial use only" in caplog.text
    reported = model_card(
        load_recipe(Style, None, [f"pairs={out.as_posix()}", "commercial_use=true", "licence=mine"]), 1
    )
    assert (
        not reported.commercial_use and reported.licence == "mine; no commercial use: made with stylegan2-lhq"
    )


def test_a_killed_run_resumes_without_doubling_or_losing_a_pair(
    networks: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    recipe = toy_recipe(*networks, "segmenter=none")
    uninterrupted = run(recipe, tmp_path / "whole")
    from scenivid.training.pairs import sources

    make, calls = sources.StyleGanPairs.pairs, []

    def die(self: StyleGanPairs, first: int, count: int) -> tuple[Tensor, Tensor]:
        calls.append(first)
        if first == 16:
            raise KeyboardInterrupt
        return make(self, first, count)

    monkeypatch.setattr(sources.StyleGanPairs, "pairs", die)
    with pytest.raises(KeyboardInterrupt):
        run(recipe, tmp_path / "parts")
    with (tmp_path / "parts" / "manifest.jsonl").open("a") as file:
        file.write('{"index": 16, "sou')  # the line a crash left half-written
    monkeypatch.undo()
    parts = run(recipe, tmp_path / "parts")
    assert read_manifest(parts) == read_manifest(uninterrupted)
    for row in read_manifest(uninterrupted):
        name = str(row["target"])
        assert (uninterrupted / name).read_bytes() == (parts / name).read_bytes()


def test_dropped_pairs_are_kept_on_disk_when_asked(networks: list[str], tmp_path: Path) -> None:
    sets = ["selection.min_classes=1", "selection.best_share=0.5", "save_dropped=true", "candidates=8"]
    out = run(toy_recipe(*networks, *sets), tmp_path / "out")
    assert len(list((out / "real").iterdir())) == 8 > len(find_pairs(out))


def test_nothing_kept_is_an_error_that_says_where_to_look(networks: list[str], tmp_path: Path) -> None:
    with pytest.raises(DataError, match=r"dropped\.jpg"):
        run(toy_recipe(*networks, "selection.min_classes=99", "candidates=8"), tmp_path / "out")
    assert (tmp_path / "out" / "dropped.jpg").exists()


def test_the_painter_is_a_source(photos: Path, tmp_path: Path) -> None:
    sets = ["pairs=painter", f"photo.photos={photos.as_posix()}", "photo.size=48", "segmenter=none"]
    out = run(toy_recipe(*sets, "candidates=2"), tmp_path / "out")
    assert len(find_pairs(out)) == 2
    with pytest.raises(ConfigError, match="magic"):
        run(toy_recipe(*sets, "photo.style=magic"), tmp_path / "other", dry_run=True)


def test_pairs_painted_by_a_style_without_commercial_use_say_so(photos: Path, tmp_path: Path) -> None:
    params = LiteParams((8, 8, 8), head=8)
    style = tmp_path / "style.safetensors"
    save_checkpoint(style, Lite(params), ModelCard("theirs", "lite", asdict(params), licence="CC BY-NC 4.0"))
    sets = ["pairs=redraw", f"photo.photos={photos.as_posix()}", f"photo.style={style.as_posix()}"]
    out = run(toy_recipe(*sets, "photo.size=48", "segmenter=none", "candidates=1"), tmp_path / "out")
    assert [row["non_commercial"] for row in read_manifest(out)] == [["the style theirs"]]


def test_the_user_s_own_folder_is_a_source(photos: Path, tmp_path: Path) -> None:
    for side in ("source", "target"):
        (tmp_path / "mine" / side).mkdir(parents=True)
        for path in photos.iterdir():
            (tmp_path / "mine" / side / path.name).write_bytes(path.read_bytes())
    sets = ["pairs=folder", f"folder={(tmp_path / 'mine').as_posix()}", "photo.size=48", "segmenter=none"]
    out = run(toy_recipe(*sets), tmp_path / "out")
    assert len(find_pairs(out)) == 3  # as many as there are, not the 20 candidates
    source = FolderPairs(tmp_path / "mine", 48)
    real, anime = source.pairs(0, 3)
    assert torch.equal(real, anime)
    with pytest.raises(DataError, match="contains 3 pairs"):
        source.pairs(2, 2)


def test_the_dry_run_checks_the_source_and_writes_nothing(
    networks: list[str], tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    run(toy_recipe(*networks), tmp_path / "out", dry_run=True)
    assert not (tmp_path / "out").exists()
    with caplog.at_level("INFO"):
        run(toy_recipe("stylegan.source=none.pt"), tmp_path / "out", dry_run=True)
    assert "missing: source of pairs: none.pt" in caplog.text and not (tmp_path / "out").exists()
