"""The views and the training of the decoder for pets (train/pets), and its measurement."""

from __future__ import annotations

import cv2
import numpy as np
import pytest
import torch
from pet_features import count_results
from pets import labels
from pets.labels import Feature, Photograph
from pets.train import PetProgram, Recipe
from pets.views import Views

from scenivid.perception.pets.finding import Outline, Sighting
from scenivid.perception.scene_layers import PET_PREFIX
from scenivid.perception.scene_model import PET_EYE, PET_NOSE, PET_WEIGHTS
from scenivid.perception.segmenter import read_weights
from scenivid.styles.card import ModelCard


@pytest.fixture
def photograph(tmp_path, monkeypatch):
    """A black eye on white fur. SAM's stand-in cuts out what is dark."""
    rgb = np.full((160, 200, 3), 255, np.uint8)
    cv2.ellipse(rgb, (110, 70), (12, 9), 0, 0, 360, (0, 0, 0), cv2.FILLED)
    (tmp_path / "people" / "faces").mkdir(parents=True)
    cv2.imwrite(str(tmp_path / "people" / "faces" / "face.jpg"), rgb)
    cv2.imwrite(str(tmp_path / "pet.png"), rgb)
    monkeypatch.setattr(labels, "cut_out", lambda crop, *_: (128 - np.float32(crop[None, ..., 0]), None))
    return Photograph(tmp_path / "pet.png", [Feature("eye", np.array([110.0, 70.0]), 12)])


def test_the_label_of_a_close_up_lies_on_the_eye(photograph, tmp_path):
    views = Views([photograph], tmp_path, tmp_path)
    labelled = 0
    for seed in range(20):
        rgb, label = views.compose_close(np.random.default_rng(seed))
        grey = cv2.resize(rgb, label.shape[:2], interpolation=cv2.INTER_AREA).mean(2)
        if (is_eye := label[..., 0] > 230).any():
            labelled += 1
            assert grey[is_eye].mean() < 0.6 * np.median(grey)
    assert labelled >= 10


def test_training_writes_the_layers_of_the_built_in_file(tmp_path):
    views = np.zeros(2, [("features", np.float16, (2, 2, 1152)), ("label", np.uint8, (4, 4, 3))])
    with torch.random.fork_rng():
        program = PetProgram(Recipe(), views, views)
    assert torch.isfinite(program.step(0)["loss"])
    program.net.export(tmp_path / "weights", ModelCard(name="pets", architecture="pets"), PET_PREFIX)
    written, built_in = (read_weights(path) for path in (tmp_path / "weights", PET_WEIGHTS))
    assert {name: one.shape for name, one in written.items()} == {
        name: one.shape for name, one in built_in.items()
    }


def test_a_nose_on_an_eye_is_counted_as_false(photograph):
    outline = Outline.circle(np.array([112, 70]), 10)
    counts = count_results(photograph, [Sighting(kind, outline, 1) for kind in (PET_EYE, PET_NOSE)])
    assert counts == {"eyes labelled": 1, "eyes found": 1, "false noses found": 1}
