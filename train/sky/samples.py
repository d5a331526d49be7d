"""Training samples: crops of photographs, and composites whose labels are exact.

    PYTHONPATH=train python -m sky.samples data/sky

A sample is uint8 RGBA whose alpha is the label. The same foregrounds are pasted over skies, walls and
photographs without sky, so that neither a foreground nor a pasted edge predicts the label.
"""

from __future__ import annotations

import argparse
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TypeVar

import cv2
import numpy as np
from numpy.random import Generator

from sky import drawing
from sky.corrections import EVERYDAY
from sky.dataset import GROUND, MAYBE_WATER, WATER, Photo, read_cutouts, read_photos
from sky.drawing import Size

T = TypeVar("T")
_TREES = 60
_SIZE = 224, 288
_NATURE = re.compile("_animals-|scratch-(Nature|Outdoors)|tuxpaint-data|scenetext0")
"""Names of photographs that were taken outdoors."""


class Sampler:
    """Draws samples from labelled photographs and the cutouts in a folder."""

    def __init__(self, photos: Sequence[Photo], cutouts: Path) -> None:
        self._people = [photo.rgba for photo in photos if photo.name.startswith(("heads-", "street-"))]
        # Half of the outdoor photographs are landscapes from one package; the others count double.
        self._outdoors = [
            photo.rgba
            for photo in photos
            if photo.sky_share > 0.003 and not photo.name.startswith(("heads-", "street-"))
            for _ in range(1 if photo.name.startswith("endless-sky") else 2)
        ]
        self._skyless = [photo.rgba for photo in photos if photo.sky_share <= 0.003]
        self._everyday = [photo.rgba for photo in photos if photo.name.startswith(EVERYDAY)] or self._skyless
        self._plain = sorted(map(find_plainest, self._skyless), key=measure_busyness)[
            : len(self._skyless) // 2 + 1
        ]
        self._rooms = [
            photo.rgba
            for photo in photos
            if photo.sky_share == 0 and photo.name.startswith(("pmndrs", "blender", "scratch-Indoors"))
        ] or self._skyless
        self._skies = [band for rgba in self._outdoors if len(band := find_band(rgba, sky=True)) >= 70]
        bands = [band for rgba in self._outdoors if len(band := find_band(rgba, sky=False)) >= 100]
        self._grounds = [band for band in bands if band[..., 3].min() == GROUND]
        self._waters = [rgba for rgba in self._outdoors if np.mean(rgba[..., 3] == WATER) > 0.05]
        self._dry = [rgba for rgba in self._outdoors if np.mean(rgba[..., 3] == GROUND) > 0.2]
        self._open_waters = [rgba for rgba in bands + self._skyless if np.mean(rgba[..., 3] < GROUND) > 0.4]
        self._streets = [
            photo.rgba for photo in photos if photo.name.startswith("street-") and not photo.sky_share
        ] or self._skyless
        by_contrast = sorted(self._skies, key=lambda sky: cv2.Laplacian(sky[::4, ::4, 1], cv2.CV_32F).std())
        self._cloudy = by_contrast[-len(by_contrast) // 4 :]
        wide = [rgba for rgba in self._outdoors if np.mean(rgba[..., 3] < 128) > 0.4]
        self._dramatic = sorted(wide, key=measure_cloudiness)[-len(wide) // 3 :]
        kinds = "busts", "heads", "figures", "outdoor", "indoor", "skylines"
        self._cutouts = {kind: read_cutouts(cutouts / kind) for kind in kinds}
        rng = np.random.default_rng(0)
        green = sorted(self._grounds + self._skyless, key=measure_greenness)[-_TREES:]
        self._nature = green + [
            photo.rgba for photo in photos if _NATURE.search(photo.name) and not photo.sky_share
        ]
        self._trees = [
            drawing.tree(rng, pick(rng, green)[..., :3] if index % 3 else None) for index in range(_TREES)
        ]

    def __call__(self, rng: Generator, size: Size) -> np.ndarray:
        """One sample, uint8 [H, W, 4]."""
        shares = {
            self._outdoor: 0.15,
            self._snapshot: 0.16,
            self._portrait: 0.1,
            self._studio: 0.1,
            self._haze: 0.1,
            self._water: 0.05,
            self._open_water: 0.04,
            self._pavement: 0.05,
            self._cloudscape: 0.06,
            self._selfie: 0.03,
            self._low_angle: 0.01,
            self._close_up: 0.03,
            self._no_sky: 0.06,
            self._ground: 0.02,
            self._indoor: 0.03,
            _title: 0.01,
        }
        rgba = list(shares)[rng.choice(len(shares), p=list(shares.values()))](rng, size)
        if rng.random() < 0.1:
            drawing.add_title(rng, rgba)
        return rgba

    def _portrait(self, rng: Generator, size: Size) -> np.ndarray:
        return random_crop(rng, pick(rng, self._people), size)

    def _snapshot(self, rng: Generator, size: Size) -> np.ndarray:
        rgba = random_crop(rng, pick(rng, self._everyday), size)
        return over(rgba, self._person(rng, size)) if rng.random() < 0.2 else rgba

    def _studio(self, rng: Generator, size: Size) -> np.ndarray:
        """People before a large backdrop: a drawn one, or the plainest part of a photograph without sky."""
        if rng.random() < 0.5:
            rgba = random_crop(rng, pick(rng, self._plain), size)
        else:
            photo = random_crop(rng, pick(rng, self._skyless), size)
            rgba = cv2.cvtColor(drawing.backdrop(rng, size, photo), cv2.COLOR_RGB2RGBA)
        return self._with_people(rng, rgba)

    def _haze(self, rng: Generator, size: Size) -> np.ndarray:
        """A skyline or towers that fade into the sky's colour, often defocused, behind nearer land."""
        height, width = size
        rgba, top = self._sky(rng, size), int(height * rng.uniform(0.1, 0.45))
        rgba = cv2.blur(rgba, (int(rng.choice([1, 41])),) * 2)  # haze hides the clouds too
        near = np.zeros_like(rgba)
        near[top:] = cv2.resize(pick(rng, self._dry), (width, height - top), interpolation=cv2.INTER_AREA)
        horizon = int(np.sum(np.mean(near[..., 3] < 128, axis=1) > 0.5))
        if rng.random() < 0.45:
            far = drawing.towers(rng, size, horizon)
        else:
            far = cv2.resize(pick(rng, self._dry), size[::-1], interpolation=cv2.INTER_AREA)
            lift = np.sum(np.mean(far[..., 3] < 128, axis=1) > 0.5) - horizon * rng.uniform(0.6, 0.95)
            far = far[(np.arange(height) + int(lift)).clip(0, height - 1)]
        air = cv2.multiply(cv2.blur(rgba, (61, 61)), (*rng.uniform(0.93, 1) ** np.array([2, 1.3, 0.5]), 1))
        clarity = rng.uniform(0.35, 0.8) ** 2
        far[..., :3] = cv2.addWeighted(far, clarity, air, 1 - clarity, 0)[..., :3]
        rgba = over(over(rgba, far), near)
        if rng.random() < 0.5:
            return rgba
        return over(cv2.GaussianBlur(rgba, (0, 0), rng.uniform(0.3, 2.5)), self._person(rng, size))

    def _open_water(self, rng: Generator, size: Size) -> np.ndarray:
        """Water up to the top edge, behind something. Without a horizon, it resembles a sky."""
        front = random_crop(rng, pick(rng, self._grounds), size)
        front[..., 3] = drawing.outline(rng, size) * (rng.random() < 0.4)
        rgba = over(random_crop(rng, pick(rng, self._open_waters), size), front)
        if rng.random() < 0.4:  # glare and spray
            rgba[..., :3] = 255 - (255 - rgba[..., :3]) * np.float32(rng.uniform(0.4, 0.9))
        return self._populated(rng, rgba) if rng.random() < 0.4 else over(rgba, self._person(rng, size))

    def _outdoor(self, rng: Generator, size: Size) -> np.ndarray:
        rgba = random_crop(rng, pick(rng, self._outdoors), size)
        if rng.random() < 0.3:
            land, rgba = rgba, self._sky(rng, size)
            land[..., 3] = cv2.erode(land[..., 3], np.ones((2, 2), np.uint8))  # hides the old sky's fringe
            if rgba[..., 0].mean() > rgba[..., 2].mean() + 20:
                land = cv2.multiply(land, (*[rng.uniform(0.15, 0.8)] * 3, 1))
            rgba = over(rgba, land)
        if rng.random() < 0.12:
            above = random_crop(rng, pick(rng, self._rooms if rng.random() < 0.5 else self._grounds), size)
            if rng.random() < 0.3:
                above[..., :3] = drawing.wall(rng, size)
            above[..., 3] = drawing.overhang(rng, size)
            rgba = over(rgba, cv2.multiply(above, (*[rng.uniform(0.25, 1)] * 3, 1)))
        return self._populated(rng, rgba) if rng.random() < 0.45 else rgba

    def _water(self, rng: Generator, size: Size) -> np.ndarray:
        """Photographed water, or a drawn reflection below a landscape. Ground in its place is the control."""
        height, width = size
        if rng.random() < 0.5:
            rgba = random_crop(rng, pick(rng, self._waters), size)
        else:
            rgba, shore = random_crop(rng, pick(rng, self._dry), size), int(height * rng.uniform(0.45, 0.8))
            rgba[:shore] = cv2.resize(rgba, (width, shore), interpolation=cv2.INTER_AREA)
            bank = random_crop(rng, pick(rng, self._grounds), size)
            if rng.random() < 0.75:
                mirrored = drawing.reflection(rng, np.ascontiguousarray(rgba[..., :3]), shore)
                rgba[shore:, :, :3], rgba[shore:, :, 3] = mirrored[shore:], WATER
                columns, rows = np.meshgrid(np.linspace(-1, 1, width), np.linspace(0, 1, height))
                side = np.abs(columns - rng.uniform(-1, 1)) + 0.1 * drawing.noise(rng, size, (6, 6), 3)
                bank[..., 3] = 255 * (side > rng.uniform(0.3, 2.5) + rng.uniform(-1, 2) * (rows - 0.7))
            bank[:shore, :, 3] = 0
            rgba = over(rgba, bank)
        return self._populated(rng, rgba) if rng.random() < 0.3 else rgba

    def _pavement(self, rng: Generator, size: Size) -> np.ndarray:
        """Pavement or snow below a landscape. Both are as smooth as water, and snow is as light as a sky."""
        rgba, top = random_crop(rng, pick(rng, self._dry), size), int(size[0] * rng.uniform(0.35, 0.75))
        rgba[:top] = cv2.resize(rgba, (size[1], top), interpolation=cv2.INTER_AREA)
        if (kind := rng.random()) < 0.5:
            ground = cv2.cvtColor(drawing.road(rng, size, top), cv2.COLOR_RGB2RGBA)
        elif kind < 0.75:
            street = pick(rng, self._streets)
            ground = random_crop(rng, street[len(street) // 2 :], size)
        else:
            ground = random_crop(rng, pick(rng, self._grounds), size)
            relief = (ground[..., 1:2] - ground[..., 1].mean()) * rng.uniform(0.3, 1.2) * (1.2, 1, 0.6)
            ground[..., :3] = (relief + rng.uniform(205, 255) * np.array([0.96, 0.98, 1])).clip(0, 255)
        edge = top + 6 * drawing.noise(rng, size, (2, 5), 3)
        ground[..., 3] = 255 * (np.arange(size[0])[:, None] > edge)
        rgba = over(rgba, ground)
        return self._populated(rng, rgba) if rng.random() < 0.5 else rgba

    def _cloudscape(self, rng: Generator, size: Size) -> np.ndarray:
        """Little but clouds of high contrast, often in the colours of a sunset."""
        if with_horizon := rng.random() < 0.6:
            rgba = pick(rng, self._dramatic)
            horizon = np.sum(np.mean(rgba[..., 3] < 128, axis=1) > 0.5)
            rgba = random_crop(rng, rgba[: int(horizon * rng.uniform(0.95, 1.4))], size)
        else:
            rgba = random_crop(rng, pick(rng, self._cloudy), size)
        relief = (rgba[..., :1] - rgba[..., 0].mean()) * rng.choice([-1, 1, 1])
        tint = np.array([1.6, rng.uniform(0.2, 1.2), rng.uniform(-0.8, 0.6)]) * rng.uniform(0, 1.3)
        rgba[..., :3] = (rgba[..., :3] * rng.uniform(0.6, 1) + relief * tint).clip(0, 255)
        if with_horizon or rng.random() < 0.3:
            return rgba
        land, top = np.zeros_like(rgba), int(size[0] * rng.uniform(0.6, 0.95))
        land[top:] = cv2.resize(pick(rng, self._dry), (size[1], size[0] - top), interpolation=cv2.INTER_AREA)
        return over(rgba, cv2.multiply(land, (*[rng.uniform(0.1, 0.8)] * 3, 1)))

    def _selfie(self, rng: Generator, size: Size) -> np.ndarray:
        """A close-up before defocused scenery, or before a room or a wall."""
        if (kind := rng.random()) < 0.75:
            rgba = random_crop(rng, pick(rng, self._cloudy if kind < 0.25 else self._outdoors), size)
        elif kind < 0.85:
            rgba = random_crop(rng, pick(rng, self._rooms), size)
        else:
            rgba = cv2.cvtColor(drawing.wall(rng, size), cv2.COLOR_RGB2RGBA)
        rgba, tall = cv2.GaussianBlur(rgba, (0, 0), rng.uniform(0.3, 3)), rng.uniform(0.75, 1.15)
        return over(rgba, place(rng, pick(rng, self._cutouts["busts"]), size, tall, 1.01))

    def _low_angle(self, rng: Generator, size: Size) -> np.ndarray:
        """Mostly sky. A person alone gets a photographed sky: a gradient could as well be a wall."""
        if rng.random() < 0.5:
            return self._populated(rng, random_crop(rng, pick(rng, self._skies), size))
        rgba = self._sky(rng, size)
        skyline = pick(rng, self._cutouts["skylines"] if rng.random() < 0.4 else self._outdoors)
        land = np.zeros_like(rgba)
        top = int(size[0] * rng.uniform(0, 0.6))
        land[top:] = cv2.resize(skyline, size[::-1], interpolation=cv2.INTER_AREA)[: size[0] - top]
        return self._populated(rng, over(rgba, land))

    def _close_up(self, rng: Generator, size: Size) -> np.ndarray:
        """A drawn outline filled with outdoor scenery, for the small, broken skies that landscapes lack."""
        front = random_crop(rng, pick(rng, self._nature if rng.random() < 0.6 else self._grounds), size)
        front[..., 3] = drawing.outline(rng, size)
        rgba = over(self._sky(rng, size), front)
        return self._populated(rng, rgba) if rng.random() < 0.7 else rgba

    def _no_sky(self, rng: Generator, size: Size) -> np.ndarray:
        rgba = random_crop(rng, pick(rng, self._skyless), size)
        if rng.random() < 0.2:
            rgba = np.ascontiguousarray(rgba[..., [*rng.permutation(3), 3]])
        return self._populated(rng, rgba) if rng.random() < 0.2 else rgba

    def _ground(self, rng: Generator, size: Size) -> np.ndarray:
        """Snow, sand and rock up to the top edge."""
        rgba = random_crop(rng, pick(rng, self._grounds), size)
        return self._populated(rng, rgba) if rng.random() < 0.6 else rgba

    def _indoor(self, rng: Generator, size: Size) -> np.ndarray:
        height, width = size
        if rng.random() < 0.3:
            rgba = random_crop(rng, pick(rng, self._rooms), size)
        else:
            rgba = cv2.cvtColor(drawing.wall(rng, size), cv2.COLOR_RGB2RGBA)
            if rng.random() < 0.45:
                floor = int(height * rng.uniform(0.55, 0.9))
                rgba[floor:] = random_crop(rng, pick(rng, self._rooms), size)[floor:]
        for _ in range(rng.choice(3, p=(0.6, 0.3, 0.1))):  # screens and framed pictures
            rows, columns = (int(side * rng.uniform(0.15, 0.45)) for side in size)
            y, x = rng.integers(height * 3 // 4 - rows), rng.integers(width - columns)
            shown = pick(rng, self._outdoors if rng.random() < 0.6 else self._skyless)
            rgba[y : y + rows, x : x + columns, :3] = random_crop(rng, shown, (rows, columns))[..., :3]
            frame = [int(rng.integers(0, 70))] * 3
            cv2.rectangle(rgba, (x, y), (x + columns, y + rows), [*frame, 255], int(rng.integers(2, 5)))
        for _ in range(rng.integers(3)):
            thing = pick(rng, self._cutouts["outdoor" if rng.random() < 0.1 else "indoor"])
            rgba = over(rgba, place(rng, thing, size, rng.uniform(0.15, 0.6), rng.uniform(0.6, 1)))
        return self._with_people(rng, rgba)

    def _with_people(self, rng: Generator, rgba: np.ndarray) -> np.ndarray:
        """A wall with up to two people, who may cast a shadow on it."""
        size = rgba.shape[:2]
        for _ in range(rng.choice(3, p=(0.15, 0.65, 0.2))):
            person = self._person(rng, size)
            if rng.random() < 0.4:
                shadow = np.roll(cv2.blur(person[..., 3], (15, 15)), rng.integers(-14, 15), 1)
                rgba[..., :3] = rgba[..., :3] * (
                    1 - shadow[..., None] * np.float32(rng.uniform(0, 0.3) / 255)
                )
            rgba = over(rgba, person)
        rgba[..., 3] = 255
        return rgba

    def _sky(self, rng: Generator, size: Size) -> np.ndarray:
        if rng.random() < 0.4:
            return random_crop(rng, pick(rng, self._skies), size)
        return np.dstack([drawing.plain_sky(rng, size), np.zeros(size, np.uint8)])

    def _person(self, rng: Generator, size: Size) -> np.ndarray:
        if rng.random() < 0.25:
            return place(rng, pick(rng, self._cutouts["busts"]), size, rng.uniform(0.6, 1.1), 1.01)
        if rng.random() < 0.7:
            tall = rng.uniform(0.4, 2)
            return place(rng, pick(rng, self._cutouts["figures"]), size, tall, max(tall, 0.85) + 0.1)
        bust = drawing.with_torso(rng, pick(rng, self._cutouts["heads"]))
        tall = rng.uniform(0.5, 1.5)
        return place(rng, bust, size, tall, max(tall, 1) + 0.05)

    def _populated(self, rng: Generator, rgba: np.ndarray) -> np.ndarray:
        """With people, animals, trees or wires in front."""
        size = rgba.shape[:2]
        if rng.random() < 0.12:  # shallow depth of field
            rgba = cv2.GaussianBlur(rgba, (0, 0), rng.uniform(1, 3))
        for kind in rng.choice(4, rng.integers(1, 3), p=(0.3, 0.28, 0.24, 0.18)):
            if kind == 0:
                rgba = over(rgba, self._person(rng, size))
            elif kind == 1:
                thing = pick(rng, self._cutouts["outdoor"])
                rgba = over(rgba, place(rng, thing, size, rng.uniform(0.2, 0.9), rng.uniform(0.6, 1.1)))
            elif kind == 2:
                tall = rng.uniform(0.6, 2.4)
                rgba = over(rgba, place(rng, pick(rng, self._trees), size, tall, max(1.05, tall * 0.7)))
            else:
                drawing.add_wires(rng, rgba)
        return rgba


def _title(rng: Generator, size: Size) -> np.ndarray:
    return cv2.cvtColor(drawing.title_card(rng, size), cv2.COLOR_RGB2RGBA)


def pick(rng: Generator, choices: Sequence[T]) -> T:
    return choices[rng.integers(len(choices))]


def find_band(rgba: np.ndarray, sky: bool) -> np.ndarray:
    """The rows at the top that are all sky, or those at the bottom that have none."""
    if sky:
        return rgba[: np.argmax(np.append(rgba[:, ::2, 3].max(1) > 60, True))]
    return rgba[len(rgba) - np.argmax(np.append(rgba[::-1, ::2, 3].min(1) < 200, True)) :]


def measure_cloudiness(rgba: np.ndarray) -> float:
    sky = cv2.erode(np.uint8(rgba[::4, ::4, 3] < 128), np.ones((5, 5), np.uint8)) > 0
    return float(np.abs(cv2.Laplacian(rgba[::4, ::4, 0], cv2.CV_32F))[sky].mean())


def measure_busyness(rgba: np.ndarray) -> float:
    return float(np.abs(cv2.Laplacian(cv2.resize(rgba, (32, 32))[..., 1], cv2.CV_32F)).mean())


def find_plainest(rgba: np.ndarray) -> np.ndarray:
    """The part of an image, two fifths of its sides, that has the least detail."""
    rows, columns = (side // 5 for side in rgba.shape[:2])
    parts = (rgba[y * rows :, x * columns :][: 2 * rows, : 2 * columns] for y, x in np.ndindex(4, 4))
    return min(parts, key=measure_busyness)


def measure_greenness(rgba: np.ndarray) -> float:
    red, green, blue, _ = rgba[::8, ::8].reshape(-1, 4).T.astype(int)
    return float(np.mean((green > red) & (green > blue + 15)))


def random_crop(rng: Generator, rgba: np.ndarray, size: Size) -> np.ndarray:
    """A random crop with a little stretch and roll, mirrored half of the time."""
    rows, columns = rgba.shape[:2]
    stretch = np.exp(rng.uniform(-0.2, 0.2) + 0.3 * np.log(columns / rows * size[0] / size[1]))
    step = min(rows / size[0], columns / size[1] / stretch) * min(rng.uniform(0.5, 1.25), 1)
    height, width = max(int(size[0] * step), 1), max(int(size[1] * step * stretch), 1)
    y, x = int((rows - height) * np.clip(rng.uniform(-0.3, 1.1), 0, 1)), rng.integers(columns - width + 1)
    crop = rgba[y : y + height, x : x + width]
    crop = cv2.resize(crop, size[::-1], interpolation=cv2.INTER_AREA if step > 1.3 else cv2.INTER_LINEAR)
    if rng.random() < 0.3:
        roll = cv2.getRotationMatrix2D((size[1] / 2, size[0] / 2), rng.normal(0, 8), 1.1)
        crop = cv2.warpAffine(crop, roll, size[::-1], borderMode=cv2.BORDER_REFLECT)
    return cv2.flip(crop, 1) if rng.random() < 0.5 else crop


def place(rng: Generator, cutout: np.ndarray, size: Size, tall: float, bottom: float) -> np.ndarray:
    """A cutout on a transparent frame; its longer side and lower edge are fractions of the frame's height."""
    scale = tall * size[0] / max(cutout.shape[:2])
    cutout = cv2.resize(cutout, None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA)
    rows, columns = cutout.shape[:2]
    mirror = rng.choice([-1, 1])
    shift = rng.uniform(0.05, 0.95) * size[1] - mirror * columns / 2, bottom * size[0] - rows
    layer = cv2.warpAffine(cutout, np.array([[mirror, 0, shift[0]], [0, 1, shift[1]]]), size[::-1])
    return cv2.multiply(layer, (*(rng.uniform(0.6, 1.15) * rng.normal(1, 0.04, 3)), 1))


def over(back: np.ndarray, front: np.ndarray) -> np.ndarray:
    alpha = np.minimum(front[..., 3].astype(np.float32) / WATER, 1)
    opaque = front.copy()
    opaque[..., 3] = np.where(front[..., 3] < WATER, GROUND, front[..., 3])
    return cv2.blendLinear(opaque, back, alpha, 1 - alpha)


def _label(alpha: np.ndarray) -> np.ndarray:
    """The recipe's label numbers: ground, sky, water, and either ground or water."""
    label = np.uint8(alpha < 128)
    for number, value in ((2, WATER), (3, MAYBE_WATER)):
        # Soft edges pass through these values too; opening removes them.
        inside = np.uint8(np.abs(alpha.astype(int) - value) < 5)
        label[cv2.morphologyEx(inside, cv2.MORPH_OPEN, np.ones((5, 5), np.uint8)) > 0] = number
    return label


def write_samples(sampler: Sampler, folder: Path, count: int) -> None:
    """Write samples as `scenivid train segmenter` reads them. Those that exist are kept."""
    folder.mkdir(parents=True, exist_ok=True)
    for index in range(count):
        if not (image := folder / f"{index:05}.jpg").exists():
            rgba = sampler(np.random.default_rng(index), _SIZE)
            cv2.imwrite(str(image.with_suffix(".png")), _label(rgba[..., 3]))
            cv2.imwrite(str(image), rgba[..., 2::-1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("data", type=Path, help="folder filled by sky.prepare and sky.labels")
    parser.add_argument("--count", type=int, default=6000)
    args = parser.parse_args()
    photos = list(read_photos(args.data / "labelled"))
    write_samples(Sampler(photos, args.data / "cutouts"), args.data / "samples", args.count)


if __name__ == "__main__":
    main()
