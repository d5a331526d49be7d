"""No warped history is extended into what enters the frame.

The camera tilts up along a plain wall, so that the repeated border matches the new rows. test_matte.py,
test_persons.py, test_inbetweens.py and test_twos.py cover their own stages.
"""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
from landscapes import canvas

from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.exposure import meter
from scenivid.anime.drawing.steps import DrawingOptions, analyse
from scenivid.effects.scene import Scene
from scenivid.effects.sky.presence import observe
from scenivid.effects.textures.anchors import Anchor
from scenivid.effects.textures.history import History, TextureMotion
from scenivid.effects.turns import Turn
from scenivid.imaging.letterbox import INNER, Bars
from scenivid.imaging.planes import Planes
from scenivid.machine.lazy import torch
from scenivid.motion.consistency import Motion, estimate_motion
from scenivid.motion.dis import Dis
from scenivid.motion.entering import find_entered
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.planes import FlowMatch, MotionAnalyser, MotionFrame
from scenivid.perception.sky import SkyDetection
from scenivid.pixels import Clip
from scenivid.stages.bars import Letterboxed
from scenivid.stages.batches import Batch
from scenivid.stages.deflicker.planes import PlaneDeflicker
from scenivid.stages.deflicker.tensors import deflicker
from scenivid.stages.flatten import DrawingPlan, flatten_stages
from scenivid.stages.formats import FrameFormat
from scenivid.stages.frame import Frame
from scenivid.stages.interpolate.interpolator import Neighbour, interpolate_frame
from scenivid.stages.plane_backend import PlaneBackend
from scenivid.stages.shots import ShotTracker

SIZE = 64, 96
STEP = 4
ONES = np.ones(SIZE, np.float32)
FLOW = np.stack([0 * ONES, -STEP * ONES])
TILT = PlaneMotion(np.moveaxis(FLOW, 0, 2), ONES)
WALL = np.stack([ONES / 2] * 3)
CLIP = Clip(np.uint8(255 * WALL)[None], (Fraction(0),))
BACKENDS = "planes", pytest.param("tensors", marks=pytest.mark.torch)


