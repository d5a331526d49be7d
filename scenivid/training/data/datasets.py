"""Data sets and batches that depend only on (seed, step), whatever the number of workers and processes.

    photos = ImageSet(scan(Path("photos")), Augment(size=256), seed=0)
    with Stream({"x": photos, "y": paintings, "pair": PairSet(...)}, batch=4, workers=2) as stream:
        stream.batch(1000)["x"]          # uint8 [4, 3, 256, 256]; consecutive steps are cheap

Item g of a set is image permutation(seed, g // n)[g % n] with the augmentation of generator(seed, g);
step i of process r of R reads items (i·R + r)·batch … + batch − 1.
"""

from __future__ import annotations

import gc
import itertools
import logging
from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from pathlib import Path
from typing import Any, Generic, Protocol, TypeVar

import cv2
import torch
from PIL import Image
from torch import Tensor
from torch.utils.data import DataLoader, Dataset, default_collate

from scenivid.errors import ConfigError, DataError, count_noun
from scenivid.machine.text import read_json_lines
from scenivid.pixels import to_float
from scenivid.training.data.augment import Augment, CropParams, apply_crop, draw_crop
from scenivid.training.data.files import ImageEntry
from scenivid.training.data.images import decode, decode_without_bars, read_each, report_skipped, scan
from scenivid.training.run.distributed import World
from scenivid.training.run.random_state import generator

_log = logging.getLogger(__name__)
_Entry = TypeVar("_Entry")
_Item = TypeVar("_Item")
UNSEEN_INDEX = 10**9
"""First index of crops for samples and metrics. No training run gets this far."""
PAIRS_VERSION = 1
"""Version of each line in a manifest of pairs. A line without a version has version 1."""
_MAX_DECODE_FAILURES = 20
"""Consecutive undecodable images after which the data set counts as broken. Fewer are skipped."""


class InfiniteDataset(Protocol):
    """A data set that has an item for every index from 0."""

    def __getitem__(self, index: int) -> Any:
        """Return tensors, or a dict of tensors, that can be stacked into a batch."""


class _CropSet(ABC, Generic[_Entry, _Item]):
    """Crops of shuffled entries. An entry that can't be decoded is replaced by the next one.

    Args:
        salt: distinguishes sets that share a seed, so that their shuffles differ.
    """

    def __init__(self, entries: Sequence[_Entry], augment: Augment, seed: int, salt: int = 0) -> None:
        self.entries, self.augment, self.seed, self.salt = tuple(entries), augment, seed, salt

    def __len__(self) -> int:
        return len(self.entries)

    def __getitem__(self, index: int) -> _Item:
        crop = draw_crop(self.augment, generator(self.seed, self.salt, 1, index))
        for position in range(index, index + _MAX_DECODE_FAILURES):
            epoch, offset = divmod(position, len(self))
            order = _permutation(self.seed, self.salt, len(self), epoch)
            try:
                return self._read(self.entries[int(order[offset])], crop)
            except DataError as exc:
                report_skipped(exc)
                problem = str(exc)
        raise DataError(f"{_MAX_DECODE_FAILURES} images in a row can't be decoded, the last: {problem}")

    @abstractmethod
    def _read(self, entry: _Entry, crop: CropParams) -> _Item: ...


class ImageSet(_CropSet[ImageEntry, Tensor]):
    """Augmented crops of unpaired images from `images.scan`: uint8 RGB [3, size, size]."""

    def _read(self, entry: ImageEntry, crop: CropParams) -> Tensor:
        return apply_crop(decode_without_bars(entry), crop, self.augment.size)


class InMemoryImageSet(_CropSet[Image.Image, Tensor]):
    """Like `ImageSet`, but the images are held in memory, so that training doesn't decode them.

    Each image is stored at the smallest size at which its tightest crop needs no upscaling. That is
    about 50 kB per image at 64 px, so 10,000 images take 0.5 GB.

    Raises:
        DataError: none of the images can be decoded.
    """

    def __init__(self, entries: Sequence[ImageEntry], augment: Augment, seed: int, salt: int = 0) -> None:
        side = round(augment.size * augment.zoom_max)
        images = [_downscale(image, side) for image in read_each(entries, decode_without_bars)]
        super().__init__(images, augment, seed, salt)

    def _read(self, entry: Image.Image, crop: CropParams) -> Tensor:
        return apply_crop(entry, crop, self.augment.size)


class PairSet(_CropSet[tuple[ImageEntry, ImageEntry], dict[str, Tensor]]):
    """Augmented crops of (source, target) pairs: {"source", "target"}, each uint8 RGB [3, size, size].

    Both sides get the same crop and flip; a target of another size is resized to its source first.
    """

    def stack(self, first: int, count: int) -> tuple[Tensor, Tensor]:
        """Stack the sources and the targets of `count` pairs, each float [count, 3, H, W] in [0, 1]."""
        batch = default_collate([self[i] for i in range(first, first + count)])
        return to_float(batch["source"]), to_float(batch["target"])

    def _read(self, entry: tuple[ImageEntry, ImageEntry], crop: CropParams) -> dict[str, Tensor]:
        source, target = map(decode, entry)
        if target.size != source.size:
            target = target.resize(source.size, Image.Resampling.BICUBIC)
        size = self.augment.size
        return {"source": apply_crop(source, crop, size), "target": apply_crop(target, crop, size)}


