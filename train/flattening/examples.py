"""Crops of lessons to learn from, with small faces, letters and wires set into them."""

from __future__ import annotations

import string
from pathlib import Path
from typing import Any

import cv2
import numpy as np
import torch
from numpy.typing import NDArray
from PIL import Image, ImageDraw, ImageFont

from flattening.filters import Array, blur, luma, warp
from flattening.heads import ROOM, oval
from flattening.lessons import read_lessons
from flattening.patterns import tiles
from flattening.teacher import Pixels

_PHOTO, _PAINT, _LINE, _DETAIL = slice(0, 3), slice(3, 6), 6, 7
"""Channels of a crop; the last is 1 where the photograph's own detail has to stay."""
_KINDS = {"photo": 0.76, "head": 0.2, "heap": 0.04}
"""Share of the crops that each kind of lesson gives."""
_PEOPLED = {"photo": 0.25, "head": 0.5, "heap": 0.0}
"""Share of those into which heads are set: among skin and hair they are hardest to find."""
_FACES = 18, 90
"""Widths of the faces that are set in, in pixels."""
_JPEG, _NOISE, _BLOTS = (50, 97), 4.0, 5.0
"""Qualities that spoil what the network sees, and the largest standard deviations, of 255, of noise and of
blots of colour, as codecs leave them in the shade."""
_SMALLER = 0.5, 0.8
"""Size of frames that are enlarged before they are painted, over what they are enlarged to."""
Batch = tuple[torch.Tensor, torch.Tensor]
"""What a camera might have seen, [N, 3, H, W], and its targets, with 5 channels: RGB, the line field, and
where detail stays."""


class Examples:
    """The lessons of a folder, in the look at that place of `LOOKS`."""

    def __init__(self, folder: Path, look: int) -> None:
        self._lessons = {kind: read_lessons(folder, kind, look) for kind in _KINDS}

    def batch(self, random: np.random.Generator, count: int, side: int, shift: tuple[int, int]) -> Batch:
        """So many crops, and the first again, with other noise, from `shift` pixels down and right."""
        return _batch(random, [self._crop(random, side + max(shift)) for _ in range(count)], side, shift)

    def _any(self, random: np.random.Generator, kind: str) -> Pixels:
        return self._lessons[kind][random.integers(len(self._lessons[kind]))]

    def _crop(self, random: np.random.Generator, side: int) -> Array:
        """[side, side, 8] in 0..255."""
        kind = str(random.choice(list(_KINDS), p=list(_KINDS.values())))
        whole = self._any(random, kind)
        top, left = random.integers(len(whole) - side + 1, size=2)
        turns = 0 if kind == "head" else int(random.integers(4))
        crop = np.zeros((side, side, 8), np.float32)
        crop[..., :_DETAIL] = np.rot90(whole[top : top + side, left : left + side], turns)
        if random.random() < 0.3:
            _recolour(random, crop)
        if random.random() < _PEOPLED[kind]:
            width = float(np.exp(random.uniform(*np.log(_FACES))))
            for _ in range(random.integers(1, 4) if width < side / 3 else 1):
                _set_head(random, crop, self._any(random, "head"), width)
        elif random.random() < 0.15:
            _set_marks(random, crop)
        if random.random() < 0.05:  # fades, to black and to white
            ground = random.choice((0, 0, 255)) * np.float32([1] * _LINE + [0, 0])
            crop += random.uniform(0.6, 1) * (ground - crop)
        return crop[:, :: random.choice((-1, 1))]


def tiled_batch(random: np.random.Generator, side: int, shift: tuple[int, int]) -> Batch:
    """A new surface of tiles or bricks, and the same from `shift` pixels down and right."""
    colours = np.dstack(tiles(random, side + max(shift)))
    crop = np.pad(np.rot90(colours, int(random.integers(4))), ((0, 0), (0, 0), (0, 2)))
    return _batch(random, [crop], side, shift)


def _batch(random: np.random.Generator, crops: list[Array], side: int, shift: tuple[int, int]) -> Batch:
    crops = [crop[:side, :side] for crop in (*crops, crops[0][shift[0] :, shift[1] :])]
    seen = [_spoilt((crop[..., _PHOTO] + 0.5).astype(np.uint8), random) for crop in crops]
    wanted = [crop[..., _PAINT.start :] for crop in crops]
    few, many = (
        torch.from_numpy(np.stack(images)).permute(0, 3, 1, 2).div_(255) for images in (seen, wanted)
    )
    return few.clamp(0, 1), many


def _recolour(random: np.random.Generator, crop: Array) -> None:
    """Another exposure, white balance and saturation, for photograph and painting alike."""
    saturation = 0 if random.random() < 0.12 else random.uniform(0.6, 1.8)
    mixing = saturation * np.eye(3) + (1 - saturation) / 3
    mixing *= random.uniform(0.55, 1.25) * np.exp(random.normal(0, 0.07, (3, 1)))
    for part in (_PHOTO, _PAINT):
        crop[..., part] = cv2.transform(crop[..., part], mixing).clip(0, 255)


