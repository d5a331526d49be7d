"""Turns boxes into masks with SAM 2.1, which needs `pip install transformers`."""

from __future__ import annotations

import io
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from people.teachers import cut_out

from scenivid.machine.atomic import write_file

_SAM_SIDE = 384
"""SAM's input size in pixels. The photographs are hardly larger, and its native size takes far longer."""
_MAX_MASKS = 14
"""Number of boxes that are cut out of one image, largest first. It limits the time that a crowd takes."""
_MIN_AREA = 0.002
"""Fraction of the image below which a box is too small for a mask."""
_MIN_QUALITY = 0.6
"""SAM's estimate of the IoU, below which a mask is discarded."""

FOODS = frozenset("banana apple sandwich orange broccoli carrot hot_dog pizza donut cake".split())  # noqa: SIM905
ANIMALS = frozenset("bird cat dog horse sheep cow elephant bear zebra giraffe".split())  # noqa: SIM905
BAGS = frozenset(("backpack", "handbag", "baseball_glove"))
"""What is worn or carried, and so may be clothes or a thing."""
THINGS = FOODS | {
    *("umbrella", "suitcase", "frisbee", "sports_ball", "kite", "baseball_bat", "skateboard", "surfboard"),
    *("snowboard", "tennis_racket", "bottle", "wine_glass", "cup", "fork", "knife", "spoon", "bowl"),
    *("laptop", "mouse", "remote", "keyboard", "cell_phone", "book", "vase", "scissors", "teddy_bear"),
    *("hair_drier", "toothbrush", "product"),
}
"""COCO's classes that can be held, and our own for groceries and close-ups."""
_WANTED = ANIMALS | BAGS | THINGS | {"person", "hand"}

Box = tuple[str, float, float, float, float]
"""A class, and the left, top, right and bottom as fractions of the image."""


@dataclass(frozen=True, eq=False)
class Instance:
    """A person, hand, animal or thing in a photograph."""

    kind: str
    box: tuple[slice, slice]
    """Its rows and columns."""
    mask: np.ndarray | None
    """Boolean, of the photograph's size; None if there is no good one."""


def find_instances(rgb: np.ndarray, boxes: list[Box], cache: Path) -> list[Instance]:
    """The instances that aren't background, largest first. SAM's results are kept in `cache`."""
    boxes = sorted((box for box in boxes if box[0] in _WANTED), key=_area, reverse=True)
    large = [box[1:] for box in boxes[:_MAX_MASKS] if _area(box) > _MIN_AREA]
    height, width = rgb.shape[:2]
    masks: list[np.ndarray | None] = [None] * len(boxes)
    if large:
        for index, (logits, quality) in enumerate(zip(*_segment(rgb, np.array(large), cache), strict=True)):
            if quality > _MIN_QUALITY:
                masks[index] = (
                    cv2.resize(np.float32(logits), (width, height), interpolation=cv2.INTER_CUBIC) > 0
                )
    instances = []
    for (kind, left, top, right, bottom), mask in zip(boxes, masks, strict=True):
        rows = slice(int(top * height), int(bottom * height) + 1)
        columns = slice(int(left * width), int(right * width) + 1)
        instances.append(Instance(kind, (rows, columns), mask))
    return instances


def _segment(rgb: np.ndarray, corners: np.ndarray, cache: Path) -> tuple[np.ndarray, np.ndarray]:
    if not cache.exists():
        logits, qualities = cut_out(rgb, corners, _SAM_SIDE)
        content = io.BytesIO()
        np.savez(content, logits=logits.astype(np.float16), qualities=qualities)
        cache.parent.mkdir(parents=True, exist_ok=True)
        write_file(cache, content.getvalue())
    with np.load(cache) as stored:
        return stored["logits"], stored["qualities"]


def _area(box: Box) -> float:
    _, left, top, right, bottom = box
    return (right - left) * (bottom - top)
