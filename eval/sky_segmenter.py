"""Measure the sky segmenter: IoU with the teacher, false skies and processor time.

    export PYTHONPATH=train
    python eval/sky_segmenter.py data/sky/photos data/sky/teacher --held-out
    python eval/sky_segmenter.py SCENES LABELS --corrections eval/sky_scenes.toml --sheet worst.png

LABELS is written by train/sky/teacher.py. A corrections file says where the teacher is wrong: images that it
lists as unusable are left out, and those that it lists without sky count as such.
"""

from __future__ import annotations

import argparse
import time
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from sky.corrections import TRAINING_CORRECTIONS, Corrections, is_held_out
from sky.dataset import read_photos

from scenivid.perception.sky import WEIGHTS, SkySegmenter

SOME_SKY, NO_SKY = 0.02, 0.002
"""An image has sky if its label covers at least the first fraction, and none up to the second."""


@dataclass(frozen=True, eq=False)
class Result:
    """The segmenter's output for one image, next to the label."""

    name: str
    rgb: np.ndarray
    label: np.ndarray
    """bool [H, W]."""
    mask: np.ndarray
    """bool [H, W]: where the probability exceeds one half."""
    accepted: bool
    """The decision of `has_sky`."""

    @property
    def iou(self) -> float:
        """Intersection over union of mask and label; 0 if the image was rejected."""
        return float(self.accepted * (self.mask & self.label).sum() / max((self.mask | self.label).sum(), 1))


def summary(results: list[Result]) -> list[str]:
    """The figures, a line each."""
    ious = [result.iou for result in results if result.label.mean() >= SOME_SKY]
    skyless = [result for result in results if result.label.mean() <= NO_SKY]
    false = [result.name for result in skyless if result.accepted]
    lines = [f"{len(skyless)} images without sky: accepted {len(false)} {' '.join(false)}".rstrip()]
    if ious:
        lines.append(
            f"{len(ious)} images with sky: rejected {ious.count(0)}; IoU, counting those as 0: median "
            f"{np.median(ious):.3f}, lower quartile {np.quantile(ious, 0.25):.3f}, mean {np.mean(ious):.3f}"
        )
    return lines


def sheet(results: list[Result]) -> np.ndarray:
    """The worst twelve results, RGB: each image, and the same with false sky red and missed sky yellow."""
    false = [result for result in results if result.accepted and result.label.mean() <= NO_SKY]
    ranked = sorted((result for result in results if result.label.mean() >= SOME_SKY), key=lambda r: r.iou)
    page = np.zeros((4 * 170, 3 * 448, 3), np.uint8)
    for index, result in enumerate([*false, *ranked][:12]):
        marked = result.rgb.copy()
        marked[result.mask & result.label] = 0, 90, 255
        marked[result.mask & ~result.label] = 255, 0, 0
        marked[~result.mask & result.label] = 255, 220, 0
        tile = cv2.resize(np.hstack([result.rgb, marked]), (444, 166), interpolation=cv2.INTER_AREA)
        caption = f"{result.name[-24:]} {f'{result.iou:.2f}' if result.accepted else 'rejected'}"
        cv2.putText(tile, caption, (4, 160), cv2.FONT_HERSHEY_SIMPLEX, 0.5, (0, 255, 0))
        page[index // 3 * 170 :, index % 3 * 448 :][:166, :444] = tile
    return page


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("images", type=Path, help="folder of JPEG images")
    parser.add_argument("labels", type=Path, help="folder of the teacher's labels")
    parser.add_argument("--corrections", type=Path, default=TRAINING_CORRECTIONS)
    parser.add_argument("--held-out", action="store_true", help="only the training data's validation split")
    parser.add_argument("--weights", type=Path, default=WEIGHTS)
    parser.add_argument("--sheet", type=Path, help="write the worst results to this image")
    args = parser.parse_args()
    cv2.setNumThreads(1)
    segmenter, results, seconds = SkySegmenter(args.weights), [], []
    for photo in read_photos(args.images, args.labels, Corrections.read(args.corrections)):
        if args.held_out and not is_held_out(photo.name):
            continue
        rgb, start = photo.rgba[..., :3], time.process_time()
        probability, sure, _ = segmenter(rgb / np.float32(255))
        seconds.append(time.process_time() - start)
        mask = cv2.resize(probability, (rgb.shape[1], rgb.shape[0])) > 0.5
        results.append(Result(photo.name, rgb, photo.rgba[..., 3] < 128, mask, sure))
    if not results:
        parser.error(f"no labelled JPEG images in {args.images}")
    print(*summary(results), f"median processor time: {np.median(seconds) * 1000:.0f} ms", sep="\n")
    if args.sheet:
        cv2.imwrite(str(args.sheet), sheet(results)[..., ::-1])


if __name__ == "__main__":
    main()
