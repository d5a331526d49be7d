"""Find the people whom a data set's labels leave out, with DETR (`pip install transformers`).

    PYTHONPATH=train python -m people.bystanders STREET data/people/street.json --size 384 256

Writes {name: [[left, top, right, bottom, score], ...]}, with the corners as fractions of the image.
"""

from __future__ import annotations

import argparse
import json
from pathlib import Path

import cv2
import numpy as np
import openvino
import torch
from transformers import DetrForObjectDetection

from people.labels import read_rgb
from scenivid.perception.vgg import IMAGENET_MEAN, IMAGENET_STD

_PERSON = 1
"""COCO's class number."""
_MIN_SCORE = 0.4


class _Detector(torch.nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.detr = DetrForObjectDetection.from_pretrained("facebook/detr-resnet-50").eval()

    def forward(self, pixels: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
        found = self.detr(pixels)
        return found.logits.softmax(2)[0, :, _PERSON], found.pred_boxes[0]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("out", type=Path, help="JSON file to write")
    parser.add_argument("--size", type=int, nargs=2, required=True, help="DETR's input height and width")
    args = parser.parse_args()
    example = torch.zeros(1, 3, *args.size)
    converted = openvino.convert_model(_Detector().eval(), example_input=example, input=list(example.shape))
    detector = openvino.compile_model(converted, "CPU", {"INFERENCE_NUM_THREADS": torch.get_num_threads()})
    boxes = {}
    for path in sorted(args.images.glob("*.jpg")):
        small = cv2.resize(read_rgb(path), args.size[::-1], interpolation=cv2.INTER_AREA)
        pixels = ((small / 255 - IMAGENET_MEAN) / IMAGENET_STD).transpose(2, 0, 1)[None]
        scores, found = detector(pixels.astype(np.float32)).to_tuple()
        rows = np.column_stack([found[:, :2] - found[:, 2:] / 2, found[:, :2] + found[:, 2:] / 2, scores])
        boxes[path.stem] = rows[scores > _MIN_SCORE].clip(0, 1).astype(float).round(4).tolist()
    args.out.parent.mkdir(parents=True, exist_ok=True)
    args.out.write_text(json.dumps(boxes), "utf-8")


if __name__ == "__main__":
    main()
