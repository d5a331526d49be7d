"""Checks of the drawing of `--faces anime`. skin_tones.py measures colours, faces_acting.py expressions.

    python eval/faces.py sheets IMAGES [--out DIR]   contact sheets, and how many faces get drawn eyes
    python eval/faces.py still IMAGES                whether faces stay still under sensor noise
    python eval/faces.py blinks CLIPS                drawn and filmed blinks in LivePortrait's clips
    python eval/faces.py coverage CLIP...            how many visible faces are painted, and how many get eyes
    python eval/faces.py cost CLIP...                processor time of each further small face

IMAGES and CLIPS are folders. The sheets show each drawing over --style, with its source in a corner.

faces_visible.csv lists the visible faces of 24 pixels or more in three frames of each test clip: 20, 40 and
60, or the thirds of a shorter clip. They are model-labelled: YuNet's candidates at a low threshold, corrected
by a model that looked at the frames.
"""

from __future__ import annotations

import argparse
import csv
import io
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from fractions import Fraction
from itertools import islice
from pathlib import Path
from unittest.mock import patch

import av
import cv2
import numpy as np
from face_rig import FaceRig

from scenivid.effects.layers import face_models
from scenivid.effects.people.character import Character
from scenivid.effects.scene import Scene
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception.faces import tracking
from scenivid.perception.faces.expression import SHUT
from scenivid.perception.people_parser import people_parser
from scenivid.pixels import Clip

CLOSED = {
    "d0": [(65, 66)],
    "d3": [(7, 20), (35, 51), (56, 61), (102, 160)],
    "d9": [(11, 16), (37, 44), (142, 143)],
    "s13": [(35, 38), (85, 88)],
    "s20": [(70, 74), (176, 177)],
}
"""First and last frame of each blink, wink or lowered gaze; model-labelled from the filmed eyes."""
_SIDE = 512  # of a portrait, in pixels
_TILE_HEIGHT = 300
_NOISE_LEVELS = (2, 5)  # standard deviations, of 255
_STILL_FRAMES = 10
LABELS = Path(__file__).with_name("faces_visible.csv")
_FRAMES = 61  # up to the last labelled one
_SAME_FACE = 1.2  # head units between a label and the centre of its track
_WARM_UP = 12  # frames in which the models are compiled


def clip_of(rgb: Array) -> Clip:
    return Clip(np.ascontiguousarray(rgb.transpose(2, 0, 1)[None]), (Fraction(0),))


def read_frames(path: Path) -> Iterator[Array]:
    with av.open(str(path)) as file:
        yield from (frame.to_ndarray(format="rgb24") for frame in file.decode(video=0))


def new_layer() -> FaceRig:
    notes: list[str] = []
    if (models := face_models(notes)) is None:
        raise SystemExit(notes[0])
    return FaceRig(people_parser(), models)


def drawn_character(layer: FaceRig) -> Character | None:
    """The largest face of the last frame, if it got drawn eyes."""
    character = next(iter(layer.characters.values()), None)
    return character if character and any(eye.on for eye in character.visibility.eyes) else None


def scenes_of(frames: Iterable[Array]) -> Iterator[Scene]:
    """One shot, with its optical flow and without a style."""
    analyser = None
    for frame in frames:
        source = Canvas.of(clip_of(frame))
        analyser = analyser or MotionAnalyser(*source.size)
        motion = analyser.step(Planes(source.luma, source.chroma))
        yield Scene(source, source.copy(), cut=motion is None, motion=motion)


