"""The architecture of the overlay matte, written once for OpenVINO and torch.

It is a U-Net (Ronneberger et al. 2015) with additive skip connections. Its last layer predicts the four
pixels of each 2×2 block, so no layer works at the full resolution. Widths and kernel sizes are those of the
weights.
"""

from __future__ import annotations

from typing import Any

from scenivid.perception.segmenter_network import SegmenterOperations

LEVELS = (4, 8, 16, 32)
"""The strides of the feature maps after the stem's."""


def find_overlays(op: SegmenterOperations, image: Any) -> Any:
    """Map RGB in -1..1, [N, 3, H, W], to the logits of each 2×2 block in reading order, [N, 4, H/2, W/2]."""
    x = op.relu6(op.convolve("stem", image, 2))
    skips = [op.convolve("lateral", x)]
    for stride in LEVELS:
        x = op.relu6(op.convolve(f"down{stride}", x, 2))
        x = op.relu6(op.convolve(f"encode{stride}", x) + x)
        skips.append(x)
    skips.pop()
    for stride in reversed(LEVELS):
        x = op.upsample(op.convolve(f"reduce{stride}", x)) + skips.pop()
        x = op.relu6(op.convolve(f"decode{stride // 2}", x) if skips else x)
    return op.convolve("logits", x)
