"""The lessons of the embedded styles, and how they are learnt."""

from __future__ import annotations

import sys

import cv2
import numpy as np
import pytest
import torch
from flattening import animation, heads, lessons, patterns, teacher
from flattening.examples import Examples, tiled_batch
from flattening.looks import LOOKS, Emphasis
from flattening.losses import losses
from flattening.student import Student
from scripts import load_script

from scenivid.errors import CheckpointError
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.places import embedded_dir
from scenivid.styles.pyramid.shape import PyramidParams


@pytest.fixture(autouse=True)
def nothing_is_downloaded(monkeypatch):
    monkeypatch.setattr(teacher, "redrawn", lambda rgb: rgb.clip(0, 1))


@pytest.fixture
def run(tmp_path, monkeypatch):
    """A folder with one photograph, and a lesson of each kind."""
    for name, value in (("SIDE", 128), ("HEAPS", 1), ("HEADS", 1)):
        monkeypatch.setattr(lessons, name, value)
    (tmp_path / "photos").mkdir()
    cv2.imwrite(str(tmp_path / "photos" / "disc.png"), disc(side=300, radius=80))
    lessons.write_lessons(tmp_path / "photos", tmp_path / "lessons")
    return tmp_path


def disc(side=160, radius=50):
    """A dark red disc on a light ground, with a little noise."""
    rows, columns = np.mgrid[:side, :side] - side / 2
    picture = np.where((rows**2 + columns**2 < radius**2)[..., None], (0.45, 0.2, 0.2), (0.85, 0.85, 0.8))
    noise = np.random.default_rng(0).normal(0, 0.02, picture.shape)
    return (255 * (picture + noise)).clip(0, 255).astype(np.uint8)


def test_a_lesson_has_flat_surfaces_a_crisp_border_and_a_whole_line():
    made = teacher.lesson(disc())
    assert made.targets.shape == (len(LOOKS), 160, 160, 4)
    for target in made.targets:
        assert target[70:90, 70:90, :3].std((0, 1)).max() < 1.5
        assert abs(int(target[80, 20, 0]) - int(target[80, 40, 0])) > 80
        angles = np.linspace(0, 2 * np.pi, 40)
        around = [
            max(target[int(80 + r * np.sin(a)), int(80 + r * np.cos(a)), 3] for r in range(42, 58))
            for a in angles
        ]
        assert min(around) > 100 and target[78:82, 78:82, 3].max() == 0


def test_small_strong_things_come_back():
    photo = disc()
    photo[76:84, 76:80] = 20  # an eye
    for target in teacher.lesson(photo).targets:
        assert target[80, 78, 0] < 80


def test_the_finer_a_pattern_is_the_flatter_it_becomes(monkeypatch):
    left = []
    for length in (6, 35):
        monkeypatch.setattr(patterns, "_LENGTHS", (length, length + 0.01))
        seen, drawn = (np.diff(one[..., 1]).std() for one in patterns.tiles(np.random.default_rng(1), 160))
        left.append(drawn / seen)
    assert left[0] < 0.5 and left[1] > 0.9


def test_shading_and_gravel_get_no_lines():
    gravel = np.random.default_rng(0).integers(30, 200, (160, 160, 1), np.uint8).repeat(3, 2)
    for photo in (cv2.GaussianBlur(disc(), (0, 0), 14), cv2.GaussianBlur(gravel, (0, 0), 1)):
        assert teacher.lesson(photo).targets[:, 16:-16, 16:-16, 3].mean() < 3


def test_short_strokes_go_and_long_ones_stay():
    photo = disc()
    photo[12:18, 20:34] = 60
    line = teacher.lesson(photo).targets[0, ..., 3]
    assert line[4:26, 10:44].max() < 25 and line[80, 22:38].max() > 200


def test_a_damaged_lesson_is_painted_again(run):
    path = run / "lessons" / "photo-00000.npz"
    before = lessons.read_lessons(path.parent, "photo", 0)
    path.write_bytes(path.read_bytes()[:1000])
    lessons.write_lessons(run / "photos", run / "lessons")
    assert np.array_equal(lessons.read_lessons(path.parent, "photo", 0), before)


