"""Signals still arrive after networks were painted with and freed."""

from __future__ import annotations

import os
import signal

import pytest
import torch
from small_runs import SMALL

from scenivid.machine.cores import Threads
from scenivid.styles.converted import OpenVinoModule
from scenivid.styles.legacy.lite.network import Lite

pytest.importorskip("openvino")


@pytest.mark.skipif(os.name == "nt", reason="no SIGUSR1")
def test_a_signal_after_two_networks_went_in_the_order_in_which_they_came() -> None:
    """Where this breaks, the process ends with a segmentation fault."""
    two = [OpenVinoModule(Lite(SMALL), (64, 64), Threads(1, 1, 1), torch.float32) for _ in range(2)]
    while two:
        del two[0]
    seen: list[int] = []
    before = signal.signal(signal.SIGUSR1, lambda number, _: seen.append(number))
    try:
        signal.raise_signal(signal.SIGUSR1)
    finally:
        signal.signal(signal.SIGUSR1, before)
    assert seen == [signal.SIGUSR1]
