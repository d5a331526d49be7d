"""Fine-tune `stylegan2-scenes` with each kind of semantic constraint, and measure the pseudo pairs.

    python train/prepare_open_data.py data/open
    python train/finetune_ablation.py data/open/paintings runs/constraints

Each run is `train finetune` with recipes/scenes-finetune.toml, and is measured at each of `--steps`.
After each seed, the table is printed, and written to OUT/results.md and OUT/results.json.
OUT/pairs-STEP-SEED.png shows the pairs. Repeating the command resumes the runs.
It downloads CLIP, VGG16 and DINOv2. train/results/README.md has the results.
"""

from __future__ import annotations

import argparse
import json
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from functools import cache
from multiprocessing import get_context
from pathlib import Path
from statistics import fmean

import torch
from torch import Tensor
from torch.nn.attention import SDPBackend, sdpa_kernel

from scenivid.evaluation.fidelity import ssim_luma
from scenivid.evaluation.networks import Features, load_clip, load_dino
from scenivid.machine.devices import resolve_device
from scenivid.similarity.distances import gaussian_mmd
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import UNSEEN_INDEX, stack_images
from scenivid.training.finetune import run as finetune
from scenivid.training.pairs.segmenters import open_segmenter
from scenivid.training.pairs.selection import score_pairs
from scenivid.training.recipe import load_recipe
from scenivid.training.run.acceleration import MixedPrecision
from scenivid.training.run.log import grid, last_step, save_png
from scenivid.training.stylegan.network import load_generator
from scenivid.training.stylegan.realism import CHUNK, sample
from scenivid.training.stylegan.run import open_images

RECIPE = Path(__file__).parent / "recipes" / "scenes-finetune.toml"
_SUBSTITUTES = {"encoder": "efficientnet", "perceptual_network": "encoder"}
ARMS: dict[str, dict[str, object]] = {
    "unconstrained": {"semantic": 0.0, "patch": 0.0},
    "substitutes": _SUBSTITUTES,
    "substitutes-strong": {
        **_SUBSTITUTES,
        "directional": 1.0,
        "embedding": 0.5,
        "perceptual": 0.5,
        "patch": 0.5,
    },
    "paper": {},
    "paper-4-patches": {"patches": 4},  # CLIP runs once for each patch, so a CPU can afford this one
}
"""How each arm changes the recipe's `[constraints]`, which are the paper's."""
COLUMNS = {
    "content": "DINOv2 cosine ↑",
    "agreement": "Segmentation IoU ↑",
    "ssim": "SSIM ↑",
    "cmmd": "CMMD ↓",
    "dino_mmd": "DINOv2 MMD ↓",
}
"""The first three compare the two images of a pair, and the others compare the set with the paintings."""
_PSI = 0.7
"""The truncation with which the paper generates pairs."""
_MEASURE_SEED = 1000
"""Seed of the measured pairs and crops, which are the same for all runs."""
_SEGMENTED_PAIRS = 128
_SHEET_COLUMNS = 16

Scores = dict[str, float]


@dataclass(frozen=True)
class Experiment:
    """What all runs share."""

    paintings: Path
    out: Path
    pairs: int
    """Number of measured pairs, and of crops of the paintings."""
    overrides: tuple[str, ...] = ()
    """Changes to the recipe, each as `key=value`."""

    def folder(self, arm: str, seed: int) -> Path:
        return self.out / f"{arm}-{seed}"

    def networks(self, arm: str, seed: int, steps: int) -> Path:
        """The file that keeps a run's networks as they were after `steps` steps."""
        return self.folder(arm, seed) / f"stylegan2-{steps}.pt"

    def recipe(self, settings: Mapping[str, object]) -> finetune.Recipe:
        own = {"images": str(self.paintings), **settings}
        overrides = [f"{key}={value}" for key, value in own.items()]
        return load_recipe(finetune.Recipe, RECIPE, [*self.overrides, *overrides])


class Judge:
    """Compares generated images with the source generator's, and with crops of the paintings."""

    def __init__(self, experiment: Experiment) -> None:
        recipe, self.count = experiment.recipe({}), experiment.pairs
        self.device = resolve_device("auto")
        self.mixed = MixedPrecision(self.device, recipe.gan.precision)
        self.clip, self.dino = load_clip(self.device), load_dino(self.device)
        self.segmenter = open_segmenter("clusters")  # on the CPU, as k-means would often wait for a GPU
        self.sources = self.generate(recipe.source)
        self.crops = crop_paintings(experiment, self.sources.shape[-1], self.count)
        self.source_dino = self.embed(self.dino, self.sources)
        self.painting_clip = self.embed(self.clip, self.crops)
        self.painting_dino = self.embed(self.dino, self.crops)

    def generate(self, networks: Path) -> Tensor:
        return generate(networks, self.count, self.device)

    def embed(self, network: Features, images: Tensor) -> Tensor:
        with self.mixed.cast():
            return torch.cat([network(chunk) for chunk in torch.split(images, CHUNK)])

    def score(self, images: Tensor) -> Scores:
        """Measure the `COLUMNS` of images [N, 3, H, W] in [0, 1], each the partner of one source image."""
        dino = self.embed(self.dino, images)
        segmented = score_pairs(self.segmenter, self.sources[:_SEGMENTED_PAIRS], images[:_SEGMENTED_PAIRS])
        return {
            "content": float((dino * self.source_dino).sum(1).mean()),
            "agreement": fmean(pair.agreement for pair in segmented),
            "ssim": float(ssim_luma(self.sources.numpy(), images.numpy()).mean()),
            "cmmd": gaussian_mmd(self.embed(self.clip, images), self.painting_clip),
            "dino_mmd": gaussian_mmd(dino, self.painting_dino),
        }


