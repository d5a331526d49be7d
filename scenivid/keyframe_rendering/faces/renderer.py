"""Looks up the painted faces of a frame in the tracking index, and renders the frame with them."""

from __future__ import annotations

import threading
import zlib
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from pathlib import Path

import cv2
import numpy as np

from scenivid.imaging.geometry import Array
from scenivid.keyframe_rendering.correspondences import Correspondences
from scenivid.keyframe_rendering.faces import index
from scenivid.keyframe_rendering.faces.acting import transfer_pose
from scenivid.keyframe_rendering.faces.layer import Appearance, FaceLayer, draw_face
from scenivid.keyframe_rendering.faces.painting import PaintedFace
from scenivid.keyframe_rendering.faces.patch import blend
from scenivid.keyframe_rendering.faces.pose import BLOCK, Pose, read_block
from scenivid.keyframe_rendering.flow import to_grey
from scenivid.keyframe_rendering.redraw import Exemplar, redraw
from scenivid.keyframe_rendering.regression import ColourRegressor
from scenivid.keyframe_rendering.storage import index_thumbnail, open_archive, rescale
from scenivid.perception.faces.tracking import MOST_FACES
from scenivid.pixels import Bitmap

_CACHED_KEYFRAMES = 10  # a frame needs two, and those that lend eyes and mouths
_SAME_FRAME = 12.0  # the mean difference of thumbnails, in 8-bit levels, above which it is another video
_OPAQUE = 0.99  # nothing is redrawn under a face of this opacity


