"""A live stream: from a file, an address or a camera to a page, never falling behind."""

from __future__ import annotations

import json
import socket
import threading
import urllib.error
import urllib.request
from collections.abc import Generator, Iterator, Sequence
from fractions import Fraction
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import cv2
import numpy as np
import pytest
from small_runs import FRAMES, read
from torch import Tensor

from scenivid.cli import main
from scenivid.engine import StylizeSettings
from scenivid.engine.stream import FrameStylizer
from scenivid.errors import InputError, OutputError
from scenivid.live import sources
from scenivid.live.controls import LiveControls
from scenivid.live.loop import LiveSettings, Status, _Statistics, run_live
from scenivid.live.server import LiveServer
from scenivid.live.sources import LatestFrameReader, LiveFrame, ReceivedFrame, display_name, open_stream
from scenivid.styles.checkpoint import ModelCard

SETTINGS = StylizeSettings(style="none", device="cpu")
CEL = StylizeSettings(style="cel")
STATUS = Status(15.0, 20.0, 96, 64, 1, 0)


class Screen:
    """Keeps what is shown."""

    def __init__(self) -> None:
        self.shown: list[tuple[bytes, Status]] = []

    def show(self, jpeg: bytes, status: Status) -> None:
        self.shown.append((jpeg, status))


class Slow:
    """A style that takes its time."""

    card = ModelCard(name="slow", architecture="lite")
    multiple, radius, bytes_per_pixel, strength, paint_size, ink = 1, 0, 1.0, 1.0, None, None

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: None, tile: int | None
    ) -> tuple[Tensor, None]:
        threading.Event().wait(0.1)
        return image, None


def use_stylizer(monkeypatch: pytest.MonkeyPatch, stylizer: Slow) -> None:
    monkeypatch.setattr("scenivid.live.loop.FrameStylizer", partial(FrameStylizer, stylizer=stylizer))


def grey(level: int) -> np.ndarray[Any, Any]:
    return np.full((8, 8, 3), level, np.uint8)


def test_a_slow_consumer_gets_the_newest_frame_and_drops_are_counted() -> None:
    all_came = threading.Event()

    def stream() -> Generator[LiveFrame, None, None]:
        for level in range(5):
            yield LiveFrame(grey(level), None)
        all_came.set()

    with LatestFrameReader(stream) as newest:
        all_came.wait(10)
        frame = newest.take(10)
        assert frame is not None and frame.pixels[0, 0, 0] == 4 and newest.dropped == 4
        assert newest.take(10) is None


def test_frames_of_a_file_come_when_they_are_due() -> None:
    def stream() -> Generator[LiveFrame, None, None]:
        for number in range(4):
            yield LiveFrame(grey(number), Fraction(number, 20))

    with LatestFrameReader(stream) as newest:
        came = []
        while (frame := newest.take(10)) is not None:
            came.append(frame.at)
    gaps = np.diff(came)
    assert (gaps >= 0.049).all()


def test_stream_errors_and_stalls_reach_the_consumer() -> None:
    def broken() -> Generator[LiveFrame, None, None]:
        yield LiveFrame(grey(1), None)
        raise InputError("the cable is out")

    with LatestFrameReader(broken) as newest, pytest.raises(InputError, match="cable"):
        while newest.take(10) is not None:
            pass
    ends = threading.Event()

    def silent() -> Generator[LiveFrame, None, None]:
        ends.wait(10)
        yield LiveFrame(grey(1), None)

    with LatestFrameReader(silent) as newest:
        with pytest.raises(TimeoutError):
            newest.take(0.05)
        ends.set()


