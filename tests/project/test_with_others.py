"""The page about other programs: its commands and its code work, with a filter for the diffusion model."""

from __future__ import annotations

import re
import shlex
import sys
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any

import av
import numpy as np
import pytest
from paintings import panned, repainted
from PIL import Image

from scenivid.cli import main

PAGE = (Path(__file__).resolve().parents[2] / "docs" / "integrations.md").read_text(encoding="utf-8")


def scenivid(line: str, *more: str) -> None:
    program, *words = shlex.split(line)
    assert program == "scenivid"
    with pytest.raises(SystemExit) as stopped:
        main([*words, *more, "--quiet"])
    assert stopped.value.code == 0, line


class Model:
    """Takes what the real one takes, and gives sides that are multiples of eight, as it does."""

    @classmethod
    def from_pretrained(cls, name: str, *, torch_dtype: Any, use_safetensors: bool) -> Model:
        return cls()

    def to(self, device: str) -> Model:
        return self

    def __call__(self, prompt: str, *, image: Image.Image, strength: float, generator: Any) -> Any:
        size = image.width // 8 * 8, image.height // 8 * 8
        return SimpleNamespace(images=[Image.fromarray(repainted(np.asarray(image.resize(size))))])


def test_the_page_leads_to_two_films(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    own_home: None,
) -> None:
    monkeypatch.chdir(tmp_path)
    diffusers = ModuleType("diffusers")
    diffusers.AutoPipelineForImage2Image = Model  # type: ignore[attr-defined]
    monkeypatch.setitem(sys.modules, "diffusers", diffusers)
    panned(tmp_path / "film", 1, 2)
    scenivid("scenivid stylize film in.mp4 --style none")
    first, few, all_of_them, every = re.findall(r"`(scenivid \w+ in.mp4 [^`]*)`", PAGE)
    (code,) = re.findall(r"^```python\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL)
    scenivid(first)
    exec(code, {})
    assert len(list(Path("painted").iterdir())) == 2
    scenivid(few, "--device", "cpu")
    scenivid(all_of_them)
    Path("painted").rename("few")
    exec(code.replace("to-paint", "all").replace('glob("*.png"))', 'glob("*.png"))[::3]'), {})
    assert len(list(Path("painted").iterdir())) == 6
    scenivid(every, "--device", "cpu", "--overwrite")
    with av.open("out.mp4") as film:
        assert sum(1 for _ in film.decode(video=0)) == 16
