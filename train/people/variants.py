"""Variants of labelled people that the data lacks: with glasses of exactly known shape, and from behind.

    PYTHONPATH=train python -m people.variants data/people

Writes OUT/backs and OUT/hands from OUT/street and OUT/heads. `people.heads` draws the glasses.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator

from people import labels
from people.eyewear import Glasses, wear_glasses
from people.labels import CLOTHES, HAIR, HAT, read_label, read_rgb, target_of, write
from scenivid.imaging.filters import to_uint8
from scenivid.perception.faces.face import Face

_FACE = [1, 3, 6, 8, 9]
"""Label numbers that occur in a face."""


def with_glasses(
    rng: Generator, rgb: np.ndarray, label: np.ndarray, face: Face
) -> tuple[np.ndarray, np.ndarray]:
    """The portrait with glasses of a random shape, weight and colour, and its label."""
    image, covered = wear_glasses(rng, rgb / np.float32(255), face, Glasses.choose(rng))
    return to_uint8(image), np.where(covered > 0.4, np.uint8(labels.GLASSES), label)


def from_behind(rng: Generator, rgb: np.ndarray, label: np.ndarray) -> tuple[np.ndarray, np.ndarray] | None:
    """The person with the face covered by their own hair or hat, or the whole head by a hood or cap.

    None if they have too little of that material to take a texture from.
    """
    count, blobs = cv2.connectedComponents(np.uint8(np.isin(label, _FACE)))
    if count < 2:
        return None
    rows = np.flatnonzero(((label > 0) & (label != labels.UNKNOWN)).any(1))
    upper = blobs[: rows[0] + (rows[-1] - rows[0]) // (5 if label.shape[0] > label.shape[1] else 2)]
    covered = blobs == np.bincount(upper.ravel(), minlength=2)[1:].argmax() + 1
    _, top, width, _ = cv2.boundingRect(np.uint8(covered[: len(upper)]))
    material = rng.choice((HAIR, CLOTHES), p=(0.65, 0.35))
    neck = top + int(rng.uniform(1.1, 1.5) * width)
    covered = (
        (cv2.dilate(np.uint8(covered), np.ones((5, 5), np.uint8)) > 0)
        & (label > 0)
        & (label != labels.UNKNOWN)
    )
    if material == CLOTHES:
        covered |= np.isin(label, (HAIR, HAT))
    rgb, label, original = rgb.copy(), label.copy(), label
    for part, number in ((np.s_[:neck], material), (np.s_[neck:], CLOTHES)):
        depth = cv2.distanceTransform(np.pad(np.uint8(original == number), 1), cv2.DIST_C, 3)[1:-1, 1:-1]
        reach = int(depth.max()) - 1
        if reach < max(4, 0.07 * width):
            return None
        y, x = np.unravel_index(depth.argmax(), depth.shape)
        patch = rgb[y - reach : y + reach, x - reach : x + reach]
        scale = rng.uniform(0.4, 0.9)
        stretch = np.array([[scale, 0, 0], [0, scale * (0.3 if number == HAIR else 1), 0]])
        texture = cv2.warpAffine(
            patch, stretch, label.shape[::-1], flags=cv2.WARP_INVERSE_MAP | 1, borderMode=cv2.BORDER_REFLECT
        )
        inside = np.zeros_like(covered)
        inside[part] = covered[part]
        roundness = 0.7 + 0.4 * cv2.blur(np.float32(inside), (width // 2 + 1,) * 2)[..., None]
        alpha = cv2.GaussianBlur(np.float32(inside), (0, 0), 1.0)[..., None]
        rgb = np.uint8((rgb + alpha * (texture * roundness - rgb)).clip(0, 255))
        label[inside] = number
    return rgb, label


def hands(rgb: np.ndarray, label: np.ndarray) -> Iterator[tuple[np.ndarray, np.ndarray]]:
    """Squares around the skin at the height of the torso, which is too small a part of a whole figure."""
    _, top, _, height = cv2.boundingRect(np.uint8((label > 0) & (label != labels.UNKNOWN)))
    _, _, stats, centres = cv2.connectedComponentsWithStats(np.uint8(label == labels.SKIN))
    for area, (x, y) in zip(stats[1:, 4], centres[1:].astype(int), strict=True):
        if 350 < area < 3000 and 0.22 < (y - top) / height < 0.6:
            square = np.s_[max(y - 100, 0) : y + 100, max(x - 100, 0) : x + 100]
            yield rgb[square], label[square]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("out", type=Path, help="folder filled by people.street and people.heads")
    out = parser.parse_args().out
    paths = [*sorted((out / "street").glob("*.jpg"))[::2], *sorted((out / "heads").glob("*.jpg"))[::6]]
    for index, path in enumerate(paths):
        if back := from_behind(np.random.default_rng(index), read_rgb(path), read_label(path)):
            write(target_of(out, "backs", path.stem), *back)
    for path in sorted((out / "street").glob("*.jpg")):
        for index, square in enumerate(hands(read_rgb(path), read_label(path))):
            write(target_of(out, "hands", path.stem).with_stem(f"{path.stem}-{index}"), *square)


if __name__ == "__main__":
    main()
