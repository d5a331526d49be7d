"""The measurements behind docs/benchmarks.md; eval/benchmark.py runs them."""
