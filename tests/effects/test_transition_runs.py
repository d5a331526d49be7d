"""After a gradual transition, a shot has the sky, the light and the traits that it has on its own."""

from fractions import Fraction

import cv2
import numpy as np
import pytest
from edits import pan, room
from landscapes import as_bytes, blue_sky, landscape
from test_composited_runs import _assert_resume_and_workers_agree, _by_planes_and_tensors, write
from test_people_runs import PORTRAITS
from transition_detection import RATE, TRANSITIONS, xfade

import scenivid
from scenivid.effects import layers
from scenivid.effects.people.layer import Faces
from scenivid.engine import StylizeSettings, session
from scenivid.engine.build import Request
from scenivid.engine.preview.shot_analyser import ShotAnalyser
from scenivid.imaging.trees import leaves
from scenivid.pixels import Clip
from scenivid.stages.shots import SegmentLengths
from scenivid.weights.wheel import FACES

pytestmark = pytest.mark.torch
SHOTS = {
    "hills": as_bytes(landscape(96, 240)),
    "blue sky": as_bytes(blue_sky(96, 240)[0]),
    "dim and warm": room(1, (0.55, 0.45, 0.3)),
    "black and white": room(2)[..., :1].repeat(3, 2),
}
PAIRS = [
    ("hills", "dim and warm"),
    ("dim and warm", "blue sky"),
    ("dim and warm", "black and white"),
    ("blue sky", "black and white"),
    ("black and white", "hills"),
]
QUARTER = RATE // 4


def decide(frames):
    """The `ShotState` after each frame."""
    analyser = ShotAnalyser(Request(StylizeSettings("ink", sky="auto"), frames[0].shape[:2]))
    clips = (np.ascontiguousarray(frame.transpose(2, 0, 1))[None] for frame in frames)
    return [analyser.step(Clip(clip, (Fraction(number, RATE),))).decided for number, clip in enumerate(clips)]


def assert_same_light(joined, alone):
    ours, expected = ([value.item() for value in leaves(one.light[0])] for one in (joined, alone))
    assert ours == pytest.approx(expected, abs=0.06)


def played(frames, **options):
    settings = StylizeSettings(device="cpu", **options)
    return np.array([pixels for pixels, _ in scenivid.frames(frames, settings)], np.float32)


@pytest.mark.parametrize("seed", range(len(TRANSITIONS)), ids=TRANSITIONS)
def test_the_second_clip_has_its_own_sky_and_light_a_quarter_of_a_second_later(segmenter, seed):
    rng = np.random.default_rng(seed)
    first, second = PAIRS[seed % len(PAIRS)]
    length = int(rng.choice([12, 18, 24]))
    second = pan(SHOTS[second], length + QUARTER + 1)
    states = decide(xfade(pan(SHOTS[first], 6 + length), second, TRANSITIONS[seed], length))
    joined, (alone,) = states[-1], decide(second[-1:])
    assert_same_light(joined, alone)
    assert joined.sky.presence.opacity == pytest.approx(alone.sky.presence.opacity, abs=0.03)
    if alone.sky.presence.opacity:
        assert cv2.absdiff(joined.sky.presence.shown, alone.sky.presence.shown).mean() < 0.02 * 255
        assert np.abs(joined.sky.hours - alone.sky.hours).max() < 0.1
        assert joined.sky.layout.horizon == pytest.approx(alone.sky.layout.horizon, abs=0.02)
    opacities = [state.sky.presence.opacity for state in states]
    if TRANSITIONS[seed] != "circlecrop":  # its circle opens in black, which is a cut
        assert np.abs(np.diff(opacities)).max() < 0.5


