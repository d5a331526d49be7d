"""Runs a video through the stages, from reading to writing. The entry point is `stylize`."""

from typing import TYPE_CHECKING, Any

from scenivid.engine.settings import StylizeSettings

if TYPE_CHECKING:
    from scenivid.engine.run import Report, stylize

__all__ = ["Report", "StylizeSettings", "stylize"]


def __getattr__(name: str) -> Any:
    """Import `run` on first use, since the command line's help needs only the settings."""
    if name not in __all__:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from scenivid.engine import run

    return getattr(run, name)
