"""The Abstraction network of model version 4: receptive field, strength, outlines and textures."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
import torch

from scenivid.errors import ConfigError
from scenivid.styles.card import read_card
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.legacy.abstraction.look import ColourLook
from scenivid.styles.legacy.abstraction.network import Abstraction, AbstractionParams
from scenivid.styles.paths import earlier_versions_dir

LOOKS = {
    name: ColourLook(**read_card(earlier_versions_dir() / f"{name}-4.safetensors").params["look"])
    for name in ("aozora", "cel", "gouache")
}
SMALL = AbstractionParams(width=8, wide=8, far=2, after=1)


@pytest.fixture(params=sorted(LOOKS))
def built_in(request):
    return load_checkpoint(earlier_versions_dir() / f"{request.param}-4.safetensors")[0].float().eval()


@torch.no_grad()
def test_the_receptive_field_is_within_the_radius():
    torch.manual_seed(0)
    net = Abstraction(SMALL)
    side = 4 * (net.radius // 2)
    image = torch.rand(1, 3, side, side)
    other = image.clone()
    other[..., net.radius + 1 :] = torch.rand(1, 3, side, side - net.radius - 1)
    assert torch.allclose(net(image)[..., 0], net(other)[..., 0], atol=1e-5)
    assert not torch.allclose(net(image), net(other), atol=1e-2)


@torch.no_grad()
def test_less_strength_changes_less():
    torch.manual_seed(0)
    net, photo = Abstraction(replace(SMALL, look=LOOKS["cel"])), torch.rand(1, 3, 32, 32)
    difference = [
        (net.with_strength(strength)(photo)[:, :3] - photo).abs().mean() for strength in (0.25, 0.6, 1.0)
    ]
    assert difference == sorted(difference) and difference[0] < 0.6 * difference[-1]


@torch.no_grad()
def test_outlines_have_no_gaps_and_flat_areas_have_none(built_in):
    rows, columns = torch.meshgrid(torch.arange(96.0), torch.arange(96.0), indexing="ij")
    inside = (rows - 48) ** 2 + (columns - 48) ** 2 < 30**2
    image = torch.where(inside, torch.tensor([0.4, 0.2, 0.2])[:, None, None], torch.tensor(0.9))[None]
    line = built_in(image)[0, 3]
    around = [
        max(line[round(48 + r * np.sin(angle)), round(48 + r * np.cos(angle))] for r in range(25, 34))
        for angle in np.linspace(0, 2 * np.pi, 60)
    ]
    assert min(around) > 0.3
    assert line[44:52, 44:52].max() < 0.05


@torch.no_grad()
def test_faint_texture_is_removed_and_edges_are_preserved(built_in):
    random = torch.Generator().manual_seed(0)
    photo = torch.full((1, 3, 96, 96), 0.4)
    photo[..., 48:] = 0.7
    drawn = built_in.draw(photo + 0.02 * torch.randn(photo.shape, generator=random))[:, :3]
    assert drawn[..., 20:76, 12:36].std() < 0.4 * 0.02
    assert (drawn[..., 20:76, 51] - drawn[..., 20:76, 44]).mean() > 0.25


@pytest.mark.parametrize(
    "make",
    [
        lambda: AbstractionParams(width=12),
        lambda: AbstractionParams(far=0),
        lambda: AbstractionParams(kept=2),
        lambda: AbstractionParams(spans=((0, 1),)),
    ],
)
def test_invalid_sizes_are_refused(make):
    with pytest.raises(ConfigError, match="abstraction"):
        make()
