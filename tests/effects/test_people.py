"""People drawn as characters, with scripted landmarks and regions in place of the models."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
from actors import HAIR, WALL, Actor, Studio

from scenivid.effects.canvas import Canvas
from scenivid.effects.people.cel import Cel, stroke
from scenivid.effects.people.geometry import View, translation
from scenivid.effects.people.landmarks import tiles_due
from scenivid.effects.people.layer import People
from scenivid.effects.people.only import Only
from scenivid.engine.segments.states import load_states, save_states
from scenivid.imaging.colour import RGB_MATRIX

SKINS = [(0.95, 0.8, 0.72), (0.72, 0.5, 0.36), (0.33, 0.21, 0.16)]
CHEEK, NECK, CHEST = (108, 82), (160, 100), (190, 100)


@pytest.fixture
def studio(monkeypatch):
    return Studio(monkeypatch)


def people(studio):
    return People(studio.parser, studio)


def drawn(layer, studio, *actors, **options):
    layer(scene := studio.scene(*actors, **options))
    return scene.result.read()


def lab(rgb):
    return cv2.cvtColor(np.float32([[rgb]]), cv2.COLOR_RGB2Lab)[0, 0]


def whites(image, actor):
    """Where each eye has pixels that are paler than the skin: two lists of x, from the eye's middle."""
    found = []
    for x, y in actor.face.eyes[:, :16].mean(1).astype(int):
        found.append(np.nonzero(image[y - 6 : y + 7, x - 11 : x + 12, 2] > actor.skin[2] * 1.35)[1] - 11)
    return found


@pytest.mark.parametrize("skin", SKINS)
def test_everyone_keeps_their_skin_tone_even_if_the_style_lightens_it(studio, skin):
    scene = studio.scene(Actor(skin=skin), cut=True)
    scene.result.luma[:] = np.sqrt(scene.result.luma)
    people(studio)(scene)
    (light, a, b), (filmed, *chroma) = lab(scene.result.read()[72, 100]), lab(skin)
    assert abs(light - filmed) < 10 and abs(np.degrees(np.arctan2(b, a) - np.arctan2(*chroma[::-1]))) < 8


def test_two_people_side_by_side_keep_their_own_skins(monkeypatch):
    studio = Studio(monkeypatch, (200, 340))
    image = drawn(people(studio), studio, Actor(x=100, skin=SKINS[0]), Actor(x=225, skin=SKINS[2]))
    for x, skin in ((100, SKINS[0]), (225, SKINS[2])):
        assert abs(lab(image[72, x])[0] - lab(skin)[0]) < 10


def test_a_turtleneck_stays_clothing(studio):
    image = drawn(people(studio), studio, Actor(wears="turtleneck", shirt=(0.1, 0.45, 0.1)))
    assert image[NECK].argmax() == 1 and image[72, 100].argmax() == 0


def test_clothes_are_flat_and_keep_their_stripes(monkeypatch):
    studio = Studio(monkeypatch, (260, 200))
    image = drawn(people(studio), studio, Actor(stripes=(0.95, 0.95, 0.95)), grain=6)
    assert np.ptp(image[235:255, 70:130], axis=(0, 1)).max() < 0.01
    assert image[[193, 215], 100].min() > 0.8 and image[204, 100, 1] < 0.3


@pytest.mark.parametrize("models", [True, False])
def test_a_figure_without_a_face_or_without_face_models_is_drawn(studio, models):
    layer = People(studio.parser, studio if models else None)
    layer(scene := studio.scene(Actor(wears="back" if models else ""), grain=6))
    image = scene.result.read()
    assert np.ptp(image[185:195, 85:115], axis=(0, 1)).max() < 0.01 < np.ptp(image[5:15, 5:15, 0])
    assert (
        scene.outcomes.notes == ["No face was drawn: people were drawn, but none shows their face."] * models
    )


