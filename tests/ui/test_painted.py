"""Keyframe painting: a frame is exported, uploaded with paint, and propagated."""

from __future__ import annotations

import io
import json
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
import pytest
from fake_children import FakeChildren, wait_until
from fastapi.testclient import TestClient
from paintings import panned, repainted, save, scene
from PIL import Image

from scenivid.errors import ConfigError, DataError
from scenivid.progress import Meter
from scenivid.ui.choices import Choices
from scenivid.ui.error_hints import explain_error
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.service import UiService
from scenivid.ui.work.propagation import (
    engine_settings,
    keyframe_coverage,
    propagate_keyframes,
    propagation_file,
    read_notes,
)


@pytest.fixture
def client(service: UiService) -> Iterator[TestClient]:
    """A program that uses the API."""
    app = build_app(service, ServerSettings(no_key=True))
    with TestClient(app, base_url="http://127.0.0.1:7860", raise_server_exceptions=False) as client:
        yield client


@pytest.fixture
def video(client: TestClient, clip: Path) -> str:
    """An uploaded video."""
    return str(client.put("/api/uploads/in.mkv", content=clip.read_bytes()).json()["name"])


def _bring(client: TestClient, name: str) -> str:
    file = io.BytesIO()
    Image.new("RGB", (96, 64), "teal").save(file, "PNG")
    return str(client.put(f"/api/uploads/{name}", content=file.getvalue()).json()["name"])


def test_an_exported_frame_carries_its_time(client: TestClient, video: str) -> None:
    answer = client.get("/api/frames", params={"source": video, "at": 0.1})
    with Image.open(io.BytesIO(answer.content)) as image:
        time = float(image.info["scenivid time"])
        assert image.size == (96, 64) and time >= 0.1
    assert f"in-{time:.3f}s.png" in answer.headers["content-disposition"]
    assert client.get("/api/frames", params={"source": video, "at": 1e5}).status_code == 404


def test_an_implausible_keyframe_is_refused_before_its_first_byte(client: TestClient) -> None:
    for name, size, says in (("a.mp4", 10, "not an image"), ("a.png", 10**9, "at most 0.1 GB")):
        answer = client.post("/api/uploads", json={"name": name, "size": size, "painting": True})
        assert answer.status_code == 422 and says in answer.json()["error"]
        assert client.post("/api/uploads", json={"name": name, "size": size}).status_code == 201


def test_keyframes_are_propagated_and_jobs_get_them_in_a_folder(
    client: TestClient, service: UiService, video: str, children: FakeChildren
) -> None:
    painted = [_bring(client, "in-0.100s.png"), _bring(client, "in-0.100s.png")]
    expected = {"source": video, "painted": painted}
    begun = client.post("/api/painted", json=expected)
    assert begun.status_code == 202 and begun.json()["notes"] == []
    children.wait_for(1)
    values = json.loads(children.begun[0][1])
    assert children.begun[0][0] == "learning" and len(values["pictures"]) == 2
    job = client.post("/api/jobs", json=expected).json()
    assert job["command"].startswith("scenivid stylize in.mkv in-painted.mp4 --painted painted --strength 1 ")
    wait_until(lambda: client.get(f"/api/jobs/{job['id']}").json()["state"] == "done")
    assert children.values[1]["pictures"] == values["pictures"]
    refused = client.delete(f"/api/uploads/{painted[0].removeprefix('upload:')}")
    assert refused.status_code == 422 and "used by a job" in refused.json()["error"]
    (kept,) = service.queue.jobs.load()
    assert kept.pictures == service.queue.get(kept.user, kept.id).pictures


def test_incompatible_options_are_reported(client: TestClient, video: str) -> None:
    image = _bring(client, "a.png")
    for values, says in (
        ({"source": video, "painted": [video]}, "in.mkv is not an image"),
        ({"source": image, "painted": [image]}, "painted keyframes need a video"),
        ({"source": video, "painted": []}, "1 to 200 uploads"),
    ):
        for route in ("painted", "jobs"):
            answer = client.post(f"/api/{route}", json=values)
            assert answer.status_code == 422 and says in answer.json()["error"]
    assert "no keyframes were given" in client.post("/api/painted", json={"source": video}).json()["error"]
    still = client.post("/api/stills", json={"source": video, "painted": [image]})
    assert still.status_code == 422 and "not been propagated yet" in still.json()["error"]
    style = client.post("/api/looks", json={"source": video, "painted": [image]})
    assert style.status_code == 422


def test_a_keyframe_reaches_other_frames_and_a_mismatch_is_one_clear_line(
    tmp_path: Path,
    own_home: None,
) -> None:
    video = panned(tmp_path / "film", 1, 2)
    frame = cv2.imread(str(video / "002.png"))[..., ::-1]
    mine = save(repainted(np.ascontiguousarray(frame)), tmp_path / "mine" / "a.png")
    choices = Choices(painted=("upload:a",))
    folder = tmp_path / "work"
    folder.mkdir()
    values = {
        "folder": str(folder), "source": str(video), "pictures": [str(mine)], "at": 0.0, "length": 0.6,
        "device": "cpu", "choices": {"painted": ["upload:a"], "inference_size": "auto"},
    }  # fmt: skip
    with pytest.raises(ConfigError, match="not been propagated yet"):
        engine_settings(video, choices, "cpu")
    reported = []
    propagate_keyframes(values, Meter(lambda state: reported.append(state.name)))
    assert reported[0].startswith("looking through") and reported[-1] == "following the painting"
    assert Path(engine_settings(video, choices, "cpu").style).is_file()
    assert read_notes(folder)[0].startswith("a.png is painted over 0:00.083")
    assert "1 of 2 shots" in read_notes(folder)[1]
    assert [one["frame"] for one in keyframe_coverage(propagation_file(video, choices).stem)["placed"]] == [2]
    other = save(repainted(scene(7)), tmp_path / "mine" / "b.png")
    with pytest.raises(DataError) as wrong:
        propagate_keyframes(values | {"pictures": [str(other)], "length": 1000.0}, Meter(lambda state: None))
    text = explain_error(str(wrong.value)).text
    assert text.startswith("b.png matches no frame of film: paint over") and "@TIME" in text
    assert str(tmp_path) not in text and "scenivid frame" not in text
