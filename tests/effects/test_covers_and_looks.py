"""What covers a face changes none of its traits, and a person's look changes only on clear evidence."""

from dataclasses import replace
from types import SimpleNamespace

import cv2
import numpy as np
import pytest
from actors import Actor, Studio

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.faces.attire import Attire
from scenivid.anime.faces.cast import Role
from scenivid.anime.faces.looks import Looks, group_looks, wear_looks
from scenivid.anime.paints.heads import measure_head
from scenivid.anime.paints.palette import Complexion
from scenivid.perception.faces.accessories import Accessories
from scenivid.perception.faces.colours import head_view
from scenivid.perception.faces.cover import Cover
from scenivid.perception.faces.head import FINE_GRID, Head
from scenivid.perception.faces.look_cues import TRAITS, compare_cues, read_cues
from scenivid.perception.faces.traits import PLAIN_TRAITS, average_traits, complete_traits, update_traits

SKINS = [(0.85, 0.65, 0.55), (0.6, 0.42, 0.32), (0.36, 0.24, 0.18)]
RED, YELLOW, WHITE, BLACK = (230, 30, 60), (255, 204, 50), (250, 250, 250), (4, 4, 4)
CHEEK, MOUTH, EYE = 205, 13, 159


@pytest.fixture
def film(monkeypatch):
    """The head of an actor. The parser misses what `retouch` adds, as the real one often does."""
    studio = Studio(monkeypatch)

    def film(actor, retouch=None):
        parts = studio.parse_head(studio.parser, studio.scene(actor).source, actor.face, FINE_GRID)
        return Head(actor.face, studio.scene(actor, retouch=retouch).source, parts, FINE_GRID)

    return film


def stick(actor, point, colour, radius=0.3):
    centre = np.int32(actor.face.points[point, :2]).tolist()
    return lambda image: cv2.circle(image, centre, round(radius * actor.unit), colour, -1, cv2.LINE_AA)


def measure(head):
    everywhere = np.ones((100, 100), np.float32)
    return measure_head(head, SimpleNamespace(skin=everywhere, hair=everywhere, size=everywhere.shape))


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("colour", [RED, YELLOW, WHITE, BLACK])
def test_the_colour_model_never_sees_a_sticker(film, skin, colour):
    actor = Actor(skin=skin)
    bare, covered = measure(film(actor)), measure(film(actor, stick(actor, CHEEK, colour)))
    is_sticker = abs(covered.covered_crop - bare.crop).max(2) > 0.1
    assert is_sticker.sum() > 80 and abs(covered.crop - bare.crop)[is_sticker].mean() < 0.05
    assert covered.filmed[0] == pytest.approx(bare.filmed[0], abs=0.01)


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("wears", ["", "beard", "glasses"])
def test_a_bare_face_has_no_cover_even_in_side_light(film, skin, wears):
    light = np.linspace((0.5, 0.55, 0.7), (1.15, 1.1, 1), 200)
    head = film(Actor(skin=skin, wears=wears), lambda image: np.uint8((image * light).clip(0, 255)))
    assert not Cover.find(head).plane.any()


@pytest.mark.parametrize("wears", ["mask", "hand"])
def test_a_mask_and_a_hand_are_painted_out(film, wears):
    actor = Actor(skin=SKINS[2], wears=wears)
    head = film(actor)
    view = head_view(actor.face.centre, actor.unit, 0.0)
    cover = Cover.find(head)
    assert cover.hides(head.face.mesh[[MOUTH]]) == 1
    assert cover.paint_out(view.read(head.frame), view)[64, 48] == pytest.approx(actor.skin, abs=0.06)


def test_a_sticker_on_the_mouth_is_no_lipstick_and_a_bare_view_decides(film):
    actor = Actor(skin=SKINS[1])
    bare = update_traits(None, film(actor))
    covered = update_traits(None, film(actor, stick(actor, MOUTH, RED, 0.6)))
    assert covered.lipstick == 0
    assert average_traits([covered, bare], [0.9, 0.1]).lips == pytest.approx(bare.lips, abs=0.01)


def test_the_iris_is_that_of_the_bare_eye(film):
    actor = Actor(iris=(0.3, 0.5, 0.7))
    covered = update_traits(None, film(actor, stick(actor, EYE, RED)))
    assert covered.iris == pytest.approx(update_traits(None, film(actor)).iris, abs=0.03)


