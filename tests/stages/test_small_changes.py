"""A small change of high contrast shows in its own frame, wherever there is a history. Grain is no change."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

import scenivid
from scenivid.engine.build import Request, build
from scenivid.imaging.planes import Planes, half_size
from scenivid.machine.lazy import torch
from scenivid.motion.changes import find_changes, find_plane_changes
from scenivid.pixels import Clip
from scenivid.stages.pipeline import Stopwatch

SIZE = 361, 643
"""Both sides are odd."""
STRIP = 121
"""A height that is enough for whole runs."""
FRAMES = 9
EVENT = 6
"""The frame in which everything changes. By then the history outweighs a new frame."""
KINDS = "digit", "subtitle", "cursor", "light"
PANEL = 24, 64
WAYS = {
    "standard": {},
    "draft": {"quality": "draft"},
    "best": {"quality": "best", "consistency": 1},
    "no flow": {"flow": "none"},
    "tensors": {"quality": "best"},
    "interpolated": {"interpolate": 4},
}


class Copy(scenivid.Stylizer):
    """Returns its input, so that every difference from the source comes from a history."""

    card = scenivid.ModelCard("copy", "own")
    stateless = True
    context = 16

    def paint(self, rgb, cut, state):
        return rgb.copy(), None


def panels(kind, random):
    """A small display before and after a change."""
    pair = np.full((2, *PANEL, 3), random.integers(20, 60), np.uint8)
    colour = random.integers(200, 240, 3).tolist()
    if kind == "cursor":
        pair[0, 7:16, 30] = colour
    elif kind == "light":  # red and green of the same luma
        pair[0, 9:15, 30:36] = 230, 60, 60
        pair[1, 9:15, 30:36] = 20, 122, 60
    else:
        texts = [f"1:5{digit}" for digit in random.permutation(10)[:2]] if kind == "digit" else ["", "Hello"]
        for panel, text in zip(pair, texts, strict=True):
            cv2.putText(panel, text, (8, 17), cv2.FONT_HERSHEY_SIMPLEX, 0.45, colour, 1, cv2.LINE_AA)
    return random.permutation(pair if random.random() < 0.5 else 255 - pair)


def shot(seed, shares=None, height=SIZE[0]):
    """A grainy scene, panning for odd seeds, with a panel of each kind. Returns frames and the panels' boxes.

    `shares` is how far the change has come in each frame.
    """
    random = np.random.default_rng(seed)
    scene = cv2.resize(random.uniform(60, 190, (20, 36, 3)), (700, SIZE[0]), interpolation=cv2.INTER_CUBIC)
    frames = np.stack([scene[:, 2 * t * (seed % 2) :][:height, : SIZE[1]] for t in range(FRAMES)])
    shares = np.reshape(np.arange(FRAMES) >= EVENT if shares is None else shares, (-1, 1, 1, 1))
    boxes = {}
    for column, kind in enumerate(KINDS):
        top = random.integers(height - PANEL[0])
        left = 160 * column + random.integers(90)
        before, after = panels(kind, random).astype(float)
        frames[:, top : top + PANEL[0], left : left + PANEL[1]] = before + shares * (after - before)
        boxes[kind] = np.s_[..., top + 4 : top + PANEL[0] - 4, left + 4 : left + PANEL[1] - 4, :]
    frames += random.normal(0, random.uniform(0.5, 3), (FRAMES, height, SIZE[1], 1))
    return frames.clip(0, 255).astype(np.uint8), boxes


def run(frames, tensors=False, **options):
    settings = scenivid.StylizeSettings(serial=True, **{"style": "aozora"} | options)
    chain = build(Request(settings, frames.shape[1:3], "cpu", stylizer=Copy(), tensors=tensors))
    clips = [
        Clip(frame.transpose(2, 0, 1)[None].copy(), (Fraction(t, 25),)) for t, frame in enumerate(frames)
    ]
    with chain.running(chain.parts(clips, 0), Stopwatch()) as parts:
        return np.concatenate([part.result.array for part in parts]).transpose(0, 2, 3, 1)


def progress(frames, before, after):
    """How far each frame has come from `before`, at 0, to `after`, at 1, by least squares."""
    step = after.astype(float) - before
    step[np.abs(step) < np.abs(step).max() / 3] = 0
    return ((frames.astype(float) - before) * step).sum((1, 2, 3)) / np.square(step).sum()


def assert_follows(source, result, boxes, tolerance):
    for kind, box in boxes.items():
        ends = source[0][box], source[-1][box]
        assert progress(result[box], *ends) == pytest.approx(progress(source[box], *ends), abs=tolerance), (
            kind
        )


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    "way", [pytest.param(way, marks=[pytest.mark.torch] if way == "tensors" else []) for way in WAYS]
)
def test_a_small_change_shows_in_its_own_frame(way, seed):
    source, boxes = shot(seed, height=STRIP)
    # The flow of a pan softens a fixed hairline by up to a sixth, also in frames without a change.
    assert_follows(source, run(source, way == "tensors", **WAYS[way]), boxes, 0.2)


def test_a_change_that_fades_in_is_followed():
    source, boxes = shot(0, np.linspace(0, 1, FRAMES))
    assert_follows(source, run(source), boxes, 1 / 3)  # until then, the change is of low contrast


def test_interpolation_shows_a_change_that_no_key_frame_has():
    source, boxes = shot(0, [0, 0, 1, 0, 0, 0, 0, 0, 1], STRIP)
    assert_follows(source, run(source, interpolate=4), boxes, 0.4)  # the residual has subsampled chroma


def test_twos_show_a_change_with_the_next_drawing():
    source, boxes = shot(0, np.arange(FRAMES) >= 4, STRIP)
    settled = [0, 1, 2, 3, 6, 7, 8]  # a drawing is held for three frames at most
    assert_follows(source[settled], run(source, twos=True)[settled], boxes, 0.15)


@pytest.mark.parametrize("style", ["retro", "watercolor", "manga"])
def test_textures_show_a_small_change_in_its_own_frame(style):
    source, boxes = shot(0)
    result = run(source[EVENT - 2 : EVENT + 1], style=style)
    alone = run(source[EVENT - 2 : EVENT + 1], style=style, consistency=0)
    assert np.abs(alone[-1] - source[EVENT].astype(float)).mean() > 5
    if style == "manga":  # it has no colours
        del boxes["light"]
    assert_follows(alone, result, boxes, 0.15)


def grain(random, size, sigma):
    shapes = size, (2, *half_size(*size))
    return Planes(*(random.normal(0, sigma / 255, shape).astype(np.float32) for shape in shapes))


@pytest.mark.parametrize("sigma", [2, 6, 12])
def test_grain_is_no_change(sigma):
    random = np.random.default_rng(sigma)
    assert find_plane_changes(grain(random, SIZE, sigma), grain(random, SIZE, sigma)).mean() < 1e-3


def test_glints_on_water_are_no_change_but_a_subtitle_on_it_is():
    random = np.random.default_rng(0)
    now, before = grain(random, SIZE, 0), grain(random, SIZE, 0)
    for water in now, before:
        water.luma[:] = 0.3 + random.laplace(0, 8 / 255, SIZE)
    assert find_plane_changes(now, before).mean() < 1e-3
    now.luma[100:112, 100:102] = 0.95
    assert find_plane_changes(now, before)[53, 50] == 1


@pytest.mark.parametrize("size", [(2, 2), (3, 9), (64, 96), (61, 99), (62, 97)])
@pytest.mark.torch
def test_planes_and_tensors_find_the_same_changes(size):
    random = np.random.default_rng(0)
    pair = grain(random, size, 3), grain(random, size, 3)
    for plane in pair[0].arrays:
        plane += (random.random(plane.shape) < 0.004) * random.uniform(0, 0.3, plane.shape)
    pair[1].luma[-1, -1] += 0.5
    tensors = [(torch.from_numpy(one.luma)[None, None], torch.from_numpy(one.chroma)[None]) for one in pair]
    found = find_plane_changes(*pair)
    assert found[-1, -1] == 1
    np.testing.assert_allclose(found, find_changes(*tensors)[0, 0], atol=1e-4)
