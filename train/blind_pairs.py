"""A blind look at full size, for a judge who opens files: NAME-A.png and NAME-B.png of each photograph.

    python train/blind_pairs.py aozora aozora-3 --photos data/judged --out out/blind --seed 7
    python train/blind_pairs.py aozora aozora-3 --photos data/judged --votes votes.json --seed 7

The second line counts votes, {"NAME": "A", …}. The seed says which side is whose: keep it from the judge.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Sequence
from pathlib import Path

import numpy as np
from measure.pictures import load_photos, save, stylised


def sides(names: Sequence[str], styles: Sequence[str], seed: int) -> dict[str, dict[str, str]]:
    """The style behind "A" and "B" of each photograph; each style is "A" as often as the other."""
    turns = np.random.default_rng(seed).permutation(len(names)) % 2
    return {name: {"A": styles[turn], "B": styles[1 - turn]} for name, turn in zip(names, turns, strict=True)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("styles", nargs=2, help="names or .safetensors files")
    parser.add_argument("--photos", type=Path, default=Path("data/open/heldout"))
    parser.add_argument("--seed", type=int, required=True)
    step = parser.add_mutually_exclusive_group(required=True)
    step.add_argument("--out", type=Path, help="folder for the pairs")
    step.add_argument("--votes", type=Path)
    args = parser.parse_args()
    photos = {name.replace("/", "-"): photo for name, photo in load_photos(args.photos, 720)}
    hidden = sides(list(photos), args.styles, args.seed)
    if args.out:
        args.out.mkdir(parents=True, exist_ok=True)
        for name, photo in photos.items():
            for side, style in hidden[name].items():
                save(stylised(style, photo), args.out / f"{name}-{side}.png")
        return
    votes = json.loads(args.votes.read_text("utf-8"))
    if missing := [name for name in photos if votes.get(name) not in ("A", "B")]:
        parser.error(f'{args.votes} needs "A" or "B" for {", ".join(missing)}')
    for style in args.styles:
        won = [name for name in photos if hidden[name][votes[name]] == style]
        print(f"{style}: {len(won)} of {len(photos)}:", *won)


if __name__ == "__main__":
    main()
