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
from people.labels import CLOTHES, HAIR, HAT, read_label, read_rgb, target_of, write
from scenivid.perception.faces.face import Face

_FINE = 3
"""Supersampling of drawn glasses."""
_FACE = [1, 3, 6, 8, 9]
"""Label numbers that occur in a face."""


def with_glasses(
    rng: Generator, rgb: np.ndarray, label: np.ndarray, face: Face
) -> tuple[np.ndarray, np.ndarray]:
    """The portrait with glasses of a random shape, weight and colour, and its label."""
    wide, tall, power = rng.uniform(0.38, 0.47), rng.uniform(0.22, 0.42), rng.choice((2, 2.4, 3, 4, 6))
    angles = np.linspace(0, 2 * np.pi, 64, endpoint=False)
    circle = np.column_stack([np.cos(angles), np.sin(angles)])
    x, y = (np.sign(circle) * abs(circle) ** (2 / power)).T
    x, y = x * wide * (1 - rng.uniform(0, 0.14) * y), y * tall - rng.uniform(-0.05, 0.08) * x * (y < 0)
    rim = np.column_stack([x + wide + rng.uniform(0.07, 0.12), y + rng.uniform(0.25, 0.45) * tall - 0.03])
    origin = face.points[168] * 0.4 + face.points[6] * 0.6 - 0.08 * face.unit * face.axes[2]

    def project(points: np.ndarray) -> np.ndarray:
        return (origin + face.unit * points @ face.axes[:2])[:, :2]

    def fixed(points: np.ndarray) -> list[np.ndarray]:
        return [np.int32(((points + 0.5) * _FINE - 0.5) * 16)]

    frame, lenses = np.zeros((2, label.shape[0] * _FINE, label.shape[1] * _FINE), np.uint8)
    weight = rng.uniform(0.012, 0.03) if rng.random() < 0.6 else rng.uniform(0.03, 0.09)
    width = max(round(weight * face.unit * _FINE), 2)
    for sign, ear in ((-1, 127), (1, 356)):
        points = project(rim * (sign, 1))
        cv2.fillPoly(lenses, fixed(points), 255, shift=4)
        cv2.polylines(frame, fixed(points), True, 255, width, shift=4)
        bridge = project(np.array([rim[35], (0.05, rim[35, 1] - 0.04), (0, rim[35, 1] - 0.05)]) * (sign, 1))
        cv2.polylines(frame, fixed(bridge), False, 255, width, shift=4)
        if sign * face.yaw < 0.15:
            cv2.polylines(
                frame, fixed(np.array([points[61], face.points[ear, :2]])), False, 255, width, shift=4
            )
    frame, lenses = (
        cv2.resize(one, label.shape[::-1], interpolation=cv2.INTER_AREA) / 255 for one in (frame, lenses)
    )
    light = np.percentile(rgb[label == labels.SKIN], 90) / 220
    colour = [(20, 18, 18), (70, 40, 25), (190, 155, 100), (190, 190, 195), rng.uniform(20, 200, 3)][
        rng.choice(5, p=(0.35, 0.15, 0.2, 0.2, 0.1))
    ]

    def noise(cells: int) -> np.ndarray:
        return cv2.resize(
            rng.standard_normal((cells, cells)), label.shape[::-1], interpolation=cv2.INTER_CUBIC
        )[..., None]

    shadow = np.roll(cv2.GaussianBlur(frame, (0, 0), 0.025 * face.unit), int(0.05 * face.unit), 0)
    image = rgb * (1 - rng.uniform(0, 0.6) * shadow[..., None])
    glare = (noise(20).clip(0.3) - 0.3) * rng.uniform(0, 1) ** 2 * 50 + rng.uniform(0, 8)
    tint = rng.uniform(0.05, 0.6) if rng.random() < 0.1 else rng.uniform(0.93, 1)
    image += lenses[..., None] * (image * (tint - 1) + glare * light)
    paint = light * (np.array(colour) * np.exp(0.4 * noise(40)) + 60 * (noise(60) - 1).clip(0))
    image += cv2.GaussianBlur(frame, (3, 3), 0.5)[..., None] * rng.uniform(0.7, 1) * (paint - image)
    return np.uint8(image.clip(0, 255)), np.where(
        np.maximum(frame, lenses) > 0.4, np.uint8(labels.GLASSES), label
    )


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
