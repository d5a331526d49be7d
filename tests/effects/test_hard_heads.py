"""Profiles, kept faces, beards, glasses and face paint, with scripted landmarks and regions."""

from dataclasses import replace
from itertools import count, groupby

import cv2
import numpy as np
import pytest
from actors import HAIR, Actor, Studio
from face_rig import FaceRig

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.cast import Cast
from scenivid.anime.faces.coverage import map_heads
from scenivid.errors import ConfigError
from scenivid.motion.handover import Handover
from scenivid.perception.faces import accessories, eye_votes, placement
from scenivid.perception.faces.expression import LOWERED_GAZE
from scenivid.perception.faces.fader import Fader
from scenivid.perception.faces.head import parser_view
from scenivid.perception.faces.landmarks import mesh_view
from scenivid.perception.faces.observation import Observation
from scenivid.perception.faces.tracking import FaceTrack
from scenivid.perception.faces.visibility import Visibility
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import EYE, FACE, MOUTH, SHUT_EYE, SKIN
from scenivid.perception.people_tracker import _continue_track

LARGE = Actor(y=70, unit=55)
MESHLESS = replace(LARGE, presence=-10)
NOBODY = Matte(*np.zeros((4, 100, 100), np.float32))
SKINS = [Actor.skin, (0.33, 0.21, 0.16)]


@pytest.fixture
def studio(monkeypatch):
    return Studio(monkeypatch)


@pytest.fixture
def rig(studio):
    return FaceRig(studio.parser, studio)


@pytest.fixture
def no_holding(monkeypatch):
    """A head gives up its treatment as if it moved."""
    monkeypatch.setattr("scenivid.perception.faces.visibility._MOVED", 0)


def draw(rig, scene):
    rig(scene)
    return scene.result.read()


def around(image, point, radius=10):
    x, y = np.rint(point[:2]).astype(int)
    return image[y - radius : y + radius + 1, x - radius : x + radius + 1]


def has_white(image, actor, side):
    return (around(image, actor.face.eyes[side, 16])[..., 2] > 1.35 * actor.skin[2]).sum() > 8


def without_far_eye(actor):
    centre = np.int32(actor.face.eyes[1 - actor.face.near_side, 16]).tolist()
    return lambda image: cv2.circle(image, centre, 9, np.multiply(actor.skin, 255).tolist(), -1)


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("yaw", [-1.1, 1.1])
def test_a_profile_without_a_mesh_gets_one_eye_that_looks_ahead(rig, studio, skin, yaw):
    actor = replace(LARGE, skin=skin, yaw=yaw, presence=-10)
    image = draw(rig, studio.scene(actor, retouch=without_far_eye(actor)))
    near = actor.face.near_side
    assert has_white(image, actor, near) and not has_white(image, actor, 1 - near)
    assert rig.characters[0].visibility.eyes[near].on and rig.characters[0].eyes.yaw * yaw > 0


@pytest.mark.parametrize("yaw", [-1.1, 1.1])
def test_a_profile_gets_a_rim_around_its_eye(rig, studio, yaw):
    actor = replace(LARGE, yaw=yaw, presence=-10)
    bare = draw(FaceRig(studio.parser, studio), studio.scene(actor, retouch=without_far_eye(actor)))
    rig.choices = CharacterChoices.parse("glasses=clear")
    darker = (bare - draw(rig, studio.scene(actor, retouch=without_far_eye(actor)))).mean(2) > 0.15
    x, y = np.int32(actor.face.eyes[actor.face.near_side, 16])
    assert darker[y + 10 :, x].any() and darker[y + 5, :x].any() and darker[y + 5, x:].any()


def count_eyes(rig):
    return sum(eye.on for eye in rig.people.faces[0].visibility.eyes)


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize(("actor", "blind"), [(LARGE, "sees_eyes"), (MESHLESS, "detects_eyes")])
def test_an_eye_that_only_one_model_sees_stays_a_dark_shape(rig, studio, skin, actor, blind):
    setattr(studio, blind, False)
    scene = studio.scene(replace(actor, skin=skin))
    scene.result.luma[55:85, 55:145] = flat = scene.result.luma[100, 70]  # the style lost the eyes
    rig(scene)
    assert not rig.characters[0].visibility.has_features
    assert around(scene.result.luma, actor.face.eyes[0, 16], 1).max() < 0.6 * flat


