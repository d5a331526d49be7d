"""Face recognition stays off however it is turned off, and embeddings go with their upload."""

import gc
import json
import os
import shutil
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import av
import cv2
import numpy as np
import pytest
from test_cast import client as client
from test_cast import upload
from test_configured import configure

import scenivid
from scenivid.cli import main
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.people import PeopleModels
from scenivid.progress import Meter
from scenivid.styles.paths import models_dir
from scenivid.ui.disk import Housekeeping
from scenivid.ui.work.preview import render_preview
from scenivid.ui.work.render import render_job, warm_up
from scenivid.weights import wheel
from scenivid.weights.extras import FACE_EMBEDDING
from scenivid.weights.wheel import FACES

pytestmark = [pytest.mark.slow, pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")]
PORTRAIT = cv2.imread(str(Path(__file__).parents[1] / "effects/portraits.jpg"), cv2.IMREAD_COLOR_RGB)[
    :, :320
].copy()
STYLE = 'base = "none"\nfaces = "anime"\n'
POINT = "50%,50%@0"
EMBEDDING_FILES = {file.name for file in FACE_EMBEDDING}


@pytest.fixture
def model(tmp_path, monkeypatch):
    """Stands in for the embedding model, and counts its calls and the attempts to download it."""
    counts = SimpleNamespace(calls=0, downloads=0)
    installed = FACES.folder
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    shutil.copytree(installed, FACES.folder, dirs_exist_ok=True)
    models_dir().mkdir(parents=True)
    (models_dir() / "faces.toml").write_text(STYLE)

    def embed(models, image):
        counts.calls += 1
        return np.ones(256, np.float32)

    def find_extras(package, only=None):
        return {name: tmp_path for name in EMBEDDING_FILES if only is None or name in only}

    def fetch_extras(package, only, *_, **__):
        counts.downloads += only is None or any(name in only for name in EMBEDDING_FILES)

    monkeypatch.setattr(PeopleModels, "embed", embed)
    monkeypatch.setattr(wheel, "find_extras", find_extras)
    monkeypatch.setattr(wheel, "_fetch_extras", fetch_extras)
    monkeypatch.setattr("scenivid.engine.resume.model_files.file_digest", str)
    return counts


@pytest.fixture
def video(tmp_path):
    (tmp_path / "in").mkdir()
    with av.open(str(path := tmp_path / "in" / "a.mkv"), "w") as file:
        stream = file.add_stream("ffv1", rate=10, pix_fmt="yuv420p", width=320, height=320)
        for _ in range(3):
            file.mux(stream.encode(av.VideoFrame.from_ndarray(PORTRAIT, "rgb24")))
        file.mux(stream.encode())
    return path


def run(*words):
    with pytest.raises(SystemExit, match="0"):
        main([*map(str, words)])


def list_commands(video, out, flags):
    style = ["--style", "faces", *flags]
    points = ["--keep-face", POINT, "--character", f"{POINT}:design=soft"]
    return {
        "stylize": partial(run, "stylize", video, out / "a.mkv", *style, *points),
        "batch": partial(run, "batch", video.parent, out / "batch", *style),
        "live": partial(run, "live", video, "--port=0", "--no-open", *style),
        "styles sheet": partial(run, "styles", "sheet", video, out / "sheet.png", *style),
    }


def list_functions(video, out, keywords):
    settings = scenivid.StylizeSettings("faces", **keywords)
    return {
        "stylize()": lambda: scenivid.stylize(video, out / "b.mkv", style="faces", **keywords),
        "frames()": lambda: list(scenivid.frames(video, settings)),
        "frames() of arrays": lambda: list(scenivid.frames([PORTRAIT] * 2, settings)),
        "run_jobs()": lambda: list(
            scenivid.run_jobs(scenivid.find_jobs(video.parent, out / "jobs", settings))
        ),
    }


def list_routes(video, out, fields, client, service, children):
    options = {"style": "faces", **fields}
    query = {"options": json.dumps(options)}
    body = options | {"source": upload(client, video), "character": [f"{POINT}:design=soft"]}
    jpeg = cv2.imencode(".jpg", PORTRAIT[..., ::-1])[1].tobytes()

    def post(route, **more):
        return client.post(f"/api/{route}", json=body | more).raise_for_status()

    def cast():
        while post("cast").json()["people"] is None:
            pass

    def start_child(route):
        count = len(children.begun)
        post(route)
        children.wait_for(count + 1)
        return children.begun[count]

    def preview():
        values = json.loads(start_child("previews")[1]) | {"folder": out}
        render_preview(values, Meter(lambda state: None))
        warm_up(values | {"output": "warm-up.mp4"}, Meter(lambda state: None))

    def job():
        values = json.loads(start_child("jobs")[1]) | {"output": out / "job.mp4"}
        render_job(values, Meter(lambda state: None))

    def forgetting(request):
        """Each route does its own survey."""
        service.stills._lead_in._surveyors.clear()
        request()

    routes = {
        "/stills": partial(post, "stills", at=0.2),
        "/faces": partial(post, "faces"),
        "/cast": cast,
        "/previews": preview,
        "/jobs": job,
        "/live": lambda: client.post("/api/live", params=query, content=jpeg).raise_for_status(),
        "/frames": lambda: client.get(
            "/api/frames", params=query | {"source": body["source"]}
        ).raise_for_status(),
    }
    return {name: partial(forgetting, request) for name, request in routes.items()}


@pytest.mark.parametrize("way", ["on", "argument", "environment", "config.toml", "style file"])
def test_off_neither_runs_nor_downloads_the_model_at_any_entry_point(
    way, model, video, client, service, children, tmp_path, monkeypatch
):
    """An argument is a flag, a Python keyword or an HTTP field. 'on' shows that the counts work."""
    fields = {"face_recognition": "off"} if way == "argument" else {}
    flags = ["--face-recognition=off"] if fields else []
    if way == "environment":
        monkeypatch.setenv("SCENIVID_FACE_RECOGNITION", "off")
    if way == "config.toml":
        configure('face-recognition = "off"')
    if way == "style file":
        (models_dir() / "faces.toml").write_text(STYLE + 'face-recognition = "off"')
    entry_points = list_commands(video, tmp_path, flags)
    entry_points |= list_routes(video, tmp_path, fields, client, service, children)
    if way not in ("environment", "config.toml"):  # the Python API reads neither
        entry_points |= list_functions(video, tmp_path, fields)
    if way != "style file":
        entry_points["weights fetch"] = partial(run, "weights", "fetch", "faces", *flags)
    counts = {}
    for name, enter in entry_points.items():
        model.calls = model.downloads = 0
        enter()
        counts[name] = model.calls, model.downloads
    if way == "on":
        surveying = (
            "stylize",
            "batch",
            "stylize()",
            "run_jobs()",
            "/stills",
            "/faces",
            "/cast",
            "/previews",
            "/jobs",
        )
        assert all(counts[name][0] for name in surveying), counts
        assert all(downloads for _, downloads in counts.values()), counts
    else:
        assert counts == dict.fromkeys(entry_points, (0, 0))


def count_embeddings():
    gc.collect()
    return sum(type(one) is Appearance and one.embedding is not None for one in gc.get_objects())


@pytest.mark.parametrize("ending", ["deleted", "freed", "expired"])
def test_embeddings_leave_the_servers_memory_with_their_upload(ending, model, video, client, service):
    before = count_embeddings()
    source = upload(client, video)
    body = {"source": source, "style": "faces", "character": [f"{POINT}:design=soft"], "at": 0.2}
    client.post(
        "/api/stills", json=body | {"style": "anime", "sky": "keep", "inference_size": 64}
    ).raise_for_status()
    client.post("/api/faces", json=body).raise_for_status()
    client.post("/api/disk/free", json={"keep": [source]})
    assert count_embeddings() > before
    if ending == "deleted":
        client.delete(f"/api/uploads/{source.removeprefix('upload:')}").raise_for_status()
    elif ending == "freed":
        client.post("/api/disk/free", json={})
    else:
        (folder,) = service.storage.home.glob("users/*/uploads/*")
        os.utime(folder, (0, 0))
        Housekeeping(service.storage, service.queue, service.stills.forget_deleted).clean_up()
    assert count_embeddings() == before
