"""Colour transfer by optimal transport: it matches palettes, keeps them limited, and keeps skies blue."""

from __future__ import annotations

import pytest
import torch
from scenes import texture
from torch import Tensor

from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.similarity.transport import fit_transport_lut, palette_distance
from scenivid.styles.colour_lut import trilinear

pytestmark = pytest.mark.usefixtures("few_colours")


def flat(*colours: tuple[float, float, float]) -> Tensor:
    """Bands of colour, [1, 3, 48, 64]."""
    height = 48 // len(colours)
    bands = [torch.tensor(colour)[:, None, None].expand(3, height, 64) for colour in colours]
    return torch.cat(bands, 1)[None].contiguous()


def transfer(image: Tensor, source: list[Tensor], target: list[Tensor]) -> Tensor:
    return torch.from_numpy(trilinear(fit_transport_lut(source, target).numpy(), image[0].numpy()))[None]


def test_colours_become_those_of_the_targets() -> None:
    source = [texture(48, 64, seed) for seed in (1, 2)]
    target = [texture(48, 64, 3) * torch.tensor([1.0, 0.5, 0.2])[:, None, None]]
    before = palette_distance(source, target)
    assert palette_distance([transfer(image, source, target) for image in source], target) < 0.3 * before


def test_a_limited_palette_stays_limited() -> None:
    palette = flat((0.1, 0.05, 0.2), (0.9, 0.3, 0.4), (1.0, 0.9, 0.8))
    result = transfer(texture(48, 64, 1), [texture(48, 64, 1)], [palette])[0].flatten(1).T
    nearest = torch.cdist(result, palette[0, :, ::16, 0].T).amin(1)
    assert (nearest < 0.1).float().mean() > 0.7


def test_the_same_palette_changes_little() -> None:
    image = texture(48, 64, 1)
    moved = (transfer(image, [image], [image]) - image).abs()
    assert moved.mean() < 0.05  # colours mix within the blur


def test_a_sky_does_not_turn_into_leaves() -> None:
    scene = flat((0.45, 0.65, 0.9), (0.55, 0.5, 0.4))
    example = flat((0.45, 0.7, 0.35), (0.7, 0.5, 0.45))  # the green lies higher, and nearer to the blue
    _, a, _ = rgb_to_oklab(transfer(scene, [scene], [example]))[0, :, 8, 32]
    assert a > 0
