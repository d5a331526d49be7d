"""Following a thing, with a stand-in for the model."""

import shutil
from dataclasses import replace

import numpy as np
import pytest
from things import BLUE, RADIUS, RATE, RED, ColourSam, disc_mask, make_video, point_at

from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack
from scenivid.errors import Cancelled, ConfigError, InputError
from scenivid.objects import sam
from scenivid.objects.selection import ObjectEdit

SHOTS = [
    (15, lambda index: [(100 - index, 30, RED)]),
    (12, lambda index: [(60, 50, BLUE)]),
    (90, lambda index: [(20 + index, 60, RED)]),
]
CLICK = point_at(70, 60, 77)


def open_track(video, value=CLICK, device="cpu"):
    return ObjectTrack(
        ObjectPicker(SourceAnalysis.open(video), device), ObjectEdit.parse(f"{value}:keep").selection
    )


def lies_on(matte, x, y):
    return matte[disc_mask(x, y, RADIUS - 2)].min() > 200 and not matte[~disc_mask(x, y, RADIUS + 2)].any()


@pytest.fixture
def video(tmp_path):
    return make_video(tmp_path / "in.mkv", SHOTS)


def test_a_thing_is_followed_both_ways_and_across_cuts_from_a_few_samples(video, model):
    track = open_track(video)
    spans = [(span.frames, span.start_s, span.end_s) for span in track.follow()]
    assert spans == [(range(15), 0, 15 / RATE), (range(27, 117), 27 / RATE, 117 / RATE)]
    assert all(lies_on(track.matte(index), 100 - index, 30) for index in range(15))
    assert all(track.matte(frame) is None for frame in range(15, 27))
    assert all(lies_on(track.matte(27 + index), 20 + index, 60) for index in range(90))
    assert model.encoded <= 20 and model.most_memories <= 2


def test_cuda_samples_every_frame(video, model):
    open_track(video, device="cuda:0").follow(range(77, 110))
    assert model.encoded == 40  # the two stretches of these frames, and the samples before them


def test_fast_motion_gets_more_samples(tmp_path, model):
    def place(index):
        return 64 + 45 * np.sin(index * 0.55), 48 + 25 * np.cos(index * 0.9)

    video = make_video(tmp_path / "in.mkv", [(37, lambda index: [(*place(index), RED)])])
    open_track(video, point_at(*place(0), 0)).follow()
    assert model.encoded > 10  # calm motion needs 5


@pytest.mark.parametrize("last", [13, 21])
def test_nothing_is_left_where_a_thing_has_vanished_and_it_is_found_again(tmp_path, model, last):
    shown = [*range(last + 1), *range(50, 70)]
    video = make_video(tmp_path / "in.mkv", [(70, lambda index: [(30 + index, 40, RED)] * (index in shown))])
    spans = open_track(video, point_at(30, 40, 0)).follow()
    assert [frame for span in spans for frame in span.frames] == shown


def test_a_twin_is_not_taken_for_a_thing_that_has_left(tmp_path, model):
    video = make_video(tmp_path / "in.mkv", [(100, lambda index: [(40 - 2 * index, 25, RED), (95, 70, RED)])])
    track = open_track(video, point_at(40, 25, 0))
    (span,) = track.follow()
    assert 22 <= span.frames.stop <= 28
    assert not any(track.matte(frame)[disc_mask(95, 70)].any() for frame in span.frames)


def test_a_mask_that_jumps_to_a_larger_neighbour_is_dropped_although_they_overlap(
    tmp_path, model, monkeypatch
):
    video = make_video(tmp_path / "in.mkv", [(10, lambda index: [(40, 40, RED)])])
    logits = np.where(disc_mask(62, 40, 21), 10, -10).astype(np.float32)
    monkeypatch.setattr(model, "find", lambda *_: sam.Guess(logits, 5.0))
    track = open_track(video, point_at(40, 40, 0))
    mattes = (track.matte(frame) for frame in range(10))
    assert not any(matte[40, 70] for matte in mattes if matte is not None)


def test_a_thing_of_other_colours_is_not_taken_for_it_in_another_shot(video, model, monkeypatch):
    find = model.find
    monkeypatch.setattr(
        model, "find", lambda features, selected, _: find(features, selected | {"colour": BLUE}, [])
    )
    assert open_track(video).follow(range(15, 27)) == []


def test_only_the_scout_looks_at_shots_without_the_thing_and_only_at_a_few_frames(
    tmp_path, model, monkeypatch
):
    shots = [(5, lambda index: [(40, 40, RED)]), (60, lambda index: [(60, 50, BLUE)]), SHOTS[0]]
    track = open_track(make_video(tmp_path / "in.mkv", shots), point_at(40, 40, 0))
    model.scout, read, frames = ColourSam(), track.picker.read, set()
    monkeypatch.setattr(
        track.picker.footage, "_read", lambda indices: frames.update(indices) or read(indices)
    )
    assert track.follow(range(5, 65)) == []
    assert frames == {0, 5, 18, 36, 54, 64} and (model.encoded, model.scout.encoded) == (1, 6)
    assert [span.frames for span in track.follow(range(5, 80))] == [range(65, 80)]


