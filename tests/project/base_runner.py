"""Runs commands in one process of a base installation, and prints their results as JSON.

Standard input is a JSON list of [folder, kind, text]. The kind is "scenivid", "python" or "script".
A result is the exit status, stderr, and the names of the files that the command wrote.
"""

from __future__ import annotations

import io
import json
import os
import runpy
import shlex
import sys
import traceback
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from shared_networks import share_networks

from scenivid.cli import main
from scenivid.ui.server import ServerSettings, serve


def serve_locally(settings: ServerSettings, ready: object) -> None:
    """Start the web UI on a free local port, and stop at once."""
    with patch("uvicorn.Server.run"):
        serve(replace(settings, host="127.0.0.1", port=0), lambda address: None)


def run(kind: str, text: str) -> int:
    """The exit status of a command line, a piece of Python, or a script with its arguments."""
    try:
        if kind == "scenivid":
            main(
                [str(Path(word).expanduser()) if word.startswith("~") else word for word in shlex.split(text)]
            )
        elif kind == "python":
            exec(text, {})
        else:
            with patch("sys.argv", text.split()):
                runpy.run_path(sys.argv[0], run_name="__main__")
    except SystemExit as stop:
        return int(stop.code or 0)
    except Exception:
        traceback.print_exc()
        return 1
    return 0


def list_files() -> set[tuple[str, int]]:
    return {(str(path), path.stat().st_mtime_ns) for path in Path().rglob("*") if path.is_file()}


if __name__ == "__main__":
    results = []
    with (
        share_networks(),
        patch("scenivid.ui.server.serve", serve_locally),
        patch("scenivid.cli.bench.measure.SIZES", ((64, 96),)),
        patch("scenivid.cli.bench.baselines._MATRIX_SIDE", 64),
    ):
        for folder, kind, text in json.load(sys.stdin):
            os.chdir(folder)
            before = list_files()
            with redirect_stderr(io.StringIO()) as errors, redirect_stdout(io.TextIOWrapper(io.BytesIO())):
                status = run(kind, text)
            results.append((status, errors.getvalue().strip(), [name for name, _ in list_files() - before]))
    json.dump(results, sys.stdout)
