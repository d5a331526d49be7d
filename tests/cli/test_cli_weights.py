"""`styles` and `weights`: what is offered, where it comes from, where it goes."""

from __future__ import annotations

import json
import re
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import pytest
import torch

from scenivid.cli import main
from scenivid.options import DEFAULT_STYLE
from scenivid.styles.paths import earlier_versions, resolve_style_file
from scenivid.styles.presets import presets
from scenivid.weights.catalogue import CATALOGUE


@pytest.fixture(autouse=True)
def _offline(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Empty caches, no network."""

    def refuse(*_: Any, **__: Any) -> None:
        raise urllib.error.URLError("no network")

    monkeypatch.setattr(urllib.request, "urlopen", refuse)
    monkeypatch.setattr("requests.get", refuse)
    monkeypatch.setattr("scenivid.weights.download.reachable", lambda host: False)  # its answers are cached
    monkeypatch.setattr(torch.hub, "get_dir", lambda: str(tmp_path / "hub"))
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))


def _run(capsys: pytest.CaptureFixture[str], *words: str) -> tuple[int, str, str]:
    with pytest.raises(SystemExit) as stopped:
        main(words)
    message = capsys.readouterr()
    assert isinstance(stopped.value.code, int)
    return stopped.value.code, message.out, message.err


def test_every_file_has_a_licence_a_url_and_a_path(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    status, out, _ = _run(capsys, "weights", "list", "--json")
    entries = json.loads(out)
    assert status == 0 and [entry["name"] for entry in entries] == [
        *(entry.name for entry in CATALOGUE),
        "redraw",
        "faces",
    ]
    for entry in entries:
        assert entry["licence"] and entry["about"] and entry["url"].startswith("https://")
        assert Path(entry["path"]).is_relative_to(tmp_path) and not entry["here"]
    _, text, _ = _run(capsys, "weights", "list")
    for entry in CATALOGUE:
        assert entry.url in text and entry.licence in text
    assert text.count("SHA-256   not published") == sum(not entry.sha256 for entry in CATALOGUE) > 0


def test_commercial_use_is_stated(capsys: pytest.CaptureFixture[str]) -> None:
    _, out, _ = _run(capsys, "weights", "list", "--json")
    allowed = {entry["name"]: entry["commercial"] for entry in json.loads(out)}
    assert [name for name, may in allowed.items() if may is False] == [
        "mask2former", "stylegan2-lhq", "stylegan2-shinkai", "scenimefy-shinkai"
    ]  # fmt: skip
    assert allowed["yunet"] is allowed["redraw"] is True and allowed["vgg19"] is allowed["clip"] is None
    _, text, _ = _run(capsys, "weights", "list")
    assert text.count("  usage  ") == len(allowed)
    about = text[text.index("mask2former:") : text.index("yunet:")]
    assert "CC BY-NC 4.0" in about and "NO commercial use" in about


def test_a_file_put_there_by_hand_is_here_and_fetched_at_once(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    _, out, _ = _run(capsys, "weights", "list", "--json")
    place = Path(next(entry["path"] for entry in json.loads(out) if entry["name"] == "dino"))
    place.parent.mkdir(parents=True)
    place.write_bytes(b"weights")
    _, out, _ = _run(capsys, "weights", "list", "--json")
    assert [entry["name"] for entry in json.loads(out) if entry["here"]] == ["dino"]
    assert _run(capsys, "weights", "fetch", "dino")[:2] == (0, f"dino: {place}\n")


def test_each_failed_download_is_reported_with_its_path(capsys: pytest.CaptureFixture[str]) -> None:
    status, out, err = _run(capsys, "weights", "fetch", "raft-large", "scenimefy-shinkai")
    lines = err.strip().splitlines()
    assert status == 1 and out == ""
    assert any("raft_large" in line and "put it at" in line for line in lines)
    assert any("Shinkai_net_G.pth" in line and "put it at" in line for line in lines)


def test_a_group_name_fetches_several_files(capsys: pytest.CaptureFixture[str]) -> None:
    _, text, _ = _run(capsys, "weights", "list")
    assert "lpips: vgg16, alexnet" in text and "stylegan2: stylegan2-lhq, stylegan2-shinkai" in text
    status, _, err = _run(capsys, "weights", "fetch", "lpips", "vgg16", "stylegan2")
    assert status == 1
    assert all(name in err for name in ("vgg16-397923af", "alexnet-owt", "lhq-2", "shinkai-2"))
    assert len(err.strip().splitlines()) == 4
    assert "available: raft-large" in _run(capsys, "weights", "fetch", "magic")[2]


def test_everything_that_the_papers_chain_needs_is_in_the_catalogue() -> None:
    names = {entry.name for entry in CATALOGUE}
    assert names > {
        "clip",
        "vgg19",
        "vgg16",
        "alexnet",
        "mask2former",
        "deeplab",
        "inception",
        "stylegan2-lhq",
    }
    assert names > {"stylegan2-shinkai", "scenimefy-shinkai", "raft-large", "dino", "yunet"}


def test_a_folder_is_here_when_each_of_its_files_is(capsys: pytest.CaptureFixture[str]) -> None:
    def state() -> tuple[bool, Path]:
        entry = next(
            e for e in json.loads(_run(capsys, "weights", "list", "--json")[1]) if e["name"] == "mask2former"
        )
        return entry["here"], Path(entry["path"])

    folder = state()[1]
    folder.mkdir(parents=True)
    for name in ("config.json", "preprocessor_config.json"):
        (folder / name).write_text("{}")
    assert not state()[0]
    (folder / "pytorch_model.bin").write_bytes(b"weights")
    assert state()[0]
    assert _run(capsys, "weights", "fetch", "mask2former")[:2] == (0, f"mask2former: {folder}\n")


def test_checking_reports_a_damaged_file(capsys: pytest.CaptureFixture[str]) -> None:
    entry = next(e for e in CATALOGUE if e.name == "yunet")
    entry.path.parent.mkdir(parents=True, exist_ok=True)
    entry.path.write_bytes(b"not YuNet")
    assert "DAMAGED" in _run(capsys, "weights", "list", "--check")[1]
    assert "DAMAGED" not in _run(capsys, "weights", "list")[1]


def test_fetching_needs_a_name_or_all(capsys: pytest.CaptureFixture[str]) -> None:
    assert _run(capsys, "weights", "fetch")[0] == _run(capsys, "weights", "fetch", "dino", "--all")[0] == 2


@pytest.mark.parametrize("name", [*presets(), "cel.toml"])
def test_a_derived_style_does_not_claim_its_models_figures_or_limitations(
    name: str, capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("cel.toml").write_text('base = "cel"\nsky = "day"')
    base = resolve_style_file(name).base
    assert "E_warp" in _run(capsys, "styles", "info", base)[1]
    text = " ".join(_run(capsys, "styles", "info", name)[1].split())
    assert "E_warp" not in text and "clouds" not in text and f"styles info {base}" in text
    assert ("flicker" in text) == (name == "manga")
    figures = json.loads(_run(capsys, "styles", "info", name, "--json")[1])["figures"]
    assert "E_warp method" in figures and set(figures.values()) == {None}


@pytest.mark.parametrize(
    ("name", "size"),
    [("aozora", 720), ("ink", 540), ("scene", 540), ("anime", 540), ("small.toml", 300), ("bad.toml", 720)],
)
def test_info_shows_the_inference_size_of_a_run(
    name: str, size: int, capsys: pytest.CaptureFixture[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("small.toml").write_text('base = "anime"\ninference-size = 300')
    Path("bad.toml").write_text('base = "cel"\nink = 7')
    assert re.search(rf"inference size +{size}\b", _run(capsys, "styles", "info", name)[1])
    assert json.loads(_run(capsys, "styles", "info", name, "--json")[1])["inference_size"] == size


def test_only_the_default_style_is_called_the_default(capsys: pytest.CaptureFixture[str]) -> None:
    rows = re.split(r"\n(?= {0,2}\S)", _run(capsys, "styles", "list")[1])  # a row may be wrapped
    assert [row.split()[0] for row in rows if "default" in row] == [DEFAULT_STYLE]
    for name in "aozora", "dusk", "aozora-5":
        assert "The default" not in _run(capsys, "styles", "info", name)[1]
        assert "The default" not in _run(capsys, "styles", "show", name)[1]


@pytest.mark.parametrize("name", earlier_versions())
def test_an_earlier_model_says_which_version_it_is(name: str, capsys: pytest.CaptureFixture[str]) -> None:
    card = json.loads(_run(capsys, "styles", "info", name, "--json")[1])
    assert card["name"] == name and card["description"].startswith(f"Model version {name[-1]} of ")
    assert "default" not in card["description"]
    for file, removed in re.findall(r"(train/[\w/-]+\.\w+)( \(removed in commit)?", card["recipe"]):
        assert (Path(__file__).parents[2] / file).is_file() != bool(removed)