def test_a_blink_closes_both_eyes_at_once_and_only_a_lasting_difference_is_a_wink(studio):
    layer, seen = people(studio), []
    for opened in [(1, 1), (1, 1), (1, 0.1), (0.1, 0.1), (1, 1), (1, 1), *[(1, 0.1)] * 5]:
        actor = Actor(opened=opened)
        seen.append([len(xs) > 10 for xs in whites(drawn(layer, studio, actor), actor)])
    assert seen[:5] == [[True, True]] * 2 + [[False, False]] * 2 + [[True, True]]
    assert seen[-1] == [True, False]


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
    assert scene.result.luma.max() < 0.4


def test_a_monochrome_style_gets_a_monochrome_drawing(studio):
    scene = studio.scene(Actor(), cut=True)
    scene.result.chroma[:] = 0
    people(studio)(scene)
    assert abs(scene.result.chroma).max() < 0.01


def test_glasses_keep_their_shape_and_disappear_when_taken_off(studio):
    corners = []
    for wears in ("glasses", "square glasses"):
        drawn(layer := people(studio), studio, Actor(wears=wears), cut=True)
        radii = layer.drawing.tracks[0].character.glasses.radii
        corners.append(radii[5] / np.sqrt(radii[0] * radii[10]))
    assert corners[0] < 1.03 and corners[1] > 1.1
    for _ in range(25):
        drawn(layer, studio, Actor())
    assert layer.drawing.tracks[0].character.glasses is None


@pytest.mark.parametrize("skin", SKINS[::2])
def test_a_beard_stays_and_nobody_else_gets_one(studio, skin):
    bare, bearded = (drawn(people(studio), studio, Actor(skin=skin, wears=wears)) for wears in ("", "beard"))
    chin = np.s_[137:143, 94:106]
    assert bare[chin].mean() > 0.9 * np.mean(skin) and bearded[chin].mean() < 0.8 * bare[chin].mean()


@pytest.mark.parametrize("wears", ["mask", "hand"])
def test_a_covered_mouth_fades_out_and_returns_while_the_eyes_stay(studio, wears):
    layer, opacities = people(studio), []
    for actor in [Actor()] + [Actor(wears=wears)] * 3 + [Actor()] * 2:
        drawn(layer, studio, actor)
        opacities.append(layer.drawing.tracks[0].opacity[1])
    assert opacities == pytest.approx([1, 0.66, 0.32, 0, 0.25, 0.5])
    assert layer.drawing.tracks[0].character.evidence >= 3 and layer.drawing.tracks[0].opacity[0] == 1


def test_without_people_nothing_changes_and_a_cut_forgets_them(studio):
    layer = people(studio)
    drawn(layer, studio, Actor(), cut=True)
    layer(scene := studio.scene(cut=True))
    assert np.array_equal(scene.result.luma, scene.source.luma) and layer.drawing is None
    assert scene.outcomes.notes == ["No face was drawn: no person was found."]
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
    expected = cv2.resize(square, (100, 200), interpolation=cv2.INTER_AREA)
    assert abs(scene.result.read() - expected)[70:140, 30:70].mean() < 0.04


@pytest.mark.parametrize(
    "actor", [Actor(x=2), Actor(y=198), Actor(x=190, y=10), Actor(unit=110), Actor(unit=9)]
)
def test_faces_at_the_border_or_of_extreme_size_give_valid_pixels(studio, actor):
    assert np.isfinite(drawn(people(studio), studio, actor, cut=True)).all()


def test_a_still_figure_with_noise_stays_still_and_is_parsed_rarely(monkeypatch):
    studio = Studio(monkeypatch, noise=0.25)
    layer = people(studio)
    frames = np.array([drawn(layer, studio, Actor(), grain=3) for _ in range(16)])
    assert abs(np.diff(frames[6:, 60:195, 75:125], axis=0)).mean() < 0.5 / 255
    assert studio.parsed <= 7
    assert np.ptp(frames[:, 190, 100], axis=0).max() < 0.004


