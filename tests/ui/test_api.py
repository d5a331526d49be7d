"""The HTTP API, without a browser."""

from __future__ import annotations

import io
import json
import threading
import tracemalloc
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import fields
from pathlib import Path
from types import SimpleNamespace

import anyio
import pytest
from fake_children import FakeChildren, wait_until
from fastapi.testclient import TestClient
from PIL import Image
from small_runs import make_clip
from starlette.types import Message

from scenivid.ui.api import uploads
from scenivid.ui.choices import Choices
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.service import UiService
from scenivid.ui.sources import SourceFile, Sources
from scenivid.ui.stills import Still


@pytest.fixture
def client(service: UiService) -> Iterator[TestClient]:
    """A program that uses the API."""
    with _client(service) as client:
        yield client


def _client(service: UiService, multi_user: bool = False) -> TestClient:
    app = build_app(service, ServerSettings(multi_user=multi_user, no_key=True))
    return TestClient(app, base_url="http://127.0.0.1:7860", raise_server_exceptions=False)


@pytest.fixture
def upload(client: TestClient, clip: Path) -> str:
    """A clip that was brought."""
    answer = client.put("/api/uploads/in.mkv", content=clip.read_bytes())
    assert answer.status_code == 201
    assert (answer.json()["width"], answer.json()["title"], answer.json()["still"]) == (96, "in.mkv", False)
    return str(answer.json()["name"])


def test_submit_status_result(client: TestClient, upload: str) -> None:
    sent = client.post("/api/jobs", json={"source": upload, "style": "cel", "ink": 0.5})
    assert sent.status_code == 201
    job = f"/api/jobs/{sent.json()['id']}"
    wait_until(lambda: client.get(job).json()["state"] == "done")
    status = client.get(job).json()
    released = "id number source title settings state progress created error command result"
    assert set(released.split()) <= status.keys()
    assert status["command"] == (
        "scenivid stylize in.mkv in-cel.mp4 --style cel --strength 1 --ink 0.5 --consistency 0.7"
        " --inference-size auto"
    )
    assert [found["id"] for found in client.get("/api/jobs").json()] == [status["id"]]
    result = client.get(status["result"])
    assert result.content.startswith(b"made of ")
    assert result.headers["content-disposition"] == 'attachment; filename="in-cel.mp4"'
    assert client.get(status["result"], headers={"Range": "bytes=0-3"}).content == b"made"
    assert client.delete(job).status_code == 204
    assert client.get(job).status_code == 404


def test_cancel_and_resume(client: TestClient, upload: str, children: FakeChildren) -> None:
    children.go.clear()
    job = f"/api/jobs/{client.post('/api/jobs', json={'source': upload}).json()['id']}"
    children.wait_for(1)
    wait_until(lambda: client.get(job).json()["progress"] is not None)
    assert client.get(f"{job}/result").status_code == 422
    assert client.delete(job).status_code == 422
    assert client.post(f"{job}/cancel").status_code == 200
    wait_until(lambda: client.get(job).json()["state"] == "stopped")
    children.go.set()
    assert client.post(f"{job}/resume").json()["state"] in ("queued", "running", "done")
    wait_until(lambda: client.get(job).json()["state"] == "done")


@pytest.mark.parametrize(
    ("values", "says"),
    [
        ({}, "source: Field required"), ({"source": 3}, "source: Input should be a valid string"),
        ({"source": "upload:x"}, "upload the file first"),
        ({"source": "/etc/passwd"}, "no such file in"), ({"source": "in.mkv", "strength": 2}, "strength"),
        ({"source": "in.mkv", "style": "/x.onnx"}, "no style"), ({"source": "in.mkv", "typo": 1}, "typo"),
        ([1], "object"), ({"source": "x" * 2**19}, "too large"),
    ],
    ids=lambda value: str(value)[:30],
)  # fmt: skip
def test_a_wrong_request_is_answered_in_one_line(client: TestClient, values: object, says: str) -> None:
    answer = client.post("/api/jobs", json=values)
    assert answer.status_code in (404, 422)
    assert says in answer.json()["error"] and "\n" not in answer.json()["error"]


