"""Measure the painted sky in motion: how far it slips, and whether it adds flicker.

    python eval/sky_in_motion.py [slip] [flicker] [--clip FILE]

slip     A virtual camera with known motion films the clip's first frame for 2 s at 540p. Corners of the
         painted clouds are compared with where that motion takes them.
flicker  E_warp of the clip outside the sky, with `--sky keep` and with `--sky day --glow 0.5`.
"""

from __future__ import annotations

import argparse
from collections.abc import Callable
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import av
import cv2
import numpy as np
from numpy.typing import NDArray

import scenivid
from scenivid.effects.layers import sky_segmenter
from scenivid.imaging.planes import cv
from scenivid.motion.dis import Dis

Array = NDArray[Any]
WIDTH = 960
HEIGHT = 540
FRAMES = 49
KEEP = scenivid.StylizeSettings()
DAY = replace(KEEP, sky="day", glow=0.5)


def shift(x: float, y: float) -> Array:
    """A homography that translates."""
    return np.array([[1, 0, x], [0, 1, y], [0, 0, 1]])


def rotation(*angles: float) -> Array:
    """The homography of a camera with a 60 degree lens that tilts, pans and rolls by these radians."""
    lens = np.diag([830, 830, 1.0])
    return np.asarray(lens @ cv.Rodrigues(np.array(angles, float))[0] @ np.linalg.inv(lens))


MOVES: dict[str, Callable[[float], Array]] = {
    "sliding crop": lambda t: shift(220 * t, 0),
    "pan": lambda t: rotation(0, 0.18 * t, 0),
    "zoom": lambda t: np.diag([1 - 0.25 * t, 1 - 0.25 * t, 1]),
    "hand-held": lambda t: rotation(
        0.02 * np.sin(13 * t), 0.03 * np.sin(9 * t) + 0.08 * t, 0.03 * np.sin(7 * t)
    ),
}
"""From centred pixels at a time in 0..1 to those of the first frame."""


def sky_of(pixels: Array) -> Array:
    """The segmenter's probability at the frame's size."""
    return np.asarray(
        cv.resize(sky_segmenter()(np.divide(pixels, 255, dtype=np.float32)).sky, pixels.shape[1::-1])
    )


def slip_px(photo: Array, move: Callable[[float], Array]) -> float:
    """The largest slip over time, each frame's being the 90th percentile over the clouds' corners."""
    photo = cv.resize(
        photo, (1600, round(1600 * photo.shape[0] / photo.shape[1])), interpolation=cv2.INTER_CUBIC
    )
    centred, noise = shift(0.5 - WIDTH / 2, 0.5 - HEIGHT / 2), np.random.default_rng(0)
    views = [move(t) @ centred for t in np.linspace(0, 1, FRAMES)]
    frames = []
    for view in views:
        place = shift(photo.shape[1] * 0.42, photo.shape[0] * 0.45) @ view
        seen = cv.warpPerspective(
            photo, place, (WIDTH, HEIGHT), flags=cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        )
        frames.append(np.clip(seen + noise.integers(-3, 4, seen.shape, np.int16), 0, 255).astype(np.uint8))
    results = [
        cv.cvtColor(one, cv2.COLOR_RGB2GRAY)
        for one, _ in scenivid.frames(frames, replace(DAY, style="none", sky_drift=0))
    ]
    sky = cv.erode((sky_of(frames[0]) > 0.9).astype(np.uint8), np.ones((31, 31), np.uint8))
    corners, worst = cv.goodFeaturesToTrack(results[0], 200, 0.05, 10, mask=sky), 0.0
    for view, result in zip(views[::4], results[::4], strict=True):
        to_first = np.linalg.inv(centred) @ view
        back, inside = (
            cv.warpPerspective(image, to_first, (WIDTH, HEIGHT)) for image in (result, np.ones_like(result))
        )
        x, y = corners[:, 0].astype(int).T
        shown = corners[cv.erode(inside, np.ones((41, 41), np.uint8), borderValue=0)[y, x] > 0]
        moved = cv.calcOpticalFlowPyrLK(results[0], back, shown, None, maxLevel=1)[0]
        worst = max(worst, float(np.quantile(np.linalg.norm(moved - shown, axis=2), 0.9)))
    return worst


def ground_flicker(clip: Path) -> list[float]:
    """Mean squared warping error outside the sky, for `KEEP` and `DAY`, along the source's optical flow."""
    settings = (replace(one, duration=Fraction(2)) for one in (replace(KEEP, style="none"), KEEP, DAY))
    errors, before, flow = [], None, Dis()
    for frames in zip(*(scenivid.frames(clip, one) for one in settings), strict=True):
        now = [frame.pixels / np.float32(255) for frame in frames]
        if before is not None:
            greys = (
                cv.convertScaleAbs(cv.cvtColor(one[0], cv2.COLOR_RGB2GRAY), alpha=255)
                for one in (now, before)
            )
            motion = flow.between(*greys)
            flags = cv2.INTER_LINEAR | cv2.WARP_RELATIVE_MAP
            warped = (cv.remap(old, motion, None, flags, borderValue=(9, 9, 9)) for old in before)
            squares = [((old - new) ** 2).mean(axis=2) for old, new in zip(warped, now, strict=True)]
            visible = (squares[0] < 0.01) & (sky_of(frames[0].pixels) < 0.1)
            errors.append([square[visible].mean() for square in squares[1:]])
        before = now
    return [float(error) for error in np.mean(errors, axis=0)]


def main() -> None:
    """Parse, measure, print."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("measures", nargs="*", default=["slip", "flicker"])
    parser.add_argument("--clip", type=Path, default=Path(__file__).parents[1] / "examples" / "clip.mp4")
    options = parser.parse_args()
    if "slip" in options.measures:
        with av.open(options.clip) as source:
            photo = next(source.decode(video=0)).to_ndarray(format="rgb24")
        for name, move in MOVES.items():
            print(f"slip, {name}: {slip_px(photo, move):.2f} px", flush=True)
    if "flicker" in options.measures:
        keep, day = ground_flicker(options.clip)
        print(
            f"E_warp outside the sky: {keep:.2e} without, {day:.2e} with; ratio {day / keep:.2f}", flush=True
        )


if __name__ == "__main__":
    main()
