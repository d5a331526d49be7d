"""Measure the ablation of the Scenimefy training, and draw its sheet and the figure of docs/paper.md.

    python train/ablation.py data/ablation runs/ablation --sheet sheet.jpg --figure pipeline.jpg

train/results/ablation/README.md has the commands that prepare the data and train the runs.
`ablation.py prepare PHOTOS DATA` runs prepare_portraits.py, and `ablation.py measure` is the command above.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from statistics import fmean

import numpy as np
import prepare_portraits
import torch
import torch.nn.functional as F
from PIL import Image, ImageDraw, ImageOps
from torch import Tensor, nn

from scenivid.similarity.perceptual import PairDistance, load_lpips
from scenivid.styles.checkpoint import load_checkpoint
from scenivid.styles.conversion import convert_checkpoint
from scenivid.styles.lite.network import Lite
from scenivid.styles.translator.network import Translator
from scenivid.training.pairs.program import read_manifest
from scenivid.training.run.checkpoint import read_checkpoint
from scenivid.training.run.log import grid
from scenivid.training.translator.run import STYLE_FILE
from scenivid.training.translator.translation import FeatureGenerator

ARMS = ("paper", "unpaired", "l1", "unconstrained", "strict", "long", "adapted")
"""The runs of an arm are the folders ARM or ARM-SEED."""
PAIR_SETS = ("pairs", "pairs-unconstrained")
_DIGITS = {"lpips": 3, "psnr": 1, "cast": 0}
_MEASURED_PAIRS = 96
_LPIPS_BATCH = 8
_COLUMNS = 10
_CELL_PX = 96
_GAP_PX = 2
_LABEL_PX = 150


def score(images: Tensor, truth: Tensor, lpips: PairDistance) -> dict[str, float]:
    """Compare images [N, 3, H, W] in [0, 1] with the truth.

    Returns:
        "lpips" and "psnr" (dB) as means over the images, and "cast": the length of the mean RGB error of all
        images together, in 8-bit levels.
    """
    error = images - truth
    batches = zip(torch.split(images, _LPIPS_BATCH), torch.split(truth, _LPIPS_BATCH), strict=True)
    return {
        "lpips": float(torch.cat([lpips(*batch) for batch in batches]).mean()),
        "psnr": float((-10 * error.square().mean((1, 2, 3)).log10()).mean()),
        "cast": float(255 * error.mean((0, 2, 3)).norm()),
    }


def translate(network: nn.Module, photos: Tensor) -> Tensor:
    """Run a translator as in training. The engine would pad the images, which moves the aligned faces."""
    assert isinstance(network, Translator | Lite)
    output: Tensor = FeatureGenerator(network)(photos)[0]
    return output.clamp(0, 1)


def measure_translators(data: Path, runs: Path, lpips: PairDistance) -> dict[str, Tensor]:
    """Print the table of the arms, and return the held-out images by row, for each arm's first seed."""
    photos, truth = (_read(sorted(data.glob(f"heldout/{side}/*.png"))) for side in ("source", "target"))
    rows = {"photo": photos, "truth": truth}
    print("| | Seeds | LPIPS | PSNR | Cast |\n|---|--:|--:|--:|--:|")
    print(_format_row("photo", [score(photos, truth, lpips)]))
    for arm in ARMS:
        styles = sorted(runs.glob(f"{arm}*/{STYLE_FILE}"))
        if outputs := [translate(load_checkpoint(style)[0], photos) for style in styles]:
            print(_format_row(arm, [score(output, truth, lpips) for output in outputs]), flush=True)
            rows[arm] = outputs[0]
    return rows


def measure_pairs(runs: Path, lpips: PairDistance) -> None:
    """Print how alike the two images of a candidate pair are, before the selection."""
    print("\n| | Agreement | LPIPS within a pair | Kept |\n|---|--:|--:|--:|")
    for name in PAIR_SETS:
        if records := read_manifest(runs / name):
            agreement = fmean(record["agreement"] for record in records)
            distance = score(*_read_pairs(runs / name, records[:_MEASURED_PAIRS]), lpips)["lpips"]
            kept = sum(record["kept"] for record in records)
            print(f"| {name} | {agreement:.2f} | {distance:.3f} | {kept} of {len(records)} |")


def pipeline_rows(pairs: Path, held_out: Mapping[str, Tensor]) -> dict[str, Tensor]:
    """Return the first pairs that were kept, the dropped ones that agree least, and held-out photos."""
    records = read_manifest(pairs)
    kept = [record for record in records if record["kept"]]
    dropped = sorted((record for record in records if not record["kept"]), key=lambda one: one["agreement"])
    rows = {}
    rows["1. Generated photo"], rows["2. Its pair: kept"] = _read_pairs(pairs, kept[:_COLUMNS])
    rows["3. Generated photo"], rows["4. Its pair: dropped"] = _read_pairs(pairs, dropped[:_COLUMNS])
    labels = {"photo": "5. Held-out photo", "adapted": "6. Translated", "truth": "7. Target style"}
    return rows | {label: held_out[name] for name, label in labels.items()}