def test_painted_heads_whose_faces_are_known_become_lessons(run):
    (run / "portraits").mkdir()
    for name in (next(iter(heads.known_faces("portraits"))), "stranger.jpg"):
        cv2.imwrite(str(run / "portraits" / name), disc(side=400))
    lessons.write_lessons(run / "photos", run / "lessons", run / "portraits")
    assert len(lessons.read_lessons(run / "lessons", "head", 0)) == 2


def test_a_student_begins_as_the_style_that_it_refines():
    weights, emphasis = (
        load_checkpoint(embedded_dir() / "cel.safetensors")[0].state_dict(),
        Emphasis(2, 3, 4, 5, 6),
    )
    student = Student(PyramidParams())
    student.begin_with(weights, emphasis)
    torch.testing.assert_close(student.emphasised(emphasis), weights)


def test_a_portrait_is_cut_around_its_face():
    made = heads.portrait(np.random.default_rng(1), 96, disc(300, 25)[:, 80:], (70, 150, 50))
    for picture in (made.photo, *made.targets):
        assert picture[40:56, 40:56, 1].mean() < 0.6 * picture[:12, :, 1].mean()


def test_lessons_are_made_once_and_give_crops(run):
    written = {path: path.stat().st_mtime_ns for path in (run / "lessons").iterdir()}
    lessons.write_lessons(run / "photos", run / "lessons")
    assert len(written) == 3 and all(path.stat().st_mtime_ns == at for path, at in written.items())
    seen, wanted = Examples(run / "lessons", 1).batch(np.random.default_rng(0), 40, 64, (2, 5))
    assert seen.shape == (41, 3, 64, 64) and wanted.shape == (41, 5, 64, 64)
    assert (seen - wanted[:, :3]).abs().mean() < 0.05 and 0 < wanted[:, 4].mean() < 0.5
    assert losses(wanted, wanted, (2, 5))["shift"] < 1e-3 < losses(wanted, wanted, (5, 2))["shift"]


def test_tiles_are_seen_twice_from_places_as_far_apart_as_the_coarsest_cell():
    _, wanted = tiled_batch(np.random.default_rng(0), 64, (15, 3))
    assert wanted.shape == (2, 5, 64, 64) and wanted[:, 3:].max() == 0
    assert losses(wanted, wanted, (15, 3))["shift"] < 1e-3 < losses(wanted, wanted, (3, 15))["shift"]


def test_a_crisp_border_beside_its_place_has_a_better_finish_than_a_blur():
    def border(place, width):
        return (0.3 + 0.4 * torch.sigmoid((torch.arange(48) - place) / width)).expand(2, 5, 48, 48)

    crisp, blurred = (losses(drawn, border(18, 0.3), (0, 0)) for drawn in (border(20, 0.3), border(18, 1.5)))
    assert crisp["finish"] < 0.2 * blurred["finish"] and crisp["slopes"] > blurred["slopes"]


def test_a_run_that_goes_on_learns_what_an_unbroken_one_does(run, monkeypatch):
    script = load_script("train/learn_looks.py")
    monkeypatch.setattr(script, "SIDE", 48)
    monkeypatch.setattr(torch, "set_flush_denormal", lambda _: None)

    def learnt(steps):
        words = ["--photos", run / "photos", "--out", run, "--looks", "cel", "--steps", steps]
        monkeypatch.setattr(sys, "argv", ["learn_looks.py", *map(str, words)])
        script.main()
        return torch.nn.utils.parameters_to_vector(load_checkpoint(run / "cel.safetensors")[0].parameters())

    begun, resumed = learnt(3), learnt(6)
    (run / "cel.pt").unlink()
    assert torch.equal(resumed, learnt(6)) and not torch.equal(resumed, begun)


@pytest.mark.parametrize("name", LOOKS)
def test_the_embedded_styles_have_the_grades_and_inks_of_their_looks(name):
    network, card = load_checkpoint(embedded_dir() / f"{name}.safetensors")
    look = LOOKS[name]
    assert (network.params.look, card.ink) == (look.grade, look.ink)
    assert (network.params.shading, network.params.patches) == (look.shading, look.patches)


def test_weights_that_are_cut_off_are_refused(tmp_path):
    (tmp_path / "net.param").write_text("7767517\n1 1\nPReLU bend 1 1 in out 0=4\n")
    (tmp_path / "net.bin").write_bytes(bytes(12))
    with pytest.raises(CheckpointError, match="damaged"):
        animation.read_layers(tmp_path / "net")
