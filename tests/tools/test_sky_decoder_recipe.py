"""The views and the training of the scene model's decoder for the sky (train/sky/decoder)."""

import numpy as np
import pytest
import torch
from sky.decoder import drawing
from sky.decoder.features import SIZE
from sky.decoder.train import Recipe, SkyProgram
from sky.decoder.views import UNKNOWN, View

from scenivid.perception.scene_layers import SKY_PREFIX
from scenivid.perception.scene_model import SKY_WEIGHTS
from scenivid.perception.segmenter import read_weights
from scenivid.styles.card import ModelCard


def test_a_cell_with_some_sky_is_sky_and_a_doubtful_one_teaches_nothing():
    rgba = np.zeros((*SIZE, 4), np.uint8)
    rgba[10:, :, 3] = 255
    rgba[21:28, :, 3] = 128
    assert View(rgba).label()[:5, 0, 0].tolist() == [1, 1, 0, UNKNOWN, 0]


@pytest.mark.parametrize(
    "draw",
    [
        drawing.add_rainbow,
        drawing.add_fireworks,
        drawing.add_kites,
        lambda rng, rgb: drawing.add_smoke(rng, rgb, (120, 200)),
    ],
    ids=["rainbow", "fireworks", "kites", "smoke"],
)
def test_the_mask_of_a_thing_lies_on_what_was_drawn(draw):
    rgb = np.full((*SIZE, 3), (20, 40, 90), np.uint8)
    drawn = rgb.copy()
    is_marked = draw(np.random.default_rng(0), drawn) > 0.3
    change = np.abs(drawn.astype(int) - rgb).max(2)
    assert change[is_marked].mean() > 4 * change[~is_marked].mean()


def test_training_writes_the_layers_of_the_built_in_file(tmp_path):
    with torch.random.fork_rng():
        program = SkyProgram(Recipe(), [(np.zeros((2, 2, 1152), np.float16), np.ones((4, 4, 2), np.uint8))])
    assert torch.isfinite(program.step(0)["loss"])
    program.net.export(tmp_path / "weights", ModelCard(name="sky", architecture="sky"), SKY_PREFIX)
    written, built_in = (read_weights(path) for path in (tmp_path / "weights", SKY_WEIGHTS))
    assert {name: one.shape for name, one in written.items()} == {
        name: one.shape for name, one in built_in.items()
    }
