"""Blind judgements of `--style anime` on faces.

    python eval/faces_blind.py make PORTRAITS CLIPS OUT --before TREE
    python eval/faces_blind.py score OUT ANSWERS

`make` writes shuffled sheets and instructions to OUT/judge, which is all that the judge may see, and the key
to OUT/key.json. TREE is a checkout of the version to compare with. Portraits and frames are taken at even
intervals, whether or not their faces are redrawn. OUT/renders is reused; eval/gallery.py can share it.
"""

from __future__ import annotations

import argparse
import json
import os
import random
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import Path

import cv2
import numpy as np
from faces import clip_of, new_layer, read_frames
from gallery import label, render, save_grid
from PIL import Image
from quality_levels import HERE

from scenivid.effects.scene import Scene
from scenivid.imaging.canvas import Canvas
from scenivid.imaging.geometry import Array, View, compose

PORTRAITS = 60
FRAMES = 40
LINE_UP = 6
_SIDE = 512
_TILE = 256
_FACE = View.square(np.array([0, 0.4]), 3.0, _TILE)
_OVAL = cv2.ellipse(np.zeros((_TILE, _TILE), np.uint8), ((128, 128), (190, 240), 0), 1, -1)[..., None]
"""Hides the background, the clothes and most of the hair, which would give a match away."""
_LAYOUTS = {"match": (1, 5, 184), "looks": (6, 4, 220), "expression": (5, 4, 240), "prefer": (2, 3, 310)}
"""Columns and rows of items on a sheet, and the side of an image."""
_STYLIZE = """import pathlib, sys, scenivid
for path in map(pathlib.Path, sys.argv[3:]):
    scenivid.stylize(path, pathlib.Path(sys.argv[2], path.name), scenivid.StylizeSettings(style=sys.argv[1]))
"""
INSTRUCTIONS = """# Instructions
Look at every PNG sheet in this folder, and open nothing outside it. Judge each numbered item by eye and on
its own. Write `answers.txt` here, with one line for each item: the task, the number and the answer.

- `match-*.png`: which of the photographs A to F shows the person in the drawing on the left? `match 7 C`
- `looks-*.png`: give three words: facial hair (`beard` for any beard or moustache, or `none`), eyewear
  (`glasses` or `none`) and hair (`straight`, which includes wavy, `curly`, or `short` if it is too short or
  too hidden to tell). `looks 7 none glasses curly`
- `expression-*.png`: give the first word that applies: `wink`, `smile`, `frown`, `pout` (lips pursed, pressed
  or pushed aside), `shut` (both eyes), `surprise`, `neutral`. `expression 7 frown`
- `prefer-*.png`: which of A and B do you prefer as an anime character? `prefer 7 B`
"""

Item = tuple[str, list[Array], list[str]]
"""A task, the images of one question, and its key: the subject, a group, and for a choice the answer."""


def render_portraits(paths: Sequence[Path], out: Path, before: Path) -> dict[str, list[Array]]:
    """The portraits at one size, and as each competitor draws them."""
    sources = [out / "source" / f"{path.stem}.png" for path in paths]
    sources[0].parent.mkdir(parents=True, exist_ok=True)
    for path, source in zip(paths, sources, strict=True):
        Image.open(path).convert("RGB").resize((_SIDE, _SIDE)).save(source)
    competitors = {"anime": ("anime", HERE), "ink": ("ink", HERE), "before": ("anime", before)}
    for name, (style, tree) in competitors.items():
        (out / name).mkdir(exist_ok=True)
        if missing := [str(path) for path in sources if not (out / name / path.name).exists()]:
            words = [sys.executable, "-c", _STYLIZE, style, str(out / name), *missing]
            subprocess.run(words, cwd=tree, env=os.environ | {"PYTHONPATH": str(tree)}, check=True)
    return {
        name: [np.asarray(Image.open(out / name / path.name)) for path in sources]
        for name in ("source", *competitors)
    }


def crop_faces(source: Array, drawing: Array) -> list[Array]:
    """Both images, cut to the source's face if it is found."""
    layer, canvases = new_layer(), [Canvas.of(clip_of(image)) for image in (source, drawing)]
    layer(Scene(canvases[0], canvases[0].copy()))
    view = View.over((0, 0, *source.shape[1::-1]), _FACE.size)
    if layer.tracks:
        view = View(compose(layer.tracks[0].face.matrix, _FACE.matrix), _FACE.size)
    return [np.rint(255 * view.read(canvas)).astype(np.uint8) for canvas in canvases]


def portrait_items(
    names: Sequence[str], images: dict[str, list[Array]], rng: random.Random
) -> Iterator[Item]:
    """The people in a line-up are those whose faces are nearest in colour and shading."""
    faces = np.array(list(map(crop_faces, images["source"], images["anime"]))) * _OVAL
    small = np.array([cv2.resize(face, (16, 16), interpolation=cv2.INTER_AREA) / 255 for face in faces[:, 0]])
    for index, name in enumerate(names):
        similar = np.argsort(((small - small[index]) ** 2).sum((1, 2, 3)))[:LINE_UP].tolist()
        rng.shuffle(similar)
        yield "match", [faces[index, 1], *faces[similar, 0]], [name, "source", "ABCDEF"[similar.index(index)]]
        for kind in ("source", "anime"):
            yield "looks", [images[kind][index]], [name, kind]
        rival = ("ink", "before")[index % 2]  # a drawing that appeared in two pairs would be known as ours
        pair = rng.sample(["anime", rival], 2)
        yield (
            "prefer",
            [images[kind][index] for kind in pair],
            [name, f"to {rival}", "AB"[pair.index("anime")]],
        )


