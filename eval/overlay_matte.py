"""Measure how much lettering the overlay matte covers, and what it detects in clips without captions.

    python eval/overlay_matte.py --reels REELS --clean FOLDER... [--weights FILE] [--out FOLDER]
                                 [--renders FOLDER...]

Each frame is examined alone, without the help of its neighbours.
REELS holds the videos that `LETTERING` names. With --out, every frame with lettering and the worst frame of
each other clip are written there, with the matte in magenta. --renders names folders with whole renders of
the reels, and counts the pixels of the lettering that differ from the source by more than 24 levels.
"""

from __future__ import annotations

import argparse
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import groupby
from pathlib import Path

import av
import cv2
import numpy as np

from scenivid.perception.overlays import WEIGHTS, CompiledOverlayNetwork, OverlayNetwork, network_size
from scenivid.stages.overlays.tracking import track_overlays

_COLOUR_TOLERANCE = 28
_MAX_DIFFERENCE = 24
_FRAME_STEP = 10
"""Clips without captions are examined at this interval."""


@dataclass(frozen=True)
class Lettering:
    """The pixels of one colour inside a box. The boxes and colours are model-labelled."""

    video: str
    frame: int
    kind: str
    box: tuple[int, int, int, int]
    """Left, top, right and bottom."""
    colour: tuple[int, int, int]

    def select(self, rgb: np.ndarray) -> np.ndarray:
        left, top, right, bottom = self.box
        inside = np.zeros(rgb.shape[:2], bool)
        inside[top:bottom, left:right] = True
        return np.asarray(inside & (abs(rgb - np.array(self.colour)).max(2) <= _COLOUR_TOLERANCE))


_WHITE = 245, 245, 245
LETTERING = (
    Lettering("warehouse-captions", 172, "orange on grey and yellow", (245, 685, 365, 725), (245, 120, 5)),
    Lettering("warehouse-captions", 213, "orange on yellow, in a pan", (140, 682, 440, 725), (240, 112, 5)),
    Lettering("warehouse-captions", 254, "plain white", (95, 680, 475, 732), (238, 232, 236)),
    Lettering("promo-end-card", 42, "large green title", (42, 162, 502, 230), (55, 140, 72)),
    Lettering("promo-end-card", 42, "its white outline", (42, 162, 502, 230), _WHITE),
    Lettering("promo-end-card", 42, "outlined white", (88, 608, 452, 644), _WHITE),
    Lettering("promo-end-card", 42, "outlined yellow", (194, 608, 376, 644), (245, 205, 15)),
    Lettering("promo-end-card", 206, "logo, green letters", (26, 242, 132, 298), (35, 135, 60)),
    Lettering("promo-end-card", 206, "logo, golden letters", (136, 242, 258, 298), (222, 175, 80)),
    Lettering("promo-end-card", 239, "end card, golden letters", (262, 478, 386, 534), (222, 175, 80)),
    Lettering("promo-end-card", 239, "end card, small print", (215, 532, 325, 558), (150, 150, 150)),
    Lettering("food-market", 60, "wide white", (54, 108, 380, 134), _WHITE),
    Lettering("food-market", 60, "white line logo", (178, 28, 255, 90), (225, 225, 225)),
    Lettering("food-market", 260, "green on a filmed sign", (176, 160, 256, 208), (45, 235, 60)),
    Lettering("food-market", 361, "small white", (108, 102, 320, 144), _WHITE),
)


def find_matte(network: OverlayNetwork, rgb: np.ndarray) -> np.ndarray:
    """The pixels that a shot of this one frame would mostly take from the source."""
    probability = network(rgb.transpose(2, 0, 1) / np.float32(255)).overlays
    luma = np.asarray(cv2.cvtColor(rgb, cv2.COLOR_RGB2GRAY), np.uint8)
    overlays = track_overlays(None, luma, probability, None).overlays
    return np.zeros(luma.shape, bool) if overlays is None else overlays.opacity > 127