def test_a_thing_that_is_found_late_is_followed_back_to_the_first_frame_of_its_shot(
    video, model, monkeypatch
):
    find = model.find

    def doubt_at_first(features, selected, recent):
        guess = find(features, selected, recent)
        return replace(guess, score=1.0) if guess.logits[30, 108] > 0 else guess

    monkeypatch.setattr(model, "find", doubt_at_first)
    assert [span.frames for span in open_track(video).follow(range(15))] == [range(15)]


def test_an_excerpt_needs_only_its_shot_and_gets_the_mattes_of_a_whole_run(video, model, cache):
    excerpt = open_track(video)
    excerpt.follow(range(3, 9))
    assert model.encoded <= 4
    mattes = [excerpt.matte(frame) for frame in (5, 116)]
    shutil.rmtree(cache)
    whole = open_track(video)
    whole.follow()
    assert np.array_equal(mattes, [whole.matte(5), whole.matte(116)])


def test_a_copy_of_the_source_needs_no_model(video, model, monkeypatch):
    spans = open_track(video).follow()
    monkeypatch.setattr(sam, "load_sam", None)
    assert open_track(shutil.copy(video, video.with_name("copy.mkv"))).follow(progress=pytest.fail) == spans


def test_interrupted_tracking_continues_with_the_same_result(video, model, cache):
    reports = []
    whole = open_track(video)
    whole.follow(progress=lambda done, total: reports.append((done, total)))
    assert reports == sorted(reports) and reports[-1][0] == reports[-1][1]
    expected, samples = [whole.matte(frame) for frame in range(27, 117)], model.encoded
    shutil.rmtree(cache)

    def stop(done, total):
        if done > 0.8 * total:
            raise Cancelled

    with pytest.raises(Cancelled):
        open_track(video).follow(progress=stop)
    model.encoded = 0
    resumed = open_track(video)
    assert np.array_equal(expected, [resumed.matte(frame) for frame in range(27, 117)])
    assert 0 < model.encoded < samples / 2


def test_nothing_is_tracked_twice_although_the_cache_cannot_be_written(video, model, cache):
    cache.write_text("a file")
    assert [span.frames for span in open_track(video).follow()] == [range(15), range(27, 117)]
    again = open_track(video)
    assert all(lies_on(again.matte(27 + index), 20 + index, 60) for index in range(90))
    assert model.encoded <= 20


@pytest.mark.parametrize("knows_cuts", [True, False])
def test_nothing_of_a_file_that_replaces_the_source_is_cached_for_the_source(tmp_path, model, knows_cuts):
    shots = [SHOTS[0], (60 + knows_cuts, SHOTS[2][1])]  # each case has its own entry in the cache of cuts
    video, click = make_video(tmp_path / "in.mkv", shots), point_at(100, 30, 0)
    original = shutil.copy(video, tmp_path / "original.mkv")
    track = open_track(video, click)
    track.follow(range(5))
    if knows_cuts:
        track.source.cuts.between(0, 74)
    make_video(video, [(40, SHOTS[0][1]), (36, SHOTS[1][1])])
    with pytest.raises(InputError, match="was changed"):
        track.follow()
    track = open_track(original, click)
    assert track.source.cuts.between(0, 74) == [15]
    assert all(lies_on(track.matte(15 + index), 20 + index, 60) for index in range(60))


def test_further_clicks_in_a_frame_reuse_its_features(video, model):
    picker = ObjectPicker(SourceAnalysis.open(video))
    values = (
        f"{CLICK}:keep",
        f"{CLICK}:part,keep",
        "40%,45%,70%,80%@3.85:keep",
        CLICK.replace("@", "-55%,71%@") + ":keep",
    )
    whole, part, boxed, subtracted = (picker.matte(ObjectEdit.parse(one).selection) for one in values)
    assert lies_on(whole, 70, 60) and np.array_equal(whole, boxed)
    assert 0 < part.sum() < 0.7 * whole.sum() and np.array_equal(part, subtracted)
    assert model.encoded == 1


def test_a_doubtful_speck_is_no_part_of_a_selection(video, model, monkeypatch):
    logits = np.select([disc_mask(70, 60), disc_mask(20, 20, 5), disc_mask(110, 20, 5)], [9, 0.8, 1.6], -9)
    monkeypatch.setattr(model, "refine", lambda *_: sam.Guess(logits.astype(np.float32), 1.0))
    matte = open_track(video).selected
    assert matte[20, 20] == 0 and min(matte[60, 70], matte[20, 110]) > 200


@pytest.mark.parametrize(
    ("value", "reason"), [("5%,5%@5.85", "beyond the end"), ("5%,5%@1", "nothing is selected")]
)
def test_a_selection_without_a_thing_is_refused(video, model, value, reason):
    with pytest.raises(ConfigError, match=f"--object {value}: .*{reason}"):
        open_track(video, value).follow()
