"""Composes samples of print: crops of photographs with their labelled lines, and lettering drawn on them."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import cv2
import numpy as np

from overlays.canvas import HEIGHT, WIDTH, Canvas, blur, draw_polygon, fill, log_uniform, pick_colour, place
from overlays.glyphs import EM_PX, render_phrase
from overlays.samples import draw_distractor, read_photograph, vary_look
from scenivid.errors import DataError

_AROUND_LINE = 0.35
_DRAWN = 0.25
_PATTERNED = 0.15
"""The shares of the samples that show a labelled line, that get drawn lettering, and that get a pattern."""
_TALLEST = 70
"""The height of a line, in pixels, from which the detector has mostly taken a whole object for text."""
_ZOOM = (0.8, 2.3)
"""The photographs are about half as large as the frames that the network sees."""
_PHRASES = 1500
_LEAST_CONTRAST = 0.2
_CENTRE = np.array([WIDTH, HEIGHT]) / 2


class PrintPhotographs:
    """Photographs with the result of `read_labels`.

    Raises:
        DataError: none of them has a line.
    """

    def __init__(self, data: Path, labels: Mapping[str, np.ndarray]) -> None:
        self._paths = [data / name for name in labels]
        self._lines = [lines[_measure_heights(lines) < _TALLEST] for lines in labels.values()]
        weights = np.sqrt([len(lines) for lines in self._lines])  # so that a page of text doesn't dominate
        if not weights.any():
            raise DataError("the labels have no line of text: run overlays.print_labels first")
        self._shares = weights / weights.sum()

    def compose(self, rng: np.random.Generator) -> Canvas:
        """A sample whose label is 1 on its lines of text."""
        choice = rng.random()
        if choice < _AROUND_LINE:
            return self._crop(rng.choice(len(self._paths), p=self._shares), rng, around_line=True)
        canvas = self._crop(int(rng.integers(len(self._paths))), rng, around_line=False)
        if choice < _AROUND_LINE + _DRAWN:
            _draw_lettering(canvas, rng)
        elif choice < _AROUND_LINE + _DRAWN + _PATTERNED:
            _draw_pattern(canvas, rng)
        elif rng.random() < 0.15 and not canvas.label.any():
            draw_distractor(canvas, rng)
        return canvas

    def _crop(self, index: int, rng: np.random.Generator, around_line: bool) -> Canvas:
        image, lines = read_photograph(self._paths[index]), self._lines[index]
        if around_line:
            centre = rng.choice(lines).mean(0)
        else:
            centre = rng.uniform(0.2, 0.8, 2) * image.shape[1::-1]
        degrees = rng.normal(0, 8) if rng.random() < 0.8 else rng.uniform(-100, 100)
        matrix = cv2.getRotationMatrix2D(centre.tolist(), degrees, log_uniform(rng, *_ZOOM))
        matrix[0] *= rng.choice((-1, 1), p=(0.25, 0.75))  # a selfie can be mirrored
        matrix[:, 2] = rng.normal(_CENTRE, 30) - matrix[:, :2] @ centre
        crop = cv2.warpAffine(image, matrix, (WIDTH, HEIGHT), None, cv2.INTER_CUBIC, cv2.BORDER_REPLICATE)
        canvas = Canvas.unlabelled(vary_look(crop * np.float32(1 / 255), rng))
        for corners in lines @ matrix[:, :2].T + matrix[:, 2]:
            if (corners.max(0) > 0).all() and (corners.min(0) < 2 * _CENTRE).all():
                canvas.mark(draw_polygon(corners), 1.0)
        return canvas


def _measure_heights(lines: np.ndarray) -> np.ndarray:
    """The shortest side of each quadrilateral."""
    return np.linalg.norm(lines - np.roll(lines, 1, 1), axis=2).min(1)


def _draw_lettering(canvas: Canvas, rng: np.random.Generator) -> None:
    """Lines of text that are folded and shaded like cloth, and mostly lie on an even ground."""
    size = log_uniform(rng, 11, 90)
    scale = size / EM_PX * np.array([rng.uniform(0.6, 1.4), 1])
    degrees = rng.normal(0, 12) if rng.random() < 0.85 else rng.uniform(-100, 100)
    step = 1.3 * size * np.array([np.sin(np.radians(degrees)), np.cos(np.radians(degrees))])
    centre = rng.normal(_CENTRE, 25)
    phrases = [render_phrase(int(number)) for number in rng.integers(_PHRASES, size=rng.integers(1, 4))]
    letters = np.max([place(one, centre + row * step, scale, degrees) for row, one in enumerate(phrases)], 0)
    rows, columns = np.indices((HEIGHT, WIDTH), np.float32)
    x, y = (one + 0.1 * size * _draw_waves(rng) for one in (columns, rows))
    letters = cv2.remap(letters, x, y, cv2.INTER_LINEAR)
    shading = (rng.uniform(0.4, 1) * (1 + 0.12 * _draw_waves(rng)))[..., None]
    if rng.random() < 0.7:
        ground = _close(letters, size, rng.uniform(0.5, 3) * size)
        canvas.paint(blur(ground, 1), fill(pick_colour(rng, white=0.3, black=0.25)) * shading)
    behind = np.array(cv2.mean(canvas.rgb, (letters > 0.3).view(np.uint8))[:3])
    ink = pick_colour(rng, white=0.35, black=0.3) * shading.mean()
    if abs(ink - behind).max() < _LEAST_CONTRAST:
        ink = behind + (0.35 if behind.mean() < 0.5 else -0.35)
    canvas.paint(blur(letters, rng.uniform(0.4, 1.3)), fill(ink) * shading / shading.mean())
    canvas.mark(_close(letters, 0.8 * size, 0.35 * size), 1.0)


def _draw_pattern(canvas: Canvas, rng: np.random.Generator) -> None:
    """Cloth with streaks, spots or a repeated motif, which has the strokes of print without its lines."""
    cloth = _draw_waves(rng) > rng.uniform(-2, 0)
    shading = (rng.uniform(0.5, 1) * (1 + 0.12 * _draw_waves(rng)))[..., None]
    canvas.paint(blur(cloth.astype(np.float32), 1), fill(pick_colour(rng, white=0.35, black=0.25)) * shading)
    canvas.label[cloth] = 0
    for _ in range(rng.integers(1, 4)):
        marks = blur(np.float32(_draw_marks(rng) > rng.uniform(-0.2, 1)), rng.uniform(0.4, 1))
        canvas.paint(marks * cloth, fill(pick_colour(rng, white=0.3, black=0.35)) * shading)


def _draw_marks(rng: np.random.Generator) -> np.ndarray:
    """Stretched and folded noise with a deviation of about 1. Half of the time, it repeats."""
    period = int(rng.integers(2, 7)) if rng.random() < 0.5 else 128
    noise = rng.standard_normal((period, period), np.float32)
    width = log_uniform(rng, 1.5, 10)
    length = width * log_uniform(rng, 1, 7)
    angle = rng.normal(0, 0.25) if rng.random() < 0.5 else rng.uniform(0, np.pi)
    rows, columns = (one + 4 * _draw_waves(rng) for one in np.indices((HEIGHT, WIDTH), np.float32))
    x = (columns * np.cos(angle) + rows * np.sin(angle)) / width
    y = (rows * np.cos(angle) - columns * np.sin(angle)) / length
    return cv2.remap(noise, np.float32(x), np.float32(y), cv2.INTER_CUBIC, None, cv2.BORDER_WRAP)


def _draw_waves(rng: np.random.Generator) -> np.ndarray:
    """Smooth noise with a deviation of about 1."""
    return cv2.resize(rng.standard_normal((4, 5), np.float32), (WIDTH, HEIGHT), interpolation=cv2.INTER_CUBIC)


def _close(letters: np.ndarray, gap: float, growth: float) -> np.ndarray:
    """1 on the letters, in the gaps of up to this width between them, and on a margin."""
    joining, widening = (np.ones((round(side) | 1,) * 2, np.uint8) for side in (gap, growth))
    joined = cv2.morphologyEx((letters > 0.2).view(np.uint8), cv2.MORPH_CLOSE, joining)
    return cv2.dilate(joined, widening).astype(np.float32)
