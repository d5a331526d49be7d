"""`--keep-face` and `--character`, with a stand-in tracker that takes red and green discs for faces."""

from dataclasses import replace
from fractions import Fraction
from functools import partial
from types import SimpleNamespace

import av
import cv2
import numpy as np
import pytest

from scenivid.anime.character_choices import CharacterChoices
from scenivid.cluster.pool import InlinePool
from scenivid.cluster.split import stylize_in_parts
from scenivid.effects.people import layer
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.engine.people import face_paths
from scenivid.engine.people.face_point import FacePoint, parse_character
from scenivid.engine.people.surveyor import Surveyor, _Found
from scenivid.engine.stream import FrameStylizer
from scenivid.errors import ConfigError
from scenivid.perception.faces.appearance import Appearance
from scenivid.perception.faces.chosen_face import TrackedFrame
from scenivid.perception.faces.identity import Likeness
from scenivid.perception.faces.roster import match_person
from scenivid.perception.people_tracker import People, PeopleTracker
from scenivid.perception.person import HeadPlace, Person, name_persons
from scenivid.stages.shots import SegmentLengths

RED, GREEN = 0, 1
CUTS = (3, 15)


class Disc:
    """A track, whose number changes with its place, as if the tracker kept losing it."""

    unseen, has_mesh, is_dormant, is_unchanged, change = 0, True, False, False, 1.0

    def __init__(self, colour, centre):
        self.colour, self.number = colour, 2 * round(centre[0] / 40) + colour
        self.face = SimpleNamespace(centre=centre, unit=5)
        self.appearance = Appearance(np.zeros((3, 2)), np.zeros((3, 2, 3)), 3.0 * colour)


def find_discs(canvas):
    rgb = canvas.read()
    pixels = {colour: np.argwhere(rgb[..., colour] - rgb[..., 2] > 0.7) for colour in (RED, GREEN)}
    return [Disc(colour, found.mean(0)[::-1]) for colour, found in pixels.items() if len(found)]


def write_clip(path, cuts=CUTS, frames=18, hidden=(), white=()):
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", rate=10, width=160, height=96)
        for index in range(frames):
            noise = np.random.default_rng(np.searchsorted(cuts, index, "right")).integers(0, 255, (24, 40, 1))
            image = cv2.resize(np.uint8(noise).repeat(3, 2), (160, 96))
            if index not in hidden:
                cv2.circle(image, (20 + 6 * index, 24), 6, (255, 0, 0), -1)
            cv2.circle(image, (80, 72), 6, (0, 255, 0), -1)
            file.mux(
                stream.encode(av.VideoFrame.from_ndarray(image | np.uint8(255 * (index in white)), "rgb24"))
            )
        file.mux(stream.encode())


@pytest.fixture
def chosen():
    """The choices with which `drawn` would draw each disc, by frame and colour."""
    return {}


@pytest.fixture
def surveyed():
    """The timestamps of the frames that the runs of `drawn` have surveyed."""
    return []


@pytest.fixture
def drawn(tmp_path, monkeypatch, chosen, surveyed):
    """Runs a clip in which the red disc moves, and returns the discs that each frame would draw."""
    write_clip(tmp_path / "in.mkv")
    seen = {}

    def track(tracker, before, canvas, *arguments):
        persons = [
            Person(
                one.colour,
                HeadPlace.of(one.face, canvas.size),
                role=match_person(tracker.roster, one.appearance).person,
            )
            for one in find_discs(canvas)
        ]
        persons, roles = name_persons(persons, arguments[-1], 2, 0.1)
        return People(tuple(replace(one, role=roles.get(one.number, one.role)) for one in persons))

    def read_appearance(search, number, models, parser):
        return next(one.appearance for one in search._tracks if one.number == number)

    def draw(faces, scene):
        choices = scene.cast.choices
        seen[round(10 * scene.time_s)] = [colour for colour, one in choices.items() if one]
        chosen.update(
            {(round(10 * scene.time_s), colour): one or CharacterChoices() for colour, one in choices.items()}
        )

    def run(*points, render=stylize, **options):
        seen.clear()
        settings = StylizeSettings("none", **{"faces": "anime", **options}, keep_face=points)
        return seen, render(tmp_path / "in.mkv", tmp_path / "out.mkv", settings).notes

    monkeypatch.setattr(PeopleTracker, "track", track)
    models = SimpleNamespace(files={}, has_embedding=False, has_hands=False)
    for module in "build", "people.face_paths":
        monkeypatch.setattr(f"scenivid.engine.{module}.face_models", lambda *_, **__: models)
    monkeypatch.setattr(
        TrackedFrame, "view", lambda frame, disc: Likeness(disc.appearance, None, True, frame.time_s)
    )
    monkeypatch.setattr(face_paths, "search_frame", lambda models, canvas, frames: find_discs(canvas))
    monkeypatch.setattr(face_paths.FaceTracker, "follow", lambda tracker, before, found: found)
    monkeypatch.setattr(face_paths.FaceSearch, "read_appearance", read_appearance)
    monkeypatch.setattr(
        Surveyor, "_view_frame", lambda surveyor, clip: surveyed.append(clip.pts[0]) or _Found()
    )
    monkeypatch.setattr(face_paths, "_CHUNK_FRAMES", 4)
    monkeypatch.setattr(layer.Faces, "__call__", draw)
    return run


