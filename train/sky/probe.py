"""Linear probes on DINOv2: whether an image shows open sky, and which of its patches are sky or water."""

from __future__ import annotations

from functools import cache
from pathlib import Path

import cv2
import numpy as np
import torch
from torch.nn import functional

from scenivid.pixels import IMAGENET_MEAN, IMAGENET_STD
from scenivid.similarity.dino import PATCH, load_dino

_PATCHES = 256
_BLOCKS = [7, 11]
"""A middle block knows textures, and the last one objects."""
_dino = cache(load_dino)


def features(rgb: np.ndarray, cached: Path) -> tuple[np.ndarray, np.ndarray]:
    """The float16 features of a whole image, [768], and of its patches, [rows, columns, 768]."""
    rows, columns = (round(side * (_PATCHES / rgb[..., 0].size) ** 0.5) for side in rgb.shape[:2])
    if not cached.exists():
        small = cv2.resize(rgb, (PATCH * columns, PATCH * rows), interpolation=cv2.INTER_AREA)
        image = torch.from_numpy((small / 255 - IMAGENET_MEAN) / IMAGENET_STD).float().permute(2, 0, 1)
        with torch.inference_mode():
            blocks = _dino().network.get_intermediate_layers(
                image[None], _BLOCKS, return_prefix_tokens=True, norm=True
            )
        cached.parent.mkdir(exist_ok=True)
        np.save(cached, torch.cat([torch.cat(block[::-1], 1)[0] for block in blocks], 1).half().numpy())
    tokens = np.load(cached)
    return tokens[0], tokens[1:].reshape(rows, columns, -1)


class Probe:
    """Softmax regression from features, [n, d], to the shares of K classes, [n, K]."""

    def __init__(self, inputs: np.ndarray, targets: np.ndarray, steps: int = 2000) -> None:
        x, y = torch.from_numpy(inputs), torch.from_numpy(targets).float()
        torch.manual_seed(0)
        self._linear = torch.nn.Linear(x.shape[1], y.shape[1])
        optimizer = torch.optim.AdamW(self._linear.parameters(), 2e-3, weight_decay=1.0)
        schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, steps)
        for _ in range(steps):
            batch = torch.randint(len(x), (256,))
            optimizer.zero_grad()
            logits = self._linear(functional.dropout(x[batch].float(), 0.3))
            functional.cross_entropy(logits, y[batch]).backward()  # type: ignore[no-untyped-call]
            optimizer.step()
            schedule.step()

    def __call__(self, inputs: np.ndarray) -> np.ndarray:
        """The probabilities of the classes, [..., d] to [..., K]."""
        return np.asarray(self._linear(torch.from_numpy(inputs).float()).softmax(-1).detach().numpy())
