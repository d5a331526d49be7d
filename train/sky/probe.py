"""Label the images that the teacher can't, with a linear probe on DINOv2 (`pip install transformers`).

    PYTHONPATH=train python -m sky.probe data/sky data/sky/start.safetensors

The probe is fitted to the corrected labels of the training split. It knows dark clouds from hills and a sky
from a wall, but only for patches of 14 pixels, so an earlier segmenter and the colours supply the borders.
Writes teacher/NAME.png for the images that `corrections.toml` lists under `probed`. Features are cached.
"""

from __future__ import annotations

import argparse
import zlib
from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from people.labels import read_rgb
from torch.nn import functional

from scenivid.imaging.filters import masked_mean, smoothstep
from scenivid.perception.segmenter import Segmenter
from scenivid.perception.sky import network_size
from sky.corrections import Corrections, is_held_out
from sky.dataset import GROUND, WATER, Photo, read_photos

_PATCHES = 280
_LAYERS = 8, 12
_MEAN, _DEVIATION = (0.485, 0.456, 0.406), (0.229, 0.224, 0.225)


@cache
def _dino() -> Any:
    from transformers import AutoModel

    return AutoModel.from_pretrained("facebook/dinov2-small").eval()


def features(rgb: np.ndarray, cached: Path) -> np.ndarray:
    """The features of an image's patches, float16 [rows, columns, 768]."""
    if not cached.exists():
        rows, columns = (round(side * (_PATCHES / rgb[..., 0].size) ** 0.5) for side in rgb.shape[:2])
        small = cv2.resize(rgb, (14 * columns, 14 * rows), interpolation=cv2.INTER_AREA)
        image = torch.from_numpy((small / 255 - _MEAN) / _DEVIATION).float().permute(2, 0, 1)
        with torch.inference_mode():
            states = _dino()(image[None], output_hidden_states=True).hidden_states
            tokens = torch.cat([_dino().layernorm(states[layer])[0, 1:] for layer in _LAYERS], 1)
        cached.parent.mkdir(exist_ok=True)
        np.save(cached, tokens.reshape(rows, columns, -1).half().numpy())
    return np.asarray(np.load(cached))


def fit(photos: Iterable[Photo], folder: Path, steps: int = 2500) -> torch.nn.Linear:
    """Softmax regression from a patch's features to its shares of ground, sky and water."""
    inputs, targets = [], []
    for photo in photos:
        patches, alpha = features(photo.rgba[..., :3], folder / f"{photo.name}.npy"), photo.rgba[..., 3]
        classes = np.dstack([alpha == GROUND, alpha < 128, alpha == WATER]).astype(np.float32)
        shares = cv2.resize(classes, patches.shape[1::-1], interpolation=cv2.INTER_AREA)
        known = shares.sum(2) > 0.8
        inputs.append(patches[known])
        targets.append(shares[known] / shares[known].sum(1, keepdims=True))
    x, y = (torch.from_numpy(np.concatenate(part)) for part in (inputs, targets))
    torch.manual_seed(0)
    probe = torch.nn.Linear(x.shape[1], 3)
    optimizer = torch.optim.AdamW(probe.parameters(), 2e-3, weight_decay=0.3)
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, steps)
    for _ in range(steps):
        batch = torch.randint(len(x), (512,))
        optimizer.zero_grad()
        functional.cross_entropy(probe(functional.dropout(x[batch].float(), 0.3)), y[batch]).backward()  # type: ignore[no-untyped-call]
        optimizer.step()
        schedule.step()
    return probe.requires_grad_(False)


def label(rgb: np.ndarray, coarse: np.ndarray, fine: np.ndarray) -> np.ndarray:
    """The sky of an image as uint8, from the probe's and the segmenter's probabilities of any size."""
    image, side = rgb / np.float32(255), max(rgb.shape)
    odds = sum(
        cv2.resize(np.log((part + 1e-4) / (1 - part + 1e-4)), rgb.shape[1::-1]).clip(-limit, limit)
        for part, limit in ((coarse, 5), (fine, 2))
    )
    if np.mean(odds > 2.5) < 0.004:
        return np.zeros(rgb.shape[:2], np.uint8)
    # Where both are unsure, a pixel joins the side whose local colour is nearer.
    to_sky, to_ground = (
        np.abs(image - masked_mean(image, smoothstep(sign * odds, 1.5, 4), side / 50)).sum(2) + 0.06
        for sign in (1, -1)
    )
    odds += (2 * np.log(to_ground / to_sky)).clip(-3, 3)
    return np.asarray(255 * smoothstep(cv2.medianBlur(odds, 3), -1, 1), np.uint8)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder filled by sky.prepare, sky.teacher and sky.water")
    parser.add_argument("weights", type=Path, help="an earlier sky segmenter")
    args = parser.parse_args()
    corrections, images, cached = Corrections.read(), args.data / "photos", args.data / "features"
    taught = (
        photo
        for photo in read_photos(images, args.data / "teacher", corrections)
        if not (is_held_out(photo.name) or photo.name in corrections.probed)
        and (not corrections.has_no_sky(photo.name) or zlib.crc32(photo.name.encode()) % 4 == 0)
    )
    probe, segmenter = fit(taught, cached), Segmenter(args.weights, "Labelling")
    for path in sorted(images.glob("*.jpg")):
        if path.stem in corrections.probed:
            rgb = read_rgb(path)
            coarse = probe(torch.from_numpy(features(rgb, cached / f"{path.stem}.npy")).float()).softmax(2)
            small = cv2.resize(rgb, network_size(*rgb.shape[:2])[::-1], interpolation=cv2.INTER_AREA)
            sky = label(rgb, coarse[..., 1].numpy(), segmenter(small / np.float32(255))[1])
            if (person := path.with_suffix(".person.png")).exists():
                sky[read_rgb(person)[..., 0] > 0] = 0
            cv2.imwrite(str(args.data / "teacher" / f"{path.stem}.png"), sky)


if __name__ == "__main__":
    main()
