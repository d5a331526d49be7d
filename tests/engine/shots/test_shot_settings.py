"""`scenivid shots`, and settings for single shots."""

from __future__ import annotations

import json
import tomllib
from dataclasses import replace
from fractions import Fraction
from pathlib import Path

import numpy as np
import pytest
from click.testing import CliRunner
from shots_clip import DETECTED, check_resumed_and_split_runs, make_video
from small_runs import read_array

from scenivid import ConfigError, ScenividError, StylizeSettings, frames, list_shots, stylize
from scenivid.cli import cli
from scenivid.engine import session
from scenivid.engine.shots.looks import settings_for_entry
from scenivid.stages.shots import SegmentLengths

CEL = StylizeSettings("cel", device="cpu", inference_size="full")
LOSSLESS = replace(CEL, codec="ffv1")


@pytest.fixture
def video(tmp_path):
    return make_video(tmp_path / "in.mp4")


@pytest.fixture(scope="module")
def plain(tmp_path_factory):
    """The frames of a run without entries."""
    return render(make_video(tmp_path_factory.mktemp("plain") / "in.mp4"), "plain.mkv")


def render(video, name, settings=LOSSLESS, **options):
    stylize(video, output := video.with_name(name), settings, **options)
    return read_array(output)[0]


def changed_frames(first, second):
    return np.flatnonzero((first != second).any(axis=(1, 2, 3))).tolist()


def test_the_printed_file_has_each_shot_and_changes_nothing(video):
    text = CliRunner().invoke(cli, ["shots", str(video)], catch_exceptions=False).stdout
    listed = json.loads(CliRunner().invoke(cli, ["shots", str(video), "--json"]).stdout)["shots"]
    assert tuple((one["first_frame"], one["last_frame"]) for one in listed) == DETECTED
    assert tomllib.loads(text)["shot"] == [{"at": one["at"]} for one in listed]
    assert "# 0.360 to 1.080 s, frames 9 to 26" in text
    (file := video.with_name("shots.toml")).write_text(text)
    for style in "cel", "none":
        plain, with_file = video.with_name(f"{style}.mp4"), video.with_name(f"{style}-shots.mp4")
        stylize(video, plain, CEL, style=style)
        stylize(video, with_file, CEL, style=style, shots=file)
        assert plain.read_bytes() == with_file.read_bytes()


@pytest.mark.parametrize("options", [{"exposure": 0.5}, {"style": "none"}, {"twos": True}, {"style": "ink"}])
def test_an_entry_gives_its_shot_the_frames_of_a_run_with_its_options(video, plain, options):
    whole = render(video, "whole.mkv", **options)
    result = render(video, "result.mkv", shots=[{"at": "20f", **options}])
    expected = np.concatenate([plain[:9], whole[9:27], plain[27:]])
    assert changed_frames(plain, result) and not changed_frames(expected, result)


def test_one_shot_of_an_unstylized_video_can_be_stylized(video, plain):
    unstylized = render(video, "unstylized.mkv", style="none")
    result = render(video, "result.mkv", style="none", shots=[{"at": 0.8, "style": "cel"}])
    assert not changed_frames(np.concatenate([unstylized[:9], plain[9:27], unstylized[27:]]), result)


def test_a_cut_begins_a_shot_at_its_time(video, plain):
    shots = [{"at": list_shots(video, CEL)[1].at}, {"at": "0.806", "cut": True, "saturation": 0}]
    assert changed_frames(plain, render(video, "cut.mkv", shots=shots)) == [*range(20, 27)]


@pytest.mark.parametrize(
    ("at", "expected"),
    [("15f", range(7)), ("37f", range(10, 13)), ("8f", ()), ("40f", ()), ("28f", range(7, 10))],
)
def test_an_entry_applies_to_an_excerpt_that_shows_its_shot(video, at, expected):
    excerpt = replace(LOSSLESS, start="20f", end="33f")
    result = render(video, "result.mkv", excerpt, shots=[{"at": at, "exposure": 1}])
    assert changed_frames(render(video, "plain.mkv", excerpt), result) == list(expected)


@pytest.mark.parametrize("times", [("10f", "12f"), ("34f", "36f")])
def test_two_entries_outside_an_excerpt_are_refused_if_it_shows_their_shot(video, times):
    with pytest.raises(ConfigError, match="same shot as entry 1"):
        render(video, "out.mkv", start="20f", end="33f", shots=[{"at": at, "exposure": 1} for at in times])


