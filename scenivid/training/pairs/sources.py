"""Providers of (real, anime) pairs: two StyleGAN2s, stylized photographs, a folder, and a disk cache.

`diffusion` has one more.
"""

from __future__ import annotations

import shutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, Protocol

import numpy as np
import torch
from torch import Tensor

from scenivid.errors import ConfigError, DataError
from scenivid.machine.atomic import atomic_write
from scenivid.pixels import from_signed, to_float
from scenivid.training.data.augment import Augment
from scenivid.training.data.datasets import ImageSet, PairSet, find_pairs, stack_images
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode
from scenivid.training.run.log import save_png
from scenivid.training.run.random_state import generator
from scenivid.training.stylegan.network import Generator, mean_style, swap_layers, truncate

SourceName = Literal["stylegan", "painter", "redraw", "diffusers", "folder"]


class PairProvider(Protocol):
    """A sequence of pairs in which pair i depends only on i, so that a run can be resumed."""

    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        """Pairs `first` … `first + count − 1`: (real, anime), each [count, 3, H, W] float in [0, 1]."""


@dataclass(frozen=True)
class StyleGanSettings:
    """Pairs from two StyleGAN2s."""

    source: Path = Path("runs/stylegan/stylegan2.pt")
    target: Path = Path("runs/finetune/stylegan2.pt")
    psi: float = 0.7
    """Truncation towards the mean of 4,096 w."""
    share_noise: bool = True
    """Give both the same noise, which aligns pairs better. The official script doesn't."""
    swap_below: int = 0
    """Resolutions below this many px come from the source in both images; 0 = none."""


class StyleGanPairs:
    """Feeds the same w to both generators. It comes from the source's mapping network, with truncation.

    Args:
        source, target: of equal shapes, the target fine-tuned from the source.
    """

    def __init__(self, source: Generator, target: Generator, settings: StyleGanSettings, seed: int) -> None:
        if source.params != target.params:
            raise ConfigError(f"the generators differ in shape: {source.params} and {target.params}")
        self.source, self.settings, self.seed = source, settings, seed
        self.target = swap_layers(target, source, settings.swap_below) if settings.swap_below else target
        self.mean = mean_style(source, 4096, generator(seed, 11))

    @torch.no_grad()
    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        z, source_noise, target_noise = zip(*(self._draw(first + i) for i in range(count)), strict=True)
        w = truncate(self.source.style(torch.stack(z).to(self.mean.device)), self.mean, self.settings.psi)
        real = self.source(w, [torch.cat(planes) for planes in zip(*source_noise, strict=True)])
        anime = self.target(w, [torch.cat(planes) for planes in zip(*target_noise, strict=True)])
        return from_signed(real).clamp(0, 1), from_signed(anime).clamp(0, 1)

    def _draw(self, index: int) -> tuple[Tensor, list[Tensor], list[Tensor]]:
        """Draw one pair's z, source noise and target noise."""
        rng = generator(self.seed, 12, index)
        z = torch.randn(self.source.params.style_dim, generator=rng)
        noise = self.source.make_noise(1, rng)
        return z, noise, noise if self.settings.share_noise else self.source.make_noise(1, rng)


@dataclass(frozen=True)
class StylizedPairs:
    """Crops of photographs and their versions by the procedural painter or by a style."""

    photos: ImageSet
    stylize: Callable[[Tensor], Tensor]
    device: torch.device

    @torch.no_grad()
    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        real = stack_images(self.photos, first, count).to(self.device)
        return real, self.stylize(real)


class FolderPairs:
    """The user's own pairs (layouts of `find_pairs`), each cropped to a square.

    Raises:
        DataError: the folder has no pairs, or fewer than are requested.
    """

    def __init__(self, folder: Path, size: int) -> None:
        self._set = PairSet(find_pairs(folder), Augment(size, 1.0, 1.0, flip=False), seed=0)

    def __len__(self) -> int:
        return len(self._set)

    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        if first + count > len(self):
            raise DataError(
                f"the folder contains {len(self)} pairs; requested {first} to {first + count - 1}"
            )
        return self._set.stack(first, count)


class CachedPairs:
    """Caches a slow provider's pairs on disk, for calibration, steps, resumes and contact sheets to share.

    Pairs are always read back from the cache, so they are always rounded to 8 bits.
    """

    def __init__(self, source: PairProvider, folder: Path) -> None:
        self.source, self.folder = source, folder

    def pairs(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        """Return cached pairs. Missing ones are generated first, with consecutive indices in one batch."""
        numbers = range(first, first + count)
        missing = [number for number in numbers if not self._path("anime", number).is_file()]  # written last
        for begin, end in _consecutive_ranges(missing):
            real, anime = self.source.pairs(begin, end - begin)
            for number in range(begin, end):
                for side, image in (("real", real[number - begin]), ("anime", anime[number - begin])):
                    with atomic_write(self._path(side, number)) as part:
                        save_png(image, part)
        sides = [[self._read(side, number) for number in numbers] for side in ("real", "anime")]
        return torch.stack(sides[0]), torch.stack(sides[1])

    def clear(self) -> None:
        """Delete the cache folder."""
        shutil.rmtree(self.folder, ignore_errors=True)

    def _path(self, side: str, number: int) -> Path:
        return self.folder / side / f"{number:07d}.png"

    def _read(self, side: str, number: int) -> Tensor:
        path = self._path(side, number)
        return to_float(torch.from_numpy(np.array(decode(ImageEntry(path, path.name)))).permute(2, 0, 1))


def _consecutive_ranges(numbers: list[int]) -> list[tuple[int, int]]:
    """Group sorted integers into half-open ranges of consecutive ones."""
    begins = [number for number in numbers if number - 1 not in numbers]
    ends = [number + 1 for number in numbers if number + 1 not in numbers]
    return list(zip(begins, ends, strict=True))
