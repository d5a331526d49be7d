"""decord runs in a process of its own: what it does to itself is one line here."""

from __future__ import annotations

import subprocess
import sys
import threading
import time
from contextlib import suppress
from pathlib import Path

import make_clips
import odd_clips
import psutil
import pytest
import torch
from clip_cache import ClipCache

from scenivid.errors import InputError
from scenivid.notes import Note
from scenivid.video.open import open_video
from scenivid.video.reading import decord_child, decord_process, decord_reader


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


def patch_child(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, old: str, new: str) -> None:
    text = Path(decord_child.__file__).read_text("utf-8")
    assert old in text
    child(tmp_path, monkeypatch, text.replace(old, new))


def crash_at_frame_4(made, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(decord_reader, "GROUP_BYTES", 2 * 3 * made.width * made.height)
    patch_child(tmp_path, monkeypatch, "video[index]", "video[index] if index < 4 else os.abort()")


def test_a_child_that_dies_midway_is_an_error_after_the_frames_before(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = clip_cache.take(make_clips.plain)
    crash_at_frame_4(made, tmp_path, monkeypatch)
    with open_video(made.path, "decord") as reader:
        clips = reader.clips(2)
        assert [len(next(clips)), len(next(clips))] == [2, 2]
        with pytest.raises(InputError, match=r"decord crashed on the 2 frames from 0\.160 s on"):
            next(clips)


def test_a_child_that_keeps_silent_is_given_up(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    child(tmp_path, monkeypatch, "import sys\nfor line in sys.stdin: pass\n")
    monkeypatch.setattr(decord_process, "TIMEOUT_S", 0.2)
    with (
        open_video(clip_cache.take(make_clips.plain).path, "decord") as reader,
        pytest.raises(InputError, match="decord crashed"),
    ):
        next(reader.clips(2))


def test_where_decord_cant_be_loaded_pyav_reads_with_a_note(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    broken = f"import sys\nsys.modules['decord'] = None\n__file__ = {decord_child.__file__!r}\n"
    child(tmp_path, monkeypatch, broken + f"exec(open({decord_child.__file__!r}).read())\n")
    with open_video(clip_cache.take(make_clips.plain).path, "decord") as reader:
        assert sum(map(len, reader.clips(5))) == make_clips.FRAMES
        assert "decord can't be loaded" in reader.notes[0]


def reaches(process: psutil.Process, status: str) -> bool:
    """Wait for a status, since signals are asynchronous. A process that is gone counts as a zombie."""
    deadline = time.monotonic() + 30
    with suppress(psutil.NoSuchProcess):
        while process.status() != status:
            if time.monotonic() > deadline:
                return False
            time.sleep(0.01)
        return True
    return status == psutil.STATUS_ZOMBIE


@pytest.mark.parametrize("supervisor_is_killed", [False, True])
def test_no_process_is_left(clip_cache: ClipCache, supervisor_is_killed: bool) -> None:
    threads, others = set(threading.enumerate()), psutil.Process().children(recursive=True)
    with open_video(clip_cache.take(make_clips.plain).path, "decord") as reader:
        clips = reader.clips(2)
        next(clips)
        started = [one for one in psutil.Process().children(recursive=True) if one not in others]
        assert reaches(started[-1], psutil.STATUS_STOPPED)
        if supervisor_is_killed:
            started[0].kill()
    assert set(threading.enumerate()) <= threads
    assert all(reaches(one, psutil.STATUS_ZOMBIE) for one in started)


@pytest.mark.slow
@pytest.mark.parametrize("all_are_terminated", [False, True])
def test_a_killed_run_leaves_no_suspended_process(clip_cache: ClipCache, all_are_terminated: bool) -> None:
    code = (
        "import sys; from scenivid.video.open import open_video; "
        "clips = open_video(sys.argv[1], 'decord').clips(1); next(clips); print(flush=True); input()"
    )
    command = [sys.executable, "-c", code, clip_cache.take(make_clips.plain).path]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as run:
        run.stdout.readline()
        started = psutil.Process(run.pid).children(recursive=True)
        assert reaches(started[-1], psutil.STATUS_STOPPED)
        for process in started if all_are_terminated else ():
            process.terminate()
        run.kill()
    assert all(reaches(one, psutil.STATUS_ZOMBIE) for one in started)


@pytest.mark.slow
def test_decord_is_restarted_only_if_its_memory_grows(
    clip_cache: ClipCache, monkeypatch: pytest.MonkeyPatch
) -> None:
    made, reads = clip_cache.take(make_clips.plain), []

    class Growing(decord_process.DecordProcess):
        def read(self, frames):
            reads.append((self, frames))
            return super().read(frames)

        def resident_bytes(self):
            return 2 * decord_reader.MAX_GROWTH_BYTES if len(reads) == 3 else 1

    monkeypatch.setattr(decord_reader, "DecordProcess", Growing)
    monkeypatch.setattr(decord_reader, "GROUP_BYTES", 3 * made.width * made.height)
    with open_video(made.path, "decord") as reader:
        shown = [make_clips.index_of(frame) for clip in reader.clips(2) for frame in clip.array]
    assert shown == [index for _, frames in reads for index in frames] == list(range(make_clips.FRAMES))
    assert len({process for process, _ in reads}) == 2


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
    assert not reader.notes and clips[0].array.flags.c_contiguous
    assert (actual.float() - exact.float()).abs().mean() < 2
    patch_child(tmp_path, monkeypatch, "shared.write(pixels)", "shared.write(pixels[..., ::-1].tobytes())")
    for text in (
        Path(decord_child.__file__).read_text("utf-8"),
        "import sys; sys.exit(3)",
    ):  # other colours; a crash
        child(tmp_path, monkeypatch, text)
        with open_video(path, batches=True) as reader:
            assert torch.equal(torch.cat([clip.pixels for clip in reader.clips(4)]), exact)
            assert Note.DECODER_FALLBACK in reader.notes[-1]


def test_interlaced_frames_are_made_whole_for_a_gpu_too(tmp_path: Path) -> None:
    path = odd_clips.interlaced(tmp_path / "fields.mp4", "libx264")
    with open_video(path) as reader:
        exact = torch.cat([clip.pixels for clip in reader.clips(4)])
    with open_video(path, batches=True) as reader:
        assert torch.equal(torch.cat([clip.pixels for clip in reader.clips(4)]), exact)


def test_a_crash_midway_leaves_the_rest_to_pyav(
    clip_cache: ClipCache, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    made = clip_cache.take(make_clips.plain)
    crash_at_frame_4(made, tmp_path, monkeypatch)
    with open_video(made.path, batches=True) as reader:
        assert sum(map(len, reader.clips(2))) == make_clips.FRAMES
        assert Note.DECODER_FALLBACK in reader.notes[-1]


def test_what_decord_loses_is_pyavs_for_a_gpu_too(clip_cache: ClipCache) -> None:
    with open_video(clip_cache.take(make_clips.ten_bit).path, batches=True) as reader:
        assert reader.decoder == "pyav (auto)"
