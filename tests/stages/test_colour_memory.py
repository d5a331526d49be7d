"""Slow flicker is removed, real changes pass, and a run that looks ahead resumes exactly."""

from __future__ import annotations

import io
import tempfile
from dataclasses import replace
from fractions import Fraction
from types import SimpleNamespace
from unittest.mock import patch

import cv2
import numpy as np
import pytest
from small_runs import Stop, read_array

import scenivid
from scenivid.engine import session, spool
from scenivid.engine.build import Request, build
from scenivid.pixels import Clip
from scenivid.stages.colour_memory.history import Link, Observation, Sample, extend_history
from scenivid.stages.colour_memory.look_ahead import LookAhead
from scenivid.stages.pipeline import Stopwatch
from scenivid.stages.shots import SegmentLengths

SIZE = (48, 64)
RATE = 8
COUNT = 28
TINT = 16 * np.sin(np.arange(COUNT) * 2 * np.pi / 14)[:, None, None, None] * np.reshape([1, 0, -1], (3, 1, 1))
"""Slow flicker, in levels."""


def pan(seed=0, speed=1):
    """A moving texture in levels, [T, 3, H, W]."""
    noise = np.random.default_rng(seed).normal(size=(SIZE[0], SIZE[1] + COUNT, 3))
    scene = np.moveaxis(120 + 220 * cv2.GaussianBlur(noise, (0, 0), 2.5), 2, 0)
    return np.stack([scene[..., speed * index :][..., : SIZE[1]] for index in range(COUNT)])


def to_bytes(video):
    return video.round().clip(0, 255).astype(np.uint8)


def deflicker(source, styled, every=1, options=(), **fields):
    """Run the stages of `scenivid deflicker`. With `reader=None`, they can't look ahead."""
    prestylized = SimpleNamespace(
        short_side=SIZE[0],
        has_gaps=every > 1,
        has_own_frame=lambda pts: pts * RATE % every == 0,
        stylized_frame=lambda number, pts, size, cut: (to_bytes(styled[number]) / np.float32(255), cut),
    )
    settings = scenivid.StylizeSettings(style="none", flow="dis", **dict(options))
    fields = {"reader": SimpleNamespace(info=SimpleNamespace(rate_hz=RATE))} | fields
    with patch.object(Request, "open_analysis", return_value=None):
        chain = build(Request(settings, SIZE, prestylized=prestylized, **fields))
    clips = [Clip(frame[None], (Fraction(index, RATE),)) for index, frame in enumerate(to_bytes(source))]
    with chain.running(chain.parts(clips), Stopwatch()) as results:
        return np.concatenate([part.result.array for part in results]).astype(float)


def tint_of(result):
    return (result - pan())[:, 0, :, 20:-20].mean((1, 2))


@pytest.mark.parametrize(("every", "remaining"), [(1, 1 / 3), (3, 0.6)])
def test_slow_flicker_is_removed(every, remaining):
    before = tint_of(deflicker(pan(), pan() + TINT, every, colour_memory=False))
    after = tint_of(deflicker(pan(), pan() + TINT, every))
    assert after.std() < min(remaining * before.std(), TINT[:, 0].std() / 5)


def test_a_later_change_comes_into_view_without_a_jump():
    source, ones = np.zeros((3, 4, 4), np.float32), np.ones((4, 4), np.float32)
    link, queue, past = Link(source[:2], ones, ones), LookAhead(block=16), None
    for number in range(96):
        sample = Sample.of(source, source + np.float32(number >= 64) * 20 / 255)
        past = extend_history(past, link, sample)
        queue.add(number, [Observation(sample, past, number, link)])
    levels = [255 * queue.take().mean() for _ in range(64)]
    assert levels[32] == 0 and levels[-1] > 5
    assert np.abs(np.diff(levels)).max() < 0.5


def test_a_higher_consistency_is_steadier():
    low, usual, high = (
        tint_of(deflicker(pan(), pan() + TINT, options={"consistency": value})).std()
        for value in (0.4, 0.7, 1)
    )
    assert high < 0.7 * usual < 0.5 * low


def test_live_frames_are_steadied_by_earlier_ones_alone():
    whole = deflicker(pan(), pan() + TINT, reader=None)
    assert np.array_equal(whole[:9], deflicker(pan()[:9], pan() + TINT, reader=None))
    assert tint_of(whole).std() < 0.6 * tint_of(deflicker(pan(), pan() + TINT, colour_memory=False)).std()


RAMP = np.clip((np.arange(COUNT) - 4) / 20, 0, 1)[:, None, None, None]
CHANGES = {
    "fade": lambda: pan() * (1 - RAMP),
    "lamp": lambda: pan() * np.where(RAMP > 0.5, 1.1, 1),
    "dissolve": lambda: pan() * (1 - RAMP) + pan(1) * RAMP,
}
GRADES = {"curve": lambda x: 255 * (x.clip(0) / 255) ** 1.6, "negative": lambda x: 255 - x}


