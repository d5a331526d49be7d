"""Downloads are complete, verified and made only once, despite server errors, crashes and other processes."""

from __future__ import annotations

import hashlib
import threading
from collections.abc import Iterator, Mapping
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
import torch

from scenivid.errors import CheckpointError
from scenivid.machine import locks
from scenivid.weights import download
from scenivid.weights.connection import mirror_url
from scenivid.weights.download import PublishedWeights, fetch_published, load_published, retrieve

CONTENT = bytes(range(256)) * 400
SHA256 = hashlib.sha256(CONTENT).hexdigest()


class Server(ThreadingHTTPServer):
    """On the loopback interface; counts what it is asked for."""

    daemon_threads = True
    answer = CONTENT
    announced: int | None = None
    asked = 0
    refusals: Mapping[str, int] = {}
    """Status by file name."""


class _Handler(BaseHTTPRequestHandler):
    def do_HEAD(self) -> None:
        self.send_response(200)
        self.end_headers()

    def do_GET(self) -> None:
        server = self.server
        assert isinstance(server, Server)
        server.asked += 1
        if refusal := server.refusals.get(self.path.rpartition("/")[2]):
            self.send_error(refusal)
            return
        self.send_response(200)
        length = len(server.answer) if server.announced is None else server.announced
        self.send_header("Content-Length", str(length))
        self.end_headers()
        self.wfile.write(server.answer)

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def server() -> Iterator[Server]:
    with Server(("127.0.0.1", 0), _Handler) as created:
        thread = threading.Thread(target=created.serve_forever, kwargs={"poll_interval": 0.01})
        thread.start()
        yield created
        created.shutdown()
        thread.join()


