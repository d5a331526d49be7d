"""decord runs in a process of its own: what it does to itself is one line here."""

from __future__ import annotations

import os
import subprocess
import sys
import threading
from pathlib import Path

import make_clips
import odd_clips
import pytest
import torch
from clip_cache import ClipCache

from scenivid.errors import InputError
from scenivid.video.open import open_video
from scenivid.video.reading import decord_child, decord_reader


def aborting(path: Path) -> Path:
    """An MP4 of which one word was changed: decord asks for four billion frames and aborts."""
    made = make_clips.plain(path)
    data = bytearray(path.read_bytes())
    at = data.index(b"stts") + 12
    data[at : at + 4] = (2**32 - 16).to_bytes(4, "big")
    path.write_bytes(bytes(data))
    return made.path


def test_an_abort_of_decord_is_an_error_of_that_file(tmp_path: Path) -> None:
    path = aborting(tmp_path / "abort.mp4")
    with (
        open_video(path, "decord") as reader,
        pytest.raises(InputError, match=r"abort\.mp4: .*; use --decoder pyav"),
    ):
        next(reader.clips(2))
    with open_video(path) as reader:
        assert sum(map(len, reader.clips(5))) == make_clips.FRAMES


def child(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, text: str) -> None:
    script = tmp_path / "child.py"
    script.write_text(text)
    monkeypatch.setattr(decord_child, "__file__", str(script))


def test_a_child_that_dies_midway_is_an_error_after_the_frames_before(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made, real = clip_cache.take(make_clips.plain), decord_child.__file__
    with open_video(made.path, "decord") as reader:
        dying = f"import os, signal\nexec(open({real!r}).read().replace('pixels = np', "
        dying += "'command[\"read\"][0] < 4 or os.kill(os.getpid(), signal.SIGABRT); pixels = np'))\n"
        child(tmp_path, monkeypatch, dying)
        clips = reader.clips(2)
        assert [len(next(clips)), len(next(clips))] == [2, 2]
        with pytest.raises(InputError, match=r"decord crashed on the 2 frames from 0\.160 s on"):
            next(clips)


def test_a_child_that_keeps_silent_is_given_up(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    child(tmp_path, monkeypatch, "import sys\nfor line in sys.stdin: pass\n")
    monkeypatch.setattr(decord_reader, "TIMEOUT_S", 0.2)
    with (
        open_video(clip_cache.take(make_clips.plain).path, "decord") as reader,
        pytest.raises(InputError, match="decord crashed"),
    ):
        next(reader.clips(2))


@pytest.mark.parametrize("ends_before_it_is_asked", [False, True])
def test_where_decord_cant_be_loaded_pyav_reads_with_a_note(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, ends_before_it_is_asked: bool
) -> None:
    class Ended(decord_reader._Decord):
        def __enter__(self) -> Ended:
            super().__enter__()._process.wait()
            return self

    if ends_before_it_is_asked:
        monkeypatch.setattr(decord_reader, "_Decord", Ended)
    broken = f"import sys\nsys.modules['decord'] = None\n__file__ = {decord_child.__file__!r}\n"
    child(tmp_path, monkeypatch, broken + f"exec(open({decord_child.__file__!r}).read())\n")
    with open_video(clip_cache.take(make_clips.plain).path, "decord") as reader:
        assert sum(map(len, reader.clips(5))) == make_clips.FRAMES
        assert "decord can't be loaded" in reader.notes[0]


def test_no_process_is_left(clip_cache: ClipCache) -> None:
    threads = threading.active_count()
    with open_video(clip_cache.take(make_clips.plain).path, "decord") as reader:
        next(reader.clips(2))
    assert threading.active_count() == threads
    if sys.platform == "linux":
        children = Path(f"/proc/self/task/{os.getpid()}/children").read_text().split()
        commands = [
            Path(f"/proc/{pid}/cmdline").read_bytes() for pid in children if Path(f"/proc/{pid}").exists()
        ]
        assert not any(b"decord_child" in command for command in commands)


def test_importing_the_reader_doesnt_load_decord() -> None:
    """decord takes a second and 400 MB, and changes how signals are handled."""
    code = (
        "import signal, sys, scenivid.video.reading.decord_reader; "
        "sys.exit('decord' in sys.modules or signal.getsignal(signal.SIGINT) is signal.SIG_IGN)"
    )
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_for_a_gpu_decord_reads_what_it_reads_as_pyav_does(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = clip_cache.take(make_clips.plain).path
    with open_video(path) as reader:
        exact = torch.cat([clip.pixels for clip in reader.clips(4)])
    with open_video(path, batches=True) as reader:
        clips = list(reader.clips(4))
    actual = torch.cat([clip.pixels for clip in clips])
    assert reader.decoder == "decord (auto)" and not torch.equal(actual, exact)
    assert (actual.float() - exact.float()).abs().mean() < 2
    real = decord_child.__file__
    swapped = "answers.write(pixels[..., ::-1].tobytes())"
    turned = f"exec(open({real!r}).read().replace('answers.write(pixels.data)', '{swapped}'))"
    for text in (turned, "import sys; sys.exit(3)"):  # other colours; a crash
        child(tmp_path, monkeypatch, text)
        with open_video(path, batches=True) as reader:
            assert torch.equal(torch.cat([clip.pixels for clip in reader.clips(4)]), exact)


def test_interlaced_frames_are_made_whole_for_a_gpu_too(tmp_path: Path) -> None:
    path = odd_clips.interlaced(tmp_path / "fields.mp4", "libx264")
    with open_video(path) as reader:
        exact = torch.cat([clip.pixels for clip in reader.clips(4)])
    with open_video(path, batches=True) as reader:
        assert torch.equal(torch.cat([clip.pixels for clip in reader.clips(4)]), exact)


def test_a_crash_midway_leaves_the_rest_to_pyav(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made, real = clip_cache.take(make_clips.plain), decord_child.__file__
    dying = f"import os, signal\nexec(open({real!r}).read().replace('pixels = np', "
    child(tmp_path, monkeypatch, dying + "'command[\"read\"][0] < 4 or os._exit(1); pixels = np'))\n")
    with open_video(made.path, batches=True) as reader:
        assert sum(map(len, reader.clips(2))) == make_clips.FRAMES


def test_what_decord_loses_is_pyavs_for_a_gpu_too(clip_cache: ClipCache) -> None:
    with open_video(clip_cache.take(make_clips.ten_bit).path, batches=True) as reader:
        assert reader.decoder == "pyav (auto)"