class FaceRenderer:
    """The painted faces of a video. It is thread-safe."""

    def __init__(self, path: Path) -> None:
        """Open a tracking index that has `index.FACES_ENTRY`."""
        self._path = path
        self._lock = threading.Lock()
        self._block = lru_cache(4)(read_block)
        self._keyframe = lru_cache(_CACHED_KEYFRAMES)(self._read_keyframe)
        self._donors = lru_cache(MOST_FACES)(self._choose_donors)
        with open_archive(path) as entries:
            self._faces = entries[index.FACES_ENTRY]
            self._schedule = entries[index.SCHEDULE_ENTRY]
            self._key_times = entries[index.KEY_TIMES_ENTRY]
        self._times = np.ascontiguousarray(self._schedule["time_s"])

    def cache_key(self, time_s: float) -> str:
        """Identify what the faces of a frame are drawn from; empty if it has none."""
        used = []
        with self._lock:
            for _, _, number, weight in self._rows_at(time_s).tolist():
                faces = self._faces[[number, *self._donors(number)]]
                used.append((weight, faces[["poses", "row", "checksum"]].tolist()))
        return f"-{zlib.crc32(repr(used).encode()):08x}" if used else ""

    def identify(self, first_s: float, last_s: float) -> str:
        """As `cache_key`, for all frames between two presentation times. It reads no poses."""
        rows = self._rows_between(first_s, last_s)
        used = self._faces[["poses", "row", "person", "checksum"]]
        in_shots = used[np.isin(used["poses"], used["poses"][rows["face"]])]
        drawn = rows[["time_s", "row", "weight"]].tolist(), used[rows["face"]].tolist(), in_shots.tolist()
        return f"{zlib.crc32(repr(drawn).encode()):08x}" if len(rows) else ""

    def find(self, image: Bitmap, time_s: float, interval_s: Array) -> list[Appearance]:
        """Return the people in a frame from back to front, given the first and last time of its interval."""
        rows = self._rows_at(time_s)
        if not len(rows):
            return []
        thumbnail = index_thumbnail(to_grey(image))
        bounding = np.flatnonzero(abs(self._key_times[:, None] - interval_s).min(1) < index.SAME_TIME_S)
        with self._lock:
            found = [
                self._gather(rows[rows["row"] == row], bounding.tolist()) for row in np.unique(rows["row"])
            ]
        return [one for one in found if cv2.absdiff(one.pose.thumbnail, thumbnail).mean() < _SAME_FRAME]

    def animate(self, key_s: float, time_s: float, size: tuple[int, int]) -> list[FaceLayer]:
        """Draw the faces of the keyframe at `key_s` in their own places, with the expressions at `time_s`.

        A cel then moves them with its figure. `size` is the height and width at which the keyframe is used.
        """
        if abs(time_s - key_s) < index.SAME_TIME_S:
            return []
        rows = self._rows_at(time_s)
        in_keyframe = abs(self._key_times[self._faces["keyframe"]] - key_s) < index.SAME_TIME_S
        layers = []
        for row in np.unique(rows["row"]):
            own = rows[rows["row"] == row]
            for number in filter(in_keyframe.__getitem__, self._same_person(int(own["face"][0]))):
                with self._lock:
                    face = self._painted(number, is_drawn=True)
                    pose = transfer_pose(face.pose, self._pose(number, row), float(own["weight"].sum()))
                    donors = [self._painted(donor, is_drawn=True) for donor in self._donors(number)]
                if pose is not None:
                    layers.append(
                        draw_face(
                            Appearance(pose, {face: 1.0}, donors, {}), rescale(face.source, size), None, None
                        )
                    )
        return [layer for layer in layers if layer]

    def _rows_at(self, time_s: float) -> Array:
        return self._rows_between(time_s, time_s)

    def _rows_between(self, first_s: float, last_s: float) -> Array:
        first, end = np.searchsorted(self._times, (first_s - index.SAME_TIME_S, last_s + index.SAME_TIME_S))
        return self._schedule[first:end]

    def _gather(self, rows: Array, bounding: list[int]) -> Appearance:
        """One person's appearance. `bounding` lists the keyframes that the flow uses, in its order."""
        first = int(rows["face"][0])
        return Appearance(
            pose=self._pose(first, rows["row"][0]),
            weights={self._painted(number): weight for number, weight in rows[["face", "weight"]].tolist()},
            donors=[self._painted(number) for number in self._donors(first)],
            exemplars={
                self._painted(number): bounding.index(keyframe)
                for number in self._same_person(first)
                if (keyframe := self._faces["keyframe"][number]) in bounding
            },
        )

    def _same_person(self, number: int) -> list[int]:
        people = self._faces[["poses", "person"]]
        return [int(one) for one in np.flatnonzero(people == people[number])]

    def _choose_donors(self, number: int) -> list[int]:
        """This person's paintings with the most open eyes, the most closed eyes and the widest mouth."""
        poses = {one: self._pose(one, self._faces["row"][one]) for one in self._same_person(number)}
        return [
            max(poses, key=lambda one: poses[one].openness.sum()),
            min(poses, key=lambda one: poses[one].openness.sum()),
            max(poses, key=lambda one: poses[one].face.gap * poses[one].parted),
        ]

    def _pose(self, number: int, row: int) -> Pose:
        """A pose in the shot of a painted face."""
        file = self._path.with_name(str(self._faces["poses"][number]))
        return self._block(file, row // BLOCK)[row % BLOCK]

    def _painted(self, number: int, is_drawn: bool = False) -> PaintedFace:
        """Analyse a face, or return it from its keyframe's cache; `is_drawn` is as in `PaintedFace.of`."""
        face = self._faces[number]
        painting, source, analysed = self._keyframe(face["keyframe"])
        if number not in analysed:
            most_open = self._donors(number)[0]
            is_drawn = is_drawn or (most_open != number and not self._painted(most_open).is_realistic)
            analysed[number] = PaintedFace.of(
                painting, source, self._pose(number, face["row"]), face["mesh"], is_drawn
            )
        return analysed[number]

    def _read_keyframe(self, keyframe: int) -> tuple[Bitmap, Bitmap, dict[int, PaintedFace]]:
        """A keyframe's painting and source, and a cache for its faces."""
        with open_archive(self._path) as entries:
            painting = entries[index.PAINTING_ENTRY.format(keyframe)]
            return painting, entries[index.SOURCE_ENTRY.format(keyframe)], {}


def redraw_with_faces(
    image: Bitmap,
    mapping: Correspondences,
    exemplars: Mapping[int, Exemplar],
    model: ColourRegressor,
    people: Sequence[Appearance],
) -> Bitmap:
    """Like `redraw`, with these people's faces sampled through their meshes."""
    size = image.shape[0], image.shape[1]
    exemplars = dict(exemplars)
    for person in people:
        for face, number in person.exemplars.items():
            if person.is_detached and face.attached is not None and number in exemplars:
                exemplars[number] = _erase(exemplars[number], rescale(face.attached, size), person.level)
    layers = [layer for person in people if (layer := draw_face(person, image, mapping, model))]
    hidden = np.zeros(size, np.bool_)
    for layer in layers:
        if not layer.is_detached:
            hidden[layer.window] |= layer.opacity > _OPAQUE
    result = redraw(image, mapping, exemplars, model, hidden)
    for layer in layers:
        layer.lay_over(result)
    return result


def _erase(exemplar: Exemplar, strokes: Bitmap, share: float) -> Exemplar:
    """Fade strokes out of a transparent keyframe, and keep them from being redrawn."""
    paint = blend(exemplar.paint, np.zeros_like(exemplar.paint), strokes * np.float32(share / 255))
    labels = None if exemplar.labels is None else exemplar.labels * (strokes == 0)
    return replace(exemplar, paint=paint, labels=labels)