@pytest.mark.parametrize(("drop_px", "score", "eyes"), [(5, 0.7, 2), (40, 0.9, 0), (0, 0.3, 0)])
def test_the_detector_must_be_sure_of_an_eye_in_the_same_place(
    rig, studio, monkeypatch, drop_px, score, eyes
):
    detection = LARGE.face.eyes[:, 16] + (0, drop_px), score
    monkeypatch.setattr(eye_votes, "detect_eyes", lambda *_: iter([detection]))
    rig(studio.scene(MESHLESS))
    assert count_eyes(rig) == eyes


@pytest.mark.parametrize(("drop", "lips", "eyes"), [(0, 0, 2), (0, 0.5, 0), (0.8, 0, 0)])
def test_no_eye_is_drawn_on_lips_or_near_the_chin_even_if_both_models_agree(
    studio, monkeypatch, drop, lips, eyes
):
    def parser(rgb):
        parts = studio.parser(rgb)
        parts[EYE] = np.roll(parts[EYE], round(drop / parser_view(len(parts[EYE])).scale), 0)
        parts[MOUTH] = lips * np.roll(parts[EYE], 3, 0)
        return parts

    centres = LARGE.face.eyes[:, 16] + (0, drop * LARGE.unit)

    def creases(image):
        for x, y in np.int32(centres):
            image[y - 1 : y + 2, x - 5 : x + 6] = np.multiply(LARGE.skin, 255 * 0.15)
        return image

    monkeypatch.setattr(eye_votes, "detect_eyes", lambda *_: iter([(centres, 0.9)]))
    (rig := FaceRig(parser, studio))(studio.scene(MESHLESS, retouch=creases))
    assert count_eyes(rig) == eyes


@pytest.mark.parametrize("has_eyes", [False, True])
def test_a_face_amid_skin_or_fur_is_a_person_only_with_an_eye(studio, has_eyes):
    def parser(rgb):
        parts = studio.parser(rgb)
        parts[SKIN] = 1 - parts[FACE]
        return parts

    studio.detects_eyes = has_eyes
    (rig := FaceRig(parser, studio))(studio.scene(MESHLESS))
    assert len(rig.people.persons) == has_eyes


@pytest.mark.usefixtures("no_holding")
def test_a_head_becomes_doubtful_gradually_and_its_neighbour_does_not(rig, studio):
    levels = []
    for frame in range(18):
        turning = Actor(x=55 + 2 * (frame % 2), unit=20, presence=-10 if frame else 20)
        rig(studio.scene(turning, Actor(x=135, unit=24)))
        doubtful, redrawn, *_ = map_heads(Cast(rig.people, labels=rig.labels), (200, 200), NOBODY)
        assert (doubtful[45, 60], redrawn[45, 60], doubtful[95, 27]) == (0, 1, 0)
        levels.append(doubtful[45, 27])
    assert (levels[0], levels[-1]) == (0, 1) and np.diff(levels).max() < 0.5


def test_a_face_that_only_the_parser_finds_keeps_its_filmed_features(rig, studio):
    rig(studio.scene(Actor(x=135, unit=24)))
    faces = np.zeros(NOBODY.size, np.float32)
    faces[35:55, 15:30] = faces[38:55, 60:75] = 1
    cast = Cast(rig.people, labels=rig.labels)
    doubtful, *_ = map_heads(cast, (200, 200), replace(NOBODY, faces=faces))
    assert (doubtful[45, 22], doubtful[45, 67], doubtful[90, 22]) == (1, 0, 0)


@pytest.mark.parametrize("yaw", [-1.1, 1.1])
def test_a_profile_against_other_skin_keeps_its_filmed_features(studio, yaw):
    def parser(rgb):
        parts = studio.parser(rgb)
        middle = len(parts[FACE]) // 2
        ahead = np.s_[:, middle:] if yaw > 0 else np.s_[:, :middle]
        parts[SKIN][ahead] = 1 - parts[FACE][ahead]
        return parts

    actor = replace(MESHLESS, yaw=yaw)
    (rig := FaceRig(parser, studio))(studio.scene(actor, retouch=without_far_eye(actor)))
    visibility = rig.people.faces[0].visibility
    assert visibility.shows_eye and not visibility.drawn.on and not visibility.has_features


def test_a_mesh_that_is_squeezed_into_the_frame_invents_no_mouth(studio):
    def parser(rgb):
        parts = studio.parser(rgb)
        parts[MOUTH] = 0
        return parts

    (rig := FaceRig(parser, studio))(studio.scene(replace(LARGE, y=100)))
    visibility = rig.people.faces[0].visibility
    assert visibility.skin.on and not (visibility.drawn.on or visibility.has_features)


