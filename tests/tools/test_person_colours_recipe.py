"""The labels, training and evaluation of the person colour model (train/person_colours)."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations
from pathlib import Path

import cv2
import numpy as np
import pytest
from person_colours.calibration import COVERAGE, DARK_FROM, TOLERANCE, calibrate
from person_colours.heads import LabelledHead, read_heads, relight
from person_colours.samples import HeadSamples
from person_colours_accuracy import Result, skin_table
from subjects.labels import is_held_out

from scenivid.errors import DataError
from scenivid.machine.lazy import torch
from scenivid.perception.faces.colours import ColourEstimator, Hair, PersonColours, skin_colour
from scenivid.perception.segmenter import read_weights

HEAD = LabelledHead("head.png", 0, (50, 30, 90, 90), 2, Hair.BLACK)


@pytest.fixture
def data(tmp_path):
    """A folder with one image, in which `HEAD`'s box is orange."""
    image = np.random.default_rng(0).integers(0, 60, (120, 160, 3), np.uint8)
    image[30:90, 50:90] = 200, 140, 100
    cv2.imwrite(str(tmp_path / HEAD.file), image[..., ::-1])
    return tmp_path


def test_no_image_is_in_two_splits():
    files = [{head.file for head in read_heads(split)} for split in ("training", "calibration", "test")]
    assert all(one.isdisjoint(other) for one, other in combinations(files, 2))


def test_footage_that_is_only_for_testing_is_not_learned_from():
    learned = [*read_heads("training"), *read_heads("calibration")]
    allowed = "everyday/", "people/street/", "people/heads/", "people/portraits/", "people/faces/"
    assert not any(is_held_out(Path(head.file).stem) for head in learned if "/faces/" in head.file)
    assert all(head.file.startswith(allowed) for head in learned)


def test_the_test_set_is_photographed_and_has_twenty_dark_and_twenty_light_heads():
    heads = read_heads("test")
    assert not any(head.is_synthetic for head in heads)
    assert min(sum(head.tone >= 7 for head in heads), sum(head.tone <= 3 for head in heads)) >= 20


@pytest.mark.parametrize("pixels", [24, 96])
def test_a_crop_is_centred_on_its_box(data, pixels):
    crop = HEAD.crop(data, pixels)
    assert crop[pixels // 2, pixels // 2] * 255 == pytest.approx([200, 140, 100])
    assert np.argwhere(crop[..., 0] > 0.5).mean(0) == pytest.approx((pixels - 1) / 2, abs=0.5)


def test_a_missing_image_is_named(tmp_path):
    with pytest.raises(DataError, match=r"head\.png"):
        HEAD.crop(tmp_path, 96)


def test_one_stop_halves_linear_light():
    assert relight(np.full(3, 0.8), (0.5, 0.5, 0.5)) ** 2.2 == pytest.approx(0.8**2.2 / 2, rel=0.01)


def test_a_rare_tone_is_drawn_more_often_than_it_occurs(data):
    samples = HeadSamples([replace(HEAD, tone=9), *[HEAD] * 19], data)
    assert samples.choose(1000, np.random.default_rng(0)).count(0) > 250


def test_calibration_removes_a_bias_towards_light_and_covers_dark_skin():
    rng = np.random.default_rng(0)
    labels = rng.choice(np.arange(1, 11), 4000, p=[0.26] * 3 + [0.05] * 3 + [0.0175] * 4)
    tones = 0.6 * labels + 1 + rng.normal(0, 1.2, len(labels))
    fit = calibrate(tones, np.ones(len(labels)), labels)
    errors = fit.slope * tones + fit.offset - labels
    dark = labels >= DARK_FROM
    assert errors.mean() > 0 and errors[dark].mean() > (tones - labels)[dark].mean() + 1
    assert np.mean(errors[dark] + fit.margin_factor >= -TOLERANCE) == pytest.approx(COVERAGE, abs=0.01)


def test_the_evaluation_counts_too_light_as_positive():
    estimate = PersonColours(2, 6, np.eye(len(Hair))[0])
    results = [Result(replace(HEAD, tone=tone), None, skin_colour(8), None, estimate) for tone in (2, 5, 8)]
    *_, light, _, dark = skin_table({"dim": results})
    assert light == "| dim | 1 to 3 | -35.0 (1 / 0 / 0) | +0.0 (0 / 1 / 0) | -35.0 (1 / 0 / 0) |"
    assert dark == "| dim | 7 to 10 | +0.0 (0 / 1 / 0) | +35.0 (0 / 0 / 1) | +0.0 (0 / 1 / 0) |"


@pytest.mark.slow
def test_a_resumed_run_exports_the_same_weights_and_openvino_computes_what_torch_did(data):
    from person_colours.train import ColourProgram, Recipe, as_input, export

    from scenivid.similarity.efficientnet import load_efficientnet
    from scenivid.training.recipe import RunSettings
    from scenivid.training.run.loop import train

    samples = HeadSamples([replace(HEAD, tone=tone) for tone in (2, 5, 8)], data)
    recipe = Recipe(RunSettings(steps=3, sample_every=0, tensorboard=False), batch=2)

    def run(name, minutes=None):
        program = ColourProgram(recipe, samples, load_efficientnet())
        train(program, recipe, data / name, recipe.run, minutes=minutes)
        export(program.average, samples, data / f"{name}.safetensors", "test")
        weights = read_weights(data / f"{name}.safetensors")
        return program.average, {layer: array.tobytes() for layer, array in weights.items()}

    net, whole = run("whole")
    assert run("resumed", minutes=0)[1] != whole
    assert run("resumed")[1] == whole
    crop = HEAD.crop(data, 96)
    with torch.no_grad():
        expected = net(as_input([crop]))[1][0].softmax(0).numpy()
    found = ColourEstimator(data / "whole.safetensors")(crop).hair_probabilities
    assert found == pytest.approx(expected, abs=0.01)  # the largest weights are stored as int8
