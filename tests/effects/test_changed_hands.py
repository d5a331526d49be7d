"""One portrait takes the place of another within a shot, with the real models."""

from dataclasses import dataclass, replace

import cv2
import numpy as np
import pytest
from test_cast_runs import NO_MODELS
from test_composited_runs import _assert_resume_and_workers_agree, write
from test_people_runs import PORTRAITS

from scenivid.anime.faces.character import Character
from scenivid.effects.people.layer import Faces
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.perception.people import PeopleModels
from scenivid.perception.person import Person
from scenivid.stages.persons.stage import FollowPersons
from scenivid.stages.shots import SegmentLengths
from scenivid.weights.wheel import FACES

pytestmark = [pytest.mark.torch, pytest.mark.slow, pytest.mark.skipif(not FACES.is_cached, reason=NO_MODELS)]
RATE = 12
SIDE = 160
LEFT, RIGHT = 10, 310
"""The left edges of two windows."""
POINT = "81%,50%"
FIRST, SECOND = (
    cv2.resize(one, (SIDE, SIDE), interpolation=cv2.INTER_AREA) for one in np.hsplit(PORTRAITS, 2)
)
SLIDE = cv2.resize(np.random.default_rng(0).integers(40, 220, (18, 32, 3), np.uint8), (480, 270))
FACES_ONLY = StylizeSettings("none", faces="anime", codec="ffv1", overwrite=True)
PAINTED = StylizeSettings("anime", sky="keep", glow=0.0, inference_size=180, codec="ffv1", overwrite=True)


@dataclass(frozen=True)
class Drawn:
    person: Person
    character: Character

    @property
    def is_real(self):
        return self.character.redrawn.level < 1


def show(*windows):
    """A slide with some images, each given with its left edge."""
    frame = np.pad(SLIDE, ((0, 0), (0, 2 * SIDE), (0, 0)))
    for image, left in windows:
        frame[55 : 55 + len(image), left : left + len(image)] = image
    return frame[:, : SLIDE.shape[1]]


def call(*images):
    return [show((image, RIGHT)) for image in images]


def dissolve(frames):
    return [np.uint8(cv2.addWeighted(FIRST, 1 - one, SECOND, one, 0)) for one in np.linspace(0, 1, frames)]


