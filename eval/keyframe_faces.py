"""Measure how a painted face survives a clip, with each method of `--propagation`.

    python eval/keyframe_faces.py FOLDER CLIP...

Each clip shows one face. Its first frame is painted in each manner of painted_faces.py. Printed are:

    strokes   frames in which all four strokes are whole: each in one piece, convex, and of about its size
    blinks    closings of an eye that the landmark model also finds in the result, within one frame
    mouths    the same for openings of the mouth

The model misreads some paintings, so FOLDER/CLIP/MANNER-events.png shows each event: source, flow, cels.
FOLDER/pairs holds late frames for a blind comparison: keyframe, source, and both results in random order.
FOLDER/key.json gives that order. The face models must be installed.
"""

from __future__ import annotations

import argparse
import json
import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np
from painted_faces import MANNERS, STROKE_BGR, STROKES, find_face, follow_face, paint

import scenivid
from scenivid.imaging.geometry import Array, View, warp_affine
from scenivid.keyframe_rendering.renderer import KeyframeRenderer
from scenivid.keyframes.faces.plan import open_capture
from scenivid.keyframes.frame import keyframe_size, resize_image
from scenivid.perception.faces.face import Face
from scenivid.perception.people import PeopleModels
from scenivid.video.open import open_video

_SHUT = (0.1, 0.2)  # `Face.openings` at which an eye has shut, and has opened again
_PARTED = (0.08, 0.04)  # `Face.gap` at which the mouth has opened, and has closed again
_SHOWN = 0.5  # the share of the painted eye's opening, or of the filmed gap, at which an event shows
_STROKE_TOLERANCE = 70  # distance from the strokes' colour, in 8-bit levels
_STROKE_AREAS = (0.5, 2.0)  # relative to the keyframe's; a turn of the head changes them
_SOLIDITY = 0.8  # a stroke's area divided by that of its convex hull
_SPECK_PX = 12  # smaller areas in a crop are ignored
_LATE = (0.7, 0.97)  # the compared frames, as shares of the clip's length
_CROP_UNITS = 3.8
_CROP_PX = 380


@dataclass(frozen=True, eq=False)
class Footage:
    """A clip at the size of its keyframes. Images are BGR."""

    first: Array
    """The first frame at full size."""
    frames: list[Array]
    times: list[Fraction]
    faces: list[Face]

    @classmethod
    def read(cls, path: Path, models: PeopleModels) -> Footage:
        with open_video(path) as reader:
            clips = list(reader.clips(1))
        full = [cv2.merge(list(clip.array[0, ::-1])) for clip in clips]
        size = keyframe_size(full[0].shape[0], full[0].shape[1], "auto")
        frames = [resize_image(np.asarray(frame, np.uint8), size) for frame in full]
        faces = [find_face(models, frames[0])]
        for frame in frames[1:]:
            faces.append(follow_face(models, frame, faces[-1]))
        return cls(full[0], frames, [clip.pts[0] for clip in clips], faces)

    def render(self, renderer: KeyframeRenderer, number: int) -> Array:
        return renderer.render(self.frames[number][..., ::-1].copy(), self.times[number])[..., ::-1].copy()

    def crop(self, image: Array, number: int) -> Array:
        view = View.square(self.faces[number].centre, _CROP_UNITS * self.faces[number].unit, _CROP_PX)
        return warp_affine(image, view.matrix, view.size, cv2.BORDER_CONSTANT)

    def compare(self, renderers: Sequence[KeyframeRenderer], number: int) -> list[Array]:
        """The face in the source and in each result."""
        images = self.frames[number], *(self.render(one, number) for one in renderers)
        return [self.crop(image, number) for image in images]

    @property
    def blinks(self) -> list[tuple[int, int]]:
        """The frame and the side of each closing of an eye."""
        eyes = np.array([face.openings for face in self.faces]).T
        return [(at, side) for side, eye in enumerate(eyes) for at in _onsets(eye < _SHUT[0], eye > _SHUT[1])]

    @property
    def mouths(self) -> list[int]:
        gaps = np.array([face.gap for face in self.faces])
        return list(_onsets(gaps > _PARTED[0], gaps < _PARTED[1]))