def test_a_drawn_face_that_has_lost_both_eyes_gets_them_back_at_once(rig, studio, monkeypatch):
    monkeypatch.setattr("scenivid.perception.faces.tracking._COASTING_FRAMES", 0)
    shown = []
    for frame in range(6):
        evidence = [float(frame != 3)] * 2
        monkeypatch.setattr("scenivid.perception.faces.visibility._rate_mesh_eyes", lambda *_, e=evidence: e)
        rig(replace(studio.scene(Actor(x=100 + frame % 2)), time_s=frame / 24))
        shown.append(all(eye.on for eye in rig.people.faces[0].visibility.eyes))
    assert shown == [True, True, True, False, True, True]


def lengths_of_runs(values):
    """Without the first run and the last, which the shot cuts short."""
    return [len(list(run)) for _, run in groupby(values)][1:-1]


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.usefixtures("no_holding")
def test_a_head_keeps_each_treatment_and_each_eye_for_half_a_second(rig, studio, monkeypatch, seed):
    monkeypatch.setattr("scenivid.perception.faces.tracking._COASTING_FRAMES", 0)
    random = np.random.default_rng(seed)
    states = []
    for frame in range(45):
        if frame % 2 == 0:
            has_mesh, studio.sees_eyes = random.random(2) < (0.5, 0.7)
        actor = Actor(x=100 + frame % 2, presence=20 if has_mesh else -10)
        rig(replace(studio.scene(actor), time_s=frame / 12))
        states.append(rig.people.faces[0].visibility)
    treatments = lengths_of_runs((one.drawn.on, one.form.on) for one in states)
    eyes = [length for side in (0, 1) for length in lengths_of_runs(one.eyes[side].on for one in states)]
    assert treatments and min(treatments + eyes) >= 6
    for one in states:
        assert one.nose.on == one.mouth.on == one.form.on
        assert one.drawn.on or not any(part.on for part in one.features)


@pytest.mark.parametrize("yaw", [-0.95, 0.95])
def test_a_profile_with_landmarks_is_a_drawn_face_without_the_far_half_of_its_jaw(rig, studio, yaw):
    rig(studio.scene(replace(LARGE, yaw=yaw)))
    character = rig.characters[0]
    far_end = character.jaw.neck[:: -int(np.sign(yaw))][:10]
    assert character.visibility.nose.on and character.visibility.mouth.on and far_end.max() < 0.01


def test_the_line_of_a_fringe_does_not_join_the_brows(rig, studio):
    x, y = np.int32(LARGE.face.points[8, :2])

    def fringe(image):
        image[25 : y - 4, x - 15 : x + 15] = np.multiply(HAIR, 255)
        return image

    scene = studio.scene(LARGE, retouch=fringe)
    scene.result.luma[y - 1 : y + 1, x - 15 : x + 15] = 0.1
    rig(scene)
    assert scene.result.luma[y - 1 : y + 1, x].min() > 0.5


@pytest.mark.parametrize("actor", [LARGE, MESHLESS])
def test_a_blurred_head_gets_no_eyes_even_if_both_models_guess_them(rig, studio, actor):
    rig(studio.scene(actor))
    blurred = FaceRig(lambda _: rig.people.faces[0].parts, studio)
    blurred(studio.scene(actor, retouch=lambda image: cv2.GaussianBlur(image, (0, 0), 12)))
    assert (count_eyes(rig), count_eyes(blurred)) == (2, 0)


@pytest.mark.usefixtures("no_holding")
def test_an_eye_outlasts_a_short_doubt_of_the_detector_but_not_a_long_one(rig, studio):
    counts = []
    for frame, time_s in enumerate([0, 0.5, 3]):
        studio.detects_eyes = frame == 0
        rig(replace(studio.scene(replace(MESHLESS, x=100 + 2 * frame)), time_s=time_s))
        counts.append(count_eyes(rig))
    assert counts == [2, 2, 0]


@pytest.mark.parametrize(("turn", "stays"), [(0.0, True), (0.15, False)])
def test_a_treatment_holds_while_the_head_hardly_moves(rig, studio, turn, stays):
    for frame in range(10):
        studio.detects_eyes = frame == 0
        actor = replace(MESHLESS, x=100 + frame % 2, yaw=turn * (frame % 3), jaw=2 * turn * (frame % 2))
        rig(replace(studio.scene(actor), time_s=frame / 2))
    assert rig.people.faces[0].visibility.drawn.on == stays


