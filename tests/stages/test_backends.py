"""Each operation of `Backend` gives the same result for planes and for tensors. Both run on the CPU here."""

from __future__ import annotations

from collections.abc import Sequence
from fractions import Fraction
from itertools import count
from typing import Any

import numpy as np
import pytest
import torch
from scenes import pan
from torch import Tensor

from scenivid import ModelCard, Stylizer, load_style
from scenivid.anime.drawing.steps import DrawingOptions
from scenivid.imaging import colour
from scenivid.imaging.planes import Planes
from scenivid.motion.dis import Dis, Effort
from scenivid.pixels import Clip, to_pixels
from scenivid.stages.analyse.stage import Analyse, Schedule
from scenivid.stages.backend import Backend
from scenivid.stages.deflicker.stage import Deflicker
from scenivid.stages.expose import Expose
from scenivid.stages.finish.stage import Finish
from scenivid.stages.flatten import DrawingPlan, flatten_stages
from scenivid.stages.formats import FrameFormat
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import SegmentLengths, ShotTracker
from scenivid.stages.stylize.fetch import Fetch
from scenivid.stages.stylize.stage import FailurePolicy, Stylize
from scenivid.stages.tensor_backend import TensorBackend

SIZE, SMALL, FRAMES, CUT = (128, 192), (64, 96), 6, 4
STEP = 1 / 255
"""One step of 8 bits. Differences of a fraction of it come from rounding and from the order of operations."""


class Tint(Stylizer):
    """Changes the colours by an amount that flickers, draws lines, and fails on the given frames."""

    card = ModelCard(name="tint", architecture="own")

    def __init__(self, failing: Sequence[np.ndarray] = ()) -> None:
        self._failing = failing

    def translate(
        self, image: Tensor, cuts: Sequence[bool], state: Any, tile: int | None
    ) -> tuple[Tensor, int]:
        frames = []
        for number, frame in zip(count(state or 0), image):
            fails = any(np.abs(frame.numpy() - failing).max() < STEP for failing in self._failing)
            colours = frame * (torch.nan if fails else 0.8) + 0.08 * (number % 2)
            frames.append(torch.cat([colours, 1 - frame[1:2]]))
        return torch.stack(frames), (state or 0) + len(image)


class Run:
    """Two shots as the parts of one backend."""

    def __init__(self, tensors: bool, small: tuple[int, int] = SMALL) -> None:
        format, shots = FrameFormat(SIZE, small), ShotTracker(SegmentLengths(3))
        self.backend: Backend[Any] = PlaneBackend(format, shots, keeps_rgb=True)
        if tensors:
            self.backend = TensorBackend(format, shots, torch.device("cpu"), 3)
        frames = torch.cat([0.5 * pan(CUT, *SIZE, 1), 0.3 + 0.7 * pan(FRAMES - CUT, *SIZE, 1, seed=5)])
        clips = [Clip(to_pixels(frames[n : n + 1]), (Fraction(n, 25),)) for n in range(FRAMES)]
        self.parts = list(self.backend.split(clips, 0))
        self.notes: list[str] = []

    def through(self, *stages: Any) -> Run:
        for stage in stages:
            self.parts = [stage(part) for part in self.parts]
        return self

    def stylized(self, model: Stylizer | None = None, *before: Any) -> Run:
        stylize = Stylize(self.backend, model or Tint(), FailurePolicy("keep", self.notes))
        return self.through(Analyse(self.backend, Schedule(), Dis(), Effort.BRISK), *before, stylize)

    def images(self, field: str) -> np.ndarray:
        """A field of all frames, [T, C, h, w]."""
        return np.concatenate([_as_array(getattr(part, field)) for part in self.parts])


def _as_array(value: Any) -> np.ndarray:
    if isinstance(value, Planes):
        return np.concatenate([colour.to_rgb(value.luma, value.chroma, colour.RGB_MATRIX), value.line[None]])[
            None
        ]
    if isinstance(value, Clip):
        return value.array / 255
    return value.numpy() if isinstance(value, Tensor) else value[None]


def _both(small: tuple[int, int] = SMALL) -> tuple[Run, Run]:
    return Run(False, small), Run(True, small)


def _difference(runs: Sequence[Run], field: str) -> np.ndarray:
    return np.abs(runs[0].images(field) - runs[1].images(field))


def test_split_and_prepare_find_the_same_cuts_segments_and_images() -> None:
    runs = [run.through(Analyse(run.backend)) for run in _both()]
    for run in runs:
        assert [cut for part in run.parts for cut in part.cuts] == [n in (0, CUT) for n in range(FRAMES)]
        assert [part.number for part in run.parts if part.segment.begins] == [3]
    marks = [[part.segment.mark for part in run.parts if part.segment.ends] for run in runs]
    assert marks[0] == marks[1] and len(marks[0]) == 2
    assert _difference(runs, "rgb").max() < 0.01 * STEP


