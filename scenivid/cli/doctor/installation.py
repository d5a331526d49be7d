"""Checks the installation for `scenivid doctor`: what is installed, missing or broken, and how to fix it.

Each check imports its own dependencies, so that one broken package doesn't prevent the other checks.
"""

from __future__ import annotations

import os
import platform
import re
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from importlib import import_module, metadata
from importlib.util import find_spec
from itertools import islice
from pathlib import Path

from scenivid.errors import REINSTALL_ADVICE, count_noun, first_line
from scenivid.machine.pip import install_command

_IMPORT_NAMES = {
    "decord2": "decord",
    "ffmpeg-python": "ffmpeg",
    "opencv-python-headless": "cv2",
    "open-clip-torch": "open_clip",
    "pillow": "PIL",
}
_IMPORT_IN_SUBPROCESS = {"decord2"}
"""Packages whose import can crash or alter the process."""
_IMPORT_TIMEOUT_S = 120.0
"""This is generous because the first import from a slow disk takes long."""
_ALTERNATIVES = {"onnxruntime": ("onnxruntime-gpu", "onnxruntime-openvino", "onnxruntime-directml")}
"""Packages that provide the same module; only one of them can be installed."""
_ABSENT = "is not installed"
_CONFLICTING = ("opencv-python", "opencv-contrib-python", "opencv-contrib-python-headless")
"""Packages that overwrite the files of opencv-python-headless: the one installed last wins."""
_DEVELOPER_EXTRAS = {"dev", "docs", "test"}
_DAY_S = 24 * 3600.0
_MAX_FOLDERS = 10_000
"""Limit on the folders searched for leftovers, so that searching a whole disk ends in reasonable time."""


@dataclass(frozen=True)
class Finding:
    """The result of one check."""

    subject: str
    ok: bool
    """Whether nothing needs fixing; an optional part may still be missing."""
    text: str
    """What was found, or how to fix the problem."""
    missing: bool = False
    """Whether an optional part is missing or incomplete."""


def run_checks(folders: Sequence[Path] = (), thorough: bool = False) -> Iterator[Finding]:
    """Check packages, devices, codecs, weights and folders in turn. It never raises.

    Args:
        folders: folders to search, recursively, for temporary files of killed runs.
        thorough: also import torch and the packages of the extras, which is slow.
    """
    yield from _packages(thorough)
    checks: tuple[tuple[str, Callable[[], tuple[bool, str]]], ...] = (
        ("CUDA", lambda: _cuda(thorough)),
        *([("ONNX Runtime", _onnx_runtime)] if _is_installed("onnxruntime-gpu") else []),
        ("kernels", _kernels),
        ("encoders", _encoders),
        ("GPU encoders", _gpu_encoders),
        ("styles", _styles),
        ("RAFT", _raft),
        ("models folder", _models_folder),
        ("defaults", _defaults),
        ("left-overs", lambda: _leftovers(folders)),
    )
    for subject, check in checks:
        try:
            ok, text = check()
        except Exception as exc:  # report any failure, and continue with the other checks
            ok, text = False, f"can't be checked: {first_line(exc)}"
        yield Finding(subject, ok, text)


