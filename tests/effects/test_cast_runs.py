"""A dialogue of two portraits, with the real models: each person is one character in all their shots."""

import json
import re
from dataclasses import replace
from fractions import Fraction

import av
import cv2
import numpy as np
import pytest
from test_composited_runs import _assert_resume_and_workers_agree, write
from test_people_runs import PORTRAITS

from scenivid.anime.character_choices import CharacterChoices
from scenivid.anime.paints.palette import Complexion
from scenivid.cli import main
from scenivid.effects.people.layer import Faces
from scenivid.engine import StylizeSettings, session, stylize
from scenivid.engine.people import head_paths
from scenivid.engine.people.face_paths import FaceSearch
from scenivid.engine.people.face_point import parse_character
from scenivid.perception.people import PeopleModels
from scenivid.perception.people_parser import HAIR, MOUTH, people_parser
from scenivid.perception.people_tracker import PeopleTracker
from scenivid.stages.persons.stage import FollowPersons
from scenivid.stages.shots import SegmentLengths
from scenivid.ui.choices import Choices
from scenivid.ui.sources import SourceFile, cached_probe
from scenivid.ui.stills import StillRenderer
from scenivid.weights import wheel
from scenivid.weights.extras import FACE_EMBEDDING
from scenivid.weights.wheel import FACES

NO_MODELS = "needs the face models"
pytestmark = [pytest.mark.torch, pytest.mark.slow, pytest.mark.skipif(not FACES.is_cached, reason=NO_MODELS)]
RATE = 10
SHOT_FRAMES = 5
SETTINGS = StylizeSettings("anime", sky="keep", glow=0.0, inference_size=180, codec="ffv1")


@pytest.fixture
def dialogue(tmp_path, monkeypatch):
    """The first person, the second, and both again, closer and slightly darker."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    wide = np.hsplit(PORTRAITS, 2)
    close = [np.uint8(0.95 * cv2.resize(one[20:-20, 30:-10], (320, 320))) for one in wide]
    return write(tmp_path / "in.mkv", [one for one in (*wide, *close) for _ in range(SHOT_FRAMES)], RATE)


@pytest.fixture
def drawn(monkeypatch):
    """By the number of a frame, its character, and the paints of its skin and hair in 8-bit levels."""
    characters, paints = {}, {}
    update, paint = Faces._update, FollowPersons._paint

    def record_character(layer, scene, cast):
        faces = update(layer, scene, cast)
        ((_, characters[round(RATE * scene.time_s)]),) = faces.values()
        return faces

    def record_paints(stage, *arguments):
        result = paint(stage, *arguments)
        (person,) = result[0].paints.persons.values()
        paints[round(RATE * result[0].cast.people.time_s)] = 255 * person.swatches.paints
        return result

    monkeypatch.setattr(Faces, "_update", record_character)
    monkeypatch.setattr(FollowPersons, "_paint", record_paints)
    return characters, paints


def test_each_person_keeps_a_character_across_cuts_and_in_an_excerpt(dialogue, drawn, tmp_path):
    characters, paints = drawn
    whole = stylize(dialogue, tmp_path / "whole.mkv", SETTINGS)
    assert len(whole.characters) == 2
    for first in 0, SHOT_FRAMES:
        again = first + 2 * SHOT_FRAMES
        assert characters[first].designs == characters[again].designs
        assert np.array_equal(characters[first].traits.iris, characters[again].traits.iris)
        assert abs(paints[first] - paints[again]).max() < 8
    assert not np.array_equal(characters[0].traits.iris, characters[SHOT_FRAMES].traits.iris)
    designs, colours = characters.pop(17).designs, paints.pop(17)
    excerpt = stylize(dialogue, tmp_path / "excerpt.mkv", replace(SETTINGS, start=Fraction(17, RATE)))
    assert excerpt.characters == whole.characters
    assert characters[17].designs == designs and abs(paints[17] - colours).max() < 4


def dye(portrait):
    """The first portrait with blue hair."""
    hair = cv2.resize(people_parser()(np.float32(portrait / 255))[HAIR], (320, 320))[..., None]
    return np.uint8(portrait + hair * (portrait[..., ::-1].astype(int) - portrait))


def put_on_lipstick(portrait):
    lips = cv2.resize(people_parser()(np.float32(portrait / 255))[MOUTH], (320, 320))[..., None]
    return np.uint8(portrait + lips * (np.array([150, 15, 40]) - portrait))


@pytest.fixture
def makeover(tmp_path, monkeypatch):
    """Red hair, blue hair, and the red hair in a warmer light. The cuts change nothing else."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    red = np.ascontiguousarray(PORTRAITS[:, :320])
    shots = red, dye(red), np.uint8(red * (0.95, 0.9, 0.84))
    return write(tmp_path / "in.mkv", [one for one in shots for _ in range(6)], RATE)


