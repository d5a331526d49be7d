"""Selecting and following objects in the HTTP API, with a stub in place of the model."""

import io
import sys

import numpy as np
import pytest
from fake_children import wait_until
from PIL import Image
from servers import h264_clip
from test_cast import client as client
from test_cast import upload
from test_shots_api import render

from scenivid.engine.analysis import cuts
from scenivid.engine.objects.track import Span
from scenivid.errors import ConfigError
from scenivid.objects.sam import load_sam
from scenivid.progress import Meter
from scenivid.ui.work.following import follow_object

FOUND = (range(2, 9), range(18, 21))
"""The frames, of 24 in a second, in which the stub finds the thing."""


@pytest.fixture
def followed(monkeypatch):
    """The ranges that the stub has followed. It selects what is right of the last point."""
    ranges = []

    def matte(picker, selection):
        left = selection.points[-1].x if selection.points else selection.box[0]
        if left == 1:
            raise ConfigError("nothing is selected there")
        selected = np.zeros(picker.size, np.uint8)
        selected[:, round(left * selected.shape[1]) :] = 255
        return selected

    def follow(track, frames, progress=None):
        ranges.append(frames)
        if progress:
            progress(1, 2)
        parts = (range(max(one.start, frames.start), min(one.stop, frames.stop)) for one in FOUND)
        return [Span(part, part.start / 24, part.stop / 24) for part in parts if part]

    monkeypatch.setattr("scenivid.engine.objects.picker.ObjectPicker.encode", lambda *_: None)
    monkeypatch.setattr("scenivid.engine.objects.picker.ObjectPicker.matte", matte)
    monkeypatch.setattr("scenivid.engine.objects.track.ObjectTrack.follow", follow)
    monkeypatch.setattr("scenivid.engine.objects.track.ObjectTrack.count_missing", lambda *_: 0)
    monkeypatch.setattr(
        "scenivid.ui.objects.follow_together", lambda wanted: [follow(*one) for one in wanted]
    )
    monkeypatch.setattr("scenivid.engine.objects.track.TRACKING_VERSION", "stub")
    monkeypatch.setattr("scenivid.ui.work.following._PIECE_FRAMES", 6)
    return ranges


@pytest.fixture
def source(client, tmp_path):
    return upload(client, h264_clip(tmp_path / "a.mp4", frames=24))


def test_a_selection_gets_its_matte_as_the_alpha_of_a_png(client, source, followed):
    assert client.post("/api/objects/prepare", json={"source": source, "at": "12f"}).status_code == 204
    answer = client.post("/api/objects/matte", json={"source": source, "object": "9%,9%+75%,9%@12f:keep"})
    alpha = np.asarray(Image.open(io.BytesIO(answer.content)).getchannel("A"))
    assert alpha.mean() == 255 / 4 and alpha[:, -1].all()
    assert not followed


def test_following_spreads_from_the_selection_and_reports_what_it_has_so_far(
    client, source, children, followed
):
    request = {"source": source, "object": "50%,50%@0.55:draw", "start": "1f"}
    address = f"/api/previews/{client.post('/api/objects/follow', json=request).json()['id']}"
    wait_until(lambda: client.get(address).json()["state"] == "done")
    states, covered = [], []

    def observe(state):
        states.append(state.done)
        covered.append(client.get(address).json().get("covered"))

    follow_object(children.values[0], Meter(observe))
    assert followed == [range(13, 19), range(7, 13), range(19, 24), range(1, 7)]
    assert states == sorted(states) and states[-1] == 23
    assert covered[0] is None and np.allclose(covered[2], [13 / 24, 19 / 24], atol=1e-3)
    task = client.get(address).json()
    assert np.allclose(task["covered"], [1 / 24, 1], atol=1e-3)
    assert np.allclose(task["spans"], [[one.start / 24, one.stop / 24] for one in FOUND], atol=1e-3)


def test_following_can_be_cancelled_and_holds_up_no_preview(client, source, children, followed):
    children.go.clear()
    task = client.post("/api/objects/follow", json={"source": source, "object": "5%,5%:keep"}).json()
    client.post("/api/previews", json={"source": source, "style": "none"})
    children.wait_for(2)
    client.post(f"/api/previews/{task['id']}/cancel")
    wait_until(lambda: client.get(f"/api/previews/{task['id']}").json()["state"] == "stopped")
    children.go.set()