@pytest.fixture
def weights(server: Server, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> PublishedWeights:
    """A published file on that server, and an empty cache."""
    monkeypatch.setattr(torch.hub, "_hub_dir", str(tmp_path))
    download.start_probe.cache_clear()
    return PublishedWeights("toy", f"http://127.0.0.1:{server.server_address[1]}/toy.bin", "toy.bin", SHA256)


def _read(path: Path) -> bytes:
    data = path.read_bytes()
    if data != CONTENT:
        raise CheckpointError(f"{path} is damaged")
    return data


def test_a_file_is_fetched_once_and_leaves_no_temporary_files(
    weights: PublishedWeights, server: Server
) -> None:
    for _ in range(2):
        assert fetch_published(weights).read_bytes() == CONTENT
    assert server.asked == 1
    assert [path.name for path in weights.path.parent.iterdir()] == ["toy.bin"]


@pytest.mark.parametrize(
    ("answer", "announced", "says"),
    [
        (CONTENT[:-1] + b"!", None, "damaged"),
        (CONTENT[:500], len(CONTENT), "of 102400 bytes|IncompleteRead"),
        (b"", None, "0 of"),
        (CONTENT, -5, "could not be downloaded|damaged|bytes"),
    ],
    ids=["another file", "cut short", "empty", "a length that is none"],
)
def test_a_wrong_download_is_never_cached(
    weights: PublishedWeights, server: Server, answer: bytes, announced: int | None, says: str
) -> None:
    server.answer, server.announced = answer, announced
    if announced == -5:
        server.answer = b"x"
    with pytest.raises(CheckpointError, match=says):
        fetch_published(weights)
    assert list(weights.path.parent.iterdir()) == []
    server.answer, server.announced = CONTENT, None
    assert fetch_published(weights).read_bytes() == CONTENT


def test_a_large_download_shows_its_progress(weights, monkeypatch, caplog):
    monkeypatch.setattr(download, "_MIN_SHOWN_BYTES", 100)
    monkeypatch.setattr(download, "_CHUNK_BYTES", 4096)
    with caplog.at_level("INFO", "scenivid"):
        fetch_published(weights)
    assert [message.count("#") for message in caplog.messages] == [0, 4, 8, 12, 16, 20]


def test_a_download_has_the_permissions_of_any_new_file(weights, tmp_path):
    (tmp_path / "other").touch()
    assert fetch_published(weights).stat().st_mode == (tmp_path / "other").stat().st_mode


def test_more_than_the_largest_size_is_given_up(weights: PublishedWeights, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match="more than 1000 bytes"):
        retrieve(weights.url, tmp_path / "x", max_bytes=1000)
    assert not list(tmp_path.glob("*x*"))


def test_a_damaged_file_in_the_cache_is_fetched_again(weights: PublishedWeights, server: Server) -> None:
    weights.path.parent.mkdir()
    weights.path.write_bytes(CONTENT[:100])
    assert load_published(weights, _read) == (weights.path, CONTENT)
    assert weights.path.read_bytes() == CONTENT and server.asked == 1


def test_a_file_as_published_that_can_not_be_loaded_is_not_fetched_again(
    weights: PublishedWeights, server: Server
) -> None:
    def refuse(path: Path) -> None:
        raise CheckpointError("another network")

    with pytest.raises(CheckpointError, match="another network"):
        load_published(weights, refuse)
    assert server.asked == 1


def test_the_users_own_file_and_the_cache_offline_are_left_alone(
    weights: PublishedWeights, server: Server
) -> None:
    weights.path.parent.mkdir()
    weights.path.write_bytes(b"damaged")
    own = weights.path.with_name("own.bin")
    own.write_bytes(b"damaged")
    for words in ({"weights": own}, {"download": False}):
        with pytest.raises(CheckpointError, match="damaged"):
            load_published(weights, _read, **words)  # type: ignore[arg-type]
    assert weights.path.read_bytes() == own.read_bytes() == b"damaged" and server.asked == 0


def test_a_folder_is_fetched_file_by_file_and_only_what_is_missing(
    weights: PublishedWeights, server: Server
) -> None:
    url = weights.url.replace("toy.bin", "repo")
    folder = PublishedWeights("folder", url, "folder", parts=("config.json", "a.safetensors|a.bin"))
    folder.path.mkdir(parents=True)
    (folder.path / "config.json").write_bytes(b"by hand")
    assert not folder.is_cached and fetch_published(folder) == folder.path and folder.is_cached
    assert (folder.path / "a.safetensors").read_bytes() == CONTENT and server.asked == 1
    assert (folder.path / "config.json").read_bytes() == b"by hand"
    assert fetch_published(folder) == folder.path and server.asked == 1


def test_another_file_is_taken_only_where_the_publisher_lacks_the_first(
    weights: PublishedWeights, server: Server
) -> None:
    url = weights.url.replace("toy.bin", "repo")
    folder = PublishedWeights("folder", url, "folder", parts=("a.safetensors|a.bin",))
    server.refusals = {"a.safetensors": 503}
    with pytest.raises(CheckpointError, match="503"):
        fetch_published(folder)
    assert not folder.is_cached and server.asked == 1
    server.refusals = {"a.safetensors": 404}
    assert [path.name for path in fetch_published(folder).iterdir()] == ["a.bin"]


def test_all_missing_files_are_reported_together(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(download, "reachable", lambda host: False)
    expected = [PublishedWeights(name, f"https://nowhere/{name}", name) for name in ("one", "two")]
    with pytest.raises(CheckpointError, match=r"one.*put it at.*two.*put it at"):
        download.fetch_all(expected)


def test_concurrent_requests_download_a_file_once(weights: PublishedWeights, server: Server) -> None:
    """flock is between open files, so threads stand for processes here."""
    found: list[bytes] = []
    threads = [
        threading.Thread(target=lambda: found.append(fetch_published(weights).read_bytes())) for _ in range(6)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert found == [CONTENT] * 6 and server.asked == 1
    assert [path.name for path in weights.path.parent.iterdir()] == ["toy.bin"]


def test_a_lock_is_exclusive_and_released_when_its_holder_dies(tmp_path: Path) -> None:
    lock = tmp_path / "a.lock"
    with locks.hold(lock) as mine, locks.hold(lock) as theirs:
        assert mine and not theirs
    assert not lock.exists()
    lock.touch()  # left by a crash
    with locks.hold(lock) as mine:
        assert mine


def test_offline_mode_sends_no_requests(
    weights: PublishedWeights, server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    with pytest.raises(CheckpointError, match=r"HF_HUB_OFFLINE is set; download .* elsewhere"):
        fetch_published(weights)
    with pytest.raises(OSError, match="HF_HUB_OFFLINE"):
        retrieve(weights.url, weights.path)
    assert not weights.path.exists()


def test_a_mirror_replaces_only_hub_urls(monkeypatch: pytest.MonkeyPatch) -> None:
    hub, other = "https://huggingface.co/a/b/resolve/main/c.bin", "https://example.org/c.bin"
    monkeypatch.delenv("HF_ENDPOINT", raising=False)
    assert mirror_url(hub) == hub
    monkeypatch.setenv("HF_ENDPOINT", "https://mirror.example/hf/")
    assert mirror_url(hub) == "https://mirror.example/hf/a/b/resolve/main/c.bin"
    assert mirror_url(other) == other


@pytest.fixture
def alternative(weights: PublishedWeights) -> PublishedWeights:
    """A second source of `weights`."""
    return replace(weights, name="copy", url=weights.url.replace("toy.bin", "copy.bin"), file="copy.bin")


def test_the_alternative_is_downloaded_if_the_first_source_fails_and_is_then_enough(
    server: Server, weights: PublishedWeights, alternative: PublishedWeights
) -> None:
    weights, server.refusals = replace(weights, alternative=alternative), {"toy.bin": 403}
    assert fetch_published(weights) == alternative.path and server.asked == 2
    assert load_published(weights, _read, download=False) == (alternative.path, CONTENT)
    alternative.path.write_bytes(b"damaged")
    assert load_published(weights, _read) == (alternative.path, CONTENT) and server.asked == 3


def test_the_first_source_is_preferred_and_an_error_names_both(
    server: Server, weights: PublishedWeights, alternative: PublishedWeights
) -> None:
    weights, server.refusals = replace(weights, alternative=alternative), {"toy.bin": 403, "copy.bin": 404}
    with pytest.raises(CheckpointError, match=r"toy\.bin; alternatively, .*copy\.bin"):
        fetch_published(weights)
    server.refusals = {}
    assert fetch_published(weights) == weights.path and not alternative.is_cached
