"""A run on the simulated device continues after it has run out of memory."""

import threading
from dataclasses import replace
from fractions import Fraction
from functools import cache
from types import SimpleNamespace

import numpy as np
import pytest
import torch
from flickering import Flickering
from scenes import pan
from simulated_cuda import SimulatedCuda

from scenivid import InputError, StylizeSettings
from scenivid.engine.build import Request, build
from scenivid.pixels import Clip, to_pixels
from scenivid.stages.pipeline import Stage, Stopwatch
from scenivid.stages.shots import SegmentLengths

SIZE = (64, 96)
FRAMES = 4
PLAIN = StylizeSettings(style="none", flow="dis", batch=2, guard="on", glow=0.5, inference_size="full")
DRAWN = replace(PLAIN, layers="on")


class FailsOnce(Stage):
    """Runs out of memory in the second batch, as late as the stage can."""

    def __init__(self, stage, wait=lambda: None):
        self.name, self.state, self.restore = stage.name, stage.state, stage.restore
        self._stage, self._wait, self._calls = stage, wait, 0

    def __call__(self, batch):
        self._calls += 1
        if self._calls != 2:
            return self._stage(batch)
        if self.name != "composite":  # which uses the device only for its first step
            self._stage(batch)
        self._wait()
        raise torch.OutOfMemoryError("CUDA out of memory.")


def footage(count=FRAMES, size=SIZE):
    return Clip(to_pixels(pan(count, *size, 2)), tuple(Fraction(index, 25) for index in range(count)))


def run(settings, failing=None, clips=None, wait=lambda: None, size=SIZE, capacity=2**30, **fields):
    model = Flickering()
    model.card = replace(model.card, flats=float(settings.layers == "on"))
    with pytest.MonkeyPatch.context() as monkeypatch:
        cuda = SimulatedCuda(monkeypatch)
        request = Request(settings, size, cuda.device, **{"stylizer": model} | fields)
        clips = clips or [footage()]
        with cuda.use():
            chain = build(request)
            cuda.memory.capacity = capacity
            stages = [FailsOnce(stage, wait) if stage.name == failing else stage for stage in chain.stages]
            with replace(chain, stages=stages).running(chain.parts(clips), Stopwatch()) as results:
                parts = list(results)
    frames = np.concatenate([part.result.array for part in parts]).astype(int)
    return SimpleNamespace(parts=parts, frames=frames, notes=request.notes, peak=cuda.memory.peak)


@cache
def undisturbed(drawn):
    return run(DRAWN if drawn else PLAIN).frames


@pytest.mark.parametrize(
    ("stage", "drawn"),
    [
        *((stage, False) for stage in ("analyse", "stylize", "guard", "deflicker", "finish", "composite")),
        *(
            pytest.param(stage, True, marks=pytest.mark.slow)
            for stage in ("matte", "expose", "surfaces", "flatten", "fill")
        ),
    ],
)
def test_a_video_survives_a_failure_in_each_stage(stage, drawn):
    result = run(DRAWN if drawn else PLAIN, stage)
    assert [(part.number, len(part.result)) for part in result.parts] == [(0, 2), (2, 1), (3, 1)]
    assert np.abs(result.frames - undisturbed(drawn)).max() <= 1
    assert ["--batch 1" in note for note in result.notes] == [True]


def test_a_run_continues_after_cudnn_9_fails_to_allocate():
    class Cramped(Flickering):
        def translate(self, image, cuts, state, tile):
            if len(image) > 1:
                raise RuntimeError("cuDNN error: CUDNN_STATUS_INTERNAL_ERROR_DEVICE_ALLOCATION_FAILED")
            return image, None

    assert "--batch 1" in run(PLAIN, clips=[footage(2)], stylizer=Cramped()).notes[0]


def test_a_run_continues_in_the_memory_of_a_single_frame():
    clips = [footage(8)]
    single = run(replace(PLAIN, batch=1, serial=True), clips=clips)
    result = run(replace(PLAIN, batch=4), clips=clips, capacity=single.peak)
    assert np.abs(result.frames - single.frames).max() <= 1
    assert len(result.notes) == 1


def test_tiles_are_the_last_resort_unless_the_user_forbids_them():
    class Wide(Flickering):
        def translate(self, image, cuts, state, tile):
            image.new_empty(2**16, tile or 2**13)
            return image, None

    options = {"clips": [footage(1, (32, 400))], "size": (32, 400), "stylizer": Wide()}
    assert "--tile 384" in run(PLAIN, **options).notes[0]
    with pytest.raises(torch.OutOfMemoryError):
        run(replace(PLAIN, tile="none"), **options)


def test_a_divided_batch_keeps_the_edges_of_its_segment():
    first, second, third = run(PLAIN, "finish", segment_lengths=SegmentLengths(2)).parts
    assert [(part.segment.begins, part.segment.ends) for part in (second, third)] == [
        (True, False),
        (False, True),
    ]
    assert [name for name, _ in third.segment.after] == [name for name, _ in first.segment.after]


def test_a_video_stylized_elsewhere_is_read_once():
    numbers = []

    def read(number, pts, size, cut):
        numbers.append(number)
        return np.full((3, *size), 0.5, np.float32), cut

    video = SimpleNamespace(stylized_frame=read, has_gaps=False, has_own_frame=None, short_side=None)
    assert len(run(PLAIN, "fetch", prestylized=video).parts) == 3
    assert numbers == list(range(FRAMES))


def test_a_damaged_source_is_still_reported():
    is_read = threading.Event()

    def damaged():
        yield footage()
        is_read.set()
        raise InputError("damaged")

    with pytest.raises(InputError, match="damaged"):
        run(PLAIN, "finish", damaged(), is_read.wait)
