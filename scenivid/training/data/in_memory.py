"""Training images that are downscaled and held in memory, so that training doesn't decode them."""

from __future__ import annotations

import logging
from collections.abc import Sequence

from PIL import Image
from torch import Tensor

from scenivid.errors import DataError
from scenivid.training.data.augment import Augment, apply_crop, draw_crop
from scenivid.training.data.datasets import shuffled_index
from scenivid.training.data.images import ImageEntry, decode
from scenivid.training.run.random_state import generator

_log = logging.getLogger(__name__)


class InMemoryImageSet:
    """Augmented crops [3, size, size], uint8; item g depends only on (seed, g), as in `ImageSet`.

    Each image is stored at the smallest size at which its tightest crop needs no upscaling. That is
    about 50 kB per image at 64 px, so 10,000 images take 0.5 GB.

    Raises:
        DataError: none of the images can be decoded.
    """

    def __init__(self, entries: Sequence[ImageEntry], augment: Augment, seed: int, salt: int = 0) -> None:
        self.augment, self.seed, self.salt = augment, seed, salt
        self.images: list[Image.Image] = []
        for entry in entries:
            try:
                self.images.append(_downscale(decode(entry), round(augment.size * augment.zoom_max)))
            except DataError as exc:
                _log.warning("%s; skipped", exc)
        if not self.images:
            raise DataError(f"none of {len(entries)} images can be decoded")

    def __len__(self) -> int:
        return len(self.images)

    def __getitem__(self, index: int) -> Tensor:
        crop = draw_crop(self.augment, generator(self.seed, self.salt, 1, index))
        image = self.images[shuffled_index(self.seed, self.salt, len(self), index)]
        return apply_crop(image, crop, self.augment.size)


def _downscale(image: Image.Image, shorter: int) -> Image.Image:
    scale = shorter / min(image.size)
    if scale >= 1:
        return image
    size = (max(shorter, round(image.width * scale)), max(shorter, round(image.height * scale)))
    return image.resize(size, Image.Resampling.BICUBIC)
