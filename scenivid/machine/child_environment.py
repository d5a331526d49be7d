"""The environment variables of our own processes. Those of a host application stay as they are."""

from __future__ import annotations

import os
from pathlib import Path

ONE_BLAS_THREAD = {"OPENBLAS_NUM_THREADS": "1"}
"""Our matrices are small, and OpenBLAS's idle threads spin after each product."""


def thread_variables(cores: int) -> dict[str, str]:
    """The variables that limit a worker to a number of cores."""
    return {"OMP_NUM_THREADS": str(cores)} | ONE_BLAS_THREAD


def child_environment() -> dict[str, str]:
    """The whole environment of a child, in which `sys.executable` imports this copy of the package."""
    paths = [str(Path(__file__).resolve().parents[2]), *filter(None, [os.environ.get("PYTHONPATH")])]
    return ONE_BLAS_THREAD | os.environ | {"PYTHONPATH": os.pathsep.join(paths)}
