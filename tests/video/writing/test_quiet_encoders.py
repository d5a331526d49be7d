"""The environment variable that silences SVT-AV1."""

import contextlib
import os
import threading
from concurrent.futures import ThreadPoolExecutor

from scenivid.video.writing.encoding.frames import quiet_encoders


def test_threads_that_open_encoders_at_once_leave_the_environment_as_it_was(monkeypatch):
    barrier = threading.Barrier(2)

    def wait_for_the_other():
        with contextlib.suppress(threading.BrokenBarrierError):  # it is locked out
            barrier.wait(0.2)

    class Environment(dict):
        def get(self, name):
            value = super().get(name)
            wait_for_the_other()
            return value

    def open_encoder(_):
        with quiet_encoders():
            wait_for_the_other()
            return os.environ["SVT_LOG"]

    with monkeypatch.context() as patch, ThreadPoolExecutor(2) as pool:
        patch.setattr(os, "environ", environment := Environment())
        assert list(pool.map(open_encoder, range(2))) == ["1", "1"]
    assert not environment
