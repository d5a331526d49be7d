"""The HTTP API takes frame numbers, timecodes and `end`."""

import io
import shlex

import numpy as np
import pytest
from PIL import Image
from test_cast import client as client
from test_cast import upload
from test_times import numbers, write_numbered


@pytest.fixture
def source(client, tmp_path):
    return upload(client, write_numbered(tmp_path / "23.976.mp4"))


def test_a_job_gets_the_seconds_of_its_frames(client, source, tmp_path):
    for first in range(1, 30, 4):
        body = {"source": source, "style": "none", "start": f"{first}f", "end": f"{first + 3}f"}
        words = shlex.split(client.post("/api/command", json=body).json()["command"])
        span = {name: words[words.index(f"--{name}") + 1] for name in ("start", "duration")}
        assert numbers(tmp_path / "23.976.mp4", **span) == [first, first + 1, first + 2]


def test_a_still_and_an_exported_frame_show_their_frame(client, source):
    still = client.post("/api/stills", json={"source": source, "style": "none", "at": "0:00:01:01"})
    exported = client.get("/api/frames", params={"source": source, "at": "25f"})
    for response in still, exported:
        assert round(np.mean(Image.open(io.BytesIO(response.content)).convert("RGB")) / 6) == 25


def test_a_timecode_is_converted_at_the_rate_of_the_moving_frames(client, tmp_path):
    source = upload(client, write_numbered(tmp_path / "paused.mp4"))
    assert client.get("/api/times", params={"source": source, "at": "0:00:00:15"}).json() == {"seconds": 0.5}


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"start": "soon"}, "a frame number (98f)"),
        ({"end": 1, "duration": 1}, "can't be combined"),
        ({"keep_face": ["1%,1%@40f"]}, "23.976.mp4: there is no frame at 40f"),
    ],
)
def test_an_impossible_time_is_refused(client, source, options, message):
    response = client.post("/api/jobs", json={"source": source, **options})
    assert response.is_client_error and message in response.text


def test_a_job_that_cuts_out_gets_a_format_with_alpha(client, source):
    body = {"source": source, "style": "cel", "only": "people", "outside": "transparent"}
    command = client.post("/api/command", json=body).json()["command"]
    assert "--outside transparent" in command and ".webm" in command