def test_a_chain_closes_its_own_readers_after_its_shots(video, monkeypatch):
    events, build = [], session.build

    def build_with_reader(request):
        events.append("opened")
        request.reader.companions.callback(events.append, "closed")
        return build(request)

    monkeypatch.setattr(session, "build", build_with_reader)
    render(video, "out.mkv", shots=[{"at": "20f", "exposure": 1}])
    assert events[-4:] == ["opened", "closed"] * 2


@pytest.mark.parametrize("style", ["cel", "none"])
def test_resumed_and_split_runs_with_entries_are_identical(video, style, monkeypatch):
    monkeypatch.setattr(session, "segment_lengths", lambda rate: SegmentLengths(5, 1))
    shots = [
        {"at": "9f", "exposure": -1},
        {"at": "14f", "cut": True, "style": "aozora"},
        {"at": "42f", "cut": True},
    ]
    check_resumed_and_split_runs(video, replace(CEL, style=style, shots=shots))


def test_a_stopped_run_is_not_resumed_with_other_entries(video):
    def stop(done, expected):
        if done > 20:
            raise KeyboardInterrupt

    output = video.with_name("out.mp4")
    with pytest.raises(KeyboardInterrupt):
        stylize(video, output, CEL, stop, resume=True, shots=[{"at": 0, "exposure": 1}])
    with pytest.raises(ConfigError, match="the entries of shots have changed"):
        stylize(video, output, CEL, resume=True, shots=[{"at": 0, "exposure": -1}])


@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ('at = "1"\nexposur = 1', "unknown key 'exposur'; did you mean exposure"),
        ('at = "1"\nsize = "720p"', "size applies to the whole file"),
        ('at = "1"\nexposure = 9', "exposure must be -4 to 4"),
        ('at = "1"\ncut = "yes"', "cut must be true or false"),
        ('at = "0.3"\nink = 0', r"same shot as entry 1 \(at 0.1\)"),
        ('at = "0.1"', "same shot as entry 1"),
        ('at = "2"', "beyond the end"),
        ("at = 00:00:02.5", "beyond the end"),
        ('at = "1"\nexposure = "1"', "write exposure = 1 without quotes"),
        ('at = "48f"', "no frame at 48f"),
        ('at = "soon"', "at must be seconds"),
        ("exposure = 1", "has no time"),
        ('at = "1.8"\nstyle = "nonesuch"', "nonesuch"),
        ('at = "1.8"\nmask = "missing.png"', "missing.png"),
    ],
)
def test_a_wrong_entry_is_refused_with_its_place_before_any_frame(video, entry, message):
    (file := video.with_name("shots.toml")).write_text(f'[[shot]]\nat = "0.1"\n\n[[shot]]\n{entry}\n')
    progress = []
    with pytest.raises(ScenividError, match=f"shots.toml: entry 2 .*{message}"):
        stylize(video, video.with_name("out.mp4"), CEL, lambda *done: progress.append(done), shots=file)
    assert not progress and sorted(video.parent.iterdir()) == [video, file]


def test_frames_refuses_the_entries_that_it_would_ignore(video):
    with pytest.raises(ConfigError, match="only to whole videos"):
        next(frames(video, shots=[{"at": 0, "exposure": 1}]))


def test_files_are_found_next_to_the_file_of_entries(tmp_path):
    (tmp_path / "mask.png").touch()
    (tmp_path / "shots.toml").write_text('[[shot]]\nat = 1.5\nmask = "mask.png"\nlike = "none"')
    settings = StylizeSettings(shots=tmp_path / "shots.toml", like=Path("palette.png"))
    (entry,) = settings.shots
    shot = settings_for_entry(settings, entry)
    assert (entry.at, shot.mask, shot.like) == (Fraction(3, 2), tmp_path / "mask.png", None)


def test_an_entry_adds_to_the_characters_and_its_points_take_its_time():
    entry = {"at": "98f", "character": "40%,30%:eyes=blue", "keep-face": ["10%,20%", "5%,5%@4"]}
    settings = StylizeSettings("anime", character=["hair=red"], shots=[entry])
    shot = settings_for_entry(settings, settings.shots[0])
    assert shot.character == ("hair=red", "40%,30%@98f:eyes=blue")
    assert shot.keep_face == ("10%,20%@98f", "5%,5%@4")
