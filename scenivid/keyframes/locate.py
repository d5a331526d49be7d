"""Finds the frame that an image was painted over: by its metadata, its file name, or its content."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, UnidentifiedImageError

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import DataError, InputError
from scenivid.imaging.planes import Plane, cv
from scenivid.keyframes import align
from scenivid.keyframes.files import read_keyframe
from scenivid.keyframes.frame import TIME_KEY, StillFrame, read_frame, read_frames, resize_image, time_in_name
from scenivid.keyframes.scan import VideoOverview
from scenivid.pixels import Bitmap

ASPECT_TOLERANCE = 0.02
"""Relative difference up to which two aspect ratios count as equal."""
_ROUNDING_S = Fraction(1, 1000)
"""A time in a file name is rounded, so it may be this much later than its frame."""
_MIN_RADIUS_S = Fraction(1, 4)
"""Shortest time on each side of the best thumbnail within which every frame is compared."""
_MAX_RADIUS_S = Fraction(10)
"""Longest such time."""
_NEAR_BEST = 0.75
"""Fraction of the best correlation from which another match counts as comparable."""
_OVERRULE_MARGIN = 0.1
"""`EdgeOrientations.advantage` by which the content must indicate another frame to overrule a number."""
_MIN_LAYER_CORRELATION = 0.35
"""Correlation from which a transparent image shows its frame. Figures reach 0.5 to 0.9, loose strokes 0.2."""
_MIN_STATED_CORRELATION = 0.15
"""Correlation that is enough for a frame whose time an image states, unless it matches another shot."""
_MAX_VOTERS = 8
"""Images that are examined to decide whether frame numbers count from 0 or from 1."""
_MAX_CANDIDATES = 6
"""Thumbnails that are registered to the image after the coarse search."""
_MAX_SIDE = 512
"""Longer side, in pixels, at which edge orientations are compared."""
_HALF_EDGE = 24.0
"""Sobel response (3 levels per pixel) at which an edge has half its full weight."""
_NOISE = 5
"""Difference between two frames, in 8-bit levels, that noise and compression can cause."""
_MIN_CHANGE = 4
"""Difference beyond the noise from which an area has changed. If none has, entire frames are compared."""
_CORRELATION_NOISE = 0.012
"""Difference between the correlations of entire frames that noise can cause."""


@dataclass(frozen=True)
class FrameNumber:
    """A frame number in a file name, as in EbSynth projects: `00012.png`, `shot3_0012_v2.png`."""

    value: int
    padded: bool
    """Whether it has leading zeros. Other numbers often count versions or files rather than frames."""


@dataclass(frozen=True, eq=False)
class KeyframeMatch:
    """The frame that a painted image shows."""

    frame: StillFrame
    alignment: align.Alignment | None
    """None for a transparent image, which is never warped."""
    method: str
    """What identified the frame, in the words of the log message: 'its metadata', 'its content', …"""


def parse_frame_number(name: str) -> FrameNumber | None:
    """Find a file name's frame number. Precedence: a zero-padded number, the longest, the last."""
    runs = [] if time_in_name(name) is not None else re.findall(r"[0-9]+", Path(name).stem)
    if not runs:
        return None
    digits = max(reversed(runs), key=lambda run: (run[0] == "0", len(run)))
    return FrameNumber(int(digits), digits[0] == "0")


def numbering_base(
    paths: Sequence[Path], source: Path, scan: VideoOverview, settings: StylizeSettings
) -> int:
    """Decide whether the numbers in the images' names count from 0 or 1. The default is 1, as in FFmpeg."""
    numbers = {path: number.value for path in paths if (number := parse_frame_number(path.name))}
    if 0 in numbers.values():
        return 0
    names_last_frame = settings.duration is None and scan.numbers.stop in numbers.values()
    if _sequence_indices(scan.info.names) or names_last_frame:
        return 1
    votes = 0.0
    for path, value in list(numbers.items())[:_MAX_VOTERS]:
        if value - 1 in scan.numbers and value in scan.numbers:
            frames = _frames_between(
                source, scan.time_of(value - 1) - _ROUNDING_S, scan.time_of(value), settings
            )
            earlier, *_, later = 2 * [frame.image for frame in frames]
            painting = EdgeOrientations(read_keyframe(path), earlier)
            if painting.correlation(candidate := EdgeOrientations(later)) > _MIN_LAYER_CORRELATION / 2:
                votes += painting.advantage(candidate, EdgeOrientations(earlier))
    return 0 if votes > 0 else 1


