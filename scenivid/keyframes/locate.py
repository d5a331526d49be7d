"""Finds the frame that an image was painted over: by its metadata, its name, or its content."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from PIL import Image, UnidentifiedImageError

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import DataError, InputError
from scenivid.keyframes.align import (
    MIN_CORRELATION,
    SIDES,
    Alignment,
    align,
    aspect_ratios_match,
    edges_of,
    laid_on,
    likeness,
    plain_guesses,
)
from scenivid.keyframes.frame import TIME_KEY, StillFrame, picture_of, read_frame, time_in_name
from scenivid.keyframes.numbering import parse_frame_number, sequence_numbers
from scenivid.keyframes.resemblance import Edges
from scenivid.keyframes.scan import VideoScan
from scenivid.pixels import Bitmap
from scenivid.training.learn.pairs import read_keyframe
from scenivid.video.colour_conversion import ColourConversion
from scenivid.video.open import open_video

_ROUNDED = Fraction(1, 1000)
"""Seconds by which a time in a name may be later than its frame, since it is rounded."""
_AROUND_S, _FARTHEST_S = Fraction(1, 4), Fraction(10)
"""Least and most seconds on each side of the best thumbnail in which every frame is compared."""
_NEARLY = 0.75
"""Share of the best thumbnail's correlation from which others are searched around, too."""
_DECISIVE = 0.1
"""Lead by which the content must point to another frame for a number in the name to be overruled."""
_FIGURE = 0.35
"""Correlation from which a transparent image shows its frame. Figures reach 0.5 to 0.9, loose strokes 0.2."""
_VOTERS = 8
"""Images that decide whether numbers count from 0 or from 1."""
_SAME_SHAPE = 0.02
"""Relative difference of two aspect ratios that are the same."""
_CANDIDATES = 6
"""Glances that are compared closely after a rough search."""


@dataclass(frozen=True, eq=False)
class FrameMatch:
    """A frame that a picture shows."""

    seen: StillFrame
    found: Alignment | None
    """How the image lies on it; None for a transparent one, which is never moved."""
    by: str
    """How the frame was found: by 'text', 'name', 'number' or 'content'."""


def numbering_base(paths: Sequence[Path], source: Path, film: VideoScan, look: StylizeSettings) -> int:
    """Whether numbered images count from 0 or from 1; if they don't show it, from 1, as FFmpeg does."""
    numbers = {path: found.value for path in paths if (found := parse_frame_number(path.name))}
    if 0 in numbers.values():
        return 0
    if sequence_numbers(film.names) or (look.duration is None and film.numbers.stop in numbers.values()):
        return 1
    lead = 0.0
    for path, number in list(numbers.items())[:_VOTERS]:
        if number - 1 in film.numbers and number in film.numbers:
            begin, end = film.time_of(number - 1), film.time_of(number)
            earlier, *_, later = 2 * [seen.picture for seen in _frames(source, begin - _ROUNDED, end, look)]
            painting = Edges.of(read_keyframe(path), earlier)
            if painting.match(frame := Edges.of(later)) > _FIGURE / 2:
                lead += painting.lead(frame, Edges.of(earlier))
    return 0 if lead > 0 else 1


def locate_frame(
    path: Path, painted: Bitmap, source: Path, film: VideoScan, look: StylizeSettings, first: int = 1
) -> FrameMatch:
    """Find the frame that an image was painted over.

    Args:
        painted: see `read_keyframe`.
        first: see `numbering_base`.

    Raises:
        DataError: the video has no such frame.
    """
    _check_shape(path, painted, source, film)

    def at(time: Fraction | None, by: str) -> FrameMatch | None:
        with contextlib.suppress(InputError):  # the video is shorter
            if time is not None:
                seen = read_frame(source, max(Fraction(0), time - _ROUNDED), replace(look, strict=False))
                return _moment(seen, painted, by)
        return None

    if timed := at(_time_inside(path), "text") or at(time_in_name(path.name), "name"):
        return timed
    number, numbered = parse_frame_number(path.name), None
    if number is not None:
        index = (sequence_numbers(film.names) or {number.value: number.value - first}).get(number.value, -1)
        trimmed = (look.start, look.duration) != (None, None)
        if index in film.numbers or (trimmed and number.padded and index >= 0):
            numbered = at(film.time_of(index), "number")
    trusted = numbered is not None and number is not None and number.padded
    alike = _by_content(painted, source, film, look, _AROUND_S if trusted else _FARTHEST_S)
    if numbered is not None and (alike is None or not _overrules(alike, numbered, painted)):
        return numbered
    if alike is not None and (found := _moment(alike, painted, "content")):
        return found
    part = "" if (look.start, look.duration) == (None, None) else " between --start and --duration"
    if painted.shape[2] == 4:
        raise DataError(
            f"{path} is transparent and shows too little to find its frame in {source}{part}: "
            "put the frame's number or time in its name, such as 00012.png or key-0.500s.png"
        )
    raise DataError(
        f"{path} matches no frame of {source}{part}: paint over a whole frame of this video (scenivid frame) "
        "and keep its outlines"
    )


