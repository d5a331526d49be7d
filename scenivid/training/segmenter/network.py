"""The segmentation network in torch, and its export to the file that scenivid reads."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn
from torch.nn import functional
from torch.nn.utils.fusion import fuse_conv_bn_eval

from scenivid.perception.segmenter_network import STAGE_COUNT, blocks, segment
from scenivid.perception.segmenter_tensors import TensorOperations
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.styles.checkpoint import ModelCard, write_tensors

_NORMALISED = ("lateral32", "lateral16", "lateral8", "lateral4", "mix32", "mix16", "mix8")
"""Layers with batch normalisation, which the export folds into the convolution."""
_INT8_FROM = 20_000
"""Pointwise encoder weights with this many values are stored as int8; that keeps the file below 4 MB."""


class EncoderDecoder(nn.Module, TensorOperations):
    """An EfficientNet-Lite0 encoder and named convolutions after it: `SegmenterOperations` in PyTorch.

    Args:
        backbone: the encoder's initial weights.
        shapes: input channels, output channels and kernel size of each convolution of the decoder.
        normalised: those that batch normalisation follows.
        stages: how many stages the encoder has.
    """

    def __init__(
        self,
        backbone: EfficientNetLite0,
        shapes: Mapping[str, tuple[int, int, int]],
        normalised: Sequence[str],
        stages: int = STAGE_COUNT,
    ) -> None:
        super().__init__()
        self.encoder = nn.ModuleDict({"stem": backbone.stem[0]})
        for stage, index, _ in blocks(stages):
            block = backbone.stages.get_submodule(f"{stage}.{index}")
            layers = [layer for layer in block.modules() if isinstance(layer, nn.Conv2d)]
            for role, layer in zip(("project", "depthwise", "expand"), reversed(layers), strict=False):
                self.encoder[f"block{stage}{index}_{role}"] = layer
        self.decoder = nn.ModuleDict({name: nn.Conv2d(*shape) for name, shape in shapes.items()})
        self.norms = nn.ModuleDict({name: nn.BatchNorm2d(shapes[name][1]) for name in normalised})
        self.requires_grad_().to(memory_format=torch.channels_last)

    def start_from(self, arrays: Mapping[str, Any]) -> None:
        """Take over exported weights, whose batch normalisation is folded in. Added channels start inert.

        Raises:
            ValueError: a layer is narrower than the exported one.
        """
        self.norms.clear()
        with torch.no_grad():
            for name, layer in (*self.encoder.items(), *self.decoder.items()):
                weight, bias = layer.get_parameter("weight"), layer.get_parameter("bias")
                outputs, inputs = arrays[f"{name}.weight"].shape[:2]
                if outputs > weight.shape[0] or inputs > weight.shape[1]:
                    raise ValueError(f"its layer {name} is wider than the recipe's")
                weight[:outputs] = 0
                weight[:outputs, :inputs] = torch.from_numpy(arrays[f"{name}.weight"])
                bias[:outputs] = torch.from_numpy(arrays[f"{name}.bias"])
                if name == "coarse":
                    bias[outputs:] = -3

    def export(self, path: Path, card: ModelCard) -> None:
        """Write the weights as float16, and the largest as int8 with a scale for each output channel."""
        training, stored = self.training, {}
        self.eval()
        for name, layer in (*self.encoder.items(), *self.decoder.items()):
            folded: Any = fuse_conv_bn_eval(layer, self.norms[name]) if name in self.norms else layer  # type: ignore[type-var, arg-type]
            weight = folded.weight.detach().cpu().contiguous()
            stored[f"{name}.bias"] = folded.bias.detach().cpu().half()
            stored[f"{name}.weight"] = weight.half()
            if name.startswith("block") and weight.numel() >= _INT8_FROM and weight.shape[2] == 1:
                scale = weight.abs().amax((1, 2, 3), keepdim=True).clamp(1e-12) / 127
                stored[f"{name}.weight"] = (weight / scale).round().to(torch.int8)
                stored[f"{name}.scale"] = scale
        self.train(training)
        write_tensors(path, stored, card)

    def convolve(self, name: str, x: Tensor, stride: int = 1) -> Tensor:
        layer: Any = self.encoder[name] if name in self.encoder else self.decoder[name]
        padding = layer.kernel_size[0] // 2
        if stride > 1 and x.requires_grad and x.dtype == torch.bfloat16 and x.is_cpu:
            # oneDNN's gradient of a strided depthwise convolution is slower than that of the whole one.
            return functional.avg_pool2d(self.convolve(name, x), 1, stride)
        # A dilation leaves a pointwise kernel unchanged, but makes torch choose oneDNN, which is faster.
        dilation = 2 if x.is_cpu and not padding else 1
        x = functional.conv2d(x, layer.weight, layer.bias, stride, padding, dilation, layer.groups)
        return self.norms[name](x) if name in self.norms else x


class SegmenterNetwork(EncoderDecoder):
    """The trainable segmenter: an EfficientNet-Lite0 encoder and a small decoder, in PyTorch.

    Args:
        backbone: the encoder's initial weights.
        classes: their number, the background included.
        widths: the decoder's channels at strides 32, 16, 8, 4 and 2.
    """

    def __init__(self, backbone: EfficientNetLite0, classes: int, widths: Sequence[int]) -> None:
        super().__init__(backbone, _decoder_shapes(classes, widths), _NORMALISED)

    def forward(self, image: Tensor) -> tuple[Tensor, Tensor, Tensor]:
        return segment(self, image)


def _decoder_shapes(classes: int, widths: Sequence[int]) -> dict[str, tuple[int, int, int]]:
    """Input channels, output channels and kernel size of each convolution."""
    c32, c16, c8, c4, c2 = widths
    return {
        "lateral32": (193, 2 * c32, 1),
        "lateral16": (116, c32, 1),
        "scene": (3 * c32, c32, 1),
        "reduce32": (2 * c32, c32, 1),
        "context32": (c32, c32, 1),
        "mix32": (c32, c32, 3),
        "mix16": (c32, c16, 3),
        "reduce16": (c16, c8, 1),
        "lateral8": (43, c8, 1),
        "mix8": (c8, c8, 3),
        "reduce8": (c8, c4, 1),
        "lateral4": (30, c4, 1),
        "mix4": (c4, c4, 3),
        "reduce4": (c4, c2, 1),
        "lateral2": (6, c2, 3),
        "fine": (c2, classes - 1, 1),
        "coarse": (c8, classes - 1, 1),
        "presence": (c32, 1, 1),
    }
