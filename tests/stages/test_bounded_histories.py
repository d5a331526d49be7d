"""No recursive state leaves the range of its inputs, whatever the colours and however long the shot."""

from dataclasses import replace
from fractions import Fraction
from functools import cache
from itertools import product

import av
import cv2
import numpy as np
import pytest
from small_runs import read_array

import scenivid
from scenivid.anime.drawing import history
from scenivid.anime.drawing.colours import Hue
from scenivid.anime.drawing.exposure import Adaptation, meter
from scenivid.anime.drawing.surfaces import Surfaces
from scenivid.imaging.colour import RGB_TO_YCBCR, YCBCR_TO_RGB
from scenivid.imaging.fields import downsample
from scenivid.imaging.planes import Planes
from scenivid.imaging.trees import leaves, map_leaves
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import Motion
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.stages.colour_memory.history import Link, Sample, extend_history
from scenivid.stages.deflicker.planes import PlaneDeflicker
from scenivid.stages.deflicker.tensors import deflicker

COUNT = 300
SIZE = (32, 48)
RECENT = 60
"""The frames whose range an output must respect."""
TOLERANCE = 8 / 255
"""The filter's own margin, and what sharpening adds to noise."""
BT709 = 1
CORNERS = list(product((0, 1), (-0.5, 0.5), (-0.5, 0.5)))
LEAF = (0.45, -0.28, -0.2)
"""Its blue is below 0."""
BEYOND_GAMUT = [LEAF, (0.2, -0.12, 0.45), (0.3, 0.3, -0.21), (0.1, -0.07, -0.08)]
BLACK, WHITE = (0, 0, 0), (1, 0, 0)
COLOURS = [*CORNERS, *BEYOND_GAMUT, BLACK, WHITE]


@cache
def shot(colour):
    """A noisy surface in slowly changing light, as filmed and stylized: luma, Cb and Cr, [T, 3, H, W]."""
    rng = np.random.default_rng(COLOURS.index(colour))
    texture = cv2.GaussianBlur(rng.normal(0, 0.05, (*SIZE, 3)), (0, 0), 2).transpose(2, 0, 1)
    light = 0.85 + 0.15 * np.cos(np.arange(COUNT) / 25)[:, None, None, None]
    surface = light * (np.reshape(colour, (3, 1, 1)) + texture)
    source = surface + rng.normal(0, 0.004, (COUNT, 3, *SIZE)) + rng.normal(0, 0.003, (COUNT, 3, 1, 1))
    styled = 0.25 + 0.5 * to_rgb(surface) + rng.normal(0, 0.004, (COUNT, 3, 1, 1))
    return np.float32(source), to_ycbcr(styled)


def to_ycbcr(video):
    return np.float32(np.einsum("ij,tjhw->tihw", RGB_TO_YCBCR, video))


def to_rgb(video):
    return np.float32(np.einsum("ij,tjhw->tihw", YCBCR_TO_RGB, video).clip(0, 1))


def excess(outputs, inputs, recent=RECENT):
    """How far any channel of any output lies outside the range of the recent inputs."""
    axes = tuple(range(2, np.ndim(inputs)))
    lows, highs = np.min(inputs, axes), np.max(inputs, axes)
    worst = 0.0
    for index, (low, high) in enumerate(zip(np.min(outputs, axes), np.max(outputs, axes), strict=True)):
        window = slice(max(index - recent, 0), index + 1)
        worst = max(worst, (lows[window].min(0) - low).max(), (high - highs[window].max(0)).max())
    return worst


def jitter(index):
    """A flow of a fraction of a pixel, with which the history is resampled in each frame, [h, w, 2]."""
    return np.full((*SIZE, 2), 0.05 * (-1) ** index, np.float32)


@pytest.mark.parametrize("consistency", [0.7, 1])
@pytest.mark.parametrize("colour", COLOURS)
def test_deflickered_planes_stay_in_the_range_of_the_stylized_ones(colour, consistency):
    sources, styled = shot(colour)
    deflickering, outputs = PlaneDeflicker(consistency), []
    for index, (source, frame) in enumerate(zip(sources, styled, strict=True)):
        motion = PlaneMotion(jitter(index), np.ones(SIZE, np.float32))
        source = Planes(source[0], downsample(source[1:], 2))
        output = deflickering.step(source, Planes(frame[0], frame[1:]), motion, cut=False)
        outputs.append([output.luma, *output.chroma])
    assert excess(outputs, styled) < TOLERANCE


@pytest.mark.torch
@pytest.mark.parametrize("colour", [LEAF, CORNERS[1], CORNERS[6], BLACK])
def test_deflickered_tensors_stay_in_the_range_of_the_stylized_ones(colour, device):
    sources, styled = (torch.from_numpy(to_rgb(video)).to(device) for video in shot(colour))
    state, outputs = None, []
    for index, (source, frame) in enumerate(zip(sources, styled, strict=True)):
        flow = torch.from_numpy(jitter(index)).permute(2, 0, 1)[None].to(device)
        output, state = deflicker(source[None], frame[None], state, Motion(flow, 1 + 0 * flow[:, :1]), 0.7)
        outputs.append(output[0].cpu().numpy())
    assert excess(to_ycbcr(outputs), to_ycbcr(styled.cpu().numpy())) < TOLERANCE


