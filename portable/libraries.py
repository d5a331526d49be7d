"""Decides which native libraries go into the portable build; used by scenivid.spec."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterable
from pathlib import Path

Entry = tuple[str, str, str]
"""PyInstaller's description of a file: its name in the build, its source path, and its kind."""

_UNUSED = re.compile(
    r"openvino_(intel_[gn]pu_\w+|(?!tensorflow_lite|onnx|ir_)\w+_frontend|auto\w*_plugin|hetero_plugin)"
    r"|openvino[\\/]libs[\\/](cache\.json|\w+\.lib)$"
)
"""OpenVINO's parts for GPUs, NPUs and formats other than TFLite, ONNX and its own, and import libraries."""
_VENDORED = ".dylibs"
"""The folder in which a macOS wheel keeps its own copies of libraries."""


def used(entries: Iterable[Entry]) -> list[Entry]:
    """The files that scenivid can load."""
    return [entry for entry in entries if not _UNUSED.search(entry[0])]


def restore_vendored(binaries: Iterable[Entry], build: Path) -> None:
    """Replace the binaries of macOS wheels in `build` by their originals.

    PyInstaller relinks them to look for libraries by file name in one folder. PyAV, Pillow and OpenCV bring
    different libraries of the same name (libharfbuzz, libdav1d, libvpx, liblzma), so all would get one copy.
    The originals are signed and name their own package's copy by a relative path.
    """
    for name, source, kind in binaries:
        parts, original = Path(name).parts, Path(source)
        if kind == "SYMLINK" or len(parts) < 2 or original.parts[-len(parts) :] != parts:
            continue
        if (original.parents[len(parts) - 2] / _VENDORED).is_dir():
            (build / name).unlink()  # macOS caches a signature by inode
            shutil.copy2(original, build / name)
