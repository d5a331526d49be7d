"""Print on cels stays legible, doesn't blink, and uncovers no face."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
import torch

from scenivid import StylizeSettings
from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.drawing.colours import Drawing
from scenivid.anime.drawing.layers import Layers
from scenivid.anime.drawing.lettering import restore_print
from scenivid.anime.faces.cast import Cast
from scenivid.engine.build import Request, build
from scenivid.engine.resume.states import load_states, save_states
from scenivid.imaging.trees import leaves, map_leaves
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.matte import Matte
from scenivid.perception.people_tracker import People
from scenivid.perception.person import HeadPlace, Person
from scenivid.pixels import Clip
from scenivid.stages.frame import Frame
from scenivid.stages.overlays.prints import FollowPrint
from scenivid.stages.overlays.tracking import Overlays

SIDE, CELLS = 256, 32
WORD = cv2.putText(np.zeros((SIDE, SIDE), np.uint8), "Tokyo 64", (88, 134), 0, 0.6, 255, 2) > 127
LINE = np.zeros((CELLS, CELLS), np.float32)
LINE[13:19, 9:23] = 1
SURE = 0.98
"""The network's probability for a clear line of text."""
MIDDLE = HeadPlace(np.full(2, 0.5), np.full(2, 0.08))
SHADED = np.uint8(cv2.resize(np.random.default_rng(0).uniform(40, 220, (20, 20)), (SIDE, SIDE)))
"""It counts as a picture."""


def as_field(value, side=SIDE):
    return np.full((1, side, side), value, np.float32)