def _packages(thorough: bool) -> Iterator[Finding]:
    """Check scenivid itself, its dependencies, and the packages of each extra."""
    try:
        version, requirements = metadata.version("scenivid"), metadata.requires("scenivid") or []
    except metadata.PackageNotFoundError:
        yield Finding("scenivid", False, f"not installed: {REINSTALL_ADVICE}")
        return
    yield Finding("scenivid", True, f"{version}, Python {platform.python_version()}")
    extras: dict[str, list[str]] = {}
    for requirement in requirements:
        name = re.split(r"[^A-Za-z0-9._-]", requirement, maxsplit=1)[0]
        extra = re.search(r"extra == ['\"]([\w-]+)['\"]", requirement)
        if "python_version" not in requirement or _is_installed(name):  # skip backports that aren't installed
            extras.setdefault(extra[1] if extra else "", []).append(name)
    working = []
    for name in dict.fromkeys(extras.pop("", [])):
        reason = _import_problem(name)
        if reason is None:
            working.append(f"{name} {metadata.version(name)}")
        else:
            yield Finding(name, False, f"{reason}: {_reinstall_advice(name)}")
    yield Finding("packages", True, ", ".join(working))
    for conflict in filter(_is_installed, _CONFLICTING):
        advice = _reinstall_advice(conflict, "opencv-python-headless")
        yield Finding(conflict, False, f"overwrites files of opencv-python-headless: {advice}")
    for group in sorted(extras.keys() - _DEVELOPER_EXTRAS):
        reasons = {name: _import_problem(name, thorough) for name in extras[group]}
        problems = [f"{name} {why}" for name, why in reasons.items() if why]
        text = f"{'; '.join(problems)}: {install_command(group)}" if problems else "installed"
        ok = all(why in (None, _ABSENT) for why in reasons.values())
        yield Finding(f"extra {group}", ok, text, missing=ok and bool(problems))


def _reinstall_advice(*distributions: str) -> str:
    """The commands that replace packages. Unlike `--force-reinstall`, they respect all packages' bounds."""
    installed = " ".join(filter(_is_installed, distributions))
    return f"pip uninstall {installed}, then {REINSTALL_ADVICE}" if installed else REINSTALL_ADVICE


def _is_installed(distribution: str) -> bool:
    try:
        metadata.version(distribution)
    except metadata.PackageNotFoundError:
        return False
    return True


def _import_problem(distribution: str, do_import: bool = True) -> str | None:
    """Why a package can't be used, or None if it can. Without `do_import`, its module is only located."""
    if not any(map(_is_installed, (distribution, *_ALTERNATIVES.get(distribution, ())))):
        return _ABSENT
    name = distribution.lower().replace("_", "-")
    module = _IMPORT_NAMES.get(name, name.replace("-", "_"))
    if not do_import:
        return None if find_spec(module) else f"is installed but broken (there is no module {module})"
    if name in _IMPORT_IN_SUBPROCESS:
        return _subprocess_import_problem(module)
    try:
        import_module(module)
    except Exception as exc:  # a broken package can raise anything
        return f"is installed but broken ({first_line(exc)})"
    return None


def _subprocess_import_problem(module: str) -> str | None:
    command = [sys.executable, "-c", f"import {module}"]
    try:
        process = subprocess.run(
            command, capture_output=True, text=True, check=False, timeout=_IMPORT_TIMEOUT_S
        )
    except subprocess.TimeoutExpired:
        return f"is installed but broken (importing it timed out after {_IMPORT_TIMEOUT_S:g} s)"
    if process.returncode < 0:
        return f"is installed but broken (importing it crashes with signal {-process.returncode})"
    *_, last = process.stderr.strip().splitlines() or [f"importing it exits with status {process.returncode}"]
    return f"is installed but broken ({last[:120]})" if process.returncode else None


def _cuda(thorough: bool) -> tuple[bool, str]:
    from scenivid.machine.nvidia import nvidia_gpus, torch_install_command

    gpus = nvidia_gpus()
    if find_spec("torch") is None:
        if gpus is not None:
            return False, f"{', '.join(gpus.names)}: not used, because {gpus.why_unusable_without_torch()}"
        return True, f"no device; install torch with {torch_install_command()}"
    if gpus is None and not thorough and "rocm" not in metadata.version("torch"):
        return True, "no device: everything runs on the CPU"  # avoids the slow import of torch
    import torch

    if not torch.cuda.is_available():
        if gpus is not None and (reason := gpus.why_unusable(torch.version.cuda)):
            return False, f"{', '.join(gpus.names)}: not used, because {reason}"
        return True, f"no device: everything runs on the CPU, {count_noun(torch.get_num_threads(), 'thread')}"
    from scenivid.machine.devices import why_unusable

    devices = [(torch.cuda.get_device_name(i), why_unusable(i)) for i in range(torch.cuda.device_count())]
    unusable = [f"{name}: not used, because {reason}" for name, reason in devices if reason]
    return not unusable, "; ".join(unusable) or ", ".join(name for name, _ in devices)


