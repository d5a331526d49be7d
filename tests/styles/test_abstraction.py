"""The Abstraction network: how far it sees, its dial, and what the fourth editions leave and draw."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
import torch

from scenivid.errors import ConfigError
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.legacy.abstraction.look import LOOKS
from scenivid.styles.legacy.abstraction.network import Abstraction, AbstractionParams
from scenivid.styles.paths import earlier_versions_dir

SMALL = AbstractionParams(width=8, wide=8, far=2, after=1)


@pytest.fixture(params=sorted(LOOKS))
def embedded(request):
    return load_checkpoint(earlier_versions_dir() / f"{request.param}-4.safetensors")[0].float().eval()


@torch.no_grad()
def test_nothing_further_than_the_radius_is_seen():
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
    apart = [
        (net.with_strength(strength)(photo)[:, :3] - photo).abs().mean() for strength in (0.25, 0.6, 1.0)
    ]
    assert apart == sorted(apart) and apart[0] < 0.6 * apart[-1]


@torch.no_grad()
def test_an_outline_is_drawn_without_gaps_and_none_in_a_plain(embedded):
    rows, columns = torch.meshgrid(torch.arange(96.0), torch.arange(96.0), indexing="ij")
    inside = (rows - 48) ** 2 + (columns - 48) ** 2 < 30**2
    picture = torch.where(inside, torch.tensor([0.4, 0.2, 0.2])[:, None, None], torch.tensor(0.9))[None]
    line = embedded(picture)[0, 3]
    around = [
        max(line[round(48 + r * np.sin(angle)), round(48 + r * np.cos(angle))] for r in range(25, 34))
        for angle in np.linspace(0, 2 * np.pi, 60)
    ]
    assert min(around) > 0.3
    assert line[44:52, 44:52].max() < 0.05


@torch.no_grad()
def test_faint_texture_goes_and_a_border_stays(embedded):
    random = torch.Generator().manual_seed(0)
    photo = torch.full((1, 3, 96, 96), 0.4)
    photo[..., 48:] = 0.7
    drawn = embedded.draw(photo + 0.02 * torch.randn(photo.shape, generator=random))[:, :3]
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
def test_sizes_without_sense_are_refused(make):
    with pytest.raises(ConfigError, match="abstraction"):
        make()
