"""Keyframes arrive intact: at their own frames, on their cels, and around the holes that those leave."""

import cv2
import numpy as np
import pytest
from keyframes.puppets import COAT, Puppet, draw_source, paint, parse, where
from paintings import face, inked, repainted

from scenivid.keyframes.cels.inpainting import inpaint
from scenivid.perception import people_parser

pytestmark = pytest.mark.usefixtures("own_home")

WHITE = (255, 255, 255)
WALK = [Puppet(60 + 7 * step) for step in range(13)]


def worst_block(first, second):
    return cv2.blur(cv2.absdiff(first, second).max(2), (8, 8)).max()


@pytest.mark.slow
@pytest.mark.parametrize("method", ["cels", "flow"])
def test_a_keyframe_is_shown_as_painted_and_its_neighbours_follow_without_a_jump(animate, method):
    keyframes = {0: paint(WALK[0]), 12: cv2.circle(paint(WALK[12]), (WALK[12].x + 38, 100), 3, WHITE, -1)}
    frames = animate([draw_source(one) for one in WALK], keyframes, method).frames
    assert worst_block(frames[0], keyframes[0]) <= 3
    around = WALK[12].silhouette(20)[..., None]
    assert worst_block(frames[12] * around, keyframes[12] * around) <= 6
    for key, neighbour in (0, 1), (12, 11):
        scene = ~(WALK[key].silhouette(24) | WALK[neighbour].silhouette(24))
        assert cv2.absdiff(frames[key], frames[neighbour])[scene].mean() < 2
    assert method == "flow" or where(frames[11], WHITE, 60).any()  # the flow switches light areas last


@pytest.mark.slow
@pytest.mark.parametrize("method", ["cels", "flow"])
def test_a_keyframe_that_is_slightly_off_its_frame_still_fills_the_image(animate, method):
    keyframe = np.ascontiguousarray(repainted(draw_source(Puppet(112), pan=8)))
    keyframe[70:80, :20] = keyframe[70:80, -20:] = WHITE
    first = animate([draw_source(Puppet(120))] * 2, {0: keyframe}, method).frames[0]
    assert where(first, WHITE)[73:77, [0, -1]].all()


@pytest.mark.slow
def test_a_shoe_that_the_parser_misses_goes_with_its_figure(animate):
    def shod(puppet):
        return cv2.ellipse(paint(puppet), (puppet.x + 6, 133), (13, 7), 0, 0, 360, WHITE, -1)

    frames = animate([draw_source(one) for one in WALK], {0: shod(WALK[0]), 12: shod(WALK[12])}).frames
    for puppet, frame in zip(WALK, frames, strict=True):
        columns = np.argwhere(where(frame, WHITE))[:, 1]
        assert len(columns) > 200 and abs(columns - puppet.x - 6).max() < 19


@pytest.mark.slow
def test_gaps_continue_a_background_that_has_replaced_the_filmed_one(animate):
    keyframe = np.full((160, 256, 3), (40, 60, 200), np.uint8)
    keyframe[100:] = 30, 160, 60
    empty = keyframe.copy()
    WALK[0].paint(keyframe)
    last = animate([draw_source(one, pan=4 * step) for step, one in enumerate(WALK)], {0: keyframe}).frames[
        -1
    ]
    assert np.percentile(cv2.absdiff(last, empty).max(2)[~WALK[-1].silhouette(20)], 96) < 8


@pytest.mark.slow
def test_auto_animates_an_outlined_figure_before_a_traced_texture_as_a_cel(animate):
    keyframe = draw_source() + np.random.default_rng(0).integers(0, 12, (160, 256, 1), np.uint8)
    WALK[0].paint(keyframe)
    result = animate([draw_source(one) for one in WALK[:6]], {0: keyframe}, "auto")
    assert result.keyframes.cel_shots == (0,)
    assert where(result.frames[-1], COAT)[WALK[5].silhouette()].mean() > 0.9


@pytest.mark.slow
def test_auto_takes_the_flow_for_a_posterized_figure_even_if_the_flow_loses_it(animate):
    frames = [draw_source(Puppet(120 + 12 * step, pattern=step)) for step in range(6)]
    assert animate(frames, {0: frames[0][..., ::-1] // 64 * 64}, "auto").keyframes.cel_shots == ()


@pytest.mark.slow
def test_keyframes_remove_and_restore_a_small_car_that_is_in_the_matte_but_has_no_cel(animate, monkeypatch):
    def with_car(image, colour):
        return cv2.rectangle(image, (200, 100), (224, 116), colour, -1)

    def parse_with_car(rgb):
        classes = parse(rgb)
        classes[:, rgb[::2, ::2].max(2) < 0.1] = np.eye(10)[people_parser.OBJECT][:, None]
        return classes

    monkeypatch.setattr(people_parser, "people_parser", lambda *_: parse_with_car)
    parked, painted = with_car(draw_source(WALK[0]), (0, 0, 0)), with_car(paint(WALK[0]), WHITE)
    keyframes = {0: painted, 1: paint(WALK[0]), 2: painted}
    frames = animate([parked, draw_source(WALK[0]), parked], keyframes).frames
    for number, keyframe in keyframes.items():
        assert np.array_equal(where(frames[number], WHITE), where(keyframe, WHITE))


@pytest.mark.slow
@pytest.mark.parametrize("skin", [(224, 180, 150), (84, 54, 40)])
def test_a_mouth_opens_in_time_without_the_face_mesh(animate, monkeypatch, skin):
    def parse_face(rgb):
        classes = np.zeros((15, rgb.shape[0] // 2, rgb.shape[1] // 2), np.float32)
        oval = cv2.ellipse(np.zeros((120, 160), np.float32), (80, 62), (32, 42), 0, 0, 360, 1, -1)
        classes[people_parser.FACE] = cv2.resize(oval, classes.shape[:0:-1])
        return classes

    monkeypatch.setattr(people_parser, "people_parser", lambda *_: parse_face)
    talks = [False, False, True, True, False]
    keyframe = inked(face(skin=skin))
    frames = animate([face(talks=one, skin=skin) for one in talks], {0: keyframe}).frames
    assert [frame[89, 80].sum() < keyframe[89, 80].sum() / 2 for frame in frames] == talks


def test_inpainting_continues_stripes_and_leaves_the_rest_alone():
    image = np.zeros((120, 160, 3), np.uint8)
    image[np.arange(120) % 24 < 12] = 200, 120, 40
    hole = np.zeros((60, 80), np.bool_)
    hole[10:50, 35:47] = True
    damaged = image.copy()
    damaged[22:98, 72:92] = 255
    result = inpaint(damaged, hole)
    assert cv2.absdiff(result, image)[20:100, 70:94].mean() < 8
    assert np.array_equal(result[:, :66], image[:, :66])


@pytest.mark.parametrize("size", [(1, 1), (7, 40), (13, 13), (31, 58)])
@pytest.mark.parametrize("share", [0.3, 0.9])
def test_inpainting_fills_a_hole_of_any_size_with_the_paint_that_is_left(size, share):
    hole = np.indices(size)[1] > (1 - share) * size[1] - 1 / 2 + (size[1] == 1)
    image = np.where(hole[..., None], 0, np.full((*size, 3), 90, np.uint8))
    assert abs(inpaint(image, hole) - 90.0).max() <= 1
