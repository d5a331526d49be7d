"""Complete and correct the labels that `subjects.prepare` wrote, with a decoder on DINOv2-base.

    PYTHONPATH=train python -m subjects.refine data/subjects --faces FACES

The decoder is fitted to those labels. It is too small to learn their errors, and DINOv2 describes an eye in
profile much as one from the front, so it also labels what the face mesh can't. OUT/features keeps the
features and the first labels, so a second run gives the same result.
"""

from __future__ import annotations

import argparse
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

import cv2
import numpy as np
import torch
from people.labels import read_label, read_rgb
from people.teachers import describe_patches, fast_precision
from torch import Tensor, nn

from scenivid.imaging.joint_bilateral import joint_bilateral
from scenivid.imaging.resampling import resize
from subjects.descriptions import Description, read_descriptions, rule_out
from subjects.labels import EYE_LABELS, PERSON_LABELS, Label, allowed_classes

_PATCHES_ACROSS = {
    "faces": 22,
    "heads": 17,
    "street": 24,
    "street-faces": 16,
    "people": 28,
    "everyday-faces": 18,
}
"""The folders that the decoder learns from, and the square root of the number of patches in each image."""
_STREET_STEP = 4
"""STREET has its authors' labels, so it is only learned from, and every fourth image is enough."""
_COPIES = "everyday", "animals", "objects"
"""Folders that repeat images of `people`."""
_CELLS = 4
"""Labels along each side of a patch."""
_HIDDEN = 384
_DROPOUT = 0.15
_STEPS = 1600
_BATCH = 1024
_RATE = 2e-3
_DECAY = 0.05
_PLAIN_PATCH = 0.3
"""How often a patch with one label is drawn, relative to one on a border."""
_OVERRULED = 0.2
"""A factor of the probability of the classes that the first label rules out."""
_FEATURES = [Label.OPEN_EYE, Label.SHUT_EYE, Label.EYE_BEHIND_LENS], [Label.BROW], [Label.MOUTH]
_FEATURE_PX = 31
_FEATURE_PEAK = 3.0
_FEATURE_GAIN = 30.0
"""The decoder is less sure of a profile's features. Within a window of that side, their odds are raised to
that peak, by at most that factor."""
_DESCRIBED = 5.0
"""A factor of the odds of what a description names."""
_SURE_CLASS = 0.58
_SURE_UNION = 0.85
"""The probabilities from which a pixel gets such a label."""


@dataclass(frozen=True)
class Example:
    """One image with its cached features."""

    path: Path
    cache: Path

    @cached_property
    def arrays(self) -> dict[str, np.ndarray]:
        """`features`, [rows, columns, channels], and the first `label`, [H, W]."""
        target = self.cache / self.path.parent.name / f"{self.path.stem}.npz"
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            features = describe_patches(read_rgb(self.path), _PATCHES_ACROSS[self.path.parent.name])
            np.savez(target, features=features, label=read_label(self.path))
        with np.load(target) as stored:
            return dict(stored)

    @property
    def is_portrait(self) -> bool:
        return self.path.parent.name in ("heads", "faces")

    @property
    def lacks_mesh(self) -> bool:
        """Whether it is a portrait whose features are unknown. Its first labels are the least reliable."""
        return self.is_portrait and not self.path.with_suffix(".npy").exists()

    def split_labels(self) -> np.ndarray:
        """The labels within each patch, [patches, cells]."""
        rows, columns, _ = self.arrays["features"].shape
        size = columns * _CELLS, rows * _CELLS
        label = cv2.resize(self.arrays["label"], size, interpolation=cv2.INTER_NEAREST_EXACT)
        if self.path.parent.name == "faces":  # the earlier parser's errors must not be learned again
            label[np.isin(label, (Label.SKIN, Label.HAIR, Label.CLOTHES))] = Label.BODY
        return label.reshape(rows, _CELLS, columns, _CELLS).swapaxes(1, 2).reshape(rows * columns, -1)


def list_examples(out: Path, folder: str) -> list[Example]:
    """The images of a folder that the decoder sees."""
    paths = sorted((out / folder).glob("*.jpg"))[:: _STREET_STEP if folder.startswith("street") else 1]
    return [Example(path, out / "features") for path in paths]


