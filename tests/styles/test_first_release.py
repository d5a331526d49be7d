"""Models trained before line fields existed still load and run."""

from __future__ import annotations

from pathlib import Path

import torch

from scenivid.styles.checkpoint import ModelCard, load_checkpoint, save_checkpoint
from scenivid.styles.legacy.old_lite import OldLite, OldLiteParams
from scenivid.styles.stylizer import make_stylizer

SMALL = OldLiteParams((16, 16, 16, 16), (0, 0), (1,), (0, 0), dial=True)


def test_an_old_file_loads_as_the_old_network_with_its_strength_control(tmp_path: Path) -> None:
    network = OldLite(SMALL).eval()
    path = tmp_path / "old.safetensors"
    save_checkpoint(path, network, ModelCard("old", "lite", params=vars(SMALL)))
    contents, card = load_checkpoint(path)
    image = torch.rand(1, 3, 32, 48)
    assert isinstance(contents, OldLite) and torch.equal(contents(image), network(image))
    style = make_stylizer(contents, card, torch.device("cpu"), "fp32", 0.0, strength=0.5)
    assert (style.strength, style.paint_size, style.ink) == (0.5, 540, None)
    assert style.translate(image, [True], None, None)[0].shape == image.shape
