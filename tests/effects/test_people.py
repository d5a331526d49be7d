"""Anime faces and --only, with scripted landmarks and regions in place of the models."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
import reference_faces
from actors import HAIR, WALL, Actor, Studio
from face_rig import FaceRig

from scenivid.anime.faces.cel import Cel, stroke
from scenivid.engine.resume.states import load_states, save_states
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX
from scenivid.imaging.geometry import View, follow
from scenivid.motion.handover import Handover
from scenivid.perception.faces import facial_hair
from scenivid.perception.faces.detection import is_worth_searching, tiles_due
from scenivid.perception.faces.head import LIP_MARGIN
from scenivid.perception.faces.landmarks import with_eyes
from scenivid.perception.labels.label_map import Label
from scenivid.perception.matte import Matte
from scenivid.perception.people_parser import ANIMAL, EYE, FACE, FACIAL_HAIR, MOUTH
from scenivid.perception.people_tracker import People, PeopleTracker

SKINS = [(0.95, 0.8, 0.72), (0.72, 0.5, 0.36), (0.33, 0.21, 0.16)]
CHEEK, NECK, CHEST = (108, 82), (160, 100), (190, 100)


@pytest.fixture
def studio(monkeypatch):
    return Studio(monkeypatch)


@pytest.fixture
def no_coasting(monkeypatch):
    """Measure every frame, for scripts in which the models' answer changes while the image doesn't."""
    monkeypatch.setattr("scenivid.perception.faces.tracking._COASTING_FRAMES", 0)


def people(studio):
    return FaceRig(studio.parser, studio)


def drawn(layer, studio, *actors, **options):
    """The result of one frame, in which a face must be drawn."""
    layer(scene := studio.scene(*actors, **options))
    assert_drawn(scene.result.luma, scene.source.luma)
    return scene.result.read()


def assert_drawn(result, before):
    assert abs(result - before).max() > 0.2 * before.max()


def has_eyes(image, actor):
    return all(len(xs) > 10 for xs in whites(image, actor))


def observed(layer):
    return layer.people.faces[layer.tracks[0].number]


def character(layer):
    return layer.characters[layer.tracks[0].number]


def lab(rgb):
    return cv2.cvtColor(np.float32([[rgb]]), cv2.COLOR_RGB2Lab)[0, 0]


def whites(image, actor):
    """Where each eye has pixels that are paler than the skin: two lists of x, from the eye's middle."""
    found = []
    for x, y in actor.face.eyes[:, :16].mean(1).astype(int):
        found.append(np.nonzero(image[y - 6 : y + 7, x - 11 : x + 12, 2] > actor.skin[2] * 1.35)[1] - 11)
    return found


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("gain", [1.0, 0.8])
def test_the_skin_is_flat_and_has_the_colour_that_the_style_gave_it(studio, skin, gain):
    scene = studio.scene(Actor(skin=skin), cut=True, grain=3)
    scene.result.luma[:] *= gain
    scene.result.chroma[:] *= gain
    people(studio)(scene)
    between_eyes = scene.result.read()[80:90, 98:103]
    assert abs(between_eyes - np.multiply(skin, gain)).max() < 0.02
    assert np.ptp(between_eyes, axis=(0, 1)).max() < 0.005


@pytest.mark.parametrize("seed", range(4))
def test_a_parser_that_answers_at_random_changes_nothing_outside_the_face(monkeypatch, seed):
    studio, random = Studio(monkeypatch, (260, 240)), np.random.default_rng(seed)

    def parser(rgb):
        """Mostly skin, which is the answer that could do harm."""
        classes = np.where(random.random((12, 12)) < 0.9, FACE, random.integers(7, size=(12, 12)))
        return np.float32([classes.repeat(8, 0).repeat(8, 1) == part for part in range(MOUTH + 1)])

    layer, redrawn = FaceRig(parser, studio), 0
    for frame in range(6):
        layer(scene := studio.scene(actor := Actor(x=110 + frame, stripes=Actor.skin), cut=frame < 4))
        source = scene.source.read()
        changed = abs(scene.result.read() - source).max(2) > 0.5 / 255
        others = np.any([abs(source - colour).max(2) < 0.01 for colour in (WALL, HAIR, actor.shirt)], 0)
        assert not changed[cv2.erode(np.uint8(others), np.ones((5, 5))) > 0].any()
        assert not changed[186:].any()  # the stripes have the skin's colour
        redrawn += changed.any()
    assert redrawn


@pytest.mark.parametrize(
    ("actor", "reason"), [(Actor(wears="back"), "no person"), (Actor(unit=7), "too small")]
)
def test_without_a_face_nothing_is_parsed_or_changed(studio, actor, reason):
    people(studio)(scene := studio.scene(actor, grain=4))
    assert np.array_equal(scene.result.read(), scene.source.read()) and not studio.parsed
    assert reason in scene.outcomes.notes[0]