@pytest.mark.parametrize(
    ("route", "values", "field"),
    [
        ("stills", {"at": True}, "at"),
        ("stills", {"before": "perhaps"}, "before"),
        ("previews", {"at": -1}, "at"),
        ("sheets", {"count": 1.5}, "count"),
        ("keyframes", {"likely": [1, None]}, "likely.1"),
        ("estimate", {"sources": "in.mkv"}, "sources"),
    ],
)
def test_a_wrong_field_is_named_even_without_a_content_type(client, route, values, field):
    answer = client.post(f"/api/{route}", content=json.dumps({"source": "in.mkv"} | values))
    assert answer.status_code == 422 and answer.json()["error"].startswith(f"{field}: Input should be")


def test_a_body_that_is_not_json_is_reported(client: TestClient) -> None:
    assert "not valid JSON" in client.post("/api/jobs", content=b"{").json()["error"]


def test_a_text_file_named_mp4_is_refused_and_not_kept(client: TestClient, service: UiService) -> None:
    answer = client.put("/api/uploads/notes.mp4", content=b"This is a text file.")
    assert answer.status_code == 422
    assert answer.json()["error"].startswith("notes.mp4: not a video file")
    assert not list(service.storage.uploads("me").iterdir())


@pytest.mark.parametrize("name", ["..%2F..%2F..%2Fevil.mkv", "%2Fetc%2Fevil.mkv", "a%2F..%2Fevil.mkv"])
def test_no_upload_leaves_its_folder(client: TestClient, service: UiService, clip: Path, name: str) -> None:
    answer = client.put(f"/api/uploads/{name}", content=clip.read_bytes())
    assert answer.status_code == 201 and answer.json()["title"] == "evil.mkv"
    files = list(service.storage.home.parent.rglob("*evil*"))
    assert [path.parent.parent for path in files] == [service.storage.uploads("me")]


@pytest.mark.parametrize(
    "address",
    ["/api/jobs/..%2F..%2Fx/result", "/api/jobs/0/views/..%2F..%2Fjob.json",
     "/api/previews/..%2F/source", "/api/sources?source=%2Fetc%2Fpasswd", "/api/sources?source=..%2F..%2Fx"],
)  # fmt: skip
def test_no_address_reaches_other_files(client: TestClient, address: str) -> None:
    assert client.get(address).status_code == 404


@pytest.mark.parametrize(
    ("method", "address", "status"),
    [("GET", "/api/nothing", 404), ("GET", "/api/jobs/..%2F..%2Fx", 404), ("DELETE", "/api/styles", 404),
     ("GET", "/api/sources", 422), ("POST", "/api/jobs", 422)],
)  # fmt: skip
def test_whatever_goes_wrong_is_one_line(client: TestClient, method: str, address: str, status: int) -> None:
    answer = client.request(method, address)
    assert answer.status_code == status
    assert list(answer.json()) == ["error"] and "\n" not in answer.json()["error"]


def test_an_upload_is_streamed_to_disk(service: UiService) -> None:
    size, block = 96 * 2**20, b"\0" * 2**16
    written: list[int] = []
    answered: list[int] = []

    def finished(user: str, name: str, part: Path) -> SourceFile:
        written.append(part.stat().st_size)
        return Sources.finish_upload(service.sources, user, name, part)

    object.__setattr__(service.sources, "finish_upload", finished)
    app = build_app(service, ServerSettings(no_key=True))
    left = size

    async def receive() -> Message:
        nonlocal left
        left -= len(block)
        return {"type": "http.request", "body": block, "more_body": left > 0}

    async def send(message: Message) -> None:
        if message["type"] == "http.response.start":
            answered.append(message["status"])

    scope = {"type": "http", "method": "PUT", "path": "/api/uploads/big.mp4", "query_string": b"",
             "headers": [(b"host", b"localhost")]}  # fmt: skip
    tracemalloc.start()
    anyio.run(app, scope, receive, send)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (answered, written) == ([422], [size])
    assert peak < size / 10


def test_an_upload_that_exceeds_the_disk_space_is_refused_before_it_begins(client: TestClient) -> None:
    answer = client.put("/api/uploads/big.mp4", content=b"", headers={"Content-Length": str(10**16)})
    assert answer.status_code == 507 and "not enough disk space" in answer.json()["error"]


