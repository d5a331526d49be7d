"""Check an installation: what is there, what is missing or broken, and what to do about it.

Nothing is imported before its own check: a package that is missing or broken is named, and the rest is
looked at all the same.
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

from scenivid.errors import count_noun

_IMPORT_NAMES = {
    "decord2": "decord",
    "ffmpeg-python": "ffmpeg",
    "opencv-python-headless": "cv2",
    "open-clip-torch": "open_clip",
    "pillow": "PIL",
}
"""Names to import of the packages that are called otherwise."""
_IMPORT_IN_SUBPROCESS = {"decord2"}
"""Packages whose import can crash or change the process: they are tried in a process of their own."""
_IMPORT_TIMEOUT_S = 120.0
"""Seconds after which an import counts as broken: long, since the first one from a slow disk takes its
time."""
_ALTERNATIVES = {"onnxruntime": ("onnxruntime-gpu", "onnxruntime-openvino", "onnxruntime-directml")}
"""Packages that bring the same module: only one of them can be installed."""
_ABSENT = "is not installed"
_CONFLICTING = ("opencv-python", "opencv-contrib-python", "opencv-contrib-python-headless")
"""Packages that overwrite the files of opencv-python-headless: the one installed last wins."""
_DEVELOPER_EXTRAS = {"dev", "docs"}
_DAY_S = 24 * 3600.0
_MAX_FOLDERS = 10_000
"""Folders that are searched for leftovers, at most, so that naming a whole disk doesn't take for ever."""


@dataclass(frozen=True)
class Finding:
    """One thing that was checked."""

    subject: str
    """What was checked, in a word or two."""
    ok: bool
    """Whether all is well; an optional part may be missing."""
    text: str
    """What is there, or what to do."""
    missing: bool = False
    """Whether an optional part is missing or incomplete."""


def run_checks(folders: Sequence[Path] = (), thorough: bool = False) -> Iterator[Finding]:
    """Check packages, devices, codecs, weights and folders, one after the other; never raises.

    Args:
        folders: where to look for what killed runs have left, their subfolders included.
        thorough: import torch and what the extras bring, too, which takes long.
    """
    yield from _packages(thorough)
    checks: tuple[tuple[str, Callable[[], tuple[bool, str]]], ...] = (
        ("CUDA", lambda: _cuda(thorough)),
        *([("ONNX Runtime", _onnx_runtime)] if _is_installed("onnxruntime-gpu") else []),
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
            good, text = check()
        except Exception as exc:  # whatever is broken, it is named and the rest is looked at
            good, text = False, f"can't be checked: {_reason(exc)}"
        yield Finding(subject, good, text)


def _packages(thorough: bool) -> Iterator[Finding]:
    """scenivid itself, what it needs, and what each extra adds."""
    try:
        own, wanted = metadata.version("scenivid"), metadata.requires("scenivid") or []
    except metadata.PackageNotFoundError:
        yield Finding("scenivid", False, "not installed: run `pip install .` in its folder")
        return
    yield Finding("scenivid", True, f"{own}, Python {platform.python_version()}")
    extras: dict[str, list[str]] = {}
    for requirement in wanted:
        name = re.split(r"[^A-Za-z0-9._-]", requirement, maxsplit=1)[0]
        extra = re.search(r"extra == ['\"]([\w-]+)['\"]", requirement)
        if "python_version" not in requirement or _is_installed(
            name
        ):  # those of old Pythons only where they are
            extras.setdefault(extra[1] if extra else "", []).append(name)
    sound = []
    for name in extras.pop("", []):
        reason = _import_problem(name)
        if reason is None:
            sound.append(f"{name} {metadata.version(name)}")
        else:
            yield Finding(name, False, f"{reason}: pip install --force-reinstall {name}")
    yield Finding("packages", True, ", ".join(sound))
    for rival in filter(_is_installed, _CONFLICTING):
        advice = f"pip uninstall {rival}, then pip install --force-reinstall opencv-python-headless"
        yield Finding(rival, False, f"overwrites files of opencv-python-headless: {advice}")
    for group in sorted(extras.keys() - _DEVELOPER_EXTRAS):
        reasons = {name: _import_problem(name, thorough) for name in extras[group]}
        bad = [f"{name} {why}" for name, why in reasons.items() if why]
        text = f'{"; ".join(bad)}: pip install "scenivid[{group}]"' if bad else "installed"
        good = all(why in (None, _ABSENT) for why in reasons.values())
        yield Finding(f"extra {group}", good, text, missing=good and bool(bad))


def _is_installed(distribution: str) -> bool:
    try:
        metadata.version(distribution)
    except metadata.PackageNotFoundError:
        return False
    return True


def _import_problem(distribution: str, tried: bool = True) -> str | None:
    """Why it can't be used; None if it can. Unless it is `tried`, it is looked for, not imported."""
    if not any(map(_is_installed, (distribution, *_ALTERNATIVES.get(distribution, ())))):
        return _ABSENT
    name = distribution.lower().replace("_", "-")
    module = _IMPORT_NAMES.get(name, name.replace("-", "_"))
    if not tried:
        return None if find_spec(module) else f"is installed but broken (there is no module {module})"
    if name in _IMPORT_IN_SUBPROCESS:
        return _subprocess_import_problem(module)
    try:
        import_module(module)
    except Exception as exc:  # what a broken package raises can be anything
        return f"is installed but broken ({_reason(exc)})"
    return None


def _subprocess_import_problem(module: str) -> str | None:
    """As `_import_problem`, found out in a process of its own."""
    command = [sys.executable, "-c", f"import {module}"]
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=_IMPORT_TIMEOUT_S)
    except subprocess.TimeoutExpired:
        return f"is installed but broken (importing it timed out after {_IMPORT_TIMEOUT_S:g} s)"
    if done.returncode < 0:
        return f"is installed but broken (importing it crashes with signal {-done.returncode})"
    *_, last = done.stderr.strip().splitlines() or [f"importing it exits with status {done.returncode}"]
    return f"is installed but broken ({last[:120]})" if done.returncode else None


