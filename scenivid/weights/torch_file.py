"""Reads PyTorch's pickled weights files without running code from them."""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence
from io import BytesIO
from pathlib import Path
from pickle import UnpicklingError
from typing import Any

import torch
from safetensors import SafetensorError
from safetensors.torch import load_file
from torch import Tensor

from scenivid.errors import CheckpointError, first_line

_MIN_SAFE_TORCH = (2, 10)
"""The first torch whose `weights_only` is safe: before 2.6 a file could run code (CVE-2025-32434), and before
2.10 it could corrupt memory (CVE-2026-24747)."""


def check_safe(path: Path) -> None:
    """Raise a CheckpointError for the pickled file `path` if this torch is too old to read it safely."""
    if tuple(int(part) for part in torch.__version__.split(".")[:2]) < _MIN_SAFE_TORCH:
        raise CheckpointError(
            f"{path} is a pickled file, which may run code in torch {torch.__version__}: install torch "
            f"{'.'.join(map(str, _MIN_SAFE_TORCH))} or newer, or convert it to .safetensors"
        )


def read_torch(path: Path, allowed: Sequence[type] = (), data: bytes | None = None) -> Any:
    """The content of a .pt or .pth file, on the CPU: tensors, numbers, strings and containers of them.

    Args:
        allowed: further harmless classes that the file may contain.
        data: the file's bytes, if they were already read.

    Raises:
        CheckpointError: no such file, damaged, or it holds code; or torch is too old to read it safely.
    """
    if data is None and not path.is_file():
        raise CheckpointError(f"no such file: {path}")
    check_safe(path)
    try:
        with torch.serialization.safe_globals(list(allowed)):
            return torch.load(path if data is None else BytesIO(data), map_location="cpu", weights_only=True)
    except UnpicklingError as exc:  # torch's message would advise loading it unsafely
        raise CheckpointError(
            f"{path} can't be read: it contains objects other than a state dict of tensors, or it is damaged"
        ) from exc
    except Exception as exc:  # torch raises many types: BadZipFile, EOFError, RuntimeError, KeyError, …
        raise CheckpointError(f"{path} can't be read as torch weights ({first_line(exc)})") from exc


def read_state(path: Path) -> dict[str, Tensor]:
    """Read a flat state dict from .safetensors, .pt or .pth onto the CPU, or raise a CheckpointError."""
    if path.suffix == ".safetensors":
        try:
            return dict(load_file(path))
        except FileNotFoundError as exc:
            raise CheckpointError(f"no such file: {path}") from exc
        except (OSError, SafetensorError) as exc:
            raise CheckpointError(f"{path} can't be read as safetensors: {exc}") from exc
    state = read_torch(path)
    if not isinstance(state, Mapping) or not all(
        isinstance(key, str) and isinstance(value, Tensor) for key, value in state.items()
    ):
        raise CheckpointError(f"{path} is not a flat state dict (names and tensors)")
    return dict(state)


def open_script(path: Path) -> torch.jit.ScriptModule:
    """Load a TorchScript file; raise a CheckpointError if that fails, or is unsafe with this torch."""
    if not path.is_file():
        raise CheckpointError(f"no such file: {path}")
    check_safe(path)
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # TorchScript is deprecated; the file was published in it
            script: torch.jit.ScriptModule = torch.jit.load(str(path), map_location="cpu")  # type: ignore[no-untyped-call]
    except (RuntimeError, OSError, ValueError) as exc:
        raise CheckpointError(f"{path} can't be read as TorchScript: delete it to download it again") from exc
    return script