def locate_frame(
    path: Path, painting: Bitmap, source: Path, scan: VideoOverview, settings: StylizeSettings, base: int = 1
) -> KeyframeMatch:
    """Find the frame that an image was painted over.

    Args:
        painting: the image at `path`, as `read_keyframe` returns it.
        base: the result of `numbering_base`.

    Raises:
        DataError: the video has no such frame.
    """
    _check_aspect_ratio(path, painting, source, scan)

    def match_at(
        time: Fraction | None, method: str, least: float = align.MIN_CORRELATION
    ) -> KeyframeMatch | None:
        with suppress(InputError):  # the video is shorter
            if time is not None:
                frame = read_frame(
                    source, max(Fraction(0), time - _ROUNDING_S), replace(settings, strict=False)
                )
                return _match(frame, painting, method, least)
        return None

    stated = {"its metadata": _time_in_metadata(path), "the time in its name": time_in_name(path.name)}
    for method, time in stated.items():
        if match := match_at(time, method):
            return match
    trimmed = (settings.start, settings.duration) != (None, None)
    by_number, radius_s = None, _MAX_RADIUS_S
    if number := parse_frame_number(path.name):
        indices = _sequence_indices(scan.info.names)
        index = indices.get(number.value, -1) if indices else number.value - base
        if index in scan.numbers or (trimmed and number.padded and index >= 0):
            by_number = match_at(scan.time_of(index), "the number in its name")
        if by_number and number.padded:
            radius_s = _MIN_RADIUS_S
    by_content = _search_by_content(painting, source, scan, settings, radius_s)
    if by_number and not (by_content and _overrules(by_content, by_number, painting)):
        return by_number
    for method, time in stated.items():
        match = match_at(time, method, _MIN_STATED_CORRELATION)
        if match and not (by_content and scan.shot_at(by_content.time) != scan.shot_at(match.frame.time)):
            return match
    if by_content and (match := _match(by_content, painting, "its content")):
        return match
    part = " between --start and --duration" if trimmed else ""
    if painting.shape[2] == 4:
        raise DataError(
            f"{path} is transparent and shows too little to find its frame in {source}{part}: "
            "put the frame's number or time in its name, such as 00012.png or key-0.500s.png"
        )
    raise DataError(
        f"{path} matches no frame of {source}{part}: paint over a whole frame of this video (scenivid frame) "
        "and keep its outlines"
    )


def is_unpainted(frame: Bitmap, painting: Bitmap) -> bool:
    """Return whether nothing is painted on an image: it equals its frame, or is entirely transparent."""
    if painting.shape[2] == 4:
        return not painting[..., 3].any()
    difference = cv2.absdiff(frame, painting)
    return float(difference.mean()) < 1.5 and int(cv2.blur(difference, (5, 5)).max()) < 40


