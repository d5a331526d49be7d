"""On CUDA, `--flow auto` downloads and runs RAFT, or falls back to DIS; a run never mixes the two.

The device is `simulated_cuda`. The download comes from a server on the loopback interface, whose file has the
keys of torchvision's raft-large and random values. So these tests say nothing about the quality of the flow.
"""

from __future__ import annotations

import hashlib
import io
import sys
import threading
from collections.abc import Iterator
from dataclasses import replace
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import numpy as np
import pytest
import torch
from shots_clip import make_video
from simulated_cuda import SimulatedCuda
from small_runs import Stop, read_array
from torchvision.models import optical_flow

from scenivid import ModelCard, Stylizer, StylizeSettings, open_estimator, stylize
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.engine import build, loading, opening, session
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.shared_choices import share_choice
from scenivid.errors import CheckpointError
from scenivid.motion import raft
from scenivid.stages.shots import SegmentLengths
from scenivid.weights import download
from scenivid.weights.catalogue import RAFT_LARGE, RAFT_SMALL

pytestmark = pytest.mark.filterwarnings("ignore:.*CUDA is not available")
SETTINGS = StylizeSettings(
    "aozora", device="cuda", decoder="pyav", codec="ffv1", batch=2, tile="none", serial=True
)
FALLBACK = "optical flow uses DIS on the CPU, because RAFT is unavailable"


class Halving(Stylizer):
    card = ModelCard(name="halving", architecture="own")

    def translate(self, image, cuts, state, tile):
        return image / 2, state


class Publisher(HTTPServer):
    content: bytes | None = None
    """None answers with an error."""
    downloads = 0


class Handler(BaseHTTPRequestHandler):
    def do_HEAD(self) -> None:
        self.send_response(HTTPStatus.OK)
        self.end_headers()

    def do_GET(self) -> None:
        self.server.downloads += 1
        if self.server.content is None:
            self.send_error(HTTPStatus.SERVICE_UNAVAILABLE)
            return
        self.do_HEAD()
        self.wfile.write(self.server.content)

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(scope="module")
def weights() -> bytes:
    torch.save(optical_flow.raft_large(weights=None).state_dict(), file := io.BytesIO())
    return file.getvalue()


@pytest.fixture
def publisher(weights: bytes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Publisher]:
    """Serves the weights in torchvision's place. The cache is empty."""
    monkeypatch.delenv("HF_HUB_OFFLINE", raising=False)
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    monkeypatch.setattr(torch.hub, "get_dir", lambda: str(tmp_path / "hub"))
    monkeypatch.setattr(raft, "_UPDATES", 1)
    download.start_probe.cache_clear()
    with Publisher(("127.0.0.1", 0), Handler) as server:
        server.content = weights
        url = f"http://127.0.0.1:{server.server_port}/{RAFT_LARGE.file}"
        entry = replace(RAFT_LARGE, url=url, sha256=hashlib.sha256(weights).hexdigest())
        monkeypatch.setitem(raft._PUBLISHED, RAFT_LARGE.name, entry)
        thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture(autouse=True)
def cuda(publisher: Publisher, monkeypatch: pytest.MonkeyPatch) -> Iterator[SimulatedCuda]:
    """Runs from file to file use the simulated device, a trivial model and short segments."""
    simulation = SimulatedCuda(monkeypatch)
    monkeypatch.setattr(opening, "select_device", lambda name: "cpu" if name == "cpu" else simulation.device)
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 2))
    monkeypatch.setattr(ModelCache, "open", lambda *_: Halving())
    with simulation.use():
        yield simulation


@pytest.fixture
def source(tmp_path: Path) -> Path:
    """Two shots."""
    (tmp_path / "in").mkdir()
    return make_video(tmp_path / "in" / "a.mp4", shots=2)


def resolve(device: torch.device | str, settings: StylizeSettings = SETTINGS) -> tuple[str, list[str]]:
    """The flow of a chain, and its notes."""
    request = build.Request(settings, (64, 96), device, stylizer=Halving())
    return build.build(request).resolved["flow"], request.notes


def interrupt(source: Path, output: Path) -> None:
    def stop(done: int, total: int | None) -> None:
        if done > 6:
            raise Stop

    with pytest.raises(Stop):
        stylize(source, output, replace(SETTINGS, resume=True), stop)


def test_the_first_use_downloads_raft_and_announces_it(cuda, publisher, caplog) -> None:
    with caplog.at_level("INFO"):
        assert resolve(cuda.device) == resolve(cuda.device) == ("raft-large", [])
    assert publisher.downloads == 1
    assert "downloading raft-large" in caplog.text and RAFT_LARGE.licence in caplog.text


@pytest.mark.parametrize(
    ("options", "flow"),
    [({"flow": "dis"}, "dis"), ({"consistency": 0.0}, "none"), ({"twos": True}, "dis")],
)
def test_nothing_is_downloaded_unless_raft_would_run(cuda, publisher, options: dict, flow: str) -> None:
    assert resolve(cuda.device, replace(SETTINGS, **options)) == (flow, [])
    assert resolve("cpu") == ("dis", [])
    assert publisher.downloads == 0


