"""Lite: our fast feed-forward generators, without any normalisation that depends on the data.

Every output pixel is a fixed function of the pixels within `Lite.radius`, so tiles join exactly and nothing
can pump or flicker of its own accord. Shaped for CPUs: the image enters by a convolution of stride 4, the
work happens at 1/4, 1/8 and 1/16 of the size, and a thin head at 1/2, which sees the image again, draws crisp
edges and lines. Besides colours it predicts how far they cover the image, so that texture can vanish under
paint and letters can show through:

    flat = x + cover · (base − x) + colour,   0 ≤ cover ≤ 1

where base is the image under a flat brush (`brush`), or middle grey for networks without one. A
separate map can turn each colour of base into one of paint, independent of its surroundings, so it
generalises from few pictures. The network also returns a line field, which `ink.compose` draws over
the colours.

Convolutions pad with zeros, which is free. To hide the border, the frame is first extended by `BORDER`
pixels, whose results are discarded. A network with a dial has a strength control: see `apply_dial`. Channels
are multiples of 8 and memory is channels-last, as matrix units work best.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, Self

import torch.nn.functional as F
from torch import Tensor, nn, no_grad, zeros

from scenivid.styles.card import MIN_MODEL_STRENGTH
from scenivid.styles.lite.brush import dabbed
from scenivid.styles.lite.shape import (
    BORDER,
    MULTIPLE,
    SLOPE,
    LiteParams,
    apply_dial,
    receptive_radius,
)

__all__ = ["BORDER", "MIN_MODEL_STRENGTH", "Lite", "LiteParams", "receptive_radius"]


class Block(nn.Module):
    """x + conv(act(conv(x)))."""

    def __init__(self, width: int, dilation: int = 1) -> None:
        super().__init__()
        self.first = nn.Conv2d(width, width, 3, padding=dilation, dilation=dilation)
        self.second = nn.Conv2d(width, width, 3, padding=1)

    def forward(self, x: Tensor) -> Tensor:
        residual: Tensor = self.second(activate(self.first(x)))
        return x + residual


class Dialled(nn.Module):
    """A network that has a strength control if its `params`, a frozen dataclass, have `dial` set."""

    params: Any

    def add_dial(self) -> None:
        """Create the dial; call this after creating all convolutions."""
        widths = [conv.out_channels for conv in self._convolutions().values()] if self.params.dial else []
        self.dial_gain = nn.ParameterList(nn.Parameter(zeros(width)) for width in widths)
        self.dial_shift = nn.ParameterList(nn.Parameter(zeros(width)) for width in widths)

    def with_strength(self, strength: float) -> Self:
        """A copy without a dial, at a strength from `MIN_MODEL_STRENGTH` to 1; itself if it has no dial."""
        if not self.params.dial:
            return self
        fixed = type(self)(replace(self.params, dial=False)).to(next(self.parameters()))
        fixed.load_state_dict(self.weights_at(strength))
        return fixed.train(self.training)

    def weights_at(self, strength: float) -> dict[str, Tensor]:
        """The convolutions' weights and biases at a strength, by name, with gradients to the dial."""
        return apply_dial(self.state_dict(keep_vars=True), list(self._convolutions()), strength)

    def _convolutions(self) -> dict[str, nn.Conv2d]:
        return {name: module for name, module in self.named_modules() if isinstance(module, nn.Conv2d)}


