"""Prints what a run uses, and a note if it leaves an NVIDIA GPU idle."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import contextmanager

from scenivid.cli import terminal
from scenivid.engine.observer import observe_setup
from scenivid.engine.run_setup import RunSetup
from scenivid.engine.settings import StylizeSettings
from scenivid.machine.devices import describe_unusable_gpu


@contextmanager
def announce_runs(settings: StylizeSettings, ray: str | None) -> Iterator[None]:
    """Print the setup of the runs in this block. Jobs with the same setup share one line.

    Args:
        ray: the value of --ray. This machine's GPU is irrelevant to a remote cluster.
    """
    wants_gpu = settings.device == "auto" and settings.changes_image and ray in (None, "local")
    announced: set[RunSetup] = set()
    lock = threading.Lock()
    # The driver can take seconds to wake an idle GPU, and the run must not wait for that.
    gpu_query = threading.Thread(target=_note_unusable_gpu, name="scenivid-gpu-query", daemon=True)

    def announce(setup: RunSetup) -> None:
        with lock:
            if setup in announced:
                return
            terminal.say(str(setup), "begun")
            if wants_gpu and setup.device == "cpu" and not announced:
                gpu_query.start()
            announced.add(setup)

    try:
        with observe_setup(announce):
            yield
    finally:
        if gpu_query.is_alive():
            gpu_query.join()


def _note_unusable_gpu() -> None:
    if note := describe_unusable_gpu():
        terminal.say(note)
