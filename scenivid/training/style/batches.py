"""Augmented crops of the training pairs, with small faces, letters and wires pasted in."""

from __future__ import annotations

import string
from collections.abc import Mapping
from functools import cache
from typing import Any

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont
from torch import Tensor

from scenivid.styles.pyramid.params import MULTIPLE
from scenivid.training.style.filters import Array, Pixels, blur, from_pixels, luma, warp
from scenivid.training.style.recipe import Recipe
from scenivid.training.style.synthetic import HEAD_SIDE, oval, tiles
from scenivid.training.style.teachers import DETAIL, LINE, PHOTO, TARGET

_KIND_WEIGHTS = {"photo": 0.76, "head": 0.2, "clutter": 0.04}
"""Fraction of the crops that each kind of pair supplies."""
_HEAD_PROBABILITY = {"photo": 0.25, "head": 0.5, "clutter": 0.0}
"""Fraction of those crops into which heads are pasted: among skin and hair, faces are hardest to find."""
_FACE_WIDTHS = 18, 90
"""Widths of the pasted faces, in pixels."""
_JPEG = (50, 97)
"""Range of JPEG quality."""
_NOISE = 4.0
"""Largest standard deviation of noise, in 8-bit levels."""
_BLOTCHES = 5.0
"""The same for chroma blotches."""
_SOURCE_SCALES = 0.5, 0.8
"""Range of the ratio of a small frame's size to the size that it is enlarged to for inference."""
_MOTION_BLUR = 1.6
"""Standard deviation of half a streak's extent along each axis, in pixels."""
_CAPTION_SIZES = 11, 44
_RUNNING_TEXT = 4 * string.ascii_lowercase + string.ascii_uppercase + string.digits
_TILES_EVERY = 5
"""One step in this many is on tiles alone."""
_TILES_MARGIN = 64
"""Pixels by which its crop is larger: periodic textures alias against the network's coarsest stride, which a
small crop hardly shows."""


class StyleBatches:
    """An endless data set whose items are whole training batches, each determined by the seed and its index.

    An item has "photo", [N, H, W, 3], and "target", [N, H, W, 5], in [0, 1]. The last crop repeats the first,
    with other noise and moved by "shift" pixels down and right. "tiles" marks synthetic tiles or bricks.
    """

    def __init__(self, pairs: Mapping[str, list[Pixels]], recipe: Recipe, processes: int = 1) -> None:
        self._pairs, self._recipe, self._processes = pairs, recipe, processes
        self._kinds = [kind for kind in (["photo"] if recipe.distils else _KIND_WEIGHTS) if kind in pairs]
        weights = np.array([_KIND_WEIGHTS[kind] for kind in self._kinds])
        self._probabilities = weights / weights.sum()

    def __getitem__(self, index: int) -> dict[str, Any]:
        random, side = np.random.default_rng((self._recipe.run.seed, 1, index)), self._recipe.crop
        down, right = (int(shift) for shift in random.integers(MULTIPLE, size=2))
        on_tiles = index // self._processes % _TILES_EVERY == _TILES_EVERY - 1
        on_tiles &= self._recipe.sketch is None  # they would teach it to ignore plaid, windows and fingers
        if on_tiles:
            side += _TILES_MARGIN
            surface = np.dstack(tiles(random, side + max(down, right)))
            crops = [np.pad(np.rot90(surface, int(random.integers(4))), ((0, 0), (0, 0), (0, 2)))]
            crops[0][..., DETAIL] = 255 * self._recipe.distils
        else:
            crops = [self._crop(random, side + max(down, right))]
            crops += [self._crop(random, side) for _ in range(self._recipe.batch - 1)]
        photo, target = _stack(random, [crop[:side, :side] for crop in (*crops, crops[0][down:, right:])])
        return {"photo": photo, "target": target, "shift": torch.tensor([down, right]), "tiles": on_tiles}

    def fixed(self, count: int) -> tuple[Tensor, Tensor]:
        """Photographs and targets that are the same at every call, for samples and calibration."""
        random = np.random.default_rng((self._recipe.run.seed, 2))
        return _stack(random, [self._crop(random, self._recipe.crop) for _ in range(count)])

    def _random_pair(self, random: np.random.Generator, kind: str) -> Pixels:
        return self._pairs[kind][int(random.integers(len(self._pairs[kind])))]

    def _crop(self, random: np.random.Generator, side: int) -> Array:
        """An augmented crop, [side, side, 8] in 0..255: photo RGB, target RGB, outlines and detail mask."""
        kind = self._kinds[random.choice(len(self._kinds), p=self._probabilities)]
        pair = self._random_pair(random, kind)
        missing = [(0, max(0, side - length)) for length in pair.shape[:2]]
        pair = np.pad(pair, (*missing, (0, 0)), "symmetric") if min(pair.shape[:2]) < side else pair
        top, left = (random.integers(length - side + 1) for length in pair.shape[:2])
        distils, line_art = self._recipe.distils, self._recipe.sketch is not None
        turns = 0 if kind == "head" or distils or line_art else int(random.integers(4))
        crop = np.rot90(pair[top : top + side, left : left + side], turns).astype(np.float32, "C")
        # A teacher's grade doesn't commute with a change of colours, but the anchor follows any.
        if random.random() < 0.3 and (not distils or crop[..., DETAIL].min() > 0):
            _recolour(random, crop)
        if line_art:
            _imitate_footage(random, crop)
        elif random.random() < _HEAD_PROBABILITY[kind]:
            width = float(np.exp(random.uniform(*np.log(_FACE_WIDTHS))))
            for _ in range(random.integers(1, 4) if width < side / 3 else 1):
                _paste_head(random, crop, self._random_pair(random, "head"), width, distils)
        elif random.random() < 0.15:
            _paste_text_or_wires(random, crop)
        if random.random() < 0.05:  # fades, to black and to white
            background = np.array([random.choice((0, 0, 255))] * LINE + [0, 0], np.float32)
            crop += random.uniform(0.6, 1) * (background - crop)
            if distils:
                crop[..., DETAIL] = 255
        return crop[:, :: random.choice((-1, 1))]


