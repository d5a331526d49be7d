"""The process of a warm worker: `python -m scenivid.ui.work.resident`.

Each line of stdin is JSON: a command as `child` runs it, or "stop" to interrupt that command at its next
frame. An `exit` event on stderr follows each. The process ends when a command fails, or when stdin closes.
"""

from __future__ import annotations

import json
import os
import sys
import threading
from contextlib import redirect_stdout, suppress
from pathlib import Path
from queue import SimpleQueue
from typing import Any

from scenivid.ui.work.child import detach_stdin, lower_priority, run_command, terminate_main_thread

_FIRST_FRAMES = 3
"""Frames that are finished first, so that the page has something to show while the pipeline fills."""


def main() -> None:
    commands: SimpleQueue[dict[str, Any] | None] = SimpleQueue()
    interrupt = threading.Event()
    threading.Thread(target=_read_input, args=(detach_stdin(), commands, interrupt), daemon=True).start()
    lower_priority()
    from scenivid.engine.model_cache import ModelCache, resident_cache
    from scenivid.engine.observer import serial_parts
    from scenivid.machine.cores import release_memory
    from scenivid.ui.work.tasks import Interrupted, send_event

    cache = ModelCache()
    resident_cache.set(cache)
    serial_parts.set(_FIRST_FRAMES)
    while command := commands.get():
        status = 0
        try:
            with Path(command["result"]).open("w", encoding="utf-8") as result, redirect_stdout(result):
                run_command(command["lock"], command["arguments"], interrupt)
        except Interrupted:
            status = 1
        except SystemExit as end:
            if end.code:
                raise
        cache.forget_face_paths()  # this process doesn't learn when an upload is deleted
        sys.stderr.write("\n")  # a library may have left a line unfinished
        send_event("exit", status=status)
        release_memory()


def _read_input(pipe: int, commands: SimpleQueue[dict[str, Any] | None], interrupt: threading.Event) -> None:
    with suppress(OSError), os.fdopen(pipe, "rb", buffering=0) as lines:
        for message in map(json.loads, lines):
            if message == "stop":
                interrupt.set()
            else:
                interrupt.clear()
                commands.put(message)
    commands.put(None)
    terminate_main_thread()


if __name__ == "__main__":
    main()
