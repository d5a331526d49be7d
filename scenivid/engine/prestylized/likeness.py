"""Whether two films show the same scene, however one of them was painted.

Colours, light and brushes may all differ. What stays is the layout: fine luma, even if inverted, or where the
edges are. Measured on eight clips and five ways of painting (strokes, outlines, negatives, mosaics,
everything a little displaced), the same scene gives at least 0.46, another one at most 0.23.
"""

from __future__ import annotations

from contextlib import ExitStack, closing
from pathlib import Path

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.engine.prestylized.reader import PrestylizedReader, frames_of, part_of, sized
from scenivid.engine.settings import StylizeSettings
from scenivid.errors import InputError
from scenivid.pixels import PlanarImage
from scenivid.video.random_access import IndexedReader

_LEAST = 0.3
"""Likeness below which two films count as different: it lies between the two figures above."""
_LOOKS = 5
"""Moments that are compared, evenly spread over the part: more are surer and take longer to decode."""
_SIZE = (72, 128)
"""Height and width, in pixels, at which frames are compared: the layout survives, brush strokes hardly
do."""
_FLAT = 0.004
"""Contrast of fine luma below which a picture is blank: there is nothing to compare."""


def check_alike(source: Path, painted: Path, settings: StylizeSettings) -> None:
    """Refuse a painted film that shows another scene than the source, by a few of their frames.

    Args:
        source, painted: files or folders, no pipes.

    Raises:
        InputError: they show different things, or what `PrestylizedReader` raises.
    """
    with ExitStack() as stack:
        film = stack.enter_context(closing(IndexedReader(source, settings.reading)))
        other = stack.enter_context(closing(PrestylizedReader(painted, film.reader, settings)))
        frames = frames_of(film.reader)
        assert frames is not None, "no pipe"
        first, stop = part_of(frames, settings)
        found = []
        for number in sorted({first + int((look + 0.5) / _LOOKS * (stop - first)) for look in range(_LOOKS)}):
            clip = film.frame(number)
            pictures = sized(clip, film.reader.info, _SIZE), other.picture(number, clip.pts[0], _SIZE)
            found.append(likeness(*pictures))
    known = [values for values in found if values is not None]
    if known and max(abs(np.mean(known, axis=0))) < _LEAST:
        raise InputError(
            f"{painted.name} doesn't match the content of {source.name}: is it from another clip or another "
            "part? (pass --unchecked if this is intended)"
        )


def likeness(one: PlanarImage, other: PlanarImage) -> tuple[float, float] | None:
    """Correlations of fine luma (negative for a negative) and of edges; None where a picture is blank."""
    lights = [picture.mean(0) for picture in (one, other)]
    fine = [_band(light, 2.0, 5.0) for light in lights]
    if min(float(plane.std()) for plane in fine) < _FLAT:
        return None
    edges = [_band(np.sqrt(_slope(light)), 1.5, 6.0) for light in lights]
    return _correlation(*fine), max(0.0, _correlation(*edges))


def _band(plane: NDArray[np.float32], low: float, high: float) -> NDArray[np.float32]:
    return np.asarray(cv2.GaussianBlur(plane, (0, 0), low) - cv2.GaussianBlur(plane, (0, 0), high))


def _slope(plane: NDArray[np.float32]) -> NDArray[np.float32]:
    return np.hypot(cv2.Sobel(plane, cv2.CV_32F, 1, 0), cv2.Sobel(plane, cv2.CV_32F, 0, 1))


def _correlation(one: NDArray[np.float32], other: NDArray[np.float32]) -> float:
    return float(np.corrcoef(one.ravel(), other.ravel())[0, 1])
