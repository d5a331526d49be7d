"""The files that hold the result of tracking painted keyframes through a video.

A video is divided into stretches at its keyframes and cuts. Each stretch has a file with its stations, its
artworks and its regression, and depends on no other. An index in the same folder lists the stations of all
stretches. A stretch's file is also an index of itself, which is the form that earlier releases wrote.
"""

from __future__ import annotations

import json
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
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
from scenivid.keyframes.rendering.correspondences import Correspondences, identity_map
from scenivid.keyframes.rendering.coverage import ENTRY, Keyframes
from scenivid.keyframes.rendering.redraw import Exemplar
from scenivid.keyframes.rendering.regression import Regression
from scenivid.machine.atomic import atomic_write
from scenivid.motion.consistency import working_size
from scenivid.motion.dis import Dis
from scenivid.pixels import Bitmap

Entries = Mapping[str, NDArray[Any]]
_UNITS = 32
"""Steps per pixel in which shifts are stored."""
_GLANCE = (18, 32)
"""Height and width of the thumbnails by which stations are recognised."""


@dataclass(frozen=True, eq=False)
class TrackedFrame:
    """A frame for which it is known where each pixel finds its paint."""

    time: Fraction
    """Presentation time in seconds."""
    shot: int
    """Counted from 0."""
    picture: Bitmap
    """At the size of `tracking_size`."""
    places: Correspondences
    reference: Bitmap | None = None
    """Stored in place of `picture`: the same, but with the keyframe's source where the two differ.
    Neighbouring frames are matched against it, so a blink in this frame doesn't distort their eyes. A fourth
    channel holds the `figures` of transparent keyframes."""
    unmatched: float = 0.0
    """See `Doubt.unmatched`."""


def tracking_size(height: int, width: int) -> tuple[int, int]:
    """Height and width of the stations of a video with frames of this size."""
    return working_size(height, width, Dis.long_side)


def save_interval(
    paintings: Iterable[Exemplar | Bitmap],
    stations: Iterable[TrackedFrame],
    path: Path,
    model: Regression | None = None,
) -> None:
    """Write a stretch: first the stations, one at a time and in any order, then the paintings.

    Args:
        model: without one, nothing is redrawn.

    Raises:
        OutputError: the file can't be written.
    """
    index: dict[str, list[Any]] = {"times": [], "shots": [], "glances": [], "unmatched": []}
    with _writing(path) as put:
        for number, one in enumerate(stations):
            units = np.rint(one.places.shift * _UNITS).astype(np.int16)
            put(f"shift{number}", np.diff(units, axis=2, prepend=np.int16(0)))  # compresses far better
            put(f"key{number}", 2 * one.places.key + one.places.own)
            put(f"picture{number}", one.picture if one.reference is None else one.reference)
            for values, value in zip(
                index.values(), (str(one.time), one.shot, glance(one.picture), one.unmatched), strict=True
            ):
                values.append(value)
        for number, painting in enumerate(paintings):
            artwork = painting if isinstance(painting, Exemplar) else Exemplar(painting)
            for name, image in (
                ("painting", artwork.paint),
                ("guide", artwork.guide),
                ("labels", artwork.labels),
            ):
                if image is not None:
                    put(f"{name}{number}", image)
        if model is not None:
            for number, array in enumerate((model.bounds, *model.layers)):
                put(f"model{number}", array)
        order = sorted(range(len(index["times"])), key=lambda number: Fraction(index["times"][number]))
        put("order", np.array(order))
        for name, values in index.items():
            put(name, np.array(values)[order])


