"""Reports failed allocations for evaluation and training, to which the options of `stylize` don't apply."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from scenivid.errors import ConfigError, is_out_of_memory


@contextmanager
def explain_out_of_memory(advice: str) -> Iterator[None]:
    """Raise a ConfigError with `advice` in place of a failed allocation."""
    try:
        yield
    except (MemoryError, RuntimeError) as exc:
        if not is_out_of_memory(exc):
            raise
        raise ConfigError(f"not enough free memory: {advice}") from exc