def test_users_see_their_own_files_only(service: UiService, clip: Path) -> None:
    one = {"Authorization": "Bearer the-first-ones-secret"}
    other = {"Authorization": "Bearer the-other-ones-secret"}
    with _client(service, multi_user=True) as client:
        assert client.get("/api/jobs").status_code == 401
        assert client.get("/api/jobs", headers={"Authorization": "Bearer short"}).status_code == 401
        source = client.put("/api/uploads/in.mkv", content=clip.read_bytes(), headers=one).json()["name"]
        job = client.post("/api/jobs", json={"source": source}, headers=one).json()["id"]
        wait_until(lambda: client.get(f"/api/jobs/{job}", headers=one).json()["state"] == "done")
        assert client.get("/api/jobs", headers=other).json() == []
        for address in (f"/api/jobs/{job}", f"/api/jobs/{job}/result", f"/api/sources?source={source}"):
            assert client.get(address, headers=one).status_code == 200
            assert client.get(address, headers=other).status_code == 404
        assert client.post("/api/jobs", json={"source": source}, headers=other).status_code == 404
        assert client.post(f"/api/jobs/{job}/cancel", headers=other).status_code == 404
        assert client.delete(f"/api/jobs/{job}", headers=other).status_code == 404


@pytest.mark.parametrize(
    ("headers", "status"),
    [
        ({}, 200), ({"Origin": "http://127.0.0.1:7860"}, 200), ({"Origin": "http://evil.example"}, 403),
        ({"Origin": "null"}, 403), ({"Sec-Fetch-Site": "cross-site"}, 403), ({"Host": "evil.example"}, 403),
        ({"Host": "localhost:7860", "Origin": "http://localhost:7860"}, 200),
    ],
    ids=str,
)  # fmt: skip
def test_another_page_cant_use_the_server(
    client: TestClient, upload: str, headers: dict[str, str], status: int
) -> None:
    body = {"source": upload, "at": 0, "style": "none"}
    assert client.post("/api/stills", json=body, headers=headers).status_code == status


def test_head_answers_where_get_does(client: TestClient, upload: str) -> None:
    job = client.post("/api/jobs", json={"source": upload, "style": "none"}).json()
    address = f"/api/jobs/{job['id']}"
    wait_until(lambda: client.get(address).json()["state"] == "done")
    addresses = ["/api/styles", "/api/jobs", f"/api/sources?source={upload}", f"{address}/result"]
    for address in [*addresses, "/api/nothing", "/api/openapi.json"]:
        whole, head = client.get(address), client.head(address)
        assert (head.status_code, head.content) == (whole.status_code, b"")
        assert head.headers["content-length"] == str(len(whole.content))
    assert client.head("/api/uploads/x").status_code == client.get("/api/uploads/x").status_code


