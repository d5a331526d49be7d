"""The .npz files that hold the result of tracking painted keyframes, and the cache of rendered frames.

Each *interval*, a part of a shot between keyframes or scene cuts, has a self-contained file with its
keyframes, the correspondences of its tracked frames, and its colour model. An *index* file in the same folder
lists the tracked frames of all intervals. Earlier releases wrote one interval file, which is its own index.
"""

from __future__ import annotations

import json
import os
import shutil
import threading
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path
from typing import Any

import cv2
import numpy as np
from numpy.typing import NDArray

from scenivid.errors import CheckpointError
from scenivid.imaging.planes import cv
from scenivid.imaging.resampling import resize
from scenivid.keyframe_rendering.correspondences import Correspondences
from scenivid.keyframe_rendering.coverage import KEYFRAMES_ENTRY, Keyframes
from scenivid.keyframe_rendering.redraw import Exemplar
from scenivid.keyframe_rendering.regression import ColourRegressor
from scenivid.machine.atomic import atomic_write
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

FRAME_CACHE_SUFFIX = ".frames"
"""Suffix of the cache's folders: the rendered frames of an interval, or the steps of planning a shot."""
SPANS_ENTRY = "spans"
"""In the index of a layer, the presentation times at which each shot with paint begins and ends, [n, 2]."""
_FRAME_CACHE_BYTES = 10**9
"""Limit for one run: about 640 frames of 960 × 540. Compressing them would add a tenth to rendering time."""
_MIN_FREE_BYTES = 5 * 10**9
"""Free disk space below which no frame is cached."""
_OFFSET_STEPS = 32
"""Offsets are stored in fixed point, with this many steps per pixel."""


@dataclass(frozen=True, eq=False)
class TrackedFrame:
    """A frame for which the position of each pixel in the painted or synthesized keyframes is known."""

    time: Fraction
    """Presentation time in seconds."""
    shot: int
    image: Bitmap
    """The source frame, RGB, at the `tracking_size`."""
    mapping: Correspondences
    reference: Bitmap | None = None
    """Stored in place of `image`: the same, but with the keyframe's source where the two differ.
    Neighbouring frames are matched against it, so a blink in this frame doesn't distort their eyes. A fourth
    channel holds the `figure_mask` of transparent keyframes."""
    unmatched: float = 0.0
    """Fraction of the frame's detail that no keyframe shows, 0 to 1."""


class FrameCache:
    """A thread-safe disk cache of rendered frames, so that a new keyframe renders only the frames near it."""

    def __init__(self) -> None:
        self._bytes_left = _FRAME_CACHE_BYTES

    def get(
        self, interval: Path, image: Bitmap, time: Fraction, render: Callable[[], Bitmap], variant: str = ""
    ) -> Bitmap:
        """Return the cached result for a source frame, or call `render` and try to cache its result.

        Args:
            variant: identifies what else the result depends on.
        """
        name = f"{time.numerator}-{time.denominator}-{image.shape[1]}-{zlib.crc32(image.tobytes()):08x}"
        file = interval.with_suffix(FRAME_CACHE_SUFFIX) / f"{name}{variant}.npy"
        with suppress(OSError, ValueError, EOFError):
            return np.asarray(np.load(file, allow_pickle=False), np.uint8)
        result = render()
        with suppress(OSError):
            if self._bytes_left > 0 and shutil.disk_usage(interval).free > _MIN_FREE_BYTES:
                self._bytes_left -= result.nbytes
                file.parent.mkdir(exist_ok=True)
                temporary = file.with_name(f".{os.getpid()}-{threading.get_ident()}.npy")
                np.save(temporary, result)
                temporary.replace(file)
        return result


def tracking_size(height: int, width: int) -> tuple[int, int]:
    """Return the height and width at which frames of this size are tracked."""
    return working_size(height, width, Dis.long_side)


def save_interval(
    exemplars: Iterable[Exemplar | Bitmap],
    frames: Iterable[TrackedFrame],
    path: Path,
    model: ColourRegressor | None = None,
) -> None:
    """Write the keyframes and tracking results of one part of a shot to an .npz file.

    Args:
        frames: in any order. They are consumed before `exemplars`, the keyframes.
        model: predicts the paint where tracking fails; without one, nothing is redrawn.

    Raises:
        OutputError: the file can't be written.
    """
    rows = []
    with create_archive(path) as put:
        for number, frame in enumerate(frames):
            steps = np.rint(frame.mapping.offset * _OFFSET_STEPS).astype(np.int16)
            put(f"shift{number}", np.diff(steps, axis=2, prepend=np.int16(0)))  # compresses far better
            put(f"key{number}", 2 * frame.mapping.index + frame.mapping.exact)
            put(f"picture{number}", frame.image if frame.reference is None else frame.reference)
            rows.append((number, str(frame.time), frame.shot, index_thumbnail(frame.image), frame.unmatched))
        for number, item in enumerate(exemplars):
            exemplar = item if isinstance(item, Exemplar) else Exemplar(item)
            images = {"painting": exemplar.paint, "guide": exemplar.guide, "labels": exemplar.labels}
            for name, image in images.items():
                if image is not None:
                    put(f"{name}{number}", image)
        if model is not None:
            for number, array in enumerate((model.bounds, *model.layers)):
                put(f"model{number}", array)
        rows.sort(key=lambda row: Fraction(row[1]))
        for column, name in enumerate(("order", "times", "shots", "glances", "unmatched")):
            put(name, np.array([row[column] for row in rows]))


