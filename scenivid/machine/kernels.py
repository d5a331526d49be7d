"""Forwards to `jit.kernels` until its last importer is updated."""

from scenivid.jit.kernels import compiler_problem as compiler_problem
