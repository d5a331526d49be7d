"""Loads the published networks of the perceptual metrics: LPIPS, CLIP, DINO and Inception.

A loader raises `CheckpointError` if its weights are unavailable or belong to another network, and
`DependencyError` if its package is missing; it never falls back to random weights. The networks take float
RGB in [0, 1], [N, 3, H, W], compute no gradients, and return their results on the CPU.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from functools import partial
from importlib.util import find_spec
from typing import Any, Literal, TypeVar

import numpy as np
import torch
import torch.nn.functional as F
from numpy.typing import NDArray
from PIL import Image
from torch import Tensor

from scenivid.errors import CheckpointError, DependencyError
from scenivid.evaluation.accumulator import MetricNetworks
from scenivid.similarity import dino, perceptual
from scenivid.weights.catalogue import CLIP, INCEPTION
from scenivid.weights.download import fetch_published, load_published
from scenivid.weights.entry import PublishedWeights
from scenivid.weights.extras import DINO
from scenivid.weights.torch_file import open_script

_log = logging.getLogger(__name__)

Features = Callable[[Tensor], Tensor]
"""Maps images, [N, 3, H, W] in [0, 1], to vectors, [N, D]."""
_SIDE = 224
"""Side, in pixels, of the images that CLIP and DINO take."""
_T = TypeVar("_T")


def load_networks(device: torch.device, download: bool = True) -> MetricNetworks:
    """Load each network whose published weights are cached or can be fetched; log what is missing."""
    networks = MetricNetworks(
        lpips=_with_numpy(try_load(load_lpips, device, download)),
        clip=_with_numpy(try_load(load_clip, device, download)),
        dino=_with_numpy(try_load(load_dino, device, download)),
    )
    missing = [name.upper() for name, network in vars(networks).items() if network is None]
    if missing:
        _log.info("not measured, weights are missing: %s (--verbose shows details)", ", ".join(missing))
    return networks


def _with_numpy(network: Callable[..., Tensor] | None) -> Callable[..., NDArray[Any]] | None:
    if network is None:
        return None
    return lambda *images: network(*map(torch.from_numpy, images)).numpy()


def try_load(load: Callable[[torch.device, bool], _T], device: torch.device, download: bool) -> _T | None:
    """Call a loader, or return None if its weights or package are missing; --verbose logs the reason."""
    try:
        return load(device, download)
    except (CheckpointError, DependencyError) as error:
        _log.debug("%s", error)
        return None


def _prefetch(package: str, weights: PublishedWeights, download: bool) -> None:
    """Fetch the weights before `package` is imported, which takes seconds and is useless without them."""
    if find_spec(package) is not None:
        fetch_published(weights, download)


def load_lpips(
    device: torch.device, download: bool = True, backbone: Literal["alex", "vgg"] = "alex"
) -> perceptual.PairDistance:
    """Load LPIPS 0.1 with AlexNet or VGG16, which gives one distance for each pair of images, [N]."""
    _prefetch("lpips", perceptual.LPIPS_BACKBONES[backbone], download)
    network = perceptual.load_lpips(backbone, device, download=download)
    return torch.no_grad()(lambda first, second: network(first.to(device), second.to(device)).cpu())


def load_clip(device: torch.device, download: bool = True) -> Features:
    """Load CLIP ViT-B/32, which embeds the centre crop of each image as a unit vector, [N, 512]."""
    _prefetch("open_clip", CLIP, download)
    from scenivid.similarity import clip_encoder  # imports open_clip, which is slow

    return partial(_embed_centre, clip_encoder.load_clip(device, download=download).embed, device)


def load_dino(device: torch.device, download: bool = True) -> Features:
    """Load DINOv2-small, which embeds the centre crop of each image as a unit class token, [N, 384]."""
    _prefetch("timm", DINO, download)
    encoder = dino.load_dino(device, download=download, side=_SIDE)
    return partial(_embed_centre, encoder.global_embedding, device)


def load_inception(device: torch.device, download: bool = True) -> Features:
    """Load FID's Inception v3, which gives pooled features, [N, 2048], with clean-fid's preprocessing."""
    path, script = load_published(INCEPTION, open_script, download)
    layers = getattr(script.eval().to(device), "layers", None)
    if layers is None:
        raise CheckpointError(f"{path} is not the published Inception TorchScript file")

    @torch.no_grad()
    def features(images: Tensor) -> Tensor:
        resized = torch.stack([resize_clean(image) for image in images])
        resized = resized.to(device, memory_format=torch.channels_last)  # saves a quarter of a CPU's time
        result: Tensor = layers.forward((resized - 128) / 128)
        return result.reshape(len(images), -1).cpu()

    return features


def resize_clean(image: Tensor, side: int = 299) -> Tensor:
    """Resize as clean-fid does: each channel in float, with Pillow's antialiased bicubic filter.

    Args:
        image: [3, H, W] in [0, 1].

    Returns:
        [3, side, side] clipped to 0..255, not rounded.
    """
    channels = [Image.fromarray(plane) for plane in np.ascontiguousarray((image * 255).float().cpu().numpy())]
    resized = [np.asarray(channel.resize((side, side), Image.Resampling.BICUBIC)) for channel in channels]
    return torch.from_numpy(np.stack(resized).clip(0, 255))


@torch.no_grad()
def _embed_centre(encode: Features, device: torch.device, images: Tensor) -> Tensor:
    """Resize the shorter side to 224 pixels and encode the central square, as open_clip does."""
    shorter = min(images.shape[-2:])
    size = [_SIDE * length // shorter for length in images.shape[-2:]]
    small = F.interpolate(images.to(device), size, mode="bicubic", antialias=True).clamp(0, 1)
    top, left = (round((length - _SIDE) / 2) for length in size)
    return encode(small[..., top : top + _SIDE, left : left + _SIDE]).cpu()
