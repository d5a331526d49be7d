"""Benchmarks each stage and whole runs on this machine, with hardware baselines for comparison."""

from scenivid.engine.bench.measure import bench
from scenivid.engine.bench.plot import plot

__all__ = ["bench", "plot"]
