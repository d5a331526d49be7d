"""The threads of OpenBLAS."""

import os
import subprocess
import sys

import pytest

from scenivid.machine.child_environment import child_environment, thread_variables


@pytest.mark.parametrize(
    ("program", "chosen", "expected"),
    [
        ("from scenivid.cli import main; main(['stylize', '--help'])", None, "1"),
        ("from scenivid.cli import main; main(['stylize', '--help'])", "2", "2"),
        ("from scenivid import stylize", None, "None"),
    ],
    ids=["our program", "the user's choice", "a host application"],
)
def test_only_our_programs_limit_openblas(program, chosen, expected, monkeypatch):
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    if chosen:
        monkeypatch.setenv("OPENBLAS_NUM_THREADS", chosen)
    report = "import atexit, os; atexit.register(lambda: print(os.getenv('OPENBLAS_NUM_THREADS')))"
    output = subprocess.check_output([sys.executable, "-c", f"{report}; {program}"], text=True)
    assert output.split()[-1] == expected


def test_children_limit_openblas_while_their_parent_keeps_its_setting(monkeypatch):
    monkeypatch.delenv("OPENBLAS_NUM_THREADS", raising=False)
    for variables in child_environment(), thread_variables(4):
        assert variables["OPENBLAS_NUM_THREADS"] == "1"
    assert "OPENBLAS_NUM_THREADS" not in os.environ