def _read_frames(path: Path, wanted: range | set[int]) -> Iterator[tuple[int, np.ndarray]]:
    with av.open(path) as container:
        for index, frame in enumerate(container.decode(video=0)):
            if index in wanted:
                yield index, np.rot90(frame.to_ndarray(format="rgb24"), frame.rotation // 90)


def reduce_frame(rgb: np.ndarray) -> np.ndarray:
    return cv2.resize(rgb, network_size(*rgb.shape[:2])[::-1], interpolation=cv2.INTER_AREA)


def _write(folder: Path | None, name: str, rgb: np.ndarray, matte: np.ndarray) -> None:
    if folder is not None:
        folder.mkdir(parents=True, exist_ok=True)
        tinted = np.where(matte[..., None], 0.35 * rgb + 0.65 * np.array([255, 0, 255]), rgb)
        cv2.imwrite(str(folder / f"{name}.png"), tinted.astype(np.uint8)[..., ::-1])


def _measure_lettering(network: OverlayNetwork, reels: Path, out: Path | None) -> None:
    for video, group in groupby(LETTERING, lambda one: one.video):
        cases = list(group)
        for index, rgb in _read_frames(reels / f"{video}.mp4", {one.frame for one in cases}):
            small = find_matte(network, reduce_frame(rgb)).astype(np.float32)
            matte = cv2.resize(small, rgb.shape[1::-1]) >= 0.5
            _write(out, f"{video}-{index}", rgb, matte)
            for one in (one for one in cases if one.frame == index):
                covered = matte[one.select(rgb)]
                print(f"{video}, {one.kind}: {covered.mean():.1%} of {covered.size} pixels")


def _measure_renders(reels: Path, renders: Path) -> None:
    for video, group in groupby(LETTERING, lambda one: one.video):
        cases = list(group)
        wanted = {one.frame for one in cases}
        source, result = (dict(_read_frames(folder / f"{video}.mp4", wanted)) for folder in (reels, renders))
        differences = [
            cv2.absdiff(source[one.frame], result[one.frame]).max(2)[one.select(source[one.frame])]
            for one in cases
        ]
        share = np.mean(np.concatenate(differences) > _MAX_DIFFERENCE)
        print(f"{renders.name}/{video}: {share:.1%} of the lettering differs")


def _measure_clean(network: OverlayNetwork, folder: Path, out: Path | None) -> None:
    shares: list[float] = []
    for path in sorted(folder.glob("*.mp4")):
        frames = [reduce_frame(rgb) for _, rgb in _read_frames(path, range(0, 2**31, _FRAME_STEP))]
        mattes = [find_matte(network, rgb) for rgb in frames]
        areas = [one.mean() for one in mattes]
        shares += areas
        if any(areas):
            worst = int(np.argmax(areas))
            print(f"  {path.stem}: {np.count_nonzero(areas)} of {len(areas)} frames, up to {max(areas):.2%}")
            _write(out, f"{folder.name}-{path.stem}", frames[worst], mattes[worst])
    detections = f"detections in {np.count_nonzero(shares)} of {len(shares)} frames"
    print(f"{folder.name}: {detections}, on {sum(shares) / max(len(shares), 1):.3%} of the pixels")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--reels", type=Path)
    parser.add_argument("--clean", type=Path, nargs="+", default=[], help="folders of MP4s without captions")
    parser.add_argument("--weights", type=Path, default=WEIGHTS)
    parser.add_argument("--out", type=Path)
    parser.add_argument("--renders", type=Path, nargs="+", default=[])
    args = parser.parse_args()
    network = CompiledOverlayNetwork(args.weights)
    if args.reels:
        _measure_lettering(network, args.reels, args.out)
        for folder in args.renders:
            _measure_renders(args.reels, folder)
    for folder in args.clean:
        _measure_clean(network, folder, args.out)


if __name__ == "__main__":
    main()