def save_index(stretches: Sequence[Path], keyframes: Keyframes, short_side: int, path: Path) -> None:
    """Write the index of stretches that lie in its folder, in the order of the video.

    Raises:
        CheckpointError: a stretch is damaged.
        OutputError: the file can't be written.
    """
    index: dict[str, list[NDArray[Any]]] = {"order": [], "times": [], "glances": []}
    for stretch in stretches:
        with reading(stretch) as entries:
            for name, values in index.items():
                values.append(entries[name])
    with _writing(path) as put:
        for name, values in index.items():
            put(name, np.concatenate(values))
        put("shots", np.repeat(np.arange(len(stretches)), [len(order) for order in index["order"]]))
        put("stretches", np.array([stretch.name for stretch in stretches]))
        put("short_side", np.array(short_side))
        put(ENTRY, np.array(json.dumps(keyframes.as_json())))


@contextmanager
def reading(path: Path) -> Iterator[Entries]:
    """The entries of a stretch or an index.

    Raises:
        CheckpointError: it is missing or damaged.
    """
    try:
        with path.open("rb") as file, np.load(file, allow_pickle=False) as entries:
            yield entries
    except (OSError, ValueError, KeyError, EOFError, zipfile.BadZipFile, zlib.error) as exc:
        raise CheckpointError(f"{path} is missing or damaged: give --painted again ({exc})") from exc


def read_station(entries: Entries, number: int) -> tuple[Bitmap, Correspondences]:
    """The image that frames are matched against, and its places."""
    units, key = np.cumsum(entries[f"shift{number}"], axis=2, dtype=np.int16), entries[f"key{number}"]
    return entries[f"picture{number}"], Correspondences(
        units.astype(np.float32) / np.float32(_UNITS), key // 2, key % 2 == 1
    )


def read_artwork(entries: Entries, number: int, size: tuple[int, int]) -> Exemplar:
    """An artwork at a height and width."""
    guide, labels = entries.get(f"guide{number}"), entries.get(f"labels{number}")
    if labels is not None:
        labels = cv.resize(labels, size[::-1], interpolation=cv2.INTER_NEAREST)
    return Exemplar(
        scaled(entries[f"painting{number}"], size), None if guide is None else scaled(guide, size), labels
    )


def read_model(entries: Entries) -> Regression | None:
    """The regression of a stretch, if it has one."""
    arrays = [entries[name] for name in sorted(entries) if name.startswith("model")]
    return Regression(tuple(arrays[1:]), arrays[0]) if arrays else None


def upgrade(path: Path) -> None:
    """Rewrite a file that holds only painted frames, as the first releases wrote it: each becomes a station.

    Raises:
        CheckpointError: it is missing or damaged.
    """
    stations, paintings = list[TrackedFrame](), list[Bitmap]()
    with reading(path) as entries:
        while (name := f"before{len(stations)}") in entries:
            number, before = len(stations), entries[name]
            size = tracking_size(*before.shape[:2])
            stations.append(
                TrackedFrame(Fraction(number), number, scaled(before, size), identity_map(size, number))
            )
            paintings.append(entries[f"after{number}"])
    if stations:
        save_interval(paintings, stations, path)


def glance(picture: Bitmap) -> Bitmap:
    """The thumbnail by which a frame is recognised."""
    return np.asarray(cv2.resize(picture, _GLANCE[::-1], interpolation=cv2.INTER_AREA), np.uint8)


def scaled(picture: NDArray[Any], size: tuple[int, int]) -> Bitmap:
    """An image at another height and width; it is enlarged with smooth edges."""
    if picture.shape[0] >= size[0]:
        return np.ascontiguousarray(resize(picture, size), np.uint8)
    return np.asarray(cv2.resize(picture, size[::-1], interpolation=cv2.INTER_CUBIC), np.uint8)


@contextmanager
def _writing(path: Path) -> Iterator[Callable[[str, NDArray[Any]], None]]:
    with (
        atomic_write(path) as part,
        zipfile.ZipFile(part, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as file,
    ):

        def put(name: str, array: NDArray[Any]) -> None:
            with file.open(f"{name}.npy", "w", force_zip64=True) as entry:
                np.lib.format.write_array(entry, array, allow_pickle=False)

        yield put
