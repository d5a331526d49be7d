"""Prepare and measure an ablation of the Scenimefy training in which the correct output is known.

    python train/ablation.py prepare PHOTOS data/ablation
    python train/ablation.py measure data/ablation runs/ablation --sheet sheet.png --plot lpips.png

A built-in style is the target domain, so every held-out photo has a true stylization. The training commands
that come between these two are in train/results/ablation/README.md.
"""

from __future__ import annotations

import argparse
import json
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import mean
from typing import Any

import cv2
import numpy as np
import torch
import torch.nn.functional as F
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageOps
from torch import Tensor

import scenivid
from scenivid.batch.jobs import find_jobs, run_jobs
from scenivid.perception.perceptual import PairDistance, load_lpips
from scenivid.pixels import from_signed, to_signed
from scenivid.styles.translator.network import Translator, TranslatorParams
from scenivid.training.pairs.segmenters import open_segmenter
from scenivid.training.pairs.selection import score_pairs
from scenivid.training.run.checkpoint import CHECKPOINT, read_checkpoint
from scenivid.training.run.log import grid
from scenivid.training.stylegan.network import load_generator
from scenivid.training.stylegan.realism import sample

Pixels = NDArray[np.uint8]
Curve = dict[int, dict[str, dict[str, float]]]
"""The figures of `score` by training step and by kind of weights (`WEIGHTS`)."""
SIDE = 64
"""Side of all images, in px."""
HELD_OUT = 128
PAIRS = 100
SAMPLES = 48
"""Latents on which the StyleGANs are measured."""
STYLE = 'base = "retro"\n[textures.film]\ngrain = 0.0\n'
"""Grain is random, so no network could predict it."""
BLUR_PX = 0.8
"""σ of the pseudo pairs' blur at `SIDE`."""
SHIFT_PX = 1.5
"""σ of their displacement."""
MISMATCH_EVERY = 10
"""Pairs for each wrong target."""
ARMS = ("paper", "unpaired", "l1")
WEIGHTS = {"last": "last weights, as in the paper", "averaged": "moving average of the weights"}
FINETUNES = ("unconstrained", "constrained", "strong")
_CPU = torch.device("cpu")
_SHEET_COLUMNS = 8
_SHEET_CELL_PX = 2 * SIDE
_SHEET_LABEL_PX = 150


def prepare(photos: Path, out: Path) -> None:
    """Split the photos into the disjoint photos/, paintings/, pairs/ and heldout/.

    identity/ pairs each image of photos/ with itself.
    """
    rng = np.random.default_rng(0)
    files = sorted(photos.glob("*.jpg"))
    if len(files) < 2 * (HELD_OUT + PAIRS):
        raise SystemExit(f"{photos} has {len(files)} JPEG files; {2 * (HELD_OUT + PAIRS)} are needed")
    images = [_read_square(files[index]) for index in rng.permutation(len(files))]
    held_out, paired, rest = (
        images[:HELD_OUT],
        images[HELD_OUT : HELD_OUT + PAIRS],
        images[HELD_OUT + PAIRS :],
    )
    sources, targets = degrade_pairs(paired, stylize(paired), rng)
    _write(rest[0::2], out / "photos")
    _write(rest[0::2], out / "identity" / "source")
    _write(rest[0::2], out / "identity" / "target")
    _write(stylize(rest[1::2]), out / "paintings")
    _write(sources, out / "pairs" / "source")
    _write(targets, out / "pairs" / "target")
    _write(held_out, out / "heldout" / "source")
    _write(stylize(held_out), out / "heldout" / "target")


def stylize(images: Sequence[Pixels]) -> list[Pixels]:
    """Apply `STYLE` to each image separately."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "style.toml").write_text(STYLE, encoding="utf-8")
        _write(images, folder / "in")
        settings = scenivid.StylizeSettings(style=str(folder / "style.toml"))
        list(run_jobs(find_jobs(folder / "in", folder / "out", settings, "pictures")))
        return [_read_square(folder / "out" / f"{index:04}.png") for index in range(len(images))]


def degrade_pairs(
    sources: Sequence[Pixels], targets: Sequence[Pixels], rng: np.random.Generator
) -> tuple[list[Pixels], list[Pixels]]:
    """Imitate a StyleGAN's pairs: both sides are soft, and targets are warped or belong to another source."""
    warped = [_warp(target, rng) for target in targets]
    mixed = [warped[i - 1 if i % MISMATCH_EVERY == 0 else i] for i in range(len(warped))]
    return [_blur(image) for image in sources], [_blur(image) for image in mixed]


