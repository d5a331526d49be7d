"""The synthetic data and the training of the overlay matte (train/overlays)."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
import torch
from overlays import glyphs, graphics, print_samples, train_print
from overlays.canvas import HEIGHT, WIDTH, Canvas, fill
from overlays.print_samples import PrintPhotographs
from overlays.samples import SHARES, Photographs, View
from overlays.train import HardViews, MatteProgram, Recipe

from scenivid.errors import DataError
from scenivid.perception.overlay_layers import find_overlays
from scenivid.perception.overlays import WEIGHTS, CompiledOverlayNetwork
from scenivid.perception.segmenter import read_weights
from scenivid.perception.segmenter_tensors import CudaNetwork
from scenivid.styles.card import ModelCard


@pytest.fixture(autouse=True)
def without_fonts(monkeypatch):
    word = cv2.putText(np.zeros((70, 220), np.uint8), "Word", (0, 62), 0, 2.5, 255, 8)
    disc = cv2.circle(np.zeros((128, 128, 4), np.uint8), (64, 64), 60, (255, 200, 0, 255), -1)
    monkeypatch.setattr(graphics, "render_phrase", lambda _: word)
    monkeypatch.setattr(print_samples, "render_phrase", lambda _: word)
    monkeypatch.setattr(graphics, "pick_icon", lambda _: word[:, :70])
    monkeypatch.setattr(graphics, "pick_emoji", lambda _: disc)


@pytest.fixture
def photographs(tmp_path):
    image = cv2.resize(np.random.default_rng(0).integers(0, 255, (9, 12, 3), np.uint8), (320, 240))
    for folder in SHARES:
        (tmp_path / folder).mkdir(parents=True)
        cv2.imwrite(str(tmp_path / folder / "one.jpg"), image)
    return Photographs(tmp_path)


def test_every_pixel_that_an_overlay_changes_strongly_is_labelled():
    labelled = 0
    for seed in range(60):
        canvas = Canvas.unlabelled(fill(np.full(3, 0.5)))
        graphics.draw_overlay(canvas, np.random.default_rng(seed))
        assert (canvas.label[abs(canvas.rgb - 0.5).max(2) > 0.4] > 0.5).all()
        assert (canvas.importance <= canvas.label).all()
        labelled += canvas.label.any()
    assert labelled == 60


def test_missing_fonts_name_their_package(monkeypatch):
    monkeypatch.setattr(glyphs, "_find_files", lambda pattern: [] if "Lato" in pattern else [pattern])
    with pytest.raises(DataError, match=r"apt-get install fonts-lato$"):
        glyphs.require_fonts()


def test_a_missing_folder_of_photographs_is_named(tmp_path):
    with pytest.raises(DataError, match="everyday has no JPEG files"):
        Photographs(tmp_path)


def test_only_the_latest_hard_views_are_repeated():
    hard, views = HardViews(2), [View(index, 0.5, 0.25, 1.0) for index in range(3)]
    for view in views:
        hard.add(view)
    rng = np.random.default_rng(0)
    assert {view for _ in range(9) for view in hard.pick(2, rng)} == set(views[1:])


def test_the_exported_weights_give_the_trained_result_in_openvino(photographs, tmp_path):
    program, path = MatteProgram(Recipe(batch=2, hard_per_batch=1, warmup=1), photographs), tmp_path / "w"
    for index in range(3):
        program.step(index)
    program.net.export(path, ModelCard("test", "overlay_matte", "A test.", "Apache-2.0", "none"))
    rgb = np.random.default_rng(0).integers(0, 255, (HEIGHT, WIDTH, 3), np.uint8)
    expected = program.net.eval()(torch.from_numpy(rgb)[None])[0].sigmoid().detach()
    result = CompiledOverlayNetwork(path)(rgb.transpose(2, 0, 1) / np.float32(255)).overlays
    np.testing.assert_allclose(result, expected, atol=1e-3)  # the file holds float16
    trained, built_in = (
        {name: one.shape for name, one in read_weights(file).items()} for file in (path, WEIGHTS)
    )
    assert trained == built_in


def test_training_for_print_changes_only_its_own_output(photographs, tmp_path):
    line = np.float32([[[100, 100], [200, 100], [200, 130], [100, 130]]])
    samples = train_print.extract_samples(PrintPhotographs(tmp_path, {"things/one.jpg": line}), WEIGHTS, 8, 0)
    program = train_print.PrintProgram(train_print.Recipe(batch=2, warmup=1), samples)
    for index in range(3):
        program.step(index)
    program.export(WEIGHTS, tmp_path / "w", "none")
    rgb = torch.randint(255, (1, 3, HEIGHT, WIDTH), generator=torch.Generator().manual_seed(0)) / 255
    _, features = find_overlays(CudaNetwork(WEIGHTS, "cpu"), 2 * rgb - 1)
    trained, built_in = (CompiledOverlayNetwork(file)(rgb[0].numpy()) for file in (tmp_path / "w", WEIGHTS))
    np.testing.assert_array_equal(trained.overlays, built_in.overlays)
    expected = program.head(*features)[0].sigmoid().detach()
    np.testing.assert_allclose(trained.printed, expected, atol=0.01)  # the file holds 8 bits