def test_a_moving_figure_is_not_late(studio):
    layer = people(studio)
    for x in range(80, 116, 5):
        image = drawn(layer, studio, actor := Actor(x=x))
    assert abs((layer.drawing.tracks[0].face.points - actor.face.points)[:, :2].mean(0)).max() < 1.5
    hair = np.flatnonzero(abs(image[45] - WALL).max(1) > 0.2)
    assert (hair[0] + hair[-1]) / 2 == pytest.approx(x, abs=3) and image[45, x].max() < 2.5 * max(HAIR)


def test_a_moustache_with_stubble_does_not_become_a_beard(studio):
    image = drawn(people(studio), studio, Actor(wears="moustache"))
    assert image[116, 108].max() < 0.4 and image[141, 108, 0] > 0.6


def test_a_correction_of_the_outline_is_spread_over_several_frames(studio):
    layer, parser, edges = People(lambda rgb: parser(rgb), None), studio.parser, []
    for frame in range(16):
        if frame == 6:  # the image is unchanged, but the parser now sees a wider figure
            parser = lambda rgb: studio.parser(cv2.warpAffine(rgb, translation(4, 0), rgb.shape[1::-1]))  # noqa: E731
        edges.append(drawn(layer, studio, Actor())[185:195, 100:, 0].sum())
    steps = abs(np.diff(edges[9:15]))
    assert steps.sum() > 0 and steps.max() < 0.6 * steps.sum()


def test_only_uses_the_people_that_were_drawn(studio):
    layer, scene = people(studio), studio.scene(Actor(), cut=True)
    layer(scene)
    parsed = studio.parsed
    Only(studio.parser, "background")(scene)
    assert studio.parsed == parsed
    assert np.allclose(scene.result.luma[40:150, 90:110], scene.source.luma[40:150, 90:110])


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
        drawn(layer, studio, Actor(300, 45, 24), *[Actor(60 + 2 * frame, 45, 20)] * (2 <= frame < 30))
        counts.append((len(layer.drawing.cast.people), sum(not one.missed for one in layer.drawing.tracks)))
    assert [counts[frame] for frame in (0, 29, 39)] == [(1, 1), (2, 2), (1, 1)]


def test_a_head_without_a_face_is_searched_in_every_orientation():
    heads, grid = [(np.array([50.0, 50]), 10.0)], View.over((0, 0, 400, 300), (30, 40))
    for turns in ([0], range(1, 10)):
        tiles = [tile for turn in turns for tile in tiles_due(heads, [], grid, turn) if tile.scale < 1]
        assert {round(np.degrees(np.arctan2(*tile.matrix[::-1, 0]))) % 360 for tile in tiles} == {
            0,
            90,
            180,
            270,
        }


@pytest.mark.parametrize("make", [people, lambda studio: Only(studio.parser, "background")])
def test_a_restored_layer_gives_the_same_pixels(studio, tmp_path, make):
    layer, restored = make(studio), make(studio)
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


@pytest.mark.parametrize("stylized", ["people", "background"])
def test_only_leaves_the_rest_as_filmed(studio, stylized):
    scene = studio.scene(Actor(), cut=True)
    scene.result.luma[:] = 0
    Only(studio.parser, stylized)(scene)
    filmed = np.isclose(scene.result.luma, scene.source.luma)
    assert filmed[:, :20].all() if stylized == "people" else not filmed[:, :20].any()
    assert filmed[40:150, 90:110].mean() == (stylized == "background")


def test_only_says_so_when_nobody_is_there(studio):
    scene = studio.scene(cut=True)
    scene.result.luma[:] = 0
    Only(studio.parser, "people")(scene)
    assert np.allclose(scene.result.luma, scene.source.luma) and "No person" in scene.outcomes.notes[0]


def test_a_stroke_covers_its_area_wherever_it_lies_between_pixels():
    for offset in (0.0, 0.3, 0.55):
        luma, chroma = np.zeros((20, 40), np.float32), np.zeros((2, 10, 20), np.float32)
        cel = Cel(Canvas(luma, chroma, RGB_MATRIX), translation(0, offset))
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
