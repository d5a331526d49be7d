"""Prepares a video for being rendered from a few keyframes that somebody painted.

The result is cached by the video and the images, so a run that is resumed or repeated gives the same frames.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import partial
from pathlib import Path
from typing import Any

import cv2
import numpy as np

from scenivid.engine.settings import StylizeSettings
from scenivid.errors import DataError, join_names
from scenivid.keyframes import cache
from scenivid.keyframes.frame import painted_size, resize_image, squared
from scenivid.keyframes.locate import FrameMatch, is_unpainted, locate_frame, numbering_base
from scenivid.keyframes.rendering.coverage import Keyframe, Keyframes, UncertainFrame, read_keyframes
from scenivid.keyframes.rendering.storage import save_index
from scenivid.keyframes.scan import Progress, VideoScan, scan_video
from scenivid.keyframes.stations import gathering
from scenivid.keyframes.stretches import PaintedFrame, followed, least_certain
from scenivid.keyframes.suggest import places_of, shown_in
from scenivid.keyframes.synthesis import ExamplePair
from scenivid.pixels import Bitmap
from scenivid.training.learn.pairs import align_pair, list_images, read_keyframe

MINUTES = 3.0
"""Earlier versions had to learn for so long."""
_STRANGE = 0.6
"""Share of a shot that the painted frames must cover; below it the user is told."""
_SAME = 0.02
"""Relative difference of two shapes that are the same."""
_NAMED = 4
"""Shots listed in a message."""
_log = logging.getLogger(__name__)


Shown = Callable[[str, str], AbstractContextManager[Progress]]


@contextmanager
def _silent(title: str, unit: str) -> Iterator[Progress]:
    yield lambda done, expected: None


@dataclass(frozen=True, eq=False)
class Placed:
    """A painted image on the frame that it shows."""

    path: Path
    moment: FrameMatch
    painting: Bitmap
    """As large as the frame; see `read_keyframe`."""
    known: Bitmap
    """255 where the image covers the frame, else 0."""

    def example(self, size: tuple[int, int], transparent: bool) -> ExamplePair:
        """At a height and width, and with alpha if any keyframe of the video is transparent."""
        painting = resize_image(self.painting, size)
        if transparent and painting.shape[2] == 3:
            painting = np.dstack([painting, np.full(size, 255, np.uint8)])
        return ExamplePair(
            resize_image(self.moment.seen.picture, size), painting, resize_image(self.known, size) == 255
        )


def keyframe_settings(
    source: Path | str,
    painted: Path | str,
    settings: StylizeSettings,
    minutes: float = MINUTES,
    shown: Shown = _silent,
    *,
    over: str | None = None,
) -> StylizeSettings:
    """The settings with which a video is rendered from its painted keyframes.

    Where each image was placed, and what happens to shots without one, is logged before tracking begins.
    `keyframes_of(result.carried)` tells the same, and where another keyframe would help most.

    Args:
        painted: an image, or a folder of images, painted over frames of the video.
        minutes: has no effect.
        shown: reports progress; takes a title and a unit.
        over: the style that shows through transparent keyframes, or 'none' for the video itself. Without it,
            ProRes and PNG outputs get the paint with its alpha, and all others show the video.

    Raises:
        DataError: there is no image, or one matches no frame.
        InputError: the video can't be read.
        ConfigError: it is a pipe.
    """
    source, paths = Path(source), sorted(list_images(Path(painted)), key=_saved)
    index = cache.file_for(
        source, settings, [part for path in paths for part in (path.name, path.read_bytes())]
    )
    record = cache.record_of(index)
    if record is None:
        cache.save_record(record := _prepared(source, paths, settings, shown, index), index)
    else:
        _say([*record.notes, "these keyframes were already tracked in an earlier run"])
    cache.tidy(index, record)
    keyframes = read_keyframes(index)
    shows = over is not None and keyframes is not None and keyframes.transparent
    return replace(settings, style=over if over is not None and shows else str(index), carried=index)


def _prepared(
    source: Path, paths: Sequence[Path], settings: StylizeSettings, shown: Shown, index: Path
) -> cache.Record:
    """Place the images, track them, and write the index."""
    with gathering(settings.paint) as film:
        with shown(f"looking through {source.name}", "frames") as tell:
            found = scan_video(source, settings, tell, film)
        placed = _placed(paths, source, found, settings)
        transparent = any(one.painting.shape[2] == 4 for one in placed)
        notes = [*(_describe(one, found) for one in placed), *_shots(found, placed, transparent)]
        _say(notes)
        size, frames = painted_size(found.height, found.width, settings.paint), []
        for one in placed:
            example, time = one.example(size, transparent), one.moment.seen.time
            frames.append(
                PaintedFrame(film.add(example.before, time + found.start, found.shot_at(time)), example)
            )
        with shown("following the painting", "frames") as tell:
            files, reused = followed(film, frames, partial(cache.file_for, source, settings), tell)
    if reused:
        _say([f"{reused} of {len(files)} stretches between keyframes are unchanged and reused"])
    doubt = None
    if worst := least_certain(files):
        doubt = UncertainFrame(
            float(worst[0] - found.start), found.number_at(worst[0] - found.start), round(worst[1], 3)
        )
    marks = [
        Keyframe(one.path.name, float(one.moment.seen.time), found.number_at(one.moment.seen.time))
        for one in placed
    ]
    save_index(files, Keyframes(tuple(marks), doubt, transparent), min(size), index)
    return cache.Record(notes, [file.name for file in files])


def _say(notes: Sequence[str]) -> None:
    for line in notes:
        _log.info("%s", line)


def _placed(paths: Sequence[Path], source: Path, film: VideoScan, look: StylizeSettings) -> list[Placed]:
    """The images in the order of the video; of several for one frame, the last."""
    placed, first = dict[Fraction, Placed](), numbering_base(paths, source, film, look)
    for path in paths:
        picture = read_keyframe(path)
        height, width = picture.shape[:2]
        if film.aspect != 1 and abs(width / height * film.height / film.width - 1) < _SAME:
            picture = resize_image(picture, squared(height, width, film.aspect))  # painted as it was stored
        moment = locate_frame(path, picture, source, film, look, first)
        one = _laid(path, picture, moment, source)
        if is_unpainted(moment.seen.picture, one.painting):
            _log.warning("%s is skipped: nothing is painted on it", path)
            continue
        if former := placed.get(moment.seen.time):
            _log.warning("%s is skipped: %s shows the same frame and was saved later", former.path, path)
        placed[moment.seen.time] = one
    if not placed:
        raise DataError("none of the images is painted: paint over a frame exported by `scenivid frame`")
    return [placed[time] for time in sorted(placed)]


def _laid(path: Path, picture: Bitmap, moment: FrameMatch, source: Path) -> Placed:
    """An image aligned with its frame; where it doesn't reach, it shows the frame."""
    frame = moment.seen.picture
    known = np.full(frame.shape[:2], 255, np.uint8)
    if moment.found is None:
        return Placed(path, moment, resize_image(picture, known.shape), known)
    pair, area = align_pair(frame, picture, str(path), str(source), moment.found)
    if area is None:
        return Placed(path, moment, pair.after, known)
    painting, known = frame.copy(), np.zeros_like(known)
    painting[area], known[area] = pair.after, 255
    return Placed(path, moment, painting, known)