def _check_shape(path: Path, painted: Bitmap, source: Path, film: VideoScan) -> None:
    height, width = painted.shape[:2]
    fits, advice = aspect_ratios_match(film.glances[0].small, painted), "paint over a whole frame"
    if painted.shape[2] == 4:
        fits = abs(width / height * film.height / film.width / film.aspect - 1) < _SAME_SHAPE
        advice = "export the transparent layer at the size of the canvas"
    if not fits:
        raise DataError(
            f"{path} ({width}x{height}) has another aspect ratio than {source} ({film.width}x{film.height}): "
            f"{advice}"
        )


def _moment(seen: StillFrame, painted: Bitmap, by: str) -> FrameMatch | None:
    """None if the image doesn't show the frame. A transparent one may be mere strokes: it always fits."""
    found = None if painted.shape[2] == 4 else _fit(seen.picture, painted)
    return FrameMatch(seen, found, by) if found or painted.shape[2] == 4 else None


def _overrules(alike: StillFrame, numbered: FrameMatch, painted: Bitmap) -> bool:
    """Whether an image clearly shows another frame than its number names."""
    picture = numbered.seen.picture
    painting, named, other = Edges.of(painted, picture), Edges.of(picture), Edges.of(alike.picture)
    # An image that a tool has shifted matches no frame well until it is aligned.
    aligned = painting if numbered.found is None else Edges.of(laid_on(picture, painted, numbered.found.move))
    return painting.lead(other, named) > _DECISIVE and painting.match(other) > _NEARLY * aligned.match(named)


def _fit(seen: Bitmap, painted: Bitmap) -> Alignment | None:
    if not aspect_ratios_match(seen, painted):
        return None
    found = align(seen, painted)
    return found if found.correlation >= MIN_CORRELATION else None


def _time_inside(path: Path) -> Fraction | None:
    """The time that `scenivid frame` has written into a file, where a tool has kept it."""
    with (
        contextlib.suppress(OSError, ValueError, SyntaxError, UnidentifiedImageError),
        Image.open(path) as image,
    ):
        return Fraction(str(image.info[TIME_KEY])) if TIME_KEY in image.info else None
    return None


def _by_content(
    painted: Bitmap, source: Path, film: VideoScan, look: StylizeSettings, reach_s: Fraction
) -> StillFrame | None:
    """The frame that is most like a painting; of frames that look the same, the first."""
    pictures, layer = (
        [np.ascontiguousarray(one.small[..., ::-1]) for one in film.glances],
        painted.shape[2] == 4,
    )
    guesses = plain_guesses(pictures[0], painted)
    if layer:
        rough = Edges.of(painted, pictures[0])
        alike = [rough.match(Edges.of(one)) for one in pictures]
    else:
        edges = edges_of(painted, SIDES[0])
        alike = [
            max(likeness(edges_of(one, SIDES[0]), edges, guess) for guess in guesses) for one in pictures
        ]
    best = sorted(range(len(alike)), key=lambda number: -alike[number])[:_CANDIDATES]
    found = next((number for number in best if layer or _fit(pictures[number], painted) is not None), None)
    if found is None:
        return None
    chosen: tuple[StillFrame, Edges, Edges] | None = None
    for seen in _frames(source, *_span(film, alike, found, reach_s), look):
        frame = Edges.of(seen.picture)
        if chosen is None:
            laid = (Edges.of(laid_on(seen.picture, painted, guess)) for guess in guesses)
            small = Edges.of(pictures[found], seen.picture)
            chosen = seen, frame, max(laid, key=lambda one: one.match(small))
        elif chosen[2].lead(frame, chosen[1]) > 0:
            chosen = seen, frame, chosen[2]
    return None if chosen is None or (layer and chosen[2].match(chosen[1]) < _FIGURE) else chosen[0]


def _span(film: VideoScan, alike: Sequence[float], best: int, reach_s: Fraction) -> tuple[Fraction, Fraction]:
    """The times between which to search: around the best thumbnail and similar ones of its shot."""
    times, middle = [*(one.time for one in film.glances), film.end], film.glances[best]
    near = [
        number
        for number, one in enumerate(film.glances)
        if one.shot == middle.shot
        and abs(one.time - middle.time) <= reach_s
        and alike[number] > alike[best] * _NEARLY
    ]
    begin = min(times[max(0, near[0] - 1)], middle.time - _AROUND_S)
    return max(times[0], begin), min(film.end, max(times[near[-1] + 1], middle.time + _AROUND_S))


def _frames(source: Path, begin: Fraction, end: Fraction, look: StylizeSettings) -> Iterator[StillFrame]:
    """Those that begin from one time to another."""
    begin = max(begin, Fraction(0))
    last = end - begin + _ROUNDED  # that frame, too
    with open_video(source, look.decoder, begin or None, last, look.reading) as reader:
        grade, info = ColourConversion(reader.info, lut=look.lut), reader.info
        for clip in reader.clips(1):
            yield StillFrame(
                picture_of(grade.before(clip), look, info.sample_aspect), clip.pts[0] - info.start
            )


def is_unpainted(before: Bitmap, after: Bitmap) -> bool:
    """Whether an image is the frame itself or entirely transparent. One small stroke counts as painted."""
    if after.shape[2] == 4:
        return not after[..., 3].any()
    apart = cv2.absdiff(before, after)
    return float(apart.mean()) < 1.5 and int(cv2.blur(apart, (5, 5)).max()) < 40
