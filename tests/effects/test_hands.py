"""A hand in front of a face, from the tracker to the drawing. The models are scripted."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
from actors import Actor, Studio
from face_rig import FaceRig

from scenivid.engine.resume.states import load_states, save_states
from scenivid.imaging.colour import LUMA
from scenivid.perception import people_parser as parts
from scenivid.perception.hands import tracking
from scenivid.perception.hands.hand import FINGERS, Hand
from scenivid.perception.labels.label_map import Label

SKINS = (0.92, 0.75, 0.65), (0.42, 0.27, 0.2)
PALM_PX = 50
OVER_MOUTH = np.array([15.0, 132.0])
"""The wrist of a hand that points to the right."""


def place_hand(wrist):
    points = np.zeros((21, 3))
    points[FINGERS[0], :2] = np.linspace((0.15, 0.2), (0.7, 0.62), 4)
    for finger, y in zip(FINGERS[1:], (0.3, 0.1, -0.1, -0.3), strict=True):
        points[finger, :2] = np.linspace((1, y), (1.9, y), 4)
    return points * PALM_PX + (*wrist, 0)


class HandStudio(Studio):
    """Its actors can hold up a hand, which the parser takes for their face unless it `parses_hand`."""

    has_hands = True
    points = None
    score = 1.0
    has_creases = True
    parses_hand = False

    def __init__(self, monkeypatch):
        super().__init__(monkeypatch)
        self.landmarked = 0
        monkeypatch.setattr(tracking.HandTracker, "_detect_palms", lambda _: self.detect_palms())
        monkeypatch.setattr(tracking.HandTracker, "_locate", lambda _, view: self.locate_hand())

    def detect_palms(self):
        return [] if self.points is None else [self.points[[0, 9], :2]]

    def locate_hand(self):
        self.landmarked += 1
        return Hand(place_hand(OVER_MOUTH) if self.points is None else self.points), self.score

    def film(self, skin, wrist=OVER_MOUTH):
        self.points = None if wrist is None else place_hand(wrist)
        colour = np.multiply(skin, 255 * 0.9)

        def paint_hand(image):
            bones = self.points[:, :2].astype(np.int32)
            cv2.fillConvexPoly(image, cv2.convexHull(bones[[0, 1, 2, 5, 17]]), colour.tolist())
            cv2.polylines(image, [bones[one] for one in FINGERS], False, colour.tolist(), 12)
            for index in range(1, 4 * self.has_creases):
                crease = (bones[FINGERS[index]] + bones[FINGERS[index + 1]]) // 2
                cv2.polylines(image, [crease], False, (0.65 * colour).tolist(), 1)
            return image

        return self.scene(Actor(skin=skin, y=80, unit=44), retouch=None if wrist is None else paint_hand)

    def parse_head(self, parser, source, face, grid):
        planes = super().parse_head(parser, source, face, grid)
        if not self.parses_hand:
            above_neck = np.s_[: len(planes[0]) * 3 // 4]
            planes[parts.FACE][above_neck] += planes[parts.SKIN][above_neck]
            planes[parts.SKIN][above_neck] = 0
        return planes


@pytest.fixture
def studio(monkeypatch):
    return HandStudio(monkeypatch)


def measure_ink(rig, scene):
    """The share by which the drawing darkens each pixel."""
    rig(scene)
    return 1 - (scene.result.read() @ LUMA) / (scene.source.read() @ LUMA)


FINGER_X = 92
FINGER_MIDDLES = np.s_[[117, 127, 137, 147], 80:102]
CREASE = np.s_[130:135, FINGER_X]
FINGERTIP = np.s_[127, 110:120]


def test_the_label_map_shows_no_part_of_the_face_behind_a_hand(studio):
    rig = FaceRig(studio.parser, studio)
    rig(studio.film(SKINS[0]))
    labels = rig.labels.maps[0]
    covered = labels[Label.HAND] > 0.99
    assert covered.mean() > 0.02 and labels.whole_face.max() > 0.9
    assert max(plane[covered].max() for plane in (labels.whole_face, labels[Label.MOUTH])) < 0.02


@pytest.mark.parametrize("skin", SKINS)
def test_a_hand_hides_the_mouth_and_gets_an_outline_and_lines_between_its_fingers(studio, skin):
    ink = measure_ink(FaceRig(studio.parser, studio), studio.film(skin))
    assert abs(ink[FINGER_MIDDLES]).max() < 0.05
    assert ink[CREASE].max() > 0.3 and ink[FINGERTIP].max() > 0.3


def test_no_line_is_drawn_between_fingers_that_the_source_does_not_show(studio):
    studio.has_creases = False
    assert measure_ink(FaceRig(studio.parser, studio), studio.film(SKINS[0]))[CREASE].max() < 0.05


def test_away_from_the_head_the_styles_hand_stays(studio):
    ink = measure_ink(FaceRig(studio.parser, studio), studio.film(SKINS[0]))
    assert abs(ink[115:165, :30]).max() < 0.05


def test_without_landmarks_skin_in_front_of_a_face_keeps_the_styles_lines(studio):
    studio.score, studio.parses_hand = 0.0, True
    rig = FaceRig(studio.parser, studio)
    ink = measure_ink(rig, studio.film(SKINS[0]))
    assert not rig.labels.hands and abs(ink[122:142, 80:100]).max() < 0.05


def film_profile(studio, wrist):
    studio.points = None if wrist is None else place_hand(wrist)
    return studio.scene(Actor(y=80, unit=22, presence=-20.0))


AROUND_FACE = np.array([45.0, 88.0])


@pytest.mark.parametrize(("wrist", "persons"), [(AROUND_FACE, 0), (OVER_MOUTH, 1), (None, 1)])
def test_a_hand_that_is_detected_as_a_face_becomes_no_person(studio, wrist, persons):
    rig = FaceRig(studio.parser, studio)
    rig(film_profile(studio, wrist))
    assert len(rig.people.persons) == len(rig.people.faces) == persons


def test_somebody_who_covers_their_face_keeps_their_track(studio):
    rig = FaceRig(studio.parser, studio)
    for wrist in (None, AROUND_FACE, AROUND_FACE):
        rig(film_profile(studio, wrist))
    assert [person.track for person in rig.people.persons] == [0]


def test_a_lost_hand_fades_and_a_new_one_fades_in(studio):
    rig, levels = FaceRig(studio.parser, studio), []
    for frame in range(24):
        studio.score = float(not 2 <= frame < 12)
        rig(studio.film(SKINS[0]))
        levels.append(sum(hand.shown.level for hand in rig.labels.hands))
    assert (levels[0], levels[11], levels[-1]) == (1, 0, 1) and abs(np.diff(levels)).max() < 0.3


def test_a_hand_that_the_model_and_the_flow_both_lose_leaves_no_shape_behind(studio):
    rig = FaceRig(studio.parser, studio)
    rig(studio.film(SKINS[0]))
    assert rig.labels.hands
    studio.score = 0.0
    scene = studio.film(SKINS[0], None)
    rig(replace(scene, motion=replace(scene.motion, confidence=0 * scene.motion.confidence)))
    assert not rig.labels.hands


def test_a_still_hand_does_not_follow_the_jitter_of_its_landmarks(studio):
    rig, random, tips = FaceRig(studio.parser, studio), np.random.default_rng(0), []
    for _ in range(12):
        scene = studio.film(SKINS[0])
        studio.points = studio.points + random.normal(0, 0.6, (21, 3))
        rig(scene)
        tips.append(rig.labels.hands[0].points[FINGERS[:, -1], :2])
    assert np.diff(tips, axis=0).std() < 0.6 * np.sqrt(2) / 2


def test_without_a_hand_the_landmark_model_never_runs(studio):
    rig = FaceRig(studio.parser, studio)
    for _ in range(6):
        rig(studio.film(SKINS[0], None))
    assert not studio.landmarked


def test_a_restored_state_draws_the_same_hand(studio, tmp_path):
    whole, resumed = (FaceRig(studio.parser, studio) for _ in range(2))
    whole(studio.film(SKINS[0]))
    save_states(whole.state(), tmp_path / "state")
    resumed.restore(load_states(tmp_path / "state"))
    scene = studio.film(SKINS[0], OVER_MOUTH + 2)
    other = replace(scene, result=scene.result.copy())
    assert np.array_equal(measure_ink(whole, scene), measure_ink(resumed, other))
