"""A preview has the sky and the light that a run has at its frame."""

import io
import json
from contextvars import copy_context
from dataclasses import replace
from fractions import Fraction
from unittest.mock import Mock

import av
import cv2
import numpy as np
import pytest
from PIL import Image

from scenivid.effects import layers
from scenivid.effects.sky.layer import Sky
from scenivid.engine import session, stylize
from scenivid.engine.analysis import store
from scenivid.engine.observer import serial_parts
from scenivid.engine.preview import lead_in
from scenivid.engine.preview.cuts import cuts_between
from scenivid.engine.preview.shot_analyser import ShotAnalyser
from scenivid.engine.stream import frames
from scenivid.perception.recall import use_store
from scenivid.perception.sky import SkyDetection
from scenivid.progress import Meter
from scenivid.stages.shots import SegmentLengths
from scenivid.ui.choices import Choices, exact_time
from scenivid.ui.sources import SourceFile, cached_probe
from scenivid.ui.stills import StillRenderer
from scenivid.ui.work.preview import frame_file, render_preview

pytestmark = pytest.mark.slow
CHOICES = Choices(style="ink", sky="day")
CUT = 26
FIRST_PTS = 20


@pytest.fixture
def source(tmp_path, monkeypatch):
    """Two pans at 10 fps, over ground that grows brighter."""

    def segment(rgb):
        return SkyDetection(np.float32(rgb[..., 2] - rgb[..., 0] > 0.25), True, None)

    monkeypatch.setattr(layers, "sky_segmenter", lambda: segment)
    with av.open(str(path := tmp_path / "in.mp4"), "w") as file:
        stream = file.add_stream("libx264", rate=10, width=192, height=128, options={"crf": "8"})
        for index in range(CUT + 8):
            shot, age = divmod(index, CUT)
            ground = cv2.resize(np.random.default_rng(shot).uniform(20, 90, (24, 48)), (256, 128))
            image = np.uint8(ground[:, 2 * age : 2 * age + 192, None].repeat(3, 2) * min(1 + age / 6, 2.5))
            image[: 24 if shot else 70] = 60, 110, 200
            frame = av.VideoFrame.from_ndarray(image, "rgb24")
            frame.pts = FIRST_PTS + index
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return SourceFile.from_info("", path, cached_probe(path))


@pytest.fixture
def stores(monkeypatch, tmp_path):
    monkeypatch.setattr(store, "use_store", use_store)
    yield
    store.forget_source(tmp_path / "in.mp4")


@pytest.fixture
def steps(monkeypatch):
    """The numbers of the frames that were analysed."""
    numbers, step = [], ShotAnalyser.step
    monkeypatch.setattr(
        ShotAnalyser,
        "step",
        lambda self, clip: numbers.append(10 * clip.pts[0] - FIRST_PTS) or step(self, clip),
    )
    return numbers


def rendered(source, choices, frame):
    start = exact_time(choices.start or 0)
    settings = replace(choices.settings("cpu"), start=start, duration=Fraction(frame + 1, 10) - start, crf=4)
    with av.open(str(stylize(source.path, source.path.with_name("out.mp4"), settings).output)) as file:
        return list(file.decode(video=0))[-1].to_image()


def differences(jpeg, image):
    """Levels between the skies, and between the mean levels of the ground.

    Skies are compared in blocks, because YUV frames get their high clouds at half the resolution.
    """
    gap = np.asarray(Image.open(io.BytesIO(jpeg)).reduce(8), float) - np.asarray(image.reduce(8))
    return np.array([abs(gap[:2]).mean(), abs(gap[10:].mean())])


@pytest.mark.parametrize(
    ("options", "frame"),
    [({}, 7), ({"start": 0.2}, 7), ({}, CUT + 7), ({"shots": [{"at": "3f", "cut": True}]}, 7)],
)
def test_a_still_has_the_clouds_and_the_exposure_of_the_render(source, options, frame, monkeypatch):
    skies, replace_sky = {}, Sky._replace

    def record(layer, scene, shot, *more):
        skies[10 * scene.time_s - FIRST_PTS] = (
            shot.layout,
            repr(shot.tracking.pose),
            shot.hour,
            scene.light.gain.item(),
            scene.light.levels.offset.item(),
        )
        replace_sky(layer, scene, shot, *more)

    monkeypatch.setattr(Sky, "_replace", record)
    choices, stills = replace(CHOICES, **options), StillRenderer("cpu")
    image = rendered(source, choices, frame)
    expected = skies.pop(frame)
    provisional = stills.still("me", source, frame / 10, choices, wait_s=0)
    assert provisional.lead_in < 1 and skies.pop(frame) != expected
    final = stills.still("me", source, frame / 10, choices, wait_s=1e3)
    assert final.lead_in == 1 and skies.pop(frame) == expected
    sky, ground = differences(final.after, image)
    assert sky < differences(provisional.after, image)[0] / 2
    assert ground < 3  # levels; unlike the render, a still has no history


@pytest.mark.parametrize("frame", [7, CUT + 7])
def test_a_still_from_stylize_is_the_preview(source, tmp_path, frame):
    preview = StillRenderer("cpu").lossless(source, frame / 10, CHOICES, {})
    stylize(source.path, tmp_path / "still.png", CHOICES.settings("cpu"), start=frame / 10)
    assert np.array_equal(Image.open(tmp_path / "still.png"), preview.array[0].transpose(1, 2, 0))