class EdgeOrientations:
    """The edge orientations of an image, which a painting shares with its frame whatever its colours."""

    def __init__(self, image: Bitmap, size_like: Bitmap | None = None) -> None:
        height, width = (image if size_like is None else size_like).shape[:2]
        scale = min(1.0, _MAX_SIDE / max(height, width))
        small = resize_image(image, (round(height * scale), round(width * scale)))
        self.blurred: Bitmap = cv.GaussianBlur(small, (3, 3), 0)
        dx, dy = (cv2.Sobel(self.blurred, cv2.CV_32F, *axis) for axis in ((1, 0), (0, 1)))
        mean = np.full((1, self.blurred.shape[2]), 1 / 3, np.float32)
        xx, yy, xy = (cv2.transform(product, mean) for product in (dx * dx, dy * dy, dx * dy))
        self.vectors: Plane = np.stack([xx - yy, 2 * xy]) / (xx + yy + np.float32(_HALF_EDGE**2))
        """Cosine and sine of twice the gradient's angle, from length 0 in flat areas to 1, [2, h, w]."""

    def correlation(self, frame: EdgeOrientations, weight: Plane | float = 1.0) -> float:
        """Correlate this painting's edges with a frame's, up to 1; transparent areas don't count."""
        if self.blurred.shape[2] == 4:
            weight = np.multiply(weight, self.blurred[..., 3] / 255, dtype=np.float32)
        first, second = self.vectors * weight, frame.vectors * weight
        power = float(np.vdot(first, self.vectors)) * float(np.vdot(second, frame.vectors))
        return float(np.vdot(first, frame.vectors)) / math.sqrt(max(power, 1e-9))

    def advantage(self, first: EdgeOrientations, second: EdgeOrientations) -> float:
        """Return how much better this painting correlates with the first frame than the second; 0 for a tie.

        Only areas where the frames differ count, so a blink or a shift by one pixel can decide.
        """
        difference = np.maximum.reduce(
            cv2.split(cv2.blur(cv2.absdiff(first.blurred, second.blurred), (3, 3)))
        )
        weight: Plane = cv.blur(np.clip(difference.astype(np.float32) - _NOISE, 0, 20), (5, 5))
        if self.blurred.shape[2] == 4:  # what moves behind a figure says nothing about it
            weight *= cv2.erode(self.blurred[..., 3], np.ones((11, 11), np.uint8)) > 127
        if np.count_nonzero(weight > _MIN_CHANGE) < 25:
            overall = self.correlation(first) - self.correlation(second)
            return overall if abs(overall) > _CORRELATION_NOISE else 0.0
        return self.correlation(first, weight) - self.correlation(second, weight)


def _sequence_indices(names: Sequence[str]) -> dict[int, int]:
    """Map the numbers in an image sequence's names to frame indices; empty unless each name has its own."""
    runs = [re.findall(r"[0-9]+", Path(name).stem) for name in names]
    indices = {int(digits[-1]): index for index, digits in enumerate(runs) if digits}
    return indices if len(indices) == len(names) else {}


def _check_aspect_ratio(path: Path, painting: Bitmap, source: Path, scan: VideoOverview) -> None:
    height, width = painting.shape[:2]
    info = scan.info
    fits, advice = align.aspect_ratios_match(scan.thumbnails[0].bgr, painting), "paint over a whole frame"
    if painting.shape[2] == 4:
        fits = abs(width / height * info.height / info.width / info.sample_aspect - 1) < ASPECT_TOLERANCE
        advice = "export the transparent layer at the size of the canvas"
    if not fits:
        raise DataError(
            f"{path} ({width}x{height}) has another aspect ratio than {source} ({info.width}x{info.height}): "
            f"{advice}"
        )


def _match(
    frame: StillFrame, painting: Bitmap, method: str, least: float = align.MIN_CORRELATION
) -> KeyframeMatch | None:
    """Align a painting with a frame; None if it shows another one. A transparent image always matches."""
    if painting.shape[2] == 4:
        return KeyframeMatch(frame, None, method)
    alignment = _try_align(frame.image, painting, least)
    return KeyframeMatch(frame, alignment, method) if alignment else None


def _try_align(
    image: Bitmap, painting: Bitmap, least: float = align.MIN_CORRELATION
) -> align.Alignment | None:
    if not align.aspect_ratios_match(image, painting):
        return None
    alignment = align.align(image, painting)
    return alignment if alignment.correlation >= least else None


