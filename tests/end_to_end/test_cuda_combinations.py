"""Stopped runs on the simulated CUDA device, with decord and RAFT. It is not a GPU."""

from unittest.mock import Mock

import pytest
from combinations import Case
from entry_points import run
from simulated_cuda import SimulatedCuda

from scenivid.engine import run as engine
from scenivid.perception import people_parser
from scenivid.stages import tensor_backend

pytestmark = pytest.mark.torch

CASES = [Case("resume", "hlg", "folder", "anime"), Case("resume", "8-bit", "mp4", "aozora")]
"""What the sweep doesn't have: another style, and stopped runs."""
OPTIONS = {"device": "auto", "flow": "raft-small", "batch": 2, "encoder": "cpu"}


@pytest.mark.parametrize("case", CASES, ids=" ".join)
def test_a_job_runs_in_batches_on_the_device(case, inputs, tmp_path, monkeypatch):
    cuda = SimulatedCuda(monkeypatch)
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setattr("scenivid.motion.raft._UPDATES", 2)  # further updates repeat the same operations
    monkeypatch.setattr(engine, "make_report", make_report := Mock(wraps=engine.make_report))
    monkeypatch.setattr(people_parser, "cuda_parser", parser := Mock(wraps=people_parser.cuda_parser))
    monkeypatch.setattr(tensor_backend, "rgb_to_yuv420", to_yuv := Mock(wraps=tensor_backend.rgb_to_yuv420))
    source = inputs[case.input]
    output = case.output_path(source, tmp_path)
    with cuda.use():
        error, steps = run(case.entry, source.path, output, case.options(source) | OPTIONS)
    assert error is None, error
    assert case.steps - {"inbetweens"} <= set(steps)
    assert cuda.async_downloads >= 3
    assert parser.called == (case.style != "aozora")
    assert to_yuv.called == (case.output == "mp4" and case.style != "anime")
    resolved = make_report.call_args.args[0].resolved
    assert (resolved["device"], resolved["flow"], resolved["precision"]) == ("cuda", "raft-small", "bf16")
    assert resolved["decoder"].startswith("pyav" if case.input == "hlg" else "decord")  # it has only 8 bits
    case.check_result(source, output)
