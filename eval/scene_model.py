"""Measure the scene model, with the people parser as the baseline.

    PYTHONPATH=train python eval/scene_model.py accuracy DATA [--run runs/scene_model]
    PYTHONPATH=train python eval/scene_model.py stills DATA [--out FOLDER]
    PYTHONPATH=train python eval/scene_model.py speed

accuracy: each class's IoU on the held-out photographs. A pixel counts only if its label decides the question.
stills: the share that is called skin of each region in scene_regions.toml. --out gets the label maps.
speed: the processor time of a call.
"""

from __future__ import annotations

import argparse
import statistics
import time
import tomllib
from collections import defaultdict
from collections.abc import Callable
from itertools import groupby
from pathlib import Path

import av
import cv2
import numpy as np
from scene import colours
from scene.labels import allowed_classes, list_photographs

from scenivid.machine.openvino_import import has_bf16
from scenivid.perception.matte import parser_input_size
from scenivid.perception.people_parser import people_parser
from scenivid.perception.scene_model import (
    WEIGHTS,
    SceneClass,
    SceneModel,
    from_parser,
    load_scene_model,
    network_size,
)
from scenivid.weights.download import fetch_published
from scenivid.weights.extras import DINO

_REGIONS = Path(__file__).with_name("scene_regions.toml")
_COLOURS = np.array([(0, 0, 0), (255, 140, 120), (255, 255, 0), (0, 80, 255), (0, 255, 0), (255, 0, 255)])
_DIM_GAINS = np.array([0.45, 0.38, 0.3])
"""Of R, G and B in a dim room with warm light."""
_CALLS = 9

Labeller = Callable[[np.ndarray], np.ndarray]
"""From uint8 RGB to the most probable class of each pixel."""
Change = Callable[[np.random.Generator, np.ndarray, np.ndarray], np.ndarray]
"""From a photograph and its label to another photograph."""


def darken_and_dim(rng: np.random.Generator, rgb: np.ndarray, label: np.ndarray) -> np.ndarray:
    """Dark skin in poor light, with noise."""
    dim = colours.darken_skin(rng, rgb, label) * _DIM_GAINS + rng.normal(0, 2, rgb.shape)
    return np.asarray(dim.clip(0, 255), np.uint8)


_SETS: dict[str, tuple[str, Change | None]] = {
    "street": ("street", None),
    "street, dark skin in dim light": ("street", darken_and_dim),
    "street, skin-coloured clothes": ("street", colours.match_clothes_to_skin),
    "street, grey or blond hair": ("street", colours.lighten_hair),
    "boxed": ("boxed", None),
    "groceries": ("groceries", None),
    "things": ("things", None),
}


def load_labellers(decoder: Path, allow_bf16: bool) -> dict[str, Labeller]:
    """Both models, each at the size at which it sees a whole frame."""
    scene, parser = load_scene_model(fetch_published(DINO), allow_bf16, decoder), people_parser(allow_bf16)
    return {
        "scene model": lambda rgb: _label(
            lambda x: scene(x)[: len(SceneClass)], rgb, network_size(*rgb.shape[:2])
        ),
        "parser": lambda rgb: _label(
            lambda x: from_parser(parser(x)), rgb, parser_input_size(*rgb.shape[:2])
        ),
    }


def count_overlap(found: np.ndarray, label: np.ndarray) -> np.ndarray:
    """For each class: the pixels that are found and certainly of it, those wrongly found, and all of it."""
    allowed = allowed_classes(label).reshape(-1, len(SceneClass))
    is_found = found.reshape(-1, 1) == np.arange(len(SceneClass))
    certain = allowed & (allowed.sum(1, keepdims=True) == 1)
    return np.array([one.sum(0) for one in (is_found & certain, is_found & ~allowed, certain)])


def report_accuracy(labellers: dict[str, Labeller], data: Path, run: Path) -> None:
    """Print a table of IoUs, whose intersections and unions are summed over a set's images."""
    print("| images | model |", " | ".join(one.name.lower() for one in SceneClass), "|")
    for title, (group, change) in _SETS.items():
        held_out = [one.read() for one in list_photographs(data, run, group) if one.is_held_out]
        counts = np.zeros((len(labellers), 3, len(SceneClass)), int)
        # The parser is compiled for each shape.
        for index, (rgb, label) in enumerate(
            sorted(held_out, key=lambda one: one[1].shape[0] / one[1].shape[1])
        ):
            changed = change(np.random.default_rng(index), rgb, label) if change else rgb
            counts += [count_overlap(one(changed)[::2, ::2], label[::2, ::2]) for one in labellers.values()]
        for name, (right, wrong, total) in zip(labellers, counts, strict=True):
            cells = (f"{a / (b + c):.3f}" if c else "" for a, b, c in zip(right, wrong, total, strict=True))
            print(f"| {title}, {len(held_out)} | {name} |", " | ".join(cells), "|", flush=True)


