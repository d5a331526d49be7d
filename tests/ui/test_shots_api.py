"""The field `shots` of the HTTP API, and the reuse of an earlier result."""

import tomllib
from contextlib import suppress
from dataclasses import fields
from pathlib import Path

import av
import httpx2
import numpy as np
import pytest
from fake_children import make_service, wait_until
from PIL import Image
from servers import h264_clip, wait_for
from test_cast import client as client
from test_cast import upload

from scenivid.errors import ConfigError
from scenivid.options import LOOK_OPTIONS
from scenivid.ui.choices import Choices


@pytest.fixture
def source(client, tmp_path):
    return upload(client, h264_clip(tmp_path / "a.mp4", frames=24))


def render(client, source, wait=wait_until, **options):
    answer = client.post("/api/jobs", json={"source": source, "style": "cel", **options})
    assert answer.status_code == 201, answer.text
    address = f"/api/jobs/{answer.json()['id']}"
    wait(lambda: client.get(address).json()["state"] in ("done", "failed"))
    return client.get(address).json()


def test_a_job_gets_its_shots_with_the_paths_of_their_uploads(client, source, children, tmp_path):
    Image.new("L", (8, 8), 255).save(tmp_path / "matte.png")
    mask = upload(client, tmp_path / "matte.png")
    shots = [
        {"at": "2f", "style": "ink", "line-width": 2, "mask": mask},
        {"at": 0.5, "cut": True, "like": None},
    ]
    job = render(client, source, shots=shots)
    first, second = (entry.as_json() for entry in children.settings().shots)
    assert Path(first.pop("mask")).read_bytes() == (tmp_path / "matte.png").read_bytes()
    assert first == {"at": "2f", "style": "ink", "line_width": 2}
    assert second == {"at": "0.500000", "cut": True, "like": None}
    assert "--shots shots.toml" in job["command"] and str(tmp_path) not in str(job)
    shown = client.post("/api/command", json={"source": source, "shots": shots}).json()["shots"]
    assert tomllib.loads(shown)["shot"][0]["mask"] == "matte.png"
    assert client.delete(f"/api/uploads/{mask.removeprefix('upload:')}").status_code == 422  # it is in use


def test_the_keyframes_of_a_shot_are_uploads(client, source, children, tmp_path):
    Image.new("RGBA", (8, 8)).save(tmp_path / "layer.png")
    layer = upload(client, tmp_path / "layer.png")
    render(client, source, shots=[{"at": 0, "painted": [f"{layer}@0.1"]}])
    (painted,) = children.settings().shots[0].painted
    assert Path(painted.removesuffix("@0.1")).read_bytes() == (tmp_path / "layer.png").read_bytes()
    for file in str(tmp_path / "layer.png"), [str(tmp_path / "layer.png")]:
        answer = client.post("/api/jobs", json={"source": source, "shots": [{"at": 0, "painted": file}]})
        assert answer.status_code == 422 and "uploads" in answer.json()["error"]


def test_null_in_a_shot_is_refused_at_once_or_reaches_the_job_as_nothing(client, source, children):
    accepted = set()
    for name in "at", "cut", *LOOK_OPTIONS:
        answer = client.post("/api/command", json={"source": source, "shots": [{"at": 0, name: None}]})
        if answer.status_code == 200:
            accepted.add(name)
        else:
            assert answer.status_code == 422 and answer.json()["error"].startswith("shots: entry 1"), name
    assert {"keep_face", "character", "mask", "like"} <= accepted
    render(client, source, shots=[{"at": 0} | dict.fromkeys(accepted)])
    (entry,) = children.settings().shots
    assert entry.options == dict.fromkeys(accepted)


def test_null_for_an_option_of_a_job_is_refused_at_once_or_gives_valid_settings():
    accepted = {}
    for name in (field.name for field in fields(Choices)):
        with suppress(ConfigError):
            accepted[name] = Choices.from_json({name: None}, is_job=True)
    assert {"keep_face", "character", "shots", "sky"} <= accepted.keys()
    for choices in set(accepted.values()):
        assert choices.job_settings() == Choices.from_json({}).job_settings()


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ({"exposur": 1}, "did you mean exposure?"),
        ({"size": "720p"}, "applies to the whole file"),
        ({"strength": 2}, "strength must be"),
        ({"style": "nothing"}, "no style 'nothing'"),
        ({"at": 1.5}, "beyond the end"),
        ({"at": "0:02"}, "beyond the end"),
    ],
)
def test_an_invalid_entry_is_refused_with_its_place(client, source, entry, message):
    answer = client.post("/api/jobs", json={"source": source, "shots": [{"at": 0}, {"at": 0.5} | entry]})
    assert answer.status_code == 422 and answer.json()["error"].startswith("shots: entry 2 (at ")
    assert message in answer.json()["error"] and client.get("/api/jobs").json() == []