def test_an_eye_without_measured_lids_is_narrower(studio):
    images = (draw(FaceRig(studio.parser, studio), studio.scene(actor)) for actor in (LARGE, MESHLESS))
    sure, doubtful = ((image[55:90, 50:100, 2] > 0.75).any(1).sum() for image in images)
    assert 0 < doubtful < 0.8 * sure


def test_eyes_that_the_parser_sees_half_shut_are_lowered_in_the_first_frame(studio):
    def parser(rgb):
        parts = studio.parser(rgb)
        parts[SHUT_EYE] = 0.7 * parts[EYE]
        return parts

    (rig := FaceRig(parser, studio))(studio.scene(MESHLESS))
    assert rig.characters[0].expression.gaze[1] == pytest.approx(LOWERED_GAZE)


@pytest.mark.parametrize(("shut", "winks"), [(0.0, True), (0.9, False)])
def test_there_is_no_wink_if_the_parser_sees_the_wider_eye_shut_too(studio, shut, winks):
    (rig := FaceRig(studio.parser, studio))(studio.scene(LARGE))
    parts = rig.people.faces[0].parts.copy()
    parts[SHUT_EYE] = shut * parts[EYE]
    (rig := FaceRig(lambda _: parts, studio))(studio.scene(replace(LARGE, opened=(1, 0.1))))
    assert (np.ptp(rig.characters[0].expression.eyes) > 0.5) == winks


def test_the_drawing_reuses_the_head_that_the_tracker_sampled(rig, studio):
    rig(scene := studio.scene(LARGE))
    assert rig.people.head(0, scene.source).source is rig.people.head(0, scene.source).source
    assert not rig.people.heads[0].frame.luma.size


def test_the_precise_mesh_sees_each_view_once(studio, monkeypatch):
    calls = []
    monkeypatch.setattr(placement, "locate", lambda *args, precise: calls.append(1) or studio.locate(*args))
    placer = placement.FacePlacer(studio, studio.scene(replace(LARGE, presence=2)).source)
    view = mesh_view(LARGE.face)
    placer.reconsider(view, placer.place_directly(view) or placer.place(view, 1.0))
    assert len(calls) == 1


def test_a_head_keeps_its_eye_while_it_turns_beyond_the_mesh_and_back(rig, studio):
    meshes = set()
    for yaw in 1.1 * np.sin(np.linspace(0, np.pi, 30)):
        actor = replace(LARGE, yaw=yaw, presence=20 if yaw < 0.8 else -10)
        assert has_white(draw(rig, studio.scene(actor)), actor, 0)
        meshes.add(rig.characters[0].visibility.mesh.level)
    assert meshes >= {0, 1}


def test_nothing_is_drawn_on_a_kept_face(rig, studio):
    rig.choices = None
    rig(scene := studio.scene(LARGE))
    assert np.array_equal(scene.result.luma, scene.source.luma)


def test_a_kept_head_never_uncovers_the_drawn_face_beside_it(rig, studio):
    rig(studio.scene(Actor(x=75, unit=24), Actor(x=130, unit=24)))
    left = min(rig.people.persons, key=lambda person: person.place.centre[0])
    cast = Cast(rig.people, {left.number: None}, labels=rig.labels)
    doubtful, _, skin, kept = map_heads(cast, (200, 200), NOBODY)
    assert (kept[48, 37], doubtful[48, 37], skin[48, 37]) == (1, 0, 0)
    assert kept[48, 58] < 0.01 and skin[48, 58] > 0.99


def test_rims_are_whole_even_if_the_filmed_ones_dont_show(rig, studio):
    rig.choices = CharacterChoices(frames=(0.0, 0.0, 0.0))
    rig(scene := studio.scene(replace(LARGE, wears="glasses")))
    _, regions = cv2.connectedComponents(np.uint8(scene.result.luma > 0.5), connectivity=4)
    left, right, cheek = regions[87, 72], regions[87, 128], regions[110, 70]
    assert len({0, left, right, cheek}) == 4


@pytest.mark.parametrize("wears", ["beard", "glasses"])
def test_a_trait_outlasts_the_views_in_which_the_model_misses_it(rig, studio, monkeypatch, wears):
    views = count()
    monkeypatch.setattr(
        accessories, "classify_accessories", lambda *seen: studio.classify(*seen) * (next(views) % 3 == 0)
    )
    for frame in range(12):
        rig(studio.scene(Actor(wears=wears, yaw=0.3 * (frame % 2))))
        assert getattr(rig.characters[0].attire, wears) == 1
    assert next(views) > 5


