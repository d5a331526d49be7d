"""The eyes, noses and mouths of pets, on a synthetic face and with a model that knows its colours."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from fractions import Fraction
from itertools import accumulate

import cv2
import numpy as np
import pytest

from scenivid.anime.pets.eyes import EyeLook
from scenivid.effects.layers import LayerContext, create_layers
from scenivid.effects.pets import Pets
from scenivid.effects.scene import Scene
from scenivid.effects.settings import Phase
from scenivid.effects.turns import Turn
from scenivid.engine.resume.states import load_states, save_states
from scenivid.engine.settings import StylizeSettings
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.colour import RGB_MATRIX, to_planes
from scenivid.motion.frame_motion import PlaneMotion
from scenivid.perception.matte import Matte
from scenivid.perception.scene_layers import PATCH
from scenivid.perception.scene_map import SceneMap
from scenivid.perception.scene_model import PET_EYE, PET_NOSE, SceneClass

SIZE = (200, 240)
FUR = (0.85, 0.7, 0.5)
GREEN = (0.3, 0.6, 0.3)
BLUE = (0.5, 0.68, 0.85)
NOSE = (0.6, 0.2, 0.35)
REFLECTED = ((0.42, 0.24, 0.14), 0.2), ((0.58, 0.58, 0.6), 1.0)
EYES = np.array([(85, 70), (155, 70)])
EYE_RADII = (15, 11)
FINE = 4
"""The face is painted at this multiple of its size, so that it can move by fractions of a pixel."""


@dataclass(frozen=True)
class Pet:
    iris: tuple = GREEN
    shift: float = 0
    gaze: int = 0
    is_shut: bool = False
    has_pad: bool = False
    noise: float = 0

    def film(self, seed):
        rgb = np.full((FINE * SIZE[0], FINE * SIZE[1], 3), FUR, np.float32)

        def oval(x, y, radii, colour):
            centre = round(FINE * (x + self.shift)), FINE * int(y)
            cv2.ellipse(rgb, centre, [FINE * one for one in radii], 0, 0, 360, colour, cv2.FILLED)

        for x, y in EYES:
            if self.is_shut:
                oval(x, y, (15, 1), (0.2, 0.15, 0.1))
            else:
                oval(x, y, EYE_RADII, self.iris)
                oval(x + self.gaze, y, (4, 6), (0.02, 0.05, 0.05))
        oval(120, 110, (14, 10), NOSE)
        oval(120, 136, (20, 1), (0.3, 0.2, 0.1))
        if self.has_pad:
            oval(60, 165, (12, 10), NOSE)
        rgb = cv2.resize(rgb, SIZE[::-1], interpolation=cv2.INTER_AREA)
        return np.float32(rgb + np.random.default_rng(seed).normal(0, self.noise, (*SIZE, 1)))


class Model:
    """Takes what is at least as green as it is red for an eye, and what is bluer than green for a nose."""

    def __init__(self):
        self.calls = 0
        self.is_blind = False

    def __call__(self, rgb):
        self.calls += 1
        red, green, blue = np.moveaxis(rgb, 2, 0)
        maps = np.zeros((PET_NOSE + 1, len(rgb) // 7, rgb.shape[1] // 7), np.float32)
        for kind, mask in (PET_EYE, green >= red), (PET_NOSE, (blue > green) & (red > green)):
            maps[kind] = cv2.resize(np.float32(mask), maps.shape[:0:-1], interpolation=cv2.INTER_AREA)
        return maps * (not self.is_blind)


def canvas(rgb):
    return Canvas(*to_planes(np.ascontiguousarray(np.moveaxis(rgb, 2, 0)), RGB_MATRIX, True), RGB_MATRIX)


def matte(kind=SceneClass.ANIMAL):
    ones = np.ones((50, 60), np.float32)
    classes = np.array([ones * (one == kind) for one in SceneClass])
    people = classes[SceneClass.SKIN]
    return Matte(ones, people, people, 0 * ones, scene=SceneMap(classes, ones))


def shot(pets, flow_gain=1.0, **fields):
    """The frames of a shot in which the style has drawn nothing but fur."""
    scenes = []
    for index, pet in enumerate(pets):
        flow = np.full((*SIZE, 2), (flow_gain * (pets[index - 1].shift - pet.shift), 0), np.float32)
        motion = PlaneMotion(flow, np.ones(SIZE, np.float32)) if index else None
        plain = canvas(np.full((*SIZE, 3), FUR, np.float32))
        scene = Scene(canvas(pet.film(index)), plain, not index, Fraction(index, 25), index, motion=motion)
        scenes.append(replace(scene, **{"matte": matte(), **fields}))
    return scenes


def render(scenes, layer=None):
    layer = layer or Pets(1.0, Model())
    for scene in scenes:
        layer(scene)
    return np.array([scene.result.read() for scene in scenes])


def painted(rgb):
    return abs(rgb - FUR).max(-1) > 0.15


def left_eye(rgb, shift=0):
    x, y = EYES[0]
    return rgb[..., y - 22 : y + 22, x + shift - 26 : x + shift + 26, :]


def centre_of(mask):
    return np.argwhere(mask).mean(0)[::-1]


def count_catchlights(rgb):
    return cv2.connectedComponents(np.uint8(rgb.min(-1) > 0.85))[0] - 1


@pytest.mark.parametrize(("strength", "factor"), [(1.0, 1.25), (0.0, 1.0)])
def test_an_eye_keeps_its_shape_and_is_a_quarter_larger(strength, factor):
    (frame,) = render(shot([Pet()]), Pets(strength, Model()))
    size = cv2.boundingRect(np.uint8(painted(left_eye(frame))))[2:]
    np.testing.assert_allclose(size, 2 * factor * np.array(EYE_RADII), atol=2.5)  # a soft pixel on each side


@pytest.mark.parametrize("iris", [GREEN, BLUE])
def test_an_eye_has_its_own_flat_colour_a_dark_rim_and_one_catchlight(iris):
    eye = left_eye(render(shot([Pet(iris, noise=0.04)]))[0])
    lower_iris = eye[24:28, 33:37].reshape(-1, 3)
    assert np.ptp(lower_iris, axis=0).max() < 0.01
    assert lower_iris[0].argmax() == np.argmax(iris)
    assert eye[7:13, 26].max(-1).min() < 0.15
    assert count_catchlights(eye) == 1


@pytest.mark.parametrize("gaze", [-4, 0, 4])
def test_the_pupil_keeps_the_gaze(gaze):
    eye = left_eye(render(shot([Pet(gaze=gaze)]))[0])
    assert centre_of(eye[24:28, :, 0] < 0.07)[0] - 25.5 == pytest.approx(1.25 * gaze, abs=1.5)


def test_the_nose_keeps_its_colour_and_the_mouth_is_inked():
    (frame,) = render(shot([Pet()]))
    red, green, blue = frame[113, 120]
    assert red > blue > green
    assert frame[134:138, 110:130].max(-1).min(0).max() < 0.4
    assert not painted(frame[123:131]).any()


def test_noise_leaves_no_marks_on_the_fur():
    (frame,) = render(shot([Pet(noise=0.05)]))
    assert painted(frame[134:138]).any()
    assert not painted(frame[141:]).any()


def test_a_pad_beside_a_head_is_not_a_second_nose():
    frames = render(shot([Pet()] + [Pet(has_pad=True)] * 45))
    assert painted(frames[-1, 110, 120])
    assert not painted(frames[:, 150:]).any()


def test_a_doubtful_third_eye_is_not_drawn():
    def model(rgb):
        """Unsure of blue eyes from afar, but sure in a close-up."""
        maps = Model()(rgb)
        is_blue = cv2.resize(np.float32(rgb[..., 2] > 0.6), maps.shape[:0:-1], interpolation=cv2.INTER_AREA)
        return maps * (1 - 0.3 * (is_blue > 0) * (len(rgb) > 8 * PATCH))

    (scene,) = shot([Pet()])
    rgb = cv2.ellipse(scene.source.read(), (130, 172), EYE_RADII, 0, 0, 360, BLUE, cv2.FILLED)
    (frame,) = render([replace(scene, source=canvas(rgb))], Pets(1.0, model))
    assert painted(left_eye(frame)).any()
    assert not painted(frame[150:]).any()


def test_a_spot_that_appears_on_a_known_face_is_no_eye_however_sure_the_model_is():
    *scenes, last = shot([Pet()] * 45)
    rgb = cv2.ellipse(last.source.read(), (120, 25), EYE_RADII, 0, 0, 360, BLUE, cv2.FILLED)
    frames = render([scenes[0], *(replace(one, source=canvas(rgb)) for one in scenes[1:])])
    assert painted(left_eye(frames[-1])).any() and not painted(frames[-1][:42, 100:140]).any()


def test_a_window_that_one_dark_eye_reflects_does_not_make_it_grey():
    dark, reflecting = (EyeLook(np.array(iris), np.zeros(2), 0.4, clarity) for iris, clarity in REFLECTED)
    for look in dark.paired_with(reflecting), reflecting.paired_with(dark):
        assert look.iris == pytest.approx(dark.iris)


def test_a_sleeping_pet_gets_no_eyes():
    assert not painted(render(shot([Pet(is_shut=True)] * 3))).any()


def test_a_blink_shuts_the_eyes_and_they_open_again():
    frames = render(shot([Pet()] * 3 + [Pet(is_shut=True)] * 4 + [Pet()] * 4))
    assert not painted(left_eye(frames[4:7])).any()
    assert count_catchlights(left_eye(frames[-1])) == 1


def test_a_lost_eye_does_not_return_on_a_close_up_alone():
    def model(rgb):
        """Only the first search sees the eyes."""
        return Model()(rgb) * (len(rgb) == 8 * PATCH or not layer.state()[0].features)

    layer = Pets(1.0, model)
    frames = render(shot([Pet()] + [Pet(is_shut=True)] * 3 + [Pet()] * 3), layer)
    assert painted(left_eye(frames[0])).any()
    assert not painted(left_eye(frames[-1])).any()


@pytest.mark.parametrize("flow_gain", [1.0, 0.5], ids=["right flow", "lagging flow"])
def test_an_eye_follows_a_moving_head_without_jitter(flow_gain):
    frames = render(shot([Pet(shift=1.25 * index, noise=0.02) for index in range(24)], flow_gain))
    for index, frame in enumerate(frames):
        whole, fraction = divmod(1.25 * index, 1)
        centre = centre_of(painted(left_eye(frame, int(whole))))
        np.testing.assert_allclose(centre, (25.6 + fraction, 21.6), atol=0.6)


def test_a_miss_of_the_model_does_not_make_an_unchanged_eye_blink():
    model, scenes = Model(), shot([Pet()] * 24)
    layer = Pets(1.0, model)
    for index, scene in enumerate(scenes):
        model.is_blind = 10 < index < 18
        assert count_catchlights(left_eye(render([scene], layer)[0])) == 1


def test_the_model_runs_rarely_on_a_calm_pet():
    model = Model()
    render(shot([Pet(noise=0.01)] * 50), Pets(1.0, model))
    assert model.calls < 25


@pytest.mark.parametrize("kind", [SceneClass.SKIN, SceneClass.THING])
def test_without_an_animal_the_model_never_runs(kind):
    model = Model()
    assert not painted(render(shot([Pet()] * 2, matte=matte(kind)), Pets(1.0, model))).any()
    assert model.calls == 0


@pytest.mark.parametrize("cover", ["caption", "person"])
def test_no_eye_is_drawn_on_a_caption_or_a_person(cover):
    region = np.zeros((50, 60), np.float32)
    region[10:25, 14:28] = 1
    fields = {
        "caption": {"overlays": np.uint8(255 * region)},
        "person": {"matte": replace(matte(), people=region)},
    }
    (frame,) = render(shot([Pet()], **fields[cover]))
    assert not painted(left_eye(frame)).any()
    assert painted(frame[70, 155])


def test_a_cut_leaves_nothing_of_the_last_shot():
    layer = Pets(1.0, Model())
    render(shot([Pet()] * 3), layer)
    after = [Pet(BLUE, shift=10)] * 2
    np.testing.assert_array_equal(render(shot(after), layer), render(shot(after)))


def test_pixels_that_are_not_square_get_the_same_eyes():
    (scene,) = shot([Pet()])
    source, result = (one.with_square_pixels(0.5) for one in (scene.source, scene.result))
    (frame,) = render([replace(scene, source=source, result=result, pixel_aspect=2.0)])
    expected = render([scene])[0]
    assert (painted(cv2.resize(frame, SIZE[::-1])) != painted(expected)).sum() < 0.15 * painted(
        expected
    ).sum()


@pytest.mark.parametrize("seed", range(4))
def test_arbitrary_detections_and_flow_leave_a_valid_frame(seed):
    rng = np.random.default_rng(seed)

    def model(rgb):
        coarse = np.float32(rng.random((*rng.integers(4, 9, 2), PET_NOSE + 1)) > 0.7)
        return np.moveaxis(
            cv2.resize(coarse, (rgb.shape[1] // 7, len(rgb) // 7), interpolation=cv2.INTER_NEAREST), 2, 0
        ).copy()

    scenes = shot([Pet(shift=rng.uniform(-150, 150), noise=0.1) for _ in range(16)], flow_gain=0.3)
    subsampled = [
        replace(one, result=replace(one.result, chroma=one.result.chroma[:, ::2, ::2].copy()))
        for one in scenes
    ]
    frames = render(subsampled, Pets(1.0, model))
    assert painted(frames).any()
    assert np.isfinite(frames).all()


ACTION = [Pet(shift=index, is_shut=index in (4, 5), noise=0.02) for index in range(12)]


def test_a_resumed_run_gives_the_same_frames(tmp_path):
    scenes, first, second = shot(ACTION), Pets(1.0, Model()), Pets(1.0, Model())
    render(scenes[:5], first)
    save_states(first.state(), tmp_path / "state")
    second.restore(load_states(tmp_path / "state"))
    np.testing.assert_array_equal(render(scenes[5:], second), render(shot(ACTION))[5:])


def test_several_workers_give_the_same_frames():
    turns = accumulate(ACTION[1:], lambda previous, _: Turn(previous), initial=Turn())
    scenes = [replace(scene, turn=turn) for scene, turn in zip(shot(ACTION), turns, strict=True)]
    layer = Pets(1.0, Model())

    def work(scene):
        try:
            return render([scene], layer)[0]
        finally:
            scene.turn.end()

    with ThreadPoolExecutor(3) as pool:
        np.testing.assert_array_equal(list(pool.map(work, scenes)), render(shot(ACTION)))


@pytest.mark.parametrize(("faces", "count"), [("anime", 1), ("keep", 0)])
def test_the_layer_comes_with_drawn_faces(faces, count):
    effects = StylizeSettings(style="anime", sky="keep", faces=faces).effects
    layers = create_layers(effects, Phase.DRAWING, LayerContext(1, 1, scene_model=Model()))
    assert sum(isinstance(layer, Pets) for layer in layers) == count


def test_without_the_scene_model_nothing_is_drawn():
    assert not painted(render(shot([Pet()]), Pets(1.0, None))).any()


@pytest.mark.torch
def test_a_frame_on_the_device_gets_the_same_drawing(monkeypatch):
    import torch
    from simulated_cuda import SimulatedCuda

    cuda, (scene,) = SimulatedCuda(monkeypatch), shot([Pet()])
    with cuda.use():
        source, result = (
            Canvas(*(torch.from_numpy(plane).to(cuda.device) for plane in (one.luma, one.chroma)), RGB_MATRIX)
            for one in (scene.source, scene.result)
        )
        Pets(1.0, Model())(replace(scene, source=source, result=result))
        frame = result.to_host().read()
    np.testing.assert_array_equal(frame, render(shot([Pet()]))[0])