@pytest.mark.parametrize(
    ("first", "second", "is_refused"),
    [
        ({"at": "6f", "exposure": 1}, {"at": 0.9}, True),
        ({"at": 0.5}, {"at": "12f", "cut": True}, True),
        ({"at": "5f", "exposure": 1}, {"at": "6f", "exposure": 2}, False),
        ({"at": "6f", "exposure": 1}, {"at": 0.9, "cut": True}, False),
        ({"at": "6f"}, {"at": 0.9}, False),  # neither has an effect
    ],
)
def test_two_entries_for_one_shot_are_refused_at_once(client, tmp_path, first, second, is_refused):
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=24, black=6))
    answer = client.post("/api/jobs", json={"source": source, "shots": [first, second]})
    assert answer.status_code == (422 if is_refused else 201)
    if is_refused:
        places = f"entry 2 (at {second['at']}): this is the same shot as entry 1 (at {first['at']})"
        assert places in answer.json()["error"] and client.get("/api/jobs").json() == []


def test_entries_whose_cuts_take_long_to_find_are_left_to_the_run(client, source, monkeypatch):
    monkeypatch.setattr("scenivid.engine.preview.cuts._CHECK_WAIT_S", -1)
    shots = [{"at": at, "exposure": 1} for at in (0, 0.5)]
    assert client.post("/api/jobs", json={"source": source, "shots": shots}).status_code == 201


@pytest.mark.parametrize("key", ["style", "sky", "mask", "like", "style-image", "style_predictor", None])
def test_shots_can_name_no_file_of_the_server(client, source, tmp_path, key):
    def error(path):
        shots = [{"at": 0, key: str(path)}] if key else str(path)
        answer = client.post("/api/jobs", json={"source": source, "shots": shots})
        assert answer.status_code == 422
        return answer.json()["error"].replace(path.name, "")

    (tmp_path / "private.toml").write_text('base = "cel"')
    assert error(tmp_path / "private.toml") == error(tmp_path / "missing.toml")


def test_a_preview_refuses_shots_instead_of_ignoring_them(client, source):
    answer = client.post("/api/stills", json={"source": source, "shots": [{"at": 0, "style": "ink"}]})
    assert answer.status_code == 422 and "only a job takes shots" in answer.json()["error"]


def test_a_preview_takes_the_cuts_of_shots(client, source):
    request = {"source": source, "style": "ink", "shots": [{"at": "2f", "cut": True}]}
    assert client.post("/api/stills", json=request).status_code == 200
    answer = client.post("/api/stills", json=request | {"shots": [{"at": 999, "cut": True}]})
    assert answer.status_code == 422 and "beyond the end" in answer.json()["error"]


def test_only_a_result_with_the_same_options_for_the_whole_file_is_reused(client, source, children):
    shots = [{"at": 0, "exposure": 1}]
    for options in {}, {"style": "ink"}, {"shots": shots, "start": 0.5}, {"shots": shots}, {}:
        render(client, source, **options)
    assert [children.settings(index).update for index in range(5)] == [False, False, False, True, True]


def test_the_next_server_does_not_take_the_copy_for_the_result(client, source, children, service, tmp_path):
    render(client, source)
    children.go.clear()
    client.post("/api/jobs", json={"source": source, "style": "cel", "shots": [{"at": 0, "exposure": 1}]})
    children.wait_for(2)
    service.queue.close()
    (user,) = service.storage.users()
    assert [job.state for job in make_service(tmp_path, children).queue.all(user)] == ["queued", "done"]


@pytest.mark.slow
def test_a_changed_shot_is_rendered_and_the_rest_is_copied_from_a_result_that_stays(server, tmp_path):
    def frames(job):
        (path := tmp_path / "result.mkv").write_bytes(client.get(job["result"]).content)
        with av.open(str(path)) as file:
            return np.array([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)])

    video = h264_clip(tmp_path / "a.mp4", frames=12, black=6)
    headers = {"Authorization": f"Bearer {'shots' * 4}"}
    with httpx2.Client(base_url=server.address, headers=headers, trust_env=False, timeout=None) as client:
        source = upload(client, video)
        first = render(client, source, wait_for, format="mkv-ffv1")
        before = frames(first)
        second = render(client, source, wait_for, format="mkv-ffv1", shots=[{"at": "8f", "exposure": -1}])
        after = frames(second)
        assert second["frames_copied"] == 6 and np.array_equal(frames(first), before)
        assert np.array_equal(after[:6], before[:6]) and after[6:].mean() < before[6:].mean() - 10
        nobody = {"at": "8f", "faces": "anime", "keep_face": ["50%,50%"]}  # only the run can refuse it
        failed = render(client, source, wait_for, shots=[{"at": "2f"}, nobody])
        assert failed["error"].startswith("shots: entry 2 (at 8f)")
