"""Records which kernels typical runs load, so that a first run can compile them on all cores.

As a script, it renews scenivid/imaging/jit/record.txt. It needs the face models.
"""

import os
import sys
import tempfile
from collections import Counter
from concurrent.futures import ProcessPoolExecutor
from contextlib import chdir
from dataclasses import is_dataclass
from pathlib import Path
from pkgutil import resolve_name

from warm_up import KERNELS, ROOT, stylize

from scenivid.imaging import pointwise
from scenivid.imaging.jit import kernels, precompile, vector_loop, vectors
from scenivid.weights.wheel import FACES

FACE, SKY = ROOT / "examples" / "demo.mp4", ROOT / "examples" / "clip.mp4"
RUNS = [
    (FACE, "1080p", ""),
    (FACE, "540p", ""),
    (SKY, "720p", ""),
    (SKY, "720p", "--style aozora"),
]
"""A clip, the size to which it is converted first, and options. A formula's kernel depends on which of its
arguments have the same size, and the inference size is that of the source only up to about 540p."""


def record(clip, size, options):
    """The lines of the record for one run, in the order of their first use."""
    with ProcessPoolExecutor(1, max_tasks_per_child=1) as pool:  # a process loads each kernel only once
        return pool.submit(_record_here, clip, size, options).result()


def describe_tree(tree):
    """The inverse of `precompile.build_tree`."""
    if is_dataclass(tree):
        return {_full_name(type(tree)): describe_tree(tuple(vars(tree).values()))}
    return tuple(map(describe_tree, tree)) if isinstance(tree, tuple) else 0


def _record_here(clip, size, options):
    lines, formulas = {}, {}

    def add(function, kind, details):
        assert resolve_name(_full_name(function))
        lines[f"{_full_name(function)} {kind} {details!r}"] = None

    def on_trace(trace, formula, arguments):
        formulas[trace.loop] = formula, describe_tree(arguments)

    def on_loop(loop, pattern):
        formula, structure = formulas[loop]
        add(formula, "formula", (structure, pattern))

    def on_generated(_, emitter, *parameters):
        if emitter.emit is not vector_loop._emit:
            add(emitter.emit, "generated", parameters)

    _observe(kernels._Kernel, "load", lambda kernel, types: add(kernel.__wrapped__, "kernel", types))
    _observe(pointwise.Trace, "__init__", on_trace)
    _observe(vector_loop.VectorLoop, "load", on_loop)
    _observe(vectors, "generated_kernel", on_generated)
    with tempfile.TemporaryDirectory() as scratch, chdir(scratch):
        Path("clip.mp4").write_bytes(clip.read_bytes())
        stylize(f"clip.mp4 in.mp4 --style none --size {size} --start 1.2 --duration 0.2")
        stylize(f"in.mp4 out.mp4 {options}")
    return list(lines)


def _observe(owner, name, listener):
    """Pass the arguments of each call of a function to a listener, once the call has returned."""
    function = getattr(owner, name)

    def call(*arguments):
        result = function(*arguments)
        listener(*arguments)
        return result

    setattr(owner, name, call)


def _full_name(definition):
    return f"{definition.__module__}.{definition.__qualname__}"


def main():
    if not FACES.is_cached:
        sys.exit("The face models are missing: run `scenivid weights fetch faces`")
    os.environ.setdefault("NUMBA_CACHE_DIR", str(KERNELS))
    # Workers begin with what most runs need, and among that with what those need last.
    uses = Counter(line for run in RUNS for line in reversed(record(*run)))
    precompile.RECORD.write_text("".join(f"{line}\n" for line, _ in uses.most_common()), newline="\n")


if __name__ == "__main__":
    main()
