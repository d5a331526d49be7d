"""The architecture of the sky segmenter and the people parser, written once for OpenVINO and torch.

The encoder is EfficientNet-Lite0 (Tan & Le 2019) without its last stage. The decoder is a feature pyramid
with two kinds of context: pooled features of the whole image, which distinguish a wall from a sky of the same
colour, and each pixel's distance from the mean colour of class 1 (sky, or skin), which finds the gaps between
branches and between fingers. Class 0 is the background. Its logit is fixed at 0, so K classes have K - 1
logits. Widths and kernel sizes are those of the weights.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, Protocol

STRIDE = 32
"""The input's height and width are multiples of this."""
_STAGES = ((1, 1), (2, 2), (2, 2), (3, 2), (3, 1), (4, 2))
"""Number of blocks and stride of each encoder stage."""
STAGE_COUNT = len(_STAGES)
_TAPS = (1, 2, 4, 5)
"""The last stages at strides 4, 8, 16 and 32."""


class SegmenterOperations(Protocol):
    """What a backend provides. Tensors are [N, C, H, W] and support +, -, * and /."""

    def convolve(self, name: str, x: Any, stride: int = 1) -> Any:
        """The named convolution with its bias and 'same' zero padding; its weights give kernel and groups."""

    def relu6(self, x: Any) -> Any:
        """Clamp to 0..6."""

    def sigmoid(self, x: Any) -> Any:
        """The logistic function."""

    def first_class(self, logits: Any) -> Any:
        """The probability of class 1, [N, 1, H, W]."""

    def concatenate(self, parts: Sequence[Any]) -> Any:
        """Join along the channels."""

    def mean(self, x: Any) -> Any:
        """Mean over height and width, [N, C, 1, 1]."""

    def halve(self, x: Any) -> Any:
        """Mean of each 2×2 block."""

    def upsample(self, x: Any) -> Any:
        """Bilinear upsampling by 2."""

    def offset(self, x: Any, value: float) -> Any:
        """Add a constant."""

    def rows(self, x: Any) -> Any:
        """Each pixel's height in the image, -1 at the top to 1 at the bottom, [N, 1, H, W]."""


def blocks(stages: int = STAGE_COUNT) -> Iterator[tuple[int, int, int]]:
    """The stage, the index within the stage and the stride of each block of the first encoder stages."""
    for stage, (count, stride) in enumerate(_STAGES[:stages]):
        for index in range(count):
            yield stage, index, 1 if index else stride


def segment(op: SegmenterOperations, image: Any) -> tuple[Any, Any, Any]:
    """Map RGB in -1..1 to class logits at strides 2 and 8, and a logit that any foreground is present."""
    maps, half = encode(op, image), op.halve(image)
    features, coarse, presence = locate(op, maps, half)
    return refine(op, features, coarse, maps[0], half), coarse, presence


def encode(op: SegmenterOperations, image: Any, stages: int = STAGE_COUNT) -> list[Any]:
    """Feature maps with 24, 40, 112 and 192 channels at strides 4 to 32 of an RGB image in -1..1.

    With fewer `stages`, the last maps are left out.
    """
    x = op.relu6(op.convolve("stem", image, 2))
    outputs = {}
    for stage, index, stride in blocks(stages):
        name = f"block{stage}{index}"
        y = op.relu6(op.convolve(f"{name}_expand", x)) if stage else x
        y = op.convolve(f"{name}_project", op.relu6(op.convolve(f"{name}_depthwise", y, stride)))
        x = outputs[stage] = x + y if index else y
    return [outputs[stage] for stage in _TAPS if stage < stages]


def locate(op: SegmenterOperations, maps: Sequence[Any], half: Any) -> tuple[Any, Any, Any]:
    """The decoder's features and logits at stride 8, and the logit that there is any foreground.

    Args:
        maps: the result of `encode`.
        half: the image at stride 2.
    """
    eighth = op.halve(op.halve(half))
    x32 = _layer(op, "lateral32", maps[3], op.rows(maps[3]))
    x16 = _layer(op, "lateral16", maps[2], op.halve(eighth), op.rows(maps[2]))
    scene = _layer(op, "scene", op.mean(x32), op.mean(x16))
    x32 = op.relu6(op.convolve("reduce32", x32) + op.convolve("context32", scene))
    x32 = x32 + _layer(op, "mix32", x32)
    x16 = _layer(op, "mix16", x16 + op.upsample(x32))
    x8 = op.upsample(op.convolve("reduce16", x16)) + _layer(op, "lateral8", maps[1], eighth)
    x8 = _layer(op, "mix8", x8)
    return x8, op.convolve("coarse", x8), op.convolve("presence", scene)


def refine(op: SegmenterOperations, x8: Any, coarse: Any, map4: Any, half: Any) -> Any:
    """Logits at stride 2, from the results of `locate`, the encoder's first map and the image."""
    quarter, weight = op.halve(half), op.first_class(coarse)
    colour = op.mean(weight * op.halve(quarter)) / op.offset(op.mean(weight), 1e-3)
    difference = half - colour
    contrast = difference * difference
    x4 = op.upsample(op.convolve("reduce8", x8)) + _layer(op, "lateral4", map4, quarter, op.halve(contrast))
    x2 = op.upsample(op.convolve("reduce4", _layer(op, "mix4", x4)))
    x2 = op.relu6(x2 + op.convolve("lateral2", op.concatenate([half, contrast])))
    return op.convolve("fine", x2) + op.upsample(op.upsample(coarse))


def _layer(op: SegmenterOperations, name: str, *parts: Any) -> Any:
    return op.relu6(op.convolve(name, op.concatenate(parts)))
