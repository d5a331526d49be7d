"""Previews follow config.toml and the environment, as jobs do."""

import io
import json
from contextlib import nullcontext
from dataclasses import asdict, replace
from pathlib import Path
from unittest.mock import Mock

import av
import numpy as np
import pytest
from PIL import Image
from servers import h264_clip
from test_cast import client as client
from test_cast import upload

from scenivid import list_shots
from scenivid.cli import main
from scenivid.errors import ConfigError
from scenivid.machine.paths import config_file
from scenivid.progress import Meter
from scenivid.ui.choices import Choices
from scenivid.ui.work.preview import frame_file, render_preview
from scenivid.ui.work.render import render_job, resolve_job

pytestmark = pytest.mark.usefixtures("own_home")
BLACK_LUT = "LUT_3D_SIZE 2\n" + "0 0 0\n" * 8


def configure(text):
    config_file().parent.mkdir(parents=True, exist_ok=True)
    config_file().write_text(text)


def interlaced_clip(path):
    """A bar that moves between the two fields of each frame."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", rate=25, width=128, height=64, options={"x264-params": "tff=1"})
        for index in range(6):
            pixels = np.zeros((64, 128, 3), np.uint8)
            for field in range(2):
                left = 8 * (2 * index + field)
                pixels[field::2, left : left + 24] = 255
            frame = av.VideoFrame.from_ndarray(pixels, "rgb24")
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


def test_a_preview_has_every_setting_of_its_job(clip, monkeypatch, capsys):
    configure('glow = 0.2\nink = 0.9\nfps = 5\nquiet = true\n[stylize]\ncaptions = "stylize"\nsize = "360p"')
    monkeypatch.setenv("SCENIVID_GLOW", "0.4")
    monkeypatch.setenv("SCENIVID_STYLIZE_FLOW", "none")
    choices = Choices(ink=0.1, start=0.25, character=["hair=red"])
    preview = choices.job_settings("cpu", source=clip)
    assert (preview.glow, preview.ink, preview.flow, preview.fps) == (0.4, 0.1, "none", None)
    assert capsys.readouterr().err == ""
    jobs = []
    monkeypatch.setattr("scenivid.cli.commands.stylize.render_video", lambda *run, **_: jobs.append(run[2]))
    with pytest.raises(SystemExit, match="0"):
        main(["stylize", str(clip), "out.mp4", *choices.arguments(False), "--device", "cpu"])
    values = {"source": clip, "output": "out.mp4", "still": False, "updates": False, "device": "cpu"}
    job = resolve_job(values | {"choices": asdict(choices), "files": {}})
    assert jobs == [preview] == [replace(job, resume=False)]


def test_a_job_uses_the_configured_workers(clip, tmp_path, monkeypatch, capsys):
    configure("[stylize]\nworkers = 3")
    monkeypatch.setattr("scenivid.ui.work.render.open_pool", pool := Mock(return_value=nullcontext()))
    values = {"source": clip, "output": tmp_path / "out.mp4", "still": False, "updates": False}
    values |= {"choices": {"style": "none"}, "files": {}, "pictures": [], "device": "cpu"}
    render_job(values, Meter(lambda state: None))
    assert pool.call_args.args[:2] == (3, None) and json.loads(capsys.readouterr().out)["frames"]


@pytest.mark.parametrize("text", ['face-recogniton = "off"', '[stylize]\nface-recogniton = "off"'])
def test_a_misspelt_key_is_named(text):
    configure(text)
    with pytest.raises(ConfigError, match=r"did you mean .*face-recognition"):
        Choices().job_settings()


def test_the_timeline_and_the_check_of_entries_have_the_cuts_of_a_job_with_a_lut(client, tmp_path):
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=24, black=6))
    query = {"source": source, "start": 0, "end": 1}
    assert client.get("/api/cuts", params=query).json()["cuts"] == [0.25]

    (tmp_path / "black.cube").write_text(BLACK_LUT)
    configure(f"lut = '{tmp_path / 'black.cube'}'")
    assert len(list_shots(tmp_path / "a.mp4", lut=tmp_path / "black.cube")) == 1
    assert client.get("/api/cuts", params=query).json()["cuts"] == []
    shots = [{"at": "5f", "exposure": 1}, {"at": "6f", "exposure": 2}]
    assert (
        "the same shot" in client.post("/api/jobs", json={"source": source, "shots": shots}).json()["error"]
    )


def test_previews_apply_a_configured_lut_without_a_restart(client, tmp_path):
    def brightest(jpeg):
        return np.asarray(Image.open(io.BytesIO(jpeg))).max()

    video = h264_clip(tmp_path / "a.mp4", frames=2)
    body = {"source": upload(client, video), "style": "none"}
    assert brightest(client.post("/api/stills", json=body).content) > 200
    (tmp_path / "black.cube").write_text(BLACK_LUT)
    configure(f"lut = '{tmp_path / 'black.cube'}'\nsize = '50%'\nhdr = 'keep'")
    assert brightest(client.post("/api/stills", json=body).content) == 0
    values = {"source": video, "at": 0, "seconds": 1, "device": "cpu", "choices": {"style": "none"}}
    render_preview(values | {"folder": tmp_path}, Meter(lambda state: None))
    assert brightest(Path(frame_file(tmp_path, "with", 0)).read_bytes()) == 0


def test_stills_and_the_timeline_follow_a_configured_frame_rate(client, tmp_path):
    (folder := tmp_path / "named" / "frames").mkdir(parents=True)
    for number in range(10):
        Image.new("RGB", (64, 48), (20 * number,) * 3).save(folder / f"{number}.png")
    configure("fps = 5")
    source = client.get("/api/sources", params={"source": "frames"}).json()
    assert (source["rate_hz"], source["duration"]) == (5, 2)
    still = client.post("/api/stills", json={"source": "frames", "style": "none", "at": 1})
    frame = client.get("/api/frames", params={"source": "frames", "at": 1})
    for answer in still, frame:
        np.testing.assert_allclose(Image.open(io.BytesIO(answer.content)), 100, atol=2)


def test_stills_follow_the_configured_deinterlacing(client, tmp_path):
    def measure_combing():
        still = client.post("/api/stills", json=body).content
        rows = np.asarray(Image.open(io.BytesIO(still)), np.float32)
        return np.abs(np.diff(rows, 2, axis=0)).mean()

    body = {"source": upload(client, interlaced_clip(tmp_path / "a.mp4")), "style": "none", "at": 0.1}
    deinterlaced = measure_combing()
    configure('deinterlace = "off"')
    assert measure_combing() > 2 * deinterlaced


def test_the_styles_tell_the_page_what_is_configured(client):
    configure('face-recognition = "off"\ncaptions = "stylize"')
    defaults = {style["name"]: style["defaults"] for style in client.get("/api/styles").json()}
    assert {values["face_recognition"] for values in defaults.values()} == {"off"}
    assert defaults["anime"]["captions"] == "stylize"


def test_an_invalid_variable_is_named_by_the_preview(client, tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_FACE_RECOGNITION", "no")
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=2))
    answer = client.post("/api/stills", json={"source": source, "style": "none"})
    assert answer.status_code == 422 and "SCENIVID_FACE_RECOGNITION" in answer.json()["error"]
    assert client.get("/api/styles").status_code == 200


def test_a_request_takes_what_it_omits_from_the_configuration_and_overrides_the_rest():
    configure('style = "cel"\nstrength = 0.5\nonly = "people"')
    settings = Choices.from_json({}).job_settings()
    assert (settings.style, settings.strength, settings.effects.only) == ("cel", 0.5, "people")
    settings = Choices.from_json({"style": "ink", "strength": 1, "only": "all"}).job_settings()
    assert (settings.style, settings.strength, settings.effects.only) == ("ink", 1, None)


def test_the_configured_style_is_the_only_file_that_a_request_can_name(client, tmp_path):
    for name in "mine", "other":
        (tmp_path / f"{name}.toml").write_text('base = "cel"')
    configure(f"style = '{tmp_path / 'mine.toml'}'")
    (default,) = [style["name"] for style in client.get("/api/styles").json() if style["default"]]
    body = {"source": upload(client, h264_clip(tmp_path / "a.mp4", frames=2)), "style": default}
    assert " a-mine.mp4 " in client.post("/api/command", json=body).json()["command"]
    assert client.post("/api/command", json=body | {"style": str(tmp_path / "other.toml")}).status_code == 422