@pytest.mark.parametrize("hidden", [{"wears": "sunglasses"}, {"opened": (0, 0), "iris": None}, {"unit": 18}])
def test_views_that_hide_the_irises_do_not_darken_them(film, hidden):
    actor = Actor(iris=(0.3, 0.5, 0.7))
    bare, unseen = (update_traits(None, film(one)) for one in (actor, replace(actor, **hidden)))
    assert abs(unseen.iris - bare.iris).max() > 0.2
    assert average_traits([unseen, bare], [0.9, 0.1]).iris == pytest.approx(bare.iris, abs=0.02)
    assert complete_traits(unseen, bare).iris == pytest.approx(bare.iris)
    assert complete_traits(bare, unseen) is bare


def test_a_view_whose_mouth_a_sticker_covers_says_nothing_of_a_beard(film):
    actor = Actor(wears="beard")
    head = film(actor, stick(actor, MOUTH, YELLOW, 0.7))
    assert Accessories().add_view(head, True, 0.0).views[0] < 0.01
    assert not read_cues(head, ["beard", "lips"])


@pytest.mark.parametrize("skin", SKINS)
@pytest.mark.parametrize("light", [(0.6, 0.6, 0.6), (1.1, 0.95, 0.7), (0.7, 0.85, 1.15), (1, 0.4, 1.1)])
def test_a_beard_is_another_look_and_other_light_is_not(film, skin, light):
    actor = Actor(skin=skin)
    before = read_cues(film(actor), list(TRAITS))
    relit = read_cues(film(actor, lambda image: np.uint8((image * light).clip(0, 255))), list(TRAITS))
    assert all(compare_cues(before[trait], cue) < 1 for trait, cue in relit.items())
    bearded = read_cues(film(replace(actor, wears="beard")), ["beard"])
    assert compare_cues(before["beard"], bearded["beard"]) > 1


@pytest.mark.parametrize(
    ("values", "looks"),
    [
        ([], []),
        ([0, 0.4, 0.8, 1.2], [[0, 1, 2, 3]]),
        ([0, 1.4, 0.1, 1.5], [[0, 2], [1, 3]]),
        ([0, 0.1, 1.5], [[0, 1]]),
        ([0, 0.1, 2.5], [[0, 1], [2]]),
    ],
)
def test_a_look_needs_two_views_or_a_very_clear_one(values, looks):
    assert list(map(sorted, group_looks([np.array([[value]]) for value in values]))) == looks


def test_a_frame_has_the_look_that_it_shows_and_in_doubt_keeps_its_own():
    looks = Looks(
        (Role(), Role()), np.arange(4.0), np.array([0, 0, 2, 2.0])[:, None, None], np.array([0, 0, 1, 1])
    )
    assert [looks.expect(time_s) for time_s in (-1, 1.4, 1.6, 9)] == [0, 0, 1, 1]
    assert [looks.choose(0, np.array([[value]])) for value in (0.1, 1.2, 1.8)] == [0, 0, 1]
    assert [looks.is_due(time_s, 0.04) for time_s in (0.7, 0.82, 1.5)] == [False, True, True]


@pytest.mark.parametrize(("choice", "drawn"), [(None, [1, 0]), ("full", [1, 1]), ("none", [0, 0])])
def test_a_shaved_beard_goes_unless_the_user_has_chosen_one(choice, drawn):
    person = Role(Complexion(7.0), PLAIN_TRAITS)
    roles = tuple(Role(Complexion(3.0), PLAIN_TRAITS, has_beard=worn) for worn in (True, False))
    looks = {"beard": Looks(roles, np.arange(2.0), np.zeros((2, 1, 1)), np.arange(2))}
    worn = [wear_looks(person, looks, {"beard": index}) for index in range(2)]
    assert [Attire.of(Accessories(), CharacterChoices(beard=choice), role).beard for role in worn] == drawn
    assert all(role.complexion.tone == 7 for role in worn)


@pytest.mark.parametrize("skin", SKINS)
def test_a_translucent_banner_does_not_darken_the_measured_skin(film, skin):
    actor = Actor(skin=skin)
    rows = slice(round(actor.y + 0.2 * actor.unit), round(actor.y + 1.1 * actor.unit))

    def dim(image):
        image[rows] = 0.7 * image[rows]
        return image

    head = film(actor, dim)
    overlays = np.zeros(head.frame.size, np.float32)
    overlays[rows] = 1
    bare, covered = measure(film(actor)), measure(replace(head, overlays=overlays))
    assert (
        covered.covered > 0.3
        and abs(covered.crop - bare.crop).mean() < abs(measure(head).crop - bare.crop).mean()
    )
    assert covered.filmed[0] == pytest.approx(bare.filmed[0], abs=0.02)
    assert (
        measure(replace(head, overlays=1 + 0 * overlays)).covered == measure(head).covered
    )  # a camera window
