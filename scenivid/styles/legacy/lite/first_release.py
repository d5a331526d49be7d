"""Reads style files of the first release, whose Lite networks had no line field and another shape.

They can be used but no longer trained. The image enters through a 2 × 2 space-to-depth, and the network's
output is added to it. All padding replicates; H and W are multiples of 16.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import torch.nn.functional as F
from torch import Tensor, cat, nn

from scenivid.errors import ConfigError
from scenivid.styles.legacy.lite.dial import Dialled
from scenivid.styles.legacy.lite.network import _act, _double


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
    """[N, 3, H, W] in [0, 1] to the same."""

    multiple = 16

    def __init__(self, params: OldLiteParams | None = None) -> None:
        super().__init__()
        self.params = params = params or OldLiteParams()
        half, quarter, eighth, sixteenth = params.widths
        self.stem = nn.Conv2d(12, half, 3)
        self.down4 = nn.Conv2d(half, quarter, 3)
        self.encode4 = _blocks(quarter, [1] * params.encode_blocks[0])
        self.down8 = nn.Conv2d(quarter, eighth, 3)
        self.encode8 = _blocks(eighth, [1] * params.encode_blocks[1])
        self.down16 = nn.Conv2d(eighth, sixteenth, 3)
        self.middle = _blocks(sixteenth, params.middle_dilations)
        self.up8 = nn.Conv2d(sixteenth, eighth, 1)
        self.decode8 = _blocks(eighth, [1] * params.decode_blocks[1])
        self.up4 = nn.Conv2d(eighth, quarter, 1)
        self.decode4 = _blocks(quarter, [1] * params.decode_blocks[0])
        self.up2 = nn.Conv2d(quarter, half, 1)
        self.decode2 = nn.Conv2d(half, half, 3)
        self.up1 = nn.Conv2d(half, params.head - 3, 1)
        self.head = nn.Conv2d(params.head, params.head, 3)
        self.out = nn.Conv2d(params.head, 3, 3)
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

    def last(self) -> list[nn.Conv2d]:
        return [self.out]

    def forward(self, x: Tensor) -> Tensor:
        seen = x.to(self.stem.weight.dtype)
        half = _act(_conv3(self.stem, F.pixel_unshuffle(seen, 2)))
        quarter = self.encode4(_conv3(self.down4, F.avg_pool2d(half, 2)))
        eighth = self.encode8(_conv3(self.down8, F.avg_pool2d(quarter, 2)))
        y = self.middle(_conv3(self.down16, F.avg_pool2d(eighth, 2)))
        y = self.decode8(eighth + _double(self.up8(y)))
        y = self.decode4(quarter + _double(self.up4(y)))
        y = _act(half + _double(self.up2(y)))
        y = self.up1(_act(_conv3(self.decode2, y)))
        y = _act(_conv3(self.head, cat([_double(y), seen], 1)))
        return (x.float() + _conv3(self.out, y).float()).clamp(0, 1)


class _Block(nn.Module):
    """x + conv(act(conv(x))), replicated once at the border for both convolutions."""

    def __init__(self, width: int, dilation: int) -> None:
        super().__init__()
        self.first = nn.Conv2d(width, width, 3, dilation=dilation)
        self.second = nn.Conv2d(width, width, 3)

    def forward(self, x: Tensor) -> Tensor:
        around = self.first.dilation[0] + 1
        residual: Tensor = self.second(_act(self.first(F.pad(x, (around,) * 4, mode="replicate"))))
        return x + residual


def _blocks(width: int, dilations: Sequence[int]) -> nn.Sequential:
    return nn.Sequential(*(_Block(width, dilation) for dilation in dilations))


def _conv3(conv: nn.Conv2d, x: Tensor) -> Tensor:
    result: Tensor = conv(F.pad(x, (1, 1, 1, 1), mode="replicate"))
    return result
