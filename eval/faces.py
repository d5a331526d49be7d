"""Checks of the drawing of `--faces anime`.

    python eval/faces.py sheets IMAGES OUT [--step N]   contact sheets, faces drawn, shift of skin tones
    python eval/faces.py blinks CLIPS                   drawn and filmed blinks in LivePortrait's clips

The sheets show each drawing over --style, with its source in a corner.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np

from scenivid.effects.canvas import Canvas
from scenivid.effects.layers import face_models
from scenivid.effects.people.eyes import SHUT
from scenivid.effects.people.geometry import Array
from scenivid.effects.people.head import Head, zone
from scenivid.effects.people.layer import People
from scenivid.effects.people.tracking import FaceTrack
from scenivid.effects.scene import Scene
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception.people_parser import SKIN, people_parser
from scenivid.pixels import Clip

CLOSED = {
    "d0": [(65, 66)],
    "d3": [(7, 20), (35, 51), (56, 61), (102, 160)],
    "d9": [(11, 16), (37, 44), (142, 143)],
    "s13": [(35, 38), (85, 88)],
    "s20": [(70, 74), (176, 177)],
}
"""First and last frame of each blink, wink or lowered gaze; model-labelled from the filmed eyes."""
_SIDE, _TILE_HEIGHT = 512, 300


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


def lit_skin(scene: Scene, track: FaceTrack) -> Array:
    """L*, chroma and hue of source and result where the skin is between its median and 90th percentile."""
    assert track.parts is not None
    images = [track.face.view.read(canvas) for canvas in (scene.source, scene.result)]
    skin = Head(track.face, images[0], track.parts).plane(SKIN) * zone(track.face.outline) > 0.5
    labs = [cv2.cvtColor(image, cv2.COLOR_RGB2Lab)[skin] for image in images]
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
        if layer.tracks and layer.tracks[0].visibility.eyes:
            tones.append(lit_skin(scene, layer.tracks[0]))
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
        layer, analyser, shut = new_layer(), None, []
        for frame in read_frames(folder / f"{name}.mp4"):
            source = Canvas.of(clip_of(frame))
            analyser = analyser or MotionAnalyser(*source.size)
            motion = analyser.step(Planes(source.luma, source.chroma))
            layer(Scene(source, source.copy(), cut=motion is None, motion=motion))
            track = next(iter(layer.tracks), None)
            shut.append(
                int((track.character.expression.eyes[:2] <= SHUT).sum())
                if track and track.character and track.visibility.eyes
                else -1
            )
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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("check", choices=["sheets", "blinks"])
    parser.add_argument("folder", type=Path)
    parser.add_argument("out", type=Path, nargs="?", default=Path("out"))
    parser.add_argument("--step", type=int, default=1, help="use only every n-th image")
    parser.add_argument("--style", default="anime", help="the style under the faces of the sheets")
    args = parser.parse_args()
    if args.check == "sheets":
        sheets(args.folder, args.out, args.step, args.style)
    else:
        blinks(args.folder)


if __name__ == "__main__":
    main()
