"""The figures of a style: pictures, steadiness, speed."""

from __future__ import annotations

import statistics
import tempfile
import time
from pathlib import Path
from typing import Any

import torch
from torch import Tensor

from measure.pictures import CPU, Apply, save
from measure.warping import e_warp
from scenivid.evaluation.images import ImagesSettings, evaluate_images
from scenivid.pixels import luma, to_float
from scenivid.styles.zoo import load_style

NOISE = 2 / 255
FEWEST_FOR_DISTANCES = 50
"""Images below which distances between feature distributions are mostly sampling error, and are left out."""


def picture_figures(
    sources: list[tuple[str, Tensor]], results: list[Tensor], painted: list[Tensor]
) -> dict[str, float]:
    """FD-EffNet and KD-EffNet to the painter's pictures; feature cosine and luma SSIM to the sources."""
    with tempfile.TemporaryDirectory() as scratch:
        folders = [Path(scratch, name) for name in ("made", "painted", "content")]
        sets = results, painted, [image for _, image in sources]
        for folder, pictures in zip(folders, sets, strict=True):
            folder.mkdir()
            for (name, _), picture in zip(sources, pictures, strict=True):
                save(picture, folder / f"{name.replace('/', '-')}.png")
        report = evaluate_images(*folders, ImagesSettings(published=False))
    keys = {
        "fd_effnet": "fd_effnet",
        "kd_effnet": "kd_effnet",
        "content_agreement": "feature_cosine",
        "ssim": "luma_ssim",
    }
    values = {name: report.value(key) for key, name in keys.items()}
    if len(sources) < FEWEST_FOR_DISTANCES:
        del values["fd_effnet"], values["kd_effnet"]
    return {name: round(float(value), 4) for name, value in values.items() if value is not None}


def beside_painter(results: list[Tensor], painted: list[Tensor]) -> dict[str, float]:
    """How near to the painter: mean L1 in [0, 1] units, and the strongest edges as a share of its own."""
    errors = [float((a - b).abs().mean()) for a, b in zip(results, painted, strict=True)]
    slopes = [
        strongest_edges(a) / max(strongest_edges(b), 1e-6) for a, b in zip(results, painted, strict=True)
    ]
    return {
        "l1_to_painter": round(statistics.mean(errors), 4),
        "edges_over_painter": round(statistics.mean(slopes), 4),
    }


def strongest_edges(image: Tensor) -> float:
    """Mean of the strongest 5 % of gradients of luma."""
    light = luma(image)
    across, down = light.diff(dim=-1)[..., 1:, :], light.diff(dim=-2)[..., :, 1:]
    slopes = torch.hypot(across, down).flatten()
    return float(slopes.topk(max(1, len(slopes) // 20)).values.mean())


def noise_response(apply: Apply, photos: list[tuple[str, Tensor]]) -> float:
    """Root mean square change of the output between two noisy copies, over that of the input; σ = 2/255."""
    random = torch.Generator().manual_seed(0)
    ratios = []
    for _, photo in photos:
        first, second = (photo + NOISE * torch.randn(photo.shape, generator=random) for _ in range(2))
        change = (apply(first.clamp(0, 1)) - apply(second.clamp(0, 1))).square().mean()
        ratios.append(float((change / (first - second).square().mean()).sqrt()))
    return round(statistics.mean(ratios), 4)


def steadiness(apply: Apply, clip: Tensor, motion: list[Any]) -> float:
    """E_warp of the frame-by-frame output over E_warp of the source (DIS flow of the source)."""
    source = to_float(clip)
    styled = torch.cat([apply(frame[None]) for frame in source])
    return round(e_warp(styled, motion) / e_warp(source, motion), 4)


def milliseconds(weights: Path, width: int, height: int, runs: int = 5) -> float:
    """Median processor time of one frame, precision "auto"; with one thread it is the time it takes.

    Processor time, since a busy machine would only show how busy it is.
    """
    style = load_style(str(weights), CPU, "auto")
    image = torch.rand(1, 3, height, width)
    times = []
    for _ in range(runs + 1):
        began = time.process_time()
        style.translate(image, [True], None, None)
        times.append(time.process_time() - began)
    return round(1000 * statistics.median(times[1:]), 1)
