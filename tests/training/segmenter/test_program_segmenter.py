"""`scenivid train segmenter`."""

from dataclasses import replace
from pathlib import Path

import cv2
import numpy as np
import pytest
import torch
from subjects.labels import Label

from scenivid.errors import ConfigError, DataError
from scenivid.perception import people_parser
from scenivid.perception.segmenter import Segmenter, read_weights
from scenivid.perception.segmenter_tensors import log_probabilities
from scenivid.similarity.efficientnet import load_efficientnet
from scenivid.training.recipe import RunSettings, load_recipe
from scenivid.training.segmenter.network import SegmenterNetwork
from scenivid.training.segmenter.run import Recipe, run, segmentation_loss
from scenivid.training.segmenter.samples import Augmentation, Camouflage, LabelledFolder, SegmentationSamples

CLASSES = "wall", "disc", "bar"


@pytest.fixture
def recipe(tmp_path):
    """White discs and grey bars on black, and black backdrops."""
    for folder in ("shapes", "walls"):
        (tmp_path / folder).mkdir()
        for index in range(3):
            label = np.zeros((96, 96), np.uint8)
            if folder == "shapes":
                cv2.circle(label, (30 + 12 * index, 36), 22, 1, -1)
                label[70:86, 10:80] = 2
            cv2.imwrite(str(tmp_path / folder / f"{index}.png"), label)
            cv2.imwrite(str(tmp_path / folder / f"{index}.jpg"), np.uint8([0, 255, 110])[label])
    return Recipe(
        run=RunSettings(steps=2, sample_every=2, tensorboard=False),
        classes=CLASSES,
        sources=(LabelledFolder(tmp_path / "shapes", paste=0.5, focus=("disc",)),),
        augment=Augmentation(backdrops=tmp_path / "walls", any_roll=0.3),
        sizes=((64, 96),),
        widths=(8, 8, 8, 8, 8),
        batch=2,
    )


def test_samples_are_seeded_and_their_labels_align_with_their_pixels(recipe):
    samples = SegmentationSamples(recipe.sources, recipe.augment, CLASSES, 3, [(64, 96), (96, 64)], 2, seed=0)
    drawn = [samples[index] for index in range(40)]
    assert [label.shape for _, label in drawn[:4]] == [(32, 48)] * 2 + [(48, 32)] * 2
    np.testing.assert_array_equal(drawn[7][0], samples[7][0])
    for rgb, label in drawn:
        grey = cv2.resize(rgb.mean(2), label.shape[::-1], interpolation=cv2.INTER_AREA)
        assert np.mean((grey > 0.15 * grey.max()) == (label > 0)) > 0.85


def test_a_camouflaged_class_gets_the_colour_of_another_and_keeps_its_label(recipe):
    sources = [replace(recipe.sources[0], paste=0, zoom=(1, 1))]
    ratios = []
    for share in 0, 1:
        augmentation = Augmentation(camouflage=(Camouflage(("disc",), like=("bar",), share=share),))
        samples = SegmentationSamples(sources, augmentation, CLASSES, 3, [(96, 96)], 1, 0)
        levels = [
            [rgb[::2, ::2][label == part].mean() for part in (1, 2)]
            for rgb, label in map(samples.__getitem__, range(9))
        ]
        ratios.append(np.median([disc / bar for disc, bar in levels]))
    assert ratios[0] > 1.7 and ratios[1] == pytest.approx(1, abs=0.2)


def test_a_source_serves_only_its_heights_and_poor_footage_keeps_the_labels(recipe, tmp_path):
    sources = (
        LabelledFolder(tmp_path / "shapes", heights=(64,)),
        LabelledFolder(tmp_path / "walls", heights=(96,)),
    )
    plain, poor = (
        SegmentationSamples(sources, Augmentation(poor_footage=share), CLASSES, 3, [(64, 64), (96, 96)], 1, 0)
        for share in (0, 1)
    )
    assert [plain[index][1].any() for index in range(12)] == [True, False] * 6
    for index in range(0, 24, 2):
        assert (poor[index][0] != plain[index][0]).any()
        np.testing.assert_array_equal(poor[index][1][5:-5], plain[index][1][5:-5])  # without the black bars


