"""People drawn as characters, with scripted landmarks in place of the models."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
from actors import Actor, Studio

from scenivid.engine.segments.states import load_states, save_states
from scenivid.errors import CheckpointError
from scenivid.pixels import Clip
from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.effects import Effects
from scenivid.stages.composite.layers import drawing_layers
from scenivid.stages.composite.people.cel import Cel, stroke
from scenivid.stages.composite.people.geometry import View, translation
from scenivid.stages.composite.people.landmarks import search_tiles, tiles_due
from scenivid.stages.composite.people.layer import People, load_models
from scenivid.stages.composite.people.only import Only
from scenivid.stages.composite.people.tracking import follow
from scenivid.stages.composite.scene import Scene
from scenivid.stages.frame import RGB_MATRIX
from scenivid.weights.wheel import FACES

SKINS = [(0.95, 0.8, 0.72), (0.72, 0.5, 0.36), (0.33, 0.21, 0.16)]


@pytest.fixture
def studio(monkeypatch):
    return Studio(monkeypatch)


def drawn(layer, studio, *actors, cut=False):
    layer(scene := studio.scene(*actors, cut=cut))
    return scene.result.read()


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
    (layer := People(studio))(scene)
    assert layer.tracks[0].clear
    assert scene.result.read()[72, 100] == pytest.approx(skin, rel=0.2)  # the style adds up to 100 %


def test_blinks_and_winks_are_drawn_in_the_same_frame(studio):
    layer = People(studio)
    for opened in [(1, 1), (1, 1), (0.1, 0.1), (1, 1), (1, 0.1), (1, 1)]:
        actor = Actor(opened=opened)
        seen = [len(xs) > 10 for xs in whites(drawn(layer, studio, actor), actor)]
        assert seen == [one == 1 for one in opened]


def test_the_eyes_look_where_the_person_looks(studio):
    for gaze in (-0.1, 0.1):
        actor = Actor(gaze=gaze)
        assert all(
            xs.mean() * gaze < 0 for xs in whites(drawn(People(studio), studio, actor, cut=True), actor)
        )


def test_the_whites_of_the_eyes_dont_glow_in_the_dark(studio):
    scene = studio.scene(Actor(), cut=True)
    scene.result.luma[:] *= 0.25
    scene.result.chroma[:] *= 0.25
    People(studio)(scene)
    assert scene.result.luma.max() < 0.4


def test_a_monochrome_style_gets_a_monochrome_drawing(studio):
    scene = studio.scene(Actor(), cut=True)
    scene.result.chroma[:] = 0
    People(studio)(scene)
    assert abs(scene.result.chroma).max() < 0.01


@pytest.mark.parametrize("wears", ["", "glasses"])
def test_glasses_are_drawn_only_on_those_who_wear_them(studio, wears):
    image = drawn(layer := People(studio), studio, Actor(wears=wears), cut=True)
    assert layer.tracks[0].character.glasses.worn == bool(wears)
    assert (image[97:104, 119, 0].min() < 0.45) == bool(wears)


@pytest.mark.parametrize("skin", SKINS[::2])
def test_a_beard_stays_and_nobody_else_gets_one(studio, skin):
    bare, bearded = (drawn(People(studio), studio, Actor(skin=skin, wears=wears)) for wears in ("", "beard"))
    chin = np.s_[137:143, 94:106]
    assert bare[chin].mean() > 0.9 * np.mean(skin) and bearded[chin].mean() < 0.8 * np.mean(skin)


def test_glasses_that_are_taken_off_disappear(studio, monkeypatch):
    monkeypatch.setattr("scenivid.stages.composite.people.character._SETTLED", 0.5)
    monkeypatch.setattr("scenivid.stages.composite.people.character._GLASSES_INTERVAL", 1)
    layer = People(studio)
    for wears in ("glasses", "", "", ""):
        drawn(layer, studio, Actor(wears=wears))
    assert not layer.tracks[0].character.glasses.worn


@pytest.mark.parametrize(
    "change", [{"wears": "mask"}, {"wears": "hand"}, {"wears": "sunglasses"}, {"yaw": 1.0}]
)
def test_a_hidden_face_fades_out_and_returns_as_the_same_character(studio, change):
    layer, opacities = People(studio), []
    for actor in [Actor()] + [Actor(**change)] * 3 + [Actor()] * 2:
        drawn(layer, studio, actor)
        opacities.append(layer.tracks[0].opacity)
    assert opacities == pytest.approx([1, 0.66, 0.32, 0, 0.25, 0.5])
    assert layer.tracks[0].character.analyses == 2


def test_without_people_nothing_changes_and_a_cut_forgets_them(studio):
    layer = People(studio)
    drawn(layer, studio, Actor(), cut=True)
    layer(scene := studio.scene(cut=True))
    assert np.array_equal(scene.result.luma, scene.source.luma) and not layer.tracks
    other = Actor(skin=SKINS[2])
    assert np.array_equal(drawn(layer, studio, other, cut=True), drawn(People(studio), studio, other))


@pytest.mark.parametrize(
    "actor", [Actor(x=2), Actor(y=198), Actor(x=190, y=10), Actor(unit=110), Actor(unit=9)]
)
def test_faces_at_the_border_or_of_extreme_size_give_valid_pixels(studio, actor):
    assert np.isfinite(drawn(People(studio), studio, actor, cut=True)).all()


def test_a_still_face_stays_still_and_a_moving_one_isnt_late(monkeypatch):
    studio, tracks, places = Studio(monkeypatch, noise=0.25), [], []
    for frame in range(30):
        actor = Actor(x=100 + 4 * max(frame - 24, 0))
        tracks = follow(studio, studio.scene(actor).source, tracks, frame)
        places.append(np.vstack([tracks[0].face.points[:, :2], *tracks[0].face.eyes]))
    assert np.linalg.norm(np.diff(places[:25], axis=0), axis=2).mean() < 0.25  # unfiltered: 0.6
    assert abs((places[-1][:468] - actor.face.points[:, :2]).mean(0)).max() < 0.8


def test_people_enter_cross_and_leave(monkeypatch):
    studio, tracks, counts = Studio(monkeypatch, (120, 400)), [], []
    for frame in range(60):
        actors = [Actor(200, 60, 24)] + [Actor(60 + 8 * frame, 60, 20)] * (2 <= frame < 36)
        tracks = follow(studio, studio.scene(*actors).source, tracks, frame)
        if frame == 0:
            tracks = [replace(tracks[0], opacity=1.0)]
        counts.append(sum(not track.missed for track in tracks))
    assert [counts[frame] for frame in (0, 4, 33, 37)] == [1, 2, 2, 1]
    assert [track.opacity for track in tracks] == [1.0]


def test_the_search_covers_the_frame_with_tiles_in_which_a_40_pixel_face_is_found():
    smallest = [tile for tile in search_tiles((1080, 1920)) if tile.scale * 192 < 20 * 40]
    covered = np.zeros((1080, 1920), bool)
    for left, top, right, bottom in (tile.box((1080, 1920)) for tile in smallest):
        covered[top:bottom, left:right] = True
    assert covered.all()
    assert {tile for frame in range(1, 120) for tile in tiles_due((1080, 1920), frame)} >= set(smallest)


@pytest.mark.parametrize("make", [People, lambda studio: Only(studio, "background")])
def test_a_restored_layer_gives_the_same_pixels(studio, tmp_path, make):
    layer, restored = make(studio), make(studio)
    for x in (96, 98):
        drawn(layer, studio, Actor(x=x, wears="glasses"))
    save_states(layer.state(), tmp_path / "state")
    restored.restore(load_states(tmp_path / "state"))
    for x in (101, 105):
        scenes = [studio.scene(Actor(x=x, wears="glasses")) for _ in range(2)]
        for one, scene in zip((layer, restored), scenes, strict=True):
            scene.result.luma[:] *= 0.9
            one(scene)
        assert np.array_equal(*(scene.result.read() for scene in scenes))


@pytest.mark.parametrize("stylized", ["people", "background"])
def test_only_leaves_the_rest_as_filmed(studio, stylized):
    scene = studio.scene(Actor(), cut=True)
    scene.result.luma[:] = 0
    Only(studio, stylized)(scene)
    filmed = np.isclose(scene.result.luma, scene.source.luma)
    assert filmed[:, :20].all() if stylized == "people" else not filmed[:, :20].any()
    assert filmed[40:150, 90:110].mean() == (stylized == "background")


def test_only_says_so_when_nobody_is_there(studio):
    scene = studio.scene(cut=True)
    scene.result.luma[:] = 0
    Only(studio, "people")(scene)
    assert np.allclose(scene.result.luma, scene.source.luma) and "no person" in scene.notes[0]


def test_offline_the_error_names_the_file_and_the_way_around(tmp_path, monkeypatch):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path))
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    with pytest.raises(CheckpointError, match=r"mediapipe-0\.10\.21.*\.whl.*, or pass --faces keep$"):
        drawing_layers(Effects(faces=1.0))


def test_a_stroke_covers_its_area_wherever_it_lies_between_pixels():
    for offset in (0.0, 0.3, 0.55):
        cel = Cel(translation(0, offset), np.zeros((20, 40, 3), np.float32), np.zeros((20, 40), np.float32))
        cel.fill(stroke(np.linspace((5, 8), (35, 11), 5), [1.5, 1.5]), (1, 1, 1))
        assert cel.alpha.sum() == pytest.approx(45, rel=0.2)
        assert cel.alpha.sum(1) @ np.arange(20) / cel.alpha.sum() == pytest.approx(9.5 + offset, abs=0.1)


@pytest.mark.parametrize("side", [20, 70])
def test_a_view_reads_the_frame_where_it_says(side):
    across = np.tile(np.arange(200, dtype=np.float32) / 200, (200, 1))
    canvas = Canvas(across, np.zeros((2, 100, 100), np.float32), RGB_MATRIX)
    view = View.square(np.array([90.3, 101.0]), side, 16, roll=0.4)
    assert view.read(canvas)[3, 11, 1] * 200 == pytest.approx(
        view.to_frame(np.array([11.5, 3.5]) / 16)[0], abs=0.05
    )


@pytest.mark.skipif(not FACES.here, reason="the face models are not on this machine")
def test_the_real_models_draw_a_portrait_with_its_glasses(shared):
    image = cv2.imread(str(shared / "people" / "portraits" / "glasses-07.jpg"))[..., ::-1]
    source = Canvas.of(Clip(np.ascontiguousarray(image.transpose(2, 0, 1)[None]), (Fraction(0),)))
    (layer := People(load_models("")))(Scene(source, source.copy()))
    assert [track.character.glasses.worn for track in layer.tracks] == [True]