@pytest.fixture(params=["on", "off"])
def run(request, tmp_path, monkeypatch):
    """Renders frames, and returns the report and the visible faces of each frame, from left to right."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    if request.param == "off":
        monkeypatch.setattr(PeopleModels, "embed", lambda *_: pytest.fail("a face was embedded"))
    drawn = {}
    update = Faces._update

    def record(layer, scene, cast):
        faces = update(layer, scene, cast)
        persons = sorted(
            (one for one in cast.people.persons if not one.unseen_s), key=lambda one: one.place.centre[0]
        )
        drawn[round(RATE * scene.time_s)] = [Drawn(one, layer.characters[one.track]) for one in persons]
        return faces

    def render(frames, settings=FACES_ONLY, **options):
        drawn.clear()
        settings = replace(settings, face_recognition=request.param, **options)
        report = stylize(write(tmp_path / "in.mkv", frames, RATE), tmp_path / "out.mkv", settings)
        return report, [drawn.get(index, []) for index in range(len(frames))]

    monkeypatch.setattr(Faces, "_update", record)
    return render


def has_note(report):
    return any("--keep-face" in note for note in report.notes)


@pytest.mark.parametrize("direction", [1, -1], ids=["later", "earlier"])
@pytest.mark.parametrize("returns", [False, True])
def test_whoever_enters_where_a_kept_face_has_left_is_kept_only_if_it_is_theirs(run, direction, returns):
    way = range(RIGHT, 480, 24)
    frames = [*call(FIRST, FIRST), *(show((FIRST, left)) for left in way), *[show()] * 4]
    comer = FIRST if returns else SECOND
    frames += [*(show((comer, left)) for left in reversed(way)), *call(*[comer] * 8)]
    time_s = 0 if direction > 0 else (len(frames) - 1.1) / RATE
    report, drawn = run(frames[::direction], keep_face=[f"{POINT}@{time_s:.3f}"])
    drawn = drawn[::direction]
    assert drawn[0][0].is_real and drawn[-1]
    assert {face.is_real for faces in drawn[14:] for face in faces} == {returns}
    assert returns or has_note(report)


@pytest.mark.parametrize("frames", [1, 5])
def test_a_stranger_between_two_undetected_cuts_is_drawn(run, frames):
    report, drawn = run(call(*[FIRST] * 8, *[SECOND] * frames, *[FIRST] * 8), keep_face=[POINT])
    assert [face.is_real for (face,) in drawn] == [True] * 8 + [False] * frames + [True] * 8
    assert has_note(report)


def test_a_kept_face_does_not_pass_through_a_dissolve(run):
    report, drawn = run(call(*[FIRST] * 14, *dissolve(12), *[SECOND] * 6), keep_face=[POINT])
    assert drawn[0][0].is_real and not any(face.is_real for faces in drawn[18:] for face in faces)
    assert has_note(report)


@pytest.mark.parametrize("change", ["a lamp", "dusk", "a hand"])
def test_a_lone_person_keeps_their_track_and_stays_kept(run, change):
    changed = {
        "a lamp": [np.uint8(FIRST * (0.6, 0.5, 0.4))] * 6,
        "dusk": [np.uint8(FIRST * (1 - step * np.array([0.1, 0.09, 0.06]))) for step in range(6)],
        "a hand": [cv2.ellipse(FIRST.copy(), (80, 118), (34, 20), 0, 0, 360, FIRST[95, 60].tolist(), -1)] * 6,
    }[change]
    report, drawn = run(call(*[FIRST] * 4, *changed, *[FIRST] * 4), keep_face=[POINT])
    assert len({(face.person.number, face.person.track) for (face,) in drawn}) == 1
    assert all(face.is_real for (face,) in drawn) and not has_note(report)


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("side", [SIDE, 120], ids=["same size", "smaller"])
def test_the_next_speaker_has_their_own_paints_at_once_and_the_neighbour_keeps_theirs(
    run, monkeypatch, order, side
):
    skins = []
    paint = FollowPersons._paint

    def record(*arguments):
        result = paint(*arguments)
        persons = sorted(result[0].paints.persons.values(), key=lambda one: one.place.centre[0])
        skins.append([255 * one.swatches.presence * one.swatches.paints[0] for one in persons])
        return result

    monkeypatch.setattr(FollowPersons, "_paint", record)
    former, later = (FIRST, SECOND)[::order]
    speakers = [former] * 4 + [cv2.resize(later, (side, side), interpolation=cv2.INTER_AREA)] * 8
    _, drawn = run([show((FIRST[:, ::-1], LEFT), (one, RIGHT)) for one in speakers], PAINTED)
    assert len({neighbour.person.number for neighbour, _ in drawn}) == 1
    before, first, last = (drawn[index][1] for index in (3, 4, -1))
    assert first.person.track == last.person.track != before.person.track
    assert (first.character.attire, first.character.designs) == (
        last.character.attire,
        last.character.designs,
    )
    assert abs(skins[4][1] - skins[-1][1]).max() < 4 < abs(skins[4][1] - skins[3][1]).max()


def test_after_a_dissolve_the_second_person_has_the_eyes_that_they_have_alone(run):
    report, drawn = run(call(*[FIRST] * 6, *dissolve(12), *[SECOND] * RATE))
    (alone,) = run(call(*[SECOND] * 3))[1][-1]
    (joined,) = drawn[-1]
    assert len(report.characters) == 2 and joined.character.designs == alone.character.designs
    assert abs(joined.character.traits.iris - alone.character.traits.iris).max() < 0.02


@pytest.mark.parametrize(
    ("other", "characters"),
    [(cv2.resize(FIRST, (110, 110), interpolation=cv2.INTER_AREA), 1), (FIRST[:, ::-1], 1), (SECOND, 2)],
    ids=["an inset", "a mirror", "a companion"],
)
def test_two_faces_of_one_person_share_a_character_and_its_choices(run, other, characters):
    report, drawn = run([show((other, LEFT), (FIRST, RIGHT))] * 6, character=[f"{POINT}:eyes=green"])
    assert len(report.characters) == characters
    for left, right in drawn:
        assert right.character.choices.eyes
        assert (left.character.choices == right.character.choices) == (characters == 1)


def test_workers_and_resumed_runs_change_the_speaker_alike(tmp_path, monkeypatch):
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(2, 2))
    source = write(tmp_path / "in.mkv", call(*[FIRST] * 4, *[SECOND] * 4, *[FIRST] * 4), RATE)
    _assert_resume_and_workers_agree(source, tmp_path, replace(PAINTED, keep_face=[POINT]))