FLAT = Drawing(as_field(0.6), np.full((2, SIDE // 2, SIDE // 2), 0.1, np.float32), as_field(0.8))


def list_inputs(source, cel=1, skin=0, hair=0):
    layers = Layers.of([as_field(share, SIDE // 2) for share in (cel, skin, hair)])
    return FLAT, FLAT.chroma, as_field(source), LINE[None], layers


def test_letters_get_their_contrast_back_in_the_colour_of_the_cel_and_without_ink():
    result = restore_print(*list_inputs(0.5 - 0.3 * WORD), 0.75)
    between = (cv2.dilate(np.uint8(WORD), np.ones((7, 7))) > 0) & ~WORD
    assert result.luma[0, between].mean() - result.luma[0, WORD].mean() > 0.3
    assert result.luma[0, between | WORD].mean() == pytest.approx(0.6, abs=0.05)
    assert result.line[0, WORD].max() < 0.05
    np.testing.assert_array_equal(result.chroma, FLAT.chroma)


@pytest.mark.parametrize(
    ("source", "layers"),
    [
        (np.random.default_rng(0).normal(0.5, 0.008, WORD.shape), {}),
        (0.5 - 0.3 * WORD, {"skin": 1}),
        (0.5 - 0.3 * WORD, {"hair": 1}),
        (0.5 - 0.3 * WORD, {"cel": 0}),
    ],
    ids=["plain cloth", "skin", "hair", "background"],
)
def test_a_wrong_detection_changes_nothing(source, layers):
    np.testing.assert_equal(leaves(restore_print(*list_inputs(source, **layers), 0.75)), leaves(FLAT))


@pytest.mark.torch
def test_tensors_give_the_print_of_arrays():
    inputs = list_inputs(0.5 - 0.3 * WORD)
    tensors = map_leaves(lambda one: torch.from_numpy(one)[None] if np.ndim(one) else one, inputs)
    for result, expected in zip(
        *(leaves(restore_print(*one, 0.75)) for one in (tensors, inputs)), strict=True
    ):
        np.testing.assert_allclose(result[0], expected, atol=1e-3)


def make_frame(number, seen, speed=0, faces=None, **fields):
    """A frame of a cel that moves right by `speed` cells. `seen` is None if the network doesn't see it."""
    cel, none = np.ones((CELLS, CELLS), np.float32), 0 * LINE
    observed = None if seen is None else np.roll(seen * LINE, speed * number, 1)
    matte = Matte(cel, cel, none, none, faces=faces, observed_print=observed)
    motion = PlaneMotion(np.dstack([-speed * cel, none]), cel)
    source = Clip(np.broadcast_to(SHADED, (1, 3, SIDE, SIDE)).copy(), (Fraction(number, 25),))
    fields = {"cut": not number, "overlays": (None,)} | fields
    return Frame(source, number, motion=motion, mattes=(matte,), **fields)


def show(stage, frame):
    printed = stage(frame).mattes[0].printed
    return 0 * LINE if printed is None else printed


def follow(probabilities):
    stage = FollowPrint()
    return [float(show(stage, make_frame(*one))[16, 16]) for one in enumerate(probabilities)]


def test_print_follows_the_flow_and_does_not_blink_when_the_network_misses_it():
    stage = FollowPrint()
    for number, seen in enumerate([SURE, None, 0, 0.1, None, None, 0.4, 0]):
        shown = np.roll(show(stage, make_frame(number, seen, speed=1)), -number, 1)
        assert shown[LINE > 0].min() == 1 and not shown[:, :7].any()


def test_print_fades_in_and_out_and_a_single_detection_does_not_show():
    assert max(follow([0, 0, SURE, 0, 0])) == 0
    shown = follow([0] + [SURE] * 16 + [0] * 50)
    assert shown[16] == 1 and shown[-1] == 0
    assert np.abs(np.diff(shown)).max() < 0.34


def test_the_pattern_of_a_dress_is_no_print():
    assert max(follow([0.6, 0.8, 0.85, 0.7] * 8)) == 0


def test_a_cut_ends_print_at_once():
    stage = FollowPrint()
    assert show(stage, make_frame(0, SURE)).any()
    assert not show(stage, make_frame(1, 0, cut=True)).any()


@pytest.mark.parametrize("is_kept", [False, True])
def test_a_caption_that_is_kept_is_no_print(is_kept):
    caption = Overlays(*[np.uint8(255 * cv2.resize(LINE, (SIDE, SIDE)))] * 3)
    shown = show(FollowPrint(keeps_captions=is_kept), make_frame(0, SURE, overlays=(caption,)))
    assert shown.any() != is_kept


@pytest.mark.parametrize("found_by", ["tracker", "parser", "search"])
def test_a_face_that_appears_in_print_is_spared_at_once(found_by):
    found = []
    stage = FollowPrint(lambda source, tiles: found)
    assert show(stage, make_frame(0, SURE))[16, 16] == 1
    face = cv2.circle(0 * LINE, (16, 16), 3, 1, -1)
    cast = Cast(People((Person(0, MIDDLE),)), {0: CharacterChoices()})
    fields = {"tracker": {"casts": (cast,)}, "parser": {"faces": face}, "search": {}}[found_by]
    frame = make_frame(1, None, **fields)
    frame.source.array[:] = 255 - frame.source.array
    found += [MIDDLE] * (found_by == "search")
    assert not show(stage, frame)[face > 0].any()


def test_print_does_not_return_where_a_face_was_found_once():
    searches = []
    stage = FollowPrint(lambda source, tiles: searches.append(tiles) or [MIDDLE] * (len(searches) == 1))
    for number in range(16):
        frame = make_frame(number, SURE)
        frame.source.array[:] = 255 - frame.source.array if number % 2 else frame.source.array
        assert not show(stage, frame)[16, 12:20].any()
    assert len(searches) == 16


def test_a_printed_face_that_moves_stays_spared_without_another_search():
    searches = []
    stage = FollowPrint(lambda source, tiles: searches.append(tiles) or [MIDDLE])
    for number in range(4):
        frame = make_frame(number, SURE if number == 0 else None, speed=1)
        frame.source.array[:] = np.roll(frame.source.array, 8 * number, 3)
        shown = np.roll(show(stage, frame), -number, 1)
        assert shown[16, 9] > 0.9 and not shown[16, 12:20].any()
    assert len(searches) == 1


@pytest.mark.parametrize("tensors", [False, pytest.param(True, marks=pytest.mark.torch)])
def test_a_run_draws_the_print_that_its_network_finds_on_a_cel(tensors):
    settings = StylizeSettings(style="ink", layers="on", inference_size=SIDE)
    chain = build(Request(settings, (SIDE, SIDE), "cpu", tensors=tensors))
    source = np.uint8(150 - 50 * cv2.GaussianBlur(np.float32(WORD), (0, 0), 0.6))
    (first,) = chain.parts([Clip(np.broadcast_to(source, (1, 3, SIDE, SIDE)).copy(), (Fraction(0),))])

    def measure_error(stages):
        part = first
        for stage in stages:
            part = stage(part)
            if stage.name == "matte":
                part = replace(part, mattes=make_frame(0, None).mattes)
        inner = np.s_[120:136, 90:160]
        return 1 - np.corrcoef(part.result.array[0, 1][inner].ravel(), source[inner].ravel())[0, 1]

    without_print = [stage for stage in chain.stages if stage.name != "print"]
    assert measure_error(chain.stages) < measure_error(without_print) / 3


def test_a_resumed_run_shows_the_same_print(tmp_path):
    stage, resumed = (FollowPrint(lambda source, tiles: []) for _ in range(2))
    stage(make_frame(0, SURE))
    save_states(stage.state(), tmp_path / "state")
    resumed.restore(load_states(tmp_path / "state"))
    np.testing.assert_array_equal(*(show(one, make_frame(1, 0.0)) for one in (stage, resumed)))