def test_a_file_is_shown_at_its_pace_and_ends(clip: Path) -> None:
    screen, reported = Screen(), []
    status = run_live(str(clip), LiveControls(SETTINGS), LiveSettings(), screen.show, reported.append)
    assert status.shown == len(screen.shown) and status.shown + status.dropped <= FRAMES
    assert status.size == "96x64"
    picture = cv2.imdecode(np.frombuffer(screen.shown[-1][0], np.uint8), cv2.IMREAD_COLOR)
    pixels, _ = read(clip)
    last = pixels[-1].permute(1, 2, 0).numpy()
    assert picture.shape == (64, 96, 3)
    assert np.abs(picture[..., ::-1].astype(int) - last).mean() < 12


def test_rate_and_delay_are_those_of_the_frames_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = SimpleNamespace(monotonic=iter([10.0, 10.1, 10.2]).__next__)
    monkeypatch.setitem(run_live.__globals__, "time", clock)
    tally, shot = _Statistics(), LiveFrame(np.zeros((64, 96, 3), np.uint8), None)
    for due in (9.5, 10.06, 10.17):
        status = tally.add(ReceivedFrame(shot.pixels, due), 96, 64, 2)
    assert status == Status(fps=10.0, delay_ms=40.0, width=96, height=64, shown=3, dropped=2)


