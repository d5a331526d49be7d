"""Which measurements the options of eval/cast.py select."""

from unittest.mock import Mock

import cast
import pytest

MEASUREMENTS = {
    "edits": "cast_edits.compare_edits",
    "dialogues": "cast_edits.check_dialogues",
    "excerpts": "cast_edits.check_excerpts",
    "cost": "cast_edits.time_survey",
    "reels": "cast.compare_reels",
    "strangers": "cast.check_strangers",
    "cues": "cast.measure_cues",
    "speed": "cast.compare_costs",
}
FIGURES = {"anime": {"Median": [1.0]}}


@pytest.fixture
def run(monkeypatch, tmp_path):
    """Run the script without measuring, and return the arguments of each function that it called."""

    def run(options):
        mocks = {}
        for name, target in (MEASUREMENTS | {"publish": "cast.publish"}).items():
            mocks[name] = Mock(return_value=FIGURES)
            monkeypatch.setattr(target, mocks[name])
        monkeypatch.setattr("sys.argv", ["cast.py", "data", "--out", str(tmp_path), *options.split()])
        cast.main()
        return {name: mock.call_args.args for name, mock in mocks.items() if mock.called}

    return run


@pytest.mark.parametrize("part", MEASUREMENTS)
def test_each_part_selects_only_its_own_measurement(part, run):
    assert list(run(f"--before old --parts {part}")) == [part]


def test_the_command_of_release_1_8_measures_the_test_set_and_publishes_its_edits(run, capsys):
    calls = run("--before old --sets test --publish")
    assert list(calls) == ["edits", "dialogues", "excerpts", "cost", "publish"]
    clips = calls["edits"][0]
    assert len(clips) == 8 and clips[0].stem == "d3" and calls["excerpts"][0] == clips
    assert calls["publish"][0] == FIGURES and not capsys.readouterr().err
    assert len(run("--before old")["edits"][0]) == 16


@pytest.mark.parametrize("option", ["--sets test", "--publish", "--before old"])
def test_an_option_without_effect_gets_a_warning(option, run, capsys):
    assert list(run(f"--parts dialogues {option}")) == ["dialogues"]
    assert f"{option.split()[0]} has no effect" in capsys.readouterr().err


@pytest.mark.parametrize(
    "options", ["--parts edits", "--parts unknown", "--before old --parts edits reels --publish"]
)
def test_impossible_options_are_refused(options, run):
    with pytest.raises(SystemExit):
        run(options)
