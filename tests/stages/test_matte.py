"""The matte stage and `--only`, with a parser that takes red for a person and blue for an animal."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest

from scenivid.effects.masks.only import Only
from scenivid.effects.scene import Scene
from scenivid.engine import StylizeSettings
from scenivid.engine.build import Request, build
from scenivid.engine.resume.states import load_states, save_states
from scenivid.engine.stream import FrameStylizer
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.trees import leaves
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception import people_parser as parts
from scenivid.pixels import Clip
from scenivid.stages.matte.stage import EstimateMatte
from scenivid.stages.matte.tracking import INTERVAL
from scenivid.stages.pipeline import Stopwatch, run_stages

SIZE = 128, 192
TEXTURE = cv2.resize(np.random.default_rng(0).integers(0, 40, (32, 48), np.uint8), SIZE[::-1])
STILL = PlaneMotion(np.zeros((*SIZE, 2), np.float32), np.ones(SIZE, np.float32))


class ColourParser:
    def __init__(self):
        self.inputs = []
        self.blind = False

    def __call__(self, rgb):
        self.inputs.append(rgb.shape[:2])
        red, green, blue = cv2.split(cv2.resize(rgb, None, fx=0.5, fy=0.5))
        classes = np.zeros((10, *red.shape), np.float32)
        if not self.blind:
            classes[parts.FACE] = red > green + 0.3
            classes[parts.ANIMAL] = blue > green + 0.3
        classes[parts.BACKGROUND] = 1 - classes.sum(0)
        return classes


@pytest.fixture(autouse=True)
def parser(monkeypatch):
    parser = ColourParser()
    monkeypatch.setattr(parts, "people_parser", lambda *_: parser)
    monkeypatch.setattr(parts, "cuda_parser", lambda *_: parser)
    return parser


def person(left):
    return np.s_[30:100, left : left + 40]


def frame(left, number=0):
    rgb = np.stack([TEXTURE + 90] * 3)
    rgb[:, 90:120, 150:180] = np.uint8([40, 40, 200])[:, None, None]
    for plane, level in zip(rgb, (200, 40, 40), strict=True):
        plane[person(left)] = level + TEXTURE[person(0)]
    return Clip(rgb[None], (Fraction(number, 24),), (Fraction(1, 24),))


def iou(matte, left):
    found = cv2.resize(matte.people, SIZE[::-1]) > 0.5
    inside = found[person(left)]
    return inside.sum() / (found.sum() + (~inside).sum())


def finished_parts(device="cpu", tensors=False, **options):
    """A person who walks two pixels in each frame, after all stages."""
    settings = replace(StylizeSettings(style="cel", only="people"), **options)
    chain = build(Request(settings, SIZE, device, tensors=tensors))
    clips = [frame(20 + 2 * number, number) for number in range(10)]
    with run_stages(
        chain.parts(clips), chain.stages, Stopwatch(), serial=chain.serial, wrap=chain.backend.wrap
    ) as results:
        return list(results)


@pytest.mark.parametrize(
    "options", [{}, {"interpolate": 3}, {"flow": "none"}, {"consistency": 0}, {"style": "none", "glow": 0.5}]
)
def test_the_matte_follows_a_person_between_observations(parser, options):
    scores = [iou(part.mattes[0], 20 + 2 * part.number) for part in finished_parts(**options)]
    assert len(scores) == 10 and min(scores) > 0.92
    assert len(parser.inputs) == 6  # twice at the cut, then in every second frame


@pytest.mark.parametrize(
    ("style", "precision", "allowed"),
    [("ink", "auto", True), ("ink", "fp32", False), ("none", "auto", False)],
)
def test_the_parser_may_use_bf16_only_for_a_drawing(monkeypatch, parser, style, precision, allowed):
    asked = []
    monkeypatch.setattr(parts, "people_parser", lambda allow_bf16: asked.append(allow_bf16) or parser)
    build(
        Request(
            StylizeSettings(style=style, glow=0.5, only="people", precision=precision),
            SIZE,
            "cpu",
        )
    )
    assert asked == [allowed]


def test_a_held_frame_has_the_matte_of_its_drawing():
    mattes = [part.mattes[0] for part in finished_parts(twos=True)]
    np.testing.assert_array_equal(mattes[8].people, mattes[9].people)
    assert iou(mattes[8], 36) > 0.92


def test_batches_of_any_size_have_the_same_mattes(device):
    small, large = (
        [matte for part in finished_parts(device, True, batch=size, engine="torch") for matte in part.mattes]
        for size in (1, 4)
    )
    for one, other in zip(leaves(tuple(small)), leaves(tuple(large)), strict=True):
        assert one is other or np.allclose(one, other, rtol=0, atol=1e-5)  # PyTorch rounds by the batch
    assert iou(large[7], 34) > 0.92


@pytest.mark.usefixtures("exact_probabilities")
def test_the_simulated_device_gives_the_mattes_of_the_cpu(monkeypatch):
    from simulated_cuda import SimulatedCuda

    options = {"style": "none", "glow": 0.5, "batch": 4, "tile": "none", "serial": True}
    expected = finished_parts("cpu", True, **options)[-1].mattes[-1]
    cuda = SimulatedCuda(monkeypatch)
    with cuda.use():
        found = finished_parts(cuda.device, True, **options)[-1].mattes[-1]
    np.testing.assert_allclose(found.people, expected.people, atol=1e-3)


def test_live_frames_are_masked():
    image = np.ascontiguousarray(frame(20).array[0].transpose(1, 2, 0))
    with FrameStylizer(StylizeSettings(style="cel", only="people"), *SIZE[::-1]) as stylize:
        change = abs([stylize(image) for _ in range(3)][-1].astype(int) - image)
    assert change[person(20)].mean() > 2 and change[:, 70:].max() == 0


def test_a_wrong_flow_leaves_no_trail():
    stage = EstimateMatte(SIZE)
    assert min(iou(stage.step(frame(left), False, STILL), left) for left in range(20, 60, 3)) > 0.9


@pytest.mark.parametrize(("is_painted", "follows"), [(False, False), (True, True)])
def test_painted_skin_keeps_up_with_a_fast_hand(is_painted, follows):
    stage = EstimateMatte(SIZE, holds=True, is_painted=is_painted)
    for _ in range(3 * INTERVAL):
        stage.step(frame(10), False, STILL)
    assert (min(iou(stage.step(frame(left), False, STILL), left) for left in (35, 60, 85)) > 0.9) == follows


def test_painted_skin_that_the_flow_explains_costs_no_observations(parser):
    stage = EstimateMatte(SIZE, is_painted=True)
    for _ in range(2 * INTERVAL):
        stage.step(frame(10), False, STILL)
    assert len(parser.inputs) == 3


@pytest.mark.parametrize(("step", "frames"), [(1, 2 * INTERVAL), (8, 1)])
def test_a_person_at_the_border_is_not_extended_into_what_enters(parser, step, frames):
    stage = EstimateMatte(SIZE)
    stage.step(frame(0), True, None)
    parser.blind = True  # although the new columns have the person's colour
    pan = replace(STILL, flow=STILL.flow - np.float32([step, 0]))
    for number in range(1, frames + 1):
        shifted = frame(0).array[..., (np.arange(SIZE[1]) - step * number).clip(0)]
        matte = stage.step(Clip(shifted, (Fraction(number),)), False, pan)
    people = cv2.resize(matte.people, SIZE[::-1])
    assert people[:, :3].max() < 0.01 and people[60, 25] > 0.4


def test_a_lost_person_fades_in_every_frame_and_outlasts_one_miss(parser):
    stage = EstimateMatte(SIZE)
    stage.step(frame(20), True, None)
    parser.blind = True
    levels = np.array([stage.step(frame(20), False, STILL).people.max() for _ in range(6 * INTERVAL)])
    steps = -np.diff(levels)
    assert levels[2 * INTERVAL - 2] > 0.5 and levels[-1] == 0
    assert steps.max() < 0.2 and steps[INTERVAL : 3 * INTERVAL].min() > 0.03


def test_nothing_is_carried_across_a_cut(parser):
    stage = EstimateMatte(SIZE)
    assert stage.step(frame(20), True, None).skin.any()
    parser.blind = True
    assert not stage.step(frame(20), True, STILL).subjects.any()


def test_a_restored_stage_gives_the_same_bytes(tmp_path):
    stage, restored = EstimateMatte(SIZE), EstimateMatte(SIZE)
    for left in range(20, 26):
        stage.step(frame(left), False, STILL)
    save_states(stage.state(), tmp_path / "state")
    restored.restore(load_states(tmp_path / "state"))
    for left in range(26, 32):
        np.testing.assert_equal(*(vars(one.step(frame(left), False, STILL)) for one in (stage, restored)))


@pytest.mark.parametrize(
    ("size", "pixel_aspect", "seen"), [((1080, 1440), 4 / 3, (288, 512)), ((2, 2), 1, (32, 32))]
)
def test_the_parser_sees_displayed_proportions(parser, size, pixel_aspect, seen):
    black = Clip(np.zeros((1, 3, *size), np.uint16), (Fraction(0),), (Fraction(1),))
    EstimateMatte(size, pixel_aspect).step(black, True, None)
    assert set(parser.inputs) == {seen}


def test_a_blurred_border_moves_onto_the_edge():
    image = np.zeros((3, 5, 20), np.float32)
    image[..., 10:] = 1
    blurred = cv2.blur(image[0], (5, 1))
    assert np.diff(joint_bilateral(blurred[None], image, image, 2))[0, 2, 9] > 2.5 * np.diff(blurred).max()


def masked_scene(stylized):
    clip = frame(20)
    scene = Scene(Canvas.of(clip), Canvas.of(clip), matte=EstimateMatte(SIZE).step(clip, True, None))
    scene.result.luma[:] = 0
    Only(stylized)(scene)
    return scene


@pytest.mark.parametrize(
    ("stylized", "expected"), [("people", [0, 1, 1]), ("subjects", [0, 0, 1]), ("background", [1, 0, 0])]
)
def test_only_leaves_the_rest_as_filmed(stylized, expected):
    scene = masked_scene(stylized)
    filmed = scene.result.luma / scene.source.luma
    regions = np.s_[31:99, 21:59], np.s_[91:119, 151:179], np.s_[:, 61:149]
    assert [filmed[region].mean() for region in regions] == pytest.approx(expected, abs=1e-4)
    assert not scene.outcomes.notes


@pytest.mark.parametrize("stylized", ["people", "subjects"])
def test_only_says_so_when_nobody_is_there(parser, stylized):
    parser.blind = True
    scene = masked_scene(stylized)
    assert np.allclose(scene.result.luma, scene.source.luma) and "No person" in scene.outcomes.notes[0]
