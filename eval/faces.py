"""Checks of `--faces anime`.

    python eval/faces.py sheets PORTRAITS OUT    contact sheets; how many are drawn; shift of skin tone
    python eval/faces.py likeness PORTRAITS OUT  blind line-ups, with the answers in OUT/key.json
    python eval/faces.py blinks CLIPS            drawn against filmed blinks in LivePortrait's example clips
    python eval/faces.py jitter PORTRAITS        movement of drawn features on a still face with sensor noise
    python eval/faces.py things IMAGES           faces drawn in images without people
    python eval/faces.py cost CLIP               processor time against --faces keep

The portraits are from SFHQ and SFHQ-T2I (David Beniaguev), the things from DreamBooth (Ruiz et al. 2022).
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

from scenivid.engine.loaded import Loaded
from scenivid.engine.settings import StylizeSettings
from scenivid.engine.still import stylize_frame
from scenivid.flow.dis import Dis, Effort
from scenivid.pixels import Clip
from scenivid.stages.composite.canvas import Canvas
from scenivid.stages.composite.people.eyes import SHUT, openness
from scenivid.stages.composite.people.face import CHEEKS, Face
from scenivid.stages.composite.people.geometry import Array, sampled
from scenivid.stages.composite.people.layer import People, load_models
from scenivid.stages.composite.scene import Scene

SIDE = 448
CLOSED = {
    "d0": [(65, 66)],
    "d3": [(7, 20), (35, 51), (56, 61), (102, 160)],
    "d9": [(11, 16), (37, 44), (142, 143)],
    "s13": [(35, 38), (85, 88)],
    "s20": [(70, 74), (176, 177)],
}
"""First and last frame of each blink, wink or lowered gaze; model-labelled from the filmed eyes."""


def clip_of(bgr: Array) -> Clip:
    return Clip(np.ascontiguousarray(bgr[..., ::-1].transpose(2, 0, 1)[None]), (Fraction(0),))


def read(path: Path, side: int | None = None) -> Array:
    image = cv2.imread(str(path))
    assert image is not None, path
    return cv2.resize(image, (side, side), interpolation=cv2.INTER_CUBIC) if side else image


def scenes(frames: Iterator[Array]) -> Iterator[Scene]:
    """One shot in which the layers draw on the source itself."""
    previous, flow = None, Dis(Effort.ROUGH)
    for frame in frames:
        source = Canvas.of(clip_of(frame))
        yield (scene := Scene(source, source.copy(), cut=previous is None, previous=previous, flow=flow))
        previous = scene.grey


def portraits(folder: Path) -> Iterator[tuple[Path, Array, Array, People]]:
    """Each portrait, its drawing over the default style, and the layer that drew it."""
    layer, loaded = People(load_models("")), Loaded()
    for path in sorted(folder.glob("*.jpg")):
        source = clip_of(photo := read(path, SIDE))
        scene = Scene(
            Canvas.of(source), Canvas.of(stylize_frame(source, StylizeSettings(faces="keep"), loaded))
        )
        layer(scene)
        yield path, photo, np.rint(scene.result.read()[..., ::-1] * 255).astype(np.uint8), layer


def skin_lab(bgr: Array, face: Face) -> Array:
    """CIELAB of the cheeks, the nose and the middle of the forehead."""
    places = face.points[[*CHEEKS[0], *CHEEKS[1], 187, 411, 207, 427, 147, 376, 9, 197, 5], :2]
    colours = sampled(cv2.blur(bgr, (5, 5)).astype(np.float32) / 255, places)
    return np.asarray(np.median(cv2.cvtColor(colours[None], cv2.COLOR_BGR2Lab)[0], axis=0))


def write_sheet(path: Path, tiles: list[Array], columns: int) -> None:
    tiles = [cv2.resize(tile, (250, 250), interpolation=cv2.INTER_AREA) for tile in tiles]
    tiles += [tiles[0] * 0] * (-len(tiles) % columns)
    path.parent.mkdir(parents=True, exist_ok=True)
    cv2.imwrite(
        str(path), np.vstack([np.hstack(tiles[at : at + columns]) for at in range(0, len(tiles), columns)])
    )


def sheets(folder: Path, out: Path) -> None:
    tiles, tones, kept, glasses = [], [], [], []
    for path, photo, drawing, layer in portraits(folder):
        track = layer.tracks[0] if layer.tracks else None
        if track and track.character:
            tones.append((skin_lab(photo, track.face), skin_lab(drawing, track.face)))
            glasses += [path.stem] * track.character.glasses.worn
        else:
            kept.append(path.stem)
        drawing = drawing.copy()
        drawing[-130:, :130] = cv2.resize(photo, (130, 130), interpolation=cv2.INTER_AREA)
        tiles.append(drawing)
    for start in range(0, len(tiles), 30):
        write_sheet(out / f"portraits-{start // 30}.png", tiles[start : start + 30], 6)
    print(
        f"{len(tones)} of {len(tiles)} drawn; not drawn: {' '.join(kept)}\nwith glasses: {' '.join(glasses)}"
    )
    ordered = np.array(sorted(tones, key=lambda pair: pair[0][0]))
    for name, part in zip(("darkest", "middle", "lightest"), np.array_split(ordered, 3), strict=True):
        shift = np.median(part[:, 1] - part[:, 0], axis=0)
        print(f"{name} third, median shift of L*, a*, b*: {shift[0]:+.1f} {shift[1]:+.1f} {shift[2]:+.1f}")


def likeness(folder: Path, out: Path, count: int = 20) -> None:
    """Each row has a drawing, then its person among the four with the nearest skin, hair, glasses and beard.

    The faces are cut out on grey, so that neither clothes nor backgrounds give the answer away.
    """
    photos: list[Array] = []
    drawings: list[Array] = []
    traits = []
    for _, photo, drawing, layer in portraits(folder):
        if layer.tracks and (character := layer.tracks[0].character):
            face, palette = layer.tracks[0].face, character.palette
            matrix = face.matrix @ np.array([[3 / 250, 0, -1.5], [0, 3 / 250, -1.3], [0, 0, 1]])
            inside = cv2.ellipse(
                np.zeros((250, 250, 3), np.uint8), (125, 120), (100, 130), 0, 0, 360, (1, 1, 1), -1
            )
            for image, found in ((photo, photos), (drawing, drawings)):
                crop = cv2.warpAffine(
                    image, matrix, (250, 250), flags=cv2.WARP_INVERSE_MAP | cv2.INTER_LINEAR
                )
                found.append(np.where(inside, crop, 128).astype(np.uint8))
            worn, sheet = character.glasses.worn, character.sheet
            traits.append([*palette.skin, *palette.hair, worn, 0.4 * sheet.beard.max(), 0.3 * sheet.age])
    random, tiles, key = np.random.default_rng(), [], []
    for person in random.choice(len(photos), count, replace=False):
        row = random.permutation(np.argsort(np.linalg.norm(np.array(traits) - traits[person], axis=1))[:5])
        tiles += [drawings[person], *(photos[other] for other in row)]
        key.append(row.tolist().index(person) + 1)
    for start in range(0, count, 5):
        write_sheet(out / f"line-up-{start // 5}.png", tiles[6 * start : 6 * start + 30], 6)
    (out / "key.json").write_text(json.dumps(key))


def frames_of(path: Path) -> Iterator[Array]:
    capture = cv2.VideoCapture(str(path))
    while (frame := capture.read())[0]:
        yield frame[1]


def blinks(folder: Path) -> None:
    for name, spans in CLOSED.items():
        layer, shut, drawn, frames = People(load_models("")), set(), 0, 0
        for frames, scene in enumerate(scenes(frames_of(folder / f"{name}.mp4")), 1):
            layer(scene)
            for track in layer.tracks[:1]:
                drawn += track.opacity == 1
                if track.character and openness(track.face, track.character.sheet).min() <= SHUT:
                    shut.add(frames - 1)
        timely = sum(
            bool(shut & {first - 1, first, first + 1}) and first - 2 not in shut for first, _ in spans
        )
        invented = [at for at in shut if not any(first - 1 <= at <= last + 1 for first, last in spans)]
        print(
            f"{name}: {drawn} of {frames} frames drawn;",
            end="",
        )
        print(f" {timely} of {len(spans)} closings within one frame; invented in frames {sorted(invented)}")


def jitter(folder: Path, noise: float = 4.0) -> None:
    random = np.random.default_rng(0)
    for path in sorted(folder.glob("*.jpg"))[2::20]:
        photo, layer, places = read(path), People(load_models("")), []
        noisy = (
            np.clip(photo + random.normal(0, noise, photo.shape), 0, 255).astype(np.uint8) for _ in range(24)
        )
        for scene in scenes(noisy):
            layer(scene)
            places += [np.vstack([track.face.points[:, :2], *track.face.eyes]) for track in layer.tracks[:1]]
        steps = np.linalg.norm(np.diff(places, axis=0), axis=2)
        print(f"{path.stem}: mean {steps.mean():.3f} px a frame, 99 % under {np.percentile(steps, 99):.3f}")


def things(folder: Path) -> None:
    layer, paths, changed = People(load_models("")), sorted(folder.rglob("*.jpg")), []
    for path in paths:
        layer(scene := next(scenes(iter([read(path)]))))
        changed += [path.name] * (not np.array_equal(scene.result.luma, scene.source.luma))
    print(f"anything drawn in {len(changed)} of {len(paths)} images: {' '.join(changed)}")


def cost(clip: Path, turns: int = 2) -> None:
    seconds = {"keep": 0.0, "anime": 0.0}
    with tempfile.TemporaryDirectory() as place:
        for faces in [*seconds] * turns:
            before = sum(os.times()[2:4])
            command = [
                sys.executable,
                "-m",
                "scenivid",
                "stylize",
                str(clip),
                f"{place}/out.mp4",
                "--overwrite",
            ]
            subprocess.run([*command, "--faces", faces], check=True, capture_output=True)
            seconds[faces] += (sum(os.times()[2:4]) - before) / turns
    keep, anime = seconds.values()
    print(f"keep {keep:.1f} s, anime {anime:.1f} s: {anime / keep:.2f} times")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("check", choices=["sheets", "likeness", "blinks", "jitter", "things", "cost"])
    parser.add_argument("paths", nargs="+", type=Path)
    arguments = parser.parse_args()
    globals()[arguments.check](*arguments.paths)


if __name__ == "__main__":
    main()
