"""Real cuts and the real models: each person is one character, and no stranger shares it."""

import subprocess
from fractions import Fraction

import imageio_ffmpeg
import pytest
from cast import EDITS
from cast_recording import record

from scenivid import probe
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.people.face_paths import FacePath, FaceSearch
from scenivid.engine.people.face_point import FacePoint
from scenivid.weights.extras import FACE_EMBEDDING
from scenivid.weights.wheel import FACES, find_extras

NO_MODELS = "needs the face models"
pytestmark = [pytest.mark.slow, pytest.mark.skipif(not FACES.is_cached, reason=NO_MODELS)]
needs_embedding = pytest.mark.skipif(
    not all(file.name in find_extras(FACES) for file in FACE_EMBEDDING), reason=NO_MODELS
)
FACES_ONLY = {"style": "none", "faces": "anime"}


@pytest.fixture(autouse=True)
def _offline(monkeypatch):
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")


def run_ffmpeg(*words):
    subprocess.run([imageio_ffmpeg.get_ffmpeg_exe(), "-v", "error", *map(str, words)], check=True)


@needs_embedding
@pytest.mark.parametrize("name", EDITS)
def test_each_main_person_has_one_character_and_a_point_reaches_only_that(name, shared, tmp_path):
    source, first = shared(f"{name}.mp4"), EDITS[name][0]
    point_s = 14.1 if "sunscreen" in name else first[0]  # at first, a hand passes for her largest face
    face = next(iter(FaceSearch(SourceAnalysis.open(source), Fraction(point_s)).places.values()))
    choice = f"{face.x:.0%},{face.y:.0%}@{point_s}:eyes=green"
    drawn = record(source, tmp_path / "out.mp4", **FACES_ONLY, character=[choice])
    chosen = {drawn.at(time_s).role for time_s in first}
    assert all(face.is_chosen == (face.role in chosen) for face in drawn.faces)
    people = [{drawn.at(time_s).role for time_s in times} for times in EDITS[name]]
    assert all(len(roles) == 1 and None not in roles for roles in people), people
    assert len(set.union(*people)) == len(people)
    if len(people) > 1:
        assert len(drawn.characters) == len(people)


@pytest.mark.parametrize("face_recognition", ["on", "off"])
def test_strangers_stay_apart_in_black_and_white(face_recognition, shared, tmp_path):
    clips = (
        "vlogs/jump-cuts-woman-bokeh",
        "rooms/vlog-man-vest",
        "rooms/leather-armchair-woman",
        "selfies/selfie-two-women-forest",
    )
    inputs = [word for name in clips for word in ("-i", shared(f"{name}.mp4"))]
    shot = "fps=12,trim=end_frame=6,scale=480:270:force_original_aspect_ratio=increase,crop=480:270,setsar=1"
    graph = f"[0]{shot}[a];[1]{shot}[b];[2]crop=426:240:195:18,{shot}[c];[3]{shot}[d];"
    graph += "[a][b][c][d]concat=4,hue=s=0"
    run_ffmpeg(*inputs, "-filter_complex", graph, "-crf", 12, "-an", tmp_path / "in.mp4")
    drawn = record(tmp_path / "in.mp4", tmp_path / "out.mp4", **FACES_ONLY, face_recognition=face_recognition)
    assert len(drawn.characters) == 5
    assert len({drawn.at(time_s).role for time_s in (0.25, 0.75, 1.25, 1.75)}) == 4


@pytest.mark.parametrize("crf", [10, 18, 23, 28])
def test_a_kept_face_stays_kept_after_it_passes_behind_another_head(crf, shared, tmp_path):
    run_ffmpeg("-i", shared("cases/kept-face-lost/in.mp4"), "-crf", crf, tmp_path / "in.mp4")
    path = FacePath(SourceAnalysis.open(tmp_path / "in.mp4"), FacePoint.parse("22%,58%"))
    info = probe(tmp_path / "in.mp4")
    last = path.at(Fraction(info.frames - 1) / info.rate_hz)
    assert last is not None and last.lost_s is None and last.place.x > 0.65