def test_dyed_hair_is_another_look_of_one_person_and_other_light_is_not(makeover, drawn, tmp_path):
    characters, paints = drawn
    report = stylize(makeover, tmp_path / "whole.mkv", SETTINGS)
    assert len(report.characters) == 1 and sum("changes their hair," in note for note in report.notes) == 1
    redness = [paints[frame][1, 0] - paints[frame][1, 2] for frame in range(18)]
    assert min(redness[:6] + redness[12:]) > 50 and max(redness[6:12]) < -50
    assert abs(paints[5][0] - paints[6][0]).max() < 6 and characters[5].designs == characters[6].designs
    whole = paints.pop(6)
    stylize(makeover, tmp_path / "excerpt.mkv", replace(SETTINGS, start=Fraction(6, RATE)))
    assert abs(paints[6] - whole).max() < 4


def test_chosen_hair_holds_in_every_look(makeover, drawn, tmp_path):
    report = stylize(makeover, tmp_path / "out.mkv", replace(SETTINGS, character=["50%,50%@0:hair=#00C000"]))
    assert all(one[1, 1] > 100 > one[1, [0, 2]].max() for one in drawn[1].values())
    assert not any("changes their" in note for note in report.notes)


def test_workers_and_resumed_runs_draw_the_same_looks(makeover, tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(2, 2))
    _assert_resume_and_workers_agree(makeover, tmp_path, SETTINGS)


def test_lipstick_is_drawn_once_it_is_put_on(drawn, tmp_path):
    bare = np.ascontiguousarray(PORTRAITS[:, :320])
    source = write(tmp_path / "in.mkv", [bare] * 6 + [put_on_lipstick(bare)] * 6, RATE)
    assert len(stylize(source, tmp_path / "out.mkv", SETTINGS).characters) == 1
    assert [round(drawn[0][frame].traits.lipstick) for frame in (0, 5, 8, 11)] == [0, 0, 1, 1]


def test_a_red_sticker_changes_the_skin_by_less_than_one_tone(drawn, tmp_path):
    bare = np.ascontiguousarray(PORTRAITS[:, 320:])
    skins = []
    for name, image in (
        ("bare", bare),
        ("covered", cv2.circle(bare.copy(), (152, 178), 17, (230, 30, 60), -1)),
    ):
        stylize(write(tmp_path / f"{name}.mkv", [image] * 3, RATE), tmp_path / f"{name}-out.mkv", SETTINGS)
        skins.append(drawn[1][0][0])
    assert abs(skins[1] - skins[0]).max() < 255 * abs(Complexion(6).skin - Complexion(7).skin).max()


def test_listed_characters_can_be_passed_back_and_select_their_persons(dialogue, drawn, tmp_path, capsys):
    with pytest.raises(SystemExit, match="0"):
        main(["stylize", str(dialogue), str(tmp_path / "out.mkv"), "--duration=0.1", "--json", "--verbose"])
    printed = capsys.readouterr()
    listed = json.loads(printed.out)["characters"]
    assert all(f'--character "{one}"' in printed.err for one in listed)
    report = stylize(dialogue, tmp_path / "again.mkv", replace(SETTINGS, character=listed))
    assert list(report.characters) == listed
    chosen = [drawn[0][shot * SHOT_FRAMES].choices for shot in range(4)]
    assert chosen[:2] == chosen[2:] and set(chosen) == {parse_character(one)[1] for one in listed}


def test_one_note_says_how_to_get_the_face_embedding(dialogue, tmp_path, monkeypatch):
    find_extras, missing = wheel.find_extras, [file.name for file in FACE_EMBEDDING]

    def find_others(*arguments):
        return {name: path for name, path in find_extras(*arguments).items() if name not in missing}

    monkeypatch.setattr(wheel, "find_extras", find_others)
    settings = replace(SETTINGS, duration=Fraction(1, RATE), overwrite=True)
    for value, count in ("on", 1), ("off", 0):
        report = stylize(dialogue, tmp_path / "out.mkv", replace(settings, face_recognition=value))
        assert sum("weights fetch face-embedding" in note for note in report.notes) == count
        assert len(report.characters) == 2


@pytest.mark.skipif(FACE_EMBEDDING[0].name not in wheel.find_extras(FACES), reason=NO_MODELS)
def test_embeddings_leave_no_trace_and_can_be_turned_off(dialogue, tmp_path, monkeypatch, capsys):
    embed, embedded = PeopleModels.embed, []
    monkeypatch.setattr(PeopleModels, "embed", lambda *arguments: embedded.append(1) or embed(*arguments))
    words = ["stylize", str(dialogue), str(tmp_path / "out.mkv"), "--json", "--verbose", "--overwrite"]
    with pytest.raises(SystemExit, match="0"):
        main([*words, "--duration=0.1", "--face-recognition=off"])
    assert not embedded
    with pytest.raises(SystemExit, match="0"):
        main(words)
    surveyed_and_shots = 7 + 4
    assert 0 < len(embedded) <= 2 * surveyed_and_shots  # each with its mirror image
    assert sorted(path.name for path in tmp_path.rglob("*")) == ["in.mkv", "out.mkv"]
    printed = capsys.readouterr()
    assert not re.search(r"(-?\d\.\d+\D{1,8}){20}", printed.out + printed.err)