def test_a_union_is_satisfied_by_any_of_its_classes_and_favours_none():
    allowed = torch.tensor([0.0, 1, 1]).expand(1, 2, 2, 3)
    wrong, one, other = (
        segmentation_loss(
            torch.tensor(logits)[None, :, None, None].expand(1, 2, 2, 2), allowed, torch.ones(3)
        )[0]
        for logits in ([-9.0, -9], [20.0, 0], [0.0, 20])
    )
    assert one == other and one < 0.01 and wrong > 5


def test_a_resumed_run_equals_one_in_one_go_and_its_export_computes_what_torch_does(recipe, tmp_path):
    run(recipe, tmp_path / "stopped", minutes=1e-9)
    weights = run(recipe, tmp_path / "stopped")
    np.testing.assert_equal(read_weights(weights), read_weights(run(recipe, tmp_path / "whole")))

    network = SegmenterNetwork(load_efficientnet(), 3, recipe.widths).eval()
    network.load_state_dict(
        torch.load(tmp_path / "whole" / "checkpoint.pt", weights_only=True)["state"]["net"]
    )
    rgb = cv2.resize(np.random.default_rng(0).random((6, 8, 3), np.float32), (128, 96))
    with torch.no_grad():
        logits, _, presence = network(torch.from_numpy(rgb).permute(2, 0, 1)[None] * 2 - 1)
    expected = log_probabilities(logits).exp()[0].permute(2, 0, 1).numpy()
    classes, present = Segmenter(weights, "This").predict(rgb)
    assert present == pytest.approx(presence.sigmoid().item(), abs=0.02)
    assert abs(classes - expected).max() < 0.02  # the weights are rounded to int8
    assert np.ptp(expected) > 0.05


@pytest.mark.parametrize(
    ("damage", "message"),
    [
        (lambda path: path.unlink(), "has no label"),
        (lambda path: path.write_text("text"), "can't be read"),
        (lambda path: cv2.imwrite(str(path), np.full((96, 96), 9, np.uint8)), "numbers from 0 to 2"),
        (lambda path: cv2.imwrite(str(path), np.zeros((9, 9), np.uint8)), "its image's size"),
    ],
)
def test_a_bad_label_is_named(recipe, tmp_path, damage, message):
    for path in (tmp_path / "shapes").glob("*.png"):
        damage(path)
    with pytest.raises(DataError, match=message):
        run(recipe, tmp_path / "run", dry_run=True)


@pytest.mark.parametrize(
    "change",
    [
        {"unions": (("disc", "cube"),)},
        {"sizes": ((100, 96),)},
        {"weights": (1.0,)},
        {"augment": Augmentation()},
        {"presence": ("cube",)},
        {"presence": ("wall",)},
        {"classes": ()},
        {"sources": (LabelledFolder(heights=(128,)),)},
        {"name": "../x"},
    ],
)
def test_a_recipe_that_cannot_work_is_refused(recipe, change):
    with pytest.raises(ConfigError):
        replace(recipe, **change)


def test_the_people_recipe_has_the_classes_of_the_built_in_parser():
    recipe = load_recipe(Recipe, Path(__file__).parents[3] / "train" / "recipes" / "subjects.toml")
    names = [name.upper().replace(" ", "_") for name in recipe.classes]
    assert [getattr(people_parser, name.removeprefix("OPEN_")) for name in names] == list(range(len(names)))
    assert [one.name for one in Label][: len(names)] == names and len(Label) == len(names) + len(
        recipe.unions
    ) + 1
    assert len(read_weights(people_parser.WEIGHTS)["fine.bias"]) == len(recipe.classes) - 1
    assert people_parser.WEIGHTS.stem == recipe.name and people_parser.WEIGHTS.stat().st_size < 4e6