def test_a_face_is_kept_before_and_after_its_frame_but_not_beyond_its_shot(drawn):
    seen, _ = drawn("50%,25%@1")
    assert seen == {index: [GREEN] if index in range(*CUTS) else [RED, GREEN] for index in range(18)}


def test_nor_beyond_the_cuts_that_the_user_adds(drawn):
    seen, _ = drawn("50%,25%@1", shots=[{"at": at, "cut": True} for at in ("6f", "13f")])
    assert [index for index, colours in seen.items() if RED not in colours] == [*range(6, 13)]


def test_but_beyond_a_cut_that_the_user_removes(drawn):
    seen, _ = drawn("50%,25%@1", shots=[{"at": "15f", "cut": False}])
    assert [index for index, colours in seen.items() if RED not in colours] == [*range(3, 18)]


@pytest.mark.parametrize(
    "absence", [{"hidden": range(5, 15)}, {"white": range(5, 11)}], ids=["hidden", "flash"]
)
@pytest.mark.parametrize("point", ["12%,25%", "80%,25%@1.8"])
def test_a_face_stays_kept_after_a_second_out_of_sight(drawn, tmp_path, absence, point):
    write_clip(tmp_path / "in.mkv", (), 20, **absence)
    seen, notes = drawn(point)
    assert not any(RED in colours for colours in seen.values()) and seen[19] == [GREEN]
    assert not any("--keep-face" in note for note in notes)


@pytest.mark.parametrize(
    ("point", "when", "frame"), [("12%,25%", "after 0.20 s", 20), ("88%,25%@2", "before 1.90 s", 0)]
)
def test_a_note_says_when_a_face_was_lost(drawn, tmp_path, point, when, frame):
    write_clip(tmp_path / "in.mkv", (), 21, hidden=range(3, 19))
    seen, notes = drawn(point)
    assert seen[frame] == [RED, GREEN]
    assert [when in note for note in notes if "--keep-face" in note] == [True]


def stop_and_resume(source, output, settings):
    def stop(done, _):
        if done > 6:
            raise KeyboardInterrupt

    settings = replace(settings, resume=True, serial=True)
    with pytest.raises(KeyboardInterrupt):
        stylize(source, output, settings, stop)
    with pytest.raises(ConfigError, match=r"(keep.face|character) was"):
        stylize(source, output, replace(settings, keep_face=None, character=None))
    return stylize(source, output, settings)


@pytest.mark.parametrize("render", [stop_and_resume, partial(stylize_in_parts, pool=InlinePool())])
def test_a_resumed_run_and_workers_keep_the_same_faces(drawn, monkeypatch, render):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4, 2))
    seen, _ = drawn("27%,25%", "50%,75%@1.6", start=Fraction(4, 10), render=render)
    assert seen == {index: [GREEN] if index < CUTS[1] else [RED] for index in range(4, 18)}


def test_several_faces_are_kept_and_their_time_defaults_to_the_start(drawn):
    seen, _ = drawn("72%,25%", "50%,75%@1.7", start=Fraction(16, 10))
    assert seen == {16: [], 17: []}


@pytest.mark.parametrize(
    ("point", "message"), [("5%,90%@1", "no face.*50%,25%; 50%,75%"), ("50%,25%@9", "@9: ")]
)
def test_a_point_without_a_face_is_an_error_before_any_output(drawn, tmp_path, point, message):
    with pytest.raises(ConfigError, match=message):
        drawn(point)
    assert not (tmp_path / "out.mkv").exists()


def test_it_needs_anime_faces_and_a_file(drawn):
    assert any("--keep-face has no effect" in note for note in drawn("5%,5%", faces="keep", glow=0.5)[1])
    with pytest.raises(ConfigError, match="needs a file"):
        FrameStylizer(StylizeSettings("none", faces="anime", keep_face=("5%,5%",)), 64, 64)