def test_a_still_has_the_options_of_its_shot(source, tmp_path):
    options = {"start": (CUT + 7) / 10, "style": "ink"}
    stylize(source.path, tmp_path / "entry.png", shots=[{"at": CUT / 10, "sky": "night"}], **options)
    stylize(source.path, tmp_path / "run.png", sky="night", **options)
    assert np.array_equal(Image.open(tmp_path / "entry.png"), Image.open(tmp_path / "run.png"))


def test_play_continues_the_shot_and_ends_at_the_trim_handle(source, service):
    choices = replace(CHOICES, start=0.1, duration=0.8)
    expected = rendered(source, choices, 8)
    task = service.start_preview("me", source, 0.6, choices, draft=True)
    render_preview(json.loads(json.dumps({**task.values, "folder": task.folder}, default=str)), Meter(print))
    assert service.task_json(task)["frames"]["with"] == 3
    assert differences(frame_file(task.folder, "with", 2).read_bytes(), expected).max() < 4


def test_an_analysis_in_slices_gives_the_same_and_sliders_do_not_repeat_it(source, steps):
    stills = StillRenderer("cpu")
    slices = [stills.still("me", source, 0.4, CHOICES, wait_s=1e-9) for _ in range(4)]
    assert [still.lead_in for still in slices] == [0.25, 0.5, 0.75, 1]
    moved = replace(CHOICES, strength=0.6, line_width=2, exposure=1, saturation=0.5, glow=1, consistency=0.2)
    assert stills.still("me", source, 0.4, moved, small=True).lead_in == 1
    assert stills.still("me", source, 2.0, Choices(style="cel")).lead_in == 1
    assert steps == [0, 1, 2, 3, 4]
    assert slices[-1].after == StillRenderer("cpu").still("me", source, 0.4, CHOICES).after


@pytest.mark.usefixtures("stores")
def test_a_long_analysis_opens_its_source_once_and_scrubbing_back_repeats_nothing(source, steps, monkeypatch):
    monkeypatch.setattr(lead_in, "open_at", opened := Mock(wraps=lead_in.open_at))
    stills = StillRenderer("cpu")
    slices = [stills.follow_shot(source, 2.0, CHOICES, {}, 1e-9)[1] for _ in range(20)]
    assert slices[-2] < slices[-1] == 1 and opened.call_count == 1
    steps.clear()
    assert stills.follow_shot(source, 1.4, CHOICES, {}, 1e3)[1] == 1 and not steps


@pytest.mark.usefixtures("stores")
@pytest.mark.parametrize("options", [{}, {"style": "scene", "size": "96p"}, {"start": 0.2}])
def test_a_rendered_source_needs_no_lead_in_and_has_the_same_stills(source, steps, options, monkeypatch):
    for module in lead_in, session:
        monkeypatch.setattr(module, "segment_lengths", lambda _: SegmentLengths(5, 1))
    choices, numbers = replace(CHOICES, **options), (3, 8, CUT - 1, CUT, CUT + 6)

    def preview(wait_s):
        stills = StillRenderer("cpu")
        return [stills.still("me", source, number / 10, choices, wait_s=wait_s) for number in numbers]

    analysed = preview(1e3)
    store.forget_source(source.path)
    stylize(source.path, source.path.with_name("out.mp4"), choices.job_settings("cpu"))
    steps.clear()
    assert preview(0) == analysed and not steps


@pytest.mark.usefixtures("stores")
def test_a_still_from_stylize_takes_only_the_states_of_a_run_like_its_own(source, steps, tmp_path):
    stylize(source.path, tmp_path / "only.mp4", CHOICES.settings("cpu"), only="background")
    assert StillRenderer("cpu").still("me", source, 0.7, CHOICES, wait_s=0).lead_in == 1
    stylize(source.path, tmp_path / "first.png", CHOICES.settings("cpu"), start=0.7)
    assert len(steps) == 8
    stylize(source.path, tmp_path / "out.mp4", CHOICES.settings("cpu"))
    stylize(source.path, tmp_path / "second.png", CHOICES.settings("cpu"), start=0.7)
    assert len(steps) == 8 and np.array_equal(*(Image.open(one) for one in tmp_path.glob("*.png")))


def test_earlier_shots_are_not_analysed_and_the_cuts_of_the_timeline_are_reused(source, steps, monkeypatch):
    assert cuts_between(source, 0, 5) == [CUT / 10]
    monkeypatch.delattr("scenivid.engine.analysis.cuts.read_frames")
    StillRenderer("cpu").follow_shot(source, (CUT + 2) / 10, CHOICES, {}, 1e3)
    assert CUT - lead_in._LEAD_IN_FRAMES <= steps[0] < CUT and steps[-1] == CUT + 2


@pytest.mark.parametrize("options", [{}, {"quality": "draft"}, {"twos": True}, {"style": "cel"}])
def test_finishing_the_first_frames_serially_changes_no_pixel(source, options):
    settings = replace(CHOICES.settings("cpu"), duration=Fraction(7, 10), **options)

    def run(count):
        serial_parts.set(count)
        return [frame.pixels for frame in frames(source.path, settings)]

    assert np.array_equal(copy_context().run(run, 3), copy_context().run(run, 0))