def count_events(footage: Footage, renderer: KeyframeRenderer, models: PeopleModels) -> str:
    def around(number: int) -> Iterator[Face]:
        for one in np.clip([number, number + 1, number - 1], 0, len(footage.frames) - 1):
            yield follow_face(models, footage.render(renderer, one), footage.faces[one])

    shut = _SHOWN * next(around(0)).openings
    blinks = [any(face.openings[side] < shut[side] for face in around(at)) for at, side in footage.blinks]
    mouths = [any(face.gap > _SHOWN * _PARTED[0] for face in around(at)) for at in footage.mouths]
    return f"blinks {sum(blinks)}/{len(blinks)}  mouths {sum(mouths)}/{len(mouths)}"


def count_whole_strokes(footage: Footage, renderer: KeyframeRenderer) -> str:
    found = [
        _find_strokes(footage.crop(footage.render(renderer, at), at)) for at in range(len(footage.frames))
    ]
    least, most = np.mean([area for area, _ in found[0]]) * np.array(_STROKE_AREAS)
    whole = sum(
        len(strokes) == len(STROKES)
        and all(max(least, _SOLIDITY * hull) < area < most for area, hull in strokes)
        for strokes in found
    )
    return f"strokes {whole}/{len(found)}"


def _find_strokes(crop: Array) -> list[tuple[float, float]]:
    """The area of each piece of the strokes' colour, and that of its convex hull."""
    mask = cv2.inRange(
        crop, np.subtract(STROKE_BGR, _STROKE_TOLERANCE), np.add(STROKE_BGR, _STROKE_TOLERANCE)
    )
    outlines = cv2.findContours(mask, cv2.RETR_EXTERNAL, cv2.CHAIN_APPROX_SIMPLE)[0]
    areas = [(cv2.contourArea(one), cv2.contourArea(cv2.convexHull(one))) for one in outlines]
    return [pair for pair in areas if pair[0] > _SPECK_PX]


def _onsets(active: Array, resting: Array) -> Iterator[int]:
    is_armed = not active[0]
    for number in range(len(active)):
        if is_armed and active[number]:
            yield number
        is_armed = resting[number] or (is_armed and not active[number])


def open_renderers(clip: Path, keyframe: Path) -> dict[str, KeyframeRenderer]:
    renderers = {}
    for method in ("flow", "cels"):
        settings = scenivid.keyframe_settings(clip, keyframe, scenivid.StylizeSettings(), propagation=method)
        assert settings.carried is not None
        renderers[method] = KeyframeRenderer(settings.carried)
    return renderers


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("folder", type=Path, help="for the keyframes, which are reused, and the sheets")
    parser.add_argument("clips", type=Path, nargs="+")
    args = parser.parse_args()
    models = open_capture().models
    pairs = []
    for clip in args.clips:
        footage = Footage.read(clip, models)
        folder = args.folder / clip.stem
        for manner in MANNERS:
            if not (keyframe := folder / manner / "key-0.000s.png").exists():
                keyframe.parent.mkdir(parents=True, exist_ok=True)
                cv2.imwrite(
                    str(keyframe), paint(footage.first, find_face(models, footage.first), manner, folder)
                )
            renderers = open_renderers(clip, keyframe)
            for name, renderer in renderers.items():
                strokes = count_whole_strokes(footage, renderer) if manner == "strokes" else ""
                print(
                    f"{clip.stem:6} {manner:12} {name} ",
                    count_events(footage, renderer, models),
                    strokes,
                    flush=True,
                )
            if events := sorted({*footage.mouths, *(at for at, _ in footage.blinks)}):
                columns = [np.vstack(footage.compare(list(renderers.values()), at)) for at in events]
                cv2.imwrite(str(folder / f"{manner}-events.png"), np.hstack(columns))
            painted = footage.crop(footage.render(renderers["flow"], 0), 0)
            for at in (int(share * len(footage.frames)) for share in _LATE):
                order = random.sample(list(renderers), 2)
                sheet = np.hstack([painted, *footage.compare([renderers[name] for name in order], at)])
                pairs.append((sheet, {"clip": clip.stem, "manner": manner, "frame": at, "order": order}))
    random.shuffle(pairs)
    (args.folder / "pairs").mkdir(exist_ok=True)
    for number, (sheet, _) in enumerate(pairs):
        cv2.imwrite(str(args.folder / "pairs" / f"{number:02}.png"), sheet)
    key = {f"{number:02}": entry for number, (_, entry) in enumerate(pairs)}
    (args.folder / "key.json").write_text(json.dumps(key, indent=1), encoding="utf-8")


if __name__ == "__main__":
    main()
