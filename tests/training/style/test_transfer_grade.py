"""The grade from example images matches palettes, keeps them limited, and keeps skies blue."""

from unittest.mock import Mock

import torch
from scenes import texture

from scenivid.similarity.palettes import palette_distance
from scenivid.styles.pyramid.palette import Palette
from scenivid.training.style.grading import transfer_grade


def flat(*colours):
    """Bands of colour, [1, 3, 48, 64]."""
    height = 48 // len(colours)
    bands = [torch.tensor(colour)[:, None, None].expand(3, height, 64) for colour in colours]
    return torch.cat(bands, 1)[None].contiguous()


def transfer(image, example):
    pixels = image[0].numpy()
    grade = transfer_grade(Palette(strength=0.0), [pixels], [example[0].numpy()], skin=0.0, seed=0)
    return torch.from_numpy(grade(pixels))[None]


def test_colours_approach_those_of_the_example():
    source = texture(48, 64, 1)
    example = texture(48, 64, 3) * torch.tensor([1.0, 0.5, 0.2])[:, None, None]
    ratio = palette_distance([transfer(source, example)], [example]) / palette_distance([source], [example])
    assert ratio < 0.6  # lightness moves only about half of the way


def test_a_limited_palette_attracts_the_colours():
    palette = flat((0.1, 0.05, 0.2), (0.9, 0.3, 0.4), (1.0, 0.9, 0.8))
    source = texture(48, 64, 1)
    before, after = (
        torch.cdist(image[0].flatten(1).T, palette[0, :, ::16, 0].T).amin(1).mean()
        for image in (source, transfer(source, palette))
    )
    assert after < 0.75 * before


def test_the_same_palette_changes_little():
    image = texture(48, 64, 1)
    assert (transfer(image, image) - image).abs().mean() < 0.05


def test_a_sky_does_not_turn_into_leaves():
    scene = flat((0.45, 0.65, 0.9), (0.55, 0.5, 0.4))
    example = flat((0.45, 0.7, 0.35), (0.7, 0.5, 0.45))  # the green lies nearer to the blue
    red, green, blue = transfer(scene, example)[0, :, 8, 32]
    assert green < max(red, blue)


def test_no_drift_is_predicted_for_a_grade_that_is_smoothed_afterwards(monkeypatch):
    monkeypatch.setattr("scenivid.training.style.palette_fit._STEPS", 2)
    monkeypatch.setattr("scenivid.training.style.palette_losses.predict_drift", predict := Mock())
    transfer(texture(48, 64, 1), texture(48, 64, 3))
    predict.assert_not_called()
