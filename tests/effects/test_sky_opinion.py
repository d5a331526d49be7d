"""The scene model vetoes a false sky, and keeps what stands in the real one."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from landscapes import by_colour, canvas, draw_layer, landscape

from scenivid.effects.scene import Scene
from scenivid.effects.sky.layer import Sky
from scenivid.effects.sky.presence import observe
from scenivid.effects.sky.things import keep_things
from scenivid.engine.resume.states import load_states, save_states
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.matte import Matte
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import SKY_MAPS
from scenivid.perception.sky import SkyDetection
from scenivid.pixels import Clip

SIZE = 108, 192
RATE_HZ = 10
WALL = 0.88, 0.86, 0.8
"""It is bright enough for `by_colour`, and warmer than the sky."""


def with_wall(width=SIZE[1], left=120):
    rgb = landscape(SIZE[0], width).copy()
    rgb[20:70, left:] = WALL
    return rgb


class ByTint:
    """A scene model for which a sky is bluish, and something warm and bright stands in it."""

    def __init__(self):
        self.calls = 0

    def __call__(self, rgb):
        self.calls += 1
        red, _, blue = cv2.split(cv2.resize(rgb, None, fx=1 / 7, fy=1 / 7, interpolation=cv2.INTER_AREA))
        is_thing = (red > 0.925) & (red > blue - 0.01)
        maps = np.zeros((SKY_MAPS.stop, *red.shape), np.float32)
        maps[SKY_MAPS] = ((blue > red) & (blue > 0.5)) | is_thing, is_thing
        return maps


def film(rgb, number=0, pan_px=0.0, matte=None):
    flow = np.zeros((*SIZE, 2), np.float32)
    flow[..., 0] = pan_px
    motion = PlaneMotion(flow, np.ones(SIZE, np.float32)) if number else None
    time_s = Fraction(number, RATE_HZ)
    return Scene(canvas(rgb), canvas(rgb), not number, time_s, number, motion=motion, matte=matte)


def follow(scenes, model, presence=None):
    for scene in scenes:
        yield (presence := observe(presence, scene, by_colour, 1 / RATE_HZ, model))


def test_a_pale_wall_keeps_its_colour_under_a_new_sky(tmp_path):
    cv2.imwrite(str(path := tmp_path / "blue.png"), np.full((128, 256, 3), (255, 80, 0), np.uint8))
    skies = Sky(path, by_colour), Sky(path, by_colour, model=ByTint())
    alone, vetoed = (draw_layer(sky, with_wall())[0][..., 0] for sky in skies)
    assert alone[30:50, 130:].max() < 0.1 and vetoed[30:50, 130:].min() > 0.5
    assert vetoed[:45, :110].max() < 0.1


def test_an_eager_run_doesnt_ask_the_scene_model():
    model = ByTint()
    draw_layer(Sky("day", by_colour, is_eager=True, model=model), with_wall())
    assert model.calls == 0


def test_an_image_whose_whole_sky_is_vetoed_has_none():
    rgb = landscape(*SIZE)
    snow = 0.95 * rgb[..., ::-1]
    assert observe(None, film(snow), lambda _: by_colour(rgb), 0.0, ByTint()).kept.opacity == 0


def test_a_veto_of_its_doubtful_part_doesnt_get_a_sky_painted():
    rgb = with_wall(left=70)

    def doubt_wall(image):
        red, _, blue = cv2.split(image)
        return SkyDetection(np.float32(blue > 0.5) * np.where(red > blue, np.float32(0.6), 1), True)

    for sky in Sky("auto", doubt_wall), Sky("auto", doubt_wall, model=ByTint()):
        for number in range(10):
            sky(scene := film(rgb, number))
            np.testing.assert_array_equal(scene.result.luma, scene.source.luma)


def test_a_sky_that_appears_beside_a_vetoed_one_fades_in_and_never_exceeds_the_segmenters():
    world = landscape(SIZE[0], 320).copy()
    world[:70, : SIZE[1]] = WALL
    scenes = [film(world[:, 6 * number :][:, : SIZE[1]], number, pan_px=6) for number in range(20)]
    kept = [presence.kept for presence in follow(scenes, ByTint())]
    for alone, left in zip(follow(scenes, None), kept, strict=True):
        assert (left.opacity * left.shown <= alone.opacity * alone.shown + 1e-6).all()
    opacities = [presence.opacity for presence in kept]
    assert (opacities[0], opacities[-1]) == (0, 1) and np.diff(opacities).max() < 0.25


def test_the_veto_follows_a_pan_in_every_frame_with_few_runs():
    world, model = with_wall(width=260), ByTint()
    scenes = [film(world[:, 2 * number :][:, : SIZE[1]], number, pan_px=2) for number in range(20)]
    for number, presence in enumerate(follow(scenes, model)):
        edge = 120 - 2 * number
        assert presence.kept.shown[26:66, edge + 6 :].max() < 0.1
        assert presence.kept.shown[:45, : edge - 6].min() > 0.9
    assert model.calls <= 4


def test_the_veto_of_something_that_has_gone_leaves_no_hole():
    rgb, later = landscape(*SIZE).copy(), film(landscape(*SIZE), 1)
    rgb[10:, 60:120] = 0.5, 0.3, 0.2
    opinion = next(follow([film(rgb)], ByTint())).remainder.opinion
    assert opinion.allow(film(rgb))[0][20:45, 70:110].max() < 0.1
    assert opinion.follow(later).allow(later)[0][:45].min() > 0.9


def test_one_doubtful_result_doesnt_make_the_sky_blink():
    sure, scene = ByTint()(cv2.resize(landscape(*SIZE), (448, 252)))[SKY_MAPS], film(landscape(*SIZE))
    opinion = next(follow([scene], ByTint())).remainder.opinion
    assert opinion.update(0.1 * sure, scene).allow(scene)[0][:45].min() > 0.9


@pytest.mark.parametrize(("has_sky", "has_people"), [(False, False), (True, True)])
def test_the_model_runs_only_for_a_sky_that_the_matte_stage_hasnt_seen(has_sky, has_people):
    rgb, model = with_wall() if has_sky else landscape(*SIZE, skyline=-1), ByTint()
    source = canvas(rgb).as_clip(Clip(np.zeros((1, 3, *SIZE), np.uint8), (Fraction(0),)))
    planes = np.zeros((4, *SIZE), np.float32)
    matte = Matte(*planes, scene=SceneMap.observe(ByTint(), source, SIZE)) if has_people else None
    scenes = [film(rgb, number, matte=None if number % 4 else matte) for number in range(25)]
    *_, last = follow(scenes, model)
    assert model.calls == 0
    assert last.kept.shown[26:66, 126:].max() < 0.1


def test_a_stored_opinion_continues_alike(tmp_path):
    scenes = [film(with_wall(), number) for number in range(10)]
    whole = list(follow(scenes, ByTint()))
    save_states(whole[4], tmp_path / "state")
    *_, resumed = follow(scenes[5:], ByTint(), load_states(tmp_path / "state"))
    np.testing.assert_array_equal(resumed.kept.shown, whole[-1].kept.shown)


@pytest.mark.parametrize("colour", [(1.0, 0.95, 0.85), (1.0, 0.5, 0.3)], ids=["faint bow", "red smoke"])
def test_what_stands_in_the_sky_stays_without_a_halo(colour):
    plain = landscape(216, 384)
    cover = cv2.GaussianBlur(cv2.circle(np.zeros((216, 384), "f4"), (190, 200), 160, 1, 14), (0, 0), 3)
    cover[90:] = 0
    rgb = plain + cover[..., None] * (np.float32(colour) - plain)

    def draw(image, model):
        return draw_layer(Sky("day", lambda _: by_colour(plain), variation=1, model=model), image)[0]

    def measure_warmth(image):
        return (image[..., 0] - image[..., 2])[cover > 0.9].mean()

    empty, kept = draw(plain, ByTint()), draw(rgb, ByTint())
    filmed = measure_warmth(rgb) - measure_warmth(plain)
    assert measure_warmth(kept) - measure_warmth(empty) > 0.7 * filmed
    assert np.abs(kept - empty)[:80][cover[:80] < 0.01].max() < 0.1


def keep_puff(behind, colour, density):
    """Keep a soft puff, whose mask is far too wide, on a white cloud. Return the change, and its cover."""
    cover = cv2.GaussianBlur(cv2.circle(np.zeros(SIZE, "f4"), (96, 54), 12, density, -1), (0, 0), 2)
    scene = film(behind + cover[..., None] * (np.float32(colour) - behind))
    things = cv2.circle(np.zeros(SIZE, "f4"), (96, 54), 30, 1, -1)
    sky = canvas(np.full((*SIZE, 3), 0.8, np.float32))
    keep_things(sky, scene, things, np.ones(SIZE, np.float32))
    return sky.read() - 0.8, cover


def test_filmed_clouds_around_smoke_arent_kept():
    streaks = (0.5 + 0.5 * np.sin(np.indices(SIZE, np.float32).sum(0) / 3))[..., None]
    blue = np.float32([0.5, 0.7, 0.9])
    change, cover = keep_puff(blue + 0.3 * streaks * (1 - blue), (0.2, 0.2, 0.2), 1.0)
    assert change[cover > 0.9].max() < -0.4
    assert np.abs(change[cover < 0.01]).max() < 0.01


@pytest.mark.parametrize("grey", [0.45, 0.95], ids=["smoke", "steam"])
def test_a_thin_grey_veil_doesnt_tint_a_painted_cloud(grey):
    change, cover = keep_puff(np.full((*SIZE, 3), (0.5, 0.7, 0.9), np.float32), (grey,) * 3, 0.4)
    assert np.abs(change[cover > 0.35]).min() > 0.05
    assert np.ptp(change, axis=2).max() < 0.03


def test_a_pale_roof_that_enters_beside_a_dark_one_is_judged_at_once():
    world = with_wall(width=300, left=SIZE[1])
    world[20:70, 150 : SIZE[1]] = 0.4, 0.2, 0.2
    scenes = [film(world[:, 8 * number :][:, : SIZE[1]], number, pan_px=8) for number in range(5)]
    assert max(presence.kept.shown[28:62, -6:].max() for presence in follow(scenes, ByTint())) < 0.3
