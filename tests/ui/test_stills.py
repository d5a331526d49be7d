"""Somebody waits for each still: what costs time is done once, and thumbnails come last."""

from __future__ import annotations

import io
import os
import subprocess
import sys
import threading
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from PIL import Image
from servers import h264_clip

from scenivid.engine import model_cache
from scenivid.pixels import Clip
from scenivid.ui import stills as stills_module
from scenivid.ui.choices import NO_FILES, Choices
from scenivid.ui.images import poster
from scenivid.ui.sources import SourceFile, Sources
from scenivid.ui.stills import Still, StillRenderer
from scenivid.ui.storage import Storage


@pytest.fixture
def source(tmp_path: Path) -> SourceFile:
    h264_clip(tmp_path / "in.mp4", frames=30)
    return Sources(Storage(tmp_path / "home"), (tmp_path,)).find("me", "in.mp4")


def test_the_wait_policy_is_set_before_torch_loads() -> None:
    code = (
        "import importlib.abc, os, sys\n"
        "class Watch(importlib.abc.MetaPathFinder):\n"
        "    def find_spec(self, name, path=None, target=None):\n"
        "        if name == 'torch': os._exit(os.environ['OMP_WAIT_POLICY'] != 'PASSIVE')\n"
        "sys.meta_path.insert(0, Watch())\n"
        "import scenivid.ui.stills, scenivid.ui.server, scenivid.evaluation.flicker\n"
        "import torch\n"
        "raise AssertionError"  # it has gone by then
    )
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0


def test_a_style_is_loaded_once(source: SourceFile, monkeypatch: pytest.MonkeyPatch) -> None:
    created: list[object] = []
    once = model_cache.ModelCache._once

    def counted(self: model_cache.ModelCache, key: tuple[object, ...], make: object) -> object:
        return once(self, key, lambda: created.append(key) or make())  # type: ignore

    monkeypatch.setattr(model_cache.ModelCache, "_once", counted)
    stills = StillRenderer("cpu")
    stills.warm_up()
    known = len(created)
    for at in (0.2, 0.4, 0.8):
        stills.still("me", source, at, Choices())
    assert known > 0 and not [key for key in created[known:] if "aozora" in key]


def test_thumbnails_let_larger_stills_go_first(source: SourceFile, monkeypatch: pytest.MonkeyPatch) -> None:
    stills, painted, begun, go_on = StillRenderer("cpu"), [], threading.Event(), threading.Event()

    def paint(clip: object, choices: Choices, *size: object) -> Still:
        painted.append(choices.strength)
        begun.set()
        assert go_on.wait(30)
        return Still(b"", b"")

    monkeypatch.setattr(stills, "_render", paint)

    def ask(strength: float, thumbnail: bool) -> threading.Thread:
        style = replace(Choices(), strength=strength)
        # A still that waits for a slow analysis gives way too.
        thread = threading.Thread(target=lambda: stills.still("me", source, 0.1, style, thumbnail, wait_s=0))
        thread.start()
        return thread

    threads = [ask(0.1, True)]
    assert begun.wait(30)
    threads += [ask(0.2, True), ask(0.3, False)]
    while not stills._lock.waiting:
        threading.Event().wait(0.001)
    go_on.set()
    for thread in threads:
        thread.join(30)
    assert painted == [0.1, 0.3, 0.2]


def test_a_large_inference_size_is_rendered_before_downscaling(tmp_path: Path) -> None:
    h264_clip(tmp_path / "large.mp4", frames=1, size=(1920, 1080))
    source = Sources(Storage(tmp_path / "home"), (tmp_path,)).find("me", "large.mp4")
    stills = StillRenderer("cpu")
    for paint in ("auto", 1080):
        still = stills.still("me", source, 0.0, Choices(style="none", inference_size=paint))
        assert Image.open(io.BytesIO(still.after)).size == (1280, 720)
    sizes = {clip.pixels.shape[-1] for clip in stills._frames.values()}
    assert sizes == {1280, 1920}


def test_the_time_of_a_frame_leaves_out_what_loads_its_style(
    source: SourceFile, monkeypatch: pytest.MonkeyPatch
) -> None:
    times = iter([9.0, 0.5, 7.0])

    def paint(clip: Clip, *_: object) -> Clip:
        now[0] += next(times)
        return clip

    now = [0.0]
    monkeypatch.setattr(stills_module, "stylize_frame", paint)
    monkeypatch.setattr(stills_module.time, "perf_counter", lambda: now[0])
    stills = StillRenderer("cpu")
    for _ in range(2):
        assert stills.time_frame(source, Choices()) == (0.5, (96, 160))


def test_stills_have_square_pixels(tmp_path: Path) -> None:
    clip = h264_clip(tmp_path / "in.mp4", frames=2, aspect=Fraction(4, 3))
    source = Sources(Storage(tmp_path / "home"), (tmp_path,)).find("me", clip.name)
    still = StillRenderer("cpu").still("me", source, 0.0, Choices(style="none"))
    for image in (still.before, still.after, poster(clip)):
        assert Image.open(io.BytesIO(image)).size == (213, 96)


def test_the_default_time_skips_blank_frames(tmp_path: Path) -> None:
    clip = h264_clip(tmp_path / "in.mp4", frames=24, black=8)
    source = Sources(Storage(tmp_path / "home"), (tmp_path,)).find("me", clip.name)
    assert 0.25 < source.as_json()["poster"] < 0.5
    assert np.asarray(Image.open(io.BytesIO(poster(clip)))).std() > 30


def test_a_source_that_is_rewritten_with_its_size_and_date_is_read_again(tmp_path: Path) -> None:
    stills, levels = StillRenderer("cpu"), []
    for level in 40, 200:
        Image.new("RGB", (32, 32), (level,) * 3).save(tmp_path / "in.bmp")
        os.utime(tmp_path / "in.bmp", (0, 0))
        source = Sources(Storage(tmp_path / "home"), (tmp_path,)).find("me", "in.bmp")
        levels.append(stills.lossless(source, 0, Choices(style="none"), NO_FILES).array.mean())
    assert levels == [40, 200]
