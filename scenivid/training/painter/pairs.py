"""Pseudo pairs: crops of photographs and the painter's versions of them, cached on disk.

Painting is slow, so it is done in chunks that are memory-mapped in order. A network can start training on the
first few hundred pairs while another process paints the rest.
"""

from __future__ import annotations

import hashlib
import json
import logging
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path

import numpy as np
import torch
from torch import Tensor

from scenivid.machine.atomic import atomic_write
from scenivid.machine.devices import resolve_device
from scenivid.pixels import to_float, to_pixels
from scenivid.styles.paths import find_local
from scenivid.styles.zoo import load_style
from scenivid.training.data.images import decode, scan
from scenivid.training.painter.painter import PaintedLayers, paint
from scenivid.training.painter.styles import painter_style
from scenivid.training.painter.views import BORDER, PairSettings, sample_view
from scenivid.training.run.random_state import generator

_log = logging.getLogger(__name__)
CHUNK = 8
"""Pairs painted at once and stored in one file."""


class StyleTeacher:
    """Any style, by name or file, as a replacement for the procedural painter.

    Raises:
        ScenividError: as `load_style`.
    """

    def __init__(self, path: Path) -> None:
        self.device = resolve_device("auto")
        self.style = load_style(str(path), self.device, "fp32", smoothing=0.0)
        self.key = hashlib.sha256((find_local(str(path)) or path).read_bytes()).hexdigest()
        """Identifies the weights in the key of the cache."""

    @torch.no_grad()
    def paint(self, rgb: Tensor) -> PaintedLayers:
        """Like `painter.paint`; the line field is empty if the style outputs none."""
        output = self.style.translate(rgb.to(self.device), [True] * len(rgb), None, None)[0].float().cpu()
        output = output.clamp(0, 1)
        line = output[:, 3:] if output.shape[1] == 4 else torch.zeros_like(output[:, :1])
        return PaintedLayers(output[:, :3], line)


@dataclass(frozen=True, eq=False)
class PaintedPairs:
    """Photographs and paintings of one size, aligned pixel by pixel."""

    chunks: tuple[Tensor, ...]
    """uint8 [K, 7, S, S] each: the source's RGB, the flat colours' RGB, and the lines."""

    def __len__(self) -> int:
        return sum(len(chunk) for chunk in self.chunks)

    def __getitem__(self, index: int) -> Tensor:
        """uint8 [7, S, S]."""
        for chunk in self.chunks:
            if index < len(chunk):
                return chunk[index]
            index -= len(chunk)
        raise IndexError("no such pair")

    @property
    def size(self) -> int:
        """Side in pixels."""
        return self.chunks[0].shape[-1]


class PairStore:
    """A disk cache of painted views of photographs, in a fixed, shuffled order."""

    def __init__(
        self,
        photos: Path,
        style: str,
        settings: PairSettings,
        seed: int,
        cache: Path,
        strength: float = 1.0,
        every: int = 1,
        teacher: StyleTeacher | None = None,
        device: torch.device | str = "cpu",
    ) -> None:
        """Open or create the cache folder for these settings.

        Args:
            every: 2 paints every second view, and so on; 1 paints all of them.
            teacher: replaces the procedural painter; it works only at full strength.

        Raises:
            DataError: no usable photographs.
            ConfigError: no such style.
        """
        self.entries = scan(photos, min_side=64)
        self.style, self.settings, self.seed, self.strength = painter_style(style), settings, seed, strength
        names = [entry.name for entry in self.entries]
        self.teacher, self.device = teacher, device
        # Existing caches are keyed by the parameters with the prefix "Look".
        painter = repr(self.style).replace("PainterStyle", "Look") if teacher is None else teacher.key
        key = json.dumps([style, strength, painter, asdict(settings), seed, names, every])
        self.folder = cache / f"{style}-{hashlib.sha256(key.encode()).hexdigest()[:12]}"
        self.folder.mkdir(parents=True, exist_ok=True)
        jobs = [(n, v) for n, name in enumerate(names) for v in range(settings.views_of(name))]
        order = torch.randperm(len(jobs), generator=generator(seed, 30)).tolist()
        self.jobs = [jobs[index] for index in order][::every]
        self._chunks: dict[Path, Tensor] = {}

    @property
    def count(self) -> int:
        """Number of chunks once everything is painted."""
        return -(-len(self.jobs) // CHUNK)

    def paint(self, number: int) -> None:
        """Paint chunk `number` unless it is cached."""
        path = self.folder / f"{number:05d}.npy"
        if path.exists():
            return
        jobs = self.jobs[CHUNK * number : CHUNK * (number + 1)]
        views = [
            sample_view(np.asarray(decode(self.entries[n])), self.settings, self.seed, n, v) for n, v in jobs
        ]
        sources = torch.stack(views)
        images = to_float(sources.to(self.device))
        if self.teacher is None:
            painting = paint(images, self.style, self.strength)
        else:
            painting = self.teacher.paint(images)
        chunk = torch.cat([sources, *(to_pixels(part).cpu() for part in (painting.flat, painting.line))], 1)
        with atomic_write(path) as part, part.open("wb") as file:
            np.save(file, chunk[..., BORDER:-BORDER, BORDER:-BORDER].contiguous().numpy())
        _log.info("painted %d of %d views", CHUNK * number + len(jobs), len(self.jobs))

    def pairs(self) -> PaintedPairs:
        """The painted pairs, in order, up to the first missing chunk."""
        for number in range(len(self._chunks), self.count):
            path = self.folder / f"{number:05d}.npy"
            if not path.exists():
                break
            self._chunks[path] = torch.from_numpy(np.load(path, mmap_mode="c"))
        return PaintedPairs(tuple(self._chunks.values()))


def paint_all(stores: Sequence[PairStore], fraction: float = 1.0, shard: tuple[int, int] = (0, 1)) -> None:
    """Paint the first `fraction` of every store, interleaved. `shard` is (rank, number of processes)."""
    jobs = [
        ((number + 0.5) / store.count, store, number) for store in stores for number in range(store.count)
    ]
    for progress, store, number in sorted(jobs, key=lambda job: job[0])[shard[0] :: shard[1]]:
        if progress <= fraction:
            store.paint(number)