@pytest.mark.parametrize("wears", ["beard", "glasses"])
def test_after_a_dissolve_the_next_person_inherits_nothing(rig, studio, wears):
    for frame in range(6):
        rig(studio.scene(Actor(wears=wears, yaw=0.1 * (frame % 2))))
    assert getattr(rig.characters[0].attire, wears) == 1
    for _ in range(10):
        rig(replace(studio.scene(Actor()), handover=Handover(1, 1)))
    assert getattr(rig.characters[0].attire, wears) == 0


def test_a_beard_outlasts_a_mask(rig, studio):
    for frame, wears in enumerate(["beard"] + 12 * ["mask"]):
        rig(studio.scene(Actor(wears=wears, yaw=0.3 * (frame % 2))))
    assert rig.characters[0].attire.beard == 1


def test_somebody_who_takes_the_place_of_a_hidden_person_does_not_get_their_glasses(rig, studio):
    for frame in range(6):
        rig(studio.scene(Actor(x=55, unit=25, wears="glasses", yaw=0.3 * (frame % 2))))
    for actors in 4 * [[]] + 7 * [[Actor(x=125, unit=25)]]:
        rig(studio.scene(*actors))
    assert [(one.number, one.accessories.glasses.level) for one in rig.people.persons] == [(0, 0)]


@pytest.mark.parametrize(("wears", "side"), [("", 96), ("beard", 192)])
def test_a_small_head_is_enlarged_for_the_parser_if_it_may_have_a_beard(studio, wears, side):
    sides = []
    rig = FaceRig(lambda rgb: sides.append(len(rgb)) or studio.parser(rgb), studio)
    for frame in range(16):
        rig(studio.scene(Actor(x=60 + frame, unit=13, wears=wears)))
    assert sides[:2] == [192, side]


@pytest.mark.parametrize(
    ("wears", "choice", "hairy"),
    [
        ("beard", "none", [False, False, False]),
        ("", "Mustache", [True, False, False]),
        ("", "goatee", [True, True, False]),
        ("", "full", [True, True, True]),
    ],
)
def test_the_user_chooses_the_beard(rig, studio, wears, choice, hairy):
    rig.choices = CharacterChoices.parse(f"beard={choice}")
    image = draw(rig, studio.scene(replace(LARGE, wears=wears)))
    assert [around(image, LARGE.face.points[one], 1)[..., 0].mean() < 0.5 for one in (167, 199, 214)] == hairy


@pytest.mark.parametrize(
    ("wears", "choice", "has_eyes"),
    [("", "dark", False), ("sunglasses", "clear", True), ("sunglasses", "none", True)],
)
def test_the_user_chooses_the_glasses(rig, studio, wears, choice, has_eyes):
    rig.choices = CharacterChoices.parse(f"glasses={choice}")
    image = draw(rig, studio.scene(replace(LARGE, wears=wears)))
    assert has_white(image, LARGE, 0) == has_eyes == (image[85, 72, 0] > 0.6)


def test_an_unknown_beard_is_refused_with_the_known_ones():
    with pytest.raises(ConfigError, match="beard must be one of none, moustache, goatee, full"):
        CharacterChoices.parse("beard=yes")


@pytest.mark.parametrize("colour", [(215, 70, 60), (60, 90, 200)])
def test_face_paint_and_lipstick_stay(rig, studio, colour):
    def paint(image):
        image[96:103, 62:80] = colour
        image[abs(image / 255 - np.multiply(Actor.skin, (0.9, 0.65, 0.7))).max(2) < 0.05] = colour
        return image

    plain = draw(rig, studio.scene(LARGE))
    painted = draw(FaceRig(lambda _: rig.people.faces[0].parts, studio), studio.scene(LARGE, retouch=paint))
    errors = abs(painted - np.divide(colour, 255)).max(2)
    assert errors[99, 70] < 0.1 and around(errors, LARGE.face.points[14]).min() < 0.25  # lips are translucent
    assert abs(painted - plain)[112, 68].max() < 0.02


