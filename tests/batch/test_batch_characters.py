"""The characters in the results of a batch."""

import json
from dataclasses import replace

import pytest
from fake_jobs import fake_engine, video

from scenivid import dispatch
from scenivid.batch.job_spec import BatchInputs
from scenivid.cli import main
from scenivid.engine.people.face_point import parse_character, split_file

CAST = {"a.mp4": ["40%,30%@1.5:skin=#E7B899,design=soft", "60%,30%@0:beard=none"], "b.mp4": []}


@pytest.fixture
def folders(tmp_path, monkeypatch):
    """The input and the output, with an engine that reports `CAST`."""
    fake_engine(monkeypatch)
    stylize = dispatch.stylize_cached

    def report_cast(cache, source, *arguments):
        return replace(stylize(cache, source, *arguments), characters=tuple(CAST[source.name]))

    monkeypatch.setattr(dispatch, "stylize_cached", report_cast)
    for name in CAST:
        video(tmp_path / "in" / name)
    return tmp_path / "in", tmp_path / "out"


def test_json_lists_the_characters_of_done_and_of_skipped_jobs(folders, capsys):
    for status in "done", "skipped":
        with pytest.raises(SystemExit, match="0"):
            main(["batch", *map(str, folders), "--style", "none", "--json"])
        jobs = json.loads(capsys.readouterr().out)["jobs"]
        assert [(job["status"], job["characters"]) for job in jobs] == [
            (status, one) for one in CAST.values()
        ]


@pytest.mark.parametrize("name", ["a.mp4", r"C:\takes\a.mp4", "12:30, b=1.mp4", "50%,50%", "x:5%,5%.mp4"])
@pytest.mark.parametrize("place", ["40%,30%", "40.5%, 30%@1:05", "4%,3%@0:00:04:09"])
def test_a_point_may_name_a_file_with_any_characters(name, place):
    point, choices = parse_character(f"{name}:{place}:hair=red,beard=none")
    assert split_file(point) == (name, place) and choices == parse_character("hair=red,beard=none")[1]
    assert split_file(place) == (None, place)


def test_a_file_is_named_within_the_input_folder_or_from_the_working_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    sources = tmp_path / "in/a.mp4", tmp_path / "in/day 2/a.mp4"
    inputs = BatchInputs(tmp_path / "in", sources, tmp_path / "records")
    for name in "day 2/a.mp4", r"day 2\a.mp4", r".\in\day 2\a.mp4", str(sources[1]):
        assert inputs.find(name) == sources[1]
    assert inputs.find("a.mp4") == sources[0]


@pytest.mark.parametrize(
    ("options", "message"),
    [(["--one-cast"], "c.mp4 is not among the inputs"), ([], "only in `scenivid batch --one-cast`")],
)
def test_a_point_in_another_file_is_refused_before_anything_is_written(folders, capsys, options, message):
    with pytest.raises(SystemExit, match=r"[12]"):
        main(["batch", *map(str, folders), "--character", "c.mp4:40%,30%:design=soft", *options])
    (line,) = capsys.readouterr().err.splitlines()
    assert message in line and not folders[1].exists()