def test_a_face_that_the_parser_calls_an_animal_is_not_drawn(studio):
    def parser(rgb):
        parts = studio.parser(rgb)
        parts[[FACE, ANIMAL]] = parts[[ANIMAL, FACE]]
        return parts

    FaceRig(parser, studio)(scene := studio.scene(Actor()))
    assert (
        np.array_equal(scene.result.luma, scene.source.luma) and "not a person's" in scene.outcomes.notes[0]
    )


@pytest.mark.parametrize("skin", SKINS)
def test_a_face_of_24_pixels_gets_eyes_where_the_style_left_a_smear(studio, skin):
    scene = studio.scene(actor := Actor(unit=11, skin=skin))
    scene.result.luma[:] = smear = cv2.blur(scene.result.luma, (7, 7))
    people(studio)(scene)
    for x, y in actor.face.eyes[:, 16].astype(int):
        assert scene.result.luma[y - 2 : y + 3, x - 2 : x + 3].min() < 0.6 * smear[y, x]


def test_a_face_whose_eyes_no_model_finds_keeps_its_own_and_is_not_painted_over(studio):
    studio.sees_eyes = False
    people(studio)(scene := studio.scene(actor := Actor(presence=-10), grain=3))
    cheek = np.s_[100:108, 76:84]
    assert np.array_equal(scene.result.luma[cheek], scene.source.luma[cheek])
    for x, y in actor.face.eyes[:, 16].astype(int):
        assert scene.result.luma[y - 1 : y + 2, x - 3 : x + 4].max() < 0.3


def rehearsed(studio, actor):
    """A layer whose parser always sees this actor, so that a retouched colour doesn't mislead it."""
    (layer := people(studio))(studio.scene(actor))
    return FaceRig(lambda rgb: observed(layer).parts, studio)


@pytest.mark.parametrize("flattened", [False, True])
def test_a_side_lit_face_without_landmarks_has_a_lit_tone_and_a_shadow(studio, flattened):
    actor = Actor(y=70, unit=55, skin=SKINS[2], presence=-10)

    def relight(image):
        side = image[:, 130:]
        side[abs(side / 255 - actor.skin).max(2) < 0.01] = np.multiply(actor.skin, 255 * 1.6)
        return image

    layer = rehearsed(studio, actor)
    scene = studio.scene(actor, retouch=relight)
    if flattened:
        scene = replace(scene, result=studio.scene(actor).result)
    layer(scene)
    assert scene.result.luma[100, 140] > 0.9 * scene.source.luma[100, 140]
    assert scene.result.luma[100, 140] > 1.4 * scene.result.luma[100, 70]


def test_skin_between_two_highlights_is_not_traced_as_a_line(studio):
    def gloss(image):
        image[90:110, [*range(64, 68), *range(73, 77)]] = np.multiply(SKINS[2], 255 * 1.6)
        return image

    actor = Actor(y=70, unit=55, skin=SKINS[2], presence=-10)
    layer = rehearsed(studio, actor)
    layer(scene := studio.scene(actor, retouch=gloss))
    assert scene.result.luma[100, 70] > 0.7 * scene.source.luma[100, 70]
    assert character(layer).matte.traced.max() > 0.9


def test_a_large_face_without_landmarks_keeps_the_lines_of_its_features_but_none_across_a_cheek(studio):
    scene = studio.scene(actor := Actor(y=70, unit=55, presence=-10))
    mouth = round(actor.face.points[13, 1])
    scene.result.luma[mouth - 1 : mouth + 2, 92:108] = 0.1
    scene.result.luma[99:102, 64:136] = 0.1
    people(studio)(scene)
    assert scene.result.luma[mouth - 1 : mouth + 2, 95:105].max() < 0.2
    assert scene.result.luma[100, 68:80].min() > 0.5


@pytest.mark.parametrize(("unit", "is_drawn"), [(20, False), (28, True)])
def test_a_small_face_without_landmarks_has_an_eye_and_is_painted_only_if_it_is_drawn(studio, unit, is_drawn):
    (layer := people(studio))(scene := studio.scene(actor := Actor(unit=unit, presence=-10), grain=3))
    changed = scene.result.luma != scene.source.luma
    eye, cheek = (changed[tuple(np.int32(point[1::-1]))] for point in actor.face.points[[159, 50]])
    assert observed(layer).is_seen and eye and cheek == is_drawn


def test_the_back_of_a_head_is_not_painted_even_if_the_detector_and_the_parser_see_a_face(studio):
    def blank(image):
        return cv2.circle(image, (100, 100), 60, np.multiply(Actor.skin, 255).tolist(), -1)

    (layer := people(studio))(scene := studio.scene(Actor(presence=-10), retouch=blank, grain=2))
    assert layer.tracks and np.array_equal(scene.result.luma, scene.source.luma)


@pytest.mark.usefixtures("no_coasting")
def test_a_wavering_confidence_leaves_no_ghosts_of_wrinkles(studio):
    layer = people(studio)
    for frame, presence in enumerate([20, -10, -10, 20, -10, 20]):
        scene = studio.scene(Actor(100 + frame % 2, 70, 55, presence=presence))
        scene.result.luma[100, 68:78] = 0.1
        layer(scene)
        assert np.ptp(scene.result.luma[99:102, 73]) < 0.02