def score(images: Tensor, truth: Tensor, lpips: PairDistance) -> dict[str, float]:
    """Compare images [N, 3, H, W] in [0, 1] with the truth.

    Returns:
        "lpips" and "psnr" (dB) as means over the images, and "cast": the length of the mean RGB error of all
        images together, in 8-bit levels.
    """
    error = images - truth
    return {
        "lpips": _mean_lpips(lpips, images, truth),
        "psnr": float((-10 * error.square().mean((1, 2, 3)).log10()).mean()),
        "cast": float(255 * error.mean((0, 2, 3)).norm()),
    }


def translate(checkpoint: Mapping[str, Any], photos: Tensor) -> dict[str, Tensor]:
    """Translate the photos with both of a checkpoint's `WEIGHTS`; they are the same if `ema` was 0."""
    last = {key.removeprefix("net."): value for key, value in checkpoint["state"]["g"].items()}
    network, outputs = Translator(TranslatorParams(**checkpoint["recipe"]["translator"])), {}
    for kind, state in zip(WEIGHTS, (last, checkpoint["state"].get("ema", last)), strict=True):
        network.load_state_dict(state)
        with torch.no_grad():
            outputs[kind] = from_signed(network(to_signed(photos)))
    return outputs


def measure_curve(run: Path, photos: Tensor, truth: Tensor, lpips: PairDistance) -> Curve:
    """Score a run's checkpoint.pt and its copies from earlier stops, which are named checkpoint-*.pt.

    LPIPS is slow, so the figures of each step are cached in the run's folder.
    """
    curve = {}
    for file in run.glob("checkpoint*.pt"):
        checkpoint = read_checkpoint(file)
        cache = run / f"figures-{checkpoint['step']}.json"
        if not cache.exists():
            outputs = translate(checkpoint, photos)
            cache.write_text(json.dumps({kind: score(outputs[kind], truth, lpips) for kind in WEIGHTS}))
        curve[checkpoint["step"]] = json.loads(cache.read_text())
    return dict(sorted(curve.items()))


def measure_translators(data: Path, runs: Path, lpips: PairDistance, plot: Path | None) -> dict[str, Tensor]:
    """Print the table of the translators, plot their curves, and return the held-out images by row."""
    photos, truth = (_read_folder(data / "heldout" / side) for side in ("source", "target"))
    names = [name for name in ("start", *ARMS) if (runs / name / CHECKPOINT).is_file()]
    curves = {name: measure_curve(runs / name, photos, truth, lpips) for name in names}
    untouched, rows = score(photos, truth, lpips), {"photo": photos, "truth": truth}
    print("| | Steps | Weights | LPIPS | PSNR | Cast |\n|---|--:|---|--:|--:|--:|")
    print(_format_row("photo", "", "", untouched))
    for name, curve in curves.items():
        outputs, step = translate(read_checkpoint(runs / name / CHECKPOINT), photos), max(curve)
        for kind in WEIGHTS if name in ARMS else ["last"]:
            print(_format_row(name, step, kind, curve[step][kind]))
            rows[f"{name}, {kind}"] = outputs[kind]
    if plot:
        start = curves.pop("start", None)
        origin = {0: start[max(start)]} if start else {}
        write_plot({name: origin | curve for name, curve in curves.items()}, untouched, plot)
    return rows


def measure_finetunes(runs: Path, lpips: PairDistance) -> dict[str, Tensor]:
    """Print the fine-tuned generators' table, and return their samples of the same latents by row."""
    files = {name: runs / name / "stylegan2.pt" for name in ("stylegan", *FINETUNES)}
    samples = {
        name: sample(load_generator(file), 0, 0, SAMPLES, psi=0.7)
        for name, file in files.items()
        if file.is_file()
    }
    if not samples:
        return {}
    source = samples["stylegan"]
    truth = _to_tensor(stylize(list((255 * source).round().byte().permute(0, 2, 3, 1).numpy())))
    rows = {"stylegan": source, "stylegan, stylized": truth} | samples
    segmenter = open_segmenter("clusters", _CPU)
    print("\n| | LPIPS within a pair | Agreement | LPIPS to truth |\n|---|--:|--:|--:|")
    for name, images in rows.items():
        agreement = mean(score.agreement for score in score_pairs(segmenter, source, images))
        within, to_truth = _mean_lpips(lpips, images, source), _mean_lpips(lpips, images, truth)
        print(f"| {name} | {within:.3f} | {agreement:.2f} | {to_truth:.3f} |")
    return rows


