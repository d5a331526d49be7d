"""Videos of coloured discs, and a stand-in for SAM that finds a thing by its colour."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path

import av
import cv2
import numpy as np

from scenivid.objects.sam import Guess

HEIGHT, WIDTH, RATE, RADIUS = 96, 128, 20, 12
RED, BLUE = (230, 30, 30), (30, 60, 230)
Disc = tuple[float, float, tuple[int, int, int]]
"""The x and y of its centre in pixels, and its RGB."""
Shot = tuple[int, Callable[[int], Sequence[Disc]]]
"""The number of frames, and the discs in each."""


def disc_mask(x: float, y: float, radius: float = RADIUS) -> np.ndarray:
    rows, columns = np.mgrid[:HEIGHT, :WIDTH]
    return np.hypot(columns - x, rows - y) < radius


def draw_frames(shots: Sequence[Shot]) -> list[np.ndarray]:
    """Each shot has a grey texture of its own. The discs have stripes, which stand for a label."""
    frames = []
    for number, (length, discs) in enumerate(shots):
        noise = np.random.default_rng(number).random((HEIGHT, WIDTH), np.float32)
        grey = cv2.normalize(cv2.GaussianBlur(noise, (0, 0), 3), None, 0, 130, cv2.NORM_MINMAX)
        for index in range(length):
            frame = np.dstack([grey + (20, 110)[number % 2]] * 3)
            for x, y, colour in discs(index):
                stripes = 1 - 0.15 * ((np.arange(WIDTH) - round(x)) // 3 % 2)
                frame = np.where(disc_mask(x, y)[..., None], stripes[:, None] * colour, frame)
            frames.append(frame.astype(np.uint8))
    return frames


def make_video(path: Path, shots: Sequence[Shot]) -> Path:
    return write_video(path, draw_frames(shots))


def write_video(path: Path, frames: Sequence[np.ndarray]) -> Path:
    """Without loss."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("ffv1", rate=RATE)
        context = stream.codec_context
        context.width, context.height, context.pix_fmt = WIDTH, HEIGHT, "bgr0"
        for frame in frames:
            file.mux(stream.encode(av.VideoFrame.from_ndarray(frame, "rgb24")))
        file.mux(stream.encode())
    return path


def point_at(x: float, y: float, frame: int) -> str:
    return f"{100 * x / WIDTH:g}%,{100 * y / HEIGHT:g}%@{frame / RATE:g}"


class ColourSam:
    """Like the real model, it prefers what is near the last mask, and else takes the best look-alike."""

    def __init__(self) -> None:
        self.encoded = 0
        self.most_memories = 0
        self.scout = None

    def encode(self, image):
        self.encoded += 1
        return {"image": image}

    def propose(self, features, points, box):
        image = features["image"]
        x, y = (points[0].x, points[0].y) if points else ((box[0] + box[2]) / 2, (box[1] + box[3]) / 2)
        row, column = int(y * (len(image) - 1)), int(x * (image.shape[1] - 1))
        colour = image[row, column]
        blobs = [one for one in _find_blobs(image, colour) if one[row, column] and np.ptp(colour) > 60]
        whole = blobs[0] if blobs else np.zeros(image.shape[:2], bool)
        part = whole & (np.abs(np.arange(len(image)) - row) < 5)[:, None]
        return [_guess(part, 0.5), _guess(part, 0.6), _guess(whole, 0.9), _guess(whole, 0.8)]

    def outline(self, features, box):
        return self.propose(features, [], box)[-1]

    def refine(self, features, points, box, mask):
        return _guess(mask, 1.0)

    def remember(self, features, mask):
        return {"colour": features["image"][mask].mean(0), "centre": np.argwhere(mask).mean(0)}

    def find(self, features, selected, recent):
        self.most_memories = max(self.most_memories, len(recent))
        image, last = features["image"], (recent or [selected])[-1]["centre"]
        blobs = _find_blobs(image, selected["colour"])
        if not blobs:
            return _guess(np.zeros(image.shape[:2], bool), -5.0)
        mask = min(blobs, key=lambda one: np.linalg.norm(np.argwhere(one).mean(0) - last))
        return _guess(mask, 5.0)


def _find_blobs(image, colour):
    is_alike = np.linalg.norm(image.astype(np.float32) - colour, axis=2) < 70
    count, labels = cv2.connectedComponents(is_alike.view(np.uint8))
    return [labels == label for label in range(1, count) if (labels == label).sum() > 20]


def _guess(mask, score):
    return Guess(np.where(mask, 10, -10).astype(np.float32), score)