@pytest.mark.parametrize("text", ["40,30", "140%,30%", "40%,30%@", "40%,30%@-1", "", 7])
def test_a_malformed_point_is_refused(text):
    with pytest.raises(ConfigError, match="such as 40%,30%"):
        StylizeSettings(keep_face=[text])


def test_a_point_survives_being_printed():
    point = FacePoint.parse("40.5%,30%@1:01:05.125")
    assert point == FacePoint(0.405, 0.3, Fraction("3665.125")) == FacePoint.parse(str(point))


@pytest.mark.parametrize("render", [stop_and_resume, partial(stylize_in_parts, pool=InlinePool())])
def test_choices_for_a_face_override_those_for_everyone_in_every_shot(drawn, chosen, monkeypatch, render):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4, 2))
    drawn(character=["50%,25%@0:01:design=sharp", "eyes=#0000FF,design=round", "design=soft"], render=render)
    assert len(chosen) == 2 * 18
    for (_, colour), choices in chosen.items():
        design = "sharp" if colour == RED else "soft"
        assert choices == CharacterChoices(eyes=(0, 0, 1), design=design)


def test_a_point_wins_within_its_shot_and_the_later_one_elsewhere(drawn, chosen):
    drawn(character=["50%,25%@1:design=sharp,beard=full", "72%,25%@1.6:design=round"])
    assert [chosen[index, RED].design for index in (0, 10, 16)] == ["round", "sharp", "round"]
    assert {chosen[index, RED].beard for index in range(18)} == {"full"}
    assert chosen[0, GREEN] == CharacterChoices()


@pytest.mark.parametrize("render", [stop_and_resume, partial(stylize_in_parts, pool=InlinePool())])
def test_a_job_is_surveyed_once_and_an_excerpt_in_the_same_frames(
    drawn, surveyed, monkeypatch, render, tmp_path
):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4, 2))
    drawn(character="design=soft", render=render)
    assert surveyed == [Fraction(frame, 10) for frame in range(1, 18, 3)]
    assert not list(tmp_path.rglob("*.states"))
    drawn(start=Fraction(16, 10), overwrite=True)
    assert surveyed[6:] == surveyed[:6]


def test_a_distant_point_is_matched_without_tracking_the_frames_between(drawn, chosen, monkeypatch):
    searched = []
    monkeypatch.setattr(face_paths, "_NEAR_S", 0.5)
    monkeypatch.setattr(
        face_paths, "search_frame", lambda models, canvas, frames: searched.append(1) or find_discs(canvas)
    )
    drawn(character="65%,25%@1.4:design=sharp", start=Fraction(4, 10), duration=Fraction(1, 10))
    assert (chosen[4, RED].design, chosen[4, GREEN].design) == ("sharp", None)
    assert len(searched) == 1


def test_the_counter_of_the_survey_reaches_its_end(drawn, tmp_path, caplog):
    write_clip(tmp_path / "in.mkv", (), 30)
    with caplog.at_level("INFO", "scenivid.engine.people.surveyor"):
        drawn(duration=Fraction(1, 10))
    assert [one for one in caplog.messages if "Surveying" in one][-1].endswith("8 of 8 frames")


def test_real_faces_and_single_frames_need_no_survey(drawn, surveyed, tmp_path):
    drawn(faces="keep", glow=0.5)
    write_clip(tmp_path / "in.mkv", frames=1)
    drawn(overwrite=True)
    assert not surveyed


SHARP_GREEN = "50%,75%@0:design=sharp"


def list_frames(chosen, colour, design):
    return [index for index in range(18) if chosen[index, colour].design == design]


@pytest.mark.parametrize("render", [stop_and_resume, partial(stylize_in_parts, pool=InlinePool())])
def test_a_named_face_is_that_character_in_its_shot_only(drawn, chosen, monkeypatch, render):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(4, 2))
    drawn(character=[SHARP_GREEN, "12%,25%:design=round", "50%,25%@10f:is=50%,75%@0:01.7"], render=render)
    assert list_frames(chosen, RED, "sharp") == [*range(*CUTS)]
    assert list_frames(chosen, RED, "round") == [0, 1, 2, 15, 16, 17]
    assert list_frames(chosen, GREEN, "sharp") == [*range(18)]


def test_somebody_else_gets_only_their_own_choices(drawn, chosen):
    drawn(character=[f"{SHARP_GREEN},beard=full", "50%,75%@1:is=other", "50%,75%@0.5:design=round"])
    assert {chosen[index, GREEN] for index in range(*CUTS)} == {CharacterChoices(design="round")}
    assert list_frames(chosen, GREEN, "sharp") == [0, 1, 2, 15, 16, 17]


