"""Runs an ONNX network in OpenVINO, with the interface of an ONNX Runtime session.

OpenVINO can neither interrupt a loop nor limit its memory, so the network runs in a child process. A message
is a line of JSON, followed by arrays in the safetensors format.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import threading
import time
import weakref
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace
from typing import IO, Any

import numpy as np
from numpy.typing import NDArray
from safetensors.numpy import load, save

from scenivid.machine.cores import allocate_threads
from scenivid.machine.openvino_import import core, cpu_settings, import_openvino
from scenivid.machine.signals import ignore_keyboard_signals

PROVIDER = "OpenVINO"
Arrays = Mapping[str, NDArray[Any]]
_TYPES = {"f32": "tensor(float)", "f16": "tensor(float16)", "u8": "tensor(uint8)"}
_CONFINES_PATHS = 2026, 5
"""The first version known to refuse weights outside the model's folder; 2025.4 follows `..` and links."""
_EXTERNAL_DATA = rb"[\x00\x08]location"
"""The key that names a file of weights, after the last byte of its length in any protobuf encoding."""
_OUT_OF_MEMORY = 12
"""Exit status of a child that has exceeded its limit."""
_POLL_S = 0.02
"""Interval between checks of the memory; in this time, a network fills some 100 MB."""


class OpenVinoSession:
    """A network in a child process, which ends with this object, and is restarted after a failure."""

    def __init__(self, path: Path, max_bytes: int) -> None:
        self._command = [sys.executable, "-m", __name__, str(path.absolute()), str(max_bytes)]
        self._child: subprocess.Popen[bytes] | None = None
        self._signature: dict[str, Any] = {}
        self._lock = threading.Lock()

    def get_inputs(self) -> list[Any]:
        return [SimpleNamespace(**port) for port in self._describe()["inputs"]]

    def get_outputs(self) -> list[Any]:
        return [SimpleNamespace(**port) for port in self._describe()["outputs"]]

    def get_modelmeta(self) -> Any:
        return SimpleNamespace(custom_metadata_map=self._describe()["metadata"])

    def get_providers(self) -> list[str]:
        return [PROVIDER]

    def run(self, names: object, feed: Arrays, options: object = None) -> list[NDArray[Any]]:
        """Return the first output only. Raises RuntimeError or MemoryError."""
        return list(self._request(feed)[1].values())

    def cancel(self) -> None:
        """End the call that another thread is waiting for."""
        if self._child is not None:
            self._child.kill()

    def _describe(self) -> dict[str, Any]:
        self._signature = self._signature or self._request({})[0]
        return self._signature

    def _request(self, feed: Arrays) -> tuple[dict[str, Any], Arrays]:
        with self._lock:
            if self._child is None or self._child.poll() is not None:
                # The child imports what this process does, and nothing from the current folder.
                paths = os.pathsep.join([*filter(None, sys.path), str(Path(__file__).parents[3])])
                variables = os.environ | {"PYTHONPATH": paths, "PYTHONSAFEPATH": "1"}
                pipe, null = subprocess.PIPE, subprocess.DEVNULL
                self._child = subprocess.Popen(
                    self._command, stdin=pipe, stdout=pipe, stderr=null, env=variables
                )
                weakref.finalize(self, _close, self._child)
            assert self._child.stdin and self._child.stdout
            try:
                _send(self._child.stdin, {}, feed)
                header, arrays = _receive(self._child.stdout)
            except (OSError, ValueError) as exc:
                _close(self._child)
                if self._child.returncode == _OUT_OF_MEMORY:
                    raise MemoryError("it needs more memory than is available") from exc
                raise RuntimeError(f"OpenVINO ended with status {self._child.returncode}") from exc
        if "error" in header:
            raise RuntimeError(header["error"])
        return header, arrays


def _close(child: subprocess.Popen[bytes]) -> None:
    with suppress(OSError), child:  # closes the pipes, and waits
        child.kill()


def _send(pipe: IO[bytes], header: dict[str, Any], arrays: Arrays) -> None:
    data = save({name: np.require(array, requirements="C") for name, array in arrays.items()})
    pipe.writelines([json.dumps(header | {"bytes": len(data)}).encode(), b"\n", data])
    pipe.flush()


def _receive(pipe: IO[bytes]) -> tuple[dict[str, Any], Arrays]:
    header = json.loads(pipe.readline())
    if len(data := pipe.read(header["bytes"])) < header["bytes"]:
        raise BrokenPipeError
    return header, load(data)


def _compile(path: str) -> tuple[Any, dict[str, Any]]:
    """Return the compiled network and its signature."""
    # `read_model` alone would try the parsers of all other formats too.
    if not import_openvino().frontend.FrontEndManager().load_by_framework("onnx").supported(path):
        raise ValueError("it is damaged, or in another format")
    version = tuple(map(int, import_openvino().get_version().split(".")[:2]))
    if version < _CONFINES_PATHS and re.search(_EXTERNAL_DATA, Path(path).read_bytes()):
        raise ValueError("it has weights in other files, which this version of OpenVINO can't read safely")
    model = core().read_model(path)

    def describe(port: Any) -> dict[str, Any]:
        shape, kind = port.partial_shape, port.element_type.get_type_name()
        sides = (
            [side.get_length() if side.is_static else None for side in shape] if shape.rank.is_static else []
        )
        return {"name": port.any_name, "type": _TYPES.get(kind, kind), "shape": sides}

    metadata = model.get_rt_info("framework").astype(dict) if model.has_rt_info("framework") else {}
    return core().compile_model(model, "CPU", cpu_settings(False, allocate_threads(False))), {
        "inputs": [*map(describe, model.inputs)],
        "outputs": [*map(describe, model.outputs)],
        "metadata": {key: value.astype(str) for key, value in metadata.items()},
    }


def _watch(max_bytes: int) -> None:
    """End this process if it takes too much memory, or if its parent has ended."""
    import psutil  # only the child process needs it

    own = psutil.Process()
    parent = own.ppid()
    while own.memory_info().rss < max_bytes and own.ppid() == parent and psutil.pid_exists(parent):
        time.sleep(_POLL_S)
    os._exit(_OUT_OF_MEMORY)


def _serve(path: str, max_bytes: str) -> None:
    """Answer each message with the signature, and with the output if it has inputs."""
    ignore_keyboard_signals()
    threading.Thread(target=_watch, args=(int(max_bytes),), daemon=True).start()
    answers, network = os.fdopen(os.dup(1), "wb"), None
    os.dup2(2, 1)  # keep OpenVINO's own output out of the answers
    while True:
        _, feed = _receive(sys.stdin.buffer)
        try:
            if network is None:
                network, signature = _compile(path)
            _send(answers, signature, {"output": network(feed)[0]} if feed else {})
        except Exception as exc:  # OpenVINO's errors share no narrower class
            lines = [line for line in str(exc).splitlines() if line.strip() and "src/" not in line]
            _send(answers, {"error": " ".join(lines) or type(exc).__name__}, {})


if __name__ == "__main__":
    _serve(*sys.argv[1:])