def write_sheet(rows: Mapping[str, Tensor], path: Path) -> None:
    """Write the first images of each row, enlarged and labelled."""
    cells = [F.interpolate(row[:_COLUMNS], _CELL_PX, mode="bicubic") for row in rows.values()]
    pixels = (255 * grid(cells, gap=_GAP_PX)).round().byte().permute(1, 2, 0).numpy()
    sheet = ImageOps.expand(Image.fromarray(pixels), (_LABEL_PX, 0, 0, 0), "white")
    for index, name in enumerate(rows):
        position = (6, (index + 0.5) * (_CELL_PX + _GAP_PX))
        ImageDraw.Draw(sheet).text(position, name, "black", anchor="lm", font_size=14)
    sheet.save(path, quality=85)


def measure_curve(run: Path, photos: Tensor, truth: Tensor, lpips: PairDistance) -> dict[int, float]:
    """Return LPIPS by step, for a run's checkpoint.pt and any earlier copies named checkpoint-*.pt."""
    curve = {}
    for file in run.glob("checkpoint*.pt"):
        network, _ = convert_checkpoint(file, run.name, pickled=True)
        curve[read_checkpoint(file)["step"]] = score(translate(network.eval(), photos), truth, lpips)["lpips"]
    return dict(sorted(curve.items()))


def write_plot(runs: Path, photos: Tensor, truth: Tensor, lpips: PairDistance, path: Path) -> None:
    """Plot each translator's LPIPS against its steps."""
    from matplotlib.figure import Figure  # in the `dev` extra; the tables don't need it

    figure = Figure()
    axes = figure.add_subplot(xlabel="Training steps", ylabel="LPIPS to truth (lower is better)")
    axes.axhline(score(photos, truth, lpips)["lpips"], color="grey", linestyle="--", label="untouched photo")
    for style in sorted(runs.glob(f"*/{STYLE_FILE}")):
        curve = measure_curve(style.parent, photos, truth, lpips)
        axes.plot(list(curve), list(curve.values()), marker=".", label=style.parent.name)
    axes.legend()
    figure.savefig(path)


def _format_row(name: str, seeds: Sequence[Mapping[str, float]]) -> str:
    """Format the mean of each metric, with its range if there are several seeds."""
    cells = [name, str(len(seeds))]
    for metric, digits in _DIGITS.items():
        values = [seed[metric] for seed in seeds]
        spread = f" ({min(values):.{digits}f}-{max(values):.{digits}f})" if len(seeds) > 1 else ""
        cells.append(f"{fmean(values):.{digits}f}{spread}")
    return f"| {' | '.join(cells)} |"


def _read_pairs(folder: Path, records: Sequence[Mapping[str, str]]) -> tuple[Tensor, Tensor]:
    sources, targets = (_read(folder / record[side] for record in records) for side in ("source", "target"))
    return sources, targets


def _read(files: Iterable[Path]) -> Tensor:
    return (
        torch.from_numpy(np.stack([np.array(Image.open(file)) for file in files])).permute(0, 3, 1, 2) / 255
    )


def main() -> None:
    match sys.argv[1:]:
        case ["prepare", *arguments]:
            prepare_portraits.main(arguments)
        case ["measure", *arguments] | [*arguments]:
            measure(arguments)


def measure(arguments: list[str]) -> None:
    """Print the tables, and write the images that the command line's `arguments` ask for."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder that prepare_portraits.py filled")
    parser.add_argument("runs", type=Path, help="folder of the runs")
    parser.add_argument("--sheet", type=Path, help="image file for the outputs of each arm")
    parser.add_argument("--figure", type=Path, help="image file for the stages of the pipeline")
    parser.add_argument("--plot", type=Path, help="image file for LPIPS against steps; needs matplotlib")
    args = parser.parse_args(arguments)
    if not (args.data / "heldout").is_dir():
        parser.error(f"{args.data} has no held-out images: run train/prepare_portraits.py first")
    if args.figure and not (args.runs / "adapted" / STYLE_FILE).is_file():
        parser.error(f"--figure needs the run {args.runs / 'adapted'}: train ablation-adapted.toml first")
    lpips = load_lpips("vgg")
    with torch.no_grad():
        rows = measure_translators(args.data, args.runs, lpips)
        measure_pairs(args.runs, lpips)
        if args.plot:
            write_plot(args.runs, rows["photo"], rows["truth"], lpips, args.plot)
    if args.sheet:
        write_sheet(rows, args.sheet)
    if args.figure:
        write_sheet(pipeline_rows(args.runs / "pairs", rows), args.figure)


if __name__ == "__main__":
    main()