def _kernels() -> tuple[bool, str]:
    from scenivid.imaging.jit.kernels import compiler_problem

    problem = compiler_problem()
    return problem is None, problem or "compiled by Numba at their first use"


def _onnx_runtime() -> tuple[bool, str]:
    import torch

    from scenivid.machine.nvidia import onnxruntime_requirement

    version, cuda = metadata.version("onnxruntime-gpu"), torch.version.cuda
    older = tuple(map(int, version.split(".")[:2])) < (1, 27)
    if cuda is None or older == cuda.startswith("12."):
        return True, f"onnxruntime-gpu {version}"
    requirement = onnxruntime_requirement(cuda)
    return False, f"onnxruntime-gpu {version} can't use this torch's CUDA {cuda}: pip install {requirement}"


def _encoders() -> tuple[bool, str]:
    import av

    from scenivid.video.writing.encoding.codecs import CODECS

    names = [codec.encoders[0].name for codec in CODECS.values()]
    missing = [name for name in names if name not in av.codecs_available]
    if missing:
        return False, f"no {', '.join(missing)}: {_reinstall_advice('av')}"
    return True, f"{', '.join(names)} (FFmpeg {av.ffmpeg_version_info})"


def _gpu_encoders() -> tuple[bool, str]:
    from scenivid.video.writing.encoding.codecs import CODECS
    from scenivid.video.writing.encoding.hardware import opens

    names = (f"{codec}_{kind}" for codec, spec in CODECS.items() for kind in spec.hardware_encoders)
    available = [name for name in names if opens(name)]
    return True, ", ".join(available) or "none is available: videos are encoded on the CPU"


def _styles() -> tuple[bool, str]:
    from scenivid.styles.presets import presets
    from scenivid.styles.zoo import built_in_names

    models = built_in_names()
    styles = [*models, *(name for name in presets() if name not in models)] if models else []
    return bool(styles), ", ".join(styles) or "none: reinstall scenivid"


def _raft() -> tuple[bool, str]:
    if find_spec("torch") is None:
        return True, "needs torch; optical flow uses DIS"
    from scenivid.weights.catalogue import RAFT_LARGE, RAFT_SMALL

    cached = [weights.name for weights in (RAFT_LARGE, RAFT_SMALL) if weights.is_cached]
    if cached:
        return True, f"published weights: {', '.join(cached)}"
    advice = "scenivid weights fetch raft-large downloads them now"
    return True, f"no published weights yet: the first run on CUDA downloads them; {advice}"


def _models_folder() -> tuple[bool, str]:
    from scenivid.styles.paths import models_dir

    path = models_dir()
    parent = next(folder for folder in (path, *path.parents) if folder.exists())
    ok = os.access(parent, os.W_OK)
    return ok, f"{path}" if ok else f"{path} can't be written: set SCENIVID_HOME"


def _defaults() -> tuple[bool, str]:
    from scenivid.machine.paths import config_file, misnamed_config

    path = config_file()
    if os.access(path, os.F_OK):
        return True, str(path)
    advice = misnamed_config(path)
    return advice is None, advice or f"none: {path} doesn't exist"


def _leftovers(folders: Sequence[Path]) -> tuple[bool, str]:
    from scenivid.machine.atomic import find_leftovers
    from scenivid.styles.paths import models_dir

    absent = [str(folder) for folder in folders if not folder.is_dir()]
    if absent:
        return False, f"no such folder: {', '.join(absent)}"
    walks = (os.walk(folder) for folder in (*folders, models_dir()))
    searched = islice((Path(directory) for walk in walks for directory, _, _ in walk), _MAX_FOLDERS)
    leftovers = sorted({path for directory in searched for path in find_leftovers(directory, _DAY_S)})
    if not leftovers:
        return True, "none older than a day"
    names = ", ".join(str(path) for path in leftovers[:5]) + (", …" if len(leftovers) > 5 else "")
    return True, f"{len(leftovers)} left by stopped runs, safe to delete unless you resume them: {names}"