def frame_items(clips: Sequence[Path], out: Path) -> Iterator[Item]:
    """Frames of whole renders, so that the filters' lag counts."""
    for clip in clips:
        count, wanted = sum(1 for _ in read_frames(clip)), max(FRAMES // len(clips), 1)
        chosen = {int((step + 0.5) * count / wanted) for step in range(wanted)}
        pairs = zip(read_frames(clip), read_frames(render(clip, "anime", None, out).path), strict=True)
        for number, pair in enumerate(pairs):
            if number in chosen:
                for kind, face in zip(("source", "anime"), crop_faces(*pair), strict=True):
                    yield "expression", [face], [f"{clip.stem}:{number}", kind]


def write_sheets(items: Sequence[Item], out: Path) -> None:
    """Number the items in their order, and write the sheets, the instructions and the key."""
    (out / "judge").mkdir(parents=True, exist_ok=True)
    key = {}
    for task, (columns, rows, side) in _LAYOUTS.items():
        strips = []
        for number, (_, images, truth) in enumerate((item for item in items if item[0] == task), 1):
            key[f"{task} {number}"] = truth
            tiles = [
                label(Image.fromarray(image).resize((side, side)), f"{number} {letter}")
                for image, letter in zip(images, "AB" if task == "prefer" else " ABCDEF", strict=False)
            ]
            strips.append(
                Image.fromarray(np.pad(np.hstack(list(map(np.asarray, tiles))), ((2, 2), (4, 4), (0, 0))))
            )
        strips += [Image.new("RGB", strips[0].size) for _ in range(-len(strips) % columns)]
        lines = [strips[at : at + columns] for at in range(0, len(strips), columns)]
        for at in range(0, len(lines), rows):
            save_grid(lines[at : at + rows], out / "judge" / f"{task}-{at // rows + 1:02}.png")
    (out / "judge" / "JUDGE.md").write_text(INSTRUCTIONS, "utf-8")
    (out / "key.json").write_text(json.dumps(key), "utf-8")


def score(key: dict[str, list[str]], text: str) -> dict[str, dict[str, bool]]:
    """Whether each subject passed each test. A drawing passes if it got the label that its source got."""
    answers = {" ".join(words[:2]): words[2:] for words in map(str.split, text.lower().splitlines())}
    if bad := [item for item in key if len(answers.get(item, ())) != (3 if "looks" in item else 1)]:
        raise ValueError(f"missing or malformed answers: {', '.join(bad)}")
    given = {(item.split()[0], *truth): answers[item] for item, truth in key.items()}
    passed: dict[str, dict[str, bool]] = defaultdict(dict)
    for (task, subject, group, *right), answer in given.items():
        if right:
            passed[f"{task} {group}"][subject] = answer == [right[0].lower()]
        elif group == "source":
            for filmed, drawn in zip(answer, given[task, subject, "anime"], strict=True):
                for test in f"{task} {filmed}", f"{task} (all)":
                    passed[test][subject] = passed[test].get(subject, True) and filmed == drawn
    return passed


def make(portraits: Path, clips: Path, out: Path, before: Path) -> None:
    """Render everything, and write the sheets."""
    paths, videos, rng = sorted(portraits.glob("*.jpg")), sorted(clips.glob("*.mp4")), random.Random()
    if len(paths) < PORTRAITS or not videos:
        raise ValueError(f"{portraits} must hold {PORTRAITS} JPEG files, and {clips} an MP4 file")
    paths = [paths[round(at)] for at in np.linspace(0, len(paths) - 1, PORTRAITS)]
    images = render_portraits(paths, out / "renders", before)
    items = [
        *portrait_items([path.stem for path in paths], images, rng),
        *frame_items(videos, out / "renders"),
    ]
    write_sheets(rng.sample(items, len(items)), out)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    making, scoring = commands.add_parser("make"), commands.add_parser("score")
    for command, names in (making, ("portraits", "clips", "out")), (scoring, ("out", "answers")):
        for name in names:
            command.add_argument(name, type=Path)
    making.add_argument("--before", type=Path, required=True)
    args = parser.parse_args()
    try:
        if args.command == "make":
            return make(args.portraits, args.clips, args.out.resolve(), args.before.resolve())
        results = score(json.loads((args.out / "key.json").read_bytes()), args.answers.read_text("utf-8"))
    except (OSError, ValueError, RuntimeError, subprocess.CalledProcessError) as exc:
        parser.exit(1, f"error: {exc}\n")
    for test, passed in sorted(results.items()):
        failed = sorted(subject for subject in passed if not passed[subject])
        print(f"{test}: {len(passed) - len(failed)} of {len(passed)}; failed:", *failed)


if __name__ == "__main__":
    main()
