"""Random views of the labelled photographs, and the stored features of DINOv2 for them."""

from __future__ import annotations

import logging
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from numpy.random import Generator
from people.labels import read_label

from scene import colours
from scene.labels import ANIMAL, ANY, SKIN, THING, Photograph, list_photographs
from scene.props import Props
from scenivid.machine.atomic import atomic_write
from scenivid.perception.scene_layers import CELLS, PATCH
from scenivid.training.segmenter.samples import as_poor_footage, degrade

SIDE = 20 * PATCH
"""Of a view, in pixels."""
LABEL_SIDE = 2 * CELLS * SIDE // PATCH
"""Of its stored label, which has 2×2 samples in each cell of the output."""
SHARD = 100
"""Number of views in a file."""

_log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Source:
    """How a group of photographs is sampled. All but `window` are probabilities."""

    share: float
    window: tuple[float, float]
    """The least and greatest side of a crop, divided by the photograph's shorter side."""
    mosaic: float = 0
    """Of four crops in one view, which makes close-ups as small as heads are in a video."""
    props: float = 0
    dark_skin: float = 0
    light_hair: float = 0
    skin_clothes: float = 0
    skin_things: float = 0


SOURCES = {
    "boxed": Source(0.39, (0.45, 1), props=0.25, dark_skin=0.2, skin_clothes=0.12, skin_things=0.15),
    "groceries": Source(0.05, (0.7, 1), mosaic=0.5, dark_skin=0.45, skin_things=0.35),
    "things": Source(0.04, (0.6, 1), mosaic=0.3, skin_things=0.2),
    "everyday": Source(0.04, (0.5, 1)),
    "street": Source(0.32, (0.33, 0.95), props=0.5, dark_skin=0.35, light_hair=0.2, skin_clothes=0.3),
    "heads": Source(0.07, (0.85, 1), mosaic=0.6, props=0.25, light_hair=0.15, skin_clothes=0.25),
    "faces": Source(0.09, (0.85, 1), mosaic=0.6, props=0.2, light_hair=0.1, skin_clothes=0.1),
}
_POOR_FOOTAGE = 0.3
"""Probability of dim or coloured light, black and white, or a low resolution."""
_GESTURES = {"street": 0.45, "boxed": 0.33, "heads": 0.12, "groceries": 0.1}
"""The shares of the groups in the views with motion blur."""
_TOPS = (4, 5, 6, 11, 14, 22, 24, 26, 38, 48, 49, 51, 54, 55)
"""Clothing Co-Parsing's numbers of the garments of the upper body, but for coats."""
_FIGURE_HEIGHT = 0.68
"""The upper part of a photograph of the street, which shows a person down to the thighs."""


