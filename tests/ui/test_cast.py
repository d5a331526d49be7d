"""The cast in the HTTP API, with a made-up survey, and the privacy of a stored one."""

from types import SimpleNamespace

import numpy as np
import pytest
from fake_children import wait_until
from fastapi.testclient import TestClient
from servers import h264_clip

from scenivid.engine.people.face_point import FacePoint, list_points, parse_naming, split_namings
from scenivid.engine.resume.states import save_states
from scenivid.engine.resume.work_folder import work_folder
from scenivid.perception.person import HeadPlace
from scenivid.progress import Meter
from scenivid.stages.shot_state import ShotState
from scenivid.styles.paths import models_dir
from scenivid.ui.face_picker import reach_chosen_faces
from scenivid.ui.priority_lock import PriorityLock
from scenivid.ui.server import ServerSettings, build_app
from scenivid.ui.work.preview import SHOT_STATE, render_preview
from scenivid.ui.work.render import render_job

PORTRAITS = ["30%,50%@0.25", "70%,50%@0.5"]
OTHER_VIEWS = ["30%,50%@0.125", "30%,50%@0.75"]
"""Of the first person. Each shot lasts half a second."""
POSITIONS = (30, 50, 70)
"""Of the three people in the first second, in percent of its width. The survey misses the middle one."""
EMBEDDING = "0.123456"


@pytest.fixture
def surveys(monkeypatch):
    """The settings of each call of the survey, which ends at the second. No face model is needed."""
    calls = []
    heads = [HeadPlace(np.array([x, 0.5]), np.array([0.05, 0.08])) for x in (0.3, 0.7)]
    found = SimpleNamespace(portraits=list(zip((0.25, 0.5), heads, strict=True)), roster=[float(EMBEDDING)])
    found.other_views = {0: [(0.125, heads[0]), (0.75, heads[0])]}

    def survey(lead_in, source, settings, deadline=None):
        calls.append(settings)
        return found if len(calls) > 1 else None

    def describe_faces(source, time_s, settings, *_):
        choices, namings = split_namings(settings.character)
        points = list_points(settings.keep_face, choices)

        def is_in_shot(value):
            return 2 * FacePoint.parse(parse_naming(value).point).time_s // 1 == 2 * time_s // 1

        def identify(x):
            named_by = [value for value in namings if value.startswith(f"{x}%") and is_in_shot(value)]
            same = parse_naming(named_by[0]).same if named_by else None
            chosen_by = [point for point in points if point.startswith(same or f"{x}%")]
            return {"named_by": named_by, "character": same, "chosen_by": chosen_by}

        return [
            {"x": x / 100, "y": 0.5, "radius_x": 0.07, "radius_y": 0.11}
            | {"point": f"{x}%,51%@{float(time_s):.3g}"}
            | {"kept_by": [point for point in settings.keep_face or () if point.startswith(f"{x}%")]}
            | identify(x)
            for x in POSITIONS
            if time_s < 1
        ]

    monkeypatch.setattr("scenivid.engine.preview.lead_in.LeadIn.survey", survey)
    monkeypatch.setattr("scenivid.ui.stills.describe_faces", describe_faces)
    monkeypatch.setattr("scenivid.ui.stills.reach_chosen_faces", lambda *_: True)
    monkeypatch.setattr("scenivid.ui.stills.StillRenderer._download_models", lambda *_: None)
    return calls


@pytest.fixture
def client(service):
    with TestClient(
        build_app(service, ServerSettings(no_key=True)), base_url="http://127.0.0.1:7860"
    ) as client:
        yield client


def upload(client, path):
    return client.put(f"/api/uploads/{path.name}", content=path.read_bytes()).json()["name"]


def test_the_cast_has_the_surveyed_and_the_chosen_people_and_no_embedding(client, surveys, tmp_path):
    request = {
        "source": upload(client, h264_clip(tmp_path / "a.mp4", frames=2)),
        "character": ["70%,51%@0:lips=none"],
        "keep_face": ["30%,51%@0"],
        "point": "50%,51%@0",
        "face_recognition": "off",
    }
    assert client.post("/api/cast", json=request).json() == {"people": None}
    answer = client.post("/api/cast", json=request)
    assert [
        (one["point"], one["at"], one["chosen_by"], one["kept_by"]) for one in answer.json()["people"]
    ] == [
        (PORTRAITS[0], 0.25, ["30%,51%@0"], ["30%,51%@0"]),
        (PORTRAITS[1], 0.5, ["70%,51%@0"], []),
        ("50%,51%@0", 0, ["50%,51%@0"], []),
    ]
    assert EMBEDDING not in answer.text
    client.post("/api/faces", json={key: value for key, value in request.items() if key != "point"})
    assert [settings.face_recognition for settings in surveys] == ["off"] * 3
    refused = client.post("/api/cast", json=request | {"point": "left"})
    assert refused.status_code == 422 and refused.json()["error"].startswith("expected a point of the frame")


