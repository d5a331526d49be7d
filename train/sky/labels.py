"""Label the training photographs with the built-in segmenter and two probes on DINOv2.

    PYTHONPATH=train python -m sky.labels data/sky --everyday EVERYDAY

One probe decides whether an image shows open sky, where nobody has said so. The other knows dark clouds from
hills and a road from water, but only for patches of 14 pixels, so the segmenter and the colours supply the
borders. Writes labelled/NAME.jpg and NAME.png. Features are cached.
"""

from __future__ import annotations

import argparse
import shutil
import zlib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import cv2
import numpy as np
from people.labels import read_rgb

from scenivid.imaging.filters import masked_mean
from scenivid.imaging.ramps import smoothstep
from scenivid.perception.sky import SkySegmenter
from sky.corrections import EVERYDAY, Corrections, is_held_out
from sky.dataset import read_marks
from sky.probe import Probe, features

_GROUND, _SKY, _WATER, _NOT_SKY = range(4)

# Between these probabilities of open sky, an unmarked image is left out.
_NO_SKY = 0.15
_SOME_SKY = 0.6

_segmenter = cache(SkySegmenter)


@dataclass(frozen=True, eq=False)
class Image:
    """A training photograph, with what is known before the probes are fitted."""

    name: str
    path: Path
    has_sky: bool | None
    features: tuple[np.ndarray, np.ndarray] | None
    """Of the images without sky, and of those that the segmenter has learned, the probes need only some."""
    shares: np.ndarray | None
    """The corrected segmenter's probabilities of ground, sky and water, [h, w, 3]; None without sky."""


def read_images(data: Path, everyday: Path, corrections: Corrections) -> Iterator[Image]:
    """The usable photographs of the training split."""
    marks = read_marks(everyday)
    paths = {path.stem: path for path in sorted((data / "photos").glob("*.jpg"))}
    paths |= {name: everyday / f"{name.removeprefix(EVERYDAY)}.jpg" for name in marks}
    for name, path in paths.items():
        if is_held_out(name) or corrections.is_unusable(name):
            continue
        has_sky = False if corrections.has_no_sky(name) else marks.get(name, True)
        rgb, lot = read_rgb(path), zlib.crc32(name.encode())
        shares = None if has_sky is False else _segment(name, rgb, corrections)
        if name in marks:
            is_probed = marks[name] is not False or lot % 2 == 0
        else:
            is_probed = name in corrections.water or (bool(has_sky) and lot % 7 == 0)
        found = features(rgb, data / "features" / f"{name}.npy") if is_probed else None
        yield Image(name, path, has_sky, found, shares)


def _segment(name: str, rgb: np.ndarray, corrections: Corrections) -> np.ndarray:
    sky, _, water = _segmenter()(rgb / np.float32(255))
    assert water is not None
    sky[round(len(sky) * corrections.ground_below.get(name, 1)) :] = 0
    sky[: round(len(sky) * corrections.sky_above.get(name, 0))] = 1
    water = np.minimum(water, 1 - sky) * corrections.may_have_water(name)
    return np.dstack([1 - sky - water, sky, water])


def fit_probes(images: Sequence[Image], corrections: Corrections) -> tuple[Probe, Probe]:
    """The probes of whole images and of patches. Only patches with a confident label teach the second."""
    wholes, answers, inputs, targets = [], [], [], []
    for image in images:
        if image.features is None or image.has_sky is None:
            continue
        whole, patches = image.features
        has_sky = image.shares is not None and image.shares[..., _SKY].mean() > 0.005
        if has_sky != image.has_sky:
            continue
        wholes.append(whole)
        answers.append([not has_sky, has_sky])
        shares = np.eye(3, dtype=np.float32)[None, :1] if image.shares is None else image.shares
        shares = cv2.resize(shares, patches.shape[1::-1], interpolation=cv2.INTER_AREA)
        known = shares.max(2) > 0.9
        if image.name in corrections.maybe_water:
            known &= shares[..., _GROUND] < 0.5
        inputs.append(patches[known])
        targets.append(shares[known].round())
    return (
        Probe(np.array(wholes), np.array(answers), steps=300),
        Probe(np.concatenate(inputs), np.concatenate(targets)),
    )


def refine(rgb: np.ndarray, coarse: np.ndarray, fine: np.ndarray) -> np.ndarray:
    """A class's log-odds at the image's size, from the probe's and the segmenter's probabilities."""
    image, side = rgb / np.float32(255), max(rgb.shape)
    odds = np.zeros(rgb.shape[:2], np.float32)
    for part, limit in ((coarse, 4), (fine, 3)):
        odds += cv2.resize(np.log((part + 1e-4) / (1 - part + 1e-4)), rgb.shape[1::-1]).clip(-limit, limit)
    if np.mean(odds > 2) < 0.003:
        return np.minimum(odds, -0.1)
    # Where both are unsure, a pixel joins the side whose local colour is nearer.
    to_class, to_rest = (
        cv2.transform(cv2.absdiff(image, colour), np.ones((1, 3))) + 0.06
        for colour in (masked_mean(image, smoothstep(sign * odds, 1, 4), side / 50) for sign in (1, -1))
    )
    return cv2.medianBlur(odds + (2 * np.log(to_rest / to_class)).clip(-3, 3), 3)


def label(image: Image, probes: tuple[Probe, Probe], corrections: Corrections) -> np.ndarray | None:
    """An image's label numbers; None if the evidence for a sky is contradictory."""
    rgb = read_rgb(image.path)
    numbers = np.full(rgb.shape[:2], _NOT_SKY if image.name in corrections.maybe_water else _GROUND, np.uint8)
    if image.features is None:
        if image.shares is not None:
            numbers[cv2.resize(image.shares[..., _SKY], rgb.shape[1::-1]) > 0.6] = _SKY
        return numbers
    whole, coarse = (probe(part) for probe, part in zip(probes, image.features, strict=True))
    fine = coarse if image.shares is None else image.shares
    if corrections.may_have_water(image.name):
        water = refine(rgb, coarse[..., _WATER], fine[..., _WATER].clip(0.2))
        numbers[water > -2.5] = _NOT_SKY
        numbers[water > 1] = _WATER
    chance = whole[1] if image.has_sky is None else float(image.has_sky)
    if chance == 0:
        return numbers
    sky = refine(rgb, coarse[..., _SKY], fine[..., _SKY]) > 0
    if (person := image.path.with_suffix(".person.png")).exists():
        sky &= read_rgb(person)[..., 0] == 0
    if not sky.any():
        return numbers if chance < _NO_SKY or not image.name.startswith(EVERYDAY) else None
    numbers[sky] = _SKY
    return numbers if chance > _SOME_SKY else None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder filled by sky.prepare")
    parser.add_argument("--everyday", type=Path, required=True, help="folder of photographs with CREDITS.tsv")
    args = parser.parse_args()
    corrections, out = Corrections.read(), args.data / "labelled"
    images = list(read_images(args.data, args.everyday, corrections))
    probes = fit_probes(images, corrections)
    out.mkdir(exist_ok=True)
    for image in images:
        if (numbers := label(image, probes, corrections)) is not None:
            cv2.imwrite(str(out / f"{image.name}.png"), numbers)
            shutil.copyfile(image.path, out / f"{image.name}.jpg")


if __name__ == "__main__":
    main()
