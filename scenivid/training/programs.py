"""Looks up the programs of `scenivid train` by name. Each has a module with its `Recipe` and `run`."""

from __future__ import annotations

from importlib import import_module
from typing import Any

_PACKAGES = {"data": "prepare"}
"""Packages whose name differs from the program's."""


def program_of(name: str) -> Any:
    """Import the module that `scenivid train NAME` runs."""
    return import_module(f"scenivid.training.{_PACKAGES.get(name, name)}.run")