def test_estimate_motion_finds_the_same_flow() -> None:
    planes, tensors = (run.stylized() for run in _both())
    for index in (1, 2, 3):
        motion, batch = planes.parts[index].motion, tensors.parts[index // 3].motion.at(index % 3)
        assert np.abs(np.moveaxis(motion.flow, 2, 0) - batch.flow[0].numpy()).mean() < 0.1
        assert np.abs(motion.confidence - batch.confidence[0, 0].numpy()).mean() < 0.1  # chroma is subsampled


def test_upload_passes_the_same_images() -> None:
    def read(number: int, pts: Fraction, size: tuple[int, int], cut: bool) -> tuple[np.ndarray, bool]:
        return np.full((3, *size), number / 10 + cut / 100, np.float32), cut

    runs = [run.through(Analyse(run.backend), Fetch(run.backend, read)) for run in _both()]
    assert _difference(runs, "stylized").max() == 0


def test_stylize_gives_the_same_images_and_passes_the_state_on() -> None:
    assert _difference([run.stylized() for run in _both()], "stylized").max() < 0.01 * STEP


@pytest.mark.parametrize("failing", [[1], [3, 4, 5]])
def test_a_failed_frame_keeps_the_source_and_spares_the_others(failing: list[int]) -> None:
    model, runs = Tint(Run(True).stylized().images("rgb")[failing]), _both()
    for run in runs:
        run.stylized(model).through(Deflicker(run.backend, 0.7), Finish(run.backend, 1.0, 0.0))
        unchanged = (run.images("result") == run.images("source")).all((1, 2, 3))
        assert np.flatnonzero(unchanged).tolist() == failing
    assert runs[0].notes == runs[1].notes and len(runs[0].notes) == len(failing)
    assert _difference(runs, "result").mean() < 2 * STEP


def test_thumbnails_are_the_same() -> None:
    planes, tensors = (
        np.array([pair for part in run.stylized().parts for pair in run.backend.thumbnails(part, (32, 48))])
        for run in _both()
    )
    assert planes.shape == (FRAMES, 2, 3, 32, 48) and np.abs(planes - tensors).max() < 0.01 * STEP


def test_blend_source_gives_the_same_images() -> None:
    masks = [None if n % 2 else np.random.default_rng(n).random(SMALL, np.float32) for n in range(FRAMES)]
    runs = [run.stylized() for run in _both()]
    before = runs[0].images("stylized")
    for run in runs:
        run.parts = [
            run.backend.blend_source(part, masks[part.number :][: len(part.cuts)]) for part in run.parts
        ]
    assert _difference(runs, "stylized").max() < 0.01 * STEP
    assert np.abs(runs[0].images("stylized") - before)[::2].mean() > 5 * STEP


def test_deflicker_gives_the_same_images() -> None:
    runs = [run.stylized() for run in _both()]
    before = runs[0].images("stylized")
    for run in runs:
        run.through(Deflicker(run.backend, 0.7))
    assert _difference(runs, "stylized").mean() < STEP  # each backend uses its own flow
    assert np.abs(runs[0].images("stylized") - before)[1].mean() > 5 * STEP


@pytest.mark.parametrize("stroke_size", [SMALL, SIZE])
def test_exposure_and_flattening_give_the_same_images(stroke_size: tuple[int, int]) -> None:
    model, runs = load_style("ink", "cpu", precision="fp32"), _both()
    for run in runs:
        run.stylized(model, Expose(run.backend, 1.0, False))
        run.through(*flatten_stages(run.backend, DrawingPlan(DrawingOptions(), False, stroke_size)))
        run.through(Finish(run.backend, 1.0, 1.0))
    assert _difference(runs, "result").mean() < STEP  # each backend uses its own flow
    plain = Run(False).stylized(model)
    assert _difference([runs[0], plain.through(Finish(plain.backend, 1.0, 1.0))], "result").mean() > 5 * STEP


@pytest.mark.parametrize("tensors", [False, True])
def test_a_saved_history_continues_exactly(tensors: bool) -> None:
    run = Run(tensors).stylized()
    expected = run.through(Deflicker(run.backend, 0.7)).images("stylized")[3:]
    saved = next(dict(part.segment.after)["deflicker"] for part in run.parts if part.segment.ends)
    resumed = Run(tensors).stylized()
    resumed.parts = [part for part in resumed.parts if part.number >= 3]
    stage = Deflicker(resumed.backend, 0.7)
    stage.restore(saved)
    assert np.array_equal(resumed.through(stage).images("stylized"), expected)


@pytest.mark.parametrize("small", [SIZE, SMALL])
def test_finish_gives_the_same_pixels(small: tuple[int, int]) -> None:
    runs = [run.stylized().through(Finish(run.backend, 0.8, 0.6)) for run in _both(small)]
    assert _difference(runs, "result").mean() < 1.5 * STEP  # the guides are BT.709 and BT.601 luma
    assert all(part.stylized is None and part.rgb is None for run in runs for part in run.parts)