@pytest.mark.parametrize("grade", GRADES)
@pytest.mark.parametrize("change", CHANGES)
def test_a_real_change_passes_at_once(change, grade):
    source = CHANGES[change]()
    styled = GRADES[grade](source)
    with_memory, without = (
        np.abs(deflicker(source, styled, colour_memory=on) - styled).mean((1, 2, 3)) for on in (True, False)
    )
    assert (with_memory - without).max() < 1  # level, in the worst frame


def test_no_colour_crosses_a_cut():
    source = pan()
    source[13:] = 255 * (np.arange(SIZE[0]) > 24)[:, None]
    assert np.array_equal(deflicker(source, source + TINT)[:13], deflicker(source[:13], source + TINT))


def test_no_colour_bleeds_around_a_moving_figure():
    source = pan(speed=0).mean(1, keepdims=True).repeat(3, 1)
    styled = source.copy()
    for index in range(COUNT):
        figure = np.s_[index, :, 14:34, 2 * index : 2 * index + 10]
        source[figure] = 0.5 * pan(1)[0, 0, :20, :10]
        styled[figure] = source[figure] + np.reshape([90, 0, -30], (3, 1, 1))
    with_memory, without = (
        np.abs(deflicker(source, styled, colour_memory=on) - styled) for on in (True, False)
    )
    assert np.percentile(with_memory - without, 99.5) <= 3


def test_black_bars_stay_black():
    source = pan()
    source[:, :, :8] = source[:, :, -8:] = 0
    assert not deflicker(source, source + TINT)[:, :, :8].any()


@pytest.mark.torch
def test_batches_on_a_gpu_are_corrected_like_planes(monkeypatch):
    from simulated_cuda import SimulatedCuda

    planes = deflicker(pan(), pan() + TINT)
    cuda = SimulatedCuda(monkeypatch)
    with cuda.use():
        few, many = (deflicker(pan(), pan() + TINT, 1, {"batch": n}, device=cuda.device) for n in (5, 32))
    assert np.abs(few - many).max() <= 1
    assert np.abs(few - planes).mean() < 1


@pytest.fixture
def render(tmp_path, monkeypatch):
    """Deflicker files, in segments that end within blocks."""
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(7))
    for name, video in {"source": pan(), "styled": pan() + TINT}.items():
        (tmp_path / name).mkdir()
        for index, frame in enumerate(to_bytes(video)):
            cv2.imwrite(str(tmp_path / name / f"{index:02d}.png"), np.moveaxis(frame, 0, 2))
    settings = scenivid.StylizeSettings(device="cpu", codec="ffv1", fps=Fraction(RATE), resume=True)

    def run(name, progress=None):
        scenivid.deflicker_video(
            tmp_path / "source", tmp_path / "styled", tmp_path / name, settings, progress
        )
        return read_array(tmp_path / name)[0]

    return run


def stop(done, total):
    if done > 8:
        raise Stop


def test_a_resumed_run_is_exact_wherever_its_frames_wait(render, monkeypatch):
    whole = render("whole.mkv")
    monkeypatch.setattr(spool, "_MEMORY_BYTES", 0)
    with pytest.raises(Stop):
        render("out.mkv", stop)
    counts = []
    assert np.array_equal(render("out.mkv", lambda done, _: counts.append(done)), whole)
    assert counts[0] == 8


def test_a_run_that_began_without_the_memory_continues_without_it(render, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr(session, "build", lambda request: build(replace(request, colour_memory=False)))
        whole = render("whole.mkv")
        with pytest.raises(Stop):
            render("out.mkv", stop)
    assert np.array_equal(render("out.mkv"), whole)
    assert not np.array_equal(render("new.mkv"), whole)


def test_the_file_of_waiting_frames_does_not_grow(monkeypatch):
    file = io.BytesIO()
    monkeypatch.setattr(spool, "_MEMORY_BYTES", 0)
    monkeypatch.setattr(tempfile, "TemporaryFile", lambda dir: file)
    store, frames = spool.Spool(None), to_bytes(pan())
    for count in (3, 1, 2, 3):
        take = store.put(Clip(frames[-count:], (Fraction(0),) * count))
        assert np.array_equal(take().array, frames[-count:])
    assert len(file.getvalue()) == frames[:3].nbytes


class Negative(scenivid.Stylizer):
    card = scenivid.ModelCard("negative", "own")

    def paint(self, rgb, cut, state):
        return 1 - rgb, None


@pytest.mark.parametrize(("stylizer", "expected"), [(None, None), (Negative(), "causal")])
def test_only_models_from_elsewhere_get_the_memory(stylizer, expected):
    settings = scenivid.StylizeSettings(style="aozora")
    assert build(Request(settings, SIZE, stylizer=stylizer)).resolved.get("colour_memory") == expected


@pytest.mark.parametrize("size", [(1, 1), (2, 301), (35, 3)])
def test_frames_of_any_shape_pass(size):
    video = np.random.default_rng(0).integers(30000, 31000, (3, *size, 4), np.uint16)
    for frame in scenivid.frames(video, stylizer=Negative()):
        assert frame.pixels[..., :3].min() > 2**15
