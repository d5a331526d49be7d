"""`scenivid frame --object`, and a model that can't be downloaded."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import numpy as np
import pytest
from PIL import Image
from test_object_runs import FRAMES, ON_BLUE, ON_RED, REDS, core, run, surroundings
from test_object_runs import video as video

from scenivid.machine import paths
from scenivid.objects import sam


def read_change(path, frame):
    return np.asarray(Image.open(path), int) - FRAMES[frame]


def test_a_frame_shows_its_selections_and_a_scale(video, model, capsys):
    output = video.with_name("marked.png")
    assert run("frame", video, output, "--object", f"{ON_RED}:keep", "--object", "70%,73%@2f:colour=red") == 0
    assert f"{ON_RED}:keep is magenta" in capsys.readouterr().err and model.encoded == 1
    change = read_change(output, 2)
    assert np.median(change[core(REDS[2])][:, 2]) > 50 and np.median(change[core((90, 70))][:, 1]) > 50
    assert np.median(change[surroundings(REDS[2]) & surroundings((90, 70))]) == 0
    assert np.median(change[:, 64]) > 20 and np.median(change[48]) > 20  # the lines at 50 %


def test_selections_of_other_frames_are_followed_to_it(video, model, capsys):
    values = "--object", f"{ON_RED}:keep", "--object", f"{ON_BLUE}:keep"
    assert run("frame", video, video.parent, "--at", "20f", *values, "--json") == 0
    result = json.loads(capsys.readouterr().out)
    assert [one["found"] for one in result["objects"]] == [True, False]
    assert result["frames"] == [{"file": str(video.with_name("in-1.000s-objects.png")), "time": 1}]
    assert np.median(read_change(result["frames"][0]["file"], 20)[core(REDS[20])][:, 2]) > 50


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (["5%,90%:keep"], "nothing is selected"),
        (["5%,5%@9:keep"], "beyond the end"),
        (["5%,5%:keep", "--at", "9"], "beyond the end"),
        (["5,5"], "expected points"),
        (["5%,5%:keep", "--sheet"], "choose a frame"),
    ],
)
def test_a_frame_with_a_wrong_selection_is_refused_in_one_line(video, model, capsys, words, reason):
    assert run("frame", video, video.with_name("out.png"), "--object", *words)
    errors = [line for line in capsys.readouterr().err.splitlines() if "error" in line.lower()]
    assert len(errors) == 1 and reason in errors[0]
    assert list(video.parent.iterdir()) == [video]


class _BreaksOff(BaseHTTPRequestHandler):
    def do_HEAD(self):
        self.send_response(200)
        self.send_header("Content-Length", "1000")
        self.end_headers()

    def do_GET(self):
        self.do_HEAD()
        self.wfile.write(bytes(100))

    def log_message(self, *_):
        pass


@pytest.fixture
def broken_mirror(monkeypatch):
    with HTTPServer(("127.0.0.1", 0), _BreaksOff) as server:
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        monkeypatch.setenv("HF_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.delenv("HF_HUB_OFFLINE", raising=False)
        yield
        server.shutdown()
        thread.join()


@pytest.mark.torch
def test_a_download_of_the_model_that_fails_gets_one_line_and_loses_nothing(
    video, broken_mirror, tmp_path_factory, monkeypatch, capsys
):
    pytest.importorskip("transformers")
    weights = tmp_path_factory.mktemp("weights")
    monkeypatch.setattr(paths, "torch_weights_dir", lambda: weights)
    monkeypatch.setattr(sam, "load_sam", sam.load_sam.__wrapped__)
    (output := video.with_name("out.mp4")).write_bytes(b"an earlier result")
    assert run("stylize", video, output, "--style=aozora", "--overwrite", "--object", f"{ON_RED}:keep")
    (error,) = [line for line in capsys.readouterr().err.splitlines() if "error" in line.lower()]
    assert "sam could not be downloaded" in error and f"put it at {weights}" in error
    assert output.read_bytes() == b"an earlier result" and set(video.parent.iterdir()) == {video, output}
    assert not any(path.stat().st_size for path in weights.iterdir())
