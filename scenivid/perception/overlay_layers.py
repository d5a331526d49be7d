"""The architecture of the overlay matte, written once for OpenVINO and torch.

It is a U-Net (Ronneberger et al. 2015) with additive skip connections. Its last layer predicts the four
pixels of each 2×2 block, so no layer works at the full resolution. Widths and kernel sizes are those of the
weights. A small head finds print, which is filmed lettering, in the U-Net's features.
"""

from __future__ import annotations

from typing import Any

from scenivid.perception.segmenter_network import SegmenterOperations

LEVELS = (4, 8, 16, 32)
"""The strides of the feature maps after the stem's."""
PRINT_STRIDE = 8
PRINT_BLOCKS = 2


def find_overlays(op: SegmenterOperations, image: Any) -> tuple[Any, tuple[Any, Any]]:
    """Map RGB in -1..1, [N, 3, H, W], to logits and to the features of `find_print`.

    The logits are those of each 2×2 block in reading order, [N, 4, H/2, W/2].
    """
    x = op.relu6(op.convolve("stem", image, 2))
    encoded = {2: op.convolve("lateral", x)}
    for stride in LEVELS:
        x = op.relu6(op.convolve(f"down{stride}", x, 2))
        x = encoded[stride] = op.relu6(op.convolve(f"encode{stride}", x) + x)
    decoded = {}
    for stride in reversed(LEVELS):
        finer = stride // 2
        x = op.upsample(op.convolve(f"reduce{stride}", x)) + encoded[finer]
        x = decoded[finer] = op.relu6(op.convolve(f"decode{finer}", x) if finer in LEVELS else x)
    fine = op.concatenate([op.halve(encoded[4]), op.halve(decoded[4]), encoded[8], decoded[8]])
    coarse = op.concatenate([encoded[16], decoded[16]])
    return op.convolve("logits", x), (fine, coarse)


def find_print(op: SegmenterOperations, fine: Any, coarse: Any) -> Any:
    """Map those features to the logits of lying in a line of text, [N, 1, H/8, W/8]."""
    context = op.upsample(op.convolve("print_coarse", coarse))
    x = op.relu6(op.convolve("print_fine", fine) + context)
    for block in range(PRINT_BLOCKS):
        spread = op.relu6(op.convolve(f"print_spread{block}", x))
        x = op.relu6(op.convolve(f"print_mix{block}", spread) + x)
    return op.convolve("print_logits", x)