def _overrules(by_content: StillFrame, by_number: KeyframeMatch, painting: Bitmap) -> bool:
    """Return whether a painting clearly shows another frame than the number in its name says."""
    image = by_number.frame.image
    named, candidate = EdgeOrientations(image), EdgeOrientations(by_content.image)
    edges = aligned = EdgeOrientations(painting, image)
    if by_number.alignment:  # an image that an editor has shifted matches no frame well until it is aligned
        aligned = EdgeOrientations(align.warp_to_frame(image, painting, by_number.alignment.transform))
    is_comparable = edges.correlation(candidate) > _NEAR_BEST * aligned.correlation(named)
    return is_comparable and edges.advantage(candidate, named) > _OVERRULE_MARGIN


def _time_in_metadata(path: Path) -> Fraction | None:
    """Read the time that `scenivid frame` stores in a PNG file, if the image editor has kept it."""
    with suppress(OSError, ValueError, SyntaxError, UnidentifiedImageError), Image.open(path) as image:
        return Fraction(str(image.info[TIME_KEY])) if TIME_KEY in image.info else None
    return None


def _search_by_content(
    painting: Bitmap, source: Path, scan: VideoOverview, settings: StylizeSettings, radius_s: Fraction
) -> StillFrame | None:
    """Find the frame that matches a painting best, or the first of several identical ones.

    The thumbnails are searched first, and then every frame within `radius_s` of the best thumbnail.
    """
    thumbnails = [np.ascontiguousarray(thumbnail.bgr[..., ::-1]) for thumbnail in scan.thumbnails]
    transparent, guesses = painting.shape[2] == 4, align.centred_guesses(thumbnails[0], painting)
    if transparent:
        coarse = EdgeOrientations(painting, thumbnails[0])
        scores = [coarse.correlation(EdgeOrientations(image)) for image in thumbnails]
    else:
        target, *maps = (align.edge_map(image, align.COARSE_SIDE) for image in (painting, *thumbnails))
        scores = [max(align.edge_correlation(edges, target, guess) for guess in guesses) for edges in maps]
    candidates = sorted(range(len(scores)), key=lambda index: -scores[index])[:_MAX_CANDIDATES]
    index = next((i for i in candidates if transparent or _try_align(thumbnails[i], painting)), None)
    if index is None:
        return None
    frames = _frames_between(source, *_search_range(scan, scores, index, radius_s), settings)
    if (best := next(frames, None)) is None:
        return None
    best_edges, thumbnail = EdgeOrientations(best.image), EdgeOrientations(thumbnails[index], best.image)
    warped = [EdgeOrientations(align.warp_to_frame(best.image, painting, guess)) for guess in guesses]
    query = max(warped, key=lambda edges: edges.correlation(thumbnail))
    for frame in frames:
        if query.advantage(edges := EdgeOrientations(frame.image), best_edges) > 0:
            best, best_edges = frame, edges
    return None if transparent and query.correlation(best_edges) < _MIN_LAYER_CORRELATION else best


def _search_range(
    scan: VideoOverview, scores: Sequence[float], best: int, radius_s: Fraction
) -> tuple[Fraction, Fraction]:
    """Return the time range to search frame by frame: around thumbnail `best` and others that score well."""
    times, centre = [*(thumbnail.time for thumbnail in scan.thumbnails), scan.end], scan.thumbnails[best]
    near = [
        index
        for index, thumbnail in enumerate(scan.thumbnails)
        if thumbnail.shot == centre.shot
        and abs(thumbnail.time - centre.time) <= radius_s
        and (index == best or scores[index] > scores[best] * _NEAR_BEST)
    ]
    begin = min(times[max(0, near[0] - 1)], centre.time - _MIN_RADIUS_S)
    return max(times[0], begin), min(scan.end, max(times[near[-1] + 1], centre.time + _MIN_RADIUS_S))


def _frames_between(
    source: Path, begin: Fraction, end: Fraction, settings: StylizeSettings
) -> Iterator[StillFrame]:
    """Read the frames that begin from `begin` up to and including `end`."""
    begin = max(begin, Fraction(0))
    return read_frames(source, begin, end - begin + _ROUNDING_S, settings)
