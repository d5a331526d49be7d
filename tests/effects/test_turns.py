"""Compositing in a pool of threads."""

import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from itertools import accumulate

import numpy as np
import pytest
import torch
from small_runs import read
from test_composited_runs import _assert_resume_and_workers_agree, _by_backend
from test_people_runs import pan  # noqa: F401

from scenivid.effects.light import Glow
from scenivid.effects.textures.parameters import TEXTURES
from scenivid.effects.turns import Turn
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.errors import InputError
from scenivid.machine.slots import hold_slot
from scenivid.stages.shots import SegmentLengths


@pytest.fixture
def cores(monkeypatch):
    def pretend(count):
        for module in ("engine.build", "stages.plane_backend"):
            monkeypatch.setattr(f"scenivid.{module}.available_cores", lambda: count)

    return pretend


def test_a_step_runs_in_order_even_if_frames_start_in_reverse_or_skip_it():
    order = []

    def composite(number, turn):
        if number % 3:
            with turn.in_order("step"):
                order.append(number)
        turn.end()

    turns = list(enumerate(accumulate(range(11), lambda previous, _: Turn(previous), initial=Turn())))
    with ThreadPoolExecutor(len(turns)) as pool:
        list(pool.map(composite, *zip(*reversed(turns), strict=True)))
    assert order == [number for number in range(12) if number % 3]


def test_any_number_of_threads_gives_the_same_bytes(pan, tmp_path, segmenter, cores, monkeypatch):  # noqa: F811
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 3))
    style = tmp_path / "all.toml"
    style.write_text('base = "none"\n' + "".join(f"[textures.{name}]\n" for name in TEXTURES))
    settings = StylizeSettings(str(style), faces="anime", sky="dusk", only="people", codec="ffv1", batch=5)
    stylize(pan, tmp_path / "serial.mkv", replace(settings, serial=True))
    cores(1)
    batched = _by_backend(pan, settings, "cpu", tensors=True)
    cores(5)
    _assert_resume_and_workers_agree(pan, tmp_path, settings)
    assert torch.equal(read(tmp_path / "serial.mkv")[0], read(tmp_path / "whole.mkv")[0])
    assert np.array_equal(_by_backend(pan, settings, "cpu", tensors=True), batched)


def test_an_error_in_one_frame_ends_the_run(pan, tmp_path, cores, monkeypatch):  # noqa: F811
    def fail(self, scene):
        if scene.number == 4:
            raise InputError("frame 4")

    monkeypatch.setattr(Glow, "__call__", fail)
    cores(4)
    with pytest.raises(InputError, match="frame 4"):
        stylize(pan, tmp_path / "out.mkv", StylizeSettings("retro", glow=0.5))


def test_a_frame_that_waits_for_an_earlier_one_leaves_its_slot_to_that():
    slots, has_slot = threading.Semaphore(1), threading.Event()
    first = Turn()

    def composite_second():
        with hold_slot(slots):
            has_slot.set()
            Turn(first).end()

    second = threading.Thread(target=composite_second)
    second.start()
    has_slot.wait()
    got_slot = slots.acquire(timeout=10)
    first.end()
    if got_slot:
        slots.release()
    second.join()
    assert got_slot
