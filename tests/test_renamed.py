"""A former name takes effect in every stored file, and is unknown everywhere else."""

import json
from dataclasses import asdict, fields
from importlib import import_module

import numpy as np
import pytest
from safetensors.numpy import save_file
from systems import needs_links

import scenivid
from scenivid import ConfigError, ModelCard, StylizeSettings
from scenivid.cli import COMMANDS, main
from scenivid.cli.config import read_defaults
from scenivid.styles.identity import card_digest
from scenivid.ui import disk, saved_styles
from scenivid.ui.api.messages import JOB_OPTIONS
from scenivid.ui.choices import Choices
from scenivid.ui.storage import Storage, new_id
from scenivid.ui.work.jobs import JobStore, UiJob
from scenivid.ui.work.queue import Queue


def _defaults(folder, text):
    (folder / "config.toml").write_text(text)
    return read_defaults(COMMANDS, folder / "config.toml").values


def _store_job(storage, source="in.mp4", **choices):
    job = UiJob(
        new_id(), "me", 1, source, storage.home / "in.mp4", "in.mp4", False, Choices(), "out.mp4", 0.0
    )
    values = asdict(job) | {"version": 1, "choices": {"style": "cel", **choices}}
    (folder := storage.jobs("me") / job.id).mkdir()
    (folder / "job.json").write_text(json.dumps(values, default=str))
    return folder


def _store_card(path, **values):
    card = {"version": 1, "name": "mine", "architecture": "lite", **values}
    save_file({"weight": np.zeros(1)}, path, {"scenivid": json.dumps(card)})
    return path


@pytest.mark.parametrize(
    ("former", "current"),
    [
        ("paint = 64\nkey-frames = 2", "inference-size = 64\ninterpolate = 2"),
        ("key_frames = 2\n[batch]\ninterpolate = 3", "interpolate = 2\n[batch]\ninterpolate = 3"),
        ("inference-size = 64\n[frame]\npaint = 96", "inference-size = 64\n[frame]\ninference_size = 96"),
        ('engine = "onnx"\n[bench]\nengine = "onnx"', 'engine = "auto"\n[bench]\nengine = "auto"'),
        ("[compare]\nupright = true", "[compare]\nvertical = true"),
        ("[stylize]\nminutes = 3\ncrf = 20", "[stylize]\ncrf = 20"),
        ("[models.learn]\nminutes = 5", "[styles.learn]\nminutes = 5"),
        ("[deflicker]\ncrf = 9\n[steady]\ncrf = 20\nstrict = true", "[deflicker]\ncrf = 9\nstrict = true"),
    ],
)
def test_config_toml_takes_former_keys(tmp_path, former, current):
    assert _defaults(tmp_path, former) == _defaults(tmp_path, current) != _defaults(tmp_path, "")


@pytest.mark.parametrize(
    "text", ["minutes = 3", "[batch]\nminutes = 3", "steady = 1", "[steady]\npiant = 64"]
)
def test_config_toml_refuses_what_no_release_took(tmp_path, text):
    with pytest.raises(ConfigError, match="unknown"):
        _defaults(tmp_path, text)


@needs_links
def test_a_broken_link_is_not_an_empty_config_toml(tmp_path):
    (tmp_path / "config.toml").symlink_to(tmp_path / "unmounted" / "config.toml")
    with pytest.raises(ConfigError, match="can't be read"):
        read_defaults(COMMANDS, tmp_path / "config.toml")


@pytest.mark.parametrize("key", ["inference-size", "inference_size", "paint", "Paint"])
def test_a_style_file_takes_the_former_key(key, tmp_path):
    (style := tmp_path / "small.toml").write_text(f'base = "cel"\n{key} = 128\n')
    assert StylizeSettings(style=str(style)).inference_size == 128


def test_a_card_takes_the_former_key_and_names_an_unknown_one(tmp_path, caplog):
    assert scenivid.read_card(_store_card(tmp_path / "a.safetensors", paint=360)).inference_size == 360
    assert not caplog.text
    scenivid.read_card(_store_card(tmp_path / "b.safetensors", brush=3))
    assert "brush" in caplog.text


def test_the_digest_of_a_card_is_the_one_that_stopped_runs_hold():
    assert (
        card_digest(ModelCard("mine", "own", inference_size=360)) == "14197cabbe2c4d3b2ff5"
    )  # from release 1.10.0


def test_a_saved_style_takes_the_former_key_and_its_faults_are_logged(tmp_path, caplog):
    storage = Storage(tmp_path)
    folder = storage.saved_styles("me")
    (folder / f"{new_id()}.toml").write_text('# Old\nstyle = "cel"\npaint = 360\nbrush = 3\n')
    (damaged := folder / f"{new_id()}.toml").write_text("# Damaged\nstyle = ")
    (found,) = saved_styles.load_all(storage, "me")
    assert found.choices.inference_size == 360
    assert "brush" in caplog.text and damaged.name in caplog.text


def test_a_job_and_its_report_take_former_keys(tmp_path):
    storage = Storage(tmp_path)
    folder = _store_job(storage, paint=360, minutes=None)
    (folder / "report.json").write_text(json.dumps({"settings": {"paint": "640x360"}}))
    (job,) = (store := JobStore(storage)).load()
    assert job.choices == Choices("cel", inference_size=360)
    assert store.report(job)["settings"] == {"inference_size": "640x360"}


def test_what_cant_be_loaded_keeps_its_uploads(tmp_path, caplog):
    storage = Storage(tmp_path)
    video, sky, unused = (storage.uploads("me") / new_id() for _ in range(3))
    for folder in video, sky, unused:
        folder.mkdir()
        (folder / "file").touch()
    _store_job(storage, f"upload:{video.name}", brush=3)
    (style := storage.saved_styles("me") / f"{new_id()}.toml").write_text("style = ")
    style.with_suffix(".sky").write_text(f"upload:{sky.name}")
    assert storage.unused("me", disk.in_use(storage, Queue(JobStore(storage)))) == [unused]
    assert "brush" in caplog.text


@pytest.mark.parametrize(
    "command",
    [
        "steady a.mp4 -o b.mp4",
        "models list",
        "stylize a.mp4 --paint 64",
        "stylize a.mp4 --key-frames 2",
        "stylize a.mp4 --minutes 1",
        "stylize a.mp4 --engine onnx",
        "frame a.mp4 --paint 64",
        "compare a.mp4 b.mp4 c.mp4 --upright",
    ],
)
def test_a_former_name_is_wrong_usage(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit, match="2"):
        main(command.split())


@pytest.mark.parametrize(
    "name",
    ["paint", "key_frames", "minutes", "keyframe_cache", "prestylized", "prestylized_fps", "shared_choices"],
)
def test_a_former_name_is_no_setting(name):
    assert not hasattr(StylizeSettings(), name)
    with pytest.raises(TypeError, match="unknown setting"):
        scenivid.stylize("a.mp4", "b.mp4", **{name: 64})
    with pytest.raises(ConfigError, match="unknown option"):
        Choices.from_json({name: 64})


@pytest.mark.parametrize("name", ["frames", "nets", "flow", "aliases"])
def test_a_former_module_is_not_found(name):
    with pytest.raises(ModuleNotFoundError):
        import_module(f"scenivid.{name}")


def test_the_schema_of_a_job_has_every_option():
    assert JOB_OPTIONS.keys() - {"end"} == {item.name for item in fields(Choices)} >= {"inference_size"}
