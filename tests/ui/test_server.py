"""Real servers with real children: a kill in the middle costs nothing."""

from __future__ import annotations

import json
import os
import runpy
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import psutil
import pytest
from servers import ROOT, WAIT_S, Server, h264_clip, serving, wait_for
from small_runs import SHORT_PIECES, random_style

from scenivid.cli.stopping import GRACE_S

pytestmark = pytest.mark.slow
ENDLESS_COMPILER = """
import os, pathlib, threading
# Each process gets empty caches, or it would load its first kernel, or wait for another to compile that.
for name in ("NUMBA_CACHE_DIR", "SCENIVID_HOME"):
    os.environ[name] = str(pathlib.Path(__file__).with_name(f"cache-{os.getpid()}"))
from scenivid.imaging.jit.kernels import compile_listeners

def hang(name):
    pathlib.Path(__file__).with_name(f"{os.getpid()}.compiling").touch()
    threading.Event().wait()

compile_listeners.append(hang)
"""


def ask(server: Server, path: str, values: object = None) -> Any:
    """An answer of the API."""
    body = None if values is None else json.dumps(values).encode()
    with urlopen(Request(server.address.rstrip("/") + path, body)) as answer:
        return json.load(answer)


@pytest.mark.skipif(os.name == "nt", reason="no SIGKILL")
def test_a_job_resumes_after_its_server_was_killed_and_matches_the_command_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    named, patches = tmp_path / "named", tmp_path / "patches"
    named.mkdir()
    patches.mkdir()
    models = tmp_path / "models"
    models.mkdir()
    Path(random_style(tmp_path)).rename(models / "random.safetensors")
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([str(patches), str(ROOT)]))
    clip = h264_clip(named / "walk.mp4", frames=100)
    home, patch = tmp_path / "home", patches / "sitecustomize.py"
    patch.write_text(SHORT_PIECES.format(frames=20, slow=True))
    with serving(home, "--folder", str(named), paths=[patches]) as server:
        job = ask(server, "/api/jobs", {"source": "walk.mp4", "style": "random", "strength": 0.8})
        (folder,) = (home / "users").glob("*/jobs/*")
        wait_for(lambda: len(list(folder.glob(".*.work/*.data"))) >= 2)
        server.process.kill()
        server.process.wait()
    assert not (folder / job["result_name"]).exists()
    patch.write_text(SHORT_PIECES.format(frames=20, slow=False))
    with serving(home, "--folder", str(named), paths=[patches]) as server:
        wait_for(lambda: ask(server, f"/api/jobs/{job['id']}")["state"] == "done")
    log = (folder / "log.jsonl").read_text()
    first = [json.loads(line)["done"] for line in log.splitlines() if '"progress"' in line]
    assert first[0] == 1 and 1 not in first[1:]  # the second run began after the first one's segments
    plain = tmp_path / "plain.mp4"
    words = [sys.executable, "-m", "scenivid", "stylize", str(clip), str(plain), "--style", "random",
             "--strength", "0.8", "--consistency", "0.7", "--inference-size", "auto",
             "--device", "cpu"]  # fmt: skip
    subprocess.run(words, check=True, capture_output=True)
    assert (folder / job["result_name"]).read_bytes() == plain.read_bytes()


@pytest.mark.skipif(os.name == "nt", reason="signals differ there")
def test_sigterm_ends_the_server_and_its_children_while_they_compile(tmp_path):
    (tmp_path / "sitecustomize.py").write_text(ENDLESS_COMPILER)
    h264_clip(tmp_path / "walk.mp4", frames=5)
    with serving(tmp_path / "home", "--folder", str(tmp_path), paths=[tmp_path]) as server:
        ask(server, "/api/jobs", {"source": "walk.mp4"})
        wait_for(lambda: len(list(tmp_path.glob("*.compiling"))) >= 2)
        children = psutil.Process(server.process.pid).children()
        server.process.terminate()
        assert server.process.wait(WAIT_S) == -signal.SIGTERM
    assert children
    wait_for(lambda: not any(child.is_running() for child in children))
    assert GRACE_S["ui"] < 5


@pytest.mark.skipif(os.name == "nt", reason="signals differ there")
def test_only_the_owner_can_learn_the_address_of_a_local_server(tmp_path, monkeypatch):
    home = tmp_path / "ui"
    home.mkdir(mode=0o755)
    (home / "address").touch(0o644)  # left by a killed server
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    with serving(home) as server:
        root, key = server.address.rstrip("/").rsplit("/", 1)
        with pytest.raises(HTTPError, match="401") as refusal:
            urlopen(f"{root}/api/jobs")
        refusal.value.close()
        assert ask(server, "/api/here")["phone"] is None
        assert runpy.run_path(str(ROOT / "examples" / "use_the_api.py"))["find_address"]() == server.address
        secret = [file for file in home.iterdir() if file.is_file() and key in file.read_text()]
        assert {file.name: file.stat().st_mode & 0o777 for file in secret} == {"key": 0o600, "address": 0o600}
    assert not (home / "address").exists()


def test_only_one_server_may_use_a_home_folder(server: Server) -> None:
    with pytest.raises(AssertionError, match="another scenivid ui"), serving(server.home):
        pass


def test_the_example_of_the_documentation_stylizes_a_clip(server: Server, tmp_path: Path) -> None:
    clip, output = h264_clip(tmp_path / "in.mp4", frames=5), tmp_path / "out.mp4"
    words = [sys.executable, str(ROOT / "examples" / "use_the_api.py"), str(clip), str(output),
             "--address", server.address, "--secret", "somebody who programs", "--style", "cel"]  # fmt: skip
    subprocess.run(words, check=True, capture_output=True)
    assert output.stat().st_size > 1000