@pytest.mark.parametrize(
    "levels", [np.linspace(0, 1, 12), [0.45] * 12, [1.8] * 12], ids=["fade-in", "lamp on", "lamp off"]
)
def test_the_light_is_the_shots_own_after_a_fade_in_or_a_lamp(segmenter, levels):
    frames = pan(SHOTS["dim and warm"], 12 + RATE // 2)
    frames[:12] = [
        cv2.convertScaleAbs(frame, alpha=level) for frame, level in zip(frames, levels, strict=False)
    ]
    assert_same_light(decide(frames)[-1], decide(frames[-1:])[0])


def test_one_sky_gives_way_to_the_next_without_a_jump(segmenter):
    low = as_bytes(landscape(96, 160, 3, 0.8) * np.float32([0.6, 0.7, 1.0]))
    frames = xfade([SHOTS["hills"][:, :160]] * 18, [low] * 30, "fade", 12)
    states = decide(frames)
    assert states[-1].sky.layout.start_s >= 17 / RATE and states[-1].sky.outgoing is None
    steps = np.abs(np.diff(played(frames, style="none", sky="day")[:, :40], axis=0)).mean((1, 2, 3))
    assert steps.max() < 0.3 * steps.sum()


def test_the_palette_of_like_is_fitted_to_the_second_clip(tmp_path):
    cv2.imwrite(str(reference := tmp_path / "like.png"), SHOTS["blue sky"])
    first, second = (room(seed, tint)[:, :160] for seed, tint in ((1, (1, 0.9, 0.7)), (2, (0.8, 0.9, 1.2))))
    joined = played(
        xfade([first] * 18, [second] * 19, "fade", 12), style="none", like=reference, consistency=0
    )
    assert np.abs(joined[-1] - played([second], style="none", like=reference)[0]).mean() < 3


@pytest.fixture
def edited(tmp_path):
    frames = xfade(pan(SHOTS["hills"], 10), pan(SHOTS["blue sky"][::-1, ::-1] // 2 + 60, 20), "fade", 8)
    return write(tmp_path / "edited.mkv", frames + pan(SHOTS["dim and warm"], 4), RATE)


def test_a_transition_is_the_same_after_a_resume_and_with_workers(edited, tmp_path, segmenter, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4, 2))
    _assert_resume_and_workers_agree(edited, tmp_path, StylizeSettings("ink", sky="auto", codec="ffv1"))


def test_the_tensor_pipeline_hands_over_like_the_planes(tmp_path, segmenter, device):
    frames = xfade(pan(SHOTS["hills"], 12), pan(SHOTS["dim and warm"], 16), "fade", 8)
    edited = write(tmp_path / "edited.mkv", frames, RATE)
    planes, tensors = _by_planes_and_tensors(edited, StylizeSettings("none", sky="dusk", batch=4), device)
    assert np.abs(planes - tensors).mean((1, 2, 3)).max() < 2


@pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
@pytest.mark.parametrize(("transition", "margin"), [("fade", 0), ("wipeleft", 0), ("fade", 240)])
def test_the_second_person_has_their_own_traits(monkeypatch, transition, margin):
    """With a margin, only the person changes."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    people = []

    def create_layers(*arguments):
        created = layers.create_layers(*arguments)
        people.extend(layer for layer in created if isinstance(layer, Faces))
        return created

    monkeypatch.setattr("scenivid.stages.composite.stage.create_layers", create_layers)
    wall = room(0, size=(320, 320 + 2 * margin))
    first, second = (np.hstack([wall[:, :margin], one, wall[:, :margin]]) for one in np.hsplit(PORTRAITS, 2))
    for frames in [first], [second] * 8, xfade([first] * 20, [second] * (13 + QUARTER), transition, 12):
        played(frames, style="none", faces="anime")
    old, own, joined = ([*layer.characters.values()][-1].traits for layer in people)
    old, own, joined = (
        np.r_[one.iris, one.brow, one.lips, one.lashes, one.age] for one in (old, own, joined)
    )
    # Tracked landmarks differ slightly from detected ones, and so do the colours at them, most of all
    # at the lips without Face Landmarker. Only a difference towards the first person is inherited.
    assert np.dot(joined - own, old - own) < 0.3 * np.dot(old - own, old - own)
    assert np.median(np.abs(joined - own)) < 0.03
