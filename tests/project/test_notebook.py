"""The Colab notebook's cells run in order on the CPU, with a tiny clip. test_readme.py runs its training."""

import json
import runpy
import shlex
import shutil
import subprocess
import tomllib
from pathlib import Path
from zipfile import ZipFile

import imageio_ffmpeg
import pytest

import scenivid
from scenivid.cli import main

ROOT = Path(__file__).resolve().parents[2]
NOTEBOOK = json.loads((ROOT / "examples/colab.ipynb").read_text(encoding="utf-8"))
SETUP, *SHELL_CELLS = ("".join(cell["source"]) for cell in NOTEBOOK["cells"] if cell["cell_type"] == "code")
FRAMES = 4


def test_without_a_copy_of_the_project_it_says_what_to_do(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit, match="upload it"):
        exec(SETUP, {})


@pytest.mark.slow
@pytest.mark.torch
def test_its_commands_run_on_the_cpu(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setattr("scenivid.machine.devices._may_have_cuda", lambda: False)
    with ZipFile("scenivid.zip", "w") as archive:
        for name in "pyproject.toml", "examples/colab.ipynb", "examples/posters.py":
            archive.write(ROOT / name, f"my copy/{name}")
    shrink = "-vf", "scale=192:108,fps=2", "-frames:v", str(FRAMES), "in.mp4"
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-i", ROOT / "examples/clip.mp4", *shrink], check=True)

    exec(SETUP, variables := {})
    messages = {}
    for line in "\n".join(SHELL_CELLS).format_map(variables).splitlines():
        match shlex.split(line):
            case ["!pip", "install", "--quiet", requirement]:
                folder, _, extra = requirement.removesuffix("]").rpartition("[")
                project = tomllib.loads(Path(folder, "pyproject.toml").read_text(encoding="utf-8"))
                assert extra in project["project"]["optional-dependencies"]
            case ["!mkdir", "-p", folder]:
                Path(folder).mkdir()
            case ["!python", script, folder]:
                draw = runpy.run_path(script)["main"]
                draw.__globals__["COUNT"] = 2
                draw(Path(folder))
            case ["!scenivid", "train", *_, "--out", folder]:
                assert line[1:] in (ROOT / "README.md").read_text(encoding="utf-8").splitlines()
                Path(folder).mkdir(parents=True)
                shutil.copy(ROOT / "scenivid/weights/cel.safetensors", Path(folder, "quick.safetensors"))
            case ["!scenivid", command, *arguments]:
                with pytest.raises(SystemExit) as stopped:
                    main([command, *arguments])
                messages[command] = "".join(capsys.readouterr())
                assert stopped.value.code == (1 if command == "doctor" else 0), messages[command]
            case _:
                pytest.fail(f"this test can't run {line}")

    assert any(Path("posters").iterdir())
    assert "no GPU was found" in messages["doctor"]
    assert "E_warp" in messages["eval"]
    for name in "out.mp4", "styled/demo", "trained.mp4":
        assert scenivid.probe(name).frames == FRAMES