def test_published_weights_in_the_cache_spare_the_download(cuda, publisher) -> None:
    RAFT_SMALL.path.parent.mkdir(parents=True)
    torch.save(optical_flow.raft_small(weights=None).state_dict(), RAFT_SMALL.path)
    assert resolve(cuda.device) == ("raft-small", [])
    assert publisher.downloads == 0


@pytest.mark.parametrize(("content", "reason"), [(None, "503"), (b"a login page", "damaged")])
def test_a_failed_download_gives_dis_and_a_note(cuda, publisher, weights, content, reason: str) -> None:
    publisher.content = content
    flow, (note,) = resolve(cuda.device)
    assert flow == "dis" and note.startswith(FALLBACK) and reason in note
    assert note.endswith("see `scenivid weights list`") and "://" not in note
    assert not RAFT_LARGE.is_cached
    with pytest.raises(CheckpointError, match=reason):  # an explicit choice is never replaced
        resolve(cuda.device, replace(SETTINGS, flow="raft-large"))
    publisher.content = weights
    assert resolve(cuda.device) == ("raft-large", [])


def test_a_damaged_cache_is_replaced_or_gives_dis(cuda, publisher, weights) -> None:
    RAFT_LARGE.path.parent.mkdir(parents=True)
    RAFT_LARGE.path.write_bytes(weights[:1000])
    publisher.content = None
    assert resolve(cuda.device)[0] == "dis"
    publisher.content = weights
    assert resolve(cuda.device) == ("raft-large", [])


def test_without_torchvision_nothing_is_downloaded(cuda, publisher, monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "torchvision.models.optical_flow", None)
    flow, (note,) = resolve(cuda.device)
    assert flow == "dis" and 'pip install "scenivid[torch]"' in note and publisher.downloads == 0


def test_downloads_can_be_forbidden(cuda, publisher, monkeypatch, caplog) -> None:
    assert open_estimator("auto", cuda.device, download=False).name == "dis"
    assert FALLBACK in caplog.text
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    flow, (note,) = resolve(cuda.device)
    assert flow == "dis" and "HF_HUB_OFFLINE" in note and publisher.downloads == 0


@pytest.mark.slow
def test_a_run_that_began_with_dis_resumes_with_it(source, publisher, weights, tmp_path) -> None:
    publisher.content = None
    whole = stylize(source, tmp_path / "whole.mkv", SETTINGS)
    interrupt(source, tmp_path / "out.mkv")
    publisher.content = weights
    download.fetch_published(raft._PUBLISHED[RAFT_LARGE.name])
    resumed = stylize(source, tmp_path / "out.mkv", replace(SETTINGS, resume=True))
    assert resumed.settings["flow"] == "dis" and resumed.notes == whole.notes
    assert any(note.startswith(FALLBACK) for note in resumed.notes)
    assert np.array_equal(read_array(resumed.output)[0], read_array(whole.output)[0])


@pytest.mark.slow
def test_a_run_that_began_with_raft_waits_for_its_weights(source, publisher, weights, tmp_path) -> None:
    output, resuming = tmp_path / "out.mkv", replace(SETTINGS, resume=True)
    interrupt(source, output)
    raft._window.cache_clear()  # as in a new process
    RAFT_LARGE.path.unlink()
    publisher.content = None
    with pytest.raises(CheckpointError, match="raft-large could not be downloaded"):
        stylize(source, output, resuming)
    publisher.content = weights
    progress: list[int] = []
    resumed = stylize(source, output, resuming, lambda done, _: progress.append(done))
    assert resumed.settings["flow"] == "raft-large" and progress[0] > 5


@pytest.mark.slow
def test_the_workers_of_a_video_keep_the_flow_of_its_scan(source, publisher, weights, tmp_path) -> None:
    def recover(done: int, total: int | None) -> None:
        publisher.content = weights

    publisher.content = None
    report = stylize_in_parts(source, tmp_path / "out.mkv", SETTINGS, InlinePool(), recover)
    assert (report.settings["parts"], report.settings["flow"], publisher.downloads) == (2, "dis", 1)
    assert sum(note.startswith(FALLBACK) for note in report.notes) == 1


@pytest.mark.slow
def test_the_jobs_of_a_batch_keep_the_flow_of_the_first(source, publisher, weights, tmp_path) -> None:
    make_video(source.with_name("b.mp4"), shots=1)
    publisher.content = None
    results = run_jobs(find_jobs(source.parent, tmp_path / "out", replace(SETTINGS, codec="h264")))
    first = next(results)
    publisher.content = weights
    (second,) = results
    assert (first.status, second.status, publisher.downloads) == ("done", "done", 1)
    assert FALLBACK in first.message and "DIS on the CPU, as it did in the first job" in second.message


def test_a_job_that_loses_the_race_follows_the_winner(cuda, tmp_path, monkeypatch) -> None:
    share_choice(tmp_path, "flow", "dis")
    monkeypatch.setattr(loading, "read_choice", lambda *_: None)  # the other job wrote it a moment later
    assert resolve(cuda.device, replace(SETTINGS, agreed=tmp_path))[0] == "dis"


def test_a_job_without_the_raft_of_its_batch_fails(cuda, publisher, tmp_path) -> None:
    share_choice(tmp_path, "flow", "raft-large")
    publisher.content = None
    with pytest.raises(CheckpointError, match=r"the other jobs of this batch use raft-large.*put it at"):
        resolve(cuda.device, replace(SETTINGS, agreed=tmp_path))