def tile_of(source: Array, result: Array, name: str) -> Array:
    height, width = (
        _TILE_HEIGHT,
        _TILE_HEIGHT if source.shape[0] < 1.25 * source.shape[1] else _TILE_HEIGHT * 2 // 3,
    )
    tile = cv2.resize(result, (width, height), interpolation=cv2.INTER_AREA)
    tile[-height // 3 :, : width // 3] = cv2.resize(
        source, (width // 3, height // 3), interpolation=cv2.INTER_AREA
    )
    return np.asarray(cv2.putText(tile, name[-24:], (2, 10), cv2.FONT_HERSHEY_SIMPLEX, 0.35, (0, 255, 0)))


def sheets(folder: Path, out: Path, step: int, style: str) -> None:
    layer, loaded, tiles, faceless = new_layer(), ModelCache(), [], []
    for path in sorted(folder.glob("*.jpg"))[::step]:
        photo = np.asarray(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB))
        if photo.shape[0] < 1.1 * photo.shape[1] < _SIDE:
            photo = cv2.resize(photo, (_SIDE, _SIDE), interpolation=cv2.INTER_CUBIC)
        styled = stylize_frame(clip_of(photo), StylizeSettings(style=style, faces="keep"), loaded)
        layer(scene := Scene(Canvas.of(clip_of(photo)), Canvas.of(styled)))
        result = np.rint(scene.result.read() * 255).astype(np.uint8)
        tiles.append(tile_of(photo, result, path.stem))
        if not drawn_character(layer):
            faceless.append(path.stem)
    print(f"features drawn on {len(tiles) - len(faceless)} of {len(tiles)}; not on:", *faceless)
    out.mkdir(parents=True, exist_ok=True)
    tiles += [tiles[0] * 0] * (-len(tiles) % 5)
    rows = [np.hstack(tiles[at : at + 5]) for at in range(0, len(tiles), 5)]
    for at in range(0, len(rows), 4):
        cv2.imwrite(str(out / f"{folder.name}-{at // 4}.png"), np.vstack(rows[at : at + 4])[..., ::-1])


def blinks(folder: Path) -> None:
    for name, spans in CLOSED.items():
        layer, shut = new_layer(), []
        for scene in scenes_of(read_frames(folder / f"{name}.mp4")):
            layer(scene)
            character = drawn_character(layer)
            shut.append(int((character.expression.eyes <= SHUT).sum()) if character else -1)
        timely = sum(max(shut[first - 1 : first + 2]) > 0 and shut[first - 2] < 1 for first, _ in spans)
        invented = [
            at
            for at, count in enumerate(shut)
            if count > 0 and not any(first - 1 <= at <= last + 1 for first, last in spans)
        ]
        print(
            f"{name}: features in {len(shut) - shut.count(-1)} of {len(shut)} frames; "
            f"{timely} of {len(spans)} closings within one frame; invented in frames {invented}; "
            f"one eye shut in {shut.count(1)} frames"
        )


def still(folder: Path, step: int) -> None:
    """Faces are found in noisy frames and drawn on the clean one, so that any change is the drawing's."""
    layer, random = new_layer(), np.random.default_rng(0)
    for sigma in _NOISE_LEVELS:
        moved = {}
        for path in sorted(folder.glob("*.jpg"))[::step]:
            photo = cv2.resize(np.asarray(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB)), (_SIDE, _SIDE))
            noisy = photo + random.normal(0, sigma, (_STILL_FRAMES, _SIDE, _SIDE, 1))
            results = [Canvas.of(clip_of(photo)) for _ in noisy]
            for scene, result in zip(scenes_of(noisy.clip(0, 255).astype(np.uint8)), results, strict=True):
                layer(replace(scene, result=result))
            if drawn_character(layer):
                moved[path.stem] = np.ptp([result.luma for result in results], axis=0).any()
        names = [name for name in moved if moved[name]]
        print(f"noise of {sigma} levels: {len(names)} of {len(moved)} drawings change in any pixel", *names)


def read_scenes(clip: Path) -> Iterator[Scene]:
    """The first frames of a clip, with their timestamps."""
    with av.open(str(clip)) as file:
        rate = file.streams.video[0].average_rate
    assert rate is not None
    for number, scene in enumerate(scenes_of(islice(read_frames(clip), _FRAMES))):
        yield replace(scene, number=number, time_s=number / rate)


