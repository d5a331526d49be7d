"""Signals still arrive after OpenVINO networks were used and freed."""

from __future__ import annotations

import signal

import pytest
import torch
from small_runs import SMALL
from systems import windows_lacks

from scenivid.machine.cores import Threads
from scenivid.styles.lite.network import Lite
from scenivid.styles.stylizer import convert_to_openvino

pytest.importorskip("openvino")


@windows_lacks("SIGUSR1")
def test_a_signal_arrives_after_two_networks_were_freed_in_creation_order() -> None:
    """Where this breaks, the process ends with a segmentation fault."""
    two = [convert_to_openvino(Lite(SMALL), (64, 64), Threads(1, 1, 1), torch.float32) for _ in range(2)]
    while two:
        del two[0]
    seen: list[int] = []
    before = signal.signal(signal.SIGUSR1, lambda number, _: seen.append(number))
    try:
        signal.raise_signal(signal.SIGUSR1)
    finally:
        signal.signal(signal.SIGUSR1, before)
    assert seen == [signal.SIGUSR1]
