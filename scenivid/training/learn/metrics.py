"""Measures how close a learned style comes to its examples, on held-out photographs and examples."""

from __future__ import annotations

import logging
import tempfile
from fractions import Fraction
from pathlib import Path

import torch
import torch.nn.functional as F
from torch import Tensor

from scenivid.engine import StylizeSettings, stylize
from scenivid.errors import ScenividError
from scenivid.evaluation.fidelity import ssim_luma
from scenivid.evaluation.flicker import FlickerSettings, evaluate_flicker
from scenivid.imaging.oklab import rgb_to_oklab
from scenivid.imaging.tensors import resize_area
from scenivid.similarity.distances import kernel_distance
from scenivid.similarity.efficientnet import EfficientNetLite0
from scenivid.similarity.palettes import palette_distance
from scenivid.training.learn.data import LearningData, read_tensor
from scenivid.training.run.log import grid
from scenivid.training.style.stills import StyleFunction

_log = logging.getLogger(__name__)

_CROPS = 24
"""Crops from each set for the kernel distance, which needs more samples than there are images."""
_SIDE = 224
"""Side of the crops, in pixels: what EfficientNet-Lite0 was trained on."""
_FLICKER_S = Fraction(1)


def measure_styles(
    data: LearningData, styles: dict[str, StyleFunction], backbone: EfficientNetLite0
) -> tuple[dict[str, dict[str, float]], Tensor]:
    """Return each style's metrics on held-out images, and a contact sheet of its results and the examples.

    The metrics are colour_distance (sliced Wasserstein, Oklab), kernel_distance (EfficientNet-Lite0, on
    crops), content_ssim, and gradient (mean of |∂L|; lower is flatter).
    """
    photos = [read_tensor(entry) for entry in data.held_out_photos]
    examples = [read_tensor(entry) for entry in data.held_out_examples]
    example_features = _crop_features(examples, backbone)
    metrics, rows = {}, []
    for name, apply in styles.items():
        results = [apply(photo) for photo in photos]
        metrics[name] = {
            "colour_distance": palette_distance(results, examples),
            "kernel_distance": kernel_distance(_crop_features(results, backbone), example_features, 10),
            "content_ssim": sum(
                float(ssim_luma(photo.cpu().numpy(), image.cpu().numpy())[0])
                for photo, image in zip(photos, results, strict=True)
            ) / len(results),
            "gradient": sum(map(_mean_gradient, results)) / len(results),
        }  # fmt: skip
        rows.append(torch.cat([_thumbnail(image) for image in results]))
    rows.append(torch.cat([_thumbnail(image) for image in examples[: len(photos)]]))
    return metrics, grid(rows)


def measure_flicker(clip: Path, style: Path) -> float | None:
    """E_warp of one second of stylized video, divided by the source's; None if it can't be measured."""
    with tempfile.TemporaryDirectory(prefix="scenivid-") as scratch:
        styled = Path(scratch) / "styled.mkv"
        settings = StylizeSettings(str(style), faces="keep", codec="ffv1", duration=_FLICKER_S)
        try:
            stylize(clip, styled, settings)
            options = FlickerSettings(duration=_FLICKER_S, long_side=640, perceptual=False, download=False)
            report = evaluate_flicker(clip, styled, settings=options)
        except ScenividError as exc:
            _log.warning("flicker could not be measured: %s", exc)
            return None
    return report.value("e_warp_over_source", "output")


def _mean_gradient(image: Tensor) -> float:
    light = rgb_to_oklab(image)[:, :1]
    return float(light.diff(dim=-1).abs().mean() + light.diff(dim=-2).abs().mean())


def _crop_features(images: list[Tensor], backbone: EfficientNetLite0) -> Tensor:
    """Return pooled EfficientNet features of `_CROPS` crops spread over the images, [_CROPS, 1280]."""
    crops = []
    for number in range(_CROPS):
        image = images[number % len(images)]
        side = min(*image.shape[-2:], 2 * _SIDE)
        repeat = number // len(images)
        top = int((image.shape[-2] - side) * ((0.37 * repeat) % 1))
        left = int((image.shape[-1] - side) * ((0.618 * repeat) % 1))
        crop = image[..., top : top + side, left : left + side]
        crops.append(F.interpolate(crop, (_SIDE, _SIDE), mode="bicubic", antialias=True).clamp(0, 1))
    with torch.no_grad():
        return torch.cat([backbone.pooled(part) for part in torch.split(torch.cat(crops), 8)])


def _thumbnail(image: Tensor) -> Tensor:
    """Crop the centre to 3:2, and downscale it."""
    height, width = image.shape[-2:]
    tall, wide = min(height, width * 2 // 3), min(width, height * 3 // 2)
    top, left = (height - tall) // 2, (width - wide) // 2
    return resize_area(image[..., top : top + tall, left : left + wide], (192, 288))
