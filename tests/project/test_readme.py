"""The README's commands run as written, offline, and in the base installation unless they need more."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys
import tomllib
from pathlib import Path

import imageio_ffmpeg
import pytest
from base_installation import NEEDS_MORE, create_base_installation, run_examples

import scenivid
from scenivid.cli import main

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"^```(\w*)\n(.*?)^```", README, re.DOTALL | re.MULTILINE)
LINES = [
    re.sub(r"\s+#.*", "", line) for language, block in BLOCKS if not language for line in block.splitlines()
]
FRAMES = 10
SHORT_TRAINING = (
    "finetune.run.steps=2", "pairs.candidates=16", "translator.pairs_first=2", "translator.run.steps=4",
    "style.run.steps=2", "crops=8",
)  # fmt: skip
REDRAW_SHEET = """
from PIL import Image, ImageOps
ImageOps.posterize(Image.open("sheet.png").convert("RGB"), 2).save("painted.png")
"""


def test_it_installs_only_extras_that_exist() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert "pip install ." in LINES
    assert set() < set(re.findall(r'"\.\[(\w+)\]"', README)) <= project["optional-dependencies"].keys()


@pytest.mark.slow
def test_its_commands_do_what_it_says(tmp_path, tmp_path_factory, monkeypatch, capsys) -> None:
    pytest.importorskip("decord")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("SCENIVID_STYLIZE_JSON", "1")
    monkeypatch.setattr("torch.hub.get_dir", lambda: str(tmp_path / "hub"))
    monkeypatch.setattr("scenivid.training.chain.evaluate.CLIP_FRAMES", 4)
    shrink = "-vf", "scale=192:108,fps=8", "-frames:v", str(FRAMES), "in.mp4"  # in place of the copy
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-i", ROOT / "examples/clip.mp4", *shrink], check=True)

    jobs = [(tmp_path, "python", block) for language, block in BLOCKS if language == "python"]
    (raft_options,) = re.findall(r"`(--decoder .*?)`", README)
    later = [["stylize", "in.mp4", "raft.mp4", *raft_options.split()]]
    for program, _, text in (line.partition(" ") for line in LINES):
        if program == "mkdir":
            Path(text).mkdir()
        elif program == "cp":
            assert (ROOT / text.split()[0]).is_file()
        elif program == "python":
            script, *arguments = text.split()
            subprocess.run([sys.executable, ROOT / script, *arguments], check=True)
        elif program != "scenivid":
            assert program in ("python3", "pip")
        elif NEEDS_MORE.search(text):
            later.append(shlex.split(text))
        elif text.startswith("eval "):  # the runner keeps only stderr, where --json puts the findings
            jobs.append((tmp_path, "scenivid", f"{text} --json"))
        else:
            jobs.append((tmp_path, "scenivid", text))
            if text.startswith("frame "):
                jobs.append((tmp_path, "python", REDRAW_SHEET))

    reports, messages = {}, {}
    results = run_examples(jobs, create_base_installation(tmp_path_factory.mktemp("base")))
    for (_, _, text), (status, errors, _) in zip(jobs, results, strict=True):
        assert status == 0, errors
        messages[text.split()[0]] = errors
    for words in later:
        if words[0] == "train":
            words += [f"--set={setting}" for setting in SHORT_TRAINING]
        with pytest.raises(SystemExit) as stopped:
            main(words)
        reports[words[2]], messages[words[0]] = capsys.readouterr()
        assert stopped.value.code == 0, messages[words[0]]

    for name in "out.mp4", "scene.mp4", "py.mp4", "mine.mp4", "trained.mp4":
        assert scenivid.probe(Path(name)).frames == FRAMES
    assert "E_warp" in messages["eval"]
    assert scenivid.probe("styled/demo").frames == scenivid.probe("shots/demo").frames > 1
    stages = json.loads(Path("runs/quick/chain.json").read_text())
    assert all(stages[name]["finished"] for name in ("finetune", "pairs", "translator", "lite"))
    assert "quick.safetensors" in messages["train"].partition("the trained style is")[2]
    resolved = json.loads(reports["raft.mp4"])["settings"]
    assert resolved["decoder"].startswith("decord") and resolved["flow"] == "raft-small"
