"""The line art teacher: tracing, the choice of strokes, and a run of `train style` with it."""

from dataclasses import fields

import cv2
import numpy as np
import pytest
import torch

from scenivid.errors import CheckpointError, ConfigError
from scenivid.styles.card import read_card
from scenivid.styles.onnx.export import trace
from scenivid.training.recipe import RunSettings
from scenivid.training.style.filters import blur
from scenivid.training.style.line_art import teacher
from scenivid.training.style.line_art.strokes import draw_strokes, trace_strokes
from scenivid.training.style.line_art.subjects import Subjects
from scenivid.training.style.losses import Reconstruction
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.run import run
from scenivid.training.style.teachers import LINE

SIZE = 128, 128


def subjects(size=SIZE, **masks):
    return Subjects(*(np.full(size, masks.get(field.name, 0), np.float32) for field in fields(Subjects)))


def inked(length=100, **masks):
    """The width of the line that a pencil stroke across a grey image gets in its middle."""
    sketch = np.zeros(SIZE, np.float32)
    sketch[63:65, 64 - length // 2 : 64 + length // 2] = 0.8
    return teacher.ink_sketch(blur(sketch, 0.8), np.full((*SIZE, 3), 0.5, np.float32), subjects(**masks))[
        :, 64
    ].sum()


def test_a_circle_with_a_gap_and_a_faint_half_becomes_one_closed_stroke():
    y, x = np.indices(SIZE) - 64
    ridges = np.exp(-np.square(np.hypot(x, y) - 40) / 2) * np.where(x < 0, 0.3, 0.03)
    ridges[62:65, :64] = 0
    (stroke,) = trace_strokes(np.float32(ridges))
    assert np.abs(np.hypot(*(stroke - 64).T) - 40).max() < 1
    assert len(stroke) == pytest.approx(2 * np.pi * 40, abs=12)


@pytest.mark.parametrize("width", [0, 1.5, 2.5])
def test_strokes_are_drawn_with_their_width(width):
    stroke = np.linspace((10, 30), (110, 37), 100, dtype=np.float32)
    line = draw_strokes([(stroke, np.full(100, width))], SIZE)
    assert line[:, 20:100].sum(0).mean() == pytest.approx(width, abs=0.15)


def test_silhouettes_are_heavier_than_folds():
    assert inked(silhouette=1) > 1.4 * inked() > 1.4


def test_short_strokes_and_those_in_faces_and_foliage_are_left_out():
    assert inked(8) == inked(face=1) == inked(nature=1) == 0


def test_the_loss_prefers_a_displaced_line_to_a_blurred_one():
    target, displaced, blurred = torch.zeros(3, 1, 5, 48, 48)
    target[0, 3, 20:22], displaced[0, 3, 21:23], blurred[0, 3, 19:23] = 1, 1, 0.5
    loss = Reconstruction(line_art=True)
    assert loss(displaced, target, False)["dice"] < loss(blurred, target, False)["dice"]


class Edges(torch.nn.Module):
    def forward(self, image):
        grey, dilate = image.mean(1, keepdim=True), torch.nn.MaxPool2d(3, 1, 1)
        return 1 - dilate(grey) - dilate(-grey)


def test_a_sketch_model_teaches_a_style_with_flats(tmp_path, monkeypatch):
    monkeypatch.setattr(teacher, "find_subjects", lambda rgb: subjects(rgb.shape[:2]))
    trace(Edges(), 4, sketch := tmp_path / "sketch.onnx")
    (photos := tmp_path / "photos").mkdir()
    cv2.imwrite(str(photos / "disc.png"), cv2.circle(np.zeros(SIZE, np.uint8), (64, 64), 35, 230, -1))
    settings = RunSettings(steps=2, sample_every=0, tensorboard=False)
    sizes = {"size": 80, "crop": 48, "paint": 64, "batch": 2, "clutter": 1}
    recipe = Recipe(run=settings, photos=photos, portraits=photos, sketch=sketch, flats=0.8, **sizes)
    assert read_card(run(recipe, tmp_path / "run")).flats == 0.8
    with np.load(next(tmp_path.glob("run/pairs/*/photo-*"))) as stored:
        rows, columns = np.nonzero(stored["pair"][..., LINE] > 128)
    assert len(rows) > 150 and np.hypot(rows - rows.mean(), columns - columns.mean()).std() < 1.5


@pytest.mark.parametrize("content", [None, b"", b"not a model"])
def test_an_unusable_sketch_model_is_refused(tmp_path, content):
    if content is not None:
        (tmp_path / "sketch.onnx").write_bytes(content)
    with pytest.raises(CheckpointError, match="give the path of an ONNX sketch model"):
        teacher.LineArtTeacher(tmp_path / "sketch.onnx")


def test_a_recipe_has_only_one_teacher(tmp_path):
    with pytest.raises(ConfigError, match="remove one"):
        Recipe(sketch=tmp_path, teacher="cel")
