"""Records what a run draws of each face, for `cast.py`. It also runs in the checkouts of earlier versions."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest.mock import patch

import av
import cv2
import numpy as np
from programs import Program

import scenivid
from scenivid.anime.paints.painting import PaintMixer
from scenivid.effects.people.layer import Faces

_CHEEKS = [50, 101, 118, 5, 347, 330, 280, 425, 205]
"""Mesh points around the skin between the eyes and the mouth."""
_LOG_SUFFIX = ".drawn.json"


@dataclass(frozen=True)
class DrawnFace:
    """One face in one frame of a result."""

    time_s: float
    role: int | None
    """The index of its character; None if it was estimated within its shot."""
    is_chosen: bool
    """Whether a `--character` applies to it."""
    cheeks: list[list[float]]
    """`_CHEEKS` in pixels."""
    off_centre: float
    """Its distance from the frame's centre, in pixels."""
    design: str | None
    """None until it is chosen."""
    has_beard: bool


@dataclass(frozen=True)
class Recording:
    """What a run drew."""

    characters: list[str]
    faces: list[DrawnFace]
    """By time, and the largest of a frame first."""
    paints: dict[str, list[list[float]]]
    """The RGB of the first person's skin and hair, from 0 to 255, by the time of each frame."""

    def at(self, time_s: float) -> DrawnFace:
        """The largest face of the nearest frame that has one."""
        return min(self.faces, key=lambda face: abs(face.time_s - time_s))

    def count_characters(self, times: tuple[float, ...]) -> int:
        """A face without a role counts as one more."""
        roles = [self.at(time_s).role for time_s in times]
        return len(set(roles) - {None}) + roles.count(None)


def record(source: Path, result: Path, **options: Any) -> Recording:
    """Stylize a clip in this process."""
    drawn: list[DrawnFace] = []
    paints = {}
    update, step = Faces._update, PaintMixer.step

    def update_and_log(self: Faces, scene: Any, cast: Any) -> Any:
        faces = update(self, scene, cast)
        roles = {one.track: getattr(one, "role", None) for one in cast.people.persons}  # 1.7.0 has none
        middle = np.array(scene.display_size[::-1]) / 2
        drawn.extend(
            DrawnFace(
                time_s=float(scene.time_s),
                role=roles.get(track),
                is_chosen=bool(str(character.choices)),
                cheeks=face.points[_CHEEKS, :2].tolist(),
                off_centre=float(np.linalg.norm(face.centre - middle)),
                design=next(iter(character.designs)) if character.known.on else None,
                has_beard=bool(character.attire.beard > 0.5),
            )
            for track, (_, character) in faces.items()
            for face in [cast.people.faces[track].track.face]
        )
        return faces

    def step_and_log(self: PaintMixer, before: Any, cast: Any, *more: Any) -> Any:
        states = step(self, before, cast, *more)
        for one in list(states[1].persons.values())[:1]:
            paints[f"{cast.people.time_s:.3f}"] = (255 * one.brightness * one.swatches.paints).tolist()
        return states

    with patch.object(Faces, "_update", update_and_log), patch.object(PaintMixer, "step", step_and_log):
        report = scenivid.stylize(source, result, overwrite=True, **options)
    return Recording(list(getattr(report, "characters", ())), drawn, paints)


def render(tree: Path, source: Path, result: Path, **options: Any) -> Recording:
    """`record` in a checkout, unless an earlier call has left its log."""
    log = result.with_suffix(_LOG_SUFFIX)
    if not log.exists():
        result.parent.mkdir(exist_ok=True)
        text = json.dumps(options).replace("{", "{{").replace("}", "}}")
        Program((sys.executable, __file__, "{source}", "{result}", text), tree).used(source, result)
    stored = json.loads(log.read_text(encoding="utf-8"))
    return Recording(stored["characters"], [DrawnFace(**face) for face in stored["faces"]], stored["paints"])


def read_frames(path: Path) -> Iterator[tuple[float, np.ndarray]]:
    """The time and the RGB of each frame."""
    with av.open(path) as file:
        for frame in file.decode(video=0):
            yield frame.time or 0.0, frame.to_ndarray(format="rgb24")


def write_frames(path: Path, frames: list[np.ndarray], rate_hz: int, is_grey: bool = False) -> None:
    height, width = frames[0].shape[:2]
    with av.open(path, "w") as file:
        stream = file.add_stream("libx264", rate_hz, {"crf": "14"}, width=width, height=height)
        for rgb in frames:
            frame = av.VideoFrame.from_ndarray(rgb, "rgb24")
            file.mux(stream.encode(frame.reformat(format="gray") if is_grey else frame))
        file.mux(stream.encode())


def crop(frame: np.ndarray, x: float, y: float, box: np.ndarray, size: np.ndarray) -> np.ndarray:
    """Resize a box around a point. `box` and `size` are a width and a height in pixels."""
    whole = np.array(frame.shape[1::-1])
    box = np.minimum(box, whole).astype(int)
    left, top = np.clip(whole * (x, y) - box / 2, 0, whole - box).astype(int)
    return cv2.resize(
        frame[top : top + box[1], left : left + box[0]], size.tolist(), interpolation=cv2.INTER_AREA
    )


def skin_level(frame: np.ndarray, face: DrawnFace) -> float | None:
    """The lit skin in 8-bit levels; None if the cheeks are outside the frame."""
    mask = np.zeros(frame.shape[:2], np.uint8)
    cv2.fillConvexPoly(mask, cv2.convexHull(np.array(face.cheeks, np.int32)), 1)
    return float(np.percentile(frame.mean(2)[mask > 0], 65)) if mask.any() else None


def main() -> None:
    source, result = map(Path, sys.argv[1:3])
    log = json.dumps(record(source, result, **json.loads(sys.argv[3])), default=vars)
    result.with_suffix(_LOG_SUFFIX).write_text(log, encoding="utf-8")


if __name__ == "__main__":
    main()