def fit_decoder(examples: list[Example]) -> nn.Module:
    """A perceptron from the features of a patch to the logits of its cells."""
    features = torch.cat([torch.from_numpy(one.arrays["features"]).flatten(0, 1) for one in examples])
    labels = torch.cat([torch.from_numpy(one.split_labels()) for one in examples])
    allowed = torch.from_numpy(allowed_classes()).float()
    torch.manual_seed(0)
    decoder = nn.Sequential(
        nn.Linear(features.shape[1], _HIDDEN),
        nn.GELU(),
        nn.Dropout(_DROPOUT),
        nn.Linear(_HIDDEN, _CELLS**2 * allowed.shape[1]),
    )
    optimizer = torch.optim.AdamW(decoder.parameters(), weight_decay=_DECAY, fused=True)
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, _RATE, _STEPS, pct_start=0.1)
    weights = torch.where(labels.amin(1) == labels.amax(1), _PLAIN_PATCH, 1).double()
    for batch in torch.multinomial(weights, _STEPS * _BATCH, replacement=True).view(_STEPS, _BATCH):
        correct = (_predict(decoder, features[batch]) * allowed[labels[batch].long()]).sum(-1)
        optimizer.zero_grad()
        (correct + 1e-3).log().mean().neg().backward()  # type: ignore[no-untyped-call]
        optimizer.step()
        schedule.step()
    return decoder.eval().requires_grad_(False)


def relabel(decoder: nn.Module, example: Example, description: Description | None) -> np.ndarray:
    """The labels on which the decoder, the first labels and the image's edges agree."""
    first = example.arrays["label"]
    cells = torch.unflatten(
        _predict(decoder, torch.from_numpy(example.arrays["features"])), 2, (_CELLS, _CELLS)
    )
    planes = cells.permute(4, 0, 2, 1, 3).flatten(3).flatten(1, 2).numpy()
    image = read_rgb(example.path).transpose(2, 0, 1) / np.float32(255)
    planes = joint_bilateral(np.array([resize(plane, first.shape) for plane in planes]), image, image, 1)
    parts = planes.transpose(1, 2, 0).clip(1e-6)
    if description:
        parts[..., Label.FACIAL_HAIR] *= _DESCRIBED**description.has_beard
        parts[..., [Label.GLASSES, Label.EYE_BEHIND_LENS]] *= _DESCRIBED ** (description.glasses != "none")
        parts[..., Label.HAT] *= _DESCRIBED**description.headwear
    if example.lacks_mesh or not example.is_portrait:
        _raise_features(parts, first == Label.ANY_SKIN)
    if description:
        parts = rule_out(parts, description, Label.FACE)
    parts = parts * np.where(allowed_classes(), np.float32(1), _OVERRULED)[first]
    # The mesh's features and SAM's outlines are finer than the decoder's.
    is_feature = np.isin(first, [*EYE_LABELS, Label.BROW, Label.MOUTH])
    if example.is_portrait:
        return np.where(is_feature, first, _choose_labels(parts))
    inside = np.isin(first, PERSON_LABELS) & ~is_feature
    label = first.copy()
    label[inside] = _choose_labels(parts[inside] * allowed_classes()[Label.PERSON])
    return label


def _raise_features(parts: np.ndarray, undecided: np.ndarray) -> None:
    parts /= parts.sum(2, keepdims=True)
    for classes in _FEATURES:
        peak = cv2.dilate(parts[..., classes].sum(2) * undecided, np.ones((_FEATURE_PX,) * 2, np.uint8))
        gain = (_FEATURE_PEAK / (peak + 1e-6)).clip(1, _FEATURE_GAIN)
        parts[..., classes] *= np.where(undecided, gain, 1)[..., None]


def _predict(decoder: nn.Module, features: Tensor) -> Tensor:
    with fast_precision():
        logits: Tensor = decoder(features.float())
    return torch.unflatten(logits.float(), -1, (_CELLS**2, -1)).softmax(-1)


def _choose_labels(parts: np.ndarray) -> np.ndarray:
    """The narrowest label that is likely, given the odds of the classes along the last axis."""
    parts = parts / parts.sum(-1, keepdims=True)
    label: np.ndarray = parts.argmax(-1).astype(np.uint8)
    unsure = parts.max(-1) < _SURE_CLASS
    unions = np.array(
        sorted((one for one in Label if one >= Label.PERSON), key=lambda one: allowed_classes()[one].sum())
    )
    label[unsure] = unions[(parts[unsure] @ allowed_classes()[unions].T > _SURE_UNION).argmax(1)]
    label[unsure & (parts @ allowed_classes()[Label.ANY_EYE] > 0.5)] = Label.ANY_EYE
    return label


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("out", type=Path, help="folder filled by subjects.prepare")
    parser.add_argument("--faces", type=Path, required=True, help="folder with the labels.csv of FACES")
    args = parser.parse_args()
    examples = [one for folder in _PATCHES_ACROSS for one in list_examples(args.out, folder)]
    decoder = fit_decoder([one for one in examples if not one.lacks_mesh])
    for example in examples + list_examples(args.out / "held-out", "faces"):
        folder = example.path.parent
        if folder.name.startswith("street"):
            continue
        description = read_descriptions(args.faces)[example.path.stem] if folder.name == "faces" else None
        label = relabel(decoder, example, description)
        for name in (folder.name, *_COPIES):
            if (target := folder.with_name(name) / f"{example.path.stem}.png").exists():
                cv2.imwrite(str(target), label)


if __name__ == "__main__":
    main()
