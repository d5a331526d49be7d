"""Measure how much the scene model takes from the sky segmenter's sky, where that is real and where it isn't.

    python eval/sky_cover.py scenery DATA
    python eval/sky_cover.py house DATA

`scenery` compares the sky's matte with and without the scene model, in two frames of each scenery clip.
`house` renders DATA/reels/street-white-house.mp4 with a magenta sky, and measures that on the house.
"""

from __future__ import annotations

import argparse
import tempfile
from fractions import Fraction
from pathlib import Path

import cv2
import numpy as np

import scenivid
from scenivid.effects.layers import sky_segmenter
from scenivid.effects.scene import Scene
from scenivid.effects.sky.matte import sky_matte
from scenivid.effects.sky.presence import observe
from scenivid.imaging.canvas import Canvas
from scenivid.perception.scene_model import SceneModel, load_scene_model
from scenivid.pixels import Clip
from scenivid.weights.download import fetch_published
from scenivid.weights.extras import DINO

_HOUSE_FRAME = 56
_HOUSE = [
    (404, 119), (500, 117), (500, 95), (589, 82), (630, 92), (666, 95), (848, 82),
    (1190, 60), (1190, 272), (662, 272), (570, 186), (411, 146),
]  # fmt: skip
"""Its model-labelled outline in that frame, in pixels. It continues beyond the frame's edge."""
_WALL = 110
"""The least level of all channels, which leaves out the windows and the leaves."""
_MAGENTA = 100
"""The excess of red and blue over green from which a pixel shows the new sky. Its haze has less."""


def read_frames(path: Path) -> list[np.ndarray]:
    """All frames as uint8 RGB, with HDR tone-mapped."""
    if path.suffix == ".jpg":
        return [np.asarray(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB))]
    return [rgb for rgb, _ in scenivid.frames(path, scenivid.StylizeSettings(style="none"))]


def cut_sky(rgb: np.ndarray, model: SceneModel | None) -> np.ndarray:
    """The share of new sky in each pixel of an unstylized image."""
    canvas = Canvas.of(Clip(np.ascontiguousarray(rgb.transpose(2, 0, 1))[None], (Fraction(0),)))
    scene, cover = Scene(canvas, canvas), np.zeros(canvas.size, np.float32)
    presence = observe(None, scene, sky_segmenter(), 0.0, model).kept
    if presence.opacity and (matte := sky_matte(scene, presence.shown)):
        cover[: len(matte.alphas[0])] = matte.alphas[0]
    return cover


def measure_scenery(data: Path) -> None:
    model = load_scene_model(fetch_published(DINO), allow_bf16=True)
    totals = np.zeros(2)
    for path in sorted([*data.glob("scenery/*.mp4"), *data.glob("scenery/*.jpg")]):
        frames, areas = read_frames(path), np.zeros(2)
        for rgb in frames[0], frames[-1]:
            alone = cut_sky(rgb, None)
            areas += alone.mean(), (alone - cut_sky(rgb, model)).clip(0).mean()
        if areas[0]:
            print(f"{path.stem}: {areas[1] / areas[0]:.2%}")
        totals += areas
    print(f"lost in all: {totals[1] / totals[0]:.2%}")


def find_house(frames: list[np.ndarray]) -> list[np.ndarray]:
    """The mask of the white house in each frame. Its outline follows the corners within it."""
    greys = [cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY) for rgb in frames]
    outlines: dict[int, np.ndarray] = {_HOUSE_FRAME: np.array([_HOUSE], np.float32)}
    for index in sorted(range(len(frames)), key=lambda index: abs(index - _HOUSE_FRAME))[1:]:
        known = index + (1 if index < _HOUSE_FRAME else -1)
        corners = cv2.goodFeaturesToTrack(
            greys[known], 150, 0.01, 6, mask=_fill(outlines[known], greys[known])
        )
        moved, _, _ = cv2.calcOpticalFlowPyrLK(greys[known], greys[index], corners, corners.copy())
        step, _ = cv2.estimateAffine2D(corners, moved, ransacReprojThreshold=0.5)
        outlines[index] = cv2.transform(outlines[known], step)
    return [(_fill(outlines[index], rgb) > 0) & (rgb.min(2) > _WALL) for index, rgb in enumerate(frames)]


def _fill(outline: np.ndarray, like: np.ndarray) -> np.ndarray:
    return cv2.fillPoly(np.zeros(like.shape[:2], np.uint8), [outline[0].round().astype(np.int32)], 1)


def measure_house(data: Path) -> None:
    path = data / "reels" / "street-white-house.mp4"
    with tempfile.TemporaryDirectory() as folder:
        sky = Path(folder) / "magenta.png"
        cv2.imwrite(str(sky), np.full((256, 512, 3), (255, 0, 255), np.uint8))
        results = scenivid.frames(path, scenivid.StylizeSettings(style="anime", sky=sky, glow=0.0))
        shares = [
            np.mean(rgb[house][:, ::2].min(1).astype(int) - rgb[house][:, 1] > _MAGENTA)
            for (rgb, _), house in zip(results, find_house(read_frames(path)), strict=True)
        ]
    print(
        f"of the house: {np.mean(shares):.1%} on average, and {max(shares):.1%} in frame {np.argmax(shares)}"
    )


def main() -> None:
    measures = {"scenery": measure_scenery, "house": measure_house}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("measure", choices=measures)
    parser.add_argument("data", type=Path, help="folder with `scenery` and `reels`")
    args = parser.parse_args()
    measures[args.measure](args.data)


if __name__ == "__main__":
    main()
