"""The characters in the results of a batch."""

import json
from dataclasses import replace

import pytest
from fake_jobs import fake_engine, video

from scenivid import dispatch
from scenivid.cli import main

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