@pytest.mark.parametrize(("presence", "is_clear"), [(20, True), (6, False)])
def test_a_punch_hides_the_eyes_at_once_and_only_a_clear_view_brings_them_back_at_once(
    studio, presence, is_clear
):
    def glove(image):
        return cv2.circle(image, (100, 135), 32, np.multiply(HAIR, 255).tolist(), -1)

    drawn(layer := people(studio), studio, actor := Actor())
    studio.sees_eyes = False
    layer(scene := studio.scene(Actor(presence=-10), retouch=glove))
    assert not any(len(xs) for xs in whites(scene.result.read(), actor))
    studio.sees_eyes = True
    shown = []
    for _ in range(20):
        layer(scene := studio.scene(Actor(presence=presence)))
        shown.append(has_eyes(scene.result.read(), actor))
    assert shown[:11] == [is_clear] * 11 and shown[-1]


def dissolve(studio, actor, shares, lost_below):
    """Yield each scene and the layer as an actor dissolves. The parser goes on seeing the skin."""
    wall = np.multiply(WALL, 255)
    layer = people(studio)
    drawn(layer, studio, actor)
    parts = observed(layer).parts.copy()
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("scenivid.perception.people_tracker.parse_head", lambda *_: parts)
        for share in shares:
            scene = studio.scene(actor, retouch=lambda image, share=share: wall + share * (image - wall))
            if share < lost_below:
                studio.actors = ()
            parts[EYE] *= share > 1.5 * lost_below
            layer(scene)
            yield scene, layer


@pytest.mark.parametrize("skin", [SKINS[0], SKINS[-1]])
def test_a_drawing_ends_with_a_face_that_dissolves(studio, skin):
    frames = dissolve(studio, Actor(skin=skin), np.linspace(0.95, 0, 20), lost_below=0.3)
    amounts = [abs(scene.result.luma - scene.source.luma).max() for scene, _ in frames]
    assert amounts[-8] > 0.05 and amounts[-1] < 0.01


def test_fading_features_never_show_the_filmed_ones(studio):
    actor = Actor(y=70, unit=55)
    eyes = np.s_[55:85, 60:140]
    frames = dissolve(studio, actor, np.linspace(0.95, 0.05, 19), lost_below=0)
    contrasts = []
    for scene, layer in frames:
        assert observed(layer).visibility.drawn.level == 1
        contrasts.append((np.ptp(scene.result.luma[eyes]), np.ptp(scene.source.luma[eyes])))
    (first, _), (last, filmed) = contrasts[0], contrasts[-1]
    assert last < 0.5 * filmed < 0.1 * first


@pytest.mark.parametrize("change", [{"yaw": 0.06}, {"x": 4}, {"jaw": 0.03}, {"light": -0.06}])
def test_a_face_that_moves_or_darkens_does_not_fade(studio, change):
    layer = people(studio)
    for frame in range(10):
        studio.light = 1 + frame * change.get("light", 0)
        pose = {name: getattr(Actor, name) + frame * one for name, one in change.items() if name != "light"}
        layer(studio.scene(Actor(**pose)))
        assert observed(layer).feature_opacity == 1


def test_the_paint_is_steadier_than_the_style_beneath_it(studio):
    layer = people(studio)
    paints = []
    for gain in (1, 0.94, 1, 0.94):
        scene = studio.scene(Actor())
        scene.result.luma[:] *= gain
        layer(scene)
        paints.append(scene.result.luma[85, 100])
    assert 0 < abs(np.diff(paints)).max() < 0.02 * paints[0]


def test_a_dark_mouth_in_haze_has_no_teeth(studio):
    actor = Actor(y=40, unit=75, jaw=0.3, skin=SKINS[2])
    drawn(layer := people(studio), studio, actor, retouch=lambda image: np.maximum(image, 26))
    assert character(layer).expression.parted and character(layer).expression.teeth < 0.05


@pytest.mark.usefixtures("no_coasting")
def test_a_track_outlasts_its_mesh_and_keeps_its_character(studio):
    layer, traits = people(studio), []
    for frame in range(50):
        actor = Actor(x=70 + frame, presence=-10 if 8 <= frame < 42 else 20)
        layer(scene := studio.scene(actor))
        assert observed(layer).visibility.skin.level == 1
        assert abs(layer.tracks[0].face.centre - actor.face.centre).max() < 3
        traits.append(character(layer).traits)
    assert traits[7] is traits[-1] and has_eyes(scene.result.read(), actor)


