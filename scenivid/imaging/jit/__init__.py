"""Compiles kernels and traced formulas to machine code, with Numba."""
