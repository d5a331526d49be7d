"""Painted faces from file to frame, with drawn actors and scripted face models."""

from dataclasses import replace
from fractions import Fraction

import cv2
import numpy as np
import pytest
from effects.actors import WALL, Actor, Studio
from paintings import sequence
from PIL import Image

from scenivid import StylizeSettings
from scenivid.engine.resume.migration import adopt_settings
from scenivid.engine.run import fingerprint_of
from scenivid.keyframe_rendering.coverage import read_keyframes
from scenivid.keyframe_rendering.renderer import KeyframeRenderer
from scenivid.keyframes import prepare
from scenivid.keyframes.faces import capture, plan
from scenivid.perception import people_parser
from scenivid.perception.faces.face import EYE_CORNERS
from scenivid.video.open import probe

pytestmark = pytest.mark.usefixtures("own_home")

REST = Actor(unit=48, y=70)
SKIN = (250, 205, 160)
WHITE = (255, 255, 255)
IRIS = (20, 120, 40)
INK = (40, 10, 60)
BLUE = (0, 40, 255)


def draw_source(actor):
    image = np.full((200, 200, 3), np.multiply(WALL, 255), np.uint8)
    actor.paint(image)
    return image


def at(actor, points):
    return np.rint(actor.face.points[points, :2].reshape(-1, 2).mean(0)).astype(int)


def painted(actor=REST, lower=0):
    """Lighter skin, a dot on the cheek, and eyes of three times the filmed height."""
    image = draw_source(replace(actor, skin=np.divide(SKIN, 255)))
    for corners in EYE_CORNERS:
        centre = np.add(at(actor, corners), (0, lower))
        cv2.ellipse(image, centre, (15, 10), 0, 0, 360, INK, -1)
        cv2.ellipse(image, centre, (13, 8), 0, 0, 360, WHITE, -1)
        cv2.circle(image, centre, 7, IRIS, -1)
    return cv2.circle(image, at(actor, 280), 3, BLUE, -1)


def where(image, colour):
    """The (x, y) of the pixels of a colour."""
    return np.argwhere(abs(image[..., :3] - np.array(colour)).max(2) < 25)[:, ::-1]


def pixel(image, actor, points):
    x, y = at(actor, points)
    return image[y, x].astype(int)


class Shoot:
    def __init__(self, folder, monkeypatch):
        self.folder = folder
        self.models = "scripted"
        self.propagation = "flow"
        studio = Studio(monkeypatch)

        def search(models, source, number):
            studio.actors = [self.actors[number]]
            return studio.detect(models, source, number)

        monkeypatch.setattr("scenivid.perception.people_tracker.search_frame", search)
        monkeypatch.setattr(capture, "locate", lambda *_, precise: (REST.face.points, -20))
        monkeypatch.setattr(plan, "open_capture", lambda: capture.FaceCapture(studio, studio.parser))
        monkeypatch.setattr(people_parser, "people_parser", lambda *_: studio.parser)
        monkeypatch.setattr(prepare, "identify_face_models", lambda: self.models)

    def __call__(self, actors, keyframes):
        self.actors = actors
        self.source = self.folder / "frames"
        sequence(map(draw_source, actors), self.source)
        self.rate_hz = probe(self.source).rate_hz
        (self.folder / "keys").mkdir()
        for number, image in keyframes.items():
            Image.fromarray(image).save(self.folder / "keys" / f"key-{number / float(self.rate_hz):.3f}s.png")
        return self.render()

    def render(self):
        self.settings = prepare.keyframe_settings(
            self.source, self.folder / "keys", StylizeSettings(), propagation=self.propagation
        )
        renderer = KeyframeRenderer(self.settings.carried)
        return [
            renderer.render(draw_source(one), Fraction(n) / self.rate_hz) for n, one in enumerate(self.actors)
        ]


@pytest.fixture
def shoot(tmp_path, monkeypatch):
    return Shoot(tmp_path, monkeypatch)


@pytest.fixture(params=["flow", "cels"])
def shoot_both(shoot, request):
    shoot.propagation = request.param
    return shoot


def test_a_still_face_stays_as_it_was_painted(shoot):
    first, *others = shoot([REST] * 4, {0: painted()})
    assert abs(first.astype(int) - painted()).max() <= 2  # rounding
    assert all(np.array_equal(first, other) for other in others)


@pytest.mark.parametrize("lower", [0, 4])
def test_large_eyes_blink_wink_and_look_aside_in_the_same_frame(shoot_both, lower):
    acts = [replace(REST, opened=(0, 0)), REST, replace(REST, opened=(0, 1)), replace(REST, gaze=0.08)]
    key, shut, reopened, wink, aside = shoot_both([REST, *acts], {0: painted(lower=lower)})
    assert len(where(shut, WHITE)) == len(where(shut, IRIS)) == 0
    assert len(where(shut[60:85, 60:140], INK)) > 30
    assert abs(pixel(shut, REST, 159) - SKIN).max() < 12
    assert len(where(reopened, IRIS)) == pytest.approx(len(where(key, IRIS)), rel=0.2)
    assert where(wink, IRIS)[:, 0].min() > REST.x
    assert where(aside, IRIS)[:, 0].mean() > where(key, IRIS)[:, 0].mean() + 2


def test_a_closed_mouth_opens_with_teeth_and_closes_again(shoot_both):
    talking = replace(REST, jaw=0.25, teeth=0.9)
    frames = shoot_both([REST, *[talking] * 4, REST], {0: painted()})
    assert abs(pixel(frames[1], talking, [13, 14]) - pixel(frames[0], talking, [13, 14])).max() > 50
    assert pixel(frames[4], talking, [13, 13, 14]).min() > 200
    assert frames[5][110:145, 80:120].min(2).max() < 200


