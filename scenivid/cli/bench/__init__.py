"""Benchmarks each stage and whole runs on this machine, with hardware baselines for comparison."""
