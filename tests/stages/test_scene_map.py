"""How the scene model overrules the parser, and how steadily. Both models are scripted by colours."""

from fractions import Fraction

import cv2
import numpy as np
import pytest

from scenivid.engine.resume.states import load_states, save_states
from scenivid.imaging.trees import leaves
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.motion.handover import Handover
from scenivid.perception import people_parser as parser
from scenivid.perception.faces.colours import skin_colour
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import PARSER_CLASSES, SceneClass
from scenivid.pixels import Clip
from scenivid.stages.matte.stage import EstimateMatte

SIZE = 288, 512
RATE_HZ = 30
WALL = 0.5, 0.7, 0.9
SHIRT = 0.1, 0.5, 0.2
THING = np.s_[120:260, 280:420]
MIDDLE = 190, 350
STILL = PlaneMotion(np.zeros((*SIZE, 2), np.float32), np.ones(SIZE, np.float32))
BACKGROUND, SKIN, HAIR, CLOTHES, ANIMAL, HELD = SceneClass


class Shot:
    """Each shape is an area, its colour, and what the parser and the scene model take it for."""

    def __init__(self, has_model=True, surveyed=()):
        self.number = 0
        self.calls = []
        self.doubt = np.zeros(len(SceneClass))
        model = self.classify if has_model else None
        self.stage = EstimateMatte(
            SIZE, holds=True, parser=self.parse, is_painted=True, scene_model=model, surveyed=surveyed
        )

    def parse(self, rgb):
        planes = np.zeros((parser.MOUTH + 1, *SIZE), np.float32)
        planes[[members[0] for members in PARSER_CLASSES.values()]] = self.parsed
        is_mirrored = rgb[0, 0, 0] > rgb[0, -1, 0]
        return planes[:, ::2, :: -2 if is_mirrored else 2].copy()

    def classify(self, rgb):
        self.calls.append(self.number)
        size = rgb.shape[1] // 7, rgb.shape[0] // 7
        known = np.array([cv2.resize(one, size, interpolation=cv2.INTER_AREA) for one in self.known])
        return np.float32((1 - self.doubt.sum()) * known + self.doubt[:, None, None])

    def film(self, *shapes, frames=1, motion=STILL, handover=None, cut=False):
        image = np.full((*SIZE, 3), WALL, np.float32)
        image[:4, :4] = 0  # tells the mirror image
        kinds = np.zeros((2, *SIZE), int)
        for area, colour, parsed, known in shapes:
            image[area], kinds[0][area], kinds[1][area] = colour, parsed, known
        self.parsed, self.known = np.moveaxis(np.eye(len(SceneClass), dtype=np.float32)[kinds], 3, 1)
        for _ in range(frames):
            clip = Clip(np.uint8(255 * image.transpose(2, 0, 1))[None], (Fraction(self.number, RATE_HZ),))
            self.matte = self.stage.step(clip, cut, motion, handover)
            self.number += 1
        return self

    def at(self, plane, place=MIDDLE):
        return getattr(self.matte, plane)[place[0] // 2, place[1] // 2]


def person(tone=3):
    return (np.s_[100:, 40:200], SHIRT, CLOTHES, CLOTHES), (
        np.s_[20:100, 80:160],
        skin_colour(tone),
        SKIN,
        SKIN,
    )


def sofa(tone=3, known=BACKGROUND):
    return THING, 0.5 * skin_colour(tone), SKIN, known


@pytest.mark.parametrize("tone", [1, 4, 6, 8])
@pytest.mark.parametrize(
    ("known", "skin", "people", "subjects"),
    [
        pytest.param(BACKGROUND, 0, 0, 0, id="sofa or bedpost"),
        pytest.param(HELD, 0, 0, 1, id="burger"),
        pytest.param(ANIMAL, 0, 0, 1, id="pet"),
        pytest.param(CLOTHES, 0, 1, 1, id="sweater"),
        pytest.param(HAIR, 0, 1, 1, id="blond hair"),
        pytest.param(SKIN, 1, 1, 1, id="stranger, shaded arm or bare chest"),
    ],
)
def test_what_has_the_colour_of_skin_is_what_the_scene_model_says(tone, known, skin, people, subjects):
    shot = Shot().film(*person(tone), (THING, skin_colour(tone), SKIN, known))
    assert [shot.at(name) for name in ("skin", "people", "subjects")] == [skin, people, subjects]
    assert shot.at("animals") == pytest.approx(float(known == ANIMAL)) and shot.at("skin", (60, 120)) == 1


@pytest.mark.parametrize(("parsed", "is_skin"), [(0.3, True), (0.01, False)])
def test_an_arm_is_added_only_if_the_parser_sees_a_trace_of_it(parsed, is_skin):
    parts = np.zeros((parser.MOUTH + 1, 16, 16), np.float32)
    parts[parser.SKIN], parts[parser.BACKGROUND] = parsed, 1 - parsed
    classes = np.zeros((len(SceneClass), 8, 8), np.float32)
    classes[SKIN] = 1
    corrected = SceneMap(classes, np.ones((8, 8), np.float32)).overrule(parts)
    assert ((corrected[parser.SKIN] > 0.5) == is_skin).all() and np.allclose(corrected.sum(0), 1)


def test_a_glove_that_only_the_scene_model_takes_for_a_hand_is_no_skin():
    shot = Shot().film(*person(), (THING, (0.5, 0.5, 0.5), CLOTHES, SKIN))
    assert shot.at("skin") == 0 and shot.at("people") == 1


@pytest.mark.parametrize("tone", [1, 4, 8])
@pytest.mark.parametrize(
    ("ground", "ink", "parsed", "known", "skin"),
    [
        pytest.param(None, 0.3, CLOTHES, SKIN, 1, id="tattoo"),
        pytest.param(None, 1.0, CLOTHES, SKIN, 0, id="tan glove"),
        pytest.param((0.7, 0.7, 0.7), 0.3, CLOTHES, SKIN, 0, id="printed glove"),
        pytest.param(None, 0.3, CLOTHES, CLOTHES, 0, id="printed sleeve"),
        pytest.param(None, 0.3, HELD, SKIN, 0, id="saxophone"),
    ],
)
def test_ink_on_skin_is_skin(tone, ground, ink, parsed, known, skin):
    colour = np.array(ground or skin_colour(tone))
    marks = [(np.s_[120:260, left : left + 6], ink * colour, parsed, known) for left in range(284, 420, 12)]
    matte = Shot().film(*person(tone), (THING, colour, parsed, known), *marks).matte
    assert matte.skin[70:120, 150:200] == pytest.approx(skin, abs=0.05)


def test_a_tattoo_that_both_models_take_for_clothes_is_skin_if_skin_surrounds_it():
    colour = skin_colour(6)
    patch = np.s_[168:216, 324:372], colour, CLOTHES, CLOTHES
    marks = [
        (np.s_[168:216, left : left + 6], 0.3 * colour, CLOTHES, CLOTHES) for left in range(328, 372, 12)
    ]
    arm = THING, colour, SKIN, SKIN
    assert Shot().film(*person(6), arm, patch, *marks).at("skin") > 0.95
    assert Shot().film(*person(6), arm, patch).at("skin") == 0


def test_a_brass_tube_on_a_shirt_between_two_hands_is_no_tattoo():
    shirt = np.s_[120:260, 322:378], SHIRT, CLOTHES, CLOTHES
    tubes = [(np.s_[120:260, left : left + 4], skin_colour(3), CLOTHES, CLOTHES) for left in (344, 352)]
    assert (
        Shot().film(*person(), (THING, skin_colour(3), SKIN, SKIN), shirt, *tubes).at("skin", (190, 346)) == 0
    )


def test_doubtful_clothes_become_no_skin_where_the_scene_model_doubts_that_too():
    parts = np.zeros((parser.MOUTH + 1, 16, 16), np.float32)
    parts[parser.SKIN], parts[parser.CLOTHES] = 0.3, 0.7
    classes = np.zeros((len(SceneClass), 8, 8), np.float32)
    classes[SKIN], classes[BACKGROUND], classes[HELD] = 0.5, 0.3, 0.2
    assert SceneMap(classes, np.ones((8, 8), np.float32)).overrule(parts)[parser.SKIN].max() < 0.31


def test_a_thing_that_nobody_holds_stays_in_the_background():
    assert Shot().film(*person(), (THING, SHIRT, BACKGROUND, HELD)).at("subjects") == 0


def test_a_coarse_border_moves_no_hairline_and_no_silhouette():
    hair = np.s_[20:50, 80:160], (0.1, 0.1, 0.1), HAIR, HAIR
    blurred = (np.s_[50:56, 80:160], skin_colour(3), SKIN, HAIR), (np.s_[100:, 200:206], WALL, 0, CLOTHES)
    mattes = [Shot(has_model).film(*person(), hair, *blurred).matte for has_model in (True, False)]
    for name in "subjects", "skin", "hair":
        assert np.abs(getattr(mattes[0], name) - getattr(mattes[1], name)).max() < 0.1


def test_a_narrow_strand_on_a_shirt_of_its_colour_is_hair():
    strand = np.s_[100:220, 108:132], skin_colour(3), SKIN, HAIR
    shot = Shot().film(*person(), strand)
    assert shot.at("hair", (160, 120)) == 1 and shot.at("skin", (160, 120)) == 0


def test_the_parser_stays_in_charge_of_a_small_figure():
    figure = (np.s_[170:220, 340:360], SHIRT, CLOTHES, 0), (np.s_[156:170, 342:358], skin_colour(8), SKIN, 0)
    shot = Shot().film(*person(), *figure)
    assert shot.at("people") == 1 and shot.at("skin", (163, 350)) == 1


def test_a_hole_in_the_map_of_a_garment_is_ignored():
    assert Shot().film(*person(), (np.s_[170:220, 95:145], SHIRT, CLOTHES, 0)).at("people", (195, 120)) == 1


def test_the_model_runs_at_cuts_and_then_every_four_tenths_of_a_second():
    shot = Shot().film(*person(), frames=RATE_HZ + 1).film(*person(), cut=True)
    assert shot.calls[0] == 0 and shot.calls[-1] == RATE_HZ + 1
    assert len(shot.calls) == 4 and 12 <= np.diff(shot.calls[:3]).min() <= np.diff(shot.calls[:3]).max() <= 16


def test_the_model_runs_sooner_when_the_flow_has_lost_the_subjects():
    shot = Shot().film(*person()).film((np.s_[20:, 250:500], (0.9, 0.2, 0.6), CLOTHES, CLOTHES), frames=9)
    assert len(shot.calls) == 2 and shot.at("people") == 1


def test_a_figure_ends_with_its_dissolve_although_the_flow_never_fails():
    shot = Shot().film(*person(), (THING, SHIRT, CLOTHES, CLOTHES), frames=8)
    for left in np.linspace(1, 0, 24):
        kind = CLOTHES if left > 0.4 else BACKGROUND
        shot.film(*person(), (THING, left * np.array(SHIRT) + (1 - left) * np.array(WALL), kind, kind))
        assert shot.at("people", (200, 120)) == 1
        if not 0.2 < left < 0.4:
            assert shot.at("subjects") == (kind == CLOTHES)


@pytest.mark.parametrize(("parsed", "known"), [(BACKGROUND, CLOTHES), (CLOTHES, BACKGROUND)])
def test_one_model_alone_removes_nobody_at_once(parsed, known):
    shot = Shot().film(*person(), (THING, SHIRT, CLOTHES, CLOTHES), frames=RATE_HZ)
    levels = [shot.film(*person(), (THING, SHIRT, parsed, known)).at("people") for _ in range(RATE_HZ)]
    assert np.abs(np.diff([1, *levels])).max() < 0.3


def test_a_suit_that_the_parser_always_misses_costs_no_runs_of_the_model():
    shot = Shot().film(*person(), (THING, SHIRT, BACKGROUND, CLOTHES), frames=RATE_HZ)
    assert shot.calls == Shot().film(*person(), frames=RATE_HZ).calls


def survey(*shapes):
    return Shot().film(*shapes).stage.state().scene.map.classes


@pytest.mark.parametrize(("surveyed", "calls"), [(7, [0, 19]), (17, [0, 29]), (25, [0, 12])])
def test_a_surveyed_frame_saves_a_run_of_the_model(surveyed, calls):
    shot = Shot(surveyed=[(surveyed / RATE_HZ, survey(*person()), None)]).film(*person(), frames=RATE_HZ + 2)
    np.testing.assert_allclose(shot.calls, calls, atol=1)


def test_the_surveyed_map_of_an_inbetween_is_moved_onto_the_next_drawing():
    def moved(shift):
        return np.s_[120:260, 280 - shift : 420 - shift], SHIRT, CLOTHES, HELD

    pan = PlaneMotion(np.full((*SIZE, 2), (32, 0), np.float32), STILL.confidence)
    shot = Shot(surveyed=[(0.5 / RATE_HZ, survey(moved(16)), None)]).film((*moved(0)[:3], CLOTHES))
    held = shot.film(moved(32), motion=pan).matte.scene.classes[HELD]
    columns = np.flatnonzero(held[MIDDLE[0] // 4] > 0.5)
    assert shot.calls == [0] and abs(4 * columns.mean() - (MIDDLE[1] - 32)) < 6


def test_the_sky_of_a_surveyed_map_is_handed_on_in_its_frame_alone():
    sky = np.full((2, 36, 64), 0.75, np.float32)
    shot = Shot(surveyed=[(2 / RATE_HZ, survey(*person()), sky)]).film(*person())
    before, surveyed, after = (shot.film(*person()).matte.scene.observed_sky for _ in range(3))
    assert before is None and after is None
    np.testing.assert_allclose(surveyed, sky)


def test_footage_without_a_subject_never_runs_the_model():
    assert Shot().film(frames=20).calls == []


def test_a_rejection_does_not_pulse_while_the_camera_pans():
    shot = Shot()
    pan = PlaneMotion(np.full((*SIZE, 2), (2, 0), np.float32), STILL.confidence)
    for shift in range(0, 60, 2):
        shot.film((np.s_[120:260, 280 - shift : 420 - shift], *sofa()[1:]), motion=pan)
        assert shot.matte.skin.max() < 0.05


@pytest.mark.parametrize(("truth", "mistake", "skin"), [(BACKGROUND, SKIN, 0), (SKIN, BACKGROUND, 1)])
def test_a_decision_outlasts_one_unsure_mistake_of_the_model(truth, mistake, skin):
    shot = Shot().film(*person(), sofa(known=truth), frames=10)
    for _ in range(RATE_HZ):
        shot.doubt = 0.45 * np.eye(len(SceneClass))[truth] * (len(shot.calls) == 1)
        shot.film(*person(), sofa(known=mistake if shot.doubt.any() else truth))
        assert abs(shot.at("skin") - skin) < 0.1


def test_an_arm_that_looks_like_the_sofa_behind_it_is_restored():
    shot = (
        Shot().film(*person(), sofa(), frames=2 * RATE_HZ).film(*person(), sofa(known=SKIN), frames=RATE_HZ)
    )
    assert shot.at("skin") == 1


def test_a_hand_that_passes_a_sofa_is_skin_and_leaves_no_gap():
    shot = Shot().film(*person(), sofa(), frames=4)
    for left in range(240, 380, 8):
        shot.film(*person(), sofa(), (np.s_[170:210, left : left + 40], skin_colour(3), SKIN, SKIN))
        if left > 310:
            assert shot.at("skin", (190, left + 16)) > 0.5 and shot.at("skin", (190, left - 24)) < 0.5


@pytest.mark.parametrize("tone", [2, 8])
@pytest.mark.parametrize(("behind", "skin"), [(BACKGROUND, 0), (SKIN, 1)], ids=["wall", "chest"])
def test_an_arm_leaves_no_trail_on_what_has_its_colour(tone, behind, skin):
    def rise(bottom):
        arm = np.s_[bottom - 48 : bottom, 280:420], skin_colour(tone), SKIN, SKIN
        return (np.s_[:, 230:], skin_colour(tone), SKIN, behind), arm

    shot = Shot().film(*person(tone), *rise(240))
    for bottom in range(232, 176, -8):
        flow = np.zeros((*SIZE, 2), np.float32)
        flow[..., 1] = np.interp(np.arange(SIZE[0]) - bottom, (-64, -56, 0, 8), (0, 8, 8, 0))[:, None]
        shot.film(*person(tone), *rise(bottom), motion=PlaneMotion(flow, STILL.confidence))
    shot.film(*person(tone), *rise(bottom), frames=2)  # until the parser has run
    assert shot.calls == [0] and shot.at("skin", (160, 350)) > 0.9
    assert shot.at("skin", (208, 350)) == pytest.approx(skin, abs=0.1)


def test_a_dissolve_ends_a_rejection():
    shot = Shot().film(*person(), sofa())
    assert shot.film(*person(), sofa(known=SKIN), frames=4, handover=Handover(1, 1)).at("skin") > 0.9


def test_a_restored_stage_runs_the_model_in_the_same_frames(tmp_path):
    shot, restored = (Shot().film(*person(), sofa(), frames=5) for _ in range(2))
    save_states(shot.stage.state(), tmp_path / "state")
    restored.stage.restore(load_states(tmp_path / "state"))
    results = [(one.film(*person(), sofa(), frames=20).calls, leaves(one.matte)) for one in (shot, restored)]
    np.testing.assert_equal(*results)
    assert len(shot.calls) == 3
