"""Access control: users, secret URLs, host names and response headers."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import patch

import pytest
from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import PlainTextResponse
from starlette.routing import Route
from starlette.testclient import TestClient
from systems import windows_lacks

from scenivid.cli import browser
from scenivid.errors import ConfigError
from scenivid.ui.access import COOKIE, SINGLE_USER, AccessControl, address_key, user_of
from scenivid.ui.server import ServerSettings, build_app


async def _who(request: Request) -> PlainTextResponse:
    return PlainTextResponse(request.state.user)


def _client(
    host: str = "127.0.0.1", multi_user: bool = False, base: str = "http://127.0.0.1:1"
) -> TestClient:
    return TestClient(AccessControl(Starlette(routes=[Route("/", _who)]), host, multi_user), base_url=base)


def test_without_multi_user_everybody_is_one_user() -> None:
    answer = _client().get("/", headers={"Authorization": "Bearer somebody-elses-secret"})
    assert answer.text == SINGLE_USER and "set-cookie" not in answer.headers


def test_each_browser_is_a_user_and_stays_the_same_one() -> None:
    one, other = _client(multi_user=True), _client(multi_user=True)
    first = one.get("/")
    assert "HttpOnly" in first.headers["set-cookie"] and "SameSite=Lax" in first.headers["set-cookie"]
    assert one.get("/").text == first.text != other.get("/").text
    assert first.text == user_of(one.cookies[COOKIE])  # of the secret, a digest is all that is kept
    assert one.cookies[COOKIE] not in first.text


def test_an_api_client_is_identified_by_its_secret() -> None:
    mine = {"Authorization": "Bearer a-secret-of-my-own"}
    assert _client(multi_user=True).get("/", headers=mine).text == user_of("a-secret-of-my-own")


@pytest.mark.parametrize("cookie", ["scenivid=../../x", "scenivid=", "a;b=;=", "scenivid=" + "x" * 4000])
def test_no_cookie_becomes_a_path(cookie: str) -> None:
    user = _client(multi_user=True).get("/", headers={"Cookie": cookie}).text
    assert len(user) == 32 and set(user) <= set("0123456789abcdef")


def test_an_exposed_server_without_a_key_accepts_any_host_name() -> None:
    assert _client("0.0.0.0", base="http://service.lan:7860").get("/").status_code == 200
    assert _client("127.0.0.1", base="http://service.lan:7860").get("/").status_code == 403
    assert _client("127.0.0.1", base="http://[::1]:7860").get("/").status_code == 200


def test_the_content_security_policy_allows_only_our_own_origin() -> None:
    headers = _client().get("/").headers
    assert "default-src 'self'" in headers["content-security-policy"]
    assert headers["x-content-type-options"] == "nosniff"


KEY = "the-key-of-the-address"


def _open_client(
    multi_user: bool = False,
    known: tuple[str, ...] = (),
    names: tuple[str, ...] = (),
    base: str = "http://10.0.0.9:1",
) -> TestClient:
    routes = [Route("/", _who), Route("/api/jobs", _who)]
    gate = AccessControl(
        Starlette(routes=routes), "0.0.0.0", multi_user, KEY, names, lambda user: user in known
    )
    return TestClient(gate, base_url=base)


def test_an_exposed_server_requires_the_secret_url() -> None:
    client = _open_client()
    assert client.get("/").status_code == client.get("/api/jobs").status_code == 401
    assert client.get("/another-key-of-an-address/api/jobs").status_code == 401
    assert client.get(f"/{KEY}/api/jobs").text == SINGLE_USER
    assert client.get("/api/jobs", headers={"Authorization": f"Bearer {KEY}"}).text == SINGLE_USER
    entered = client.get(f"/{KEY}/", follow_redirects=False)
    assert (entered.status_code, entered.headers["location"]) == (303, "/")
    assert "HttpOnly" in entered.headers["set-cookie"]
    assert client.get("/").text == SINGLE_USER  # by the cookie


@pytest.mark.parametrize(
    ("base", "names", "status"),
    [("http://evil.example", (), 403), ("http://paint.example", ("paint.example",), 200),
     ("http://localhost:1", (), 200), ("http://[fe80::1]:1", (), 200)],
)  # fmt: skip
def test_it_answers_to_its_own_names_only(base: str, names: tuple[str, ...], status: int) -> None:
    client = _open_client(base=base, names=names)
    assert client.get(f"/{KEY}/api/jobs").status_code == status


def test_a_personal_link_brings_somebody_back_after_the_cookies_are_gone() -> None:
    secret = "a-secret-of-somebody"
    client = _open_client(True, (user_of(secret),))
    assert client.get("/me/a-secret-of-nobody/").status_code == 404
    assert client.get(f"/me/{secret}").text == user_of(secret)
    assert _open_client(True, (user_of(secret),)).get(
        "/api/jobs", headers={"Authorization": f"Bearer {secret}"}
    ).text == user_of(secret)  # as programs of an earlier release ask


def test_another_page_cant_choose_whose_files_are_seen() -> None:
    secret = "a-secret-of-somebody"
    client = _open_client(True, (user_of(secret),))
    asked = client.get(f"/me/{secret}", headers={"Sec-Fetch-Site": "cross-site"})
    assert "<button>" in asked.text and "set-cookie" not in asked.headers
    foreign = client.post(f"/me/{secret}", headers={"Origin": "http://evil.example"})
    assert foreign.status_code == 403
    assert client.post(f"/me/{secret}", headers={"Origin": "http://10.0.0.9:1"}).text == user_of(secret)


def test_the_address_stays_the_same_from_start_to_start(tmp_path: Path) -> None:
    key = address_key(tmp_path)
    assert len(key) >= 16 and address_key(tmp_path) == key != address_key(tmp_path.parent)


@pytest.mark.parametrize(("no_key", "status"), [(False, 401), (True, 200)])
def test_a_local_server_requires_the_key_unless_it_is_turned_off(service, no_key, status):
    client = TestClient(build_app(service, ServerSettings(no_key=no_key)), base_url="http://127.0.0.1:1")
    assert {client.get(path).status_code for path in ("/", "/api/jobs", "/scenivid/main.js")} == {status}


@pytest.mark.parametrize("options", [{"host": "0.0.0.0"}, {"host": "10.0.0.9"}, {"names": ("a.example",)}])
def test_an_exposed_server_cant_turn_off_its_key(options):
    with pytest.raises(ConfigError, match="--no-key"):
        ServerSettings(no_key=True, **options)


def test_a_page_below_the_secret_url_can_make_its_own_requests():
    client = _open_client()
    client.get(f"/{KEY}/api/jobs")
    assert client.get("/api/jobs").text == SINGLE_USER


def test_only_this_servers_cookie_counts():
    gate = AccessControl(Starlette(routes=[Route("/", _who)]), "127.0.0.1", key=KEY, suffix="abcd")
    client = TestClient(gate, base_url="http://127.0.0.1:1")
    assert client.get("/", headers={"Cookie": f"scenivid-key={KEY}"}).status_code == 401
    assert client.get("/", headers={"Cookie": f"scenivid-key-abcd={KEY}"}).status_code == 200


@windows_lacks("POSIX permissions")
def test_the_browser_gets_the_key_from_a_private_file_that_is_soon_removed(tmp_path, monkeypatch):
    launched = []
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(browser.click, "launch", launched.append)
    with patch.object(browser.threading, "Timer") as timer:
        browser.open_browser(f"http://127.0.0.1:1/{KEY}/")
    (page,) = tmp_path.glob("*.html")
    assert launched == [page.as_uri()] and KEY not in launched[0]
    assert page.stat().st_mode & 0o777 == 0o600 and f"url=http://127.0.0.1:1/{KEY}/" in page.read_text()
    _, remove, arguments = timer.call_args.args
    remove(*arguments)
    assert not page.exists()
