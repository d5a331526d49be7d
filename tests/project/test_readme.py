"""The README's commands run as written, in order and offline, in a folder that holds only a small in.mp4."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import tomllib
from pathlib import Path

import imageio_ffmpeg
import pytest
from PIL import Image, ImageOps

import scenivid
from scenivid.cli import main

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text(encoding="utf-8")
LINES = [
    re.sub(r"\s+#.*", "", line)
    for block in re.findall(r"^```\n(.*?)^```", README, re.DOTALL | re.MULTILINE)
    for line in block.splitlines()
]
FRAMES = 10


def test_it_installs_only_extras_that_exist() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert "pip install ." in LINES
    assert set() < set(re.findall(r'"\.\[(\w+)\]"', README)) <= project["optional-dependencies"].keys()


@pytest.mark.slow
def test_its_commands_do_what_it_says(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    pytest.importorskip("decord")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setenv("SCENIVID_STYLIZE_JSON", "1")
    monkeypatch.setattr("torch.hub.get_dir", lambda: str(tmp_path / "hub"))
    monkeypatch.setattr("scenivid.ui.server.serve", lambda settings, ready: None)  # would serve forever
    monkeypatch.setattr("scenivid.training.chain.evaluate.CLIP_FRAMES", 4)
    shrink = "-vf", "scale=192:108,fps=8", "-frames:v", str(FRAMES), "in.mp4"  # `demo` leaves it in place
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-i", ROOT / "examples/clip.mp4", *shrink], check=True)

    reports, messages = {}, {}
    for line in LINES:
        program, *words = shlex.split(line)
        if program == "mkdir":
            Path(*words).mkdir()
        elif program == "scenivid":
            with pytest.raises(SystemExit) as stopped:
                main(words)
            out, messages[words[0]] = capsys.readouterr()
            assert stopped.value.code == 0, messages[words[0]]
            if words[0] == "stylize":
                reports[words[2]] = json.loads(out)
            if words[0] == "frame":  # the reader's part
                with Image.open(words[2]) as frame:
                    ImageOps.posterize(frame.convert("RGB"), 2).save("painted.png")
        else:
            assert program in ("python3", "pip"), line
    (call,) = re.findall(r"`(scenivid\.stylize\(.*?\))`", README)
    assert eval(call, {"scenivid": scenivid}).frames == FRAMES

    for name in "out.mp4", "mine.mp4", "trained.mp4", "fixed.mp4":
        assert scenivid.probe(Path(name)).frames == FRAMES
    assert "E_warp" in messages["eval"]
    assert len(list(Path("styled/city").iterdir())) == reports["shots/city/"]["frames"] > 1
    stages = json.loads(Path("runs/smoke/chain.json").read_text())
    assert all(stages[name]["finished"] for name in ("stylegan", "finetune", "pairs", "translator"))
    assert "smoke.safetensors" in messages["train"].partition("the trained style is")[2]
    resolved = reports["raft.mp4"]["settings"]
    assert resolved["decoder"].startswith("decord") and resolved["flow"] == "raft-small"
