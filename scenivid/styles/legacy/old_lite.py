"""The lite network of the first release. Its cards have the architecture `lite`, and four widths."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

import torch.nn.functional as F
from torch import Tensor, cat, nn

from scenivid.errors import ConfigError
from scenivid.styles.lite.network import Dialled, activate, upsample


@dataclass(frozen=True)
class OldLiteParams:
    """Parameters on the cards of the old files; see `LiteParams`."""

    widths: tuple[int, int, int, int] = (32, 64, 96, 96)
    """Channels at 1/2, 1/4, 1/8 and 1/16 of the size."""
    encode_blocks: tuple[int, int] = (1, 1)
    middle_dilations: tuple[int, ...] = (1, 2, 2)
    decode_blocks: tuple[int, int] = (3, 1)
    head: int = 16
    """Channels at full resolution, the three of the image included."""
    dial: bool = False

    def __post_init__(self) -> None:
        counts = *self.encode_blocks, *self.decode_blocks
        widths = *self.widths, self.head
        if len(widths) != 5 or len(counts) != 4 or any(width < 16 or width % 16 for width in widths):
            raise ConfigError(
                "lite: widths takes four multiples of 16; encode_blocks and decode_blocks two numbers each"
            )


class OldLite(Dialled):
    """The network in style files of the first release: [N, 3, H, W] in [0, 1] to the same.

    It has no line field and another shape, and can be used but no longer trained. The image enters through a
    2 × 2 space-to-depth, and the network's output is added to it. All padding replicates; H and W are
    multiples of 16.
    """

    multiple = 16

    def __init__(self, params: OldLiteParams | None = None) -> None:
        super().__init__()
        self.params = params = params or OldLiteParams()
        half, quarter, eighth, sixteenth = params.widths
        conv3 = partial(nn.Conv2d, kernel_size=3, padding=1, padding_mode="replicate")
        self.stem = conv3(12, half)
        self.down4 = conv3(half, quarter)
        self.encode4 = _blocks(quarter, [1] * params.encode_blocks[0])
        self.down8 = conv3(quarter, eighth)
        self.encode8 = _blocks(eighth, [1] * params.encode_blocks[1])
        self.down16 = conv3(eighth, sixteenth)
        self.middle = _blocks(sixteenth, params.middle_dilations)
        self.up8 = nn.Conv2d(sixteenth, eighth, 1)
        self.decode8 = _blocks(eighth, [1] * params.decode_blocks[1])
        self.up4 = nn.Conv2d(eighth, quarter, 1)
        self.decode4 = _blocks(quarter, [1] * params.decode_blocks[0])
        self.up2 = nn.Conv2d(quarter, half, 1)
        self.decode2 = conv3(half, half)
        self.up1 = nn.Conv2d(half, params.head - 3, 1)
        self.head = conv3(params.head, params.head)
        self.out = conv3(params.head, 3)
        self.add_dial()

    @property
    def radius(self) -> int:
        """Upper bound of the distance, in pixels, that an output pixel depends on."""
        params: OldLiteParams = self.params
        sixteenth = sum(dilation + 1 for dilation in params.middle_dilations) + 2
        eighth, quarter = (
            2 * (down + up) + 2
            for down, up in zip(params.encode_blocks[::-1], params.decode_blocks[::-1], strict=True)
        )
        return 16 * sixteenth + 8 * eighth + 4 * quarter + 2 * 4 + 2

    def forward(self, x: Tensor) -> Tensor:
        seen = x.to(self.stem.weight.dtype)
        half = activate(self.stem(F.pixel_unshuffle(seen, 2)))
        quarter = self.encode4(self.down4(F.avg_pool2d(half, 2)))
        eighth = self.encode8(self.down8(F.avg_pool2d(quarter, 2)))
        y = self.middle(self.down16(F.avg_pool2d(eighth, 2)))
        y = self.decode8(eighth + upsample(self.up8(y)))
        y = self.decode4(quarter + upsample(self.up4(y)))
        y = activate(half + upsample(self.up2(y)))
        y = self.up1(activate(self.decode2(y)))
        y = activate(self.head(cat([upsample(y), seen], 1)))
        change: Tensor = self.out(y)
        return (x.float() + change.float()).clamp(0, 1)


def _blocks(width: int, dilations: Sequence[int]) -> nn.Sequential:
    return nn.Sequential(*(_Block(width, dilation) for dilation in dilations))


class _Block(nn.Module):
    """x + conv(act(conv(x))), replicated once at the border for both convolutions."""

    def __init__(self, width: int, dilation: int) -> None:
        super().__init__()
        self.first = nn.Conv2d(width, width, 3, dilation=dilation)
        self.second = nn.Conv2d(width, width, 3)

    def forward(self, x: Tensor) -> Tensor:
        around = self.first.dilation[0] + 1
        residual: Tensor = self.second(activate(self.first(F.pad(x, (around,) * 4, mode="replicate"))))
        return x + residual
