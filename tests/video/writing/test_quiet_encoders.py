"""Opening SVT-AV1 leaves the environment and the priority of the process as they were."""

import contextlib
import os
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from fractions import Fraction

import numpy as np
import psutil
import pytest
from video_infos import video_info

from scenivid.pixels import Clip
from scenivid.video.writing.encoding.frames import quiet_encoders
from scenivid.video.writing.writer import WriterSettings, open_writer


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


@pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
def test_av1_gives_no_thread_real_time_priority(tmp_path):
    """SVT-AV1 takes it only as root, as which CI runs."""
    policy, info = os.sched_getscheduler(0), video_info()
    with open_writer(tmp_path / "out.mp4", info, WriterSettings(codec="av1")) as writer:
        writer.write(Clip(np.zeros((1, 3, info.height, info.width), np.uint8), (Fraction(0),)))
        assert {os.sched_getscheduler(thread.id) for thread in psutil.Process().threads()} == {policy}