def test_pending_stills_do_not_block_an_upload(
    service: UiService, clip: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    make_clip(service.sources.folders[0] / "in.mkv")
    go_on = threading.Event()
    still = Still(b"", b"")
    monkeypatch.setattr(service.stills, "still", lambda *_, **__: go_on.wait(60) and still)
    with _client(service) as client, ThreadPoolExecutor(101) as people:  # more than the server has threads
        waiting = [
            people.submit(client.post, "/api/stills", json={"source": "in.mkv", "thumbnail": number % 2 == 0})
            for number in range(100)
        ]
        upload = people.submit(client.put, "/api/uploads/in.mkv", content=clip.read_bytes())
        try:
            assert upload.result(60).status_code == 201
        finally:
            go_on.set()
        assert {asked.result().status_code for asked in waiting} == {200}


def test_a_still_is_the_frame_at_that_second(client: TestClient, service: UiService) -> None:
    make_clip(service.sources.folders[0] / "in.mkv")
    body = {"source": "in.mkv", "at": 0.3, "style": "none"}
    before = client.post("/api/stills", json=body | {"before": True})
    after = client.post("/api/stills", json=body)
    first = client.post("/api/stills", json=body | {"at": 0})
    beyond = client.post("/api/stills", json=body | {"at": 99})
    assert {answer.status_code for answer in (before, after, first, beyond)} == {200}
    assert Image.open(io.BytesIO(before.content)).size == (96, 64)
    assert before.content == after.content != first.content
    assert beyond.headers["content-type"] == "image/jpeg"
    thumbnail = client.post("/api/stills", json=body | {"style": "aozora", "thumbnail": True})
    assert thumbnail.status_code == 200 and thumbnail.content != before.content


def test_a_job_of_an_image_produces_an_image(client: TestClient, service: UiService) -> None:
    Image.new("RGB", (64, 48), "teal").save(service.sources.folders[0] / "a.png")
    assert client.get("/api/sources?source=a.png").json()["still"] is True
    job = client.post("/api/jobs", json={"source": "a.png"}).json()
    assert job["result_name"] == "a-anime.png"
    assert client.post("/api/previews", json={"source": "a.png"}).status_code == 422
    wait_until(lambda: client.get(f"/api/jobs/{job['id']}").json()["state"] == "done")
    assert client.post(f"/api/jobs/{job['id']}/flicker").status_code == 422


def test_a_new_video_preview_stops_the_previous_one(
    client: TestClient, upload: str, children: FakeChildren
) -> None:
    children.go.clear()
    first = client.post("/api/previews", json={"source": upload, "at": 0}).json()
    children.wait_for(1)
    again = client.post("/api/previews", json={"source": upload, "at": 0}).json()
    other = client.post("/api/previews", json={"source": upload, "at": 0.2}).json()
    assert first["id"] == again["id"] != other["id"]
    wait_until(lambda: client.get(f"/api/previews/{first['id']}").json()["state"] == "stopped")
    assert client.get(f"/api/previews/{first['id']}/with").status_code == 404
    children.go.set()
    wait_until(lambda: client.get(f"/api/previews/{other['id']}").json()["state"] == "done")


def test_an_upload_resumes_where_the_connection_was_lost(
    client: TestClient, service: UiService, clip: Path
) -> None:
    data = clip.read_bytes()
    begun = client.post("/api/uploads", json={"name": "in.2024.mkv", "size": len(data)})
    assert (begun.status_code, begun.json()["received"]) == (201, 0)
    at = f"/api/uploads/{begun.json()['name'].removeprefix('upload:')}"
    assert client.patch(f"{at}?at=0", content=data[:1000]).json()["received"] == 1000
    service.storage.delete_expired(set())  # a server that starts again leaves it
    wrong = client.patch(f"{at}?at=0", content=data)
    assert (wrong.status_code, wrong.json()["received"]) == (409, 1000)
    assert client.get(at).json()["received"] == 1000
    done = client.patch(f"{at}?at=1000", content=data[1000:])
    assert (done.status_code, done.json()["title"], done.json()["width"]) == (201, "in.2024.mkv", 96)
    assert client.get(at).json() == done.json()  # whoever didn't hear the answer asks again
    assert service.sources.find("me", done.json()["name"]).path.read_bytes() == data
    assert client.delete(at).status_code == 204
    assert client.get(at).status_code == 404


@pytest.mark.parametrize(
    ("values", "status", "says"),
    [
        ({"name": "big.mp4", "size": 10**16}, 507, "not enough disk space"),
        ({"name": "a.mp4", "size": 0}, 422, "empty"),
        ({"name": "a.mp4", "size": "9"}, 422, "size"), ({"size": 9}, 422, "name: Field required"),
    ],
)  # fmt: skip
def test_an_oversized_or_empty_upload_is_refused_before_its_first_byte(
    client: TestClient, service: UiService, values: dict[str, object], status: int, says: str
) -> None:
    answer = client.post("/api/uploads", json=values)
    assert answer.status_code == status and says in answer.json()["error"]
    assert not list(service.storage.uploads("me").iterdir())


def test_unfinished_uploads_reserve_their_disk_space(
    client: TestClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        uploads.shutil, "disk_usage", lambda _: SimpleNamespace(free=uploads.RESERVED_BYTES + 1000)
    )
    assert client.post("/api/uploads", json={"name": "a.mp4", "size": 600}).status_code == 201
    assert client.post("/api/uploads", json={"name": "b.mp4", "size": 600}).status_code == 507
    assert client.post("/api/uploads", json={"name": "b.mp4", "size": 400}).status_code == 201


def test_more_than_was_announced_is_refused(client: TestClient) -> None:
    begun = client.post("/api/uploads", json={"name": "a.mp4", "size": 4}).json()["name"]
    answer = client.patch(f"/api/uploads/{begun.removeprefix('upload:')}?at=0", content=b"12345")
    assert answer.status_code == 422 and "announced" in answer.json()["error"]


def test_openapi_describes_every_body_and_every_option(client: TestClient) -> None:
    paths = client.get("/api/openapi.json").json()["paths"]
    jobs = paths["/api/jobs"]["post"]["requestBody"]["content"]["application/json"]["schema"]
    assert set(jobs["properties"]) == {"source", "end", *(field.name for field in fields(Choices))}
    bare = [path for path, how in paths.items() if "post" in how and "requestBody" not in how["post"]]
    assert all(path.endswith(("cancel", "resume", "restore", "flicker", "views", "faces")) for path in bare)
