"""The trainable layers of `find_print`."""

from __future__ import annotations

import torch
from torch import Tensor, nn

from scenivid.perception.overlay_layers import PRINT_BLOCKS, find_print
from scenivid.perception.segmenter_tensors import TensorOperations


class PrintHead(nn.Module, TensorOperations):
    """Maps the features of a matte with these `widths` to logits. Untrained, it finds nothing."""

    def __init__(self, widths: tuple[int, ...], width: int = 32) -> None:
        super().__init__()
        layers = {
            "print_fine": nn.Conv2d(2 * (widths[1] + widths[2]), width, 1),
            "print_coarse": nn.Conv2d(2 * widths[3], width, 1),
            "print_logits": nn.Conv2d(width, 1, 3, padding=1),
        }
        for block in range(PRINT_BLOCKS):
            layers[f"print_spread{block}"] = nn.Conv2d(width, width, 5, padding=2, groups=width)
            layers[f"print_mix{block}"] = nn.Conv2d(width, width, 1)
        self.layers = nn.ModuleDict(layers)
        nn.init.zeros_(layers["print_logits"].weight)
        nn.init.constant_(layers["print_logits"].bias, -2)
        self.to(memory_format=torch.channels_last)

    def forward(self, fine: Tensor, coarse: Tensor) -> Tensor:
        """The logits, [N, H/8, W/8]."""
        return find_print(self, fine, coarse)[:, 0]

    def convolve(self, name: str, x: Tensor, stride: int = 1) -> Tensor:
        return self.layers[name](x)

    def quantize(self) -> dict[str, Tensor]:
        """The tensors to store. The weights have 8 bits, with a scale for each output channel."""
        stored = {}
        for name, layer in self.layers.items():
            weight = layer.weight.detach().contiguous()
            scale = (weight.abs().amax((1, 2, 3), keepdim=True) / 127).clamp(1e-4).half()
            stored[f"{name}.weight"] = (weight / scale).round().clamp(-127, 127).to(torch.int8)
            stored[f"{name}.scale"] = scale
            stored[f"{name}.bias"] = layer.bias.detach().half()
        return stored