def _saved(path: Path) -> tuple[int, int]:
    """Sorts pictures by when they were saved; of two at once, `frame-2.png` is later than `frame.encode_png`."""
    return path.stat().st_mtime_ns, len(path.name)


def _describe(one: Placed, film: VideoScan) -> str:
    by = {
        "text": "its metadata",
        "name": "the time in its name",
        "number": "the number in its name",
        "content": "its content",
    }
    time = one.moment.seen.time
    where = f"{format_time(time)} (frame {film.number_at(time)})"
    return f"{one.path} is painted over {where}, according to {by[one.moment.by]}"


def _shots(film: VideoScan, placed: Sequence[Placed], transparent: bool) -> list[str]:
    """What happens to shots without a keyframe."""
    count = len(film.begins)
    own = {film.shot_at(one.moment.seen.time) for one in placed}
    if len(own) == count:
        return []
    others = f"the other {count - len(own)}" if count - len(own) > 1 else "the other one"
    if transparent:
        return [f"{len(own)} of {count} shots have a keyframe; {others} will get paint where views repeat"]
    lines = [f"{len(own)} of {count} shots have a keyframe; {others} will be drawn in the same manner"]
    keys = [places_of(_small(one.moment.seen.picture)) for one in placed]
    known = np.concatenate(keys)
    like: dict[int, list[float]] = {}
    for glance in film.glances:
        if glance.shot not in own:
            like.setdefault(glance.shot, []).append(float(shown_in([places_of(glance.small)], known).mean()))
    strange = [shot for shot, shares in like.items() if np.mean(shares) < _STRANGE]
    if strange:
        times = [format_time(sum(film.span(shot)) / 2) for shot in strange]
        lines.append(
            f"the video at {join_names(times, _NAMED)} is unlike any keyframe: painting a frame there would help"
        )
    return lines


def _small(picture: Any) -> Any:
    size = (128, max(8, round(128 * picture.shape[0] / picture.shape[1])))
    return cv2.cvtColor(cv2.resize(picture, size, interpolation=cv2.INTER_AREA), cv2.COLOR_RGB2BGR)


def format_time(seconds: Fraction | float) -> str:
    """A time as `--at` takes it: 1:05.250."""
    minutes, rest = divmod(float(seconds), 60)
    return f"{int(minutes)}:{rest:06.3f}"
