"""What following costs, and that saving it changes no matte. The model is a stand-in."""

import json
import shutil
from collections import Counter

import numpy as np
import pytest
from things import BLUE, RADIUS, RED, ColourSam, disc_mask, draw_frames, make_video, point_at, write_video

from scenivid.engine.analysis.cuts import SourceCuts
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack, follow_together
from scenivid.motion.dis import Dis
from scenivid.objects.sam import Guess
from scenivid.objects.selection import ObjectEdit
from scenivid.progress import Meter
from scenivid.ui.work.following import follow_object
from scenivid.ui.work.round_trip import RESULT

COLOURS = RED, BLUE, (30, 200, 30), (230, 220, 30)


def sway(number, index):
    """The places of four discs that never touch."""
    return 35 + 58 * (number % 2) + 15 * np.sin(index / 25), 25 + 46 * (number // 2)


def make_shot(path, length, count=1):
    return make_video(
        path, [(length, lambda index: [(*sway(one, index), COLOURS[one]) for one in range(count)])]
    )


def open_tracks(video, *clicks):
    picker = ObjectPicker(SourceAnalysis.open(video))
    return [ObjectTrack(picker, ObjectEdit.parse(f"{click}:keep").selection) for click in clicks]


def count_calls(monkeypatch, owner, name):
    calls, function = [], getattr(owner, name)
    monkeypatch.setattr(owner, name, lambda *values: calls.append(values) or function(*values))
    return calls


def covers(matte, x, y):
    return matte is not None and bool(matte[disc_mask(x, y, RADIUS - 3)].min() > 127)


@pytest.fixture(scope="module")
def half_minute(tmp_path_factory):
    return make_shot(tmp_path_factory.mktemp("long") / "in.mkv", 600)


def test_four_things_share_each_frame_with_its_features_and_flows(tmp_path, model, cache, monkeypatch):
    video = make_shot(tmp_path / "in.mkv", 90, 4)
    reads, flows = count_calls(monkeypatch, ObjectPicker, "read"), count_calls(monkeypatch, Dis, "between")
    costs = []
    for count in 1, 4:
        tracks = open_tracks(video, *(point_at(*sway(number, 0), 0) for number in range(count)))
        follow_together([(track, range(90)) for track in tracks])
        costs.append((model.encoded, len(flows), Counter(frame for _, frames in reads for frame in frames)))
        model.encoded, reads[:], flows[:] = 0, [], []
        assert all(covers(track.matte(80), *sway(number, 80)) for number, track in enumerate(tracks))
        shutil.rmtree(cache)
    assert costs[0] == costs[1] and costs[0][0] == 11 and costs[0][2] == Counter(range(90))


@pytest.mark.slow
def test_a_matte_is_the_same_alone_in_an_excerpt_and_beside_others_in_a_whole_run(tmp_path, model, cache):
    video = make_shot(tmp_path / "in.mkv", 200, 3)
    clicks = [point_at(*sway(number, frame), frame) for number, frame in enumerate((0, 100, 199))]
    together = open_tracks(video, *clicks)
    follow_together([(track, range(200)) for track in together])
    frames = 3, 72, 150, 190
    expected = [[track.matte(frame) for frame in frames] for track in together]
    for number, click in enumerate(clicks):
        for frame, matte in zip(frames, expected[number], strict=True):
            shutil.rmtree(cache)
            assert covers(matte, *sway(number, frame))
            assert np.array_equal(open_tracks(video, click)[0].matte(frame), matte)


@pytest.mark.slow
def test_the_end_of_a_long_shot_costs_less_than_a_quarter_of_all_of_it(
    half_minute, model, cache, monkeypatch
):
    finds, costs = count_calls(monkeypatch, model, "find"), []
    for frames in range(588, 600), range(600):
        (track,) = open_tracks(half_minute, point_at(*sway(0, 0), 0))
        assert [span.frames for span in track.follow(frames)] == [frames]
        costs.append((model.encoded, len(finds)))
        model.encoded, finds[:] = 0, []
        shutil.rmtree(cache)
    assert all(excerpt <= whole / 4 for excerpt, whole in zip(*costs, strict=True))


@pytest.mark.parametrize("selected", [0, 599])
def test_planning_looks_at_each_frame_only_a_few_times(half_minute, monkeypatch, selected):
    (track,) = open_tracks(half_minute, point_at(*sway(0, selected), selected))
    track.source.cuts.between(0, 599)
    looks = count_calls(monkeypatch, SourceCuts, "_is_cut")
    counts = []
    for length in 300, 600:
        track.count_missing(range(length) if selected == 0 else range(600 - length, 600))
        counts.append(len(looks) - sum(counts))
    assert counts[1] < 2.4 * counts[0]


def test_the_search_for_a_dissolve_reads_no_frames_one_by_one(tmp_path, model, monkeypatch):
    video = make_video(tmp_path / "in.mkv", [(230, lambda _: [(60, 50, RED)])])
    monkeypatch.setattr("scenivid.objects.sampling._STEADY_COLOURS", 2)  # it searches at every step
    reads = count_calls(monkeypatch, ObjectPicker, "read")
    assert covers(open_tracks(video, point_at(60, 50, 0))[0].matte(229), 60, 50)
    assert len(reads) <= 1 + 4  # the selection, and each long step


def test_twins_that_change_places_within_a_long_step_are_not_confused(tmp_path, model):
    def place(index, side):
        angle = np.pi * (min(index / 72, 1) + side)
        return 64 - 40 * np.cos(angle), 48 - 30 * np.sin(angle)

    video = make_video(
        tmp_path / "in.mkv", [(90, lambda index: [(*place(index, side), RED) for side in (0, 1)])]
    )
    matte = open_tracks(video, point_at(*place(0, 0), 0))[0].matte(85)
    assert covers(matte, *place(85, 0)) and not matte[disc_mask(*place(85, 1))].any()


def test_a_lone_thing_that_the_flow_loses_is_still_reached_in_long_steps(tmp_path, model):
    def place(index):
        return 64 + 45 * np.sin(index * 0.55), 48 + 25 * np.cos(index * 0.9)

    video = make_video(tmp_path / "in.mkv", [(230, lambda index: [(*place(index), RED)])])
    (track,) = open_tracks(video, point_at(*place(0), 0))
    model.scout = ColourSam()
    assert covers(track.matte(225), *place(225))
    assert model.encoded <= 4 + 8  # the long steps, and the most that one stretch can need


@pytest.mark.parametrize("change", ["scene", "thing", "light", "and back"])
def test_a_matte_ends_with_a_dissolve_but_not_with_a_change_of_light(tmp_path, model, monkeypatch, change):
    shots = [(1, lambda _: [(60, 50, RED)]), (1, lambda _: [(66, 44, BLUE), (66, 62, BLUE)])]
    before, after = draw_frames(shots)
    if change in ("thing", "light"):
        after = draw_frames(shots[1:])[0] if change == "thing" else before * (0.4, 0.9, 1.1)
    shares = np.interp(
        range(60), (15, 24, 30, 36) if change == "and back" else (15, 35, 60, 61), (0, 1, 1, 0)
    )
    video = write_video(
        tmp_path / "in.mkv", [np.uint8(before + share * (after - 1.0 * before)) for share in shares]
    )
    logits = np.where(disc_mask(60, 50), 10, -10).astype(np.float32)

    def find(features, selected, recent):
        """It clings to its last mask. Without one, it is fooled by the other scene, but not by the thing."""
        return Guess(logits, 5.0 if recent or change != "thing" else -5.0)

    monkeypatch.setattr(model, "find", find)
    (span,) = open_tracks(video, point_at(60, 50, 0))[0].follow()
    assert span.frames.stop == 60 if change in ("light", "and back") else 15 <= span.frames.stop <= 35


def test_the_web_ui_gets_progress_from_the_first_step_towards_a_late_range(half_minute, model, tmp_path):
    values = {"source": half_minute, "object": f"{point_at(*sway(0, 0), 0)}:keep", "device": "cpu"}
    values |= {"choices": {"start": 29.0}, "folder": tmp_path}
    shares = {}
    follow_object(values, Meter(lambda state: shares.setdefault(model.encoded, state.done / state.total)))
    assert shares[2] > 0.02 and list(shares.values()) == sorted(set(shares.values()))
    assert json.loads((tmp_path / RESULT).read_text())["spans"] == [[29, 30]]