def report_stills(labellers: dict[str, Labeller], data: Path, out: Path | None) -> None:
    """Print the share of each kind of region that is called skin, in all stills together and in each."""
    regions = tomllib.loads(_REGIONS.read_text("utf-8"))["regions"]
    pixels: dict[tuple[str, str], list[np.ndarray]] = defaultdict(list)
    for (video, seconds), in_still in groupby(regions, lambda one: (one["video"], one["at"])):
        rgb = read_still(data / f"{video}.mp4", seconds)
        maps = {name: labeller(rgb) for name, labeller in labellers.items()}
        outlined = rgb.copy()
        for region in in_still:
            outline = np.array(region["outline"], np.int32).reshape(-1, 2)
            inside = cv2.fillPoly(np.zeros(rgb.shape[:2], np.uint8), [outline], [1]) > 0
            cv2.polylines(outlined, [outline], True, (0, 255, 0))
            for name, found in maps.items():
                pixels[region["kind"], name].append(found[inside] == SceneClass.SKIN)
        if out:
            out.mkdir(parents=True, exist_ok=True)
            sheet = np.hstack([outlined, *(tint(rgb, found) for found in maps.values())])
            cv2.imwrite(str(out / f"{Path(video).name}-{seconds}.jpg"), sheet[..., ::-1])
    for (kind, name), parts in sorted(pixels.items()):
        each = ", ".join(f"{100 * one.mean():.0f}" for one in parts)
        print(f"{kind}, {name}: {np.concatenate(parts).mean():.1%} skin ({each})")


def report_speed(decoder: Path) -> None:
    """Print the median processor time of a call for a 9:16 frame."""
    rng, encoder = np.random.default_rng(0), fetch_published(DINO)
    for allow_bf16 in (True, False) if has_bf16() else (False,):
        models: dict[str, tuple[SceneModel, tuple[int, int]]] = {
            "scene model": (load_scene_model(encoder, allow_bf16, decoder), network_size(960, 540)),
            "parser": (people_parser(allow_bf16), parser_input_size(960, 540)),
        }
        for name, (model, size) in models.items():
            rgb, seconds = rng.random((*size, 3), np.float32), []
            for _ in range(_CALLS):
                start = time.process_time()
                model(rgb)
                seconds.append(time.process_time() - start)
            print(f"{name}, {'bf16' if allow_bf16 else 'fp32'}: {1000 * statistics.median(seconds):.0f} ms")


def read_still(video: Path, seconds: float) -> np.ndarray:
    """The first frame from a time on, as uint8 RGB."""
    with av.open(video) as container:
        frame = next(one for one in container.decode(video=0) if (one.time or 0) >= seconds)
        return np.asarray(frame.to_ndarray(format="rgb24"))


def tint(rgb: np.ndarray, found: np.ndarray) -> np.ndarray:
    """An image with each class in a colour."""
    return np.asarray(0.45 * rgb + 0.55 * _COLOURS[found], np.uint8)


def _label(model: SceneModel, rgb: np.ndarray, size: tuple[int, int]) -> np.ndarray:
    classes = model(cv2.resize(rgb, size[::-1], interpolation=cv2.INTER_AREA) / np.float32(255))
    return np.asarray(cv2.resize(np.dstack(list(classes)), rgb.shape[1::-1]).argmax(2))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("what", choices=("accuracy", "stills", "speed"))
    parser.add_argument("data", type=Path, nargs="?", default=Path("data"))
    parser.add_argument("--run", type=Path, default=Path("runs") / WEIGHTS.stem, help="keeps the labels")
    parser.add_argument("--weights", type=Path, default=WEIGHTS, help="default: built-in")
    parser.add_argument("--fp32", action="store_true", help="don't use bf16")
    parser.add_argument("--out", type=Path)
    args = parser.parse_args()
    cv2.setNumThreads(1)
    if args.what == "speed":
        report_speed(args.weights)
    elif args.what == "stills":
        report_stills(load_labellers(args.weights, not args.fp32), args.data, args.out)
    else:
        report_accuracy(load_labellers(args.weights, not args.fp32), args.data, args.run)


if __name__ == "__main__":
    main()