@pytest.mark.parametrize(("lips", "is_lipstick"), [((0.8, 0.42, 0.5), False), ((0.9, 0.15, 0.25), True)])
def test_a_warm_lamp_makes_no_lipstick(rig, studio, lips, is_lipstick):
    def light(image):
        image[abs(image / 255 - np.multiply(Actor.skin, (0.9, 0.65, 0.7))).max(2) < 0.05] = 200 * np.array(
            lips
        )
        return image * (1.1, 0.5, 0.4)

    draw(rig, studio.scene(LARGE))
    (warm := FaceRig(lambda _: rig.people.faces[0].parts, studio))(studio.scene(LARGE, retouch=light))
    assert (warm.characters[0].traits.lipstick > 0.5) == is_lipstick


@pytest.mark.parametrize(("choice", "is_blue"), [("design=soft", True), ("lips=none", False)])
def test_the_user_removes_lipstick(rig, studio, choice, is_blue):
    def paint(image):
        image[abs(image / 255 - np.multiply(Actor.skin, (0.9, 0.65, 0.7))).max(2) < 0.05] = 60, 90, 200
        return image

    rig(studio.scene(LARGE))
    painted = FaceRig(lambda _: rig.people.faces[0].parts, studio)
    painted.choices = CharacterChoices.parse(choice)
    lips = around(draw(painted, studio.scene(LARGE, retouch=paint)), LARGE.face.points[14], 4)
    assert (lips[..., 2] > lips[..., 0] + 0.1).any() == is_blue


def test_the_user_chooses_lipstick(rig, studio):
    rig.choices = CharacterChoices.parse("lips=#2040D0")
    lips = around(draw(rig, studio.scene(LARGE)), LARGE.face.points[14], 4)
    assert (lips[..., 2] > lips[..., 0] + 0.1).any()


def test_coloured_light_on_a_cheek_is_no_face_paint(rig, studio):
    def light(image):
        y, x = np.indices(image.shape[:2])
        return image * np.array([1, 0.5, 0.5]) ** np.exp(-((x - 70) ** 2 + (y - 102) ** 2) / 600)[..., None]

    rig(studio.scene(LARGE))
    (lit := FaceRig(lambda _: rig.people.faces[0].parts, studio))(studio.scene(LARGE, retouch=light))
    assert not lit.characters[0].matte.make_up_shapes


@pytest.mark.parametrize(("is_trusted", "is_drawn"), [(True, True), (False, True), (False, False)])
def test_only_a_drawn_profile_lets_go_of_a_mesh_that_is_not_trusted(is_trusted, is_drawn):
    visibility = Visibility(mesh=Fader(is_trusted), drawn=Fader(is_drawn))
    seen = Observation(FaceTrack(0, Actor().face, presence=3.7), None, None, visibility)
    assert _continue_track(seen, Handover()).has_mesh == (is_trusted or not is_drawn)


def blur_while_moving(rig, studio, frames, step_px=5, wears=""):
    """The level of the drawn face in each frame in which the models have lost it."""
    for frame in range(3):
        rig(studio.scene(Actor(x=50 + frame * step_px)))
    studio.sees_eyes = studio.detects_eyes = False
    levels = []
    for frame in range(3, 3 + frames):
        actor = Actor(x=50 + frame * step_px, presence=-10, wears=wears)
        rig(studio.scene(actor, retouch=lambda image: cv2.blur(image, (5, 1))))
        visibility = rig.people.faces[0].visibility
        levels.append(min(visibility.mesh.level, visibility.form.level, visibility.mouth.level))
    return levels


def test_a_blurred_face_keeps_its_features_for_a_fifth_of_a_second(rig, studio):
    levels = blur_while_moving(rig, studio, 8)
    assert levels[:5] == 5 * [1] and levels[5] < 1
    assert abs(rig.tracks[0].face.centre[0] - 100) < 4


@pytest.mark.parametrize(("step_px", "wears"), [(0, ""), (5, "back")], ids=["still", "covered"])
def test_a_face_that_is_lost_otherwise_gives_way_at_once(rig, studio, step_px, wears):
    assert blur_while_moving(rig, studio, 3, step_px, wears)[-1] < 1


@pytest.mark.parametrize("is_drawn", [True, False], ids=["profile", "undrawn"])
def test_a_chosen_beard_needs_no_landmarks(rig, studio, is_drawn):
    studio.sees_eyes = studio.detects_eyes = is_drawn
    rig.choices = CharacterChoices(beard="full")
    image = draw(rig, studio.scene(MESHLESS))
    visibility = rig.characters[0].visibility
    chin, forehead = (around(image, point, 2).max() for point in LARGE.face.points[[199, 151]])
    assert not visibility.form.on and visibility.drawn.on == is_drawn
    assert chin < 0.45 < forehead