def _stack(random: np.random.Generator, crops: list[Array]) -> tuple[Tensor, Tensor]:
    photos = np.stack([_degrade((crop[..., PHOTO] + 0.5).astype(np.uint8), random) for crop in crops])
    targets = np.stack([crop[..., TARGET.start :] for crop in crops])
    return torch.from_numpy(photos).div_(255).clamp_(0, 1), torch.from_numpy(targets).div_(255)


@cache
def _font(size: int) -> Any:
    return ImageFont.load_default(size)


def _recolour(random: np.random.Generator, crop: Array) -> None:
    """Change exposure, white balance and saturation in place, in both photograph and target."""
    saturation = 0 if random.random() < 0.12 else random.uniform(0.6, 1.8)
    mixing = saturation * np.eye(3) + (1 - saturation) / 3
    mixing *= random.uniform(0.55, 1.25) * np.exp(random.normal(0, 0.07, (3, 1)))
    for part in (PHOTO, TARGET):
        crop[..., part] = cv2.transform(crop[..., part], mixing).clip(0, 255)


def _imitate_footage(random: np.random.Generator, crop: Array) -> None:
    """Add dim light, haze, motion blur and captions in place. Only captions change the target's lines."""
    colours = crop[..., :LINE]
    if random.random() < 0.25:
        colours[:] = 255 * random.uniform(0.35, 1) * (colours / 255) ** random.uniform(1, 1.3)
    elif random.random() < 0.15:
        colours += random.uniform(0.2, 0.55) * (random.uniform(90, 255) - colours)
    if random.random() < 0.3:
        reach = random.normal(0, _MOTION_BLUR, 2).clip(-5, 5)
        path = 5.5 + np.linspace(-reach, reach, 64)
        streak = blur(np.histogram2d(path[:, 0], path[:, 1], np.arange(12))[0], random.uniform(0.3, 1))
        crop[..., PHOTO] = cv2.filter2D(crop[..., PHOTO], -1, streak / streak.sum())
    if random.random() < 0.1:
        _paste_caption(random, crop)


