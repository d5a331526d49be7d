"""The AnimeGANv2 generator that the speed benchmark uses as a baseline."""

from __future__ import annotations

import torch
from animegan import Generator


def test_it_keeps_the_size() -> None:
    with torch.inference_mode():
        assert Generator().eval()(torch.rand(1, 3, 32, 48)).shape == (1, 3, 32, 48)