def test_workers_and_resumed_runs_draw_the_same_cast(dialogue, tmp_path, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(2, 2))
    _assert_resume_and_workers_agree(dialogue, tmp_path, replace(SETTINGS, character=["50%,50%:hair=teal"]))


def test_a_preview_has_the_cast_and_the_edit_of_another_shot(dialogue, drawn, tmp_path):
    characters, paints = drawn
    point = "50%,50%@0"
    choices = Choices(style="anime", sky="keep", character=(f"{point}:hair=#00FF00",), keep_face=(point,))
    stylize(dialogue, tmp_path / "out.mkv", replace(choices.settings("cpu"), start=Fraction(10, RATE)))
    designs, colours = characters.pop(11).designs, paints.pop(11)
    source, stills = SourceFile.from_info("", dialogue, cached_probe(dialogue)), StillRenderer("cpu")
    try:
        assert stills.still("", source, 1.1, choices, wait_s=600).lead_in == 1
        (same,), (other,) = (stills.faces(source, at, choices) for at in (1.1, 1.6))
    finally:
        stills.close()
    assert characters[11].choices == CharacterChoices(hair=(0, 1, 0)) and characters[11].designs == designs
    assert abs(paints[11] - colours).max() < 4
    assert (same["chosen_by"], same["kept_by"], other["chosen_by"]) == ([point], [], [])


def test_a_named_face_has_that_characters_paints_in_a_run_and_in_the_web_ui(dialogue, drawn, tmp_path):
    characters, paints = drawn
    point, name = "50%,50%@0", "50%,50%@1.6:is=50%,50%@0"
    choices = Choices(style="anime", sky="keep", character=(f"{point}:hair=#00C000", name))
    stylize(dialogue, tmp_path / "out.mkv", replace(SETTINGS, character=choices.character))
    assert [frame for frame in range(20) if paints[frame][1, 1] > 150] == [*range(5), *range(10, 20)]
    assert np.array_equal(characters[17].traits.iris, characters[0].traits.iris)
    colours = paints.pop(17)
    source, stills = SourceFile.from_info("", dialogue, cached_probe(dialogue)), StillRenderer("cpu")
    try:
        assert stills.still("", source, 1.7, choices, wait_s=600).lead_in == 1
        (first,), (second,), (named,) = (stills.faces(source, at, choices) for at in (0.1, 0.6, 1.7))
        people = stills.cast(source, Choices(style="anime"), {})
    finally:
        stills.close()
    assert abs(paints[17] - colours).max() < 4
    assert (named["character"], named["chosen_by"], named["named_by"]) == (
        first["character"],
        [point],
        [name],
    )
    assert {first["character"], second["character"]} == {person["point"] for person in people}


def test_a_named_head_gets_its_hair_although_no_face_is_found(dialogue, drawn, tmp_path, monkeypatch):
    search = PeopleTracker.track

    def miss_second_shot(tracker, before, source, time_s, motion, matte, handover, overlays, found, *rest):
        found = [] if time_s > 0.45 and found is None else found
        return search(tracker, before, source, time_s, motion, matte, handover, overlays, found, *rest)

    monkeypatch.setattr(PeopleTracker, "track", miss_second_shot)
    monkeypatch.setattr(
        FaceSearch, "find_face", lambda search, point: None if point.time_s else min(search.places)
    )
    monkeypatch.setattr(head_paths, "_find_track", lambda frame, head: None)
    monkeypatch.setattr(Faces, "__call__", lambda layer, scene: None)
    character = ["50%,50%@0:hair=#00C000", "50%,45%@1.2:is=50%,50%@0"]
    excerpt = replace(SETTINGS, character=character, start=Fraction(1), duration=Fraction(1, 2))
    stylize(dialogue, tmp_path / "out.mkv", excerpt)
    with av.open(str(tmp_path / "out.mkv")) as file:
        frames = np.array([frame.to_ndarray(format="rgb24") for frame in file.decode(video=0)], int)
    is_green = frames[..., 1] - frames[..., [0, 2]].max(-1) > 50
    assert is_green.mean((1, 2)).min() > 0.05


def test_a_shot_whose_faces_are_kept_has_the_paints_of_its_characters(dialogue, drawn, tmp_path):
    characters, paints = drawn
    shots = [{"at": at, "faces": "keep"} for at in (1.2, 1.7)]
    settings = replace(SETTINGS, character=["50%,50%@0:hair=#00C000"], shots=shots)
    stylize(dialogue, tmp_path / "out.mkv", settings)
    assert max(characters) < 2 * SHOT_FRAMES
    for first in 0, SHOT_FRAMES:
        assert abs(paints[first] - paints[first + 2 * SHOT_FRAMES]).max() < 8
