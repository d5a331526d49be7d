"""Libraries that report their use to their makers don't, whoever loads them through us."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

OPENVINO = "from openvino_telemetry import Telemetry; assert not Telemetry('scenivid').consent"
HUB = "from huggingface_hub import constants; assert constants.HF_HUB_DISABLE_TELEMETRY"
"""It is installed only with the extras that need PyTorch."""


@pytest.mark.parametrize(
    "check", [OPENVINO, pytest.param(HUB, marks=pytest.mark.torch)], ids=["openvino", "hub"]
)
def test_no_library_reports_its_use(check: str) -> None:
    code = f"import scenivid; {check}"
    kept = {name: os.environ[name] for name in ("PATH", "PYTHONPATH", "SYSTEMROOT") if name in os.environ}
    assert subprocess.run([sys.executable, "-c", code], env=kept).returncode == 0