def grey(luma):
    return Planes(luma, np.zeros((2, SIZE[0] // 2, SIZE[1] // 2), np.float32))


def as_tensor(image):
    return torch.from_numpy(image)[None]


def tilted_part(kind, **fields):
    """A backend, and one frame of the tilt in its form."""
    common = FrameFormat(SIZE, SIZE), ShotTracker()
    if kind == "planes":
        return PlaneBackend(*common), Frame(CLIP, 0, motion=TILT, **fields)
    from scenivid.stages.tensor_backend import TensorBackend

    motion = Motion(as_tensor(FLOW), as_tensor(ONES[None]))
    batch = Batch(CLIP, 0, cuts=(False,), handovers=Frame(CLIP, 0).handovers, motion=motion, **fields)
    return TensorBackend(*common, torch.device("cpu"), 1, None), batch


@pytest.mark.parametrize("shift", [(0, 0), (0.25, 0), (-2.5, 0), (0, 20), (3, -5)])
def test_what_has_entered_is_what_a_warp_takes_from_outside(shift):
    inside = cv2.warpAffine(ONES, np.column_stack([np.eye(2), np.negative(shift)]), SIZE[::-1])
    assert find_entered(np.float32(shift)[:, None, None] * ONES)[0] == pytest.approx(1 - inside)


def test_the_flow_of_the_new_rows_and_of_distant_things_does_not_matter():
    flow = FLOW.copy()
    flow[1, :STEP] = 0
    flow[1, 9:] = -6
    np.testing.assert_array_equal(find_entered(flow)[0], TILT.entered)


@pytest.mark.parametrize("kind", BACKENDS)
def test_content_also_enters_from_behind_black_bars(kind):
    backend, part = tilted_part(kind, letterboxed=(Letterboxed(CLIP, Bars(10, 10)),))
    motion = part.tracking_motion if kind == "planes" else part.download_motion()[0]
    for entered in motion.entered, np.asarray(backend.entered(part, SIZE)).reshape(SIZE):
        np.testing.assert_array_equal(entered[10 + INNER :], TILT.entered[: -10 - INNER])


@pytest.mark.parametrize("kind", BACKENDS)
def test_a_drawing_extends_no_shadow_and_soon_corrects_its_first_guess(kind):
    backend, part = tilted_part(kind)
    drawing = Drawing.from_rgb(backend.upload([np.vstack([WALL, 0 * WALL[:1]])]))
    analysis = analyse(drawing, meter(backend.upload([WALL])).light, DrawingOptions())
    _, stabilize, _ = flatten_stages(backend, DrawingPlan(DrawingOptions(), False, SIZE))
    for number, level in enumerate((1, 1, 0)):
        image = replace(analysis.image, lightness=analysis.image.lightness + number / 1000)  # not a repeat
        surfaces = replace(analysis.surfaces, shadow=0 * image.lightness + level)
        result = stabilize(replace(part, analysis=replace(analysis, image=image, surfaces=surfaces)))
    shadow = np.asarray(result.analysis.surfaces.shadow).squeeze()
    assert shadow[:: STEP // 2, 10][:3] == pytest.approx([0, 0.15, 0.95], abs=0.01)


@pytest.mark.parametrize("kind", BACKENDS)
def test_deflickering_shows_the_new_rows_as_they_were_stylized(kind):
    scene = cv2.resize(np.random.default_rng(0).random((16, 24), np.float32), SIZE[::-1])
    sources = scene, np.pad(scene, ((STEP, 0), (0, 0)), "edge")[:-STEP]
    if kind == "planes":
        analyser, stage = MotionAnalyser(*SIZE), PlaneDeflicker(0.7)
        for source, level in zip(map(grey, sources), (0.6, 0.4), strict=True):
            luma = stage.step(source, grey(level * ONES), analyser.step(source), False).luma
    else:
        before, now = (as_tensor(np.stack([one] * 3)) for one in sources)
        _, memory = deflicker(before, 0 * now + 0.6, None, None, 0.7)
        luma = deflicker(now, 0 * now + 0.4, memory, estimate_motion(Dis(), now, before), 0.7)[0][
            0, 0
        ].numpy()
    assert luma[: STEP // 2] == pytest.approx(0.4, abs=0.01) and luma[4 * STEP :].mean() > 0.47


def test_an_interpolated_frame_takes_each_edge_from_the_key_frame_that_shows_it():
    keys = [
        Neighbour(FlowMatch(flow, WALL, ONES, flow), grey(level * ONES), 1.0)
        for flow, level in ((FLOW, 0.2), (-FLOW, 0.8))
    ]
    luma = interpolate_frame(MotionFrame(WALL), keys).luma
    assert luma[[0, STEP, -1], 10] == pytest.approx([0.8, 0.5, 0.2], abs=0.01)


@pytest.mark.parametrize("level", [0, 1], ids=["a roof begins", "a tower ends"])
def test_the_sky_is_found_early_in_the_new_rows_and_shown_at_once(level):
    image = canvas(cv2.merge(list(WALL)))
    scene = Scene(image, image, motion=TILT)
    before, after = ONES.copy(), ONES.copy()
    before[:, :10] = after[2 * STEP :, :10] = 1 - level
    after[: 2 * STEP, :10] = level
    presence = None
    for sky in before, after, after:
        presence = observe(presence, scene, lambda _, sky=sky: SkyDetection(sky, True, None), 1 / 24)
    assert presence.shown == pytest.approx(after, abs=1e-3)


def test_a_texture_extends_no_line():
    levels = CLIP.array[0, 0]
    past = {"luma": WALL[0], "lines": ONES}
    history = History(WALL[0], grey(WALL[0]), past, TextureMotion.of(TILT, levels, levels), 0.9, Turn())
    lines = history.filter("lines", 0 * ONES)
    assert lines[:STEP].max() == 0 and lines[STEP:].min() > 0.75


def test_the_grain_of_paper_is_not_stretched():
    tile = np.random.default_rng(0).random((33, 33, 4), np.float32)
    grain = Anchor().moved(TextureMotion(TILT.flow, (0.0, 0.0))).advected(tile, SIZE)
    assert grain[:, :STEP] == pytest.approx(Anchor().advected(tile, SIZE)[:, -STEP:], abs=1e-3)
