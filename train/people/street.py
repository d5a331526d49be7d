"""Convert the Clothing Co-Parsing photographs, and label their passers-by (`pip install transformers`).

    PYTHONPATH=train python -m people.street STREET data/people/street.json data/people

The data set labels only the main person. DETR's boxes (`people.bystanders`) mark the others as unknown, and
SAM 2.1 cuts out the large ones, many of whom are seen from behind or from the side. Writes OUT/street and
OUT/bystanders; images that are there are kept.
"""

from __future__ import annotations

import argparse
import json
from functools import cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch

from people import labels
from people.labels import PERSON, UNKNOWN, read_label, read_rgb, target_of, write
from scenivid.perception.vgg import IMAGENET_MEAN, IMAGENET_STD

_NUMBERS = np.full(59, labels.CLOTHES, np.uint8)
_NUMBERS[[0, 19, 41, 20, 17, 47]] = 0, labels.HAIR, labels.SKIN, labels.HAT, labels.GLASSES, labels.GLASSES
_SAM_SIDE = 384
_MIN_HEIGHT = 0.27
"""Fraction of the image's height from which a passer-by is cut out."""


@cache
def _sam() -> Any:
    from transformers import Sam2Config, Sam2Model

    name = "facebook/sam2.1-hiera-tiny"
    config = Sam2Config.from_pretrained(name)
    config.vision_config.backbone_feature_sizes = [[_SAM_SIDE // stride] * 2 for stride in (4, 8, 16)]
    config.prompt_encoder_config.image_size = _SAM_SIDE
    return Sam2Model.from_pretrained(name, config=config).eval()


@torch.inference_mode()
def cut_out(rgb: np.ndarray, boxes: np.ndarray) -> list[tuple[np.ndarray, float]]:
    """For each box, [n, 4] in pixels, SAM's logits at the image's size and its estimate of their IoU."""
    height, width = rgb.shape[:2]
    small = cv2.resize(rgb, (_SAM_SIDE, _SAM_SIDE), interpolation=cv2.INTER_AREA) / 255
    pixels = torch.from_numpy((small - IMAGENET_MEAN) / IMAGENET_STD).permute(2, 0, 1)[None].float()
    prompts = torch.from_numpy(boxes / ([width, height] * 2) * _SAM_SIDE)[None].float()
    found = _sam()(pixel_values=pixels, input_boxes=prompts, multimask_output=False)
    return [
        (cv2.resize(mask[0].numpy(), (width, height), interpolation=cv2.INTER_CUBIC), float(score))
        for mask, score in zip(found.pred_masks[0], found.iou_scores[0], strict=True)
    ]


def convert(numbers: np.ndarray) -> np.ndarray:
    """Our label numbers. The data set has no class for beards, so the lower face may be either."""
    label = _NUMBERS[numbers]
    rows = np.flatnonzero(label.any(1))
    top, height = rows[0], rows[-1] - rows[0]
    lower_face = label[top + int(0.085 * height) : top + int(0.165 * height)]
    lower_face[lower_face == labels.SKIN] = labels.SKIN_OR_FACIAL_HAIR
    return label


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("street", type=Path, help="folder of NAME.jpg and NAME.png")
    parser.add_argument("boxes", type=Path, help="file written by people.bystanders")
    parser.add_argument("out", type=Path)
    args = parser.parse_args()
    for name, found in json.loads(args.boxes.read_text("utf-8")).items():
        if (target := target_of(args.out, "street", name)).exists():
            continue
        path = args.street / f"{name}.jpg"
        rgb, label = read_rgb(path), convert(read_label(path))
        main_person = label > 0
        around = cv2.dilate(np.uint8(main_person), np.ones((5, 5), np.uint8)) > 0
        height = cv2.boundingRect(np.uint8(main_person))[3]
        large = []
        for *corners, score in found:
            left, top, right, bottom = box = np.int32(np.array(corners) * (label.shape[::-1] * 2))
            inside = np.s_[max(top - 8, 0) : bottom + 8, max(left - 8, 0) : right + 8]
            if main_person[inside].sum() > 0.8 * main_person.sum() and bottom - top > 0.85 * height:
                continue
            label[inside][~around[inside]] = UNKNOWN
            hidden = main_person[inside].mean() > 0.2
            if score > 0.9 and not hidden and bottom - top > _MIN_HEIGHT * len(label) and right - left > 45:
                large.append(box)
        if large and not labels.is_held_out(name):
            _save_bystanders(rgb, label, np.array(large), target_of(args.out, "bystanders", name))
        write(target, rgb, label)


def _save_bystanders(rgb: np.ndarray, label: np.ndarray, boxes: np.ndarray, target: Path) -> None:
    """Write the rows of the image that hold the boxes, with those people labelled."""
    top, bottom = max(boxes[:, 1].min() - 30, 0), boxes[:, 3].max() + 30
    rgb, label = rgb[top:bottom], label[top:bottom].copy()
    for logits, score in cut_out(rgb, boxes - [0, top, 0, top]):
        if score > 0.75:
            label[(label == UNKNOWN) & (logits > 0)] = PERSON
    # The ring around a cutout is mostly background, and without it the network would learn no border.
    near = cv2.dilate(np.uint8(label == PERSON), np.ones((13, 13), np.uint8)) > 0
    label[near & (label == UNKNOWN)] = labels.BACKGROUND
    if near.any():
        write(target, rgb, label)


if __name__ == "__main__":
    main()
