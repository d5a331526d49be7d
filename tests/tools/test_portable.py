"""The portable build's scripts and the release workflows, as far as they can be checked without a build."""

import os
import queue
import subprocess
import sys

from scripts import ROOT, load_script

from scenivid.cli import browser
from scenivid.cli.bench import monitor
from scenivid.imaging.jit import precompile

libraries = load_script("portable/libraries.py")
WORKFLOWS = {path.stem: path.read_text("utf-8") for path in (ROOT / ".github" / "workflows").glob("*.yml")}


def test_the_launcher_runs_the_script_with_which_bench_measures(tmp_path):
    launcher = [sys.executable, str(ROOT / "portable" / "start.py")]
    subprocess.run([*launcher, monitor.__file__, str(tmp_path / "used"), *launcher, "-c", "pass"], check=True)
    assert float((tmp_path / "used").read_text().split()[1]) > 0


def test_the_launcher_runs_a_compile_worker(monkeypatch, tmp_path):
    popen = subprocess.Popen
    launcher = [sys.executable, str(ROOT / "portable" / "start.py")]
    monkeypatch.setattr(subprocess, "Popen", lambda words, **how: popen([*launcher, *words[1:]], **how))
    monkeypatch.setattr(precompile, "RECORD", tmp_path / "record.txt")
    precompile.RECORD.write_text("no.kernel kernel ()")  # a worker answers without compiling
    with precompile.Precompiler(for_later_runs=True) as compiler:
        compiler._start()
        ((_, reader),) = compiler._workers
        reader.join(60)
    assert compiler._done == {"no.kernel"}


def test_only_the_cpu_parts_of_openvino_are_shipped():
    needed = [
        "openvino.dll",
        "openvino_intel_cpu_plugin.dll",
        "tbb12.dll",
        "openvino_tensorflow_lite_frontend.dll",
        "openvino_onnx_frontend.dll",
        "openvino_ir_frontend.dll",  # reads cached models
    ]
    unused = [
        "openvino_intel_npu_compiler.dll",
        "libopenvino_intel_gpu_plugin.so",
        "openvino_tensorflow_frontend.dll",
        "openvino.lib",
        "cache.json",
    ]
    entries = [(f"openvino\\libs\\{name}", name, "BINARY") for name in needed + unused]
    assert [source for _, source, _ in libraries.used(entries)] == needed


def test_each_macos_wheel_keeps_its_own_copy_of_a_library(tmp_path):
    vendored = ["av/.dylibs/libharfbuzz.0.dylib", "PIL/.dylibs/libharfbuzz.0.dylib", "av/video/frame.so"]
    names = [*vendored, "openvino/libs/libopenvino.dylib", "libpython.dylib"]
    for folder, text in (("site", "original"), ("build", "relinked")):
        for name in names:
            (tmp_path / folder / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / folder / name).write_text(text)
    entries = [(name, str(tmp_path / "site" / name), "BINARY") for name in names]
    libraries.restore_vendored(
        [*entries, ("libharfbuzz.0.dylib", vendored[0], "SYMLINK")], tmp_path / "build"
    )
    assert [name for name in names if (tmp_path / "build" / name).read_text() == "original"] == vendored


def test_the_browser_starts_without_the_builds_libraries(monkeypatch):
    started = queue.Queue()
    monkeypatch.setattr(browser.subprocess, "run", lambda words, env, **_: started.put((words, env)))
    monkeypatch.setattr(browser.shutil, "which", lambda name: name)
    monkeypatch.setattr(sys, "platform", "linux")
    monkeypatch.setattr(sys, "frozen", True, raising=False)
    monkeypatch.setenv("LD_LIBRARY_PATH", "/build:/mine")
    monkeypatch.setenv("LD_LIBRARY_PATH_ORIG", "/mine")
    browser._launch("http://127.0.0.1:1/")
    words, environment = started.get(timeout=30)
    assert (words, environment["LD_LIBRARY_PATH"]) == (["xdg-open", "http://127.0.0.1:1/"], "/mine")
    assert os.environ["LD_LIBRARY_PATH"] == "/build:/mine"
    assert browser.system_environment({"LD_LIBRARY_PATH": "/build"}) == {}


def test_the_site_is_neither_deployed_from_a_tag_nor_attached_to_the_release():
    deploying = [text for text in WORKFLOWS.values() if "name: github-pages" in text]
    assert deploying and not any("tags:" in text for text in deploying)
    assert 'pattern: "release-*"' in WORKFLOWS["release"]
