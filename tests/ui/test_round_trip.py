"""The API of the round trip through an image editor, with the real sheets and the real search for frames."""

import io
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from fake_children import make_service, wait_until
from fastapi.testclient import TestClient
from paintings import panned, repainted, scene
from PIL import Image
from quick_server import QuickChild

from scenivid.keyframes import prepare
from scenivid.keyframes.sheets.prompts import SHEET_PROMPTS
from scenivid.ui.choices import PROPAGATIONS, Choices
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.work.propagation import copy_keyframes, engine_settings


@pytest.fixture
def service(tmp_path, own_home):
    """Its tasks run in this process, and its jobs stay queued."""
    service = make_service(tmp_path, QuickChild)
    service.tasks.start()
    yield service
    service.tasks.close()


@pytest.fixture
def client(service):
    with TestClient(
        build_app(service, ServerSettings(no_key=True)), base_url="http://127.0.0.1:7860/api"
    ) as client:
        yield client


@pytest.fixture
def video(service, tmp_path):
    """Three shots of a third of a second each."""
    return str(panned(tmp_path / "named" / "video", 1, 2, 3).resolve())


def upload(client, pixels):
    Image.fromarray(pixels).save(file := io.BytesIO(), "PNG")
    return client.put("uploads/image.png", content=file.getvalue()).json()["name"]


def download(client, name):
    response = client.get(f"uploads/{name.removeprefix('upload:')}/image")
    return np.asarray(Image.open(io.BytesIO(response.content)).convert("RGB"))


def run(client, route, **body):
    status = f"previews/{client.post(route, json=body).json()['id']}"
    wait_until(lambda: client.get(status).json()["state"] in ("done", "failed"))
    task = client.get(status).json()
    assert task["error"] is None
    return task


@pytest.mark.slow
def test_a_redrawn_sheet_comes_back_as_panels_on_their_frames_within_the_trim(client, video):
    trimmed = {"source": video, "start": 0.333}
    (sheet,) = run(client, "sheets", **trimmed)["sheets"]
    assert len(sheet["times"]) > 1 and min(sheet["times"]) >= 0.333
    redrawn = upload(client, repainted(download(client, sheet["name"])))
    unrelated = upload(client, scene(7, 192, 128))
    located = run(client, "keyframes", painted=[redrawn, unrelated], **trimmed)["located"]
    panels = [one for one in located if one["origin"] == redrawn]
    assert [(one["time"], one["problem"]) for one in panels] == [(time, None) for time in sheet["times"]]
    assert [(one["name"], one["problem"]) for one in located if not one["panel"]] == [(unrelated, "mismatch")]
    assert download(client, panels[0]["aligned"]).shape == (128, 192, 3)

    painted = [f"{panels[0]['name']}@{panels[0]['time']}", f"{unrelated}@0.833"]
    placed = run(client, "painted", painted=painted, propagation="flow", **trimmed)["keyframes"]["placed"]
    assert [one["frame"] for one in placed] == [round(24 * panels[0]["time"]), 20]
    (moved,) = run(client, "keyframes", painted=painted[1:], **trimmed)["located"]
    assert (moved["name"], moved["time"]) == (unrelated, 0.833)
    job = client.post("jobs", json={"painted": painted, "propagation": "flow", **trimmed}).json()
    assert job["keyframe_seconds"] > 0
    short = run(client, "sheets", count=1, **trimmed)
    assert (len(short["missing_shots"]), short["complete_count"]) == (1, 2)


def test_propagation_stays_within_the_trim_and_previews_use_the_last_one(
    client, video, tmp_path, monkeypatch
):
    calls = []

    def track(source, painted, settings, shown, propagation):
        calls.append((settings.start, settings.duration, [image.time for image in painted], propagation))
        (index := tmp_path / f"{settings.duration}.npz").touch()
        return replace(settings, style=str(index), carried=index)

    monkeypatch.setattr(prepare, "keyframe_settings", track)
    image = upload(client, scene(1))
    options = {"painted": [f"{image}@3", f"{image}@10"], "propagation": "cels"}
    for duration in 12, 9, 12:
        run(client, "painted", source=video, at=60, start=2, duration=duration, **options)
        assert engine_settings(Path(video), Choices(**options), "cpu").carried.stem == str(duration)
    assert calls == [(9, 5, [10], "cels"), (2, 12, [3, 10], "cels"), (2, 9, [3, 10], "cels")]


def test_a_stored_job_binds_each_keyframe_to_its_time(client, service, video, tmp_path):
    painted = [upload(client, scene(1)) + time for time in ("@0", "@0.541", "")]
    client.post("jobs", json={"source": video, "painted": painted, "propagation": "flow"})
    (job,) = service.queue.jobs.load()
    images = copy_keyframes(job.pictures, job.choices, tmp_path)
    assert [(image.path.name, image.time) for image in images] == [
        ("image.png", 0),
        ("image-2.png", Fraction("0.541")),
        ("image-3.png", None),
    ]


def test_wrong_requests_say_what_is_expected(client, video):
    image = upload(client, scene(1))
    for route, values, says in (
        ("sheets", {"source": image}, "need a video"),
        ("keyframes", {}, "list of uploads"),
        ("sheets", {"count": "6"}, "count: Input should be"),
        ("keyframes", {"painted": [image], "saved": 1}, "valid list"),
        ("keyframes", {"painted": [image], "likely": 1}, "valid list"),
        ("keyframes", {"painted": [image], "likely": [-1]}, "likely.0: Input should be greater"),
        ("jobs", {"painted": [f"{image}@soon"]}, "must be in seconds"),
        ("jobs", {"painted": [image], "propagation": "magic"}, "auto, cels, flow"),
        ("jobs", {"propagation": "cels"}, "needs painted"),
    ):
        answer = client.post(route, json={"source": video} | values)
        assert answer.status_code == 422 and says in answer.json()["error"]


def test_the_prompts_and_methods_are_those_of_the_library(client):
    assert client.get("sheets/prompts").json() == SHEET_PROMPTS
    assert PROPAGATIONS == prepare.PROPAGATIONS
