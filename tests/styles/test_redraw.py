"""The Redraw network: its low-resolution grades, receptive field and strength control."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
import torch
import torch.nn.functional as F

from scenivid.errors import ConfigError
from scenivid.styles.card import read_card
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.legacy.redraw.look import RedrawLook, paint_small
from scenivid.styles.legacy.redraw.network import Redraw, RedrawParams
from scenivid.styles.paths import earlier_versions_dir

LOOKS = {
    name: RedrawLook(**read_card(earlier_versions_dir() / f"{name}-3.safetensors").params["look"])
    for name in ("aozora", "cel", "gouache")
}
SMALL = RedrawParams(width=8, layers=1)


def grey(light):
    return np.full((3, 12, 16), light, np.float32)


def test_the_receptive_field_is_within_the_radius():
    torch.manual_seed(0)
    net = Redraw(SMALL).eval()
    side = 2 * (net.radius + 16) // 4 * 4
    image = torch.rand(1, 3, side, side)
    other = image.clone()
    other[..., net.radius + 1 :] = torch.rand(1, 3, side, side - net.radius - 1)
    styled, again = net(image)[..., 0], net(other)[..., 0]
    assert torch.allclose(styled, again, atol=1e-5)
    assert not torch.allclose(net(image), net(other), atol=1e-2)


def soft_image():
    return F.interpolate(torch.rand(1, 3, 8, 8), scale_factor=8, mode="bilinear") * 0.6 + 0.2


def test_texture_that_vanishes_at_a_quarter_of_the_size_is_not_seen():
    torch.manual_seed(0)
    net, image = Redraw(replace(SMALL, look=RedrawLook(fine=0))).eval(), soft_image()
    checks = 0.05 * (1 - 2 * ((torch.arange(64)[:, None] + torch.arange(64)) % 2).float())
    assert torch.allclose(net(image), net(image + checks), atol=1e-4)


def test_strong_fine_strokes_come_back():
    torch.manual_seed(0)
    page = torch.full((1, 3, 64, 64), 0.9)
    page[..., 8:56, 20:44:6] = 0.1  # as thin as letters
    kept, lost = (
        Redraw(replace(SMALL, look=RedrawLook(fine=fine))).eval()(page)[0, 1, 32] for fine in (1, 0)
    )
    assert kept[18:46].std() > 3 * lost[18:46].std()


@pytest.mark.parametrize("name", sorted(LOOKS))
def test_numpy_and_torch_agree(name):
    image = np.random.default_rng(0).random((3, 20, 30), np.float32)
    small = paint_small(image, LOOKS[name])
    assert small.dtype == np.float32
    assert np.abs(small - paint_small(torch.from_numpy(image)[None], LOOKS[name])[0].numpy()).max() < 1e-3


@pytest.mark.parametrize("name", sorted(LOOKS))
def test_grades_lift_shadows_and_keep_white_and_greys_nearly_neutral(name):
    dark, white = (paint_small(grey(light), LOOKS[name]) for light in (0.15, 1.0))
    assert dark.mean() > 0.18
    assert white.min() > 0.85
    assert np.ptp(dark.mean((1, 2))) < 0.15


def test_tones_divide_a_gradient_into_steps():
    slope = np.broadcast_to(np.linspace(0, 1, 200, dtype=np.float32), (3, 8, 200))
    steps = np.abs(np.diff(paint_small(slope, LOOKS["cel"])[0, 4]))
    assert np.quantile(steps, 0.6) < 0.5 * steps.max()


def test_less_strength_changes_less_and_keeps_detail():
    torch.manual_seed(0)
    net, photo = Redraw(RedrawParams(LOOKS["cel"], width=8, layers=1)).eval(), soft_image()
    difference = [
        (net.with_strength(strength)(photo)[:, :3] - photo).abs().mean() for strength in (0.25, 0.6, 1.0)
    ]
    assert difference == sorted(difference) and difference[0] < 0.6 * difference[-1]


def test_outlines_have_no_gaps_and_flat_areas_have_none():
    net, _ = load_checkpoint(earlier_versions_dir() / "cel-3.safetensors")
    rows, columns = torch.meshgrid(torch.arange(96.0), torch.arange(96.0), indexing="ij")
    inside = (rows - 48) ** 2 + (columns - 48) ** 2 < 30**2
    image = torch.where(inside, torch.tensor([0.4, 0.2, 0.2])[:, None, None], torch.tensor(0.9))[None]
    with torch.no_grad():
        line = net(image)[0, 3]
    around = [
        max(line[round(48 + r * np.sin(angle)), round(48 + r * np.cos(angle))] for r in range(23, 32))
        for angle in np.linspace(0, 2 * np.pi, 60)
    ]
    assert min(around) > 0.3
    assert line[44:52, 44:52].max() < 0.05


@pytest.mark.parametrize(
    "make", [lambda: RedrawParams(width=12), lambda: RedrawLook(tolerance=0), lambda: RedrawLook(melted=99)]
)
def test_invalid_sizes_and_grades_are_refused(make):
    with pytest.raises(ConfigError, match="redraw"):
        make()
