"""Runs that take turns are timed only while they run."""

from __future__ import annotations

import os

import pytest
from scripts import load_script

from scenivid.engine.bench.yardsticks import make_clip

script = load_script("eval/speed_in_turns.py")


def test_the_turns_of_others_and_the_ends_of_the_clip_do_not_count():
    turns = [(4.0 * number, 4.0 * number + 1) for number in range(12)]
    marks = [(done, 4 * (done // 5 + 2) + done % 5 / 5) for done in range(41)]
    marks[0], marks[-1] = (0, 0.0), (40, 45.0)
    assert script.rate(marks, turns) == pytest.approx(5)
    with pytest.raises(SystemExit, match="40 frames or more"):
        script.rate(marks[:16], turns)


@pytest.mark.skipif(os.name == "nt", reason="no SIGSTOP there")
def test_each_run_gets_a_rate_and_a_failed_one_none(tmp_path):
    clip = make_clip(tmp_path / "clip.mp4", 64, 96, 40)
    found = script.rates(clip, [(script.HERE, "aozora"), (script.HERE, "cel")], "fp32")
    assert len(found) == 2 and min(found) > 0
    with pytest.raises(SystemExit, match="failed"):
        script.rates(clip, [(script.HERE, "no-such-style")], "fp32")
