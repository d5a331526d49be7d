"""Measure how much of moving arms and legs lacks the paint of the skin, in whole renders.

    PYTHONPATH=train python eval/limb_paint.py DATA --out FOLDER [--tree CHECKOUT]

Each video of limb_regions.toml is rendered as by skin_paint.py. False skin is paint that is neither near a
labelled limb nor near any skin that the scene model sees in that very frame. Both figures are shares of the
labelled area.
"""

from __future__ import annotations

import tomllib
from collections import defaultdict
from collections.abc import Mapping
from itertools import islice
from pathlib import Path

import cv2
import numpy as np
from faces import read_frames
from skin_paint import is_marked, parse_arguments, render_marked

from scenivid.imaging.filters import square_kernel
from scenivid.perception.scene_model import SceneClass, SceneModel, load_scene_model, network_size
from scenivid.weights.download import fetch_published
from scenivid.weights.extras import DINO

_LIMBS = Path(__file__).with_name("limb_regions.toml")
_MAY_BE_SKIN = 0.2
"""The scene model's probability."""
_NEAR_PX = 4
_BLACK = 50
"""The level of red below which a hue is only noise."""


def measure(
    model: SceneModel, source: Path, result: Path, outlines: Mapping[int, list[np.ndarray]]
) -> tuple[float, float]:
    """The unpainted limbs and the false skin of one video. `outlines` has those of some frames."""
    labelled = unpainted = false = 0
    pairs = zip(*(islice(read_frames(one), max(outlines) + 1) for one in (source, result)), strict=True)
    for index, (filmed, drawn) in enumerate(pairs):
        if index not in outlines:
            continue
        size = filmed.shape[:2]
        limbs = cv2.fillPoly(np.zeros(size, np.uint8), outlines[index], [1]) > 0
        small = cv2.resize(filmed, network_size(*size)[::-1], interpolation=cv2.INTER_AREA)
        skin = cv2.resize(model(small / np.float32(255))[SceneClass.SKIN], size[::-1]) > _MAY_BE_SKIN
        near = cv2.dilate((limbs | skin).view(np.uint8), square_kernel(_NEAR_PX)) > 0
        marked = is_marked(drawn)
        labelled += limbs.sum()
        unpainted += (limbs & ~marked).sum()
        false += (marked & ~near & ~is_marked(filmed) & (drawn[..., 0] > _BLACK)).sum()
    return unpainted / labelled, false / labelled


def main() -> None:
    args = parse_arguments(__doc__)
    videos: dict[str, dict[int, list[np.ndarray]]] = defaultdict(lambda: defaultdict(list))
    for limb in tomllib.loads(_LIMBS.read_text("utf-8"))["limbs"]:
        videos[limb["video"]][limb["frame"]].append(np.array(limb["outline"], np.int32).reshape(-1, 2))
    model = load_scene_model(fetch_published(DINO))
    print("| | Unpainted | False skin |\n|---|--:|--:|")
    rows = []
    for video, outlines in videos.items():
        source, result = args.data / f"{video}.mp4", args.out.resolve() / f"{Path(video).name}.mp4"
        render_marked(source, result, f"{max(outlines) + 2}f", args.tree)
        rows.append(measure(model, source, result, outlines))
        print(f"| {source.stem} |", *(f"{share:.1%} |" for share in rows[-1]), flush=True)
    print("| Mean |", *(f"{share:.1%} |" for share in np.mean(rows, 0)))


if __name__ == "__main__":
    main()