def test_a_name_in_an_entry_takes_the_time_of_that_entry(drawn, chosen):
    drawn(character=SHARP_GREEN, shots=[{"at": "1.6", "character": "72%,25%:is=50%,75%"}])
    assert list_frames(chosen, RED, "sharp") == [15, 16, 17]


def test_an_update_renders_the_shots_that_a_name_reaches(drawn, chosen, tmp_path):
    def update(*names):
        seen, _ = drawn(character=[SHARP_GREEN, *names], update=True, codec="ffv1")
        return sorted(seen)

    middle, last = "50%,25%@1:is=50%,75%@1.6", "50%,75%@1.7:is=other"
    assert update() == [*range(18)]
    assert update(middle) == [*range(*CUTS)]
    assert update(middle) == []
    assert update(middle, last) == [*range(3, 18)]  # the red disc follows the person whom it names
    assert list_frames(chosen, RED, "sharp") == []
    assert update(last) == [*range(*CUTS)]
    assert update(last, "50%,75%@0.1:is=other") == [*range(18)]  # the point of the choices is another's


def test_a_name_is_not_tracked_for_another_shot(drawn, monkeypatch):
    monkeypatch.setattr(face_paths.FaceSearch, "walk", lambda *_: pytest.fail("it was tracked"))
    drawn(character="50%,25%@1:is=other", start=Fraction(16, 10))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("5%,90%@1:is=other", "no face at that point"),
        ("50%,25%@1:is=5%,90%@1", "no face at that point"),
        ("50%,25%@1:is=50%,75%@1", "none of the characters"),
        ("50%,25%@1:is=2", "a value of its own"),
        ("50%,25%@1:is=other,hair=teal", "a value of its own"),
        ("50%,25%@1:hair=teal,is=other", "a value of its own"),
        ("is=other", "a value of its own"),
        ("a.mp4:50%,25%@1:is=other", "can't name a file"),
    ],
)
def test_a_wrong_name_is_refused_before_any_output(drawn, tmp_path, text, message):
    with pytest.raises(ConfigError, match=f"^(--)?character.*{message}"):
        drawn(character=text)
    assert not (tmp_path / "out.mkv").exists()


def test_a_kept_face_gets_no_choices(drawn, chosen):
    drawn("72%,25%", character="design=soft", start=Fraction(16, 10))
    assert (chosen[16, RED].design, chosen[16, GREEN].design) == (None, "soft")


def test_a_character_is_parsed_whatever_its_case_and_spaces():
    choices = CharacterChoices(skin=(1, 0, 0.2), hair=(0, 0, 0), design="soft")
    assert parse_character("4%,3%@1:05: Skin=#fF0033, hair=000000,design=Soft") == ("4%,3%@1:05", choices)
    assert str(choices) == "skin=#FF0033,hair=#000000,design=soft"


@pytest.mark.parametrize("word", ["blonde", "Blond", "brunette", "ginger", "strawberry-blonde", "auburn"])
def test_the_usual_words_for_hair_are_warm_colours(word):
    red, green, blue = CharacterChoices.parse(f"hair={word}").hair
    assert red > green > blue


@pytest.mark.parametrize("text", ["lips=none", "lips=#C02040"])
def test_lips_survive_being_printed(text):
    assert str(CharacterChoices.parse(text)) == text


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("skin=brownish", "skin must be a colour as #RRGGBB"),
        ("lips=matte", "lips must be a colour as .*, or none"),
        ("nose=#000000", "unknown key 'nose'; known keys: skin, hair, eyes, design"),
        ("design=big", "design must be one of soft"),
        ("design=soft,design=sharp", "twice"),
        ("40%,30%@1:05", "expected choices"),
        ("skin:#000000", "expected choices"),
        ("", "expected choices"),
        ("40,30:design=soft", "expected a point"),
        ("5%,90%:design=soft", "no face at that point"),
        ("hair=#000000", "use style anime"),
    ],
)
def test_a_wrong_character_is_refused_before_any_output(drawn, tmp_path, text, message):
    with pytest.raises(ConfigError, match=f"^(--)?character.*{message}"):
        drawn(character=text)
    assert not (tmp_path / "out.mkv").exists()


def test_only_a_character_with_a_point_needs_a_file(drawn):
    FrameStylizer(StylizeSettings("none", faces="anime", character="design=soft"), 64, 64).close()
    with pytest.raises(ConfigError, match="needs a file"):
        FrameStylizer(StylizeSettings("none", faces="anime", character="5%,5%:design=soft"), 64, 64)