def test_a_still_follows_its_objects_to_its_frame_unless_they_were_selected_there(client, source, followed):
    request = {"source": source, "style": "cel", "object": ["50%,5%:keep"]}
    after, before = (
        np.asarray(Image.open(io.BytesIO(client.post("/api/stills", json=request | side).content)), int)
        for side in ({"at": 0}, {"at": 0, "before": True})
    )
    change = np.abs(after - before).mean((0, 2))
    assert change[-60:].mean() < change[:60].mean() / 4 and not followed
    assert client.post("/api/stills", json=request | {"style": "none", "at": 0.5}).status_code == 200
    assert followed == [range(12, 13)]
    assert client.post("/api/live?options=" + '{"object":["5%25,5%25:keep"]}').status_code == 422


def test_a_job_with_other_objects_or_names_updates_the_last_result(client, source, children):
    render(client, source)
    job = render(client, source, object=["5%,5%@6f:only"])
    assert children.settings().object == ("5%,5%@0.250000:only",) and children.settings().update
    assert "--object 5%,5%@0.250000:only" in job["command"].replace('"', "")
    render(client, source)
    render(client, source, faces="anime", style="anime", character=["5%,5%:is=other"])
    assert [values["updates"] for values in children.values] == [False, True, True, True]


def test_the_estimate_includes_what_is_still_to_be_followed(own_home, client, source, monkeypatch):
    cuts._shared_states.cache_clear()  # with the cuts of another test, whole stretches would count
    monkeypatch.setattr("scenivid.ui.api.jobs.estimate", lambda *_: {"seconds": 10.0})

    def estimate(**fields):
        return client.post("/api/estimate", json={"sources": [source], **fields}).json()["seconds"]

    assert estimate() == 10 and estimate(object=["5%,5%:keep", "9%,9%:keep"]) == 14
    assert estimate(object=["5%,5%:keep"], duration=0.5) == 11.5
    monkeypatch.setattr("scenivid.engine.analysis.cuts.SourceCuts.knows", lambda *_: True)
    monkeypatch.setattr("scenivid.engine.objects.store.MatteStore.list_found", lambda *_: [])  # all is cached
    assert estimate(object=["5%,5%:keep"]) == 10


def test_bad_input_gets_one_line(client, source, children, followed, tmp_path):
    selections = {
        "120%,5%:keep": "outside the frame",
        "5%,5%@7:keep": "beyond the end",
        "5%,5%@99f:keep": "99f",
        "100%,5%:keep": "nothing is selected",
        "50%,50%,40%,60%:keep": "the box is empty",
        "5%,5%:<b>": "the action must be",
        "5%,5%\n": "expected points",
    }
    requests = [({"object": text}, part) for text, part in selections.items()]
    requests += [({}, "object"), ({"object": 5}, "object"), ({"object": "5%,5%:keep", "x": 1}, "unknown")]
    requests += [({"object": "5%,5%:keep", "source": "upload:x"}, "no upload")]
    cases = [(route, *request) for route in ("matte", "follow") for request in requests]
    cases += [("follow", {"object": "5%,5%@0:keep", "start": 7}, "beyond the end")]
    cases += [("prepare", {"at": 7}, "beyond the end"), ("prepare", {"at": -1}, "at")]
    for route, fields, part in cases:
        answer = client.post(f"/api/objects/{route}", json={"source": source, **fields})
        error = answer.json()["error"]
        assert answer.status_code in (404, 422) and part in error, (route, fields, error)
        assert "\n" not in error and str(tmp_path) not in error
    assert not children.begun


def test_without_the_extra_one_line_says_what_to_install(client, source, monkeypatch):
    load_sam.cache_clear()
    monkeypatch.setitem(sys.modules, "torch", None)
    for route in "prepare", "matte", "follow":
        fields = {} if route == "prepare" else {"object": "5%,6%:keep"}
        answer = client.post(f"/api/objects/{route}", json={"source": source, **fields})
        assert answer.status_code == 400 and "[objects]" in answer.json()["error"]
