"""When the sky's segmenter runs, and what is believed of its results."""

import numpy as np
import pytest
from landscapes import by_colour, canvas, landscape

from scenivid.effects.scene import Scene
from scenivid.effects.sky.presence import observe
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.sky import SkyDetection

SIZE = 216, 384
LOST = PlaneMotion(np.zeros((*SIZE, 2), np.float32), np.zeros(SIZE, np.float32))


def follow(images):
    presence = None
    for rgb in images:
        presence = observe(presence, Scene(canvas(rgb), canvas(rgb), motion=LOST), by_colour, 1 / 24)
        yield presence


def test_an_unreliable_flow_alone_doesnt_run_the_segmenter_in_every_frame():
    assert [presence.age for presence in follow([landscape(*SIZE)] * 6)] == [0, 1, 2, 3, 0, 1]


def test_an_object_that_appears_in_the_sky_is_seen_in_that_frame():
    entered = landscape(*SIZE).copy()
    entered[20:50, 100:130] = 0.6, 0.45, 0.35
    before, after = follow([landscape(*SIZE), entered])
    assert before.shown[35, 115] > 0.9 and after.shown[35, 115] < 0.1


@pytest.mark.parametrize(
    ("chance", "light", "stays"),
    [(0.5, 1.0, True), (0.5, 0.7, False), (0.0, 1.0, False)],
    ids=["doubted", "doubted and changed", "ruled out"],
)
def test_an_accepted_sky_stays_as_long_as_its_footage_does(chance, light, stays):
    rgb = landscape(*SIZE)
    found = by_colour(rgb)
    presence = observe(None, Scene(canvas(rgb), canvas(rgb)), lambda _: found, 0.0)
    later = Scene(canvas(light * rgb), canvas(rgb), cut=False)
    for _ in range(40):
        presence = observe(presence, later, lambda _: SkyDetection(chance * found.sky, False), 1 / 8)
    assert presence.opacity == stays
    assert not stays or presence.shown[:90].min() > 0.95


def test_a_held_sky_does_not_creep_into_something_of_its_colour():
    rgb = landscape(*SIZE)
    found = by_colour(rgb)
    found.sky[15:, 40:56] = 0
    rgb[60:, 160:224] = rgb[0, 0]
    scene = Scene(canvas(rgb), canvas(rgb))
    presence = observe(None, scene, lambda _: found, 0.0)
    for _ in range(80):
        presence = observe(presence, scene, lambda _: SkyDetection(0.5 * found.sky, False), 1 / 24)
    assert presence.opacity == 1 and presence.shown[66:, 166:218].max() < 0.1


@pytest.mark.parametrize(
    ("tint", "returns"), [(1.0, True), ((0.5, 0.7, 1.0), False)], ids=["sky", "blue wall"]
)
def test_a_sky_that_has_left_the_frame_is_shown_as_it_returns(tint, returns):
    world = landscape(300, 192, skyline=0.15)
    later = world * np.float32(tint)
    is_sky = np.float32(world[..., 2] > 0.8)
    presence, previous = None, 0
    for number, top in enumerate([*range(0, 100, 10), *range(100, 10, -3)]):
        window = np.s_[top : top + 108]
        rgb, found = (later if number > 9 else world)[window], SkyDetection(is_sky[window], number == 0)
        flow = np.full((108, 192, 2), (0, top - previous), np.float32)
        scene = Scene(canvas(rgb), canvas(rgb), motion=PlaneMotion(flow, np.ones((108, 192), np.float32)))
        presence, previous = observe(presence, scene, lambda _, found=found: found, 1 / 24), top
        if number > 9 and is_sky[window].mean() > 0.05:
            assert (presence.opacity * presence.shown[found.sky > 0].mean() > 0.8) == returns
