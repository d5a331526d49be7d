"""The example scripts run as their docstrings say."""

from __future__ import annotations

import base64
import email
import io
import json
import os
import runpy
import subprocess
import sys
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import pairwise
from pathlib import Path
from threading import Thread

import av
import imageio_ffmpeg
import openai
import pytest
from PIL import Image, ImageOps
from systems import windows_lacks

EXAMPLES = Path(__file__).resolve().parents[2] / "examples"
Run = Callable[..., str]


@pytest.fixture
def run(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Run:
    """Runs a script as `python` does, within this process, and gives what it prints."""

    def run(script: str, *words: Path) -> str:
        monkeypatch.setattr(sys, "argv", [script, *map(str, words)])
        runpy.run_path(str(EXAMPLES / script), run_name="__main__")
        return capsys.readouterr().out

    return run


@pytest.fixture(scope="module")
def short(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Half a second of the example, and small."""
    path = tmp_path_factory.mktemp("short") / "clip.mp4"
    scale = ["-vf", "scale=320:168", "-t", "0.5", "-c:a", "copy"]
    source = EXAMPLES.parent / "scenivid" / "training" / "learn" / "example.mp4"
    command = [imageio_ffmpeg.get_ffmpeg_exe(), "-v", "error", "-i", str(source)]
    subprocess.run([*command, *scale, str(path)], check=True)
    return path


@pytest.mark.slow
@pytest.mark.parametrize("script", ["stylize_a_clip.py", "your_own_style.py"])
def test_a_script_writes_a_video_with_sound(script: str, short: Path, tmp_path: Path, run: Run) -> None:
    assert run(script, short, tmp_path / "out.mp4")
    with av.open(str(tmp_path / "out.mp4")) as file:
        assert len(file.streams.audio) == 1
        assert sum(1 for _ in file.decode(video=0)) == 12


@pytest.mark.slow
def test_measuring_prints_a_table(short: Path, tmp_path: Path, run: Run, monkeypatch) -> None:
    monkeypatch.setattr("scenivid.evaluation.flicker.find_spec", lambda _: None)  # DINO would be downloaded
    assert "E_warp" in run("measure_flicker.py", short, tmp_path / "results")


@pytest.mark.slow
def test_a_network_of_ones_own_is_steadied(short: Path, tmp_path: Path, run: Run) -> None:
    made = [tmp_path / "flickering.mp4", tmp_path / "steady.mp4"]
    run("deflicker_any_model.py", short, *made)
    apart = []
    for path in made:
        with av.open(str(path)) as file:
            frames = [frame.to_ndarray(format="gray").astype(float) for frame in file.decode(video=0)]
        apart.append(sum(abs(b - a).mean() for a, b in pairwise(frames)))
    assert apart[1] < 0.8 * apart[0]


@pytest.fixture
def editor(monkeypatch):
    """A local image edit endpoint that inverts images. Yields the path and the fields of each request."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            header = f"Content-Type: {self.headers['Content-Type']}\n\n".encode()
            form = email.message_from_bytes(header + self.rfile.read(int(self.headers["Content-Length"])))
            fields = {
                part.get_param("name", header="Content-Disposition"): part.get_payload(decode=True)
                for part in form.get_payload()
            }
            requests.append((self.path, fields))
            image = Image.open(io.BytesIO(fields["image"])).resize(list(map(int, fields["size"].split(b"x"))))
            ImageOps.invert(image).save(data := io.BytesIO(), "JPEG")
            answer = {"created": 0, "data": [{"b64_json": base64.b64encode(data.getvalue()).decode()}]}
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps(answer).encode())

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        monkeypatch.setenv("OPENAI_BASE_URL", f"http://127.0.0.1:{server.server_port}/v1")
        monkeypatch.setenv("OPENAI_API_KEY", "unused")
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        with openai.OpenAI() as client:  # no request may reach a real provider
            assert (client.base_url.host, client.base_url.port) == server.server_address
        (thread := Thread(target=server.serve_forever)).start()
        yield requests
        server.shutdown()
        thread.join()


@pytest.mark.slow
def test_a_sheet_goes_to_an_image_editor_once_and_comes_back_as_a_video(
    short, tmp_path, run, editor, own_home, monkeypatch, capsys
):
    output = tmp_path / "out.mp4"
    words = "redraw_sheets.py", short, output, "--model", "mine"
    with pytest.raises(SystemExit):
        run(*words[:3])
    assert "required: --model" in capsys.readouterr().err
    monkeypatch.setattr(sys, "stdin", io.StringIO("\ny\n"))
    with pytest.raises(SystemExit, match="nothing was sent"):
        run(*words)
    assert not editor
    assert "Send 1 paid request to" in run(*words)
    output.unlink()
    assert "paid" not in run(*words)
    ((path, fields),) = editor
    assert (fields["model"], fields["background"]) == (b"mine", b"opaque")
    assert path == "/v1/images/edits" and b"skin tone" in fields["prompt"]
    with av.open(str(short)) as before, av.open(str(output)) as after:
        for frames in zip(before.decode(video=0), after.decode(video=0), strict=True):
            filmed, drawn = (frame.to_ndarray(format="rgb24").astype(int) for frame in frames)
            assert abs(255 - filmed - drawn).mean() < 15


@windows_lacks("bash")
def test_the_slurm_script_asks_for_what_slurm_demands(tmp_path: Path) -> None:
    """sbatch refuses GPUs per task without a number of tasks; srun doesn't inherit the cores of a task."""
    script = EXAMPLES / "slurm.sh"
    asked = [line.split()[1] for line in script.read_text().splitlines() if line.startswith("#SBATCH")]
    assert {"--ntasks=1", "--gpus-per-task=1", "--cpus-per-task=8"} <= set(asked)
    (tmp_path / "srun").write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    (tmp_path / "srun").chmod(0o755)
    held = {"SLURM_CPUS_PER_TASK": "8", "SLURM_ARRAY_TASK_ID": "2", "SLURM_ARRAY_TASK_COUNT": "4"}
    environment = {**held, "PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}"}
    done = subprocess.run(
        ["bash", str(script), "my shots", "out"], env=environment, capture_output=True, text=True, check=True
    )
    words = done.stdout.splitlines()
    assert words[:5] == ["--cpus-per-task=8", "scenivid", "batch", "my shots", "out"] and "2/4" in words