def find_pairs(folder: Path) -> tuple[tuple[ImageEntry, ImageEntry], ...]:
    """List the image pairs in a folder, using the first of these layouts that is present.

    - manifest.jsonl: lines {"source": "path", "target": "path", …}, paths relative to the folder; a line
      with "kept": false is left out. This is what `scenivid train pairs` writes.
    - source/ and target/ with the same names below them (suffixes may differ).
    - WebDataset shards *.tar with members KEY.source.png and KEY.target.png (any image suffix).

    Raises:
        DataError: no pairs, or a manifest that names a missing file.
    """
    if (folder / "manifest.jsonl").is_file():
        return _from_manifest(folder)
    if (folder / "source").is_dir() and (folder / "target").is_dir():
        sources = {entry.key: entry for entry in scan(folder / "source")}
        targets = {entry.key: entry for entry in scan(folder / "target")}
    else:
        sides = {entry.key: entry for entry in scan(folder)}
        sources = {k.removesuffix(".source"): e for k, e in sides.items() if k.endswith(".source")}
        targets = {k.removesuffix(".target"): e for k, e in sides.items() if k.endswith(".target")}
    keys = sorted(sources.keys() & targets.keys())
    unpaired = len(sources.keys() ^ targets.keys())
    if not keys:
        raise DataError(
            f"{folder} contains no pairs: expected manifest.jsonl, or source/ and target/ with the same "
            "names, or shards with KEY.source.png and KEY.target.png"
        )
    if unpaired:
        used, skipped = count_noun(len(keys), "pair"), count_noun(unpaired, "image")
        _log.warning("%s: %s used, %s without a partner skipped", folder, used, skipped)
    return tuple((sources[key], targets[key]) for key in keys)


class BatchStream:
    """Loads batches from several infinite data sets by step number, prefetching them in worker processes.

    Args:
        sets: data sets by name. A batch is {name: stacked items}.
        batch: items per step and process.
        workers: worker processes; 0 loads in this process. It doesn't affect the data.
        world: the processes that share each step's items; None for a single one.
    """

    def __init__(
        self, sets: Mapping[str, InfiniteDataset], batch: int, workers: int = 0, world: World | None = None
    ) -> None:
        self._items = _DictDataset(dict(sets))
        self._batch, self._workers, self._world = batch, workers, world or World()
        self._next = -1
        self._iterator: Iterator[dict[str, Any]] | None = None

    def __enter__(self) -> BatchStream:
        return self

    def __exit__(self, *_: object) -> None:
        self._iterator = None  # the loader's own clean-up ends its workers

    def batch(self, step: int) -> dict[str, Any]:
        """Return the batch of `step`. Consecutive steps are fast; a jump restarts the workers."""
        if step != self._next or self._iterator is None:
            self._iterator = self._start(step)
        self._next = step + 1
        return next(self._iterator)

    def _start(self, first_step: int) -> Iterator[dict[str, Any]]:
        starts = (
            (step * self._world.size + self._world.rank) * self._batch for step in itertools.count(first_step)
        )
        on_cuda = self._world.device.type == "cuda"
        if on_cuda and self._workers:
            gc.collect()  # a forked worker can't use CUDA, so it must not be the one to free old tensors
        loader = DataLoader(
            self._items,
            batch_sampler=(list(range(start, start + self._batch)) for start in starts),
            num_workers=self._workers,
            pin_memory=on_cuda,
            generator=torch.Generator(),  # or the loader would draw from the global one at each resume
        )
        threads = cv2.getNumThreads()
        cv2.setNumThreads(1)  # OpenCV's threads don't survive a fork, and a worker would wait for them
        try:
            return iter(loader)
        finally:
            cv2.setNumThreads(threads)


class _DictDataset(Dataset[Any]):
    def __init__(self, sets: dict[str, InfiniteDataset]) -> None:
        self.sets = sets

    def __getitem__(self, index: int) -> dict[str, Any]:
        return {name: items[index] for name, items in self.sets.items()}


def stack_images(images: InfiniteDataset, first: int, count: int) -> Tensor:
    """Stack `count` images, from index `first`, as float [count, 3, H, W] in [0, 1]."""
    return to_float(torch.stack([images[i] for i in range(first, first + count)]))


def _downscale(image: Image.Image, shorter: int) -> Image.Image:
    scale = shorter / min(image.size)
    if scale >= 1:
        return image
    size = (max(shorter, round(image.width * scale)), max(shorter, round(image.height * scale)))
    return image.resize(size, Image.Resampling.BICUBIC)


@lru_cache(maxsize=16)
def _permutation(seed: int, salt: int, count: int, epoch: int) -> Tensor:
    return torch.randperm(count, generator=generator(seed, salt, 0, epoch))


def _from_manifest(folder: Path) -> tuple[tuple[ImageEntry, ImageEntry], ...]:
    pairs = []
    path = folder / "manifest.jsonl"
    try:
        records = list(read_json_lines(path))
    except ConfigError as exc:
        raise DataError(str(exc)) from exc
    for number, record in records:
        match record:
            case {"version": int(version)} if version > PAIRS_VERSION:
                raise DataError(f"{path} was written by a newer scenivid: update scenivid")
            case {"kept": str()}:
                raise DataError(f'{path} line {number}: write "kept" as true or false, without quotes')
            case {"kept": kept} if not kept:
                continue
            case {"source": str(source), "target": str(target)}:
                names = [name.replace("\\", "/") for name in (source, target)]  # as written on Windows
            case _:
                raise DataError(f'{path} line {number} is not {{"source": "FILE", "target": "FILE"}}')
        missing = [name for name in names if not (folder / name).is_file()]
        if missing:
            raise DataError(f"{path} line {number} names {missing[0]}, which doesn't exist")
        pairs.append((ImageEntry(folder / names[0], names[0]), ImageEntry(folder / names[1], names[1])))
    if not pairs:
        raise DataError(f"{path} lists no selected pair")
    return tuple(pairs)
