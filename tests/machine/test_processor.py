"""The CPU's name and features, as Linux and torch report them."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from scenivid.machine import processor as module
from scenivid.machine.processor import Processor, processor

LAPTOP = """processor : 0
model name\t: Core of 2021
flags\t\t: sse2 avx avx2 avx_vnni

processor : 1
flags\t\t: amx_tile
"""
SERVER = "flags : avx2 avx512f avx512_vnni avx512_bf16 amx_bf16 amx_tile\n"
SMALL = "processor : 0\nFeatures : fp asimd asimddp\n"


@pytest.mark.parametrize(
    ("text", "machine", "there"),
    [
        (LAPTOP, "x86_64", ["AVX2", "VNNI"]),
        (SERVER, "x86_64", ["AVX2", "AVX-512", "VNNI", "bf16", "AMX"]),
        (SMALL, "aarch64", ["NEON", "dot products"]),
        ("", "riscv64", []),
    ],
)
def test_features_are_read_from_cpuinfo_on_linux(
    text: str, machine: str, there: list[str], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    reported = tmp_path / "cpuinfo"
    reported.write_text(text)
    monkeypatch.setattr(module, "_CPUINFO", reported)
    monkeypatch.setattr("platform.machine", lambda: machine)
    found = processor()
    assert [name for name, has in found.instructions.items() if has] == there
    assert found.name == "Core of 2021" if text == LAPTOP else found.name


@pytest.mark.parametrize("asked", [{"cpu_name": "Apple M9", "neon": True, "bf16": True, "sve": 0}, None])
def test_features_are_read_from_torch_on_other_systems(
    asked: dict[str, object] | None, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    cpu = SimpleNamespace(get_capabilities=lambda: asked) if asked else SimpleNamespace()
    monkeypatch.setattr(module, "_CPUINFO", tmp_path / "none")
    monkeypatch.setattr(module, "torch", SimpleNamespace(cpu=cpu))
    monkeypatch.setattr("platform.machine", lambda: "arm64")
    found = processor()
    if asked is None:  # an older torch
        assert found.instructions == {} and str(found) == found.name != ""
    else:
        assert str(found) == "Apple M9: has NEON, bf16; lacks dot products, i8mm"


def test_a_processor_that_has_everything_lacks_none() -> None:
    assert str(Processor("X", {"AVX2": True})) == "X: has AVX2; lacks none"
