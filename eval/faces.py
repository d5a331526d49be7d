"""Draw the faces of a folder of portraits on contact sheets, and count those that get drawn eyes.

    python eval/faces.py sheets IMAGES… [--out DIR]

The sheets show each drawing over --style, with its source in a corner.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterable, Iterator
from fractions import Fraction
from pathlib import Path

import av
import cv2
import numpy as np
from face_rig import FaceRig

from scenivid.anime.faces.character import Character
from scenivid.effects.layers import face_models
from scenivid.effects.scene import Scene
from scenivid.engine.model_cache import ModelCache
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array
from scenivid.imaging.planes import Planes
from scenivid.motion.planes import MotionAnalyser
from scenivid.perception.people_parser import people_parser
from scenivid.pixels import Clip

_SIDE = 512  # of a portrait, in pixels
_TILE_HEIGHT = 300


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


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("check", choices=["sheets"])
    parser.add_argument("paths", type=Path, nargs="+")
    parser.add_argument("--out", type=Path, default=Path("out"), help="the folder for the sheets")
    parser.add_argument("--step", type=int, default=1, help="use only every n-th image")
    parser.add_argument("--style", default="anime", help="the style under the faces of the sheets")
    args = parser.parse_args()
    for path in args.paths:
        if not path.is_dir():
            parser.error(f"{path} is not a folder")
    for path in args.paths:
        sheets(path, args.out, args.step, args.style)


if __name__ == "__main__":
    main()