def test_light_that_only_the_source_has_does_not_move_the_result():
    styled = np.full((COUNT, 3, *SIZE), 0.1, np.float32)
    deflickering, outputs = PlaneDeflicker(1), []
    for index, frame in enumerate(styled):
        level = np.float32(0.03 + 0.025 * np.sin(index / 4))
        source = Planes(np.full(SIZE, level), np.zeros((2, SIZE[0] // 2, SIZE[1] // 2), np.float32))
        motion = PlaneMotion(0 * jitter(index), np.ones(SIZE, np.float32))
        output = deflickering.step(source, Planes(frame[0], frame[1:]), motion, cut=False)
        outputs.append([output.luma, *output.chroma])
    assert excess(outputs, styled) < TOLERANCE


def write_yuv(path, video):
    levels = np.reshape([219, 224, 224], (3, 1, 1)) * video + np.reshape([16, 128, 128], (3, 1, 1))
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", rate=30, width=SIZE[1], height=SIZE[0], pix_fmt="yuv420p")
        stream.codec_context.colorspace = BT709
        for index, planes in enumerate(np.uint8(levels.round().clip(0, 255))):
            frame = av.VideoFrame.from_ndarray(planes, "yuv444p").reformat(format="yuv420p")
            frame.pts, frame.time_base, frame.colorspace = index, Fraction(1, 30), BT709
            file.mux(stream.encode(frame))
        file.mux(stream.encode())
    return path


@pytest.mark.parametrize("is_single", [False, True])
def test_the_deflicker_command_adds_no_colour_to_a_saturated_surface(tmp_path, is_single):
    sources, styled = shot(LEAF)
    source = write_yuv(tmp_path / "source.mkv", sources)
    painted = source if is_single else write_yuv(tmp_path / "styled.mkv", styled)
    scenivid.deflicker_video(source, painted, tmp_path / "out.mkv", checked=False, codec="ffv1", device="cpu")
    # It looks ahead, so later frames count too.
    outputs, inputs = (to_ycbcr(read_array(path)[0] / 255) for path in (tmp_path / "out.mkv", painted))
    assert min(excess(outputs, inputs), excess(outputs[::-1], inputs[::-1])) < TOLERANCE


@pytest.mark.parametrize("colour", [LEAF, CORNERS[1], CORNERS[6], BLACK, WHITE])
def test_the_colour_memory_stays_in_the_range_of_its_samples(colour):
    samples = [Sample.of(*pair) for pair in zip(*shot(colour), strict=True)]
    ones = np.ones(SIZE, np.float32)
    past, means = None, []
    for index, sample in enumerate(samples):
        past = extend_history(past, Link(10 * np.moveaxis(jitter(index), 2, 0), ones, ones), sample)
        means.append(past.mean)
    assert excess(means, [sample.colours for sample in samples], COUNT) < 1 / 255


@pytest.mark.parametrize("colour", [LEAF, CORNERS[1], CORNERS[6], BLACK, WHITE])
def test_the_light_of_a_shot_stays_in_the_range_of_its_readings(colour):
    readings = [meter(frame) for frame in to_rgb(shot(colour)[0])[::2]]
    state, lights = Adaptation.begin(readings[0]), []
    for index, reading in enumerate(readings):
        state = state.update(reading, 1 / 15)
        if index % 50 == 49:
            state = state.hand_over(reading, 0.4)
        lights.append(leaves(state.smoothed))
    assert excess(lights, [leaves(reading.light) for reading in readings], COUNT) < 1e-5


@pytest.mark.parametrize("backend", ["planes", pytest.param("tensors", marks=pytest.mark.torch)])
def test_surfaces_stay_in_their_range_although_every_fade_is_wrong(backend):
    rng = np.random.default_rng(0)

    def field(mean, deviation=0.0):
        values = np.float32(rng.normal(mean, deviation, (1, *SIZE)))
        return values if backend == "planes" else torch.from_numpy(values[None])

    def surfaces():
        lit, blue, red, shadow, depth = (field(0.2, 0.01) for _ in range(5))
        return Surfaces(lit, Hue(blue, red), shadow, depth, field(1), (field(1),), (field(1),) * 3)

    continuity = history.Continuity(keep=field(0.95), fade=field(0.03), motion=field(1), moving=field(1))
    inputs, outputs = [], []
    past, mean, lightness = surfaces(), field(0.2), field(0.2)
    for _ in range(COUNT):
        now = surfaces()
        reviewed, hold, mean = history.review(continuity, lightness, lightness, mean, now, past, 0.95)
        past = history.stabilize(now, past, past, reviewed, replace(hold, shading=field(0.3)))
        inputs.append(leaves(map_leaves(np.asarray, (now, lightness))))
        outputs.append(leaves(map_leaves(np.asarray, (past, mean))))
    assert excess(outputs[RECENT:], inputs[RECENT:], COUNT) < 0.1
