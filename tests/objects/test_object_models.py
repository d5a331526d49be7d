"""`--object` with the real face models, the sky, and the real SAM where it is installed."""

from pathlib import Path

import cv2
import numpy as np
import pytest
from landscapes import by_colour
from things import BLUE, RADIUS, RED, ColourSam, disc_mask, make_video, point_at

import scenivid
from scenivid.effects import layers
from scenivid.effects.people.layer import Faces
from scenivid.engine.analysis.source import SourceAnalysis
from scenivid.engine.objects.picker import ObjectPicker
from scenivid.engine.objects.track import ObjectTrack
from scenivid.objects import sam
from scenivid.objects.selection import ObjectEdit
from scenivid.weights.catalogue import SAM
from scenivid.weights.wheel import FACES

pytestmark = pytest.mark.slow
needs_faces = pytest.mark.skipif(not FACES.is_cached, reason="needs the face models")
PORTRAITS = cv2.imread(str(Path(__file__).parents[1] / "effects" / "portraits.jpg"), cv2.IMREAD_COLOR_RGB)
FEATURES = np.s_[130:230, 115:205], np.s_[130:230, 435:525]
EVERYTHING, LEFT, CORNER = "0%,0%,100%,100%", "0%,0%,50%,100%", "0%,0%,10%,20%"


class SlippingSam(ColourSam):
    """It selects exactly a box. In all other frames, its mask is the whole frame, or else empty."""

    def __init__(self, spreads):
        super().__init__()
        self.spreads = spreads

    def propose(self, features, points, box):
        logits = np.full((100, 100), -10, np.float32)
        left, top, right, bottom = (round(100 * one) for one in box)
        logits[top:bottom, left:right] = 10
        return [sam.Guess(logits, 1.0)] * 4

    def find(self, features, selected, recent):
        sign = 1 if self.spreads else -1
        return sam.Guess(np.full((100, 100), 10 * sign, np.float32), 5.0 * sign)


@pytest.fixture
def render(tmp_path, monkeypatch):
    """Returns the last of a few frames of an image."""
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")

    def render(image, value, count=4, spreads=True, **options):
        monkeypatch.setattr(sam, "load_sam", lambda device: SlippingSam(spreads))
        (folder := tmp_path / "in").mkdir(exist_ok=True)
        for number in range(count):
            cv2.imwrite(str(folder / f"{number}.png"), image[..., ::-1])
        options = {"sky": "keep", "glow": 0.0, "inference_size": 180, "overwrite": True} | options
        scenivid.stylize(folder, tmp_path / "out", style="anime", object=value, **options)
        return cv2.imread(str(max((tmp_path / "out").iterdir())), cv2.IMREAD_COLOR_RGB).astype(int)

    return render


def list_filmed_faces(result):
    return [bool((np.abs(result - PORTRAITS)[face].max(2) <= 2).mean() > 0.2) for face in FEATURES]


@needs_faces
@pytest.mark.parametrize(("box", "filmed"), [(CORNER, [False, False]), (LEFT, [True, False])])
def test_a_matte_that_spreads_uncovers_only_the_face_that_was_selected(render, box, filmed):
    result = render(PORTRAITS, f"{box}@0:keep")
    assert list_filmed_faces(result) == filmed


@needs_faces
def test_a_face_that_only_has_lost_stays_drawn(render):
    result = render(PORTRAITS, f"{LEFT}@0:only", spreads=False)
    assert list_filmed_faces(result) == [False, True]


@needs_faces
def test_a_drawn_thing_gets_no_face_and_no_paint_of_skin(render, monkeypatch):
    monkeypatch.setattr(Faces, "_draw", lambda *_: pytest.fail("a face was drawn"))
    result = render(PORTRAITS, f"{EVERYTHING}@0:draw", count=1, character="skin=#00ff00")
    red, green, _ = result[FEATURES[0]].mean((0, 1))
    assert red > green


@needs_faces
def test_a_cel_that_spreads_over_faces_leaves_them_drawn(render, monkeypatch):
    drawn = []
    monkeypatch.setattr(Faces, "_draw", lambda *_: drawn.append(True))
    render(PORTRAITS, f"{CORNER}@0:draw", count=2, quality="best")
    assert len(drawn) == 4


def test_a_drawn_thing_does_not_become_sky(render, monkeypatch):
    monkeypatch.setattr(layers, "sky_segmenter", lambda: by_colour)
    image = np.full((96, 128, 3), (110, 160, 235), np.uint8)
    image[64:] = 70, 110, 50
    result = render(image, "0%,0%,40%,60%@0:draw", count=1, faces="keep", sky="dusk")
    redness = result[8:40, :, 0] - result[8:40, :, 2]
    assert redness[:, 8:40].mean() < redness[:, 80:120].mean() - 25


@pytest.mark.torch
@pytest.mark.skipif(not SAM.is_cached, reason="the weights are not downloaded")
def test_the_real_model_follows_a_thing_across_a_cut_and_knows_when_it_is_absent(tmp_path):
    pytest.importorskip("transformers")
    shots = [
        (5, lambda index: [(30 + 2 * index, 30, RED), (90, 70, BLUE)]),
        (5, lambda index: []),
        (5, lambda index: [(80 - index, 60, RED), (30, 30, BLUE)]),
    ]
    source = SourceAnalysis.open(make_video(tmp_path / "in.mkv", shots))
    track = ObjectTrack(ObjectPicker(source), ObjectEdit.parse(f"{point_at(30, 30, 0)}:keep").selection)
    assert [span.frames for span in track.follow()] == [range(5), range(10, 15)]
    for frame, place in (2, (34, 30)), (12, (78, 60)):
        matte = track.matte(frame)
        assert matte[disc_mask(*place, RADIUS - 3)].min() > 127 > matte[~disc_mask(*place, RADIUS + 3)].max()