def coverage(clips: list[Path]) -> None:
    """A part counts as drawn if its confidence is above one half."""
    labels = list(csv.DictReader(LABELS.read_text("utf-8").splitlines()))
    totals: dict[str, Counter[str]] = {"all": Counter(), "dark": Counter(), "other": Counter()}
    for clip in clips:
        layer = new_layer()
        own = [label for label in labels if label["clip"] == clip.stem]
        counts: Counter[str] = Counter()
        for scene in read_scenes(clip):
            layer(scene)
            faces = {track.face: layer.people.faces[track.number].visibility.shown for track in layer.tracks}
            counts["frames with features"] += any(
                part.level for one in faces.values() for part in one.features
            )
            for label in (label for label in own if int(label["frame"]) == scene.number):
                place = int(label["x"]), int(label["y"])
                near = [
                    faces[one] for one in faces if np.linalg.norm(one.centre - place) < _SAME_FACE * one.unit
                ]
                result = {
                    "visible": 1,
                    "tracked": min(len(near), 1),
                    "painted": int(any(one.skin.level > 0.5 for one in near)),
                    "eyes": int(any(eye.level > 0.5 for one in near for eye in one.eyes)),
                }
                for counter in counts, totals["all"], totals[label["skin"]]:
                    counter.update(result)
        print(clip.stem, dict(counts), flush=True)
    for skin, counts in totals.items():
        print(f"{skin} skin:", dict(counts))


def cost(clip: Path) -> None:
    """Time the layer with all faces and with only the largest, in turns on each frame."""
    layers = {"all": (new_layer(), tracking.MOST_FACES), "one": (new_layer(), 1)}
    seconds = dict.fromkeys(layers, 0.0)
    further = 0
    for scene in read_scenes(clip):
        for name, (layer, most) in layers.items():
            copy = replace(scene, result=scene.source.copy())
            with patch.object(tracking, "MOST_FACES", most):
                start = time.process_time()
                layer(copy)
            if scene.number >= _WARM_UP:
                seconds[name] += time.process_time() - start
        if scene.number >= _WARM_UP:
            further += sum(seen.visibility.skin.on for seen in layers["all"][0].people.faces.values()) - 1
    if further <= 0:
        raise SystemExit(f"{clip} has no second face: choose a clip of a crowd")
    each = (seconds["all"] - seconds["one"]) / further
    ffmpeg = transcoding_time(clip)
    print(f"{clip.stem}: {1000 * each:.1f} ms a further painted face, {each / ffmpeg:.2f} of FFmpeg's time")


def transcoding_time(clip: Path) -> float:
    """Processor seconds in which FFmpeg's libraries decode a frame and encode it (x264 veryfast, CRF 17)."""
    start = time.process_time()
    with av.open(str(clip)) as source, av.open(io.BytesIO(), "w", "mp4") as output:
        video = source.streams.video[0]
        stream = output.add_stream("libx264", video.average_rate, {"preset": "veryfast", "crf": "17"})
        stream.width = video.width
        stream.height = video.height
        packets = []
        for frame in islice(source.decode(video), _FRAMES):
            frame.pict_type = av.video.frame.PictureType.NONE
            packets += stream.encode(frame)
        packets += stream.encode(None)
    return (time.process_time() - start) / len(packets)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("check", choices=["sheets", "still", "blinks", "coverage", "cost"])
    parser.add_argument("paths", type=Path, nargs="+")
    parser.add_argument("--out", type=Path, default=Path("out"), help="the folder for the sheets")
    parser.add_argument("--step", type=int, default=1, help="use only every n-th image")
    parser.add_argument("--style", default="anime", help="the style under the faces of the sheets")
    args = parser.parse_args()
    takes_clips = args.check in ("coverage", "cost")
    for path in args.paths:
        if not (path.is_file() if takes_clips else path.is_dir()):
            parser.error(f"{path} is not a {'file' if takes_clips else 'folder'}")
    if args.check == "coverage":
        coverage(args.paths)
        return
    for path in args.paths:
        if args.check == "sheets":
            sheets(path, args.out, args.step, args.style)
        elif args.check == "still":
            still(path, args.step)
        elif args.check == "blinks":
            blinks(path)
        else:
            cost(path)


if __name__ == "__main__":
    main()
