"""Entry point of the portable build: it starts the web UI, or the command line that it is given."""

from __future__ import annotations

import multiprocessing
import runpy
import sys
from itertools import dropwhile
from pathlib import Path

_INTERPRETER_FLAGS = ("-B", "-E", "-I", "-P", "-S", "-s")
"""Python's flags that isolate it from its surroundings, which a frozen program is anyway."""


def main() -> None:
    """Run this program's arguments, as Python would where scenivid calls `sys.executable`."""
    multiprocessing.freeze_support()
    words = list(dropwhile(_INTERPRETER_FLAGS.__contains__, sys.argv[1:]))
    if words[:1] == ["-m"]:
        sys.argv = words[1:]
        runpy.run_module(words[1], run_name="__main__", alter_sys=True)
    elif words[:1] == ["-c"]:
        exec(words[1], {"__name__": "__main__"})
    elif words and words[0].endswith(".py") and Path(words[0]).is_file():
        sys.argv = words
        runpy.run_path(words[0], run_name="__main__")
    else:
        from scenivid.cli import main

        main(words or ["ui"])


if __name__ == "__main__":
    main()