class Views:
    """Composes views of the training photographs, which it labels first."""

    def __init__(self, data: Path, out: Path) -> None:
        self._photographs: dict[str, list[Photograph]] = {}
        self._shares: dict[str, np.ndarray] = {}
        for group in SOURCES:
            _log.info("labelling %s", group)
            photographs = [one for one in list_photographs(data, out, group) if not one.is_held_out]
            weights = np.array([_weigh(one.read()[1]) for one in photographs])
            self._photographs[group], self._shares[group] = photographs, weights / weights.sum()
        self._props = Props(out / "cutouts")

    def compose(self, rng: Generator) -> tuple[np.ndarray, np.ndarray]:
        """A uint8 RGB image, `SIDE` pixels square, and its label."""
        group = list(SOURCES)[rng.choice(len(SOURCES), p=[one.share for one in SOURCES.values()])]
        if rng.random() < SOURCES[group].mosaic:
            tiles = [self._tile(rng, group, SIDE // 2) for _ in range(4)]
            rgb, label = (
                np.vstack([np.hstack(four[:2]), np.hstack(four[2:])]) for four in zip(*tiles, strict=True)
            )
        else:
            rgb, label = self._tile(rng, group, SIDE)
        if rng.random() < _POOR_FOOTAGE:
            rgb = as_poor_footage(rng, rgb)
        return degrade(rng, rgb), label & ANY

    def compose_disguised(self, rng: Generator) -> tuple[np.ndarray, np.ndarray]:
        """The same for the hardest case: a small figure in flat light, whose top looks like bare skin."""
        photographs = self._photographs["street"]
        photograph = photographs[rng.integers(len(photographs))]
        rgb, label = photograph.read()
        if rng.random() < 0.25:
            rgb = colours.darken_skin(rng, rgb, label)
        if rng.random() < 0.85:
            rgb = colours.disguise_as_skin(rng, rgb, label, np.isin(read_label(photograph.path), _TOPS))
        rows = int(_FIGURE_HEIGHT * len(label))
        rgb, label = _crop(rng, rgb[:rows], label[:rows], (0.65, 1), SIDE)
        if rng.random() < 0.35:
            rgb, label = self._props.paste(rng, rgb, label)
        if rng.random() < 0.3:  # motion blur
            rgb = cv2.blur(rgb, tuple(rng.permutation([2, 5]).tolist()))
        flat = rng.uniform(0.55, 1) * rgb + rng.uniform(0, 40)
        return degrade(rng, np.uint8(flat.clip(0, 255))), label & ANY

    def compose_gesture(self, rng: Generator) -> tuple[np.ndarray, np.ndarray]:
        """The same for hands that wave things about, which smears both into the colour of skin."""
        group = rng.choice(list(_GESTURES), p=list(_GESTURES.values()))
        rgb, label = self._tile(rng, group, SIDE)
        if group != "groceries":
            for _ in range(rng.integers(1, 4)):
                rgb, label = self._props.paste(rng, rgb, label)
        rgb = _smear(rng, rgb, np.isin(label, (SKIN, THING)) | (rng.random() < 0.3))
        if rng.random() < _POOR_FOOTAGE:
            rgb = as_poor_footage(rng, rgb)
        return degrade(rng, rgb), label & ANY

    def _tile(self, rng: Generator, group: str, side: int) -> tuple[np.ndarray, np.ndarray]:
        source, photographs = SOURCES[group], self._photographs[group]
        photograph = photographs[rng.choice(len(photographs), p=self._shares[group])]
        rgb, label = _crop(rng, *photograph.read(), source.window, side)
        for probability, recolour in (
            (source.dark_skin, colours.darken_skin),
            (source.light_hair, colours.lighten_hair),
            (source.skin_clothes, colours.match_clothes_to_skin),
            (source.skin_things, colours.match_things_to_skin),
        ):
            if rng.random() < probability:
                rgb = recolour(rng, rgb, label)
        if rng.random() < source.props:
            for _ in range(rng.integers(1, 3)):
                rgb, label = self._props.paste(rng, rgb, label)
        return rgb, label


def shard_paths(out: Path, count: int, seed: int) -> list[Path]:
    """The files of `count` views, rounded up to whole files."""
    return [out / "features" / f"{seed}-{index:03}.npy" for index in range(-(-count // SHARD))]


def write_shards(
    compose: Callable[[Generator], tuple[np.ndarray, np.ndarray]],
    encode: Callable[[np.ndarray], np.ndarray],
    paths: list[Path],
    seed: int,
) -> None:
    """Write those of the files that are missing. Each holds records of `features` and `label`."""
    for shard, path in enumerate(paths):
        if path.exists():
            continue
        _log.info("encoding views, %d of %d", shard + 1, len(paths))
        records = []
        for index in range(SHARD):
            rgb, label = compose(np.random.default_rng([seed, shard, index]))
            features = encode(rgb / np.float32(255)).transpose(1, 2, 0)
            small = cv2.resize(label, (LABEL_SIDE, LABEL_SIDE), interpolation=cv2.INTER_NEAREST_EXACT)
            records.append((features, small))
        fields = [("features", np.float16, features.shape), ("label", np.uint8, small.shape)]
        path.parent.mkdir(parents=True, exist_ok=True)
        with atomic_write(path) as part, part.open("wb") as file:
            np.save(file, np.array(records, fields))


def _weigh(label: np.ndarray) -> float:
    """Photographs with large animals, things or bare limbs are rare, so they are shown more often."""
    return 1 + sum(1.5 * ((label == bit).mean() > 0.03) for bit in (ANIMAL, THING, SKIN))


def _smear(rng: Generator, rgb: np.ndarray, moving: np.ndarray) -> np.ndarray:
    """Give the pixels of a boolean mask a straight motion blur."""
    reach = int(rng.integers(2, 9))
    line = np.zeros((2 * reach + 1,) * 2, np.float32)
    line[reach] = 1
    kernel = cv2.warpAffine(line, cv2.getRotationMatrix2D((reach, reach), rng.uniform(0, 180), 1), line.shape)
    smeared, share = (cv2.filter2D(np.float32(one), -1, kernel / kernel.sum()) for one in (rgb, moving))
    return np.uint8(rgb + (2 * share[..., None]).clip(0, 1) * (smeared - rgb))


def _crop(
    rng: Generator, rgb: np.ndarray, label: np.ndarray, window: tuple[float, float], side: int
) -> tuple[np.ndarray, np.ndarray]:
    """A square that is turned a little and may be mirrored, usually around skin, an animal or a thing."""
    extent = np.array(label.shape[::-1])
    reach = np.exp(rng.uniform(*np.log(window))) * extent.min() / 2
    centre = rng.uniform(0, extent)
    focus = np.argwhere(np.isin(label[::4, ::4] & ANY, (SKIN, ANIMAL, THING)))
    if len(focus) and rng.random() < 0.85:
        upper = focus[rng.integers(len(focus), size=2).min()]  # videos show more hands than legs
        centre = upper[::-1] * 4 + rng.normal(0, 0.35, 2) * reach
    centre = centre.clip(reach, extent - reach)
    step = 2 * reach / side
    linear = cv2.getRotationMatrix2D((0, 0), rng.normal(0, 5), step)[:, :2] * (rng.choice((-1, 1)), 1)
    matrix = np.column_stack([linear, centre - 0.5 - linear @ np.full(2, (side - 1) / 2)])
    if step > 1.3:
        rgb = cv2.GaussianBlur(rgb, (0, 0), 0.38 * step)

    def warp(image: np.ndarray, interpolation: int) -> np.ndarray:
        flags = interpolation | cv2.WARP_INVERSE_MAP
        return cv2.warpAffine(image, matrix, (side, side), flags=flags, borderMode=cv2.BORDER_REFLECT)

    return warp(rgb, cv2.INTER_LINEAR), warp(label, cv2.INTER_NEAREST)
