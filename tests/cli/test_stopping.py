"""A signal ends a run promptly and a shell's loop with it; the final message says what is kept."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
from small_runs import SHORT_PIECES, make_clip
from systems import only_windows_has, windows_lacks

from scenivid.cli import stopping
from scenivid.engine.resume.work_folder import count_finished_frames

HANG_UP = "SIGBREAK" if os.name == "nt" else "SIGHUP"
dies_of_signals = windows_lacks("death by a signal")

HANGS = """
    import hashlib, sys
    from pathlib import Path
    from scenivid.machine import atomic
    from scenivid.cli import main
    import scenivid.dispatch

    def stuck(*_, **__):
        atomic.create_temp_file(Path({folder!r}) / "out.mp4")
        print("begun", flush=True)
        while True:
            {how}

    scenivid.dispatch.stylize_video = stuck
    sys.argv = ["scenivid", "stylize", "a", "b"]
    main()
"""


@dies_of_signals
@pytest.mark.slow
@pytest.mark.parametrize(
    ("how", "number"),
    [
        ("pass", signal.SIGINT),
        ("pass", signal.SIGTERM),
        ("hashlib.pbkdf2_hmac('sha256', b'a', b'b', 2 * 10**9)", signal.SIGINT),
        ("hashlib.pbkdf2_hmac('sha256', b'a', b'b', 2 * 10**9)", signal.Signals[HANG_UP]),
    ],
    ids=["Ctrl-C", "SIGTERM", "Ctrl-C in native code", "SIGHUP in native code"],
)
def test_a_run_dies_of_a_signal_after_a_short_grace_and_leaves_nothing(
    how: str, number: signal.Signals, tmp_path: Path
) -> None:
    program = textwrap.dedent(HANGS).format(folder=str(tmp_path), how=how)
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          text=True) as run:  # fmt: skip
        assert run.stdout is not None and run.stdout.readline() == "begun\n"
        run.send_signal(number)
        _, message = run.communicate(timeout=30)
    assert run.returncode == -number and "stopped" in message and len(message.splitlines()) == 1
    assert stopping.GRACE_S["stylize"] < 2 and list(tmp_path.iterdir()) == []


@only_windows_has("Ctrl-Break")
@pytest.mark.parametrize("how", ["pass", "hashlib.pbkdf2_hmac('sha256', b'a', b'b', 2 * 10**9)"])
def test_ctrl_break_ends_a_run_and_leaves_nothing(how: str, tmp_path: Path) -> None:
    press = "import signal, threading; threading.Timer(0.2, signal.raise_signal, [signal.SIGBREAK]).start()"
    program = textwrap.dedent(HANGS).format(folder=str(tmp_path), how=how)
    program = program.replace('print("begun", flush=True)', press)
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=120)
    assert done.returncode == 149 and done.stderr.startswith("stopped")
    assert list(tmp_path.iterdir()) == []


@dies_of_signals
@pytest.mark.slow
def test_ctrl_c_ends_a_shells_loop(tmp_path: Path) -> None:
    program = tmp_path / "film.py"
    program.write_text(textwrap.dedent(HANGS).format(folder=str(tmp_path), how="pass"), encoding="utf-8")
    loop = f"for film in 1 2; do '{sys.executable}' '{program}'; echo status $?; done; echo on"
    with subprocess.Popen(["bash", "-c", loop], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          start_new_session=True) as shell:  # fmt: skip
        assert shell.stdout is not None and shell.stdout.readline() == "begun\n"
        os.killpg(shell.pid, signal.SIGINT)  # as a terminal does
        message, _ = shell.communicate(timeout=30)
    assert shell.returncode == -signal.SIGINT and message == ""


STOPS_ITSELF = """
import signal, sys
from scenivid.cli import main, render

shown = render.show_progress
class Stopping:
    def __init__(self, *rest): self.shows = shown(*rest)
    def __enter__(self):
        tell = self.shows.__enter__()
        stop = lambda: signal.raise_signal(signal.SIGINT)
        return lambda done, expected: (tell(done, expected), done == 9 and stop())
    def __exit__(self, *rest): return self.shows.__exit__(*rest)
render.show_progress = Stopping
main()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("name", "number"), [("out.mkv", "SIGINT"), ("out/%03d.png", HANG_UP)])
def test_a_stopped_run_says_what_it_has_kept(tmp_path: Path, name: str, number: str) -> None:
    clip, output = make_clip(tmp_path / "in.mkv"), tmp_path / name
    program = SHORT_PIECES.format(frames=4, slow=False) + STOPS_ITSELF.replace("SIGINT", number)
    command = [sys.executable, "-c", program, "stylize", str(clip), str(output), "--style", "none"]
    message = subprocess.run(command, capture_output=True, text=True, check=False).stderr.splitlines()[-1]
    assert count_finished_frames(output) == 8
    assert message.startswith("stopped")
    assert message.endswith("; 8 frames are kept; run the same command to resume")