def save_index(
    intervals: Sequence[Path],
    keyframes: Keyframes,
    short_side: int,
    path: Path,
    extras: Iterable[tuple[str, NDArray[Any]]] = (),
) -> None:
    """Write the .npz file that lists a video's keyframes, its tracked frames and the files that hold them.

    Args:
        intervals: the files of intervals and of cel shots, in order of time and in the folder of `path`.
        extras: further named entries: `SPANS_ENTRY`, those of `Fades`, and those of `faces.index`.

    Raises:
        CheckpointError: one of these files is damaged.
        OutputError: `path` can't be written.
    """
    columns: dict[str, list[NDArray[Any]]] = {"order": [], "times": [], "glances": []}
    for interval in intervals:
        with open_archive(interval) as entries:
            for name, values in columns.items():
                values.append(entries[name])
    with create_archive(path) as put:
        for name, values in columns.items():
            put(name, np.concatenate(values) if values else np.zeros(0))
        put("shots", np.repeat(np.arange(len(intervals)), [len(order) for order in columns["order"]]))
        put("stretches", np.array([interval.name for interval in intervals]))
        put("short_side", np.array(short_side))
        put(KEYFRAMES_ENTRY, np.array(json.dumps(keyframes.as_json())))
        for name, array in extras:
            put(name, array)


@contextmanager
def open_archive(path: Path) -> Iterator[Mapping[str, NDArray[Any]]]:
    """Open an .npz file of keyframe tracking results, and yield its arrays by name.

    Raises:
        CheckpointError: the file is missing or damaged.
    """
    try:
        with path.open("rb") as file, np.load(file, allow_pickle=False) as entries:
            yield entries
    except (OSError, ValueError, KeyError, EOFError, zipfile.BadZipFile, zlib.error) as exc:
        raise CheckpointError(f"{path} is missing or damaged: give --painted again ({exc})") from exc


def read_tracked_frame(path: Path, number: int) -> tuple[Bitmap, Correspondences]:
    """Read one frame's tracking result: the image to match nearby frames against, and its correspondences."""
    with open_archive(path) as entries:
        steps, packed = np.cumsum(entries[f"shift{number}"], axis=2, dtype=np.int16), entries[f"key{number}"]
        offset = steps.astype(np.float32) / np.float32(_OFFSET_STEPS)
        return entries[f"picture{number}"], Correspondences(offset, packed // 2, packed % 2 == 1)


def read_exemplar(path: Path, index: int, size: tuple[int, int]) -> Exemplar:
    """Read a painted or synthesized keyframe from a file of tracking results, resized to `size`."""
    with open_archive(path) as entries:
        paint = rescale(entries[f"painting{index}"], size)
        guide, labels = entries.get(f"guide{index}"), entries.get(f"labels{index}")
    if labels is not None:
        labels = cv.resize(labels, size[::-1], interpolation=cv2.INTER_NEAREST)
    return Exemplar(paint, None if guide is None else rescale(guide, size), labels)


def read_regressor(path: Path) -> ColourRegressor | None:
    """Read the network that predicts painted colours from a file of tracking results; old files have none."""
    with open_archive(path) as entries:
        arrays = [entries[name] for name in sorted(entries) if name.startswith("model")]
    return ColourRegressor(tuple(arrays[1:]), arrays[0]) if arrays else None


def index_thumbnail(image: Bitmap) -> Bitmap:
    """Return the thumbnail, [18, 32, 3], by which a frame's tracking result is found from its content."""
    return np.asarray(cv2.resize(image, (32, 18), interpolation=cv2.INTER_AREA), np.uint8)


def rescale(image: NDArray[Any], size: tuple[int, int]) -> Bitmap:
    """Resize an image to a height and width, with bicubic interpolation if it is enlarged."""
    if image.shape[0] >= size[0]:
        return np.ascontiguousarray(resize(image, size), np.uint8)
    return np.asarray(cv2.resize(image, size[::-1], interpolation=cv2.INTER_CUBIC), np.uint8)


@contextmanager
def create_archive(path: Path) -> Iterator[Callable[[str, NDArray[Any]], None]]:
    """Write an .npz file atomically; yields a function that adds an array under a name."""
    with (
        atomic_write(path) as part,
        zipfile.ZipFile(part, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as file,
    ):

        def put(name: str, array: NDArray[Any]) -> None:
            with file.open(f"{name}.npy", "w", force_zip64=True) as entry:
                np.lib.format.write_array(entry, array, allow_pickle=False)

        yield put
