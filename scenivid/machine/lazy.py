"""Imports torch on first use, so that a CPU run that doesn't need it saves a second and 0.5 GB.

    from scenivid.machine.lazy import torch

replaces `import torch` in the modules on the CPU path. Type checkers see torch itself.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import TYPE_CHECKING, Any

from scenivid.errors import DependencyError
from scenivid.machine.nvidia import torch_install_command
from scenivid.machine.pip import install_command

_TORCH = ("torch", "torchvision")


def explain_import_error(
    error: ModuleNotFoundError, extra: str = "torch"
) -> ModuleNotFoundError | DependencyError:
    """If torch is the missing module, return an error that says how to install `extra`; else `error`."""
    if (error.name or "").split(".")[0] not in _TORCH:
        return error
    return DependencyError(f"this needs torch, which isn't installed: {torch_install_command(extra)}")


@contextmanager
def optional_import(feature: str, extra: str) -> Iterator[None]:
    """Turn a failed import in this block into a `DependencyError` that names the extra to install."""
    try:
        yield
    except ImportError as exc:
        package = exc.name or "another package"
        raise DependencyError(f"{feature} needs {package}: {install_command(extra)}") from exc


if TYPE_CHECKING:
    import torch as torch
    import torch.nn.functional as functional
else:

    class _Module:
        """A proxy that imports its module on the first attribute access."""

        def __init__(self, name: str) -> None:
            self._name = name

        def __getattr__(self, name: str) -> Any:
            try:
                module = import_module(self._name)
            except ModuleNotFoundError as error:
                raise explain_import_error(error) from error
            value = getattr(module, name)
            setattr(self, name, value)
            return value

    torch, functional = _Module("torch"), _Module("torch.nn.functional")

__all__ = ["explain_import_error", "functional", "optional_import", "torch"]
