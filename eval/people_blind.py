"""Draw held-out heads with two versions, for a blind comparison.

    PYTHONPATH=train python eval/people_blind.py DATA --before CHECKOUT --out DIR [--clips CLIP... [--scene]]
                                                 [--stills N... [--whole]]

The heads are the fifth of FACES that no model was trained on or, with --clips, those that a detector finds
in the last second of a clip. With --scene, the other version is CHECKOUT's `scene` instead of its `anime`.
--stills takes that many stills of each clip instead, at fixed intervals, around the largest head or --whole.
DIR receives the whole results, which a later run reuses, and:

    blind-*.png   numbered groups of the source and then the two results, in random order
    key.json      for each number, that order and the head's file
"""

from __future__ import annotations

import argparse
import json
import random
import shutil
from collections import deque
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
from faces import read_frames
from PIL import Image, ImageDraw, ImageOps
from programs import HERE, draw_photos, stylize
from subjects.labels import is_held_out

from scenivid.effects.layers import face_models
from scenivid.keyframes.faces.capture import to_canvas
from scenivid.perception.faces.detection import search_frame
from scenivid.perception.faces.tracking import SMALLEST_UNIT
from scenivid.perception.people import PeopleModels

_BEFORE_END = 6
"""The compared frame, counted from the end of a clip."""
_HEADS_PER_CLIP = 4
_LEAST_SCORE = 0.7
"""Of a detection."""
_CROP_UNITS = 3.3
"""Half the side of a crop, in head units."""
_STILL_UNITS = 9
"""The side of a still, in the same."""
_HEAD_AT = (0.5, 0.38)

Panels = dict[str, Image.Image]
"""One head in the source and in each version."""


class Layout(NamedTuple):
    """The width and height of a panel, and the groups of panels on a sheet."""

    panel: tuple[int, int]
    columns: int
    rows: int


_HEADS = Layout((256, 256), 2, 3)
_WHOLE_FRAMES = Layout((504, 896), 1, 1)


def draw_held_out(data: Path, trees: dict[str, Path], out: Path) -> Iterator[tuple[str, Panels]]:
    paths = [path for path in sorted((data / "people" / "faces").glob("*.jpg")) if is_held_out(path.stem)]
    (out / "source").mkdir(exist_ok=True)
    for path in paths:
        shutil.copyfile(path, out / "source" / path.name)
    for name, tree in trees.items():
        if not (out / name).is_dir():
            draw_photos(tree).used(out / "source", out / name)
    for path in paths:
        yield (
            path.name,
            {
                name: Image.open(next((out / name).glob(f"{path.stem}.*"))).copy()
                for name in ("source", *trees)
            },
        )


def draw_clips(clips: list[Path], trees: dict[str, Path], out: Path) -> Iterator[tuple[str, Panels]]:
    models = _load_models()
    for clip in clips:
        title = f"{clip.parent.name}-{clip.stem}"
        frames = {name: _read_late_frame(_render(clip, name, tree, out)) for name, tree in trees.items()}
        frames["source"] = _read_late_frame(clip)
        found = search_frame(models, to_canvas(frames["source"]), 0)
        for head in [one for one in found if one.score > _LEAST_SCORE and one.unit >= SMALLEST_UNIT][
            :_HEADS_PER_CLIP
        ]:
            (x, y), radius = head.centre, _CROP_UNITS * head.unit
            box = x - radius, y - radius, x + radius, y + radius
            yield title, {name: Image.fromarray(frame).crop(box) for name, frame in frames.items()}


def draw_stills(
    clip: Path, count: int, trees: dict[str, Path], out: Path, is_whole: bool
) -> Iterator[tuple[str, Panels]]:
    title = f"{clip.parent.name}-{clip.stem}"
    videos = {"source": clip} | {name: _render(clip, name, tree, out) for name, tree in trees.items()}
    length = sum(1 for _ in read_frames(clip))
    wanted = {(2 * index + 1) * length // (2 * count) for index in range(count)}
    models = _load_models()
    for number, frames in enumerate(zip(*map(read_frames, videos.values()), strict=True)):
        if number in wanted:
            size = np.array(frames[0].shape[1::-1])
            head = max(search_frame(models, to_canvas(frames[0]), 0), key=lambda one: one.unit, default=None)
            side = min(*size, _STILL_UNITS * head.unit if head else np.inf)
            corner = np.clip((head.centre if head else size / 2) - side * np.array(_HEAD_AT), 0, size - side)
            box = None if is_whole else (*corner, *corner + side)
            yield (
                f"{title}@{number}",
                {name: Image.fromarray(frame).crop(box) for name, frame in zip(videos, frames, strict=True)},
            )


def _load_models() -> PeopleModels:
    notes: list[str] = []
    if (models := face_models(notes)) is None:
        raise SystemExit(notes[0])
    return models


def _render(clip: Path, name: str, tree: Path, out: Path) -> Path:
    if not (result := out / f"{name}-{clip.parent.name}-{clip.stem}.mp4").exists():
        stylize("scene" if name == "scene" else "anime", "standard", tree).used(clip.resolve(), result)
    return result


def _read_late_frame(video: Path) -> np.ndarray:
    return deque(read_frames(video), _BEFORE_END)[0]


def write_sheets(heads: list[tuple[str, Panels]], versions: list[str], out: Path, layout: Layout) -> None:
    key = {}
    width, height = layout.panel
    count = layout.columns * layout.rows
    for first in range(0, len(heads), count):
        sheet = Image.new("RGB", (3 * layout.columns * width, layout.rows * height))
        for index, (file, panels) in enumerate(heads[first : first + count]):
            order = random.sample(versions, len(versions))
            key[first + index] = {"order": order, "file": file}
            row, column = divmod(index, layout.columns)
            for place, (name, letter) in enumerate(zip(("source", *order), " AB", strict=True)):
                panel = ImageOps.pad(panels[name], layout.panel, Image.Resampling.LANCZOS)
                ImageDraw.Draw(panel).text(
                    (4, 0), f"{first + index}{letter}", font_size=18, stroke_width=2, stroke_fill="black"
                )
                sheet.paste(panel, ((3 * column + place) * width, row * height))
        sheet.save(out / f"blind-{first:03}.png", compress_level=1)
    (out / "key.json").write_text(json.dumps(key, indent=1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path)
    parser.add_argument("--before", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--clips", type=Path, nargs="+")
    parser.add_argument("--scene", action="store_true")
    parser.add_argument("--stills", type=int, nargs="+")
    parser.add_argument("--whole", action="store_true")
    options = parser.parse_args()
    if options.stills and len(options.stills) != len(options.clips or ()):
        parser.error("--stills needs a number for each of --clips")
    if options.scene and not options.clips:
        parser.error("--scene needs --clips")
    out = options.out.resolve()
    out.mkdir(parents=True, exist_ok=True)
    trees = {"scene" if options.scene else "before": options.before, "now": HERE}
    heads: Iterator[tuple[str, Panels]]
    if options.stills:
        pairs = zip(options.clips, options.stills, strict=True)
        heads = (one for clip, count in pairs for one in draw_stills(clip, count, trees, out, options.whole))
    elif options.clips:
        heads = draw_clips(options.clips, trees, out)
    else:
        heads = draw_held_out(options.data, trees, out)
    write_sheets(list(heads), list(trees), out, _WHOLE_FRAMES if options.whole else _HEADS)


if __name__ == "__main__":
    main()
