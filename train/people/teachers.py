"""The models that label photographs: DETR finds boxes, SAM 2.1 cuts them out, and DINOv2 describes patches.

They need `pip install transformers timm`.
"""

from __future__ import annotations

from functools import cache
from typing import Any

import cv2
import numpy as np
import torch

from scenivid.machine.devices import has_native_bf16
from scenivid.pixels import IMAGENET_MEAN, IMAGENET_STD
from scenivid.similarity.dino import PATCH

_DETR = "facebook/detr-resnet-50"
_SAM = "facebook/sam2.1-hiera-tiny"
_DINO = "facebook/dinov2-base"
_DINO_LAYERS = 5, 10
"""The first keeps the edges within a patch, and the second says what it shows."""
COCO_PERSON = 1
"""COCO's class number."""


@torch.inference_mode()
def detect(rgb: np.ndarray, size: tuple[int, int]) -> tuple[np.ndarray, np.ndarray]:
    """Run DETR at a height and width.

    Returns:
        The left, top, right and bottom of 100 boxes as fractions of the image, [100, 4], and their
        probabilities of COCO's classes, [100, 91].
    """
    with fast_precision():
        found = _detr()(_as_input(rgb, size))
    # In bfloat16, a box would be off by several pixels.
    boxes = _detr().bbox_predictor(found.last_hidden_state[0].float()).sigmoid().numpy()
    centres, extents = np.hsplit(boxes, 2)
    corners = np.hstack([centres - extents / 2, centres + extents / 2]).clip(0, 1)
    return corners, found.logits[0].float().softmax(1)[:, :-1].numpy()


@torch.inference_mode()
def cut_out(rgb: np.ndarray, boxes: np.ndarray, side: int) -> tuple[np.ndarray, np.ndarray]:
    """Run SAM at `side` × `side` pixels, for boxes like those of `detect`.

    Returns:
        The logits of each box's mask, [n, side / 4, side / 4], and SAM's estimate of their IoU, [n].
    """
    sam = _sam(side)
    with fast_precision():
        embeddings = sam.get_image_embeddings(_as_input(rgb, (side, side)))
    found = sam(
        image_embeddings=[level.float() for level in embeddings],
        input_boxes=torch.from_numpy(boxes * side)[None].float(),
        multimask_output=False,
    )
    return found.pred_masks[0, :, 0].numpy(), found.iou_scores[0, :, 0].numpy()


@torch.inference_mode()
def describe_patches(rgb: np.ndarray, across: int) -> np.ndarray:
    """DINOv2's features of about `across` × `across` patches, as float16, [rows, columns, 1536]."""
    rows, columns = (round(across * side / np.sqrt(rgb[..., 0].size)) for side in rgb.shape[:2])
    dino = _dino()
    layers = dino(_as_input(rgb, (rows * PATCH, columns * PATCH)), output_hidden_states=True).hidden_states
    features = [torch.layer_norm(layers[index][0, 1:].float(), (768,)) for index in _DINO_LAYERS]
    return torch.cat(features, 1).reshape(rows, columns, -1).half().numpy()


@cache
def _dino() -> Any:
    from transformers import Dinov2Model

    dtype = torch.bfloat16 if has_native_bf16(torch.device("cpu")) else torch.float32
    dino = Dinov2Model.from_pretrained(_DINO, dtype=dtype, use_kernels=False)
    del dino.encoder.layer[max(_DINO_LAYERS) :]
    return dino.eval()


@cache
def _detr() -> Any:
    from transformers import DetrForObjectDetection

    detr = DetrForObjectDetection.from_pretrained(_DETR, use_kernels=False)
    return detr.eval().to(memory_format=torch.channels_last)


@cache
def _sam(side: int) -> Any:
    from transformers import Sam2Config, Sam2Model

    config = Sam2Config.from_pretrained(_SAM)
    config.vision_config.backbone_feature_sizes = [[side // stride] * 2 for stride in (4, 8, 16)]
    config.prompt_encoder_config.image_size = side
    return Sam2Model.from_pretrained(_SAM, config=config, use_kernels=False).eval()


def fast_precision() -> torch.autocast:
    """A context that computes in bfloat16 if the processor has it."""
    return torch.autocast("cpu", torch.bfloat16, enabled=has_native_bf16(torch.device("cpu")))


def _as_input(rgb: np.ndarray, size: tuple[int, int]) -> torch.Tensor:
    interpolation = cv2.INTER_AREA if size[0] < len(rgb) else cv2.INTER_CUBIC
    resized = cv2.resize(rgb, size[::-1], interpolation=interpolation) / 255
    return torch.from_numpy((resized - IMAGENET_MEAN) / IMAGENET_STD)[None].float().permute(0, 3, 1, 2)
