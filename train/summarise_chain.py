"""Condense the runs of a chain into a few small files: curves as CSV and PNG, sheets as JPG.

    python train/summarise_chain.py --runs runs/evening --out train/results/evening

RUNS is the folder of a `scenivid train chain`, or holds folders named as its stages (stylegan, …) that
`scenivid train` wrote; absent ones are left out.
"""

from __future__ import annotations

import argparse
import base64
import csv
import json
import re
import shutil
from pathlib import Path

import cv2
import numpy as np

from scenivid.training.chain.recipe import STAGES
from scenivid.training.run.log import read_log

LARGEST, SMALL = 300_000, 50_000
"""Maximum bytes of an image: as a file, and embedded in the report."""


def summarise(runs: Path, out: Path) -> list[Path]:
    """Write what there is; returns the files."""
    out.mkdir(parents=True, exist_ok=True)
    logs = {
        name: read_log(runs / name / "log.jsonl") for name in STAGES if (runs / name / "log.jsonl").exists()
    }
    written = [write_csv(lines, out / f"{name}.csv") for name, lines in logs.items() if lines]
    written += write_curves(logs, out)
    if (runs / "sheet.png").exists():
        written.append(write_jpg(runs / "sheet.png", out / "sheet.jpg"))
    if (runs / "chain.html").exists():
        written.append(write_page(runs, out))
        written.append(Path(shutil.copy(runs / "compare.mp4", out / "compare.mp4")))
    else:
        written += write_pictures(runs, out)
    for name in ("chain.json", "figures.json"):
        if (runs / name).exists():
            written.append(Path(shutil.copy(runs / name, out / name)))
    calibration = runs / "pairs" / "calibration.json"
    if calibration.exists():
        facts = json.loads(calibration.read_text()) | counts(runs / "pairs" / "manifest.jsonl")
        (out / "pairs-calibration.json").write_text(json.dumps(facts, indent=2) + "\n")
        written.append(out / "pairs-calibration.json")
    return written


def write_csv(lines: list[dict[str, float]], path: Path) -> Path:
    """One row a logged step; empty where a value wasn't measured."""
    names = ["step", *sorted({name for line in lines for name in line} - {"step"})]
    with path.open("w", newline="") as file:
        writer = csv.writer(file, lineterminator="\n")
        writer.writerow(names)
        for line in lines:
            writer.writerow([f"{line[name]:.5g}" if name in line else "" for name in names])
    return path


def write_curves(logs: dict[str, list[dict[str, float]]], out: Path) -> list[Path]:
    """FD-EffNet over steps for both networks, the agreement of the fine-tuned one with its source, how far
    networks are from being taken for real by a discriminator on frozen features, what lite has to learn.
    """
    keys = ("fd_effnet", "agreement", "features")
    wanted = [(name, key) for name in ("stylegan", "finetune") for key in keys]
    wanted += [("translator", "features"), ("lite", "pixel")]
    series = [
        (name, key, [(line["step"], line[key]) for line in logs.get(name, []) if key in line])
        for name, key in wanted
    ]
    series = [item for item in series if item[2]]
    if not series:
        return []
    import matplotlib

    matplotlib.use("Agg")
    import matplotlib.pyplot as plt

    figure, axes = plt.subplots(1, len(series), figsize=(4 * len(series), 3), squeeze=False)
    for axis, (name, key, points) in zip(axes[0], series, strict=True):
        axis.plot(*zip(*points, strict=True), marker="o", markersize=3)
        axis.set(title=f"{name}: {key}", xlabel="step", ylim=(0, None))
    figure.tight_layout()
    figure.savefig(out / "curves.png", dpi=80)
    plt.close(figure)
    return [out / "curves.png"]


def write_pictures(runs: Path, out: Path) -> list[Path]:
    """The last samples of each stage, and the pairs, of runs that have no HTML report."""
    found = {f"{name}-samples": sorted((runs / name / "samples").glob("*.png"))[-1:] for name in STAGES}
    found |= {f"pairs-{name}": [runs / "pairs" / f"{name}.jpg"] for name in ("kept", "dropped")}
    return [
        write_jpg(path, out / f"{name}.jpg")
        for name, paths in found.items()
        for path in paths
        if path.exists()
    ]


def write_page(runs: Path, out: Path) -> Path:
    """Copy the chain's report with its images embedded, and without links to files that aren't copied."""

    def embed(match: re.Match[str]) -> str:
        encoded = base64.b64encode(jpg(runs / match[1], SMALL)).decode()
        return f'src="data:image/jpeg;base64,{encoded}"'

    html = (runs / "chain.html").read_text("utf-8")
    html = re.sub(r'src="([^":]+\.(?:png|jpg))"', embed, html)
    html = re.sub(r'<a href="[^"#:]+">(.*?)</a>', r"\1", html)
    path = out / "chain.html"
    path.write_text(html, "utf-8")
    return path


def write_jpg(source: Path, path: Path) -> Path:
    """Write the image as a JPEG of at most 300 kB."""
    path.write_bytes(jpg(source, LARGEST))
    return path


def jpg(source: Path, largest: int) -> bytes:
    """Encode an image as JPEG, lowering the quality until it fits."""
    image = cv2.imdecode(np.frombuffer(source.read_bytes(), np.uint8), cv2.IMREAD_COLOR)
    for quality in (90, 80, 70, 55, 40):
        encoded = cv2.imencode(".jpg", image, [cv2.IMWRITE_JPEG_QUALITY, quality])[1].tobytes()
        if len(encoded) <= largest:
            break
    return bytes(encoded)


def counts(manifest: Path) -> dict[str, int]:
    """How many pairs were made and kept."""
    rows = [json.loads(line) for line in manifest.read_text().splitlines()]
    return {"candidates": len(rows), "kept": sum(row["kept"] for row in rows)}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--runs", type=Path, default=Path("runs/evening"))
    parser.add_argument("--out", type=Path, default=Path("train/results/evening"))
    options = parser.parse_args()
    for made in summarise(options.runs, options.out):
        print(made)
