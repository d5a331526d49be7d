"""Detects the CPU's name and the instruction sets that speed up inference."""

from __future__ import annotations

import platform
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path

from scenivid.machine.lazy import torch

_CPUINFO = Path("/proc/cpuinfo")
_X86 = {
    "AVX2": {"avx2"},
    "AVX-512": {"avx512f"},
    "VNNI": {"avx512vnni", "avxvnni"},
    "bf16": {"avx512bf16", "amxbf16"},
    "AMX": {"amxtile"},
}
_ARM = {"NEON": {"asimd", "neon"}, "dot products": {"asimddp", "dot"}, "i8mm": {"i8mm"}, "bf16": {"bf16"}}
"""Instruction sets by the names that Linux and torch use, without underscores."""


@dataclass(frozen=True)
class Processor:
    """The name and features of a CPU."""

    name: str
    instructions: dict[str, bool]
    """Whether it has each instruction set that matters; empty if unknown."""

    def __str__(self) -> str:
        if not self.instructions:
            return self.name
        has, lacks = (
            ", ".join(name for name, present in self.instructions.items() if present == expected) or "none"
            for expected in (True, False)
        )
        return f"{self.name}: has {has}; lacks {lacks}"


def processor() -> Processor:
    """Describe this machine's CPU, from /proc/cpuinfo on Linux and from torch elsewhere."""
    try:
        name, flags = _parse_cpuinfo(_CPUINFO.read_text())
    except OSError:
        # Older versions of torch lack this function.
        capabilities: dict[str, object] = (
            getattr(torch.cpu, "get_capabilities", dict)() if find_spec("torch") else {}
        )
        name = str(capabilities.get("cpu_name", ""))
        flags = {flag for flag, has in capabilities.items() if has is True}
    flags = {flag.replace("_", "") for flag in flags}
    known = _X86 if platform.machine().lower() in ("x86_64", "amd64") else _ARM
    instructions = {name: bool(flags & any_of) for name, any_of in known.items()} if flags else {}
    return Processor(name or platform.processor() or platform.machine(), instructions)


def _parse_cpuinfo(text: str) -> tuple[str, set[str]]:
    """Name and flags of the first core."""
    lines = (line.partition(":") for line in text.partition("\n\n")[0].splitlines())
    values = {key.strip().lower(): value.strip() for key, _, value in lines}
    return values.get("model name", ""), set(values.get("flags", values.get("features", "")).split())
