"""Users are advised to key a green screen before they stylize it."""

import numpy as np
import pytest
from PIL import Image

import scenivid
from scenivid.engine.green_screen import NOTE, shows_key_colour
from scenivid.pixels import Clip


def _figure(ground, noise=0):
    image = np.random.default_rng(0).normal(ground, noise, (64, 64, 3)).clip(0, 255).astype(np.uint8)
    image[16:, 24:44] = 150, 100, 80
    return image


@pytest.mark.parametrize(
    ("ground", "noise", "screen"),
    [
        ((0, 255, 0), 0, True),
        ((0, 165, 60), 4, True),
        ((0, 0, 255), 0, True),
        ((60, 120, 230), 2, False),
        ((70, 160, 40), 25, False),
    ],
    ids=["pure green", "filmed green", "blue", "sky", "lawn"],
)
def test_a_screen_is_distinguished_from_sky_and_lawn(ground, noise, screen):
    assert shows_key_colour(Clip(_figure(ground, noise).transpose(2, 0, 1)[None], (0,))) == screen


def test_the_note_comes_for_images_and_videos_that_are_stylized(tmp_path):
    image, video = tmp_path / "in.png", tmp_path / "in.mp4"
    Image.fromarray(_figure((0, 255, 0))).save(image)
    assert NOTE not in scenivid.stylize(image, video, scenivid.StylizeSettings(style="none")).notes
    assert NOTE in scenivid.stylize(image, tmp_path / "out.png", style="aozora").notes
    assert NOTE in scenivid.stylize(video, tmp_path / "out.mp4", style="aozora").notes