open_judge: Callable[[Experiment], Judge] = cache(Judge)


def generate(networks: Path, count: int, device: torch.device | str = "cpu") -> Tensor:
    """Images [count, 3, H, W] on the CPU. Those of two generators with the same index form a pair."""
    return sample(load_generator(networks).to(device), _MEASURE_SEED, 0, count, _PSI).cpu()


def crop_paintings(experiment: Experiment, size: int, count: int) -> Tensor:
    """Crops like those of the training, [count, 3, size, size]."""
    recipe = experiment.recipe({})
    augment = Augment(size, recipe.zoom_min, recipe.zoom_max, recipe.flip)
    paintings = open_images(recipe.images, augment, _MEASURE_SEED, in_memory=True)
    return stack_images(paintings, UNSEEN_INDEX, count)


def train_and_measure(experiment: Experiment, arm: str, seed: int, steps: int) -> Scores:
    """Continue one run until it has taken `steps` steps, and measure its averaged generator."""
    folder, networks = experiment.folder(arm, seed), experiment.networks(arm, seed, steps)
    if not networks.is_file():
        if last_step(folder) > steps:
            raise SystemExit(f"{folder} is already past step {steps}: choose another output folder")
        constraints = {f"constraints.{key}": value for key, value in ARMS[arm].items()}
        recipe = experiment.recipe({"run.seed": seed, "run.steps": steps, **constraints})
        with sdpa_kernel(SDPBackend.MATH):  # on a CPU, the fused attention's backward pass is slow in bf16
            finetune.run(recipe, folder).replace(networks)
    judge = open_judge(experiment)
    return judge.score(judge.generate(networks))


def measure_chance(experiment: Experiment) -> Scores:
    """Measure the source generator's own images, each paired with another one."""
    judge = open_judge(experiment)
    return judge.score(judge.sources.roll(1, dims=0))


def draw_sheet(experiment: Experiment, arms: Sequence[str], seed: int, steps: int) -> Tensor:
    """The source images, then a row for each arm, and then crops of the paintings."""
    files = [experiment.recipe({}).source, *(experiment.networks(arm, seed, steps) for arm in arms)]
    rows = [generate(file, _SHEET_COLUMNS) for file in files]
    return grid([*rows, crop_paintings(experiment, rows[0].shape[-1], _SHEET_COLUMNS)])


def format_table(results: Mapping[str, Mapping[str, Sequence[Scores]]]) -> str:
    """A Markdown table of the seeds' scores by step and arm, with their mean and their range."""
    lines = ["| Steps | Arm | " + " | ".join(COLUMNS.values()) + " |", "|--:|---|" + "--:|" * len(COLUMNS)]
    for steps, arms in results.items():
        for arm, seeds in arms.items():
            cells = [_format_cell([scores[column] for scores in seeds]) for column in COLUMNS]
            lines.append(f"| {steps} | {arm} | " + " | ".join(cells) + " |")
    return "\n".join(lines) + "\n"


def _format_cell(values: Sequence[float]) -> str:
    mean = f"{fmean(values):.2f}"
    return f"{mean} ({min(values):.2f}-{max(values):.2f})" if len(values) > 1 else mean


def _start_worker() -> None:
    torch.set_num_threads(1)
    torch.backends.cuda.matmul.allow_tf32 = True  # in full float32, CLIP would keep a GPU busy on its own


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("paintings", type=Path, help="folder of the target domain")
    parser.add_argument("out", type=Path, help="folder for the runs and the results")
    parser.add_argument("--arms", nargs="+", choices=ARMS, default=list(ARMS))
    parser.add_argument("--seeds", type=int, default=3, help="runs of each arm")
    parser.add_argument("--steps", type=int, nargs="+", default=[200, 400, 700, 1000], help="when to measure")
    parser.add_argument("--pairs", type=int, default=256, help="pairs to measure")
    parser.add_argument("--processes", type=int, help="runs at a time (default: all)")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="changes to the recipe")
    args = parser.parse_args()
    experiment = Experiment(args.paintings, args.out, args.pairs, tuple(args.set))
    processes = args.processes or len(args.arms) * args.seeds
    with ProcessPoolExecutor(processes, get_context("spawn"), _start_worker) as pool:
        results = {"0": {"unrelated source images": [pool.submit(measure_chance, experiment).result()]}}
        for steps in sorted(args.steps):
            results[str(steps)] = {arm: [] for arm in args.arms}
            seeds = [
                {arm: pool.submit(train_and_measure, experiment, arm, seed, steps) for arm in args.arms}
                for seed in range(args.seeds)
            ]
            for seed, runs in enumerate(seeds):
                for arm, run in runs.items():
                    results[str(steps)][arm].append(run.result())
                table = format_table(results)
                print(json.dumps(results), table, sep="\n\n", flush=True)
                (args.out / "results.json").write_text(json.dumps(results, indent=1), encoding="utf-8")
                (args.out / "results.md").write_text(table, encoding="utf-8")
                sheet = draw_sheet(experiment, args.arms, seed, steps)
                save_png(sheet, args.out / f"pairs-{steps}-{seed}.png")


if __name__ == "__main__":
    main()