def _paste_caption(random: np.random.Generator, crop: Array) -> None:
    """Draw plain or outlined lettering into both photo and target, as detail to keep without lines."""
    size = round(np.exp(random.uniform(*np.log(_CAPTION_SIZES))))
    alphabet = list((string.ascii_uppercase if random.random() < 0.4 else _RUNNING_TEXT) + "    ")
    letters = np.zeros(crop.shape[:2], np.uint8)
    font = cv2.FontFace(random.choice(["sans", "sans", "italic"]))
    left, top = (len(crop) * random.uniform((-0.2, 0.3), (0.3, 0.7))).astype(int).tolist()
    weight = int(random.integers(350, 800))
    for row in range(random.integers(1, 3)):
        text = "".join(random.choice(alphabet, 24))
        cv2.putText(letters, text, (left, top + row * size * 4 // 3), 255, font, size, weight)
    fill = blur(from_pixels(letters), random.uniform(0.2, 0.7)).clip(0, 1)
    outlined = random.random() < 0.4
    light = outlined or crop[..., PHOTO].mean() < random.uniform(90, 190)
    colour = random.uniform(0, 150 if random.random() < 0.3 else 20, 3)
    border = (4 * blur(fill, random.uniform(0.6, 1.5))).clip(0, 1) * outlined
    crop[..., :LINE] *= 1 - border[..., None]
    crop[..., :LINE] += fill[..., None] * (np.tile(255 - colour if light else colour, 2) - crop[..., :LINE])
    near = cv2.dilate(np.maximum(fill, border), np.ones((5, 5)))
    crop[..., LINE] *= 1 - near
    crop[..., DETAIL] = np.maximum(crop[..., DETAIL], 255 * near)


def _paste_head(random: np.random.Generator, crop: Array, head: Pixels, width: float, anchored: bool) -> None:
    """Paste a head, with a face `width` pixels wide, into `crop`. Smaller faces get less stylized targets."""
    side = round(HEAD_SIDE * width)
    parts = head[..., PHOTO], head[..., TARGET], cv2.dilate(head[..., LINE], np.ones((2, 2)))
    shrunk = (cv2.resize(part, (side, side), interpolation=cv2.INTER_AREA) for part in parts)
    small = np.dstack([*shrunk, oval(side, 0.3 + 8 / width, 0.5 + 9 / width)])
    offset = oval(side, 0, 0.85)[..., None] * np.float32(width * random.normal(0, (0.15, 0.07)))
    small = np.dstack([warp(part, offset, cv2.INTER_CUBIC) for part in np.dsplit(small, 2)])
    colours, skin = small[..., :LINE], small[side // 2, side // 3 : -side // 3, :LINE].mean(0)
    colours += random.uniform(0, 0.45) * oval(side, 0.3, 0.8)[..., None] * (skin - colours)  # softer features
    if random.random() < 0.5:  # long hair, which hides a part of the face
        hair = np.array((60, 42, 30), np.float32) * random.uniform(0.2, 3.5) * random.uniform(0.85, 1.15, 3)
        strands = np.exp(cv2.resize(random.normal(0, 0.15, (3, side // 4)), (side, side)))[..., None]
        parting = side // 16, int(width * random.uniform(-0.2, 0.2))
        hidden = 1 - np.roll(oval(side, 0.5, 0.58), parting, (0, 1))
        colours += hidden[..., None] * (np.tile(hair, 2) * strands - colours)
        small[..., LINE] *= 1 - hidden
    colours *= np.exp(cv2.resize(random.normal(0, 0.2, (4, 4)), (side, side)))[..., None]
    small[..., DETAIL] *= np.interp(width, (36, 70), (1, 0))
    photo = small[..., PHOTO]
    accented = photo + 0.8 * luma(photo - blur(photo, width / 8))[..., None]
    small[..., TARGET] += small[..., DETAIL, None] * (accented - small[..., TARGET])
    small[..., LINE] *= (1 - small[..., DETAIL]) * min(1, width / 60)
    small[..., DETAIL] = 255 * (1 if anchored else small[..., DETAIL])
    _recolour(random, small)
    scene_mean, head_mean = (np.array(cv2.mean(image[::4, ::4, PHOTO])[:3]) + 20 for image in (crop, small))
    colours *= np.tile(scene_mean / head_mean, 2) ** random.uniform(0, 0.7)  # match the scene's lighting
    matrix = np.asarray(cv2.getRotationMatrix2D((side / 2, side / 2), random.normal(0, 20), 1), np.float64)
    matrix[0] *= random.uniform(0.7, 1.1)
    matrix[:, 2] += random.uniform(0.15, 0.85, 2) * len(crop) - side / 2
    alpha = oval(side, *random.uniform(0.5, 0.8) + np.array([0, random.uniform(0.05, 0.3)]))
    *layers, cover = (
        cv2.warpAffine(part, matrix, crop.shape[:2], flags=cv2.INTER_CUBIC)
        for part in (small[..., :4], small[..., 4:], alpha)
    )
    crop[:] += cover.clip(0, 1)[..., None] * (np.dstack(layers).clip(0, 255) - crop)


def _paste_text_or_wires(random: np.random.Generator, crop: Array) -> None:
    """Draw random letters or wires into both photo and target of `crop`, and mark them as detail to keep."""
    side = 2 * len(crop)
    canvas = Image.new("L", (side, side))
    pen, letters = ImageDraw.Draw(canvas), random.random() < 0.65
    for row in range(random.integers(1, 4)):
        if letters:
            text = "".join(random.choice(list(string.ascii_letters + string.digits + "  "), 14))
            position = random.uniform(0, 0.3) * side, (row + random.uniform(0.4, 0.7)) * side / 4
            font = _font(int(random.integers(22, 56)))
            pen.text(position, text, 255, font, stroke_width=int(random.random() < 0.3))
        else:
            ends = np.array([(0, random.uniform(0, side)), (side, random.uniform(0, side))])
            pen.line(ends[:, :: random.choice((-1, 1))].ravel().tolist(), 255, int(random.integers(2, 5)))
    cover = blur(np.asarray(np.asarray(canvas.reduce(2)) / 255, np.float32), random.uniform(0.2, 0.6))
    colour = random.uniform(0, 50, 3) + (205 if crop[..., PHOTO].mean() < random.uniform(70, 150) else 0)
    crop[..., :LINE] += random.uniform(0.6, 1) * cover[..., None] * (np.tile(colour, 2) - crop[..., :LINE])
    near = cv2.dilate(cover, np.ones((3, 3)))
    crop[..., LINE] *= 1 - near
    crop[..., DETAIL] = 255 * near


def _degrade(photo: Pixels, random: np.random.Generator) -> NDArray[np.float32]:
    """Add the artefacts of codecs, lenses, sensors and enlargement."""
    size = photo.shape[1::-1]
    image = photo.astype(np.float32)
    if random.random() < 0.6:
        # Blocks of frames that were enlarged are larger; the image itself stays as sharp as its target.
        scale = random.uniform(*_SOURCE_SCALES) if random.random() < 0.6 else 1.0
        small = cv2.resize(
            np.ascontiguousarray(photo), None, fx=scale, fy=scale, interpolation=cv2.INTER_AREA
        )
        quality = int(random.integers(*_JPEG))
        decoded: Any = cv2.imdecode(cv2.imencode(".jpg", small, [cv2.IMWRITE_JPEG_QUALITY, quality])[1], 1)
        image += cv2.resize(decoded.astype(np.float32) - small, size, interpolation=cv2.INTER_CUBIC)
    if random.random() < 0.15:
        sharpness = 0.7 * random.random()
        blurred = np.asarray(cv2.GaussianBlur(image, (3, 3), 0), np.float32)
        image = sharpness * image + (1 - sharpness) * blurred
    if random.random() < 0.6:
        image = image + _NOISE * random.random() * random.standard_normal(image.shape, np.float32)
    if random.random() < 0.6:
        across = random.integers(3, 14)  # pixels
        rows, columns = size[1] // across + 1, size[0] // across + 1
        blotches = random.normal(0, _BLOTCHES * random.random(), (rows, columns, 3)).astype(np.float32)
        blotches -= blotches.mean(2, keepdims=True)
        image = image + cv2.resize(blotches, size, interpolation=cv2.INTER_CUBIC)
    return image