def _cuda(thorough: bool) -> tuple[bool, str]:
    from scenivid.machine.nvidia import nvidia_gpus, torch_install_command

    cards = nvidia_gpus()
    if find_spec("torch") is None:
        here = f"{', '.join(cards.names)}: not used without torch" if cards else "no device"
        return cards is None, f"{here}; install torch with {torch_install_command()}"
    if cards is None and not thorough and "rocm" not in metadata.version("torch"):
        return True, "no device: everything runs on the CPU"  # without the seconds that torch takes
    import torch

    if not torch.cuda.is_available():
        if cards is not None and (reason := cards.why_unusable(torch.version.cuda)):
            return False, f"{', '.join(cards.names)}: not used, because {reason}"
        return True, f"no device: everything runs on the CPU, {count_noun(torch.get_num_threads(), 'thread')}"
    from scenivid.machine.devices import why_unusable

    seen = [(torch.cuda.get_device_name(i), why_unusable(i)) for i in range(torch.cuda.device_count())]
    old = [f"{name}: not used, because {reason}" for name, reason in seen if reason]
    return not old, "; ".join(old) or ", ".join(name for name, _ in seen)


def _onnx_runtime() -> tuple[bool, str]:
    import torch

    from scenivid.machine.nvidia import onnxruntime_requirement

    version, cuda = metadata.version("onnxruntime-gpu"), torch.version.cuda
    older = tuple(map(int, version.split(".")[:2])) < (1, 27)
    if cuda is None or older == cuda.startswith("12."):
        return True, f"onnxruntime-gpu {version}"
    wanted = onnxruntime_requirement(cuda)
    return False, f"onnxruntime-gpu {version} can't use this torch's CUDA {cuda}: pip install {wanted}"


def _encoders() -> tuple[bool, str]:
    import av

    from scenivid.video.writing.encoding.codecs import CODECS

    names = [codec.encoders[0].name for codec in CODECS.values()]
    missing = [name for name in names if name not in av.codecs_available]
    if missing:
        return False, f"no {', '.join(missing)}: pip install --force-reinstall av"
    return True, f"{', '.join(names)} (FFmpeg {av.ffmpeg_version_info})"


def _gpu_encoders() -> tuple[bool, str]:
    from scenivid.video.writing.encoding.codecs import CODECS
    from scenivid.video.writing.encoding.hardware import opens

    names = (f"{codec}_{kind}" for codec, table in CODECS.items() for kind in table.hardware_encoders)
    found = [name for name in names if opens(name)]
    return True, ", ".join(found) or "none is available: videos are encoded on the CPU"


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

    here = [weights.name for weights in (RAFT_LARGE, RAFT_SMALL) if weights.is_cached]
    if here:
        return True, f"published weights: {', '.join(here)}"
    return (
        True,
        "no published weights: optical flow uses DIS; scenivid weights fetch raft-large downloads them",
    )


def _models_folder() -> tuple[bool, str]:
    from scenivid.styles.paths import models_dir

    path = models_dir()
    parent = next(folder for folder in (path, *path.parents) if folder.exists())
    good = os.access(parent, os.W_OK)
    return good, f"{path}" if good else f"{path} can't be written: set SCENIVID_HOME"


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
    places = islice((Path(place) for walk in walks for place, _, _ in walk), _MAX_FOLDERS)
    found = sorted({path for place in places for path in find_leftovers(place, _DAY_S)})
    if not found:
        return True, "none older than a day"
    names = ", ".join(str(path) for path in found[:5]) + (", …" if len(found) > 5 else "")
    return True, f"{len(found)} left by killed runs, safe to delete: {names}"


def _reason(exc: Exception) -> str:
    return (str(exc).strip().splitlines() or [type(exc).__name__])[0][:120]
