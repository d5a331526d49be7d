"""Places painted images on the frames of a video, and keeps them on disk until they are needed."""

from __future__ import annotations

import hashlib
import logging
from collections.abc import Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import cached_property
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import DataError
from scenivid.imaging.planes import cv
from scenivid.keyframes.align import check_size, crop_to_overlap
from scenivid.keyframes.files import read_keyframe
from scenivid.keyframes.frame import display_size, resize_image
from scenivid.keyframes.locate import (
    ASPECT_TOLERANCE,
    KeyframeMatch,
    is_unpainted,
    locate_frame,
    numbering_base,
)
from scenivid.keyframes.scan import SampledFrame, VideoOverview
from scenivid.keyframes.synthesis import ExamplePair
from scenivid.pixels import Bitmap

_MAX_STRETCHED = 0.06
"""The widest gap that is closed by stretching, as a fraction of the frame. A wider one was cropped off."""
_STRETCH_WIDTH = 4
"""Width of the stretched margin, as a multiple of the gap."""
_log = logging.getLogger(__name__)


@dataclass(frozen=True, eq=False)
class SampledKeyframe:
    """A painted image that is aligned with its frame."""

    path: Path
    method: str
    """As in `KeyframeMatch`."""
    sample: SampledFrame
    file: Path
    """Holds the arrays of its `ExamplePair`."""
    has_alpha: bool
    size: tuple[int, int] = (0, 0)
    """Height and width at which it is used."""
    is_layer: bool = False
    """Whether it is used with alpha, because it or another keyframe has some."""
    for_cels: bool = False
    """Whether it is extended to the frame's borders, so that a figure is painted whole."""
    for_flow: bool = False
    """Whether its outlines are fitted as closely as possible, also where it may not have been shifted."""

    @property
    def example(self) -> ExamplePair:
        """The frame and its painting, read from disk."""
        with np.load(self.file) as arrays:
            prefix = "centred_" if "centred_painting" in arrays and not self.for_flow else ""
            names = "source", f"{prefix}painting", f"{prefix}valid"
            source, painting, valid = (resize_image(arrays[name], self.size) for name in names)
        if self.is_layer and not self.has_alpha:
            painting = np.dstack([painting, np.full(self.size, 255, np.uint8)])
        example = ExamplePair(source, painting, valid == 255)
        return _extend(example) if self.for_cels and not example.valid.all() else example

    @cached_property
    def digest(self) -> bytes:
        """A hash of its time and its paint."""
        example = self.example
        return hashlib.sha256(
            self.sample.name.encode() + example.painting.tobytes() + example.valid.tobytes()
        ).digest()


def place_keyframes(
    paths: Sequence[Path], source: Path, scan: VideoOverview, settings: StylizeSettings, folder: Path
) -> list[SampledKeyframe]:
    """Locate and align the images, and sort them by time. Of several for one frame, the last is used.

    They are stored in `folder`, at the `keyframe_size` of the settings.

    Raises:
        DataError: an image matches no frame, or none is painted.
    """
    by_time, base = dict[Fraction, SampledKeyframe](), numbering_base(paths, source, scan, settings)
    info = scan.info
    for number, path in enumerate(paths):
        image = read_keyframe(path)
        height, width = image.shape[:2]
        if info.sample_aspect != 1 and abs(width / height * info.height / info.width - 1) < ASPECT_TOLERANCE:
            # It was painted over a frame with non-square pixels.
            image = resize_image(image, display_size(height, width, info.sample_aspect))
        match = locate_frame(path, image, source, scan, settings, base)
        painting, valid = _align_keyframe(path, image, match)
        if is_unpainted(match.frame.image, painting):
            _log.warning("%s is skipped: nothing is painted on it", path)
            continue
        time = match.frame.time
        if older := by_time.get(time):
            _log.warning("%s is skipped: %s shows the same frame and was saved later", older.path, path)
        arrays: dict[str, Any] = {"source": match.frame.image, "painting": painting, "valid": valid}
        if match.alignment is not None and match.alignment.centred is not None:
            centred = replace(match, alignment=replace(match.alignment, transform=match.alignment.centred))
            arrays["centred_painting"], arrays["centred_valid"] = _align_keyframe(path, image, centred)
        np.savez(file := folder / f"keyframe-{number}.npz", **arrays)
        sample = SampledFrame(time + info.start, scan.shot_at(time))
        by_time[time] = SampledKeyframe(path, match.method, sample, file, painting.shape[2] == 4)
    if not by_time:
        raise DataError("none of the images is painted: paint over a frame exported by `scenivid frame`")
    return [by_time[time] for time in sorted(by_time)]


def _extend(example: ExamplePair) -> ExamplePair:
    """Stretch a painting over narrow gaps at the frame's borders, and repeat its edge in wide ones."""
    left, top, width, height = cv.boundingRect(example.valid.view(np.uint8))
    positions, covered = [], []
    for start, length, side in zip((left, top), (width, height), example.valid.shape[::-1], strict=True):
        gaps = [gap * (gap <= _MAX_STRETCHED * side) for gap in (start, side - start - length)]
        first, last = start, start + length - 1
        inner = first + _STRETCH_WIDTH * gaps[0] + 0.5, last - _STRETCH_WIDTH * gaps[1] - 0.5
        knots, pixels = (first - gaps[0], *inner, last + gaps[1]), np.arange(side)
        positions.append(np.interp(pixels, knots, (first, *inner, last)).astype(np.float32))
        covered.append((pixels >= knots[0]) & (pixels <= knots[-1]))
    painting = cv.remap(example.painting, *np.meshgrid(*positions), cv2.INTER_CUBIC)
    return ExamplePair(example.source, painting, covered[1][:, None] & covered[0])


def _align_keyframe(path: Path, image: Bitmap, match: KeyframeMatch) -> tuple[Bitmap, Bitmap]:
    """Warp a painted image onto its frame, which fills the rest; also return 255 where it lies."""
    frame = match.frame.image
    coverage = np.full(frame.shape[:2], 255, np.uint8)
    if match.alignment is None:
        return resize_image(image, coverage.shape), coverage
    _, after, box = crop_to_overlap(frame, image, match.alignment)
    check_size(after, str(path))
    if box is None:
        return after, coverage
    painting, coverage = frame.copy(), np.zeros_like(coverage)
    painting[box], coverage[box] = after, 255
    return painting, coverage
