"""What people have stored opens with today's program: each folder was written by the release of that month.

The archives hold small files that the programs themselves have made: a style, its ONNX export, pairs and
measured figures of November; a run of `train lite`, pairs, a data set, a batch, a run that was stopped and
a job of the window of December. HERE stands in them for the folder that they are unpacked to.
"""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import torch
from release_snapshot import FORMATS, unpack
from small_runs import make_clip

import scenivid
from scenivid.batch.records import read_record
from scenivid.cli import main
from scenivid.engine import session as session
from scenivid.engine.resume.work_folder import work_folder
from scenivid.errors import ScenividError
from scenivid.stages.shots import SegmentLengths
from scenivid.training.data.datasets import find_pairs
from scenivid.training.prepare.store import DatasetStore
from scenivid.training.run.checkpoint import read_checkpoint
from scenivid.ui.storage import Storage
from scenivid.ui.work.jobs import JobStore

CPU = torch.device("cpu")


@pytest.fixture
def stored(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest) -> Path:
    """The files of a release, in the folder that the test then runs in."""
    unpack(FORMATS / f"{request.param}.tar.xz", tmp_path)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    return tmp_path


def run(*words: str) -> None:
    """A command that must end well."""
    with pytest.raises(SystemExit) as stopped:
        main(words)
    assert not stopped.value.code


december = pytest.mark.parametrize("stored", ["2026-12"], indirect=True)
both = pytest.mark.parametrize("stored", ["2026-11", "2026-12"], indirect=True)


@both
def test_styles_and_their_onnx_exports_paint(stored: Path) -> None:
    image = torch.rand(1, 3, 64, 96)
    for path in [*stored.glob("style.*")]:
        painted, _ = scenivid.load_style(str(path), CPU).translate(image, [True], None, None)
        assert painted.shape[-2:] == image.shape[-2:] and not torch.equal(painted[:, :3], image)


@both
def test_pairs_are_trained_on_and_figures_have_the_keys_they_had(stored: Path) -> None:
    assert [source.name for source, _ in find_pairs(stored / "pairs")] == [
        "real/0000000.png",
        "real/0000001.png",
    ]
    before = json.loads((stored / "report" / "flicker.json").read_text())
    source = make_clip(stored / "any.mkv")
    how = scenivid.FlickerSettings(device="cpu", perceptual=False)
    now = scenivid.evaluate_flicker(source, source, None, how).to_dict()
    assert before.keys() <= now.keys() and before["metrics"].keys() <= now["metrics"].keys()
    assert now["version"] == 1


@pytest.mark.slow
@december
def test_a_training_goes_on_and_its_checkpoint_is_a_style(stored: Path) -> None:
    run("styles", "import", "lite/checkpoint.pt", "--as", "mine")
    run("train", "lite", "--recipe", "lite/recipe.toml", "--out", "lite", "--set", "run.steps=2", "--resume")
    assert read_checkpoint(stored / "lite" / "checkpoint.pt")["step"] == 2


@december
def test_a_data_set_and_pairs_are_gone_on_with(stored: Path) -> None:
    lines = (stored / "data" / "frames.jsonl").read_text()
    sets = [
        word for rule in ("smallest=64", "blurriest=1.0", "alike=none") for word in ("--set", f"rules.{rule}")
    ]
    run("train", "data", "photos", "--out", "data", "--set", "size=64", "--set", "crops=1", *sets)
    assert (stored / "data" / "frames.jsonl").read_text() == lines  # nothing was left to do
    run("train", "pairs", "--recipe", "pairs/recipe.toml", "--out", "pairs", "--resume")
    assert len(find_pairs(stored / "pairs")) == 2


@december
def test_a_batch_knows_what_is_done(stored: Path) -> None:
    settings = scenivid.StylizeSettings(style="none", device="cpu")
    (result,) = scenivid.run_jobs(scenivid.find_jobs(stored / "shots", stored / "made", settings))
    assert (result.status, result.message) == ("skipped", "already exists")


@december
def test_a_stopped_run_goes_on_where_it_was(stored: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4))
    settings = scenivid.StylizeSettings("style.safetensors", device="cpu", precision="fp32", resume=True)
    told: list[int] = []
    report = scenivid.stylize("in.mp4", "out.mp4", settings, lambda done, expected: told.append(done))
    assert report.frames == 12 and min(told) > 8 and not work_folder(stored / "out.mp4").exists()


@december
def test_the_window_has_its_jobs(stored: Path) -> None:
    (job,) = JobStore(Storage(stored / "window")).load()
    assert (job.state, job.choices.style, job.source_path) == ("done", "cel", stored / "shots" / "in.mp4")


@pytest.mark.parametrize("stored", ["2026-11"], indirect=True)
def test_an_onnx_export_of_a_newer_program_is_named_as_such(stored: Path) -> None:
    onnx = pytest.importorskip("onnx")
    network = onnx.load("style.onnx")
    network.metadata_props.add(key="scenivid_version", value="99")
    onnx.save(network, "style.onnx")
    with pytest.raises(ScenividError, match="newer scenivid"):
        scenivid.load_style("style.onnx", CPU)


@december
def test_what_a_newer_program_wrote_is_named_as_such(stored: Path, caplog: pytest.LogCaptureFixture) -> None:
    held = torch.load("lite/checkpoint.pt", weights_only=True)
    torch.save({**held, "version": 99}, "lite/checkpoint.pt")
    for path in [*stored.rglob("*.jsonl"), *stored.rglob(".scenivid/*.json"), *stored.rglob("job.json")]:
        lines = [json.dumps({**json.loads(line), "version": 99}) for line in path.read_text().splitlines()]
        path.write_text("\n".join(lines) + "\n")
    for read in (
        lambda: read_checkpoint(Path("lite/checkpoint.pt")),
        lambda: find_pairs(Path("pairs")),
        lambda: DatasetStore(Path("data"), "png", 0),
        lambda: read_record(next(Path("made/.scenivid").glob("*.json"))),
    ):
        with pytest.raises(ScenividError, match="newer scenivid"):
            read()
    assert JobStore(Storage(stored / "window")).load() == [] and "newer version" in caplog.text
