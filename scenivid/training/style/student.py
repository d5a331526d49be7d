"""The built-in styles' U-Net, reparametrised for training: one matrix per convolution, all of similar scale.

The optimiser whitens the rows and columns of a matrix, so kernel and bias share one.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import astuple

import torch
from torch import Tensor, nn
from torch.func import functional_call

from scenivid.styles.int8 import CalibrationRanges
from scenivid.styles.pyramid.network import PyramidParams, UngradedPyramid
from scenivid.training.style.recipe import Emphasis

_MIXING = (1.0, 0.05, 0.05, 0.05)
_HEADS = {
    "head1": (_MIXING, (0.7, 0, 0, 0)),
    "head0": ((*_MIXING, 2.5, 2.5, 5, 3, 4, 3), (0.3, 0, 0, 0, 0, 0, 0, -3, -2, 0)),
}
"""Scale and initial value of each output channel of a head, in the order in which the network reads them."""
_STEM_GAIN = 14.0
"""Gain on the first kernels, because neighbouring pixels differ by only a small part of their range."""
_INITIAL_GAIN = {"stem": 1.0, "down": 1.0, "head": 0.08}
"""Scale of the random initial kernels by layer; 0.5 for the others."""
_COLOUR_KERNELS = 4
"""Kernels of a stem that are initialised to see colours; the others see differences of brightness."""


class Student(nn.Module):
    """The U-Net without its colour grade; each layer's kernel and bias come from one trainable matrix."""

    def __init__(self, params: PyramidParams) -> None:
        super().__init__()
        self.drawing = UngradedPyramid(params).requires_grad_(False)
        self.matrices = nn.ParameterDict()
        for name, scales in _HEADS.items():
            self.register_buffer(name, torch.tensor(scales), persistent=False)
        for name, shape in params.layers().items():
            kernel = torch.randn(shape).flatten(2)
            kernel *= _INITIAL_GAIN.get(name[:-1], 0.5) / kernel[0].numel() ** 0.5
            if name.startswith("stem"):
                edges = (1.5 * kernel.mean(1, keepdim=True) + 0.3 * kernel)[_COLOUR_KERNELS:]
                kernel = torch.cat([0.15 * kernel[:_COLOUR_KERNELS], edges - edges.mean(2, keepdim=True)])
            self.matrices[name] = nn.functional.pad(kernel.flatten(1), (0, 1))

    def weights(self) -> dict[str, Tensor]:
        """Compute the U-Net's state dict of kernels and biases from the trainable matrices."""
        weights = {}
        for name, shape in self.drawing.params.layers().items():
            kernel, bias = self.matrices[name][:, :-1], self.matrices[name][:, -1]
            if name in _HEADS:
                scale, initial = self.get_buffer(name)
                kernel, bias = scale[:, None] * kernel, scale * bias + initial
            elif name.startswith("stem"):
                kernel = _STEM_GAIN * kernel
            kernel = kernel.reshape(shape).contiguous(memory_format=torch.channels_last)
            weights[f"convolutions.{name}.weight"] = kernel
            weights[f"convolutions.{name}.bias"] = bias.contiguous()
        return weights

    @torch.no_grad()
    def export_weights(self, emphasis: Emphasis) -> dict[str, Tensor]:
        """Return a CPU state dict for a weights file, with the `emphasis` gains in its last layer."""
        weights = {name: weight.cpu() for name, weight in self.weights().items()}
        gains, added = _emphasis(emphasis)
        weights["convolutions.head0.weight"] *= gains[:, None, None, None]
        weights["convolutions.head0.bias"] = gains * weights["convolutions.head0.bias"] + added
        return weights

    @torch.no_grad()
    def load_exported(self, weights: Mapping[str, Tensor], emphasis: Emphasis) -> None:
        """Set the trainable matrices from a saved state dict, undoing the last layer's `emphasis` gains."""
        for name, matrix in self.matrices.items():
            kernel, bias = (weights[f"convolutions.{name}.{kind}"].float() for kind in ("weight", "bias"))
            kernel = kernel.flatten(1)
            if name == "head0":
                gains, added = _emphasis(emphasis)
                kernel, bias = kernel / gains[:, None], (bias - added) / gains
            if name in _HEADS:
                scale, initial = torch.tensor(_HEADS[name])
                kernel, bias = kernel / scale[:, None], (bias - initial) / scale
            elif name.startswith("stem"):
                kernel = kernel / _STEM_GAIN
            matrix.copy_(torch.cat([kernel, bias[:, None]], 1))

    @torch.no_grad()
    def calibration_ranges(self, photos: Tensor) -> CalibrationRanges:
        """Return the (min, max) of each residual convolution's input on `photos`, for int8 quantization."""
        ranges = {self.drawing.convolutions[name]: (0.0, 0.0) for name in self.drawing.params.blocks()}

        def record(layer: nn.Module, inputs: tuple[Tensor, ...]) -> None:
            ranges[layer] = round(inputs[0].min().item(), 2), round(inputs[0].max().item(), 2)

        hooks = [layer.register_forward_pre_hook(record) for layer in ranges]
        self(photos)
        for hook in hooks:
            hook.remove()
        return tuple(ranges.values())

    def forward(self, photo: Tensor) -> Tensor:
        result: Tensor = functional_call(self.drawing, self.weights(), (photo,))
        return result


def _emphasis(emphasis: Emphasis) -> Tensor:
    """Convert the recipe's `emphasis` to a gain and a bias for each channel of the last layer, [2, 10]."""
    flatness, crispness, line, detail_bias, detail_gain = astuple(emphasis)
    gains = [1, 1, 1, 1, flatness, flatness, crispness, detail_gain, line, line]
    return torch.tensor([gains, [0] * 7 + [detail_bias, 0, 0]])
