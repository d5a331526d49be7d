"""A run with painted keyframes has one progress bar, and reports its whole time."""

import json
import time

import pytest
from paintings import repainted, save, scene, sequence

from scenivid import StylizeSettings, keyframe_settings, stylize
from scenivid.cli import main
from scenivid.keyframes.progress import CELS, KeyframeMeter

pytestmark = pytest.mark.usefixtures("own_home")


def simulate(slowness):
    """Return the states of a run whose planning reports its first third at once."""
    states, now = [], 0.0
    meter = KeyframeMeter(states.append, renders=True, clock=lambda: now)
    meter.expect(30, 0, has_faces=False)
    for title, costs in (CELS, [0] * 30 + [1] * 60), ("in.mp4", [0.5] * 30):
        with meter(title) as update:
            for done, cost in enumerate(costs, 1):
                now += slowness * cost
                update(done, len(costs))
    meter.end()
    return states


@pytest.mark.parametrize("slowness", [0.1, 10])
def test_one_bar_only_advances_and_its_estimate_adapts_to_the_machine(slowness):
    for _ in range(4):
        *running, last = simulate(slowness)
        fractions = [state.fraction for state in running]
        assert fractions == sorted(fractions) and fractions[-1] < last.fraction == 1
        assert last.finished and not any(state.finished for state in running)
    assert last.seconds == pytest.approx(75 * slowness)
    for state in running:
        assert state.seconds + state.eta_seconds == pytest.approx(last.seconds, rel=0.25)


def test_every_state_has_a_total_and_the_last_has_the_rate_of_the_render():
    states = simulate(1)
    assert all(state.total for state in states)
    assert (states[-1].done, states[-1].total, states[-1].rate) == (30, 30, 2)


@pytest.fixture
def inputs(tmp_path):
    return sequence([scene(1)] * 3, tmp_path / "frames"), save(repainted(scene(1)), tmp_path / "key.png")


@pytest.mark.slow
def test_the_command_reports_the_tracking_too(inputs, tmp_path, capsys):
    files = [str(inputs[0]), str(tmp_path / "out.mp4"), "--painted", str(inputs[1])]
    with pytest.raises(SystemExit):
        main(["stylize", *files, "--json", "--progress", "json"])
    result = capsys.readouterr()
    report, events = json.loads(result.out), list(map(json.loads, result.err.splitlines()))
    (end,) = (event for event in events if event.get("finished"))
    assert 0 < report["keyframe_seconds"] < report["seconds"] == pytest.approx(end["seconds"], abs=1)
    assert end["done"] == 3 and "for the keyframes" in events[-1]["text"]
    assert end["rate"] > 0 and all(event["total"] for event in events if event["event"] == "progress")


@pytest.mark.slow
def test_the_report_includes_the_time_of_prepared_settings(inputs, tmp_path):
    started = time.perf_counter()
    settings = keyframe_settings(*inputs, StylizeSettings(), propagation="flow")
    tracking_s = time.perf_counter() - started
    cached = keyframe_settings(*inputs, StylizeSettings(), propagation="flow")
    assert cached == settings and hash(cached) == hash(settings)

    report = stylize(inputs[0], tmp_path / "out.mp4", settings, overwrite=True)
    assert report.seconds > report.keyframe_seconds == pytest.approx(tracking_s, rel=0.5)
    assert (
        stylize(inputs[0], tmp_path / "plain.mp4", settings, style="none", carried=None).keyframe_seconds == 0
    )
