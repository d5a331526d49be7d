"""Generate all training pairs of a `scenivid train lite` recipe, for a run that is waiting for them.

    python train/generate_pairs.py --recipe train/recipes/lite-cel.toml --out runs/cel

It can run in a second process, next to the training.
"""

from __future__ import annotations

import argparse
import logging
from pathlib import Path

from scenivid.training.lite.recipe import Recipe
from scenivid.training.lite.run import open_stores
from scenivid.training.painter.pairs import paint_all
from scenivid.training.recipe import load_recipe


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--recipe", type=Path, required=True)
    parser.add_argument("--out", type=Path, required=True, help="the run's folder")
    parser.add_argument("--set", action="append", default=[], help="as in `scenivid train`")
    args = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    paint_all(open_stores(load_recipe(Recipe, args.recipe, args.set), args.out))


if __name__ == "__main__":
    main()
