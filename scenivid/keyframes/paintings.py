"""Turns the user's images into paintings of single frames: it splits sheets, and finds each one's frame."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction

import cv2
import numpy as np

from scenivid.errors import DataError
from scenivid.imaging.planes import cv
from scenivid.keyframes.align import check_size, crop_to_overlap
from scenivid.keyframes.files import OPAQUE, PaintedImage, fill_gaps, flatten, read_with_alpha
from scenivid.keyframes.frame import display_size, format_time, resize_image
from scenivid.keyframes.locate import BY_CONTENT, KeyframeMatch, locate_frame, locate_saved, read_stated_times
from scenivid.keyframes.numbering import numbering_base
from scenivid.keyframes.search import FrameSearch
from scenivid.keyframes.sheets.history import recall_sheets
from scenivid.keyframes.sheets.locate import locate_panels
from scenivid.keyframes.sheets.panels import find_panels
from scenivid.motion.consistency import working_size
from scenivid.pixels import Bitmap

_ASPECT_TOLERANCE = 0.02
"""Relative difference up to which two aspect ratios count as equal."""
_PANEL_SIDE = 192
"""Longer side, in pixels, at which a panel is compared with its frame, since it was resampled twice."""
_PANEL_MARGIN_PX = 8
"""Left out of that comparison, because the gutters were covered there."""
_MIN_OPAQUE = 0.5
"""Fraction of a sheet that is opaque even if its gutters and margins are transparent."""
_MAX_HOLE = 0.01
"""Fraction of a sheet up to which a transparent area is a hole in a panel."""


@dataclass(frozen=True, eq=False)
class Painting:
    """An image, or a panel of a sheet, with its frame."""

    origin: PaintedImage
    panel: int | None
    """Counted from 1."""
    image: Bitmap
    """As `read_keyframe` returns it."""
    match: KeyframeMatch
    fits: bool
    """Whether it shows that frame, which is otherwise a guess or the user's choice."""

    @property
    def name(self) -> str:
        return f"panel {self.panel} of {self.origin.path}" if self.panel else str(self.origin.path)

    def warp(self) -> tuple[Bitmap, Bitmap]:
        """Warp it onto its frame, which fills the rest; also return 255 where it lies.

        Raises:
            DataError: it is too small.
        """
        frame, alignment = self.match.frame.image, self.match.alignment
        coverage = np.full(frame.shape[:2], 255, np.uint8)
        if alignment is None:
            return resize_image(self.image, coverage.shape), coverage
        _, after, box = crop_to_overlap(frame, self.image, alignment.transform)
        check_size(after, self.name)
        if box is None:
            return after, coverage
        painting, coverage = frame.copy(), np.zeros_like(coverage)
        painting[box], coverage[box] = after, 255
        return painting, coverage

    def is_unpainted(self, warped: Bitmap) -> bool:
        """Return whether nothing is painted on it, given the result of `warp`."""
        if self.panel is None:
            return is_unpainted(self.match.frame.image, warped)
        size = working_size(warped.shape[0], warped.shape[1], _PANEL_SIDE)
        margin = min(_PANEL_MARGIN_PX, min(size) // 4)
        inner = np.s_[margin:-margin, margin:-margin]
        frame, panel = (resize_image(one, size) for one in (self.match.frame.image, self.image))
        return is_unpainted(frame[inner], _undo_resampling(frame, panel)[inner])


def find_paintings(
    images: Sequence[PaintedImage],
    search: FrameSearch,
    likely: Sequence[Fraction] = (),
    saved: Sequence[Fraction] = (),
) -> Iterator[Painting]:
    """Yield each image, or each of its panels; `likely` and `saved` are as in `locate_keyframes`.

    Raises:
        DataError: an image can't be read, its time is beyond the video, or a layer has another aspect ratio.
    """
    base = numbering_base([origin.path for origin in images if origin.time is None], search)
    # A sheet of one panel is read as a padded frame.
    single = (times[0] for times in recall_sheets(search.source) if len(times) == 1)
    likely = list(dict.fromkeys([*saved, *likely, *single]))
    awaited = [frame for time in saved if len(images) <= len(saved) and (frame := search.read_at(time))]
    for origin in images:
        image, is_stated = read_with_alpha(origin.path), bool(read_stated_times(origin.path))
        if origin.time is None and not is_stated and (panels := _split_sheet(origin, image, search)):
            yield from panels
            continue
        image = _as_frame(origin, image, search)
        if origin.time is not None:
            match = _bind(origin, origin.time, image, search)
            yield Painting(origin, None, image, match, match.confidence >= 1)
            continue
        found = None if is_stated or image.shape[2] == 4 else locate_saved(image, awaited, search)
        if found := found or locate_frame(origin.path, image, search, base, likely):
            awaited = [frame for frame in awaited if frame.time != found.frame.time]
        yield Painting(origin, None, image, found or _guess(image, search, likely), found is not None)


def is_unpainted(frame: Bitmap, painting: Bitmap) -> bool:
    """Return whether nothing is painted on an image: it equals its frame, or is entirely transparent."""
    if painting.shape[2] == 4:
        return not painting[..., 3].any()
    difference = cv2.absdiff(frame, painting)
    return float(difference.mean()) < 1.5 and int(cv2.blur(difference, (5, 5)).max()) < 40


def _undo_resampling(frame: Bitmap, panel: Bitmap) -> Bitmap:
    """Remove the differences from a frame that a shift by half a pixel, or a slight blur, can cause."""
    tolerance = cv.morphologyEx(frame, cv2.MORPH_GRADIENT, np.ones((3, 3), np.uint8)).astype(np.int16) // 4
    return np.asarray(panel - np.clip(panel.astype(np.int16) - frame, -tolerance, tolerance), np.uint8)


def _as_frame(origin: PaintedImage, image: Bitmap, search: FrameSearch) -> Bitmap:
    """Give an image square pixels, which a sheet has already, and remove its gaps and transparent padding."""
    info = search.scan.info
    height, width = image.shape[:2]
    if info.sample_aspect != 1 and abs(width / height * info.height / info.width - 1) < _ASPECT_TOLERANCE:
        return resize_image(fill_gaps(image), display_size(height, width, info.sample_aspect))
    if image.shape[2] == 3 or abs(width / height / search.aspect - 1) < _ASPECT_TOLERANCE:
        return fill_gaps(image)
    left, top, across, down = cv.boundingRect((image[..., 3] >= OPAQUE).view(np.uint8))
    content = image[top : top + down, left : left + across]
    is_padded = content.size and abs(across / down / search.aspect - 1) < _ASPECT_TOLERANCE
    if (filled := fill_gaps(content if is_padded else image)).shape[2] == 3:
        return filled
    raise DataError(
        f"{origin.path} ({width}x{height}) has another aspect ratio than {search.source} "
        f"({info.width}x{info.height}): export the transparent layer at the size of the canvas"
    )


def _split_sheet(origin: PaintedImage, image: Bitmap, search: FrameSearch) -> list[Painting]:
    """The panels of an image; none unless it is a sheet on which at least one shows a frame."""
    if image.shape[2] == 4:
        if (image[..., 3] >= OPAQUE).mean() < _MIN_OPAQUE:
            return []
        image = _flatten_sheet(image)
    if not (panels := find_panels(image, search)):
        return []
    paintings = [
        Painting(origin, panel.number, panel.image, match, match.confidence >= 1)
        for panel, match in zip(panels, locate_panels(panels, search), strict=True)
    ]
    return paintings if any(painting.fits for painting in paintings) else []


def _flatten_sheet(image: Bitmap) -> Bitmap:
    """Convert premultiplied RGBA to RGB: holes are inpainted, and gutters and margins become white."""
    is_clear = image[..., 3] < OPAQUE
    _, labels, stats, _ = cv.connectedComponentsWithStats(is_clear.view(np.uint8))
    holes = is_clear & (stats[:, cv2.CC_STAT_AREA] < _MAX_HOLE * labels.size)[labels]
    return flatten(image, holes)


def _bind(origin: PaintedImage, time: Fraction, image: Bitmap, search: FrameSearch) -> KeyframeMatch:
    if (frame := search.read_at(time)) is None:
        raise DataError(
            f"{search.source} has no frame at {format_time(time)}: give {origin.path} an earlier time"
        )
    return KeyframeMatch.compare(frame, image, "the given time")


def _guess(image: Bitmap, search: FrameSearch, likely: Sequence[Fraction]) -> KeyframeMatch:
    frame = search.read_at(likely[0]) if likely else None
    return KeyframeMatch.compare(frame or search.guess(image), image, BY_CONTENT)
