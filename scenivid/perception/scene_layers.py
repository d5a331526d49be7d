"""The architecture of the scene model, written once for OpenVINO and torch.

The encoder is DINOv2's vision transformer (Oquab et al. 2023), frozen and without its last two blocks. The
decoder mixes the features of three of its blocks over neighbouring patches, and predicts 2×2 cells for each
patch. Two narrower decoders find the eyes and noses of pets, and the sky. Widths are those of the weights.
"""

from __future__ import annotations

from typing import Any, Protocol

from scenivid.perception.segmenter_network import SegmenterOperations

PATCH = 14
"""Side of a patch, in pixels. The input's height and width are multiples of this."""
CELLS = 2
"""Number of the output's cells along each side of a patch."""
TAPS = (4, 7, 10)
"""The numbers of blocks after which features are read. Early ones keep the edges within a patch."""
HEAD_WIDTH = 64
"""Channels of an attention head."""
EPSILON = 1e-6
"""Added to the variance in a layer normalisation."""
MIXERS = ("mix1", "mix2")
"""A decoder's residual blocks."""
PET_PREFIX = "pets_"
SKY_PREFIX = "sky_"
"""They begin the names of the narrower decoders' layers."""


class DecoderOperations(SegmenterOperations, Protocol):
    """What a backend provides for the decoder."""

    def shuffle(self, x: Any) -> Any:
        """Pixel shuffle: [N, C * CELLS², H, W] to [N, C, H * CELLS, W * CELLS]."""


class SceneOperations(DecoderOperations, Protocol):
    """What a backend provides for the whole model. Maps are [1, C, H, W], and tokens [1, T, C]."""

    def constant(self, name: str) -> Any:
        """The named array."""

    def embed(self, name: str, image: Any) -> Any:
        """The named convolution with its bias, a stride of `PATCH` and no padding."""

    def resize(self, x: Any, like: Any) -> Any:
        """Bicubic interpolation of a map to the height and width of another."""

    def to_tokens(self, first: Any, x: Any) -> Any:
        """The token `first`, followed by the pixels of a map in reading order."""

    def to_map(self, tokens: Any, like: Any) -> Any:
        """The inverse of `to_tokens`, with the shape of the map `like`."""

    def linear(self, name: str, tokens: Any) -> Any:
        """The named linear layer with its bias."""

    def normalize(self, tokens: Any) -> Any:
        """Layer normalisation without a gain or bias."""

    def gelu(self, x: Any) -> Any:
        """The exact GELU."""

    def attend(self, query: Any, key: Any, value: Any) -> Any:
        """Scaled dot-product attention of tokens, in heads of `HEAD_WIDTH` channels."""

    def softmax(self, logits: Any) -> Any:
        """Softmax over the channels of a map."""


def classify(op: SceneOperations, rgb: Any) -> Any:
    """Map sRGB in 0..1, [1, 3, H, W], to K classes, 2 maps of pets and 2 of the sky, [1, K + 4, H/7, W/7]."""
    features = encode(op, rgb)
    classes = op.softmax(decode(op, features))
    pets, sky = (op.sigmoid(decode(op, features, prefix)) for prefix in (PET_PREFIX, SKY_PREFIX))
    return op.concatenate([classes, pets, sky])


def encode(op: SceneOperations, rgb: Any) -> Any:
    """Map sRGB in 0..1, [1, 3, H, W], to the normalised features at `TAPS`, [1, 3 C, H/14, W/14]."""
    patches = op.embed("patches", (rgb - op.constant("mean")) / op.constant("deviation"))
    patches = patches + op.resize(op.constant("positions"), patches)
    tokens = op.to_tokens(op.constant("class_token"), patches)
    maps = []
    for block in range(TAPS[-1]):
        tokens = _transform(op, f"block{block}", tokens)
        if block + 1 in TAPS:
            maps.append(op.to_map(op.normalize(tokens), patches))
    return op.concatenate(maps)


def decode(op: DecoderOperations, features: Any, prefix: str = "") -> Any:
    """Map the result of `encode`, [N, 3 C, h, w], to logits, [N, K, 2 h, 2 w]."""
    x = op.convolve(f"{prefix}reduce", features)
    for mixer in MIXERS:
        name = prefix + mixer
        neighbours = op.convolve(f"{name}_depthwise", x)
        x = x + op.convolve(f"{name}_project", op.relu6(op.convolve(f"{name}_expand", neighbours)))
    cells = op.relu6(op.shuffle(op.convolve(f"{prefix}cells", x)))
    return op.convolve(f"{prefix}logits", cells)


def _transform(op: SceneOperations, name: str, tokens: Any) -> Any:
    """One transformer block. Its normalisations' and residuals' gains are folded into the linear layers."""
    x = op.normalize(tokens)
    query, key, value = (op.linear(f"{name}_{part}", x) for part in ("query", "key", "value"))
    tokens = tokens + op.linear(f"{name}_merge", op.attend(query, key, value))
    hidden = op.gelu(op.linear(f"{name}_expand", op.normalize(tokens)))
    return tokens + op.linear(f"{name}_project", hidden)