def test_a_person_whose_best_view_is_named_as_another_is_listed_by_the_next(client, surveys, tmp_path):
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=24))
    request = {"source": source, "character": [f"30%,51%@0:is={PORTRAITS[1]}"]}
    client.post("/api/cast", json=request)
    person, _ = client.post("/api/cast", json=request).json()["people"]
    assert (person["point"], person["at"], person["named_by"]) == (OTHER_VIEWS[1], 0.75, [])
    assert person["points"] == [PORTRAITS[0], *OTHER_VIEWS]


def test_the_cast_and_its_images_give_way_to_previews(client, surveys, tmp_path, monkeypatch):
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=2))
    priorities = []
    hold = PriorityLock.hold

    def record(lock, low_priority=False):
        priorities.append(low_priority)
        return hold(lock, low_priority)

    monkeypatch.setattr(PriorityLock, "hold", record)
    for _ in range(2):
        client.post("/api/cast", json={"source": source, "point": "50%,51%@0"})
    image = client.post("/api/stills", json={"source": source, "style": "none", "background": True})
    assert image.status_code == 200 and set(priorities) == {True}


@pytest.mark.parametrize("ending", ["finished", "deleted", "purged"])
def test_a_jobs_survey_is_never_served_and_goes_with_the_job(client, service, children, tmp_path, ending):
    children.go.clear()
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=2))
    number = client.post("/api/jobs", json={"source": source, "style": "none"}).json()["id"]
    url = f"/api/jobs/{number}"
    children.wait_for(1)
    client.post(f"{url}/cancel")
    wait_until(lambda: client.get(url).json()["state"] == "stopped")
    (values,) = children.values
    result = next(tmp_path.rglob(number)) / client.get(url).json()["result_name"]
    survey = work_folder(result) / "survey.states"
    survey.parent.mkdir()
    survey.write_text(EMBEDDING)

    inside = survey.relative_to(result.parent).as_posix()
    routes = [
        f"{url}/{below}{name}" for below in ("", "views/", "comparisons/") for name in (inside, survey.name)
    ]
    routes += [f"/api/{route}?source={survey}" for route in ("sources", "frames")]
    for route in routes:
        assert client.get(route).status_code == 404, route
    assert EMBEDDING not in client.get("/api/jobs").text

    if ending == "finished":
        render_job(values, Meter(lambda state: None))
        assert result.exists()
    else:
        client.delete(url, params={"undo": ending == "purged"})
        if ending == "purged":
            client.post("/api/disk/free", json={})
    assert not list(tmp_path.rglob(survey.name))


def test_a_video_preview_deletes_the_state_that_has_its_survey(tmp_path):
    save_states(ShotState(), tmp_path / SHOT_STATE)
    values = {"source": h264_clip(tmp_path / "a.mp4", frames=2), "at": 0, "seconds": 1, "device": "cpu"}
    render_preview(values | {"folder": tmp_path, "choices": {"style": "none"}}, Meter(lambda state: None))
    assert (tmp_path / "with.mp4").exists() and not (tmp_path / SHOT_STATE).exists()


@pytest.mark.parametrize(("option", "expected"), [({}, "off"), ({"face_recognition": "on"}, "on")])
def test_the_face_picker_follows_the_face_recognition_of_the_style(
    option, expected, client, surveys, tmp_path, monkeypatch
):
    monkeypatch.setenv("SCENIVID_HOME", str(tmp_path / "home"))
    models_dir().mkdir(parents=True)
    (models_dir() / "private.toml").write_text('base = "anime"\nface-recognition = "off"\n')
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=2))
    body = {"source": source, "character": ["30%,50%:hair=red"], **option}
    assert client.post("/api/faces", json=body | {"style": "private"}).status_code == 200
    assert {settings.face_recognition for settings in surveys} == {expected}


def test_the_faces_are_listed_although_their_paths_dont_all_fit_into_the_cache(
    client, surveys, tmp_path, monkeypatch
):
    points = [f"{x}%,50%" for x in range(20)]
    paths = []

    class SlowPath:
        """It reaches the frame in its second slice of time."""

        def __init__(self, *_):
            paths.append(self)
            assert len(paths) < 10 * len(points), "the tracking begins again in every slice"
            self.slices = 0

        def reach(self, *_):
            self.slices += 1
            return self.slices > 1

    monkeypatch.setattr("scenivid.ui.stills.reach_chosen_faces", reach_chosen_faces)
    monkeypatch.setattr("scenivid.engine.people.face_paths.FacePath", SlowPath)
    source = upload(client, h264_clip(tmp_path / "a.mp4", frames=2))
    body = {"source": source, "keep_face": points}
    assert len(client.post("/api/faces", json=body).json()) == len(POSITIONS)