@pytest.mark.parametrize("rate", [24, 60])
@pytest.mark.usefixtures("no_coasting")
def test_features_hand_over_in_a_quarter_of_a_second_and_never_in_one_frame(studio, rate, monkeypatch):
    monkeypatch.setattr("scenivid.perception.faces.eye_places.EYE", ANIMAL)  # no eyes without the mesh
    monkeypatch.setattr("scenivid.perception.faces.visibility._MOVED", 0)
    layer, amounts = people(studio), []
    for frame in range(rate // 4 + 3):
        scene = studio.scene(Actor(x=100 + frame % 2, y=70, unit=55, presence=-10 if frame else 20))
        layer(replace(scene, time_s=Fraction(frame, rate)))
        amounts.append(abs(scene.result.luma - scene.source.luma)[60:84, 52:148].mean())
    left = (np.array(amounts) - amounts[-1]) / (amounts[0] - amounts[-1])
    assert amounts[0] > 3 * amounts[-1] and abs(np.diff(left)).max() < 0.35
    assert left[rate // 8] > 0.3 and left[rate // 4] < 0.05


@pytest.mark.usefixtures("no_coasting")
def test_a_face_that_wavers_at_a_limit_hands_over_only_once(studio):
    layer, shown = people(studio), []
    for frame, presence in enumerate([9, 3, 9, 3, 0.5, 4, 0.5, 4]):
        layer(studio.scene(Actor(x=100 + frame, presence=presence)))
        shown.append(observed(layer).visibility.mesh.on)
    assert shown == [True] * 4 + [False] * 4


def test_in_a_turn_the_far_eye_narrows_and_then_leaves(studio):
    areas = []
    for yaw in (0, 0.6, 1.0):
        actor = Actor(y=70, unit=55, yaw=yaw)
        white = drawn(people(studio), studio, actor, cut=True)[60:85, :, 2] > 0.75
        areas.append([half.sum() for half in np.split(white, [int(actor.face.points[168, 0])], axis=1)])
    near, far = np.transpose(areas)
    assert near.min() > 10 and 0 == far[2] < far[1] < 0.7 * near[1]


def test_face_strength_enlarges_the_eyes_and_raises_the_chin_but_spares_the_background(studio):
    actor = Actor(y=60, unit=55)
    images = [drawn(FaceRig(studio.parser, studio, one), studio, actor, cut=True) for one in (0.1, 0.5, 1)]
    eyes = [(image[45:80, 50:150, 2] > 0.75).sum() for image in images]
    chins = [image[140:175, 100, 0].argmin() for image in images]
    assert eyes[0] < eyes[1] < eyes[2] and chins[2] < chins[0]
    wall = abs(studio.scene(actor).source.read() - WALL).max(2) < 0.01
    assert np.array_equal(images[0][wall], images[2][wall])


@pytest.mark.parametrize("unit", [16, 36])
@pytest.mark.parametrize("wears", ["mask", "hand"])
def test_what_covers_the_mouth_hides_it_at_once_while_the_eyes_stay(studio, wears, unit):
    drawn(layer := people(studio), studio, Actor(unit=unit))
    covered = drawn(layer, studio, actor := Actor(unit=unit, wears=wears))
    x, y = actor.face.points[13, :2].astype(int)
    assert np.ptp(covered[y - 2 : y + 3, x - 5 : x + 6], axis=(0, 1)).max() < 0.05
    assert all(len(xs) for xs in whites(covered, actor))


THIN_OBJECTS = {
    "caption on the lips": lambda image: cv2.putText(
        image, "both tickets now", (40, 128), 0, 0.45, (255,) * 3
    ),
    "caption on the nose": lambda image: cv2.putText(
        image, "both tickets now", (40, 110), 0, 0.45, (255, 230, 0)
    ),
    "straw": lambda image: cv2.line(image, (100, 125), (80, 199), (60, 140, 220), 3),
}


@pytest.mark.parametrize("thing", THIN_OBJECTS)
def test_thin_objects_stay_in_front_even_if_the_parser_misses_them(studio, thing):
    parts = np.zeros((MOUTH + 1, 96, 96), np.float32)
    parts[FACE] = 1
    layer, actor = FaceRig(lambda rgb: parts, studio), Actor(skin=SKINS[1])
    for retouch in (None, THIN_OBJECTS[thing]):
        layer(scene := studio.scene(actor, retouch=retouch))
    covered = THIN_OBJECTS[thing](np.zeros((200, 200, 3), np.uint8)).max(2) > 200
    assert abs(scene.result.luma - scene.source.luma)[covered].max() < 0.03
    assert has_eyes(scene.result.read(), actor)


@pytest.mark.parametrize("teeth", [0.2, 0.4, 0.9])
def test_teeth_are_white_however_little_of_them_shows(studio, teeth):
    actor = Actor(y=40, unit=75, jaw=0.3, teeth=teeth)
    image = drawn(people(studio), studio, actor)
    assert image[115:150, 100, 2].max() > 0.85


def teeth_and_throat(studio, **acting):
    """Their heights in the middle of a mouth that was filmed full of teeth, in head units."""
    actor = Actor(y=40, unit=75, teeth=1, **acting)
    top, bottom = np.int32(actor.face.points[[13, 14], 1])
    green = drawn(people(studio), studio, actor)[top - 4 : bottom, 100, 1]
    return (green > 0.8).sum() / actor.unit, (green < 0.2).sum() / actor.unit


def test_teeth_keep_their_height_as_the_jaw_drops(studio):
    (teeth, throat), (wide_teeth, wide_throat) = (teeth_and_throat(studio, jaw=jaw) for jaw in (0.25, 0.45))
    assert 0.05 < teeth < 0.12 and wide_teeth == pytest.approx(teeth, abs=0.02)
    assert wide_throat > throat + 0.08


def test_a_grin_is_white_and_a_laugh_is_not(studio):
    grin, laugh = (teeth_and_throat(studio, jaw=jaw, smile=1)[0] for jaw in (0.22, 0.45))
    assert grin > 0.18 and laugh < 0.12


@pytest.mark.parametrize(
    ("iris", "strongest"), [((0.4, 0.4, 0.4), None), ((0.3, 0.4, 0.55), 2), ((0.35, 0.45, 0.3), 1)]
)
def test_an_iris_keeps_its_hue_and_grey_stays_grey(studio, iris, strongest):
    actor = Actor(y=60, unit=75, iris=iris)
    x, y = actor.face.eyes[0, 16].astype(int)
    colour = drawn(people(studio), studio, actor)[y + 7, x - 10]
    assert np.ptp(colour) < 0.04 if strongest is None else colour[strongest] > np.median(colour) + 0.05


def test_the_jaw_follows_the_line_width(studio):
    layers = (FaceRig(studio.parser, studio, line_width=width) for width in (0.5, 2))
    thin, bold = (drawn(layer, studio, Actor(y=60, unit=55))[140:175, 90:110, 0] < 0.5 for layer in layers)
    assert bold.sum() > 2 * thin.sum() + 20


def test_a_bearded_man_has_a_mouth(studio):
    scene = studio.scene(Actor(wears="beard", jaw=0.2))
    scene.result.luma[115:140, 80:120] = 0.2  # the style lost it
    (layer := people(studio))(scene)
    assert character(layer).attire.beard and scene.result.luma[120:137, 100].max() > 0.4


@pytest.mark.parametrize("pitch", [-0.4, 0, 0.3])
def test_a_closed_smile_curves_upwards_from_any_height_and_has_no_teeth(studio, pitch):
    actor = Actor(y=60, unit=60, smile=1, pitch=pitch)
    x, y = actor.face.points[13, :2].astype(int)
    mouth = drawn(people(studio), studio, actor)[y - 12 : y + 10, x - 18 : x + 19]
    left, middle, right = mouth[:, [0, 18, -1], 1].argmin(0)
    assert max(left, right) <= middle - 2 and mouth[..., 2].max() < 1.2 * actor.skin[2]


def test_the_artwork_matches_its_reference_image():
    stored = cv2.imread(str(reference_faces.PATH), cv2.IMREAD_COLOR_RGB)
    # Rounding may move an edge by a fraction of a pixel, but a missing stroke changes a whole neighbourhood.
    assert abs(cv2.blur(reference_faces.render() - np.float32(stored), (3, 3))).max() < 16


def test_sunglasses_get_no_eyes(studio):
    people(studio)(scene := studio.scene(Actor(wears="sunglasses")))
    assert scene.result.luma[78:95, 72:90].max() < 0.25  # the glint on a lens
    assert_drawn(scene.result.luma[110:], scene.source.luma[110:])


def test_a_still_face_is_perfectly_still_in_spite_of_noise(monkeypatch):
    studio = Studio(monkeypatch, noise=0.25)
    layer, styled, frames = people(studio), studio.scene(Actor()).result, []
    for _ in range(8):
        layer(scene := replace(studio.scene(Actor(), grain=2), result=styled.copy()))
        frames.append(scene.result.luma)
    assert not np.ptp(frames, axis=0).any() and (frames[0] != styled.luma).any() and studio.parsed == 1


@pytest.mark.parametrize("size", [(200, 200), (1080, 1920), (1920, 1080), (512, 512)])
def test_the_search_of_the_first_frame_is_repeated_one_tile_at_a_time(size):
    later = [tiles_due(size, frame, False) for frame in range(1, 42)]
    assert max(map(len, later)) == 1
    assert {tile.matrix.tobytes() for tiles in later for tile in tiles} == {
        tile.matrix.tobytes() for tile in tiles_due(size, 0, False)
    }


def test_footage_without_skin_is_searched_at_a_cut_and_then_rarely():
    planes = np.zeros((4, 9, 16), np.float32)
    assert [frame for frame in range(60) if is_worth_searching(Matte(*planes), frame)] == [0, 32]
    planes[:, 4, 4] = 0.8
    assert is_worth_searching(Matte(*planes), 8) and is_worth_searching(None, 8)


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("blink", [6, 7, 8])
def test_a_steady_face_skips_the_models_but_not_a_blink(studio, skin, blink):
    layer = people(studio)
    skipped = 0
    for frame in range(blink):
        drawn(layer, studio, Actor(90 + frame, 70, 55, skin=skin))
        skipped += layer.tracks[0].is_unchanged
    drawn(layer, studio, Actor(90 + blink, 70, 55, skin=skin, opened=(0.1, 0.1)))
    assert skipped >= blink / 2 and not character(layer).expression.eyes.any()


def test_highlights_lie_on_the_hair_and_not_beside_it(studio):
    people(studio)(scene := studio.scene(Actor()))
    source = scene.source.read()
    lighter = scene.result.luma - scene.source.luma > 0.1
    on_hair, on_wall = (lighter[abs(source - colour).max(2) < 0.01].sum() for colour in (HAIR, WALL))
    assert on_hair > 20 and not on_wall


def test_doubtful_eyelids_dont_flutter(studio):
    layer = people(studio)
    openings = []
    for frame in range(8):
        opened = 0.1 if frame % 2 else 1
        drawn(layer, studio, Actor(y=70, unit=55, opened=(opened, opened), presence=3 if frame else 20))
        openings.append(character(layer).expression.eyes[0])
    assert 0 < abs(np.diff(openings)).max() < 0.2


def test_a_moustache_that_the_style_has_lost_is_drawn(studio):
    lips = []
    for wears in ("", "moustache"):
        scene = studio.scene(Actor(wears=wears), cut=True)
        scene.result.luma[110:122, 85:115] = scene.result.luma[CHEEK]  # the style lost it
        people(studio)(scene)
        lips.append(scene.result.luma[113:119, 104:108].mean())
    assert lips[1] < 0.9 * lips[0]


def test_two_people_side_by_side_keep_their_own_skins(monkeypatch):
    studio = Studio(monkeypatch, (200, 340))
    image = drawn(people(studio), studio, Actor(x=100, skin=SKINS[0]), Actor(x=225, skin=SKINS[2]))
    for x, skin in ((100, SKINS[0]), (225, SKINS[2])):
        assert abs(lab(image[72, x])[0] - lab(skin)[0]) < 10


def test_a_turtleneck_stays_clothing(studio):
    image = drawn(people(studio), studio, Actor(wears="turtleneck", shirt=(0.1, 0.45, 0.1)))
    assert image[NECK].argmax() == 1 and image[72, 100].argmax() == 0


def test_blinks_and_winks_are_drawn_at_once_and_a_wink_leaves_the_other_eye_open(studio):
    layer = people(studio)
    for opened in [(1, 1), (1, 1), (0.2, 0.1), (1, 1), (1, 0.1), (1, 0.1), (0.9, 1)]:
        actor = Actor(y=70, unit=62, opened=opened)
        assert [len(xs) > 10 for xs in whites(drawn(layer, studio, actor), actor)] == [
            one > 0.5 for one in opened
        ]


@pytest.mark.parametrize("pose", [{}, {"yaw": 0.3}, {"pitch": -0.25}, {"pitch": 0.25}])
@pytest.mark.parametrize("shown", ["smile", "pout", "surprise"])
def test_an_expression_is_measured_alike_in_every_pose(studio, pose, shown):
    layer = people(studio)
    for frame in range(11):  # the sway keeps the track from being held before the traits have settled
        drawn(layer, studio, Actor(100 + frame % 2, 70, 55, **pose, **{shown: frame > 7}))
    amounts = vars(character(layer).expression)
    assert [name for name in ("smile", "pout", "surprise", "frown") if amounts[name] > 0.3] == [shown]


@pytest.mark.parametrize("skin", SKINS)
def test_the_outline_of_a_fingertip_under_an_eye_stays(studio, skin):
    def finger(image):
        for share, width in ((0.45, 16), (0.9, 12)):
            cv2.line(image, (138, 94), (199, 110), (np.multiply(skin, 255) * share).tolist(), width)
        return image

    people(studio)(scene := studio.scene(Actor(y=70, unit=55, skin=skin), retouch=finger))
    red = finger(np.zeros((200, 200, 3), np.uint8))[..., 0]
    change = (scene.result.luma - scene.source.luma) / np.mean(skin)
    assert change[(red > 0) & (red < red.max())].max() < 0.1 < change.max()


def test_a_dead_band_ignores_noise_and_follows_a_jump():
    assert follow(np.ones(3), [1.09, 0.95, 3], 0.1).tolist() == [1, 1, pytest.approx(3, abs=0.01)]


def test_a_mesh_with_irises_needs_no_iris_model():
    face = Actor(gaze=0.1).face
    irises = np.pad(face.eyes[:, 16], ((0, 0), (0, 1))).repeat(5, 0)
    found = with_eyes(None, None, np.vstack([face.points, irises]))
    assert np.array_equal(found.points, face.points) and np.array_equal(found.eyes, face.eyes)


def test_a_wide_open_mouth_is_drawn_as_wide(studio):
    column = drawn(people(studio), studio, Actor(jaw=0.45))[110:160, 100]
    skin = drawn(people(studio), studio, Actor(), cut=True)[72, 100]
    assert (abs(column - skin).max(1) > 0.15)[:36].sum() > 0.85 * 0.45 * 36


def test_the_eyes_look_where_the_person_looks(studio):
    for gaze in (-0.1, 0.1):
        actor = Actor(gaze=gaze)
        assert all(
            xs.mean() * gaze < 0 for xs in whites(drawn(people(studio), studio, actor, cut=True), actor)
        )


def test_the_whites_of_the_eyes_dont_glow_in_the_dark(studio):
    scene = studio.scene(Actor(), cut=True)
    scene.result.luma[:] *= 0.25
    scene.result.chroma[:] *= 0.25
    people(studio)(scene)
    assert 0.25 < scene.result.luma.max() < 0.4


def test_a_monochrome_style_gets_a_monochrome_drawing(studio):
    scene = studio.scene(Actor(), cut=True)
    scene.result.chroma[:] = 0
    people(studio)(scene)
    assert_drawn(scene.result.luma, scene.source.luma)
    assert abs(scene.result.chroma).max() < 0.01


@pytest.mark.parametrize("skin", SKINS[::2])
def test_a_beard_stays_and_nobody_else_gets_one(studio, skin):
    bare, bearded = (drawn(people(studio), studio, Actor(skin=skin, wears=wears)) for wears in ("", "beard"))
    chin = np.s_[137:143, 94:106]
    assert bare[chin].mean() > 0.9 * np.mean(skin) and bearded[chin].mean() < 0.8 * bare[chin].mean()


def test_without_people_nothing_changes_and_a_cut_forgets_them(studio):
    layer = people(studio)
    drawn(layer, studio, Actor(), cut=True)
    layer(scene := studio.scene(cut=True))
    assert np.array_equal(scene.result.luma, scene.source.luma) and not layer.tracks
    assert scene.outcomes.notes == ["No face was drawn: no person was found who faces the camera."]
    other = Actor(skin=SKINS[2])
    assert np.array_equal(
        drawn(layer, studio, other, cut=True), drawn(people(studio), studio, other, cut=True)
    )


def test_non_square_pixels_show_the_same_drawing(studio):
    square = drawn(people(studio), studio, Actor(), cut=True)
    source = studio.scene(Actor(), cut=True).source
    narrow = Canvas(source.luma[:, ::2].copy(), source.chroma[:, :, ::2].copy(), source.matrix)
    scene = replace(studio.scene(Actor(), cut=True), source=narrow, result=narrow.copy(), pixel_aspect=2.0)
    people(studio)(scene)
    assert_drawn(scene.result.luma, narrow.luma)
    expected = cv2.resize(square, (100, 200), interpolation=cv2.INTER_AREA)
    assert abs(scene.result.read() - expected)[70:140, 30:70].mean() < 0.04


@pytest.mark.parametrize(
    "actor", [Actor(x=2), Actor(y=185), Actor(x=190, y=10), Actor(unit=110), Actor(unit=10)]
)
def test_faces_at_the_border_or_of_extreme_size_give_valid_pixels(studio, actor):
    assert np.isfinite(drawn(people(studio), studio, actor, cut=True)).all()


@pytest.mark.parametrize("unit", [16, 36])
def test_a_moving_figure_is_not_late(studio, unit):
    layer = people(studio)
    for x in range(80, 116, 5):
        drawn(layer, studio, actor := Actor(x=x, unit=unit))
    assert abs((layer.tracks[0].face.points - actor.face.points)[:, :2].mean(0)).max() < 1.5


def test_a_moustache_with_stubble_does_not_become_a_beard(studio):
    image = drawn(people(studio), studio, Actor(wears="moustache"))
    assert image[116, 108].max() < 0.4 and image[141, 108, 0] > 0.6


@pytest.mark.parametrize("x", [330, 180])
def test_a_close_up_looks_the_same_with_masks_of_half_the_size(monkeypatch, x):
    studio, images = Studio(monkeypatch, (720, 660)), []
    for close_up_from in (160, 1000):
        monkeypatch.setattr("scenivid.anime.faces.character._CLOSE_UP_FROM", close_up_from)
        scene, layer = studio.scene(Actor(x=x, y=260, unit=170), cut=True), people(studio)
        result = replace(scene.result, chroma=scene.result.chroma[:, ::2, ::2].copy())
        layer(replace(scene, result=result))
        assert character(layer).close_up == (close_up_from == 160)
        images.append(result.luma)
    assert abs(images[0] - images[1]).mean() < 0.05 * abs(images[1] - scene.source.luma).mean()


def test_a_parser_that_suspects_a_moustache_does_not_draw_one(studio):
    def suspicious(rgb):
        parts = studio.parser(rgb)
        parts[FACIAL_HAIR] += 0.03 * parts[FACE]
        return parts

    plain, doubted = (
        drawn(FaceRig(one, studio), studio, Actor(), cut=True) for one in (studio.parser, suspicious)
    )
    nose_tip, upper_lip = Actor().face.points[[1, 0], 1]
    above_lips = upper_lip - LIP_MARGIN * Actor.unit  # the zone of the lips begins there
    assert abs(plain - doubted)[int(nose_tip) : int(above_lips)].max() < 0.01


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("has_neck", [False, True])
def test_a_neck_is_drawn_only_where_the_matte_has_skin(studio, skin, has_neck):
    scene = studio.scene(actor := Actor(skin=skin), cut=True)
    planes = np.ones((4, 100, 100), np.float32)
    chin = int(actor.face.points[152, 1])
    planes[2, chin // 2 :], planes[3] = has_neck, 0
    people(studio)(replace(scene, matte=Matte(*planes)))
    changes = abs(scene.result.read() - scene.source.read())
    assert (changes[chin + 6 : chin + 12, 95:105].max() > 0.01) == has_neck
    assert_drawn(scene.result.luma, scene.source.luma)


def test_a_neck_outlasts_a_matte_that_loses_its_edge_in_some_frames(studio):
    layer, necks = people(studio), []
    for frame in range(4):
        planes = np.float32(np.ones((4, 100, 100)) * [[[1]], [[1]], [[1]], [[0]]])
        planes[2, 70:, 54:] = frame % 2
        layer(replace(studio.scene(Actor(), cut=True), matte=Matte(*planes)))
        necks.append(layer.labels.maps[0][Label.NECK])
    assert necks[0].max() > 0.9 and np.ptp(necks, axis=0)[necks[1] > 0.5].max() < 0.1


@pytest.mark.parametrize(("overhang", "is_hidden"), [(0.0, False), (1.0, True)])
def test_a_long_moustache_hides_the_upper_lip_but_not_the_teeth(studio, monkeypatch, overhang, is_hidden):
    measure = facial_hair._measure
    monkeypatch.setattr(facial_hair, "_measure", lambda *a, **k: replace(measure(*a, **k), overhang=overhang))
    actor = Actor(y=70, unit=55, wears="moustache", jaw=0.25, teeth=1)
    image = drawn(people(studio), studio, actor)
    x, y = np.int32(actor.face.points[13, :2])
    assert (image[y - 4, x + 8, 0] < 0.35) == is_hidden
    assert image[y + 2, x + 8].mean() > 0.8


def test_a_sudden_covering_is_not_drawn_over_and_does_not_tint_the_skin(studio):
    bare = drawn(layer := people(studio), studio, Actor())
    covered = drawn(layer, studio, Actor(wears="mask"))
    assert not observed(layer).visibility.mouth.on
    assert abs(covered - bare)[80:90, 98:103].max() < 0.03


def test_paints_follow_a_change_of_light(studio):
    layer = people(studio)
    bright = drawn(layer, studio, Actor())
    studio.light = 0.6
    dim = drawn(layer, studio, Actor())
    assert [dim[at].max() / bright[at].max() for at in (CHEEK, CHEST)] == pytest.approx([0.6, 0.6], abs=0.13)


def test_people_enter_and_leave(monkeypatch):
    studio, counts = Studio(monkeypatch, (120, 400)), []
    layer = people(studio)
    for frame in range(40):
        drawn(layer, studio, Actor(300, 45, 28), *[Actor(60 + 2 * frame, 45, 26)] * (2 <= frame < 30))
        counts.append(sum(one.visibility.eyes[0].level for one in layer.people.faces.values()))
    assert [counts[frame] for frame in (0, 29, 39)] == [1, 2, 1]


@pytest.mark.parametrize("has_inset", [False, True])
def test_the_face_in_a_picture_that_appears_is_drawn_at_once(studio, has_inset):
    tracker, nobody = PeopleTracker(studio, studio.parser), Matte(*np.zeros((4, 20, 20), np.float32))
    source = studio.scene(Actor()).source
    found = tracker.track(People(frames=5), source, 0.2, None, nobody, Handover(), has_inset=has_inset)
    assert [seen.visibility.drawn.level for _, seen in found.with_faces] == [1] * has_inset


def test_a_restored_layer_gives_the_same_pixels(studio, tmp_path):
    layer, restored = people(studio), people(studio)
    for x in (96, 98):
        drawn(layer, studio, Actor(x=x, wears="glasses"))
    save_states(layer.state(), tmp_path / "state")
    restored.restore(load_states(tmp_path / "state"))
    for x in (99, 101, 105, 106, 107):
        scenes = [
            first := studio.scene(Actor(x=x, wears="glasses")),
            replace(first, result=first.result.copy()),
        ]
        for one, scene in zip((layer, restored), scenes, strict=True):
            scene.result.luma[:] *= 0.9
            one(scene)
        assert np.array_equal(*(scene.result.read() for scene in scenes))


def test_a_stroke_covers_its_area_wherever_it_lies_between_pixels():
    for offset in (0.0, 0.3, 0.55):
        luma, chroma = np.zeros((20, 40), np.float32), np.zeros((2, 10, 20), np.float32)
        cel = Cel(Canvas(luma, chroma, RGB_MATRIX), np.array([[1, 0, 0], [0, 1, offset]]))
        cel.fill(stroke(np.linspace((5, 8), (35, 11), 5), [1.5, 1.5]), (1, 1, 1))
        assert luma.sum() == pytest.approx(45, rel=0.2)
        assert luma.sum(1) @ np.arange(20) / luma.sum() == pytest.approx(9.5 + offset, abs=0.1)


@pytest.mark.parametrize("side", [20, 70])
def test_a_view_reads_the_frame_where_it_says(side):
    across = np.tile(np.arange(200, dtype=np.float32) / 200, (200, 1))
    canvas = Canvas(across, np.zeros((2, 100, 100), np.float32), RGB_MATRIX)
    view = View.square(np.array([90.3, 101.0]), side, 16, roll=0.4)
    assert view.read(canvas)[3, 11, 1] * 200 == pytest.approx(
        view.to_frame(np.array([11.5, 3.5]) / 16)[0], abs=0.05
    )