class Lite(Dialled):
    """[N, 3, H, W] in [0, 1] to [N, 4, H, W]: flat RGB and a line field, all in [0, 1] (3 without lines).

    H and W are multiples of `multiple`. Paint and image are added in full precision, whatever the precision
    of the weights. In training mode the sum is returned as it is, so that no gradient is lost, and the border
    is the caller's to leave out; in eval mode the result is clamped.
    """

    multiple = MULTIPLE

    feature_layers = (0, 1, 2, 3)
    """The image, and the features at 1/4, 1/8 and 1/16 of its size."""

    def __init__(self, params: LiteParams | None = None) -> None:
        super().__init__()
        self.params = params = params or LiteParams()
        quarter, eighth, sixteenth = params.widths
        self.stem = nn.Conv2d(3, quarter, 8, stride=4, padding=2)
        self.encode4 = _blocks(quarter, [1] * params.encode_blocks[0])
        self.down8 = nn.Conv2d(quarter, eighth, 2, stride=2)
        self.encode8 = _blocks(eighth, [1] * params.encode_blocks[1])
        self.down16 = nn.Conv2d(eighth, sixteenth, 2, stride=2)
        self.middle = _blocks(sixteenth, params.middle_dilations)
        self.up8 = nn.Conv2d(sixteenth, eighth, 1)
        self.decode8 = _blocks(eighth, [1] * params.decode_blocks[1])
        self.up4 = nn.Conv2d(eighth, quarter, 1)
        self.decode4 = _blocks(quarter, [1] * params.decode_blocks[0])
        self.up2 = nn.Conv2d(quarter, 4 * params.head, 1)
        self.head = nn.Conv2d(params.head, params.head, 3, padding=1)
        self.glance = nn.Conv2d(3, params.head, 4, stride=2, padding=1)
        self.cover = nn.Conv2d(params.head, 4, 3, padding=1)
        self.out = nn.Conv2d(params.head, 4 * self.channels, 3, padding=1)
        if params.tone:
            self.tone = nn.Sequential(
                nn.Conv2d(3, params.tone, 2, stride=2),
                nn.LeakyReLU(SLOPE),
                nn.Conv2d(params.tone, params.tone, 1),
                nn.LeakyReLU(SLOPE),
                nn.Conv2d(params.tone, 3, 1),
            )
        self._initialise()
        self.add_dial()

    @property
    def channels(self) -> int:
        """Channels of the output: 3, or 4 with a line field."""
        return 4 if self.params.line else 3

    @property
    def radius(self) -> int:
        """Farthest pixel, in rows or columns, that an output pixel depends on (exact)."""
        return receptive_radius(self.params)

    @property
    def feature_channels(self) -> tuple[int, ...]:
        """Channels of each layer that `encode` gives, 0 to 3."""
        return (3, *self.params.widths)

    def forward(self, x: Tensor) -> Tensor:
        if self.training:
            return self._decode(x, self.encode(x))
        x = F.pad(x, (BORDER,) * 4, mode="replicate")
        y = self._decode(x, self.encode(x))
        return y[..., BORDER:-BORDER, BORDER:-BORDER].clamp(0, 1)

    def forward_with_features(self, x: Tensor) -> tuple[Tensor, list[Tensor]]:
        """The results of `forward` (in training mode) and of `encode`, from one pass."""
        features = self.encode(x)
        return self._decode(x, features), features

    def encode(self, x: Tensor, layers: Sequence[int] = feature_layers) -> list[Tensor]:
        """Features of [N, 3, H, W] in [0, 1] for patch-wise losses, from any of `feature_layers`."""
        seen = x.to(self.stem.weight.dtype)
        quarter = self.encode4(activate(self.stem(seen)))
        eighth = self.encode8(self.down8(quarter))
        sixteenth = self.middle(self.down16(eighth))
        features = seen, quarter, eighth, sixteenth
        return [features[layer] for layer in layers]

    def _decode(self, x: Tensor, skips: list[Tensor]) -> Tensor:
        seen, quarter, eighth, sixteenth = skips
        y = self.decode8(eighth + upsample(self.up8(sixteenth)))
        y = self.decode4(quarter + upsample(self.up4(y)))
        y = F.pixel_shuffle(activate(self.up2(y)), 2)
        y = activate(self.head(y) + self.glance(seen))
        cover = F.pixel_shuffle(self.cover(y), 2).float().clamp(0, 1)
        paint, x = F.pixel_shuffle(self.out(y), 2).float(), x.float()
        base = dabbed(x, self.params.brush) if self.params.brush else None
        flat = x + cover * ((0.5 if base is None else base) - x)
        if base is not None and self.params.tone:
            flat = flat + upsample(self.tone(base.to(self.stem.weight.dtype)).float())
        return F.pad(flat, (0, 0, 0, 0, 0, self.channels - 3)) + paint

    @no_grad()
    def _initialise(self) -> None:
        """He initialisation; residual branches start small, paint near zero, covering half of the image."""
        scales = {"out": 0.002, "cover": 0.02, "tone.4": 0.02}
        for name, conv in self._convolutions().items():
            assert conv.bias is not None
            nn.init.kaiming_normal_(conv.weight, a=SLOPE)
            conv.weight.mul_(0.2 if name.endswith(".second") else scales.get(name, 1))
            conv.bias.fill_(0.5 if name == "cover" else 0)


def _blocks(width: int, dilations: Sequence[int]) -> nn.Sequential:
    return nn.Sequential(*(Block(width, dilation) for dilation in dilations))


def activate(x: Tensor) -> Tensor:
    return F.leaky_relu(x, SLOPE)


def upsample(x: Tensor) -> Tensor:
    return F.interpolate(x, scale_factor=2, mode="bilinear", align_corners=False)
