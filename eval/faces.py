"""Checks of the drawing of `--faces anime`.

    python eval/faces.py sheets IMAGES OUT [--step N]   contact sheets, faces drawn, shift of skin tones
    python eval/faces.py blinks CLIPS                   drawn and filmed blinks in LivePortrait's clips
    python eval/faces.py still IMAGES [--step N]        whether faces stay still under sensor noise
    python eval/faces.py steps VIDEO                    processor time of each ordered step

The sheets show each drawing over --style, with its source in a corner.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from unittest.mock import patch

import av
import cv2
import numpy as np

from scenivid import stylize
from scenivid.effects.layers import face_models
from scenivid.effects.people.character import Character
from scenivid.effects.people.layer import People
from scenivid.effects.scene import Scene
from scenivid.effects.turns import Turn
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception.faces.expression import SHUT
from scenivid.perception.faces.head import Head
from scenivid.perception.people_parser import FACE, people_parser
from scenivid.pixels import Clip
from scenivid.stages.reuse.stages import DeflickerTiles, Select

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


def clip_of(rgb: Array) -> Clip:
    return Clip(np.ascontiguousarray(rgb.transpose(2, 0, 1)[None]), (Fraction(0),))


def read_frames(path: Path) -> Iterator[Array]:
    with av.open(str(path)) as file:
        yield from (frame.to_ndarray(format="rgb24") for frame in file.decode(video=0))


def new_layer() -> People:
    notes: list[str] = []
    if (models := face_models(notes)) is None:
        raise SystemExit(notes[0])
    return People(people_parser(), models)


def drawn_character(layer: People) -> Character | None:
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


def lit_skin(scene: Scene, layer: People) -> Array:
    """L*, chroma and hue of source and result where the skin is between its median and 90th percentile."""
    track = layer.tracks[0]
    parts = layer.seen[track.number].parts
    heads = [Head(track.face, canvas, parts, track.grid) for canvas in (scene.source, scene.result)]
    skin = heads[0].plane(FACE) * track.grid.zone(track.face.outline) > 0.5
    labs = [cv2.cvtColor(head.source, cv2.COLOR_RGB2Lab)[skin] for head in heads]
    low, high = np.percentile(labs[0][:, 0], (50, 90))
    light, a, b = np.array(
        [np.median(lab[(labs[0][:, 0] >= low) & (labs[0][:, 0] <= high)], axis=0) for lab in labs]
    ).T
    return np.column_stack([light, np.hypot(a, b), np.degrees(np.arctan2(b, a))])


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
    layer, loaded, tiles, tones, faceless = new_layer(), ModelCache(), [], [], []
    for path in sorted(folder.glob("*.jpg"))[::step]:
        photo = np.asarray(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB))
        if photo.shape[0] < 1.1 * photo.shape[1] < _SIDE:
            photo = cv2.resize(photo, (_SIDE, _SIDE), interpolation=cv2.INTER_CUBIC)
        styled = stylize_frame(clip_of(photo), StylizeSettings(style=style, faces="keep"), loaded)
        layer(scene := Scene(Canvas.of(clip_of(photo)), Canvas.of(styled)))
        result = np.rint(scene.result.read() * 255).astype(np.uint8)
        tiles.append(tile_of(photo, result, path.stem))
        if drawn_character(layer):
            tones.append(lit_skin(scene, layer))
        else:
            faceless.append(path.stem)
    print(f"features drawn on {len(tiles) - len(faceless)} of {len(tiles)}; not on:", *faceless)
    ordered = np.array(sorted(tones, key=lambda pair: pair[0, 0]))
    sixths = np.array_split(ordered, 6)
    for name, part in (("darkest sixth", sixths[0]), ("lightest sixth", sixths[-1]), ("all", ordered)):
        light = part[:, 1, 0] - part[:, 0, 0]
        hue = abs((part[:, 1, 2] - part[:, 0, 2] + 180) % 360 - 180) * (part[:, 0, 1] > 5)  # grey has no hue
        within = np.count_nonzero((abs(light) <= 8) & (hue <= 8))
        print(
            f"{name}: median shift {np.median(light):+.1f} L*, {np.median(hue):.1f}°; "
            f"within 8 L* and 8°: {within} of {len(part)}"
        )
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


def steps(video: Path) -> None:
    """Time the blocks that frames must pass one at a time; they limit the gain from more cores."""
    times: dict[str, list[float]] = defaultdict(list)
    in_order = Turn.in_order

    @contextmanager
    def timed(name: str) -> Iterator[None]:
        start = time.thread_time()
        yield
        times[name].append(time.thread_time() - start)

    @contextmanager
    def timed_turn(turn: Turn, name: str) -> Iterator[None]:
        with in_order(turn, name), timed(name):
            yield

    with (
        patch.object(Turn, "in_order", timed_turn),
        patch.object(Select, "__call__", timed("deflicker: select")(Select.__call__)),
        patch.object(DeflickerTiles, "__call__", timed("deflicker: blend")(DeflickerTiles.__call__)),
        tempfile.TemporaryDirectory() as scratch,
    ):
        stylize(video, Path(scratch, "out.mp4"), StylizeSettings(style="anime"))
    for name, seconds in times.items():  # the first frames load the models
        print(f"{name}: {1000 * np.mean(seconds[2:] or seconds):.1f} ms a frame")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("check", choices=["sheets", "blinks", "still", "steps"])
    parser.add_argument("folder", type=Path)
    parser.add_argument("out", type=Path, nargs="?", default=Path("out"))
    parser.add_argument("--step", type=int, default=1, help="use only every n-th image")
    parser.add_argument("--style", default="anime", help="the style under the faces of the sheets")
    args = parser.parse_args()
    if args.check == "sheets":
        sheets(args.folder, args.out, args.step, args.style)
    elif args.check == "still":
        still(args.folder, args.step)
    elif args.check == "steps":
        steps(args.folder)
    else:
        blinks(args.folder)


if __name__ == "__main__":
    main()