def test_a_stream_that_ends_while_the_style_loads_shows_its_last_frame(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    one = (LiveFrame(np.zeros((64, 96, 3), np.uint8), None) for _ in range(1))
    monkeypatch.setattr(f"{run_live.__module__}.open_stream", lambda *_: one)
    assert run_live("0", LiveControls(SETTINGS), LiveSettings(), Screen().show).shown == 1


def test_a_slow_style_drops_frames_and_never_falls_behind(
    clip: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    screen = Screen()
    live = LiveSettings(side=64, loop=True, duration_s=2.0)
    use_stylizer(monkeypatch, Slow())
    status = run_live(str(clip), LiveControls(StylizeSettings(device="cpu", flow="none")), live, screen.show)
    assert status.dropped > status.shown  # 25 frames a second came, fewer than 10 went
    delays = [status.delay_ms for _, status in screen.shown]
    assert delays[-1] < 2 * 1000 / max(status.fps, 0.5) + 500, "one frame waits, one is worked on"


def test_a_small_frame_is_stylized_at_full_size(clip: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    class Seeing(Slow):
        card = ModelCard(name="seeing", architecture="redraw")

        def translate(self, image: Tensor, *rest: Any) -> tuple[Tensor, None]:
            sizes.add(tuple(image.shape[-2:]))
            return image, None

    sizes: set[tuple[int, ...]] = set()
    use_stylizer(monkeypatch, Seeing())
    controls = LiveControls(StylizeSettings(device="cpu", flow="none"))
    run_live(str(clip), controls, LiveSettings(), Screen().show)
    assert sizes == {(64, 96)}


def test_a_video_is_shown_with_frame_interpolation(clip: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    settings = StylizeSettings(device="cpu", interpolate="auto")
    use_stylizer(monkeypatch, Slow())
    status = run_live(str(clip), LiveControls(settings), LiveSettings(side=64), Screen().show)
    assert status.size == "96x64" and 0 < status.shown <= FRAMES


def test_a_size_is_kept_where_it_is_asked_for(clip: Path) -> None:
    screen = Screen()
    run_live(str(clip), LiveControls(SETTINGS), LiveSettings(side=32), screen.show)
    assert {status.size for _, status in screen.shown} == {"48x32"}


@pytest.fixture
def site(clip: Path) -> Iterator[str]:
    """The clip's folder on the web."""

    class Quiet(SimpleHTTPRequestHandler):
        def log_message(self, format: str, *args: object) -> None: ...

    server = ThreadingHTTPServer(("127.0.0.1", 0), partial(Quiet, directory=str(clip.parent)))
    thread = threading.Thread(target=server.serve_forever, args=(0.05,))
    thread.start()
    yield f"http://127.0.0.1:{server.server_address[1]}"
    server.shutdown()
    server.server_close()
    thread.join()


def test_an_address_gives_the_frames_of_the_file_behind_it(site: str, clip: Path) -> None:
    came = list(open_stream(f"{site}/in.mkv"))
    pixels, times = read(clip)
    assert [shot.due for shot in came] == [time - times[0] for time in times]
    assert all(
        (shot.pixels == frame.permute(1, 2, 0).numpy()).all()
        for shot, frame in zip(came, pixels, strict=True)
    )
    with pytest.raises(InputError, match="can't be opened"):
        list(open_stream(f"{site}/nothing.mkv"))


@pytest.mark.parametrize(
    "address", ["file:///etc/hostname", "ftp://example.org/a.mp4", "concat://a", "data://x"]
)
def test_no_other_kind_of_address_is_opened(address: str) -> None:
    with pytest.raises(InputError, match="only http, https, rtsp"):
        open_stream(address)


def test_a_playlist_on_the_web_can_not_name_files_of_this_machine(site: str, clip: Path) -> None:
    (clip.parent / "list.m3u8").write_text(f"#EXTM3U\n#EXTINF:1,\nfile://{clip}\n#EXT-X-ENDLIST\n")
    (clip.parent / "list.ffconcat").write_text(f"ffconcat version 1.0\nfile '{clip}'\n")
    for name in ("list.m3u8", "list.ffconcat"):
        with pytest.raises(InputError):
            list(open_stream(f"{site}/{name}"))


def test_passwords_in_urls_are_not_printed() -> None:
    assert display_name("rtsp://me:secret@camera.local:554/a?b") == "rtsp://camera.local:554/a?b"
    assert display_name("film.mp4") == "film.mp4" and display_name("0") == "0"


def test_a_camera_gives_rgb_as_it_comes(monkeypatch: pytest.MonkeyPatch) -> None:
    class Camera:
        left = 3

        def __init__(self, name: int | str) -> None:
            self.name = name

        def isOpened(self) -> bool:
            return self.name == 0

        def set(self, key: int, value: float) -> bool:
            return False

        def read(self) -> tuple[bool, Any]:
            self.left -= 1
            return self.left >= 0, np.dstack([grey(10), grey(20), grey(30)])[..., [0, 3, 6]]

        def release(self) -> None: ...

    monkeypatch.setattr(sources.cv2, "VideoCapture", Camera)
    came = list(open_stream("0"))
    assert len(came) == 3 and came[0].due is None and came[0].pixels[0, 0].tolist() == [30, 20, 10]
    with pytest.raises(InputError, match="camera 7 can't be opened"):
        list(open_stream("7"))


def _get(address: str, **headers: str) -> bytes:
    with urllib.request.urlopen(urllib.request.Request(address, headers=headers), timeout=10) as answer:
        body: bytes = answer.read()
    return body


def _refused(address: str, **headers: str) -> int:
    with pytest.raises(urllib.error.HTTPError) as refused:
        _get(address, **headers)
    with refused.value as error:
        return error.code


def _has_ipv6() -> bool:
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return True
    except OSError:
        return False


def test_the_viewer_shows_the_stream_and_its_status() -> None:
    with LiveServer("a film", LiveControls(CEL)) as server:
        assert b'<img src="stream"' in _get(server.address)
        assert json.loads(_get(f"{server.address}status"))["shown"] == 0
        server.show(b"\xff\xd8first", STATUS)
        with urllib.request.urlopen(f"{server.address}stream", timeout=10) as stream:
            assert stream.headers["Content-Type"].startswith("multipart/x-mixed-replace")
            assert stream.readline() == b"--frame\r\n"
            assert b"image/jpeg" in stream.readline() and b"7" in stream.readline()
            stream.readline()
            assert (
                stream.read(18) == b"\xff\xd8first\r\n--frame\r\n"
            )  # Chromium shows it when the next begins
        reported = json.loads(_get(f"{server.address}status"))
        assert (reported["name"], reported["style"], reported["width"], reported["fps"]) == (
            "a film",
            "cel",
            96,
            15.0,
        )


@pytest.mark.skipif(not _has_ipv6(), reason="no IPv6 here")
def test_it_listens_at_an_ipv6_address_too() -> None:
    with LiveServer("a film", LiveControls(CEL), "::1") as server:
        assert server.address.startswith("http://[::1]:")
        assert b'<img src="stream"' in _get(server.address)


def test_head_answers_where_get_does() -> None:
    with LiveServer("a film", LiveControls(CEL)) as server:
        page, length = _get(server.address), []
        for name in ("", "status", "stream"):
            asked = urllib.request.Request(server.address + name, method="HEAD")
            with urllib.request.urlopen(asked, timeout=10) as answer:
                assert (answer.status, answer.read()) == (200, b"")
                length.append(answer.headers["Content-Length"])
        assert length[0] == str(len(page)) and length[2] is None


def _turn(address: str, values: object) -> dict[str, Any]:
    request = urllib.request.Request(f"{address}dials", json.dumps(values).encode())
    with urllib.request.urlopen(request, timeout=10) as answer:
        found: dict[str, Any] = json.load(answer)
    return found


def test_the_viewer_changes_the_style_and_the_split() -> None:
    controls = LiveControls(SETTINGS)
    with LiveServer("a film", controls) as server:
        reported = _turn(server.address, {"style": "cel", "strength": 0.5, "split": 0.25})
        assert (reported["style"], reported["strength"], reported["split"], reported["dials"]) == (
            "cel",
            0.5,
            0.25,
            True,
        )
        for wrong in ({"style": "/x.onnx"}, {"strength": 2}, {"ink": True}, {"typo": 1}, [1]):
            with pytest.raises(urllib.error.HTTPError) as refused:
                _turn(server.address, wrong)
            with refused.value as error:
                assert error.code == 422 and "error" in json.load(error)
        with pytest.raises(urllib.error.HTTPError) as refused:
            _turn(server.address.rsplit("/", 2)[0] + "/guess/", {"strength": 1})
        refused.value.close()
    assert (controls.settings.style, controls.settings.strength, controls.settings.device) == (
        "cel",
        0.5,
        "cpu",
    )
    assert controls.split_screen(grey(1), grey(9))[0, :, 0].tolist() == [1, 1, 9, 9, 9, 9, 9, 9]


def test_a_stream_follows_its_controls(clip: Path) -> None:
    controls = LiveControls(SETTINGS)

    class Turning(Screen):
        def show(self, jpeg: bytes, status: Status) -> None:
            super().show(jpeg, status)
            controls.update({"split": 1.0})

    screen = Turning()
    run_live(str(clip), controls, LiveSettings(), screen.show)
    assert len(screen.shown) > 1


def test_a_wrong_token_or_host_name_is_refused() -> None:
    with LiveServer("a camera", LiveControls(CEL)) as server:
        root = server.address.rsplit("/", 2)[0]
        assert _refused(f"{root}/") == _refused(f"{root}/stream") == _refused(f"{root}/guess/stream") == 404
        assert _refused(f"{server.address}../etc/passwd") == 404
        assert _refused(server.address, Host="evil.example") == 403


def test_an_address_that_is_taken_is_one_line() -> None:
    with LiveServer("a", LiveControls(CEL)) as server:
        port = int(server.address.split(":")[2].split("/")[0])
        with pytest.raises(OutputError, match="can't listen on"):
            LiveServer("a", LiveControls(CEL), port=port)


def test_the_command_shows_a_file_and_prints_its_url_and_status(
    clip: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(SystemExit) as stopped:
        main(["live", str(clip), "--style", "none", "--no-open", "--json"])
    captured = capsys.readouterr()
    assert stopped.value.code == 0
    assert "streaming at http://127.0.0.1:" in captured.err and "frames shown" in captured.err
    assert json.loads(captured.out)["width"] == 96


def test_what_can_not_be_opened_is_one_line(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit) as stopped:
        main(["live", str(tmp_path / "nothing.mp4"), "--no-open"])
    assert stopped.value.code == 1 and "no such file" in capsys.readouterr().err