def _set_head(random: np.random.Generator, crop: Array, head: Pixels, width: float) -> None:
    """Set a head in, with a face of that width. The smaller it is, the nearer to the photograph it stays."""
    side = round(ROOM * width)
    parts = head[..., _PHOTO], head[..., _PAINT], cv2.dilate(head[..., _LINE], np.ones((2, 2)))
    shrunk = (cv2.resize(part, (side, side), interpolation=cv2.INTER_AREA) for part in parts)
    small = np.dstack([*shrunk, oval(side, 0.3 + 8 / width, 0.5 + 9 / width)])
    turned = oval(side, 0, 0.85)[..., None] * np.float32(width * random.normal(0, (0.15, 0.07)))
    small = np.dstack([warp(part, turned, cv2.INTER_CUBIC) for part in np.dsplit(small, 2)])
    colours, skin = small[..., :_LINE], small[side // 2, side // 3 : -side // 3, :_LINE].mean(0)
    colours += random.uniform(0, 0.45) * oval(side, 0.3, 0.8)[..., None] * (skin - colours)  # softer features
    if random.random() < 0.5:  # long hair, which hides a part of the face
        hair = np.tile(np.float32((60, 42, 30)) * random.uniform(0.2, 3.5) * random.uniform(0.85, 1.15, 3), 2)
        strands = np.exp(cv2.resize(random.normal(0, 0.15, (3, side // 4)), (side, side)))[..., None]
        hidden = 1 - np.roll(
            oval(side, 0.5, 0.58), (side // 16, int(width * random.uniform(-0.2, 0.2))), (0, 1)
        )
        colours += hidden[..., None] * (hair * strands - colours)
        small[..., _LINE] *= 1 - hidden
    colours *= np.exp(cv2.resize(random.normal(0, 0.2, (4, 4)), (side, side)))[..., None]
    small[..., _DETAIL] *= np.interp(width, (36, 70), (1, 0))
    photo = small[..., _PHOTO]
    accented = photo + 0.8 * luma(photo - blur(photo, width / 8))[..., None]
    small[..., _PAINT] += small[..., _DETAIL, None] * (accented - small[..., _PAINT])
    small[..., _LINE] *= (1 - small[..., _DETAIL]) * min(1, width / 60)
    small[..., _DETAIL] *= 255
    _recolour(random, small)
    around, own = (np.array(cv2.mean(image[::4, ::4, _PHOTO])[:3]) + 20 for image in (crop, small))
    colours *= np.tile(around / own, 2) ** random.uniform(0, 0.7)  # in the light of the place
    placing = cv2.getRotationMatrix2D((side / 2, side / 2), random.normal(0, 20), 1)
    placing[0] *= random.uniform(0.7, 1.1)
    placing[:, 2] += random.uniform(0.15, 0.85, 2) * len(crop) - side / 2
    *placed, cover = (
        cv2.warpAffine(part, placing, crop.shape[:2], flags=cv2.INTER_CUBIC)
        for part in (
            small[..., :4],
            small[..., 4:],
            oval(side, *random.uniform(0.5, 0.8) + np.array([0, random.uniform(0.05, 0.3)])),
        )
    )
    crop += cover.clip(0, 1)[..., None] * (np.dstack(placed).clip(0, 255) - crop)


def _set_marks(random: np.random.Generator, crop: Array) -> None:
    """Set letters or wires in, which stay as they are."""
    side = 2 * len(crop)
    sheet = Image.new("L", (side, side))
    pen, letters = ImageDraw.Draw(sheet), random.random() < 0.65
    for row in range(random.integers(1, 4)):
        if letters:
            text = "".join(random.choice(list(string.ascii_letters + string.digits + "  "), 14))
            place = random.uniform(0, 0.3) * side, (row + random.uniform(0.4, 0.7)) * side / 4
            font = ImageFont.load_default(int(random.integers(22, 56)))
            pen.text(place, text, 255, font, stroke_width=int(random.random() < 0.3))
        else:
            ends = np.array([(0, random.uniform(0, side)), (side, random.uniform(0, side))])
            pen.line(ends[:, :: random.choice((-1, 1))].ravel().tolist(), 255, int(random.integers(2, 5)))
    cover = blur(np.asarray(sheet.reduce(2), np.float32) / 255, random.uniform(0.2, 0.6))
    colour = random.uniform(0, 50, 3) + (205 if crop[..., _PHOTO].mean() < random.uniform(70, 150) else 0)
    crop[..., :_LINE] += random.uniform(0.6, 1) * cover[..., None] * (np.tile(colour, 2) - crop[..., :_LINE])
    near = cv2.dilate(cover, np.ones((3, 3)))
    crop[..., _LINE] *= 1 - near
    crop[..., _DETAIL] = 255 * near


def _spoilt(photo: Pixels, random: np.random.Generator) -> NDArray[np.float32]:
    """As codecs, lenses, sensors and enlargements leave it."""
    size = photo.shape[1::-1]
    image = photo.astype(np.float32)
    if random.random() < 0.6:
        # Blocks of frames that were enlarged are larger; the picture itself stays as sharp as its lesson.
        times = random.uniform(*_SMALLER) if random.random() < 0.6 else 1.0
        small = cv2.resize(
            np.ascontiguousarray(photo), None, fx=times, fy=times, interpolation=cv2.INTER_AREA
        )
        quality = int(random.integers(*_JPEG))
        held: Any = cv2.imdecode(cv2.imencode(".jpg", small, [cv2.IMWRITE_JPEG_QUALITY, quality])[1], 1)
        image += cv2.resize(held.astype(np.float32) - small, size, interpolation=cv2.INTER_CUBIC)
    if random.random() < 0.15:
        share = 0.7 * random.random()
        image = share * image + (1 - share) * np.asarray(cv2.GaussianBlur(image, (3, 3), 0), np.float32)
    if random.random() < 0.6:
        image = image + _NOISE * random.random() * random.standard_normal(image.shape, np.float32)
    if random.random() < 0.6:
        across = random.integers(3, 14)  # pixels
        rows, columns = size[1] // across + 1, size[0] // across + 1
        blots = random.normal(0, _BLOTS * random.random(), (rows, columns, 3)).astype(np.float32)
        image = image + cv2.resize(blots - blots.mean(2, keepdims=True), size, interpolation=cv2.INTER_CUBIC)
    return image
