"""`doctor` names what is missing or broken, and looks at the rest all the same."""

from __future__ import annotations

import os
import sys
import time
from importlib import metadata
from pathlib import Path

import pytest
import torch

from scenivid.cli import main
from scenivid.cli.doctor.installation import Finding, _onnx_runtime, run_checks
from scenivid.video.writing.encoding import hardware


def _examine(monkeypatch: pytest.MonkeyPatch, requirements: list[str]) -> dict[str, Finding]:
    monkeypatch.setattr(metadata, "requires", lambda name: requirements)
    return {finding.subject: finding for finding in run_checks()}


def test_a_healthy_installation_has_nothing_to_fix(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    found = _examine(monkeypatch, ["torch>=2.4", "av", 'nothing-at-all>=1; extra == "onnx"'])
    assert all(finding.ok for finding in found.values())
    assert "torch" in found["packages"].text and "av" in found["packages"].text
    assert 'pip install "scenivid[onnx]"' in found["extra onnx"].text
    with pytest.raises(SystemExit) as stopped:
        main(["doctor"])
    assert stopped.value.code == 0
    assert "scenivid[onnx]" in "".join(capsys.readouterr().out.split())


def test_extras_are_looked_for_and_only_imported_when_asked(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setitem(sys.modules, "onnx", None)  # its import fails
    monkeypatch.setattr("scenivid.cli.doctor.installation.find_spec", lambda name: object())
    monkeypatch.setattr(metadata, "version", _here)
    expected = ["onnx; extra == 'onnx'", "nothing-at-all; extra == 'more'"]
    quick = _examine(monkeypatch, expected)
    assert quick["extra onnx"] == Finding("extra onnx", True, "installed")
    assert quick["extra more"].ok and quick["extra more"].missing
    thorough = {finding.subject: finding for finding in run_checks(thorough=True)}
    assert "onnx is installed but broken" in thorough["extra onnx"].text and not thorough["extra onnx"].ok
    with pytest.raises(SystemExit, match="0"):
        main(["doctor"])
    (line,) = (line for line in capsys.readouterr().out.splitlines() if "extra more" in line)
    assert line.split()[0] == "missing"


def _here(name: str) -> str:
    if name == "nothing-at-all" or name.startswith(("opencv", "onnxruntime-")):
        raise metadata.PackageNotFoundError(name)
    return "1.0"


def test_every_package_of_ours_that_is_installed_has_the_module_it_is_looked_for_by() -> None:
    found = {finding.subject: finding.text for finding in run_checks()}
    assert not [text for text in found.values() if "there is no module" in text]


def test_a_missing_package_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    found = _examine(monkeypatch, ["nothing-at-all>=1", "torch"])
    assert not found["nothing-at-all"].ok
    assert found["nothing-at-all"].text == "is not installed: run `pip install .` in scenivid's folder"
    assert found["encoders"].ok


def test_a_broken_package_is_named_and_nothing_dies(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    for module in ("av", "imageio_ffmpeg"):
        monkeypatch.setitem(sys.modules, module, None)
    found = _examine(monkeypatch, ["av", "imageio-ffmpeg", "torch", "decord2"])
    assert {name for name, finding in found.items() if not finding.ok} >= {
        "av",
        "imageio-ffmpeg",
        "encoders",
    }
    assert "installed but broken" in found["av"].text and "decord2" in found["packages"].text
    with pytest.raises(SystemExit) as stopped:
        main(["doctor"])
    assert stopped.value.code == 1
    assert "pip uninstall av, then run `pip install .` in" in " ".join(capsys.readouterr().out.split())


def test_the_encoders_in_hardware_that_open_here_are_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hardware, "opens", lambda name: name.endswith("_qsv"))
    assert _examine(monkeypatch, [])["GPU encoders"].text == "h264_qsv, hevc_qsv, av1_qsv"
    monkeypatch.setattr(hardware, "opens", lambda name: False)
    assert _examine(monkeypatch, [])["GPU encoders"].text.startswith("none is available")


@pytest.mark.parametrize(
    ("version", "cuda", "says"),
    [("1.32.0", "12.6", 'pip install "onnxruntime-gpu<1.27"'),
     ("1.26.0", "13.2", 'pip install "onnxruntime-gpu>=1.27"'),
     ("1.32.0", "13.2", "onnxruntime-gpu 1.32.0"), ("1.26.0", "12.6", "onnxruntime-gpu 1.26.0")],
)  # fmt: skip
def test_an_onnx_runtime_for_another_cuda_is_named(
    monkeypatch: pytest.MonkeyPatch, version: str, cuda: str, says: str
) -> None:
    monkeypatch.setattr(torch.version, "cuda", cuda)
    monkeypatch.setattr(metadata, "version", lambda name: version)
    good, text = _onnx_runtime()
    assert text.endswith(says) and good == ("pip" not in says)


def test_a_second_opencv_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    real = metadata.version
    monkeypatch.setattr(metadata, "version", lambda name: "4.12" if name == "opencv-python" else real(name))
    found = _examine(monkeypatch, ["opencv-python-headless"])
    remedy = (
        "pip uninstall opencv-python opencv-python-headless, then run `pip install .` in scenivid's folder"
    )
    assert found["opencv-python"].text.endswith(remedy)


def test_what_killed_runs_have_left_is_named_after_a_day(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    (tmp_path / "deep").mkdir()
    old, new = tmp_path / "deep" / ".old.mp4.ab12.part", tmp_path / ".new.mp4.cd34.part"
    for path in (old, new):
        path.touch()
    monkeypatch.setattr(metadata, "requires", lambda name: [])  # the packages have their own tests
    yesterday = time.time() - 25 * 3600
    os.utime(old, (yesterday, yesterday))
    with pytest.raises(SystemExit):
        main(["doctor", str(tmp_path)])
    said = "".join(capsys.readouterr().out.split())
    assert ".old.mp4" in said and ".new.mp4" not in said


def test_a_folder_that_is_not_there_is_named(tmp_path: Path) -> None:
    (found,) = (each for each in run_checks((tmp_path / "nowhere",)) if each.subject == "left-overs")
    assert not found.ok and found.text.startswith("no such folder: ")


@pytest.mark.parametrize(
    ("does", "said"),
    [
        ("raise ImportError('no libav here')", "ImportError: no libav here"),
        ("import os; os.abort()", "importing it crashes with signal 6"),
        ("import sys; sys.exit(3)", "importing it exits with status 3"),
    ],
)
def test_decord_is_tried_where_its_end_harms_nobody(
    does: str, said: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delitem(sys.modules, "decord", raising=False)  # an earlier test may have imported it
    (tmp_path / "decord.py").write_text(does)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    found = _examine(monkeypatch, ["decord2"])
    assert found["decord2"].text.startswith(f"is installed but broken ({said})")
    assert "decord" not in sys.modules
