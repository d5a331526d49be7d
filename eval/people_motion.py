"""Measure the temporal consistency and the cost of `--faces anime`.

    python eval/people_motion.py warp CLIP ... [--before TREE]   E_warp inside the figure
    python eval/people_motion.py pan PORTRAIT [--before TREE]    change of the face in a pan with sensor noise
    python eval/people_motion.py cost CLIP ... --before TREE     processor time, in turns with TREE

`warp` and `pan` compare lossless runs of `--style anime` with the same frames stylized one by one as
photographs, and with the code in TREE.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice, pairwise
from pathlib import Path
from tempfile import TemporaryDirectory

import av
import cv2
import numpy as np

from scenivid.effects.people.geometry import Array
from scenivid.evaluation.warping import pair_flow, warp_error
from scenivid.motion.dis import Dis
from scenivid.perception.people_parser import BACKGROUND, SKIN, people_parser

HERE = Path(__file__).parents[1]
PAN_PX, PAN_NOISE = (2, 1), 3.0
"""Motion per frame, and the noise's standard deviation in levels. Whole pixels compare exactly."""


def read_frames(path: Path) -> Iterator[Array]:
    """The frames of a video or of a folder of images, uint8 RGB."""
    if path.is_dir():
        yield from (
            np.asarray(cv2.imread(str(one), cv2.IMREAD_COLOR_RGB)) for one in sorted(path.glob("*.png"))
        )
        return
    with av.open(str(path)) as file:
        yield from (frame.to_ndarray(format="rgb24") for frame in file.decode(video=0))


def scenivid(tree: Path, *arguments: object) -> float:
    """Run a command with the code of a checkout, and return its processor time in seconds."""
    before = sum(os.times()[2:4])
    command = [sys.executable, "-m", "scenivid", *map(str, arguments), "--overwrite"]
    subprocess.run(
        command, check=True, capture_output=True, cwd=tree, env=os.environ | {"PYTHONPATH": str(tree)}
    )
    return sum(os.times()[2:4]) - before


def stylize(frames: list[Array], before: Path | None, one_by_one: bool) -> dict[str, list[Array]]:
    """The frames under each way of running `--style anime`."""
    results = {"source": frames}
    with TemporaryDirectory() as scratch:
        (source := Path(scratch, "in")).mkdir()
        for index, frame in enumerate(frames):
            cv2.imwrite(str(source / f"{index:04}.png"), frame[..., ::-1])
        for name, tree in (("video", HERE), ("before", before)):
            if tree is not None:
                scenivid(tree, "stylize", source, f"{scratch}/{name}/", "--style", "anime")
                results[name] = list(read_frames(Path(scratch, name)))
        if one_by_one:
            scenivid(HERE, "batch", source, f"{scratch}/each", "--as", "pictures", "--style", "anime")
            results["one by one"] = list(read_frames(Path(scratch, "each")))
    return results


def probabilities(frame: Array) -> Array:
    """The parser's classes of a whole frame, [7, H, W]."""
    found = people_parser()(cv2.resize(frame, (320, 320), interpolation=cv2.INTER_AREA) / np.float32(255))
    return np.array([cv2.resize(plane, frame.shape[1::-1]) for plane in found])


def warp_errors(results: dict[str, list[Array]]) -> dict[str, float]:
    """E_warp of each result inside the figure, with the flow and the occlusions of the source."""
    search, errors = Dis(), []
    greys = [np.asarray(cv2.cvtColor(frame, cv2.COLOR_RGB2GRAY), np.uint8) for frame in results["source"]]
    for index, (first, second) in enumerate(pairwise(greys)):
        flow = pair_flow(search.between(first, second), search.between(second, first))
        flow = replace(
            flow, visible=flow.visible & (probabilities(results["source"][index])[BACKGROUND] < 0.5)
        )
        pair = (
            np.array([frames[at].transpose(2, 0, 1) for frames in results.values()])
            for at in (index, index + 1)
        )
        now, following = (np.ascontiguousarray(one / np.float32(255)) for one in pair)
        errors.append(warp_error(now, following, flow))
    return dict(zip(results, np.mean(errors, axis=0).tolist(), strict=True))


def warp(args: argparse.Namespace) -> None:
    for clip in args.paths:
        frames = list(islice(read_frames(clip), args.start, args.start + args.frames))
        errors = warp_errors(stylize(frames, args.before, one_by_one=True))
        ratios = (
            f"video / {name} {errors['video'] / error:.2f}"
            for name, error in errors.items()
            if name != "video"
        )
        print(f"{clip.stem}: {', '.join(ratios)}", flush=True)


def pan(args: argparse.Namespace) -> None:
    rng, (dx, dy), count = np.random.default_rng(0), PAN_PX, args.frames
    for path in args.paths:
        photo = np.asarray(cv2.imread(str(path), cv2.IMREAD_COLOR_RGB))
        photo = cv2.resize(photo, (512 + count * dx,) * 2, interpolation=cv2.INTER_CUBIC)
        views = [photo[(index + count // 2) * dy :, index * dx :][:512, :512] for index in range(count)]
        frames = [
            np.uint8((view + rng.normal(0, PAN_NOISE, view.shape)).round().clip(0, 255)) for view in views
        ]
        faces = [probabilities(view)[SKIN, dy:, dx:] > 0.5 for view in views[:-1]]
        changes = []
        for name, result in stylize(
            [np.asarray(one) for one in frames], args.before, one_by_one=False
        ).items():
            steps = [abs(one[dy:, dx:] - other[:-dy, :-dx].astype(int)) for one, other in pairwise(result)]
            changes.append(
                f"{name} {np.mean([step[face].mean() for step, face in zip(steps, faces, strict=True)]):.2f}"
            )
        print(f"{path.stem}: levels a frame: {', '.join(changes)}", flush=True)


def cost(args: argparse.Namespace) -> None:
    with TemporaryDirectory() as scratch:
        for clip in args.paths:
            command = "stylize", clip.absolute(), f"{scratch}/out.mp4", "--faces", "anime"
            now, before = np.mean(
                [[scenivid(tree, *command) for tree in (HERE, args.before)] for _ in range(args.rounds)], 0
            )
            print(f"{clip.stem}: {now:.1f} s, before {before:.1f} s, ratio {now / before:.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("check", choices=["warp", "pan", "cost"])
    parser.add_argument("paths", nargs="+", type=Path)
    parser.add_argument("--before", type=Path, help="a checkout of another version")
    parser.add_argument("--start", type=int, default=0, help="first frame for warp")
    parser.add_argument("--frames", type=int, default=30, help="for warp and pan")
    parser.add_argument("--rounds", type=int, default=1, help="for cost")
    args = parser.parse_args()
    if args.check == "cost" and args.before is None:
        parser.error("cost needs --before")
    {"warp": warp, "pan": pan, "cost": cost}[args.check](args)


if __name__ == "__main__":
    main()