def write_sheet(rows: dict[str, Tensor], path: Path) -> None:
    """Write the first images of each row, enlarged and labelled."""
    cells = [F.interpolate(row[:_SHEET_COLUMNS], _SHEET_CELL_PX, mode="bicubic") for row in rows.values()]
    pixels = (255 * grid(cells, gap=2)).round().byte().permute(1, 2, 0).numpy()
    sheet = ImageOps.expand(Image.fromarray(pixels), (_SHEET_LABEL_PX, 0, 0, 0), "white")
    for index, name in enumerate(rows):
        position = (6, (index + 0.5) * (_SHEET_CELL_PX + 2))
        ImageDraw.Draw(sheet).text(position, name, "black", anchor="lm", font_size=14)
    sheet.save(path, quality=75)


def write_plot(curves: Mapping[str, Curve], untouched: Mapping[str, float], path: Path) -> None:
    """Plot LPIPS and the colour cast against steps, with the `untouched` photo's as horizontal lines."""
    from matplotlib.figure import Figure  # in the `dev` extra; the tables don't need it

    figure = Figure(figsize=(10, 6), layout="constrained")
    panels = figure.subplots(2, len(WEIGHTS), sharex=True, sharey="row", height_ratios=(2, 1))
    labels = {"lpips": "LPIPS to truth (lower is better)", "cast": "Colour cast, 8-bit levels"}
    for row, (metric, label) in zip(panels, labels.items(), strict=True):
        row[0].set_ylabel(label)
        for axes, kind in zip(row, WEIGHTS, strict=True):
            axes.axhline(untouched[metric], color="grey", linestyle="--", label="untouched photo")
            for name, curve in curves.items():
                axes.plot(list(curve), [one[kind][metric] for one in curve.values()], marker=".", label=name)
            axes.grid(alpha=0.3)
    for (top, bottom), title in zip(panels.T, WEIGHTS.values(), strict=True):
        top.set_title(title.capitalize())
        bottom.set_xlabel("Training steps")
    panels[0, -1].legend()
    figure.savefig(path)


def _format_row(name: str, step: object, kind: str, figures: Mapping[str, float]) -> str:
    return "| {} | {} | {} | {lpips:.3f} | {psnr:.1f} | {cast:.1f} |".format(name, step, kind, **figures)


def _mean_lpips(lpips: PairDistance, images: Tensor, reference: Tensor) -> float:
    batches = zip(torch.split(images, 8), torch.split(reference, 8), strict=True)
    return float(torch.cat([lpips(*batch) for batch in batches]).mean())


def _warp(image: Pixels, rng: np.random.Generator) -> Pixels:
    """Displace the pixels by a smooth random field."""
    field = cv2.resize(rng.normal(0, SHIFT_PX, (4, 4, 2)), (SIDE, SIDE), interpolation=cv2.INTER_CUBIC)
    positions = (np.dstack(np.meshgrid(range(SIDE), range(SIDE))) + field).astype(np.float32)
    x, y = cv2.split(positions)
    return np.asarray(cv2.remap(image, x, y, cv2.INTER_CUBIC, borderMode=cv2.BORDER_REFLECT), np.uint8)


def _blur(image: Pixels) -> Pixels:
    return np.asarray(cv2.GaussianBlur(image, (0, 0), BLUR_PX), np.uint8)


def _read_square(path: Path) -> Pixels:
    with Image.open(path) as image:
        return np.array(ImageOps.fit(image.convert("RGB"), (SIDE, SIDE), Image.Resampling.BICUBIC))


def _read_folder(folder: Path) -> Tensor:
    return _to_tensor([_read_square(path) for path in sorted(folder.glob("*.png"))])


def _to_tensor(images: Sequence[Pixels]) -> Tensor:
    return torch.from_numpy(np.stack(images)).permute(0, 3, 1, 2) / 255


def _write(images: Sequence[Pixels], folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for index, image in enumerate(images):
        Image.fromarray(image).save(folder / f"{index:04}.png")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    preparing = commands.add_parser("prepare", help="write the training data and the held-out set")
    preparing.add_argument("photos", type=Path, help="folder of JPEG photos")
    preparing.add_argument("data", type=Path, help="folder to fill")
    measuring = commands.add_parser("measure", help="print the tables of the finished runs")
    measuring.add_argument("data", type=Path, help="folder that `prepare` filled")
    measuring.add_argument("runs", type=Path, help="folder of the runs")
    measuring.add_argument("--sheet", type=Path, help="image file for a sheet of outputs")
    measuring.add_argument("--plot", type=Path, help="image file for LPIPS against steps; needs matplotlib")
    args = parser.parse_args()
    if args.command == "prepare":
        prepare(args.photos, args.data)
        return
    lpips = load_lpips("vgg")
    with torch.no_grad():
        rows = measure_translators(args.data, args.runs, lpips, args.plot)
        rows |= measure_finetunes(args.runs, lpips)
        if args.sheet:
            write_sheet(rows, args.sheet)


if __name__ == "__main__":
    main()