@pytest.mark.parametrize("painted_jaw", [0, 0.14])
def test_a_wide_open_mouth_has_a_throat_below_its_teeth(shoot_both, painted_jaw):
    key, shouting = (replace(REST, jaw=jaw, teeth=1.0) for jaw in (painted_jaw, 0.45))
    last = shoot_both([key, *[shouting] * 4], {0: painted(key)})[-1]
    assert pixel(last, shouting, [13, 14]).min() < 100  # the throat or the tongue


def test_other_keyframes_lend_the_inside_of_the_mouth_and_shut_eyes(shoot):
    laughing = replace(REST, jaw=0.25, opened=(0, 0))
    second = draw_source(replace(laughing, skin=np.divide(SKIN, 255)))
    for points in ([13, 14], EYE_CORNERS[0]):
        cv2.circle(second, at(laughing, points), 4, (255, 0, 0), -1)
    frames = shoot([REST, laughing, *[REST] * 10, laughing], {0: painted(), 12: second})
    assert len(where(frames[1], BLUE)) and not len(where(frames[11], BLUE))
    for points in ([13, 14], EYE_CORNERS[0]):
        assert abs(pixel(frames[1], laughing, points) - (255, 0, 0)).max() < 25
    assert len(where(frames[11], IRIS)) > 150
    assert not len(where(frames[11], (255, 0, 0)))


def test_a_whisker_follows_the_face_whole_and_leaves_the_rest_transparent(shoot):
    layer = cv2.line(np.zeros((200, 200, 4), np.uint8), at(REST, 280), (172, 100), (*BLUE, 255), 3)
    actors = [replace(REST, x=100 - 3 * n, y=70 + n, opened=(n != 6,) * 2) for n in range(7)]
    alpha = shoot(actors, {0: layer})[-1][..., 3]
    expected = np.roll(layer[..., 3], (6, -18), (0, 1))
    assert alpha.mean() == pytest.approx(expected.mean(), rel=0.2)
    assert not alpha[cv2.dilate(expected, np.ones((7, 7))) == 0].any()


def test_a_filmed_face_with_a_stroke_on_it_keeps_its_own_eyes_and_mouth(shoot):
    laughing = replace(REST, jaw=0.25, opened=(0, 0))
    keyframe = cv2.line(draw_source(REST), (70, 35), (130, 35), BLUE, 7)
    result = shoot([REST, laughing], {0: keyframe})[1]
    assert np.array_equal(result[55:140, 70:130], draw_source(laughing)[55:140, 70:130])
    assert len(where(result, BLUE)) > 300


def test_a_realistic_painting_takes_its_expression_from_the_video(shoot):
    def tinted(actor):
        return np.uint8(draw_source(actor) * (0.7, 0.9, 1.0) + 15)

    laughing = replace(REST, jaw=0.25, opened=(0, 0))
    result = shoot([REST, laughing], {0: tinted(REST)})[1]
    for points in ([13, 14], [159, 159, 145], 280):
        assert abs(pixel(result, laughing, points) - pixel(tinted(laughing), laughing, points)).max() < 30


def test_what_covers_the_face_is_left_to_the_flow(shoot):
    covered = shoot([REST, replace(REST, wears="mask")], {0: painted()})[1]
    shoot.models = None
    mouth = np.s_[115:135, 85:115]
    assert abs(covered[mouth].astype(int) - shoot.render()[1][mouth]).mean() < 8
    assert abs(covered[mouth].astype(int) - painted()[mouth]).mean() > 16


def test_a_face_that_is_half_covered_in_its_keyframe_is_left_to_the_flow(shoot):
    masked = replace(REST, wears="mask")
    frames = shoot([masked, replace(REST, opened=(0, 0))], {0: painted(masked)})
    shoot.models = None
    assert np.array_equal(frames, shoot.render())


def test_a_far_turn_is_left_to_the_flow_and_suggested_as_a_keyframe(shoot, caplog):
    caplog.set_level("INFO")
    actors = [replace(REST, yaw=min(0.07 * n, 1)) for n in range(20)]
    frames = shoot(actors, {0: painted()})
    assert where(frames[4], BLUE).mean(0) == pytest.approx(at(actors[4], 280), abs=2)
    assert actors[read_keyframes(shoot.settings.carried).least_certain.frame].yaw > 0.6
    assert "turns too far" in caplog.text
    shoot.models = None
    assert np.array_equal(frames[-1], shoot.render()[-1])


def test_a_shot_without_a_face_is_rendered_as_without_the_models(shoot):
    back = replace(REST, wears="back")
    frames = shoot([back, replace(back, x=103)], {0: 255 - draw_source(back)})
    shoot.models = None
    assert np.array_equal(frames, shoot.render())


def test_a_run_that_began_without_the_models_resumes_without_them(shoot, caplog):
    caplog.set_level("INFO")
    shoot([REST, replace(REST, opened=(0, 0))], {0: painted()})
    with_faces = shoot.settings
    assert "weights fetch" not in caplog.text
    shoot.models = None
    shoot.render()
    assert "scenivid weights fetch faces" in caplog.text
    stopped = fingerprint_of(shoot.source, shoot.settings)
    assert stopped.differences(fingerprint_of(shoot.source, with_faces))
    assert not stopped.differences(fingerprint_of(shoot.source, adopt_settings(stopped, with_faces)))
