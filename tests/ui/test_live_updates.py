"""The HTTP API behind the timeline, the camera, the frames of running jobs, and style files."""

import io
import json
import zipfile

import numpy as np
import pytest
from fastapi.testclient import TestClient
from PIL import Image
from servers import h264_clip
from shots_clip import make_video

from scenivid import StylizeSettings, stylize
from scenivid.stages.analyse.cuts import CutDetector
from scenivid.styles import paths
from scenivid.ui.choices import Choices
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.work import latest_frame
from scenivid.video.open import open_video


@pytest.fixture
def client(service):
    with TestClient(
        build_app(service, ServerSettings(no_key=True)), base_url="http://127.0.0.1:7860"
    ) as client:
        yield client


def upload(client, name, content):
    return client.put(f"/api/uploads/{name}", content=content).json()["name"]


def encoded(kind, size=(96, 64)):
    file = io.BytesIO()
    Image.new("RGB", size, "orange").save(file, kind)
    return file.getvalue()


@pytest.mark.parametrize("chunk", [9, 10])
def test_cuts_are_found_once_wherever_the_requests_divide_the_video(client, tmp_path, chunk):
    make_video(tmp_path / "shots.mp4")
    source = upload(client, "shots.mp4", (tmp_path / "shots.mp4").read_bytes())
    rate = client.get("/api/sources", params={"source": source}).json()["rate_hz"]
    times = []
    for first in range(0, 60, chunk):
        params = {"source": source, "start": first / rate, "end": (first + chunk) / rate}
        times += client.get("/api/cuts", params=params).json()["cuts"]
    with open_video(tmp_path / "shots.mp4") as reader:
        (whole,) = reader.clips(48)
    expected = np.flatnonzero(CutDetector().cuts(whole))[1:].tolist()
    assert [round(time * rate) for time in times] == expected and 9 in expected
    for end in 0, 31, "nan":
        assert client.get("/api/cuts", params={"source": source, "start": 0, "end": end}).status_code == 422


def test_a_camera_frame_comes_back_stylized(client):
    def answer(content, **options):
        return client.post("/api/live", params={"options": json.dumps(options)}, content=content)

    plain, manga = (
        np.asarray(Image.open(io.BytesIO(answer(encoded("JPEG"), style=style).content)), int)
        for style in ("none", "manga")
    )
    assert plain.shape == manga.shape == (64, 96, 3)
    assert np.ptp(plain, axis=2).mean() > 200 > 20 > np.ptp(manga, axis=2).mean()
    for content, says in (b"text", "must be a JPEG"), (encoded("JPEG", (2000, 8)), "at most 1280"):
        assert says in answer(content).json()["error"]
    assert "unknown option" in answer(encoded("JPEG"), colour=1).json()["error"]


def test_a_run_leaves_its_newest_frame_until_it_ends(tmp_path):
    source = h264_clip(tmp_path / "in.mp4", frames=8, black=6)
    with latest_frame.writing_frames(tmp_path):
        stylize(source, tmp_path / "out.mp4", StylizeSettings("none", start=0.25))
        assert 0.25 <= latest_frame.latest_time(tmp_path) < 8 / 24
        with Image.open(tmp_path / latest_frame.IMAGE) as image:
            assert image.size == (160, 96) and np.mean(image) > 100
    assert sorted(path.name for path in tmp_path.iterdir()) == ["in.mp4", "out.mp4"]


def test_a_saved_style_with_images_is_an_archive_that_runs(client, clip, tmp_path):
    images = {name: upload(client, f"{name}.png", encoded("PNG", (960, 640))) for name in ("sky", "like")}
    options = {"style": "none", "glow": 0.3, "twos": True, **images}
    source = upload(client, "in.mkv", clip.read_bytes())
    preset = client.post("/api/looks", json={"source": source, "name": "a/b 夕", **options}).json()
    assert options.items() <= client.get("/api/looks").json()[0]["look"].items()
    with zipfile.ZipFile(io.BytesIO(client.get(preset["style_file"]).content)) as archive:
        archive.extractall(tmp_path / "out")
    settings = StylizeSettings(str(tmp_path / "out" / "a-b 夕.toml"))
    assert (settings.glow, settings.twos) == (0.3, True)
    assert settings.sky.is_file() and settings.like.is_file()


def test_options_that_a_request_leaves_out_are_the_styles(client, tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "own"))
    paths.models_dir().mkdir(parents=True)
    (paths.models_dir() / "mine.toml").write_text('base = "cel"\nstrength = 0.5\ntwos = true')
    (card,) = (card for card in client.get("/api/styles").json() if card["name"] == "mine")
    assert card["defaults"] == {"strength": 0.5, "twos": True}
    settings = Choices.from_json({"style": "mine"}).settings()
    assert (settings.strength, settings.twos) == (0.5, True)
    words = Choices.from_json({"style": "mine", "strength": 1, "twos": False, "size": "720p"}).arguments(
        False
    )
    assert " ".join(words).endswith(
        "--strength 1 --consistency 0.7 --inference-size auto --no-twos --size 720p"
    )
