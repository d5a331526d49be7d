"""Features that only gain from the face models never download them."""

import socket
import urllib.request

import pytest
from effects.reference_cels import portrait
from PIL import Image

from scenivid.cli import main


@pytest.mark.usefixtures("own_home")
def test_painted_keyframes_of_a_face_suggest_the_models_and_download_nothing(tmp_path, monkeypatch, capsys):
    attempts = []

    def refuse(*arguments, **keywords):
        attempts.append(arguments)  # a run may catch the error, and continue without the download
        raise OSError("no network")

    monkeypatch.setattr(urllib.request.OpenerDirector, "open", refuse)
    monkeypatch.setattr(socket.socket, "connect", refuse)
    monkeypatch.setenv("TORCH_HOME", str(tmp_path / "torch"))
    monkeypatch.delenv("HF_HUB_OFFLINE", raising=False)
    (source := tmp_path / "frames").mkdir()
    face = Image.fromarray(portrait())
    for number in range(3):
        face.save(source / f"{number}.png")
    face.quantize(12).convert("RGB").save(painting := tmp_path / "painting.png")
    with pytest.raises(SystemExit) as stopped:
        main(["stylize", str(source), str(tmp_path / "out.mp4"), "--painted", str(painting)])
    assert stopped.value.code == 0 and not attempts
    assert "weights fetch faces" in " ".join(capsys.readouterr().err.split())
